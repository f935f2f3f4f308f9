"""Double-sign protection for the replica of any consensus protocol.

A replica signs a message before its records are durable, and the host sends it afterwards. Each
signature therefore updates the in-memory sign state at once, and `advance` makes that state
durable. The host calls `advance` after syncing its log, and before it counts its own vote or sends
anything. The protocol defines which messages conflict; see `Promises`.
"""

from enum import Enum
from typing import Any

import msgspec

from gridpact.consensus.protocol import Position, Promises
from gridpact.node.signer.errors import SignerRefusedError
from gridpact.node.signer.keyfile import SigningKey
from gridpact.node.signer.recovery import Recovery
from gridpact.node.signer.sign_state import PositionFile

FRAME_TAG = b"gridpact/frame/v1"
"""Domain separation prefix of everything that a replica signs."""
WITHHELD = b""
"""Placeholder signature while a replica catches up; no other replica accepts it."""


class Status(Enum):
    """State of a signer after `begin`."""

    READY = "ready"
    CATCHING_UP = "catching up"
    """Allowed after a restore: acknowledges entries, but neither votes nor counts for commits."""
    BEHIND = "behind"
    """The host's log was restored from an older copy, so nothing is signed."""


class Begun(msgspec.Struct, frozen=True, array_like=True):
    """Result of `begin`: the position from which the replica must start.

    If the log is behind that position, the host first appends the records of
    `Promises.owed`.
    """

    status: Status
    position: Position
    reach: int
    """Log index that must be confirmed again when the status is catching up or behind."""


class ReplicaSigner:
    """Signs the frames of one replica.

    Args:
        promises: the protocol's double-sign rules.
        chain: the genesis hash, 32 bytes.
        file: the durable sign state.
        recovery: tracks whether the host was restored from an older copy.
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
        """Sign state including signatures that are not durable yet; never behind `position`."""

    @property
    def position(self) -> Position:
        """The durable sign state."""
        return self._file.position

    def end(self) -> None:
        """Require a new `begin` from the next host; the in-memory sign state is kept."""
        self._status = None

    def begin(self, log: Position) -> Begun:
        """Compare a host's log with the sign state; nothing is signed before this call.

        Args:
            log: the position that the log's records imply.

        Raises:
            StoreError: a write failed.
        """
        promises, durable, allowed = self._promises, self.position, self._recovery.allowed
        term, highest = promises.place(durable)
        reach = max(highest, allowed.reach[1] if allowed else 0)
        # The host syncs its log before it advances the signer, so a crash cannot leave the log
        # behind the durable sign state. Such a log was restored and needs an operator's permission.
        if promises.breaks(durable, self._signed, log) or promises.lacks(durable, log):
            log_position = promises.place(log)
            if allowed is None or log_position < allowed.forgiven:
                self._status = Status.BEHIND
                self._recovery.note_behind(log_position, (term, reach))
                return Begun(self._status, durable, reach)
        else:
            self._recovery.clear_behind()
            self._persist(log)
        self._signed = promises.joined(self._signed, self.position)
        self._status = Status.READY if allowed is None else Status.CATCHING_UP
        return Begun(self._status, self._signed, reach if allowed else 0)

    def advance(self, log: Position) -> None:
        """Advance the durable sign state to the host's log; dependent messages may then be sent.

        Raises:
            SignerRefusedError: the position conflicts with the sign state, which is unchanged.
            StoreError: the write failed.
        """
        self._require_begin()
        if reason := self._promises.breaks(self.position, self._signed, log):
            raise SignerRefusedError(reason)
        self._persist(log)
        self._signed = self._promises.joined(self._signed, log)
        allowed = self._recovery.allowed
        if allowed is not None and self._promises.confirmed(log) >= allowed.reach[1]:
            self._recovery.clear_permission()
            self._status = Status.READY

    def sign(self, data: bytes) -> bytes:
        """Sign a frame, or return `WITHHELD` for one that counts in a quorum while catching up.

        Raises:
            SignerRefusedError: the frame is not this replica's or conflicts with an earlier
                signature; the sign state is unchanged.
        """
        status = self._require_begin()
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
            # The log is confirmed up to the signed index; later records are persisted after this.
            self._status = Status.READY
        return self._key.sign(data)

    def _read(self, data: bytes) -> tuple[Any, str]:
        """Return the message and the receiver from the sign bytes of a frame."""
        if not data.startswith(self._prefix):
            raise SignerRefusedError(f"not a frame of {self._name} on this chain")
        receiver, _, body = data[len(self._prefix) :].partition(b"\x00")
        try:
            return self._decode(body), receiver.decode()
        except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
            raise SignerRefusedError(f"not a message of the consensus protocol: {error}") from error

    def _require_begin(self) -> Status:
        if self._status is None:
            raise SignerRefusedError("the replica must call `begin` before anything is signed")
        if self._status is Status.BEHIND:
            raise SignerRefusedError(
                "the write-ahead log is behind the last signed message; an administrator must run "
                "`gridpact validator signer allow`"
            )
        return self._status

    def _persist(self, to: Position) -> None:
        # Joining positions keeps the durable sign state monotonic.
        moved = self._promises.joined(self.position, to)
        if moved != self.position:
            self._file.write(moved)
