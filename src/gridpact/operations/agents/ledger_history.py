"""A member's past readings, from its daily entries on the ledger."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import date, datetime, time, timedelta, tzinfo

from gridpact.core.model import Quality
from gridpact.ledger.days.intervals import slot_wh
from gridpact.ledger.days.trading import TradedDay, traded_key
from gridpact.ledger.days.types import DayEnergy, energy_key
from gridpact.operations.agents.forecast import HISTORY_DAYS
from gridpact.operations.agents.history import SlotEnergy
from gridpact.operations.duty import Context


class LedgerHistory:
    """Reads the days that have arrived or were corrected since the last call."""

    def __init__(self) -> None:
        self._versions: dict[date, tuple[int, int]] = {}
        """Version of the imported readings and number of settled slots, by day."""

    def read_changes(self, context: Context, zone: tzinfo) -> Iterator[SlotEnergy]:
        """Yield the slots of each changed day. Imported readings outrank settled ones."""
        view, market, member, now_s = context
        today = datetime.fromtimestamp(now_s, zone).date()
        known, self._versions = self._versions, {}
        for day in (today - timedelta(days=age) for age in range(HISTORY_DAYS)):
            imported = view.get(energy_key(member, market.market, day.isoformat()), DayEnergy)
            traded = view.get(traded_key(member, market.market, day.isoformat()), TradedDay)
            settled = traded.slots if traded else []
            self._versions[day] = imported.version if imported else 0, len(settled)
            if self._versions[day] == known.get(day):
                continue
            if imported is not None:
                yield from _split_day(imported, day, zone, market.slot_length_s)
            else:
                # Estimates would teach the agent that a dead meter means a quiet household.
                for slot in (slot for slot in settled if not slot.estimated):
                    yield SlotEnergy(slot.start_s, slot.import_wh, slot.export_wh, Quality.MEASURED)


def _split_day(energy: DayEnergy, day: date, zone: tzinfo, length_s: int) -> Iterator[SlotEnergy]:
    """Sum a day's metering points for each slot."""
    start_s, end_s = (
        int(datetime.combine(midnight, time(), zone).timestamp())
        for midnight in (day, day + timedelta(days=1))
    )
    day_s = end_s - start_s
    for from_s in range(0, day_s, length_s):
        span = day_s, from_s, min(from_s + length_s, day_s)
        import_wh = sum(slot_wh(point.taken_wh, *span) for point in energy.points)
        export_wh = sum(slot_wh(point.given_wh, *span) for point in energy.points)
        yield SlotEnergy(start_s + from_s, import_wh, export_wh, Quality.MEASURED)
