"""Local addresses: free TCP ports, Unix socket paths and errors for unavailable addresses."""

import asyncio
import errno
import os
import socket
import tempfile
from abc import ABC, abstractmethod
from collections.abc import Coroutine, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from random import SystemRandom

from gridpact.core.errors import GridpactError

_RANGE = range(10_240, 32_768)
"""Ports below the ephemeral range, so that a restarting validator finds its port still free."""
_CONNECT_S = 1.0
"""Timeout of the connection that reserves a port, in case a firewall drops it."""

UNIX_ADDRESS_MAX = 100
"""Maximum length in bytes of a path in a Unix socket address."""
_OPEN_FILES = Path("/proc/self/fd")
"""The folder in which Linux names the open files of a process."""

_MOVE = "change the address here and where the other validators have it"


class AddressError(GridpactError):
    """An address cannot be bound, because it is in use or does not belong to this machine."""


@contextmanager
def listening_on(
    host: str, port: int, settings: Path, other_address: str = _MOVE
) -> Iterator[None]:
    """Convert an OSError from binding a socket into an AddressError with a remedy.

    Args:
        settings: the file that configures the address.
        other_address: the instructions for choosing another address.

    Raises:
        AddressError: the body raised an OSError.
    """
    try:
        yield
    except OSError as error:
        # Strip the suffix in which `socket` repeats the address.
        reason = str(error.strerror).partition(" (while")[0]
        taken = error.errno == errno.EADDRINUSE
        remedy = (
            "if this validator is running already, from a copy of its folder, do not start a "
            f"second one; otherwise end the program that uses this port, or {other_address}"
        )
        raise AddressError(
            f"{settings}: cannot listen on {host}:{port}: {reason}; "
            f"{remedy if taken else other_address}"
        ) from error


@contextmanager
def unix_address(path: Path) -> Iterator[str]:
    """Yield an address for binding or connecting to the Unix socket at `path`.

    A path that is too long is reached through a short name of its folder, which exists until the
    block ends. The socket itself is always at `path`.

    Raises:
        OSError: the folder of such a path does not exist.
    """
    if len(os.fsencode(path)) <= UNIX_ADDRESS_MAX:
        yield str(path)
    elif _OPEN_FILES.is_dir():
        # Unlike a temporary link, a descriptor leaves nothing behind if the process is killed.
        descriptor = os.open(path.parent, os.O_PATH)
        try:
            yield str(_OPEN_FILES / str(descriptor) / path.name)
        finally:
            os.close(descriptor)
    else:
        with tempfile.TemporaryDirectory(prefix="gridpact-") as folder:
            link = Path(folder) / "home"
            link.symlink_to(path.parent.resolve())
            yield str(link / path.name)


def _bind_for_owner(path: Path) -> socket.socket:
    if path.is_socket():
        path.unlink()
    listener = socket.socket(socket.AF_UNIX)
    try:
        with unix_address(path) as address:
            listener.bind(address)
        # Nobody can connect before `listen`. A umask would also affect other tasks' new files.
        path.chmod(0o600)
    except OSError:
        listener.close()
        raise
    return listener


class OwnerServer(ABC):
    """Serves programs on a Unix socket that only the owner of this process can reach."""

    def __init__(self) -> None:
        self._server: asyncio.Server | None = None
        self._path: Path | None = None
        self._clients: set[asyncio.StreamWriter] = set()
        self._tasks: set[asyncio.Task[None]] = set()
        """Tasks that are serving client requests."""

    async def start(self, path: Path) -> None:
        """Start listening, replacing any stale socket file from a killed process."""
        listener = _bind_for_owner(path)
        # For its own cleanup, asyncio would look up the address that `unix_address` has released.
        self._server = await asyncio.start_unix_server(
            self._serve, sock=listener, cleanup_socket=False
        )
        self._path = path

    async def close(self) -> None:
        """Stop listening and end all connections."""
        if self._server is not None:
            self._server.close()
        if self._path is not None:
            self._path.unlink(missing_ok=True)
        for task in self._tasks:
            task.cancel()
        for writer in self._clients:
            writer.close()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    @abstractmethod
    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serve a connection until it ends."""

    def _begin(self, answering: Coroutine[None, None, None]) -> asyncio.Task[None]:
        task = asyncio.create_task(answering)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task


def reserve_port(host: str, port: int) -> bool:
    """Reserve a port for a server that starts soon, or return False if it is used or reserved.

    The port is left in TCP's state TIME_WAIT, which lasts a minute on Linux and outlives this
    process. Until then it can be bound only with SO_REUSEADDR, which servers set.

    Raises:
        OSError: the host is not an address of this machine.
    """
    with socket.socket() as listener:
        try:
            listener.bind((host, port))  # Without SO_REUSEADDR, this fails for a reserved port.
        except OSError as error:
            if error.errno == errno.EADDRINUSE:
                return False
            raise
        # Linux lets a server take over only from a connection that had the option too.
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.listen()
        # A port that cannot be reached yet is still free, although it is not reserved.
        with suppress(OSError), socket.create_connection(listener.getsockname(), _CONNECT_S):
            listener.accept()[0].close()  # The end that closes first enters TIME_WAIT.
    return True


def free_ports(host: str, count: int) -> list[int]:
    """Return unused ports, which are reserved so that no other process chooses them meanwhile."""
    rng = SystemRandom()
    ports: list[int] = []
    while len(ports) < count:
        port = rng.choice(_RANGE)
        if port not in ports and reserve_port(host, port):
            ports.append(port)
    return ports
