"""Starts gridpact's processes as forks of `fork_server`, which saves each one seconds of imports.

A fork is an ordinary child of the test's process: `Popen` signals it, waits for it and gets its
exit code. Programs that are not listed, or that a shell starts, get new interpreters.

Forks share their hash seeds (the services have two), and do not see source files that change during
the run. With `GRIDPACT_FULL_SEARCH=1 make test-services`, all programs get new interpreters.
"""

import ctypes
import inspect
import json
import os
import re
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
    "gridpact.node.signer",
    "gridpact.lab.faults.kill_writer",
    "gridpact.lab.faults.rehearsal.feeder.shell",
    "gridpact.lab.faults.rehearsal.receipts",
    "gridpact.lab.faulty_providers",
    "gridpact.markets.microgrid.simulated.validator",
    "gridpact.simulation.outsourcing.providers",
    "gridpact.simulation.runner.carbon_validator",
    "tests.released.shifted",
    "faulty_provider.py",
    "late_writer.py",
    "rash_validator.py",
    "skewed_validator.py",
    "stale_validator.py",
}
HASH_SEEDS = 2
"""Number of servers that take turns, so that the validators of a network order sets differently."""
END_WITH_PARENT = ("setpriv", "--pdeathsig", "KILL")
ENTER_HOST = re.compile(r"nsenter --target (\d+) --user --net --preserve-credentials")
PIPE_ENDS = ("p2cread", "p2cwrite", "c2pread", "c2pwrite", "errread", "errwrite")
READY = b"ready"
MESSAGE_BYTES_MAX = 2**17
PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36

_execute_child = subprocess.Popen._execute_child
_lock = threading.Lock()


class Request(NamedTuple):
    """A program to start. The descriptors of its three standard streams come with the message."""

    arguments: list[str]
    """The interpreter's arguments, which begin with `-m` or with a script."""
    folder: str
    environment: dict[str, str]
    has_own_session: bool
    process_group: int
    """The group to join, with 0 for a new one and -1 for that of the server."""
    ends_with_parent: bool
    host_pid: int
    """The process whose user and network namespaces the program enters, or 0."""


Fork = Callable[[Request, list[int]], int]
"""Starts a program with these standard streams, and returns its process ID."""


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
def _run_server() -> Iterator[socket.socket]:
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    ours.settimeout(HANG_S)
    with theirs:
        process = subprocess.Popen(
            [sys.executable, "-m", "tests.support.fork_server", str(theirs.fileno())],
            cwd=Path(__file__).parents[2],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            pass_fds=[theirs.fileno()],
        )
    with process, ours:
        yield ours


@contextmanager
def run_servers(count: int) -> Iterator[Fork]:
    """Yield a function that forks from each of `count` servers in turn."""
    with ExitStack() as stack:
        servers = [stack.enter_context(_run_server()) for _ in range(count)]
        for server in servers:  # The imports must be over before a test starts a market's clock.
            assert server.recv(MESSAGE_BYTES_MAX) == READY
        turns = cycle(servers)
        yield lambda request, streams: request_fork(next(turns), request, streams)


def _select_python_settings(environment: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in environment.items() if name.startswith("PYTHON")}


_PYTHON_SETTINGS = _select_python_settings(os.environ)


def _build_request(call: Mapping[str, Any], programs: Collection[str]) -> Request | None:
    """Return the request for a call of `Popen`, or None if no fork can serve it."""
    if not isinstance(call["args"], list | tuple) or sys.executable not in call["args"][:-1]:
        return None
    command = list(map(os.fsdecode, call["args"]))
    index = command.index(sys.executable)
    wrapper, arguments = tuple(command[:index]), command[index + 1 :]
    if ends_with_parent := wrapper[-len(END_WITH_PARENT) :] == END_WITH_PARENT:
        wrapper = wrapper[: -len(END_WITH_PARENT)]  # A fork would not inherit this setting.
    environment = dict(os.environ if call["env"] is None else call["env"])
    is_listed = (arguments[1] if arguments[0] == "-m" else Path(arguments[0]).name) in programs
    options = (call[name] for name in ("preexec_fn", "pass_fds", "uid", "gid"))
    has_other_options = any(options) or call["umask"] != -1
    # A server that starts now inherits this process's settings, so these must be unchanged too.
    has_other_settings = any(
        _select_python_settings(source) != _PYTHON_SETTINGS for source in (environment, os.environ)
    )
    host = ENTER_HOST.fullmatch(" ".join(wrapper))
    if not is_listed or has_other_options or has_other_settings or (wrapper and not host):
        return None
    folder = str(Path(call["cwd"] or ".").resolve())
    session, group = call["start_new_session"], call["process_group"]
    host_pid = int(host[1]) if host else 0
    return Request(arguments, folder, environment, session, group, ends_with_parent, host_pid)


@contextmanager
def start_by_fork(fork: Fork, programs: Collection[str] = PROGRAMS) -> Iterator[None]:
    """Let `Popen` start these modules and scripts with `fork`."""
    signature = inspect.signature(_execute_child)

    def execute_child(process: subprocess.Popen[Any], *arguments: Any) -> None:
        call = signature.bind(process, *arguments).arguments
        if (request := _build_request(call, programs)) is None:
            _execute_child(process, *arguments)
            return
        ends = (call["p2cread"], call["c2pwrite"], call["errwrite"])
        streams = [number if end == -1 else end for number, end in enumerate(ends)]
        with _lock:
            process.pid = fork(request, streams)
        process._child_created = True
        process._close_pipe_fds(*(call[name] for name in PIPE_ENDS))

    with patch.object(subprocess.Popen, "_execute_child", execute_child):
        yield
