"""The witness's check of a member's readings of one day, and whether they may be billed.

A check names the readings by their hash. Any change of the values, the quality marks or the
member's metering points therefore ends a confirmation and a release.
"""

from collections.abc import Iterable
from enum import IntEnum
from typing import NamedTuple

import msgspec

from gridpact.core.codec import Name, Wire, sha256
from gridpact.ledger.days.day_files import DayFile, read_day_file
from gridpact.ledger.rules.terms import StateReader, only_shares

CHECK = "check"


class Reason(IntEnum):
    """The reason why the witness does not confirm a metering point's day."""

    DIFFERENT = 1
    """Its files have other values or quality marks."""
    NOT_IN_FILES = 2
    ESTIMATED = 3
    """The office has filled gaps. The measured values equal those of the files."""
    NOT_ON_LEDGER = 4
    """The office has imported nothing, so the day would be billed on the node's estimates."""


class PointDifference(Wire, frozen=True):
    """A metering point that the witness does not confirm."""

    point: Name
    reason: Reason


class MemberCheck(Wire, frozen=True):
    """The witness's latest statement on a member's day, and the latest release."""

    seen: bytes
    """Hash of the readings that the witness has compared; empty if it has compared none."""
    witness: str
    differences: list[PointDifference]
    released: bytes
    """Hash of the readings that `releasers` have accepted."""
    releasers: list[Name]
    is_released: int
    """1 if those validators were enough."""
    used: list[bytes]
    """Hashes of the unconfirmed readings that slots were settled with; empty bytes for estimates.

    Trades and prices are fixed with them, so a later correction alone does not confirm the day.
    """


NO_CHECK = MemberCheck(b"", "", [], b"", [], 0, [])


class Status(IntEnum):
    """The state of a member's day. Only the first two may be billed."""

    CONFIRMED = 1
    RELEASED = 2
    WAITING = 3
    """The witness has not compared the present readings."""
    DIFFERS = 4
    SETTLED_UNCONFIRMED = 5
    """Slots were settled with other readings than the present ones, and nobody confirmed those."""

    @property
    def may_be_billed(self) -> bool:
        """Whether the witness or a third validator has accepted the readings."""
        return self in {Status.CONFIRMED, Status.RELEASED}


class CheckedMember(NamedTuple):
    """A member's present readings of a day, with their check."""

    member: str
    file: DayFile | None
    """None if the member has no metering point on that day."""
    digest: bytes
    """The hash of `file`."""
    check: MemberCheck

    @property
    def is_confirmed(self) -> bool:
        """Whether the witness has found these readings in its files."""
        return self.check.seen == self.digest and not self.check.differences

    @property
    def is_accepted(self) -> bool:
        """Whether these readings are confirmed or released, whatever slots were settled with."""
        is_released = self.check.is_released and self.check.released == self.digest
        return self.is_confirmed or bool(is_released)

    @property
    def status(self) -> Status:
        """The state of the member's day."""
        if self.is_accepted and not self.check.used:
            return Status.CONFIRMED if self.is_confirmed else Status.RELEASED
        if self.file is None or not set(self.check.used) <= {b"", self.digest}:
            return Status.SETTLED_UNCONFIRMED
        if self.check.seen == self.digest and self.check.differences:
            return Status.DIFFERS
        return Status.WAITING


def check_key(owner: str, market: str, day: str) -> str:
    """Return the state key of a member's `MemberCheck`."""
    return f"{CHECK}/{owner}/{market}/{day}"


def read_check(state: StateReader, market: str, member: str, day: str) -> CheckedMember:
    """Return a member's readings of a day with their check."""
    file = read_day_file(state, market, member, day)
    if file is not None and file.missing and only_shares(state, market):
        # No node estimates such a point. Either it has no contract, or the day cannot be settled.
        file = DayFile(file.version, file.points, [])
    if file is not None and not (file.points or file.missing):
        file = None
    content = None if file is None else (file.points, file.missing)
    check = state.get(check_key(member, market, day), MemberCheck) or NO_CHECK
    return CheckedMember(member, file, sha256(msgspec.msgpack.encode(content)), check)


def list_checks(
    state: StateReader, market: str, day: str, members: Iterable[str]
) -> list[CheckedMember]:
    """Return the checks of those members that take part in a day, or whose readings it has used."""
    checks = (read_check(state, market, member, day) for member in members)
    return [item for item in checks if item.file is not None or item.check.used]
