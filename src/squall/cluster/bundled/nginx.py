"""Finds nginx, and writes the configuration of a load balancer."""

from __future__ import annotations

import grp
import os
import pwd
import resource
import shutil
import sys
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Final

from squall.errors import EnvironmentFailure

HEALTH_PATH: Final = "/nginx-health"
"""Answered by nginx itself, whatever its nodes do."""

_WORKERS: Final = 2
_FILES_MAX: Final = 20_000

# reuseport gives each worker its own queue: a reconnect storm spreads over both. worker_shutdown_timeout stays unset:
# with it a reload would cut every connection of the old workers.
_TEMPLATE: Final = """\
daemon off;
{user}pid nginx.pid;
error_log {log} notice;
worker_processes {workers};
worker_rlimit_nofile {files};
events {{ worker_connections {connections}; }}
http {{
  access_log off;
  client_body_temp_path body;
  proxy_temp_path proxy;
  fastcgi_temp_path fastcgi;
  uwsgi_temp_path uwsgi;
  scgi_temp_path scgi;
  map $http_upgrade $connection_upgrade {{ default upgrade; '' close; }}
  upstream nodes {{
    zone nodes 128k;
    least_conn;
{servers}
  }}
  server {{
    listen 127.0.0.1:{port} reuseport backlog=4096 so_keepalive=10s:1s:3;
    reset_timedout_connection on;
    location = {health} {{ return 200; }}
    location / {{
      proxy_pass http://nodes;
      proxy_http_version 1.1;
      proxy_set_header Host $host;
      proxy_set_header Upgrade $http_upgrade;
      proxy_set_header Connection $connection_upgrade;
      proxy_buffering off;
      proxy_connect_timeout 1s;
      proxy_read_timeout 60s;
      proxy_send_timeout 5s;
      proxy_socket_keepalive on;
      proxy_next_upstream error timeout http_502 http_503;
      proxy_next_upstream_tries 3;
      proxy_next_upstream_timeout 3s;
    }}
  }}
}}
"""


def find_nginx() -> str:
    """The program nginx: from PATH, the folder of this Python (conda), or where Debian has it.

    Raises:
        EnvironmentFailure: there is none.
    """
    folders = (
        os.environ.get("PATH", os.defpath),
        str(Path(sys.executable).parent),
        "/usr/sbin",
        "/usr/local/sbin",
    )
    program = shutil.which("nginx", path=os.pathsep.join(folders))
    if program is None:
        raise EnvironmentFailure(
            "the bundled cluster needs nginx: `apt install nginx`, or without root `conda install -c conda-forge nginx`"
        )
    return program


def configuration(port: int, nodes: Mapping[str, int], taken_out: Collection[str], log: str) -> str:
    """The configuration of a load balancer, whose files are in the folder where it is started.

    Args:
        port: where clients connect.
        nodes: the ports that lead to the nodes, by name.
        taken_out: the nodes that get no new connections.
        log: the file for its messages.
    """
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    files = _FILES_MAX if limit == resource.RLIM_INFINITY else min(limit, _FILES_MAX)
    servers = [
        f"    server 127.0.0.1:{node_port} max_fails=1 fail_timeout=5s{' down' if name in taken_out else ''};"
        for name, node_port in nodes.items()
    ]
    return _TEMPLATE.format(
        log=log,
        user=_user(),
        workers=_WORKERS,
        files=files,
        connections=files * 9 // 10,  # the rest is for logs, temporary files and listening sockets
        servers="\n".join(servers),
        port=port,
        health=HEALTH_PATH,
    )


def _user() -> str:
    """The directive `user`, as root: by default the workers would be a user without access to the folder."""
    if os.geteuid() != 0:
        return ""
    return f"user {pwd.getpwuid(0).pw_name} {grp.getgrgid(os.getegid()).gr_name};\n"
