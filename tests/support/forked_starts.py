"""Starts gridpact's processes as forks of `fork_server`, which saves each one seconds of imports.

A fork is an ordinary child of the test's process: `Popen` signals it, waits for it and gets its
exit code. Programs that are not listed, or that a shell starts, get new interpreters.
"""

import ctypes
import inspect
import json
import os
import socket
import subprocess
import sys
import threading
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from itertools import cycle
from pathlib import Path
from typing import Any, NamedTuple
from unittest.mock import patch

from tests.support.searches import IS_FULL
from tests.support.waiting import HANG_S

IS_FORKED = sys.platform == "linux" and not IS_FULL
# A program that has to patch a module before others import it must not be listed.
PROGRAMS = {
    "gridpact",
    "gridpact.node",
    "gridpact.node.cometbft",
    "gridpact.lab.faults.rehearsal.feeder.shell",
    "gridpact.lab.faults.rehearsal.receipts",
    "gridpact.markets.microgrid.agents.validator",
    "gridpact.simulation.runner.carbon_validator",
    "rash_validator.py",
    "skewed_validator.py",
    "stale_validator.py",
}
HASH_SEEDS = 2
"""Number of servers that take turns, so that the validators of a network order sets differently."""
END_WITH_PARENT = ("setpriv", "--pdeathsig", "KILL")
PIPE_ENDS = ("p2cread", "p2cwrite", "c2pread", "c2pwrite", "errread", "errwrite")
MESSAGE_BYTES_MAX = 2**17
PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
Wrapper = tuple[str, ...]
"""The part of a command before the interpreter, such as `nsenter` with its options."""

_execute_child = subprocess.Popen._execute_child
_lock = threading.Lock()


class Request(NamedTuple):
    """A program to start. The descriptors of its three standard streams come with the message."""

    arguments: list[str]
    """The interpreter's arguments, which begin with `-m` or with a script."""
    folder: str
    environment: dict[str, str]
    has_own_session: bool
    ends_with_parent: bool


def set_process_option(option: int, value: int) -> None:
    """Call Linux's `prctl`."""
    if ctypes.CDLL(None, use_errno=True).prctl(option, ctypes.c_ulong(value), 0, 0, 0):
        raise OSError(ctypes.get_errno(), f"prctl({option}) failed")


def request_fork(server: socket.socket, request: Request, streams: list[int]) -> int:
    """Start a program as a child of this process, and return its process ID."""
    # Only for this moment, since the orphans of killed validators would remain as zombies.
    set_process_option(PR_SET_CHILD_SUBREAPER, 1)
    try:
        socket.send_fds(server, [json.dumps(request).encode()], streams)
        response = server.recv(MESSAGE_BYTES_MAX)
    finally:
        set_process_option(PR_SET_CHILD_SUBREAPER, 0)
    assert response, "The fork server has ended; see its standard error."
    return int(response)


@contextmanager
def _run_server(wrapper: Wrapper) -> Iterator[socket.socket]:
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    ours.settimeout(HANG_S)
    with theirs:
        process = subprocess.Popen(
            [*wrapper, sys.executable, "-m", "tests.support.fork_server", str(theirs.fileno())],
            cwd=Path(__file__).parents[2],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            pass_fds=[theirs.fileno()],
        )
    with process, ours:
        yield ours


class ServerPool(ExitStack):
    """Starts servers on demand. A host in a network namespace has one of its own."""

    def __init__(self) -> None:
        super().__init__()
        self._servers: dict[tuple[Wrapper, int], socket.socket] = {}
        self._turns = cycle(range(HASH_SEEDS))
        self._hosts = self.enter_context(ExitStack())

    def fork(self, wrapper: Wrapper, request: Request, streams: list[int]) -> int:
        key = (wrapper, 0 if wrapper else next(self._turns))
        if key not in self._servers:
            stack = self._hosts if wrapper else self
            self._servers[key] = stack.enter_context(_run_server(wrapper))
        return request_fork(self._servers[key], request, streams)

    def close_hosts(self) -> None:
        """End the servers in namespaces, which would otherwise keep these alive."""
        self._hosts.close()
        self._servers = {key: server for key, server in self._servers.items() if not key[0]}


def _select_python_settings(environment: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in environment.items() if name.startswith("PYTHON")}


_PYTHON_SETTINGS = _select_python_settings(os.environ)


def _build_request(
    call: Mapping[str, Any], programs: Collection[str]
) -> tuple[Wrapper, Request] | None:
    """Return the wrapper and the request for a call of `Popen`, or None if no fork can serve it."""
    if not isinstance(call["args"], list | tuple) or sys.executable not in call["args"][:-2]:
        return None
    command = list(map(os.fsdecode, call["args"]))
    index = command.index(sys.executable)
    wrapper, arguments = tuple(command[:index]), command[index + 1 :]
    if ends_with_parent := wrapper[-len(END_WITH_PARENT) :] == END_WITH_PARENT:
        wrapper = wrapper[: -len(END_WITH_PARENT)]  # A fork would not inherit this setting.
    environment = dict(os.environ if call["env"] is None else call["env"])
    is_listed = (arguments[1] if arguments[0] == "-m" else Path(arguments[0]).name) in programs
    has_other_options = any(call[name] for name in ("preexec_fn", "pass_fds", "uid", "gid")) or any(
        call[name] != -1 for name in ("umask", "process_group")
    )
    # A server that starts now inherits this process's settings, so these must be unchanged too.
    has_other_settings = any(
        _select_python_settings(source) != _PYTHON_SETTINGS for source in (environment, os.environ)
    )
    has_other_wrapper = bool(wrapper) and wrapper[0] != "nsenter"
    if not is_listed or has_other_options or has_other_settings or has_other_wrapper:
        return None
    folder = str(Path(call["cwd"] or ".").resolve())
    request = Request(arguments, folder, environment, call["start_new_session"], ends_with_parent)
    return wrapper, request


@contextmanager
def start_by_fork(
    fork: Callable[[Wrapper, Request, list[int]], int], programs: Collection[str] = PROGRAMS
) -> Iterator[None]:
    """Let `Popen` start these modules and scripts with `fork`, which returns a process ID."""
    signature = inspect.signature(_execute_child)

    def execute_child(process: subprocess.Popen[Any], *arguments: Any) -> None:
        call = signature.bind(process, *arguments).arguments
        if (start := _build_request(call, programs)) is None:
            _execute_child(process, *arguments)
            return
        wrapper, request = start
        ends = (call["p2cread"], call["c2pwrite"], call["errwrite"])
        streams = [number if end == -1 else end for number, end in enumerate(ends)]
        with _lock:
            process.pid = fork(wrapper, request, streams)
        process._child_created = True
        process._close_pipe_fds(*(call[name] for name in PIPE_ENDS))

    with patch.object(subprocess.Popen, "_execute_child", execute_child):
        yield
