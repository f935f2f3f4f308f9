"""The node's client for the signer's Unix socket, and verification of peers' signatures."""

import socket
from collections.abc import Mapping
from pathlib import Path

import msgspec

from gridpact.consensus.frames import Frame
from gridpact.consensus.protocol import Position
from gridpact.core.errors import GridpactError
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.node.runtime.frames import FrameError
from gridpact.node.runtime.ports import unix_address
from gridpact.node.signer import wire
from gridpact.node.signer.errors import SignerGoneError, SignerRefusedError
from gridpact.node.signer.folder import SOCKET
from gridpact.node.signer.replica_signer import WITHHELD, Begun

_encode = msgspec.msgpack.Encoder().encode


class SignerClient:
    """Blocking client of a signer process.

    It implements the consensus `Signer`, so that a replica can sign in the middle of a step.

    Args:
        timeout_s: the timeout of each request, which must allow for the signer's disk sync.

    Raises:
        SignerGoneError: no signer is listening.
        SignerRefusedError: the chain or name differs, or another process uses the signer.
    """

    def __init__(self, folder: Path, chain: bytes, name: str, *, timeout_s: float = 30.0) -> None:
        self._connection = socket.socket(socket.AF_UNIX)
        self._connection.settimeout(timeout_s)
        self._channel = wire.Channel[wire.Answer](self._connection, wire.Answer)
        try:
            with unix_address(folder / SOCKET) as address:
                self._connection.connect(address)
            known = self._ask(wire.Hello(wire.VERSION, chain, name), wire.HelloResponse)
        except OSError as error:
            self._connection.close()
            raise self._gone(error) from error
        except GridpactError:
            self._connection.close()
            raise
        self.public = known.public
        """Public half of the active key."""

    def sign(self, data: bytes) -> bytes:
        """Request a signature from `ReplicaSigner.sign`; any error stops the node."""
        return self._ask(wire.Sign(data), wire.SignResponse).signature

    def begin(self, log: Position) -> Begun:
        """Have the signer compare the log with its sign state; see `ReplicaSigner.begin`."""
        begun = self._ask(wire.Begin(_raw(log)), wire.BeginResponse).begun
        position = msgspec.convert(begun.position, type(log))
        return Begun(begun.status, position, begun.reach)

    def advance(self, log: Position) -> None:
        """Advance the sign state to the log's position; it is durable on return."""
        self._ask(wire.Advance(_raw(log)), wire.AdvanceResponse)

    def close(self) -> None:
        """Disconnect, so that the signer can serve another process."""
        self._connection.close()

    def _ask[
        Expected: (wire.HelloResponse, wire.BeginResponse, wire.AdvanceResponse, wire.SignResponse)
    ](self, request: wire.Request, expected: type[Expected]) -> Expected:
        try:
            self._channel.send(request)
            answer = self._channel.receive()
        except (OSError, msgspec.MsgspecError, FrameError) as error:
            self._connection.close()
            raise self._gone(error) from error
        if isinstance(answer, wire.ErrorResponse):
            raise SignerRefusedError(answer.reason)
        if not isinstance(answer, expected):
            raise self._gone(f"answered {type(answer).__name__}")
        return answer

    def _gone(self, why: object) -> SignerGoneError:
        return SignerGoneError(
            f"the signer is unavailable: {why}; no message can be sent without it"
        )


def _raw(log: Position) -> msgspec.Raw:
    return msgspec.Raw(_encode(log))


class Ed25519Verifier:
    """Implements the consensus `Verifier`.

    Args:
        keys: each member's 32-byte public key, by name; later changes take effect at once.
    """

    def __init__(self, keys: Mapping[str, bytes]) -> None:
        self._keys = keys

    def verify(self, sender: str, data: bytes, signature: bytes) -> bool:
        """Check that a known sender signed the data."""
        key = self._keys.get(sender)
        return key is not None and self.verify_key(key, data, signature)

    def verify_key(self, key: bytes, data: bytes, signature: bytes) -> bool:
        """Check that the holder of a public key signed the data."""
        return (len(key), len(signature)) == (32, 64) and verify_signature(key, data, signature)


def is_withheld(frame: bytes) -> bool:
    """Return whether a frame is unsigned because its replica is catching up; it is not sent."""
    return msgspec.msgpack.decode(frame, type=Frame).signature == WITHHELD
