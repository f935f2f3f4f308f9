"""A member's past readings, from its daily entries on the ledger."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import date, datetime, time, timedelta, tzinfo
from functools import lru_cache

from gridpact.core.model import Quality
from gridpact.ledger.days.day_files import read_day_file, sum_points
from gridpact.ledger.days.trading import TradedDay, traded_key
from gridpact.ledger.days.types import DayEnergy, energy_key
from gridpact.operations.agents.forecast import HISTORY_DAYS
from gridpact.operations.agents.history import SlotEnergy
from gridpact.operations.duty import Context


@lru_cache(maxsize=1)
def _list_days(today: date, zone: tzinfo, length_s: int) -> list[tuple[str, range]]:
    """Return the days that a forecast can use, each with the starts of its slots."""

    def compute_start_s(day: date) -> int:
        return int(datetime.combine(day, time(), zone).timestamp())

    return [
        (str(day), range(compute_start_s(day), compute_start_s(day + timedelta(1)), length_s))
        for day in (today - timedelta(age) for age in range(HISTORY_DAYS))
    ]


class LedgerHistory:
    """Incremental reader of a member's meter readings on the ledger, for new or corrected days."""

    def __init__(self) -> None:
        self._versions: dict[str, tuple[int, int]] = {}
        """Version of the imported readings and number of settled slots, by day."""

    def read_changes(self, context: Context, zone: tzinfo) -> Iterator[SlotEnergy]:
        """Yield the slots of each changed day. Imported readings override settled ones."""
        view, market, member, now_s, *_ = context
        today = datetime.fromtimestamp(now_s, zone).date()
        known, self._versions = self._versions, {}
        measured = Quality.MEASURED
        for day, starts in _list_days(today, zone, market.slot_length_s):
            imported = view.get(energy_key(member, market.market, day), DayEnergy)
            version = imported.version if imported else 0
            # The record of a fully settled day never changes, and is slow to decode.
            if known.get(day) == (version, len(starts)):
                self._versions[day] = known[day]
                continue
            traded = view.get(traded_key(member, market.market, day), TradedDay)
            settled = traded.slots if traded else []
            self._versions[day] = version, len(settled)
            if self._versions[day] == known.get(day):
                continue
            file = imported and read_day_file(view, market.market, member, day)
            # A metering point without values would look like one without energy.
            if file and file.points and not file.missing:
                readings = sum_points(file.points, range(starts.start, starts.stop), starts)
                for start_s, reading in zip(starts, readings, strict=True):
                    yield SlotEnergy(start_s, reading.import_wh, reading.export_wh, measured)
            else:
                # Estimates would teach the agent that a dead meter means a quiet household.
                for slot in (slot for slot in settled if not slot.estimated):
                    yield SlotEnergy(slot.start_s, slot.import_wh, slot.export_wh, measured)
