"""Deviation settlement in a real market that has chosen it, paid out of the agreements' deposits.

Source: [AEPS22], section 1.2, eq. (19), and contract SC2 of section 2.1.2. As we read it, a buyer
pays for all agreed energy, and is compensated for the part that does not arrive. Ours: an invoice
shows only metered energy, so the price of the missing energy is set off, and the rest is billed as
damages.
"""

from collections.abc import Iterator, Mapping, Sequence

from gridpact.core.model import Agreement, BillLine, LineKind, Side, SlotState, SlotTariff
from gridpact.core.units import floor_divide
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.fulfilment import Shortfall, list_estimated, replace_shortfalls
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.metered_settlement import Readings, latest_readings
from gridpact.ledger.rules.obligations import Allocation, Obligation, SlotObligations
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.settlement import trade_id
from gridpact.markets.microgrid.billing import agreements_of, metered_in
from gridpact.markets.microgrid.confirmation import meter_flows


def settle_deviations(draft: Draft, market: Market, start_s: int, slot: SlotState) -> None:
    """Charge a slot's damages by the latest readings, in place of any that were charged before."""
    if market.deviations is None:
        return
    name, tariff = market.market, slot.tariff
    agreements = agreements_of(draft, name, start_s)
    readings = latest_readings(draft, market, start_s)
    shortfalls = list(list_shortfalls(start_s, tariff, agreements, readings))
    obligations = _list_obligations(start_s, agreements, shortfalls)
    changes = replace_shortfalls(draft, name, tariff.billing_day, start_s, obligations, shortfalls)
    postings = SlotPostings(draft, tariff)
    for owner, (before, after) in changes.items():
        postings.replace(owner, _list_lines(name, owner, before), _list_lines(name, owner, after))
    postings.close()


def list_shortfalls(
    start_s: int, tariff: SlotTariff, agreements: Mapping[str, Agreement], readings: Readings
) -> Iterator[Shortfall]:
    """Yield the energy that sellers did not send, and the sent energy that buyers did not use.

    Neither price exceeds what the debtor's deposit holds for a kWh.
    """
    metered = {owner: metered_in(readings[owner]) for owner in agreements}
    estimated = list_estimated(readings)
    for owner in estimated & metered.keys():  # A guess must not use up a buyer's import either.
        metered[owner] = metered_in([])
    for number, (seller, flow, sent_wh, received_wh) in enumerate(meter_flows(agreements, metered)):
        buyer = flow.counterparty
        if seller in estimated or buyer in estimated:
            continue
        agreed = agreements[buyer]
        mean = floor_divide(-agreed.transfer_nano, sum(own.energy_wh for own in agreed.purchases))
        if agreed.purchases[0].compensation_micro_per_kwh > flow.compensation_micro_per_kwh:
            # The higher price that a buyer may pay for charging must not raise its damages.
            mean = min(mean, flow.compensation_micro_per_kwh - tariff.network_fee_micro_per_kwh)
        price, sent_short_wh = max(0, mean), flow.energy_wh - sent_wh
        # As we read the paper, a buyer sells unused energy to the grid. Here the seller does.
        resale = max(0, tariff.feed_in_micro_per_kwh)
        for debtor, creditor, side, missing_wh, loss in (
            (seller, buyer, Side.OFFER, sent_short_wh, flow.compensation_micro_per_kwh - price),
            (buyer, seller, Side.BID, sent_wh - received_wh, price - resale),
        ):
            if missing_wh:
                yield Shortfall(
                    start_s=start_s,
                    number=number,
                    debtor=debtor,
                    creditor=creditor,
                    side=side,
                    contracted_wh=flow.energy_wh,
                    missing_wh=missing_wh,
                    price_micro_per_kwh=max(0, loss),
                    joint=0,
                    loss_micro_per_kwh=max(0, loss),
                    excused_wh=0,
                    void=0,
                )


def _list_obligations(
    start_s: int, agreements: Mapping[str, Agreement], shortfalls: Sequence[Shortfall]
) -> dict[str, list[SlotObligations]]:
    """Return each member's flows, as far as any of the shortfalls depends on them."""
    obligations: dict[str, list[SlotObligations]] = {owner: [] for owner in agreements}
    buyers = {item.debtor for item in shortfalls if item.side == Side.BID}
    sellers = {item.debtor for item in shortfalls if item.side == Side.OFFER}
    purchases: dict[str, list[Obligation]] = {buyer: [] for buyer in sorted(buyers)}
    numbers = {}
    flows = meter_flows(agreements, dict.fromkeys(agreements, metered_in([])))
    for number, (seller, flow, _, _) in enumerate(flows):
        numbers[seller, flow.counterparty] = number
        if flow.counterparty in buyers:
            purchases[flow.counterparty].append(Obligation(number, seller, flow.energy_wh))
            sellers.add(seller)  # The buyer owes only for the energy that each seller sent.
    for seller in sorted(sellers):
        sales = [
            Obligation(numbers[seller, flow.counterparty], flow.counterparty, flow.energy_wh)
            for flow in agreements[seller].sales
        ]
        obligations[seller].append(SlotObligations(start_s, Side.OFFER, Allocation.PRO_RATA, sales))
    for buyer, own in purchases.items():
        obligations[buyer].append(SlotObligations(start_s, Side.BID, Allocation.AS_SENT, own))
    return obligations


def _list_lines(market: str, owner: str, shortfalls: Sequence[Shortfall]) -> list[BillLine]:
    return [
        BillLine(
            item.start_s,
            LineKind.DAMAGES,
            0,
            trade_id(market, item.start_s, item.number),
            item.missing_wh,
            2 * item.price_micro_per_kwh,
            -item.due_nano if item.debtor == owner else item.due_nano,
        )
        for item in shortfalls
        if item.due_nano
    ]
