"""Billing of microgrids from agreements and readings: `metered -> settled`, and corrections.

Source: [AEPS22], section 2.1.2, contract SC2 (check, pay).
"""

from collections.abc import Mapping, Sequence

from gridpact.core.model import Agreement, BillLine, LineKind, Reading, Side, SlotState, SlotTariff
from gridpact.ledger.days.pairs import PairedSide, PairedSlot, PairedTrade
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_group, position_key
from gridpact.ledger.rules.metered_settlement import Division, MeteredSettlement, Readings
from gridpact.ledger.rules.obligations import Allocation
from gridpact.ledger.settlement import reading_reference
from gridpact.ledger.settlement.sharing import exchanged_wh
from gridpact.markets.microgrid.confirmation import confirmed_lines, sum_agreement
from gridpact.markets.microgrid.settlement import MicrogridReading, bargain_lines


class BargainSettlement(MeteredSettlement):
    """Settlement with transfers, compensation, fees and the residual exchange with the grid.

    A seller's corrected reading may change the compensation of its buyers.
    """

    def bills(
        self, draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
    ) -> tuple[dict[str, list[BillLine]], None]:
        """Return the bill lines of every microgrid for one slot."""
        lines = bargain_lines(
            market=market.market,
            slot_start_s=start_s,
            tariff=slot.tariff,
            agreements=agreements_of(draft, market.market, start_s),
            metered={owner: metered_in(own_readings) for owner, own_readings in readings.items()},
        )
        return lines, None


def confirm_flows(
    draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
) -> Division:
    """Return a slot's bill lines for the agreed energy that both parties' meters confirm."""
    agreements = agreements_of(draft, market.market, start_s)
    return confirm_agreements(market.market, start_s, slot.tariff, agreements, readings)


def confirm_agreements(
    market: str,
    start_s: int,
    tariff: SlotTariff,
    agreed: Mapping[str, Agreement],
    readings: Readings,
) -> Division:
    """Return the result of `confirm_flows` for agreements that are given in id order."""
    lines = confirmed_lines(
        market=market,
        slot_start_s=start_s,
        tariff=tariff,
        agreements=agreed,
        metered={owner: metered_in(own_readings) for owner, own_readings in readings.items()},
    )
    return Division(lines, sum(exchanged_wh(own, LineKind.SALE) for own in lines.values()), None)


def list_pairs(draft: Draft, market: Market, start_s: int) -> dict[str, PairedSlot]:
    """Return each member's flows and transfer, in the order in which `meter_flows` splits them."""
    records = {}
    for owner, own in agreements_of(draft, market.market, start_s).items():
        purchases = sorted(own.purchases, key=lambda flow: flow.counterparty)
        sides = []
        for side, allocation, flows in (
            (Side.OFFER, Allocation.PRO_RATA, own.sales),
            (Side.BID, Allocation.AS_SENT, purchases),
        ):
            if trades := [PairedTrade(0, flow.counterparty, flow.energy_wh, 0) for flow in flows]:
                sides.append(PairedSide(side, allocation, 0, trades))
        records[owner] = PairedSlot(start_s, sides, is_anonymous=1, transfer=sum_agreement(own))
    # A slot without flows has no transfers, and needs no records.
    return records if any(record.sides for record in records.values()) else {}


def agreements_of(draft: Draft, market: str, start_s: int) -> dict[str, Agreement]:
    """Return all agreements of a slot, by microgrid in id order."""
    keys = sorted(draft.group(position_group("agreements", market, start_s)), key=owner_of)
    return {owner_of(key): draft.require(key, Agreement) for key in keys}


def metered_in(readings: Sequence[Reading]) -> MicrogridReading:
    """Return a microgrid's total export and import in a slot, over all its meters."""
    return MicrogridReading(
        sum(reading.export_wh for reading in readings),
        sum(reading.import_wh for reading in readings),
        reading_reference(readings),
    )


def escrow_nano(draft: Draft, owner: str, market: str, start_s: int) -> int:
    """Return the escrow of a microgrid's agreement."""
    agreement = draft.get(position_key("agreements", owner, market, start_s), Agreement)
    return agreement.escrow_nano if agreement is not None else 0
