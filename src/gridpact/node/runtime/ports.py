"""Addresses on this machine: free ports, names of Unix sockets, errors for what is taken."""

from __future__ import annotations

import asyncio
import errno
import os
import socket
import tempfile
from abc import ABC, abstractmethod
from collections.abc import Coroutine, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from random import SystemRandom

from gridpact.core.errors import GridpactError

_RANGE = range(10_240, 32_768)
"""Below the ports that operating systems give to connections that go out: a validator that is away
for a moment finds its own port free again."""

UNIX_ADDRESS_MAX = 100
"""Bytes; longer paths do not fit the address of a Unix socket."""

_MOVE = "change the address here and where the other validators have it"


class AddressError(GridpactError):
    """The machine does not let us listen on an address: it is taken, or not of this machine."""


@contextmanager
def listening_on(
    host: str, port: int, settings: Path, other_address: str = _MOVE
) -> Iterator[None]:
    """Explain an OSError of a socket that is to listen.

    Args:
        settings: file that names the address.
        other_address: how its reader makes us listen elsewhere.
    Raises:
        AddressError: the body raised an OSError.
    """
    try:
        yield
    except OSError as error:
        # Without what `socket` adds to the text, which is the address once more.
        reason = str(error.strerror).partition(" (while")[0]
        taken = error.errno == errno.EADDRINUSE
        remedy = f"end the program that uses this port, or {other_address}"
        raise AddressError(
            f"{settings}: cannot listen on {host}:{port}: {reason}; "
            f"{remedy if taken else other_address}"
        ) from error


@contextmanager
def unix_address(path: Path) -> Iterator[str]:
    """Give the address with which to bind a Unix socket, or to connect to it.

    A path that is too long for one gets a link in the system's temporary folder until the block
    ends. The socket itself is always at `path`, so a killed process leaves nothing elsewhere.
    """
    if len(os.fsencode(path)) <= UNIX_ADDRESS_MAX:
        yield str(path)
        return
    with tempfile.TemporaryDirectory(prefix="gridpact-") as folder:
        link = Path(folder) / "home"
        link.symlink_to(path.parent.resolve())
        yield str(link / path.name)


class OwnerServer(ABC):
    """Serves programs on a Unix socket that only the owner of this process can reach."""

    def __init__(self) -> None:
        self._server: asyncio.Server | None = None
        self._path: Path | None = None
        self._clients: set[asyncio.StreamWriter] = set()
        self._tasks: set[asyncio.Task[None]] = set()
        """Those that answer clients."""

    async def start(self, path: Path) -> None:
        """Listen; a socket that a killed process has left there is replaced."""
        before = os.umask(0o177)
        try:
            with unix_address(path) as address:
                self._server = await asyncio.start_unix_server(self._serve, address)
            self._path = path
        finally:
            os.umask(before)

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


def free_ports(host: str, count: int) -> list[int]:
    """Return ports that nothing listens on now; another program may take one before we do."""
    chance = SystemRandom()
    found: list[int] = []
    with ExitStack() as stack:
        while len(found) < count:
            port = chance.choice(_RANGE)
            tried = stack.enter_context(socket.socket())
            try:
                tried.bind((host, port))
            except OSError:
                continue
            found.append(port)
    return found
