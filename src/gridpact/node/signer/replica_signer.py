"""Signs for a replica of any protocol, and breaks no earlier promise.

A replica seals a message before its records are durable, and the host sends it afterwards. So what
is signed is remembered here at once, and becomes durable with `advance`, which the host calls once
its own log is durable and before it counts its own word or sends anything. Which message binds to
what is the protocol's matter: see `Promises`.
"""

from __future__ import annotations

from enum import Enum
from typing import Any

import msgspec

from gridpact.consensus.protocol import Position, Promises
from gridpact.node.signer.errors import SignerRefusedError
from gridpact.node.signer.keyfile import SigningKey
from gridpact.node.signer.recovery import Recovery
from gridpact.node.signer.sign_state import PositionFile

FRAME_TAG = b"gridpact/frame/v1"
"""With which everything begins that a replica's signature covers."""
WITHHELD = b""
"""In place of a signature, while a replica catches up; no other replica accepts it."""


class Status(Enum):
    """What a signer does after `begin`."""

    READY = "ready"
    CATCHING_UP = "catching up"
    """Allowed after a restore: confirms entries, but neither votes nor helps to decide."""
    BEHIND = "behind"
    """The host's log was restored from an older copy: nothing is signed."""


class Begun(msgspec.Struct, frozen=True, array_like=True):
    """The answer to `begin`: from this position the replica must start.

    Where its log promises less, the host first writes what is owed there (`Promises.owed`).
    """

    status: Status
    position: Position
    reach: int
    """Catching up, or behind: how far the log must be confirmed again."""


class ReplicaSigner:
    """Signs the frames of one replica.

    Args:
        promises: of its protocol.
        chain: name of the chain, 32 bytes.
        file: the promises that are durable.
        recovery: whether the host was restored from an older copy.
    """

    def __init__(
        self,
        key: SigningKey,
        promises: Promises,
        chain: bytes,
        name: str,
        file: PositionFile[Any],
        recovery: Recovery,
    ) -> None:
        self._key, self._name, self._file, self._recovery = key, name, file, recovery
        self._promises = promises
        self._prefix = FRAME_TAG + chain + name.encode() + b"\x00"
        self._decode = msgspec.msgpack.Decoder[Any](promises.grammar).decode
        self._status: Status | None = None
        self._signed = file.position
        """What was signed for, durable or not."""

    @property
    def position(self) -> Position:
        """The promises on the disk."""
        return self._file.position

    def end(self) -> None:
        """Expect another host, which has to begin; what was signed is not forgotten."""
        self._status = None

    def begin(self, log: Position) -> Begun:
        """Compare a host's log with what was signed; nothing is signed before.

        Args:
            log: what all its records promise.
        Raises:
            StoreError: the disk refused.
        """
        promises, held, allowed = self._promises, self.position, self._recovery.allowed
        term, highest = promises.place(held)
        reach = max(highest, allowed.reach[1] if allowed else 0)
        if promises.breaks(held, self._signed, log) or promises.lacks(held, log):
            place = promises.place(log)
            if allowed is None or place < allowed.forgiven:
                self._status = Status.BEHIND
                self._recovery.note_behind(place, (term, reach))
                return Begun(self._status, held, reach)
        else:
            self._recovery.not_behind()
            self._move(log)
        self._signed = promises.joined(self._signed, self.position)
        self._status = Status.READY if allowed is None else Status.CATCHING_UP
        return Begun(self._status, self._signed, reach if allowed else 0)

    def advance(self, log: Position) -> None:
        """Make durable how far the host's own log is; what depends on it may then be sent.

        Raises:
            SignerRefusedError: it breaks a promise; nothing has moved.
            StoreError: the disk refused.
        """
        self._must_have_begun()
        if reason := self._promises.breaks(self.position, self._signed, log):
            raise SignerRefusedError(reason)
        self._move(log)
        self._signed = self._promises.joined(self._signed, log)
        allowed = self._recovery.allowed
        if allowed is not None and self._promises.confirmed(log) >= allowed.reach[1]:
            self._recovery.reached()
            self._status = Status.READY

    def sign(self, data: bytes) -> bytes:
        """Sign a frame; return `WITHHELD` for what helps to decide, while catching up.

        Raises:
            SignerRefusedError: not this replica's, or against what was signed; nothing has moved.
        """
        status = self._must_have_begun()
        message, receiver = self._read(data)
        promises = self._promises
        if status is Status.CATCHING_UP and promises.weighs(message):
            return WITHHELD
        signed = promises.said(self._signed, message, self._name, receiver)
        if isinstance(signed, str):
            raise SignerRefusedError(signed)
        self._signed = signed
        allowed = self._recovery.allowed
        if allowed is not None and promises.confirmed(message) >= allowed.reach[1]:
            # the log is right so far; what follows is persisted after this
            self._status = Status.READY
        return self._key.sign(data)

    def _read(self, data: bytes) -> tuple[Any, str]:
        """Return message and receiver of what is to be signed."""
        if not data.startswith(self._prefix):
            raise SignerRefusedError(f"not a frame of {self._name} on this chain")
        receiver, _, body = data[len(self._prefix) :].partition(b"\x00")
        try:
            return self._decode(body), receiver.decode()
        except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
            raise SignerRefusedError(f"no message of the protocol: {error}") from error

    def _must_have_begun(self) -> Status:
        if self._status is None:
            raise SignerRefusedError("nothing is signed before begin")
        if self._status is Status.BEHIND:
            raise SignerRefusedError(
                "the log lies behind what was signed; an operator must allow it"
            )
        return self._status

    def _move(self, to: Position) -> None:
        moved = self._promises.joined(self.position, to)
        if moved != self.position:
            self._file.write(moved)
