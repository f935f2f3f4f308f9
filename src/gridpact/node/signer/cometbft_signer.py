"""Double-sign protection for a CometBFT validator: one signature per height, round and step.

As in CometBFT's own signer, (height, round, step) never regresses, and a repeated request gets the
same signature. In addition, a validator whose first request is more than one height behind is taken
to be restored from an older copy, and gets no signature until an operator allows it.
"""

from collections.abc import Callable
from dataclasses import dataclass
from hashlib import sha256

import msgspec

from gridpact.node.signer.errors import SignerRefusedError
from gridpact.node.signer.keyfile import SigningKey
from gridpact.node.signer.recovery import Recovery
from gridpact.node.signer.sign_state import PositionFile

NOTHING, PROPOSE, PREVOTE, PRECOMMIT = range(4)
"""Steps, in their order within a round."""
USUAL_LAG = 1
"""Number of heights by which a validator may lag after a crash without data loss."""


class CometbftPosition(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Last sign state: the most recent vote or proposal that was signed."""

    height: int = 0
    round: int = 0
    step: int = NOTHING
    digest: bytes = b""
    """SHA-256 of the sign bytes."""
    seconds: int = 0
    nanos: int = 0
    """Timestamp of the signed message."""
    signature: bytes = b""

    @property
    def place(self) -> tuple[int, int, int]:
        """(height, round, step), which never decreases."""
        return self.height, self.round, self.step


Time = tuple[int, int]
"""(seconds, nanoseconds)."""


@dataclass(frozen=True, slots=True)
class SignRequest:
    """A request to sign a vote or a proposal."""

    height: int
    round: int
    step: int
    time: Time
    covered: Callable[[Time], bytes]
    """Returns the message's sign bytes for a given timestamp."""


class CometbftSigner:
    """Signs for one CometBFT validator.

    Args:
        file: the durable last sign state.
        recovery: tracks whether the validator was restored from an older copy.
    """

    def __init__(
        self, key: SigningKey, file: PositionFile[CometbftPosition], recovery: Recovery
    ) -> None:
        self._key, self._file, self._recovery = key, file, recovery
        self._is_first = True

    @property
    def public(self) -> bytes:
        """Public half of the active key."""
        return self._key.public

    @property
    def position(self) -> CometbftPosition:
        """The durable sign state."""
        return self._file.position

    def end(self) -> None:
        """Treat the next request as the first one after a CometBFT restart."""
        self._is_first = True

    def sign(self, request: SignRequest) -> tuple[bytes, Time]:
        """Return a signature and the timestamp that it covers.

        A request that differs from the last one only in its timestamp gets the stored signature and
        timestamp.

        Raises:
            SignerRefusedError: the request regresses or conflicts; the sign state is unchanged.
            StoreError: the sign state cannot be written.
        """
        if request.height < 1 or request.round < 0:
            raise SignerRefusedError(f"invalid height or round: {_format_step(request)}")
        self._check_restore(request)
        last = self.position
        place = (request.height, request.round, request.step)
        if place < last.place:
            raise SignerRefusedError(
                f"{_format_step(request)} comes before the last signed step, {_format_step(last)}"
            )
        if place == last.place:
            first = (last.seconds, last.nanos)
            if sha256(request.covered(first)).digest() != last.digest:
                raise SignerRefusedError(
                    f"{_format_step(request)} was already signed with different content"
                )
            return last.signature, first
        covered = request.covered(request.time)
        signature = self._key.sign(covered)
        digest = sha256(covered).digest()
        # Invariant: the sign state is durable before the signature leaves the signer, so no crash
        # can lead to a second, different signature for this height, round and step.
        self._file.write(CometbftPosition(*place, digest, *request.time, signature))
        if self._recovery.allowed is not None:
            self._recovery.clear_permission()
        return signature, request.time

    def sign_extension(self, covered: bytes) -> bytes:
        """Sign a vote extension, which may differ each time and does not affect the sign state."""
        return self._key.sign(covered)

    def _check_restore(self, request: SignRequest) -> None:
        """Detect a restore from an older copy at the first request after a start."""
        last, allowed = self.position, self._recovery.allowed
        stated = (request.height, request.round)
        if self._is_first and self._recovery.behind is None:
            lags = request.height + USUAL_LAG < last.height
            if lags and (allowed is None or stated < allowed.forgiven):
                self._recovery.note_behind(stated, (last.height, last.round))
        self._is_first = False
        if self._recovery.behind is not None:
            steps = f"{_format_step(request)}, after {_format_step(last)}"
            raise SignerRefusedError(
                f"the validator may have been restored from a backup: it requests {steps}; an "
                "administrator must run `gridpact validator signer allow`"
            )


def _format_step(at: SignRequest | CometbftPosition) -> str:
    return f"height {at.height} round {at.round} step {at.step}"
