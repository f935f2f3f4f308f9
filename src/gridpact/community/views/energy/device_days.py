"""The demo's running day, as its devices measure it before the grid operator's file arrives.

A market that bills files settles no slot until the day is over. Every home of the demo has a
device, so its pages can show that settlement in advance. Nothing is billed from it.
"""

from typing import TYPE_CHECKING, cast

from gridpact.core.model import (
    Agreement,
    FeePayer,
    Phase,
    Side,
    SlotContracts,
    SlotReadings,
    SlotState,
)
from gridpact.ledger.days.corrections import SlotShare, divide_slot
from gridpact.ledger.days.trading import NO_ENERGY, BillableEnergy, DayPrices, SlotPrice, TradedSlot
from gridpact.ledger.rules.keys import UNBILLED, metering_key, position_key, slot_key
from gridpact.ledger.rules.own_prices import get_own_tariff
from gridpact.ledger.rules.terms import MarketTerms, get_terms_on
from gridpact.ledger.settlement import NO_BILL, add_lines
from gridpact.markets.microgrid.confirmation import confirmed_lines
from gridpact.markets.microgrid.settlement import MicrogridReading

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.community.views.energy.day_source import DaySource
    from gridpact.ledger.days.intervals import DayReadings
    from gridpact.operations.view import StoreView


def is_measured(view: StoreView, start_s: int, slot: SlotState) -> bool:
    """Return whether a slot is delivered, and its devices have had time to report."""
    if slot.phase < Phase.DELIVERED:
        return False
    market = view.genesis.markets[0]
    following = view.get(slot_key(market.market, start_s + market.slot_length_s), SlotState)
    # A guest's device may be silent, and must not hold up the others for longer than one slot.
    return (following is not None and following.phase >= Phase.DELIVERED) or all(
        view.value(position_key(UNBILLED, member, market.market, start_s))
        for member in view.list_names(metering_key(""))
    )


def is_unsettled(source: DaySource) -> bool:
    """Return whether a day has slots that only `is_measured` has admitted."""
    slot = source.view.get(slot_key(source.market.market, source.slot_starts[-1]), SlotState)
    return slot is not None and slot.phase < Phase.SETTLED


def build_prices(source: DaySource, times: Sequence[tuple[int, int]]) -> DayPrices:
    """Return the terms under which the day will be settled, without any slot's price."""
    terms = cast("MarketTerms", get_terms_on(source.view, source.market.market, source.day))
    span_s = times[0][0], times[-1][1]
    return DayPrices(source.day, *span_s, 0, terms.own_supplier, FeePayer.BUYER, [], b"")


def divide_device_readings(
    source: DaySource, day: DayReadings, times: Sequence[tuple[int, int]]
) -> dict[str, list[SlotShare]]:
    """Return each member's slots: its trades as far as the devices cover them, and its share."""
    shares: dict[str, list[SlotShare]] = {m: [] for m in source.memberships if day.takes_part(m)}
    for start_s, end_s in times:
        slot = cast("SlotState", source.view.value(slot_key(source.market.market, start_s)))
        records = {member: _build_record(source, day, member, start_s, end_s) for member in shares}
        energies = {member: record.energy for member, record in records.items()}
        records |= _confirm_bargain(source, start_s, slot, energies)
        price = SlotPrice(start_s, slot.turnover_nano // max(1, slot.traded_wh), slot.traded_wh)
        own_tariffs = {
            member: get_own_tariff(source.view, source.market.market, member, start_s, slot.tariff)
            for member in shares
        }
        divided = divide_slot(records, energies, price, slot.tariff, day.prices.payer, own_tariffs)
        for member, share in divided.items():
            shares[member].append(share)
    return shares


def _confirm_bargain(
    source: DaySource, start_s: int, slot: SlotState, energies: Mapping[str, BillableEnergy]
) -> dict[str, TradedSlot]:
    """Return the records of microgrids, which have agreements instead of contracts."""
    market = source.market.market
    agreements = {
        member: agreed
        for member in sorted(energies)
        if (
            agreed := source.view.get(
                position_key("agreements", member, market, start_s), Agreement
            )
        )
    }
    if not agreements:
        return {}
    lines = confirmed_lines(
        market=market,
        slot_start_s=start_s,
        tariff=slot.tariff,
        agreements=agreements,
        metered={
            member: MicrogridReading(energy.surplus_wh, energy.need_wh, "")
            for member, energy in energies.items()
        },
    )
    records = {}
    for member, own in lines.items():
        sums = add_lines(NO_BILL, own, [])
        amounts = sums.bought_wh, sums.purchases_nano, sums.sold_wh, sums.sales_nano
        records[member] = TradedSlot(start_s, *energies[member], *amounts)
    return records


def _build_record(
    source: DaySource, day: DayReadings, member: str, start_s: int, end_s: int
) -> TradedSlot:
    position, energy = (member, source.market.market, start_s), NO_ENERGY
    if stored := source.view.get(position_key(UNBILLED, *position), SlotReadings):
        reading = stored.readings[0]
        measured = BillableEnergy(reading.import_wh, reading.export_wh, 0, 0, 0, by_device=1)
        energy = day.limit(member, range(start_s, end_s), measured)
    traded_wh, doubled_nano = dict.fromkeys(Side, 0), dict.fromkeys(Side, 0)
    own = source.view.get(position_key("contracts", *position), SlotContracts)
    for contract in own.contracts if own else ():
        energy_wh = contract.energy_wh - contract.curtailed_wh
        traded_wh[contract.side] += energy_wh
        doubled_nano[contract.side] += energy_wh * contract.price_sum_micro_per_kwh
    bought = traded_wh[Side.BID], -(doubled_nano[Side.BID] // 2)
    sold = traded_wh[Side.OFFER], doubled_nano[Side.OFFER] // 2
    return TradedSlot(start_s, *energy, *bought, *sold)
