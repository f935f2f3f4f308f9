"""The day that the market page shows, reduced to the sums that visitors may see."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime, timedelta, timezone, tzinfo
from typing import NamedTuple

from gridpact.apps.web.market.auction import Auction
from gridpact.apps.web.market.privacy import is_anonymous
from gridpact.community.views.energy.types import Slot
from gridpact.core.model import Clock, Phase, Side, SlotState, SlotTariff
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.ledger.days.types import midnight_s
from gridpact.ledger.kernel.key_parts import parse_start_s
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.keys import CLOCK
from gridpact.ledger.rules.terms import is_date
from gridpact.ledger.rules.timetable import has_lapsed
from gridpact.operations.view import StoreView

LONGEST_DAY_S = 26 * SECONDS_PER_HOUR
_PREFIX_S = 100_000
"""Time span of the slots whose keys differ only in their last five digits."""


class Exchange(NamedTuple):
    """The energy that members supplied to each other in a slot; 0 or None where it is hidden."""

    start_s: int
    end_s: int
    energy_wh: int
    price_micro_per_kwh: int | None


@dataclass(frozen=True, slots=True)
class MarketDay:
    """The public figures of one day."""

    day: date
    zone: tzinfo
    is_complete: bool
    """Whether nothing is hidden, because the members are invented."""
    measured: Sequence[Slot] = ()
    """The community's metered slots; empty while the day has no readings."""
    contracted: Sequence[Exchange] = ()
    """The contracted energy and price of each cleared slot."""
    exchanges: Sequence[Exchange] = ()
    """The energy to show for each slot: metered if the day has readings, else contracted."""
    tariffs: Mapping[int, SlotTariff] = field(default_factory=dict)
    """Tariffs by the start of their slot; empty on a day that is shared by a key."""
    lapsed: Sequence[Exchange] = ()
    """The slots that have no trades because they were not cleared before their delivery."""

    @property
    def span_s(self) -> tuple[int, int]:
        """The start and end of the day."""
        start = datetime.combine(self.day, datetime.min.time(), self.zone)
        return int(start.timestamp()), int((start + timedelta(days=1)).timestamp())

    @property
    def shared_wh(self) -> int:
        """Shared energy of the published slots only; the true total would reveal hidden slots."""
        return sum(exchange.energy_wh for exchange in self.exchanges)

    @property
    def saved_nano(self) -> int:
        """The gain of buyers and sellers together, which does not depend on their price."""
        return sum(
            exchange.energy_wh
            * (t.retail_micro_per_kwh - t.network_fee_micro_per_kwh - t.feed_in_micro_per_kwh)
            for exchange in self.exchanges
            if (t := self.tariffs.get(exchange.start_s))
        )

    @property
    def interruptions(self) -> list[Exchange]:
        """The slots that lapsed after the day's trading had begun. A market can start at noon."""
        lapsed = {slot.start_s for slot in self.lapsed}
        # Trading begins with the first trade. Where sums are hidden, any cleared slot may have one.
        idle = {slot.start_s for slot in self.contracted if self.is_complete and not slot.energy_wh}
        first_s = min(self.tariffs.keys() - lapsed - idle, default=0)
        return [slot for slot in self.lapsed if slot.start_s > first_s]

    def localize(self, time_s: int) -> datetime:
        """Return a time in the members' zone."""
        return datetime.fromtimestamp(time_s, self.zone)


def read_closed_s(view: StoreView) -> int:
    """Return the start of the latest slot whose gate has closed; 0 before the first."""
    clock = view.get(CLOCK, Clock)
    return clock.closed_s[0] if clock else 0


def scan_slots(view: StoreView, first_s: int, last_s: int) -> dict[int, SlotState]:
    """Return the slots that start within a span, and some around it, without listing all keys."""
    market = view.genesis.markets[0].market
    return {
        parse_start_s(key): slot
        for prefix in range(max(0, first_s) // _PREFIX_S, max(0, last_s) // _PREFIX_S + 1)
        for key, slot in view.scan(f"slot/{market}/{prefix}", SlotState).items()
    }


def read_slot_states(view: StoreView, now_s: int) -> dict[int, SlotState]:
    """Return the slots of the current trading day, or of the last; empty before the first gate."""
    closed_s = read_closed_s(view)
    # A day-ahead market has closed tomorrow already, and a test network may trade in the future.
    for time_s in (min(closed_s, now_s), closed_s):
        slots = scan_slots(view, time_s - LONGEST_DAY_S, time_s + LONGEST_DAY_S)
        begun = [s for s, slot in slots.items() if s <= time_s and slot.phase > Phase.OPEN]
        if begun:
            day = slots[max(begun)].tariff.billing_day
            return {s: slot for s, slot in slots.items() if slot.tariff.billing_day == day}
    return {}


def list_lapsed(view: StoreView, slots: Iterable[int]) -> list[Exchange]:
    """Return those of the slots that have lapsed, which the ledger publishes."""
    market = view.genesis.markets[0]
    return [
        Exchange(start_s, end_of_slot_s(view, market, start_s), 0, None)
        for start_s in slots
        if has_lapsed(view, market.market, start_s)
    ]


def locate_day(
    slots: Mapping[int, SlotState], zone: tzinfo, *, knows_zone: bool
) -> tuple[date, tzinfo]:
    """Return the date and time zone of a day's slots.

    A scenario's ledger does not store its zone, but its days start at local midnight.
    """
    start_s = min(slots)
    name = slots[start_s].tariff.billing_day
    if not is_date(name):
        return datetime.fromtimestamp(start_s, zone).date(), zone
    offset_s = midnight_s(name) - start_s
    if not knows_zone and abs(offset_s) <= 14 * SECONDS_PER_HOUR:
        zone = timezone(timedelta(seconds=offset_s))
    return date.fromisoformat(name), zone


def hide_deviations(slot: Slot, auction: Auction, members: Mapping[str, Slot]) -> Slot:
    """Hide a slot's shared energy if only one to four members deviated from their contracts.

    The difference from the public contracted total would otherwise describe those members.
    """
    bought_wh, sold_wh = auction.traded_wh[Side.BID], auction.traded_wh[Side.OFFER]
    buyers = [name for name, own in members.items() if own.bought_wh != bought_wh[name]]
    sellers = [name for name, own in members.items() if own.sold_wh != sold_wh[name]]
    if is_anonymous(buyers) and is_anonymous(sellers):
        return slot
    return slot._replace(bought_wh=0, sold_wh=0, paid_nano=0, earned_nano=0)
