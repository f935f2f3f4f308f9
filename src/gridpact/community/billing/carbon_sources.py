"""The source of the grid's carbon intensity, as pages and documents name it."""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.model import CarbonStatement
from gridpact.core.text.translation import Message, join_names
from gridpact.ledger.carbon.days import get_carbon_day
from gridpact.ledger.rules.keys import carbon_key

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gridpact.ledger.rules.terms import StateReader

NAMES_MAX = 3
"""Number of series that a note names. A series is named after its file, which may come daily."""


class GridSources(NamedTuple):
    """The imported series behind some slots' carbon; without any, all used the fixed factor."""

    names: Sequence[str] = ()
    slots: int = 0
    missing_slots: int = 0
    """Number of slots that used the fixed factor, because no series had a value."""

    def describe(self) -> list[Message]:
        """Return the sentences that name the source and count its gaps."""
        if not self.names:
            return [Message("The grid's carbon intensity is the market's fixed factor.")]
        names = join_names(self.names, NAMES_MAX)
        source = Message("The grid's carbon intensity is from the series “{names}”.", names=names)
        if not self.missing_slots:
            return [source, Message("No interval lacks a value.")]
        gaps = Message(
            "Values are missing for {missing} of {total} intervals, which use the market's fixed "
            "factor.",
            missing=self.missing_slots,
            total=self.slots,
        )
        return [source, gaps]


def read_grid_sources(
    state: StateReader, market: str, member: str, days: Iterable[str]
) -> GridSources:
    """Return the sources of a member's carbon statements, given the days on which it has one."""
    records = {day: get_carbon_day(state, market, day) for day in days}
    names = dict.fromkeys(record.source for record in records.values() if record and record.source)
    if not names:
        return GridSources()
    slots = missing_slots = 0
    for day, record in records.items():
        if record is not None:
            slots += record.slots
            missing_slots += record.missing_slots
        elif statement := state.get(carbon_key(member, day), CarbonStatement):
            # Rules before version 10 kept no record, and knew only the fixed factor.
            slots += statement.lines
            missing_slots += statement.lines
    return GridSources(list(names), slots, missing_slots)
