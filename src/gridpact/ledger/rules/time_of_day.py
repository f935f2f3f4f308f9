"""Prices by time of day, for the terms of a market and for a member's own supplier.

The ledger has no time zone data, because replicas with different versions of it would disagree.
Windows therefore come with their clock as a yearly rule, and a price depends only on Unix time.
"""

from datetime import date, timedelta
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Quantity, SignedQuantity, Wire
from gridpact.core.model import SlotTariff
from gridpact.core.units import SECONDS_PER_DAY

WINDOWS_MAX = 8
SECONDS_PER_WEEK = 7 * SECONDS_PER_DAY
_EPOCH = date(1970, 1, 1)
_CYCLE_S = 146_097 * SECONDS_PER_DAY
"""Dates and weekdays repeat after these 400 years."""
_Offset = Annotated[int, Meta(ge=-SECONDS_PER_DAY, le=SECONDS_PER_DAY)]
_TimeOfDay = Annotated[int, Meta(ge=0, le=SECONDS_PER_DAY)]


def compute_march_s(time_s: int) -> int:
    """Return the latest 1 March, 00:00 UTC; dates counted from it do not move in leap years."""
    day = _EPOCH + timedelta(days=time_s // SECONDS_PER_DAY)
    march = date(day.year - (day.month < 3), 3, 1)
    return (march - _EPOCH).days * SECONDS_PER_DAY


class ClockChange(Wire, frozen=True):
    """A yearly change of the clocks, such as "on the first Sunday from 25 March, at 01:00 UTC"."""

    earliest_s: Annotated[int, Meta(ge=0, le=366 * SECONDS_PER_DAY)]
    """Earliest time of the change, in seconds since 1 March, 00:00 UTC."""
    week_s: Annotated[int, Meta(ge=0, le=SECONDS_PER_WEEK - 1)]
    """Weekday and time of the change, as its Unix time modulo a week."""
    offset_s: _Offset
    """Local time minus UTC after the change."""


class LocalClock(Wire, frozen=True):
    """The rule that gives local time."""

    offset_s: _Offset
    """Local time minus UTC from 1 March until the first change."""
    changes: Annotated[tuple[ClockChange, ...], Meta(max_length=2)]
    """In chronological order, from March on."""

    def compute_offset_s(self, time_s: int) -> int:
        """Return local time minus UTC at a Unix time."""
        time_s %= _CYCLE_S  # A transaction can name a time beyond the last `date`.
        march_s = compute_march_s(time_s)
        for change in reversed(self.changes):
            earliest_s = march_s + change.earliest_s
            if time_s >= earliest_s + (change.week_s - earliest_s) % SECONDS_PER_WEEK:
                return change.offset_s
        return self.offset_s


class Window(Wire, frozen=True):
    """Prices for certain hours. Where one is None, the price for the rest of the day applies."""

    start_s: _TimeOfDay
    """Local time, in seconds on the clock since 00:00."""
    end_s: _TimeOfDay
    """If not after `start_s`, the window is the beginning and the end of each of its days."""
    weekdays: Annotated[tuple[Annotated[int, Meta(ge=0, le=6)], ...], Meta(max_length=7)]
    """Monday is 0."""
    months: Annotated[tuple[Annotated[int, Meta(ge=1, le=12)], ...], Meta(max_length=12)]
    retail_micro_per_kwh: Quantity | None
    feed_in_micro_per_kwh: SignedQuantity | None
    network_fee_micro_per_kwh: Quantity | None

    def includes(self, day: date, clock_s: int) -> bool:
        """Return whether the window applies at a local date and time."""
        if day.month not in self.months or day.weekday() not in self.weekdays:
            return False
        if self.start_s < self.end_s:
            return self.start_s <= clock_s < self.end_s
        return not self.end_s <= clock_s < self.start_s

    def fits(self, slot_length_s: int) -> bool:
        """Return whether the window begins and ends with a slot."""
        return not (self.start_s % slot_length_s or self.end_s % slot_length_s)

    def apply(self, tariff: SlotTariff) -> SlotTariff:
        """Return a tariff with the prices that this window has."""
        retail = self.retail_micro_per_kwh
        feed_in = self.feed_in_micro_per_kwh
        fee = self.network_fee_micro_per_kwh
        return SlotTariff(
            tariff.retail_micro_per_kwh if retail is None else retail,
            tariff.feed_in_micro_per_kwh if feed_in is None else feed_in,
            tariff.network_fee_micro_per_kwh if fee is None else fee,
            tariff.region,
            tariff.billing_day,
        )


class TimeOfDay(Wire, frozen=True):
    """Price windows with their clock. The first window that includes a slot's start applies."""

    clock: LocalClock
    windows: Annotated[tuple[Window, ...], Meta(min_length=1, max_length=WINDOWS_MAX)]

    def find_window(self, start_s: int) -> Window | None:
        """Return the window of the slot that starts at a Unix time, or None."""
        local_s = (start_s + self.clock.compute_offset_s(start_s)) % _CYCLE_S
        days, clock_s = divmod(local_s, SECONDS_PER_DAY)
        day = _EPOCH + timedelta(days=days)
        return next((window for window in self.windows if window.includes(day, clock_s)), None)

    def apply(self, tariff: SlotTariff, start_s: int) -> SlotTariff:
        """Return the prices of a slot, given those outside the windows."""
        window = self.find_window(start_s)
        return tariff if window is None else window.apply(tariff)
