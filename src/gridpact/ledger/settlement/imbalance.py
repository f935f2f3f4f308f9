"""Imbalance settlement: contracts at their price, deviations with the grid at the tariff.

A contract is financially firm: it is paid in full, and a member whose metered energy deviates
settles the difference with the grid. One member's shortfall therefore never becomes another's loss,
and energy and money balance in every slot.

Signs: net energy is + for injection into the grid; amounts are + when the participant receives
them.
"""

from collections.abc import Sequence

from gridpact.core.model import BillLine, Contract, FeePayer, LineKind, Reading, Side, SlotTariff
from gridpact.core.units import money_nano
from gridpact.ledger.settlement.network_fees import resold_lines
from gridpact.ledger.settlement.readings import metered_net_wh, reading_reference
from gridpact.ledger.settlement.sharing import exchange_lines


def trade_id(market: str, slot_start_s: int, trade: int) -> str:
    """Return a trade's public id: market, slot and its number in the clearing's canonical order."""
    return f"{market}.{slot_start_s}.{trade}"


def trade_number(reference: str) -> int | None:
    """Return the number in a trade id, or None if the reference is not a trade id.

    >>> trade_number(trade_id("lv1", 900, 7))
    7
    """
    number = reference.rpartition(".")[2]
    return int(number) if number.isdecimal() else None


def deliverable_wh(contract: Contract) -> int:
    """Return a contract's energy net of curtailment, in Wh; this amount is owed and paid."""
    return contract.energy_wh - contract.curtailed_wh


def contracted_net_wh(contracts: Sequence[Contract]) -> int:
    """Return the contracted net injection after curtailment, in Wh."""
    return sum(
        deliverable_wh(contract) if contract.side == Side.OFFER else -deliverable_wh(contract)
        for contract in contracts
    )


def resold_wh(contracts: Sequence[Contract]) -> int:
    """Return the energy that a member both bought and sold after curtailment, in Wh."""
    sums = dict.fromkeys(Side, 0)
    for contract in contracts:
        sums[contract.side] += deliverable_wh(contract)
    return min(sums.values())


def trade_lines(
    *,
    market: str,
    slot_start_s: int,
    contracts: Sequence[Contract],
    tariff: SlotTariff,
    payer: FeePayer,
) -> list[BillLine]:
    """Return the bill lines of a member's contracts, paid net of curtailment."""
    lines = [
        line
        for contract in contracts
        for line in contract_lines(
            market, slot_start_s, contract, deliverable_wh(contract), tariff, payer
        )
    ]
    if payer is not FeePayer.EACH_BUYER:
        reference = f"{market}.{slot_start_s}.resold"
        lines += resold_lines(slot_start_s, reference, resold_wh(contracts), tariff)
    return lines


def contract_lines(
    market: str,
    slot_start_s: int,
    contract: Contract,
    energy_wh: int,
    tariff: SlotTariff,
    payer: FeePayer = FeePayer.BUYER,
) -> list[BillLine]:
    """Return the bill lines of one contract: energy, network fee and curtailment.

    Source: [WANG24], section 3.2.2, step 3. Ours: the network fee; curtailed energy is neither paid
    nor owed, so its line has a zero amount.

    Args:
        energy_wh: billable energy of the contract.
    """
    reference = trade_id(market, slot_start_s, contract.trade)
    price_sum = contract.price_sum_micro_per_kwh
    lines = exchange_lines(
        slot_start_s, contract.side, reference, energy_wh, price_sum, tariff, payer
    )
    if contract.curtailed_wh:
        curtailment_reference = f"{reference}@{contract.bound_by}"
        curtailed_wh = contract.curtailed_wh
        lines.append(
            BillLine(
                slot_start_s,
                LineKind.UNDELIVERABLE,
                0,
                curtailment_reference,
                curtailed_wh,
                price_sum,
                0,
            )
        )
    return lines


def imbalance_line(
    *,
    slot_start_s: int,
    contracts: Sequence[Contract],
    readings: Sequence[Reading],
    tariff: SlotTariff,
    correction: int,
) -> BillLine | None:
    """Return the line for metered minus contracted energy, or None if they are equal.

    A surplus earns the feed-in tariff, and a shortfall costs the retail tariff. With a negative
    `correction`, the line reverses the amount previously billed for these readings.

    Source: [WANG24], section 4.1, the tariffs of its control group. Ours: their use for imbalances.
    """
    imbalance_wh = metered_net_wh(readings) - contracted_net_wh(contracts)
    if imbalance_wh == 0:
        return None
    surplus = imbalance_wh > 0
    price = tariff.feed_in_micro_per_kwh if surplus else tariff.retail_micro_per_kwh
    return BillLine(
        slot_start_s,
        LineKind.GRID_EXPORT if surplus else LineKind.GRID_IMPORT,
        correction,
        reading_reference(readings),
        abs(imbalance_wh),
        2 * price,
        money_nano(price, imbalance_wh if correction >= 0 else -imbalance_wh),
    )
