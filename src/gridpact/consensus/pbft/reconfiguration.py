"""Membership history: the genesis members and each change committed by its predecessors.

Ours. A change is a protocol-internal block. A replica that commits it moves to a new range of
views, so no view belongs to two memberships and votes of the old members cannot commit a block for
the new ones. A rotated key is such a change too, so every view has exactly one key per member.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Annotated

import msgspec

from gridpact.consensus.configuration import are_usable
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import Answer
from gridpact.consensus.pbft.views import epoch_of, first_of_epoch, first_of_turn
from gridpact.consensus.state_machine import Keys

OWN = b"\xc1"
"""Prefix of internal blocks. MessagePack never uses this byte, so no application block has it."""


class Change(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A membership change, effective from the next height."""

    voters: list[tuple[str, int]]
    """Pairs of (member, weight), sorted by name."""
    notes: bytes = b""
    """Protocol-specific data about the members, such as their scores."""
    keys: Keys = ()
    """Public keys of the members that the genesis does not name."""
    rotated: Annotated[Keys, msgspec.Meta(min_length=1)] = ()
    """Current keys of all validators that have replaced their first key, voters or not.

    Protocols with a reserve list their newcomers here too, because `keys` is only for voters.
    """


_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(Change).decode


def change_bytes(change: Change) -> bytes:
    """Encode a membership change as an internal block."""
    # Empty fields are omitted, so that earlier releases can still read the change.
    count = 4 if change.rotated else 3 if change.keys else 2
    return OWN + _encode(msgspec.structs.astuple(change)[:count])


def is_own(payload: bytes) -> bool:
    """Return whether a block is internal to the protocol and hidden from the application."""
    return not payload or payload.startswith(OWN)


def read_change(payload: bytes) -> Change | None:
    """Decode a membership change; return None if the block holds no valid one."""
    if not payload.startswith(OWN):
        return None
    try:
        change = _decode(payload[len(OWN) :])
    except msgspec.MsgspecError, UnicodeDecodeError, RecursionError:
        return None
    weights = dict(change.voters)
    is_sorted = change.voters == sorted(weights.items())
    is_sorted &= list(change.rotated) == sorted(dict(change.rotated).items())
    keyed = [name for name, _ in change.keys]
    are_members = keyed == sorted(weights.keys() & keyed)
    return change if is_sorted and are_members and are_usable(weights) else None


@dataclass(frozen=True, slots=True)
class MembershipPeriod:
    """A membership and the point from which it is in force."""

    members: Members
    height: int
    """Height of the last block committed before this membership."""
    first_view: int
    shown: Answer | None
    """The committed change that installed it; None for the genesis membership."""
    is_new: bool
    """Whether the members, weights or rotated keys differ from the previous ones."""
    keys: Mapping[str, bytes]
    """The certified keys in force, by name. Other members have the key that the host knows."""
    rotated: Keys = ()
    """Those of the keys that have replaced a validator's first key."""


class MembershipHistory:
    """The sequence of memberships known to a replica or proof verifier.

    Args:
        first: The genesis membership.
        changes: Later changes, each committed by the membership before it.
    """

    def __init__(self, first: Members, changes: Iterable[Answer] = ()) -> None:
        self._periods = [MembershipPeriod(first, 0, 0, None, is_new=True, keys={})]
        for change in changes:
            self.add(change)

    def add(self, committed: Answer) -> None:
        """Append a membership change whose commit certificate has been verified."""
        previous = self._periods[-1]
        change = read_change(committed.payload)
        if change is None or committed.height <= previous.height:
            return
        weights: Mapping[str, int] = dict(change.voters)
        is_new = weights != previous.members.weights or change.rotated != previous.rotated
        # Only a rotation replaces a key that is already certified.
        keys = {**dict(change.keys), **previous.keys, **dict(change.rotated)}
        members = previous.members.after(weights, change.notes)
        # New members start a new epoch. Old and new quorums need not intersect, so they must never
        # vote in the same view.
        first_view = first_of_epoch(committed.view) if is_new else first_of_turn(committed.view)
        self._periods.append(
            MembershipPeriod(
                members, committed.height, first_view, committed, is_new, keys, change.rotated
            )
        )

    def changes_until(self, height: int) -> list[Answer]:
        """Return the membership changes, in order, that a replica needs to start at a height.

        A change that kept the same members is included only if it is the latest.
        """
        known = [period for period in self._periods if period.height <= height]
        return [
            period.shown
            for period in known
            if period.shown is not None and (period.is_new or period is known[-1])
        ]

    @property
    def new_members(self) -> list[Answer]:
        """The committed changes that altered members, weights or keys; proofs need no others."""
        return [
            period.shown for period in self._periods if period.shown is not None and period.is_new
        ]

    @property
    def latest(self) -> MembershipPeriod:
        """The latest known membership."""
        return self._periods[-1]

    def after(self, height: int) -> MembershipPeriod:
        """Return the membership that commits the block after this height."""
        return next(period for period in reversed(self._periods) if period.height <= height)

    def period_in(self, view: int) -> MembershipPeriod | None:
        """Return the membership of a view, or None if its epoch is unknown."""
        for period in reversed(self._periods):
            if period.first_view <= view:
                return period if epoch_of(period.first_view) == epoch_of(view) else None
        return None

    def members_in(self, view: int) -> Members | None:
        """Return the members of a view, or None if its epoch is unknown."""
        period = self.period_in(view)
        return None if period is None else period.members
