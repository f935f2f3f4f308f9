"""A process that imports gridpact once, and forks for each program that a test starts.

`tests.support.forked_starts` is its client. The only argument is the descriptor of their socket.
"""

import atexit
import ctypes
import gc
import json
import os
import pkgutil
import runpy
import signal
import socket
import sys
import tempfile
import threading
from functools import partial
from importlib import import_module
from pathlib import Path

from tests.support.clock import inherit_clock
from tests.support.forked_starts import (
    MESSAGE_BYTES_MAX,
    PR_SET_PDEATHSIG,
    READY,
    Request,
    request_fork,
    set_process_option,
    start_by_fork,
)

from gridpact.core.startup import tune_process

# The web app is left out, because it draws a key on import. Nothing here may run a query of
# Polars, whose thread pool would not survive a fork.
PACKAGES = (
    "node",
    "consensus",
    "ledger",
    "operations",
    "community",
    "apps.cli.validators",
    "apps.cli.office",
    "apps.meter",
)
MODULES = (
    "gridpact.lab.workload",
    "gridpact.simulation.outsourcing.providers.worker",
    "httpx",
    "jinja2",
    "litestar",
    "pydantic.type_adapter",  # for Typer
    "pydantic.fields",
    "uvicorn",
)
SIGNER = "gridpact.node.signer"


def _import_packages() -> None:
    tune_process()
    for name in PACKAGES:
        package = import_module(f"gridpact.{name}")
        for module in pkgutil.walk_packages(package.__path__, f"{package.__name__}."):
            if not module.name.endswith(("__main__", ".kernels")):  # Kernels import numba.
                import_module(module.name)
    for name in MODULES:
        import_module(name)
    gc.freeze()  # A collection in a fork would copy the memory pages of all imported code.


def _enter_host(pid: int) -> None:
    for kind in ("user", "net"):
        with Path(f"/proc/{pid}/ns/{kind}").open("rb") as namespace:
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0):
                raise OSError(ctypes.get_errno(), f"setns failed for {namespace.name}")


def _serve(connection: socket.socket) -> Request:
    """Fork for each request until the client closes. This returns only in the new processes."""
    while True:
        message, streams, _, _ = socket.recv_fds(connection, MESSAGE_BYTES_MAX, 3)
        if not message:
            os._exit(0)
        if not (intermediate := os.fork()):
            break
        for stream in streams:
            os.close(stream)
        os.waitpid(intermediate, 0)

    # The intermediate process exits at once, so the client adopts the new one as its own child.
    intermediate = os.getpid()
    if os.fork():
        os._exit(0)
    while os.getppid() == intermediate:
        os.sched_yield()
    request = Request(*json.loads(message))
    if request.has_own_session:
        os.setsid()
    if request.process_group != -1:
        os.setpgid(0, request.process_group)
    if request.host_pid:
        _enter_host(request.host_pid)
    if request.ends_with_parent:
        set_process_option(PR_SET_PDEATHSIG, signal.SIGKILL)
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
        os.close(stream)
    connection.send(str(os.getpid()).encode())
    connection.close()
    return request


def _run(request: Request) -> None:
    os.chdir(request.folder)
    os.environ.clear()
    os.environ.update(request.environment)
    tempfile.tempdir = None  # The server has chosen one for its own environment.
    inherit_clock()
    if request.arguments[0] == "-m":
        sys.argv, sys.path[0] = request.arguments[1:], request.folder
        runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)
    else:
        sys.argv, sys.path[0] = request.arguments, str(Path(request.arguments[0]).parent)
        runpy.run_path(sys.argv[0], run_name="__main__")


def _exit(code: int) -> None:
    """Exit as Python does, but without freeing the modules, which would copy all their pages."""
    threading._shutdown()
    atexit._run_exitfuncs()
    gc.collect()
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(code)


def _run_with_own_server(request: Request) -> None:
    """Run a program with a server for its signer, which must be in the same process group."""
    if SIGNER in request.arguments:
        _run(request)
        return
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    if os.fork():
        theirs.close()
        with ours, start_by_fork(partial(request_fork, ours), {SIGNER}):
            _run(request)
    else:
        ours.close()
        _run(_serve(theirs))


if __name__ == "__main__":
    _import_packages()
    client = socket.socket(fileno=int(sys.argv[1]))
    client.send(READY)
    try:
        _run_with_own_server(_serve(client))
    except SystemExit as end:
        if not isinstance(end.code, int):
            raise
        _exit(end.code)
    _exit(0)
