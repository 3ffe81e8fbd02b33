"""The bundled cluster: nodes of the bundled service behind nginx, to break on purpose. It needs no root.

__main__       the supervisor's process
settings       how large it is, and where it keeps its files
supervisor     owns every process, port and link; carries out actions
control        requests to the supervisor over a Unix socket
process_group  a program that can't outlive the supervisor
server         a node or a load balancer: start it, stop it, ask whether it answers
nginx          finds nginx, and writes its configuration
links, relay   the connections between load balancers and nodes, which can be cut
etcd, members  finds etcd; its members, which keep state, and the partitions between them
health_checks  take nodes out of a load balancer, and back in
ports          ports that no other program can take meanwhile
event_log      what was done and seen, with exact times
client         the interface for other packages: starts a cluster, calls its supervisor

load balancer ─ relay ─ node        The health checks take the same way.
"""
