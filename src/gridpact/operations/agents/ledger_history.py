"""A member's past readings, from its daily entries on the ledger."""

from collections.abc import Iterator
from datetime import date, datetime, time, timedelta, tzinfo
from functools import lru_cache

from gridpact.core.model import Quality, SlotReadings
from gridpact.ledger.days.day_files import read_day_file, sum_points
from gridpact.ledger.days.trading import TradedDay, traded_key
from gridpact.ledger.days.types import DayEnergy, energy_key
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.settlement import registers_of
from gridpact.operations.agents.forecast import HISTORY_DAYS
from gridpact.operations.agents.history import SlotEnergy
from gridpact.operations.duty import Context

_Versions = dict[str, tuple[int, int]]
"""Version of the imported readings and number of measured slots, by day."""


@lru_cache(maxsize=1)
def _list_days(today: date, zone: tzinfo, length_s: int) -> list[tuple[str, range]]:
    """Return the days that a forecast can use, each with the starts of its slots."""

    def compute_start_s(day: date) -> int:
        return int(datetime.combine(day, time(), zone).timestamp())

    return [
        (str(day), range(compute_start_s(day), compute_start_s(day + timedelta(1)), length_s))
        for day in (today - timedelta(age) for age in range(HISTORY_DAYS))
    ]


def _read_versions(
    state: StateReader, member: str, market: str, days: list[tuple[str, range]], known: _Versions
) -> _Versions:
    versions = {}
    for day, starts in days:
        imported = state.get(energy_key(member, market, day), DayEnergy)
        version = imported.version if imported else 0
        # A fully measured day gets no further slots, and its record is slow to decode.
        if known.get(day) == (version, len(starts)):
            versions[day] = known[day]
        else:
            versions[day] = version, len(_list_measured(state, member, market, day))
    return versions


def _list_measured(state: StateReader, member: str, market: str, day: str) -> list[SlotEnergy]:
    """Return the settled slots that are measured.

    Estimates would teach the agent that a dead meter means a quiet household.
    """
    traded = state.get(traded_key(member, market, day), TradedDay)
    slots = []
    for slot in traded.slots if traded else ():
        import_wh, export_wh = slot.import_wh, slot.export_wh
        if slot.estimated:
            # A late reading enters the day's record only when the day becomes final.
            late = state.get(position_key("readings", member, market, slot.start_s), SlotReadings)
            if late is None or any(item.quality != Quality.MEASURED for item in late.readings):
                continue
            export_wh, import_wh = registers_of(late.readings)
        slots.append(SlotEnergy(slot.start_s, import_wh, export_wh, Quality.MEASURED))
    return slots


class LedgerHistory:
    """Incremental reader of a member's meter readings on the ledger, for new or corrected days."""

    def __init__(self) -> None:
        self._versions: _Versions = {}

    def read_changes(self, context: Context, zone: tzinfo) -> Iterator[SlotEnergy]:
        """Yield the slots of each changed day. Imported readings override settled ones."""
        view, market, member, now_s, *_ = context
        today = datetime.fromtimestamp(now_s, zone).date()
        days = _list_days(today, zone, market.slot_length_s)
        known = self._versions
        # Some markets forecast at every gate, but readings arrive once a day or month.
        self._versions = view.recall(
            ("readings of", member), _read_versions, member, market.market, days, known
        )
        measured = Quality.MEASURED
        for day, starts in days:
            if self._versions[day] == known.get(day):
                continue
            version, _ = self._versions[day]
            file = read_day_file(view, market.market, member, day) if version else None
            # A metering point without values would look like one without energy.
            if file and file.points and not file.missing:
                readings = sum_points(file.points, range(starts.start, starts.stop), starts)
                for start_s, reading in zip(starts, readings, strict=True):
                    yield SlotEnergy(start_s, reading.import_wh, reading.export_wh, measured)
            else:
                yield from _list_measured(view, member, market.market, day)
