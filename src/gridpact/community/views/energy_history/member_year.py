"""A member's last year of hourly readings, with the prices at which its energy was valued."""

from contextlib import closing, suppress
from datetime import date, timedelta
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.members.directory import person_named
from gridpact.community.office import LEDGER, MARKET
from gridpact.community.views.energy.types import Slot, SlotQuality
from gridpact.community.views.energy_history.service import WAITING_MEMBER_DAYS_MAX, History
from gridpact.community.views.snapshot import CommunitySource, Snapshot
from gridpact.core.errors import InputError
from gridpact.core.units import PERMILLE, SECONDS_PER_HOUR
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.rules.grid_limits import has_grid_limits
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import tzinfo

SAMPLE_STEP = 4
"""A large community uses every fourth day of a month, which still gives each month a week."""
UNSAMPLED_MEMBER_DAYS_MAX = 4 * WAITING_MEMBER_DAYS_MAX
_YEAR = timedelta(days=365)
_DAY_HOURS_MIN = 23
"""Length of the day on which summer time begins."""


class PricedHour(NamedTuple):
    """An hour of a member's readings, with prices in micro-currency per kWh.

    The prices follow from the member's own bills alone, so they reveal nothing about neighbours.
    """

    start_s: int
    import_wh: int
    export_wh: int
    import_price: float
    """Mean price of the import from members and supplier, with network fees and VAT."""
    export_price: float
    """Mean price of the export to members and grid, without VAT."""
    feed_in: int


class MemberYear(NamedTuple):
    """The complete, measured days among a member's last 365."""

    hours: list[PricedHour]
    zone: tzinfo
    currency: str
    pending_days: int
    """Number of days that the history must still compute. Unless it is 0, there are no hours."""
    has_grid_limits: bool = False
    """Whether the community may limit exports, which an estimate cannot foresee."""


def read_member_year(history: History, snapshot: Snapshot, member: str) -> MemberYear:
    """Return a member's last year, or compute a bounded part of it and say how much is left.

    A day's slots are computed for all members at once, and stay in the history's cache.
    """
    settings, size = snapshot.office.settings, max(1, len(snapshot.people))
    span = history.find_span(member)
    days = days_between(max(span[0], span[1] - _YEAR + timedelta(days=1)), span[1]) if span else []
    if size * len(days) > UNSAMPLED_MEMBER_DAYS_MAX:
        days = [day for day in days if day.day % SAMPLE_STEP == 0]
    pending = history.complete_days(days, max(1, WAITING_MEMBER_DAYS_MAX // size))
    by_day = {} if pending else history.read_hours(member, days)
    hours = [
        hour
        for day, slots in by_day.items()
        if _is_measured(slots)
        for hour in _price_day(snapshot, member, day, slots)
    ]
    is_limited = has_grid_limits(snapshot.office.view, MARKET)
    return MemberYear(hours, settings.zone, settings.currency, pending, is_limited)


def load_member_year(folder: Path, name: str) -> MemberYear:
    """Return the whole last year of a community's member; raise InputError for an unknown one."""
    source = CommunitySource(folder)
    snapshot, ledger = source.read(), folder / LEDGER
    member = person_named(snapshot.members, name, "--member").id
    with closing(History(ledger, partial(read_ledger, ledger), source, is_demo=False)) as history:
        while (year := read_member_year(history, snapshot, member)).pending_days:
            pass
    return year


def _is_measured(slots: list[Slot]) -> bool:
    """Return whether a day has all its hours. Longer intervals hide when energy was used."""
    return len(slots) >= _DAY_HOURS_MIN and all(
        slot.quality != SlotQuality.ESTIMATED and slot.end_s - slot.start_s <= SECONDS_PER_HOUR
        for slot in slots
    )


def _price_day(
    snapshot: Snapshot, member: str, day: date, slots: list[Slot]
) -> Iterator[PricedHour]:
    settings, vat_permille = snapshot.office.settings, 0
    with suppress(InputError):  # `close` reports a missing tax rate.
        vat_permille = settings.get_vat_permille(day)
    for slot in slots:
        retail, feed_in, network_fee = snapshot.money.get_comparison(member, day, slot.start_s)
        paid_nano = slot.paid_nano * (1 + vat_permille / PERMILLE) + slot.bought_wh * network_fee
        saved_nano = slot.bought_wh * retail - paid_nano
        gained_nano = slot.earned_nano - slot.sold_wh * feed_in
        yield PricedHour(
            slot.start_s,
            slot.import_wh,
            slot.export_wh,
            retail - saved_nano / max(1, slot.import_wh),
            feed_in + gained_nano / max(1, slot.export_wh),
            feed_in,
        )
