"""A day's records on the ledger, including those that have left its state."""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from datetime import tzinfo
from functools import cached_property
from typing import NamedTuple

from gridpact.core.codec import Wire, decode
from gridpact.core.model import BillLine
from gridpact.ledger.days.types import (
    CommunityDay,
    DayEnergy,
    DayMarks,
    MarkedEnergy,
    MemberDay,
    Membership,
    day_key,
    join_marks,
    membership_key,
    midnight_s,
)
from gridpact.ledger.kernel.envelope import open_payload
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import metering_key
from gridpact.node.storage.predecessors import PREDECESSORS
from gridpact.operations.view import StoreView, read_ledger


class Report(NamedTuple):
    """The transaction with a member's last readings of a day."""

    seq: int
    has_marks: bool
    ledger: str
    """Name of the frozen ledger that stores the transaction; empty for the current ledger."""


@dataclass(frozen=True)
class DaySource:
    """Reads the members' records of one day."""

    view: StoreView
    day: str
    zone: tzinfo
    memberships: Mapping[str, Membership | None]
    """All members whose accounts are open."""
    slot_starts: Sequence[int]
    """Starts of the day's settled market slots; empty if the day is shared by a key."""
    reports: Mapping[str, Report]
    archived_lines: Mapping[str, Sequence[BillLine]]
    """This day's lines on each member's billing-period bills, if the day has ended."""

    @property
    def market(self) -> Market:
        """The market whose days are shown."""
        return self.view.genesis.markets[0]

    @cached_property
    def totals(self) -> CommunityDay | None:
        """The public totals; None until an office has settled or billed the day."""
        return self.view.get(day_key(self.market.market, self.day), CommunityDay)

    @property
    def has_ended(self) -> bool:
        """Whether the members' readings and results have left the state."""
        return self.totals is not None and bool(self.totals.ended)

    def read_by_member[WireType: Wire](
        self, namespace: str, wire_type: type[WireType]
    ) -> dict[str, WireType]:
        """Return the members' state entries of this day."""
        keys = {m: f"{namespace}/{m}/{self.market.market}/{self.day}" for m in self.memberships}
        return self._read(keys, wire_type)

    def read_daily[WireType: Wire](
        self, namespace: str, wire_type: type[WireType]
    ) -> dict[str, WireType]:
        """Return the members' daily bills or statements."""
        return self._read({m: f"{namespace}/{m}/{self.day}" for m in self.memberships}, wire_type)

    def _read[WireType: Wire](
        self, keys: Mapping[str, str], wire_type: type[WireType]
    ) -> dict[str, WireType]:
        values = ((member, self.view.get(key, wire_type)) for member, key in keys.items())
        return {member: value for member, value in values if value is not None}

    def read_lines[WireType: Wire](
        self, namespace: str, member: str, wire_type: type[WireType]
    ) -> list[WireType]:
        """Return the lines of a member's daily bill, credit note or carbon statement."""
        documents = self.view.store.documents(f"{namespace}/{member}/{self.day}")
        return [decode(wire_type, document.data) for document in documents]

    @cached_property
    def results(self) -> dict[str, MemberDay]:
        """Each member's settled energy and bill lines; empty once they have left the state."""
        return {} if self.has_ended else self.read_by_member("member-day", MemberDay)

    def get_billed_lines(self, member: str) -> Sequence[BillLine]:
        """Return this day's lines on a member's billing-period bills."""
        if member in self.results:
            return self.results[member].lines
        return self.archived_lines.get(member, ())

    @cached_property
    def readings(self) -> dict[str, MarkedEnergy]:
        """The readings of the metering points that take part, for the members that have any."""
        if self.has_ended:
            reported = self._read_payloads()
        else:
            marks = self.read_by_member("marks", DayMarks)
            energies = self.read_by_member("energy", DayEnergy)
            reported = {m: join_marks(energy, marks.get(m)) for m, energy in energies.items()}
        at_s, readings = midnight_s(self.day), {}
        for member, energy in reported.items():
            membership = self.memberships[member]
            terms = membership.participations if membership else []
            held = {term.meter for term in terms if term.since_s <= at_s < term.until_s}
            if points := [point for point in energy.points if point.point in held]:
                readings[member] = MarkedEnergy(energy.version, points)
        return readings

    def _read_payloads(self) -> dict[str, MarkedEnergy]:
        readings = {}
        with ExitStack() as stack:
            stores, shelf = {"": self.view.store}, self.view.store.folder.parent / PREDECESSORS
            for member, (seq, has_marks, ledger) in self.reports.items():
                if ledger not in stores:
                    stores[ledger] = stack.enter_context(read_ledger(shelf / ledger)).store
                if member in self.memberships and (sealed := stores[ledger].sealed_payload(seq)):
                    readings[member] = (
                        open_payload(MarkedEnergy, sealed)
                        if has_marks
                        else join_marks(open_payload(DayEnergy, sealed), None)
                    )
        return readings


def read_memberships(view: StoreView) -> dict[str, Membership | None]:
    """Return all members whose accounts are open, each with its membership if it has one."""
    market = view.genesis.markets[0].market
    members = view.list_names(metering_key(""))
    return {member: view.get(membership_key(member, market), Membership) for member in members}
