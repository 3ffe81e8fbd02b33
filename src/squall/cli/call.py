"""A call of squall: from its arguments to its exit code.

An expected error is one message on standard error, with what to do about it, and its exit code. Anything else is
reported as a bug of squall; its traceback is written to a file, and not shown (unless SQUALL_DEBUG=1). No message shows
a secret of the arguments, the environment or the scenario.
"""

from __future__ import annotations

import contextlib
import tempfile
import traceback
from typing import Final

import typer

from squall.cli.secrecy import public_argument
from squall.cli.state import State
from squall.errors import ExitCode, SquallError

_USAGE: Final[type[Exception]] = next(  # type: ignore[assignment] # found by its name, a subclass all the same
    each for each in typer.BadParameter.__mro__ if each.__name__ == "ClickException"
)
"""The base class of the parser's errors; typer does not export it."""


def call(state: State) -> int:
    """One call of squall; returns the exit code and raises nothing."""
    code = int(ExitCode.PASSED)
    # The reader may close the output early (`squall runs | head`): that is not an error.
    with contextlib.suppress(BrokenPipeError):
        code = _exit_code_of(state)
    try:
        state.stdout.flush()
    except BrokenPipeError:
        pass
    except OSError as error:
        state.complain(f"cannot write to standard output: {error.strerror}")
        code = code or int(ExitCode.ENVIRONMENT)
    return code


def _exit_code_of(state: State) -> int:
    with contextlib.redirect_stdout(state.stdout), contextlib.redirect_stderr(state.stderr):
        try:
            return _invoked(state)
        except SquallError as error:
            if state.debugs and error.__cause__ is not None:
                state.tell("".join(traceback.format_exception(error.__cause__)))
            state.complain(error.message, error.hint)
            return int(error.exit_code)
        except _USAGE as error:
            return _usage_error(state, error)
        except KeyboardInterrupt:
            state.complain("interrupted")
            return int(ExitCode.INTERRUPTED)
        except BrokenPipeError:
            raise
        except Exception as error:  # noqa: BLE001 - the last one that can turn a bug into a message
            return _bug(state, error)


def _invoked(state: State) -> int:
    """Not by calling the app: that would turn Ctrl-C and a closed pipe into other exit codes."""
    from squall.cli.app import app
    from squall.cli.flags import with_values

    command = typer.main.get_command(app)
    try:
        with command.make_context("squall", with_values(state.arguments), obj=state) as context:
            command.invoke(context)
    except typer.Exit as end:
        return int(end.exit_code)
    return int(ExitCode.PASSED)


def _usage_error(state: State, error: Exception) -> int:
    """The parser's message, without arguments that may be secret, and how to get help."""
    message = getattr(error, "format_message", lambda: str(error))()
    for argument in sorted(state.arguments, key=len, reverse=True):
        message = message.replace(argument, public_argument(argument))
    context = getattr(error, "ctx", None)
    path = context.command_path if context is not None else "squall"
    state.complain(message, f"`{path} --help` lists the options")
    return int(ExitCode.SCENARIO)


def _bug(state: State, error: Exception) -> int:
    """The message for a bug of squall: no traceback, but its file."""
    text = "".join(traceback.format_exception(error))
    where = ""
    if state.debugs:
        state.tell(text)
    else:
        where = _saved(state.hide(f"{state.command}\n\n{text}"))
    description = f"{type(error).__name__}: {error}".strip(": ")
    state.complain(f"a bug of squall, not of your service: {description}", where)
    return int(ExitCode.BUG)


def _saved(text: str) -> str:
    """Write a traceback to a file; returns a sentence with its path."""
    try:
        with tempfile.NamedTemporaryFile(
            "w", prefix="squall-bug-", suffix=".txt", delete=False, encoding="utf-8"
        ) as file:
            file.write(text)
    except OSError:
        return "SQUALL_DEBUG=1 shows where it happened; please report that"
    return f"please report it with {file.name}, which says where it happened"
