"""Who decides when: the first members, and each change that the members before it have decided.

A change is a block of the protocol's own. Whoever decides it goes on in views that begin with it,
so no view belongs to two memberships: what the old members still say decides nothing for the new
ones. Ours.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

import msgspec

from gridpact.consensus.configuration import are_usable
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import Answer
from gridpact.consensus.pbft.views import epoch_of, first_of_epoch, first_of_turn

OWN = b"\xc1"
"""With this byte own blocks begin; no MessagePack has it, so no application's block does."""


class Change(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Who decides from the next height on."""

    voters: list[tuple[str, int]]
    """(member, weight), by name."""
    notes: bytes = b""
    """What a protocol remembers of its members."""


_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(Change).decode


def change_bytes(change: Change) -> bytes:
    """Return the block that makes a change."""
    return OWN + _encode(change)


def is_own(payload: bytes) -> bool:
    """Return whether a block is of the protocol, and no application sees it."""
    return not payload or payload.startswith(OWN)


def read_change(payload: bytes) -> Change | None:
    """Return the change that a block makes; None when it makes none that can come into force."""
    if not payload.startswith(OWN):
        return None
    try:
        change = _decode(payload[len(OWN) :])
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError):
        return None
    weights = dict(change.voters)
    is_sorted = change.voters == sorted(weights.items())
    return change if is_sorted and are_usable(weights) else None


@dataclass(frozen=True, slots=True)
class Office:
    """Members, and since when they decide."""

    members: Members
    height: int
    """Of the decision before the first of theirs."""
    first_view: int
    shown: Answer | None
    """What has put them into office, with its proof; None: they are the first."""
    is_new: bool
    """Whether they are others than those before, or weigh otherwise."""


class Succession:
    """All members that one replica or reader knows of, in order.

    Args:
        first: members of the chain's start.
        changes: since then, each decided by those before.
    """

    def __init__(self, first: Members, changes: Iterable[Answer] = ()) -> None:
        self._offices = [Office(first, 0, 0, None, is_new=True)]
        for change in changes:
            self.add(change)

    def add(self, shown: Answer) -> None:
        """Note a change whose proof was checked."""
        held = self._offices[-1]
        change = read_change(shown.payload)
        if change is None or shown.height <= held.height:
            return
        weights: Mapping[str, int] = dict(change.voters)
        is_new = weights != held.members.weights
        members = held.members.after(weights, change.notes)
        first_view = first_of_epoch(shown.view) if is_new else first_of_turn(shown.view)
        self._offices.append(Office(members, shown.height, first_view, shown, is_new))

    def changes_until(self, height: int) -> list[Answer]:
        """Return what a replica has to know that begins at a height, in order.

        Of changes that left the members as they were the last one counts.
        """
        known = [one for one in self._offices if one.height <= height]
        return [
            one.shown for one in known if one.shown is not None and (one.is_new or one is known[-1])
        ]

    @property
    def new_members(self) -> list[Answer]:
        """Those of the changes after which others decide: a proof needs no more."""
        return [one.shown for one in self._offices if one.shown is not None and one.is_new]

    @property
    def latest(self) -> Office:
        """The last one that is known."""
        return self._offices[-1]

    def after(self, height: int) -> Office:
        """Return who decides the next height after this one."""
        return next(one for one in reversed(self._offices) if one.height <= height)

    def members_in(self, view: int) -> Members | None:
        """Return who decides in a view; None when that is not known here."""
        for office in reversed(self._offices):
            if office.first_view <= view:
                return office.members if epoch_of(office.first_view) == epoch_of(view) else None
        return None
