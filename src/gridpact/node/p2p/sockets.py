"""The listening socket of a mesh, and the translation of socket and TLS errors."""

import asyncio
import contextlib
import os
import socket
import ssl
from collections.abc import Iterator

from gridpact.node.p2p.connection import Limits
from gridpact.node.p2p.rejections import LinkError, Reason

_BACKLOG = 128
_CERTIFICATE_FAULTS = {"CERTIFICATE_VERIFY_FAILED", "PEER_DID_NOT_RETURN_A_CERTIFICATE"}


def describe_failure(error: OSError | UnicodeError) -> str:
    """Describe a failed connection attempt, with the operating system's message if any."""
    if isinstance(error, TimeoutError) and not error.errno:
        return "no answer"
    if isinstance(error, OSError) and not isinstance(error, socket.gaierror) and error.errno:
        return os.strerror(error.errno)  # asyncio's own text repeats the address
    return str(getattr(error, "strerror", None) or error) or "it closed the connection"


@contextlib.contextmanager
def tls_errors(limits: Limits) -> Iterator[None]:
    """Convert TLS errors into `LinkError`."""
    try:
        yield
    except ssl.SSLError as error:
        fault = error.reason in _CERTIFICATE_FAULTS
        reason = Reason.CERTIFICATE if fault else Reason.TLS
        raise LinkError(reason, f"no handshake: {error.reason}") from error
    except ConnectionAbortedError as error:  # asyncio's signal for a handshake timeout
        limit = limits.greeting_s
        raise LinkError(Reason.SLOW, f"no handshake within {limit:g} s") from error


async def listen(host: str, port: int) -> socket.socket:
    """Return a socket that listens at the first address of a host."""
    addresses = await asyncio.get_running_loop().getaddrinfo(
        host, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE
    )
    family, *_, address = addresses[0]
    return socket.create_server(address, family=family, backlog=_BACKLOG)
