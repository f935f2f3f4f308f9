"""Reallocation of a final day's energy by the latest readings, at the prices of its settlement."""

from collections import defaultdict
from collections.abc import Mapping
from types import MappingProxyType
from typing import NamedTuple

from msgspec.structs import replace

from gridpact.core.model import FeePayer, SlotState, SlotTariff
from gridpact.core.units import floor_divide, money_nano
from gridpact.ledger.days.intervals import DayReadings
from gridpact.ledger.days.own_tariffs import read_latest_tariffs, read_settled_tariffs
from gridpact.ledger.days.pair_corrections import correct_trades
from gridpact.ledger.days.pairs import PAIRED_DAY, PairedDay, PairedSlot
from gridpact.ledger.days.records import read_by_member
from gridpact.ledger.days.trading import NO_ENERGY, BillableEnergy, SlotPrice, TradedDay, TradedSlot
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Sale
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.ledger.settlement.remainder import match_at_price, match_pro_rata, price_remainder


class Exchange(NamedTuple):
    """Energy that a member bought or sold in a slot; money that it receives is positive."""

    traded_wh: int
    traded_nano: int
    shared_wh: int
    shared_nano: int

    @property
    def total_wh(self) -> int:
        """Traded and shared energy together."""
        return self.traded_wh + self.shared_wh


class SlotShare(NamedTuple):
    """A member's metered energy in a slot, with its purchases from and sales to other members."""

    tariff: SlotTariff
    energy: BillableEnergy
    bought: Exchange
    sold: Exchange


class DividedDay(NamedTuple):
    """Every member's energy allocation in each slot of a day, as settled and as corrected."""

    settled: dict[str, list[SlotShare]]
    """Each member's energy allocation per slot, as it stands on the daily bills."""
    corrected: dict[str, list[SlotShare]]
    """Each member's energy allocation per slot, by the latest readings and memberships."""
    contracts: dict[int, list[Sale]]
    """The sales that certificates follow, by the start of each slot whose pairs are known."""


def divide_day(draft: Draft, market: Market, day: DayReadings) -> DividedDay:
    """Allocate the energy of a final day's slots twice: as settled, and by the latest readings."""
    traded = read_by_member(draft, "traded-day", market.market, day.prices.day, TradedDay)
    owners = sorted({*traded, *filter(day.takes_part, day.percents)})
    by_start = {
        owner: {record.start_s: record for record in own.slots} for owner, own in traded.items()
    }
    divided = DividedDay({owner: [] for owner in owners}, {owner: [] for owner in owners}, {})
    pairs = _read_pairs(draft, market.market, day.prices.day)
    non_members = {owner for owner in day.percents if not day.takes_part(owner)}
    for frozen in day.prices.slots:
        start_s, payer = frozen.start_s, day.prices.payer
        tariff = draft.require(slot_key(market.market, start_s), SlotState).tariff
        seconds = range(start_s, end_of_slot_s(draft, market, start_s))
        absent = TradedSlot(start_s, *NO_ENERGY, 0, 0, 0, 0)
        records = {owner: by_start.get(owner, {}).get(start_s, absent) for owner in owners}
        settled = {owner: record.energy for owner, record in records.items()}
        latest = {owner: day.correct(owner, seconds, own) for owner, own in settled.items()}
        settled_tariffs = read_settled_tariffs(draft, market.market, start_s, tariff)
        latest_tariffs = read_latest_tariffs(draft, market.market, start_s, tariff, day)
        priced = _restore_priced_energy(frozen, records) if settled_tariffs else frozen
        before = divide_slot(records, settled, priced, tariff, payer, settled_tariffs)
        kept = records
        is_unchanged = latest == settled and latest_tariffs == settled_tariffs
        if start_s in pairs:
            # These trades fit the latest energy, so `divide_slot` reduces none of them further.
            kept, divided.contracts[start_s] = correct_trades(
                pairs[start_s], records, latest, non_members, tariff
            )
            # A microgrid's idle bidder has a share of the gain, which no reading takes back.
            is_unchanged &= non_members.isdisjoint(pairs[start_s]) or kept == records
        after = before
        if not is_unchanged:
            after = divide_slot(kept, latest, priced, tariff, payer, latest_tariffs)
        for owner in owners:
            divided.settled[owner].append(before[owner])
            divided.corrected[owner].append(after[owner])
    return divided


def _restore_priced_energy(frozen: SlotPrice, records: Mapping[str, TradedSlot]) -> SlotPrice:
    """Return a slot's price with the energy for which it was set, before anybody stayed out."""
    need_wh = sum(own.need_wh for own in records.values())
    surplus_wh = sum(own.surplus_wh for own in records.values())
    return replace(frozen, shared_wh=min(need_wh, surplus_wh))


def _read_pairs(draft: Draft, market: str, day: str) -> dict[int, dict[str, PairedSlot]]:
    """Return the members' trades by the start of the slot, and then by member in id order."""
    pairs: dict[int, dict[str, PairedSlot]] = defaultdict(dict)
    for owner, own in read_by_member(draft, PAIRED_DAY, market, day, PairedDay).items():
        for slot in own.slots:
            pairs[slot.start_s][owner] = slot
    return pairs


def divide_slot(
    records: Mapping[str, TradedSlot],
    energies: Mapping[str, BillableEnergy],
    frozen: SlotPrice,
    tariff: SlotTariff,
    payer: FeePayer,
    own_tariffs: Mapping[str, SlotTariff] = MappingProxyType({}),
) -> dict[str, SlotShare]:
    """Reallocate a slot: keep trades as far as `energies` cover them, and share the other energy.

    If the sums of the trades exceed `energies`, the other side is reduced pro rata. Members
    whose `own_tariffs` are better than the price stay out of the shared energy.

    With the recorded energies, the result equals the slot's settlement. It depends on no earlier
    correction, so returning to those energies undoes all corrections exactly.
    """
    bought_wh, sold_wh = match_pro_rata(
        {owner: min(own.bought_wh, energies[owner].need_wh) for owner, own in records.items()},
        {owner: min(own.sold_wh, energies[owner].surplus_wh) for owner, own in records.items()},
    )
    has_price, price = frozen.price_micro_per_kwh is not None, frozen.price_micro_per_kwh or 0
    demand_wh = {owner: own.need_wh - bought_wh[owner] for owner, own in energies.items()}
    supply_wh = {
        owner: own.surplus_wh - sold_wh[owner] if has_price else 0
        for owner, own in energies.items()
    }
    remainder_wh = min(sum(demand_wh.values()), sum(supply_wh.values()))
    # The frozen price covers as much energy as the slot had when it was settled. Without this
    # limit, a trade of one Wh in an otherwise empty slot would price a correction of any size.
    if (added_wh := remainder_wh - frozen.shared_wh) > 0:
        band, covered_nano = price_limits(payer, tariff), money_nano(price, frozen.shared_wh)
        price = price_remainder(band, frozen.shared_wh, covered_nano, added_wh)
    received_wh, supplied_wh = match_at_price(demand_wh, supply_wh, price, payer, own_tariffs)
    return {
        owner: SlotShare(
            tariff,
            energies[owner],
            Exchange(
                bought_wh[owner],
                _reduce_nano(record.bought_nano, record.bought_wh, bought_wh[owner]),
                received_wh[owner],
                -money_nano(price, received_wh[owner]),
            ),
            Exchange(
                sold_wh[owner],
                _reduce_nano(record.sold_nano, record.sold_wh, sold_wh[owner]),
                supplied_wh[owner],
                money_nano(price, supplied_wh[owner]),
            ),
        )
        for owner, record in records.items()
    }


def _reduce_nano(amount_nano: int, traded_wh: int, kept_wh: int) -> int:
    """Scale the money for a member's trades down to the energy that remains after a correction.

    Energy is taken back at the member's own price. At the slot's mean price, a member whose
    consumption is corrected to zero would still owe money. The market fund takes the difference.
    """
    return floor_divide(amount_nano * kept_wh, traded_wh) if traded_wh else amount_nano
