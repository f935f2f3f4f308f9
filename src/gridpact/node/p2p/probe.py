"""A single request for a peer's status, which leaves the peer's connections as they are."""

import asyncio
import ssl
from enum import Enum, auto
from typing import NamedTuple

from gridpact.core.codec import CodecError, decode, encode
from gridpact.node.p2p.connection import GREETING, PROBE_VERSION, Hello, frame_on
from gridpact.node.p2p.identity import Member
from gridpact.node.p2p.rejections import LinkError
from gridpact.node.p2p.sockets import describe_failure
from gridpact.node.p2p.status import STATUS_CHANNEL, ReceivedStatus, decode_status
from gridpact.node.runtime.frames import FrameError, read_frame

TIMEOUT_S = 5.0
FRAME_BYTES_MAX = 2**20


class ProbeOutcome(Enum):
    """How far a probe got."""

    UNREACHABLE = auto()
    NO_VALIDATOR = auto()
    """Something accepts connections, but does not complete the handshake or the greeting."""
    WRONG_CERTIFICATE = auto()
    REFUSED = auto()
    """The peer has proved its identity, and closed the connection on seeing our certificate."""
    REMOVED = auto()
    ANSWERED = auto()


class Probe(NamedTuple):
    """The result of a probe."""

    outcome: ProbeOutcome
    detail: str = ""
    hello: Hello | None = None
    received: ReceivedStatus | None = None


async def probe(peer: Member, context: ssl.SSLContext, chain: bytes, name: str) -> Probe:
    """Ask a peer for its status, as the validator `name` whose key is in `context`."""
    try:
        async with asyncio.timeout(TIMEOUT_S):
            reader, writer = await asyncio.open_connection(peer.host, peer.port)
    except (OSError, UnicodeError) as error:
        return Probe(ProbeOutcome.UNREACHABLE, describe_failure(error))
    try:
        async with asyncio.timeout(TIMEOUT_S):
            await writer.start_tls(context, server_hostname="")
            certificate = writer.get_extra_info("ssl_object").getpeercert(binary_form=True)
            if certificate != peer.fingerprint():
                return Probe(ProbeOutcome.WRONG_CERTIFICATE)
            writer.write(frame_on(GREETING, encode(Hello(PROBE_VERSION, chain, name))))
            return await _read_response(reader)
    except ssl.SSLCertVerificationError:
        return Probe(ProbeOutcome.WRONG_CERTIFICATE)
    except OSError as error:
        is_tls = isinstance(error, ssl.SSLError)
        return Probe(ProbeOutcome.NO_VALIDATOR, "no TLS 1.3" if is_tls else describe_failure(error))
    except CodecError, FrameError, LinkError:
        return Probe(ProbeOutcome.NO_VALIDATOR, "an unreadable response")
    finally:
        writer.transport.abort()


async def _read_response(reader: asyncio.StreamReader) -> Probe:
    hello = None
    try:
        # In TLS 1.3 the client finishes its handshake before the server checks its certificate.
        hello = decode(Hello, (await read_frame(reader, FRAME_BYTES_MAX))[1:])
        frame = await read_frame(reader, FRAME_BYTES_MAX)
    except OSError, asyncio.IncompleteReadError:
        if hello is None:
            return Probe(ProbeOutcome.REFUSED)
        return Probe(ProbeOutcome.NO_VALIDATOR, "it sends no status", hello)
    if frame[:1] != bytes([STATUS_CHANNEL]):
        return Probe(
            ProbeOutcome.REMOVED, hello=hello
        )  # the only other frame that a listener sends
    return Probe(ProbeOutcome.ANSWERED, hello=hello, received=decode_status(frame[1:]))
