"""Payable transfers of a bargain that counts stored energy, and what is carried to later slots.

A slot pays only for its own energy, within the grid's prices. A bargain can ask for more, as when a
battery buys at noon what its neighbours will use in the evening. The difference is each member's
*carry*, which counts as a saving in its next bargain of the day. It rests on agreed amounts, never
on metered ones, so that a corrected reading changes only its own slot. Ours.
"""

from collections.abc import Mapping, Sequence

from msgspec.structs import replace

from gridpact.core.model import Agreement, SlotBid, SlotTariff
from gridpact.core.model.microgrids import Carry
from gridpact.core.units import INT64_MAX, INT64_MIN, PICO_PER_NANO, floor_divide
from gridpact.ledger.days.slot_settlement import settles_as_real
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.terms import StateReader
from gridpact.markets.microgrid.confirmation import confirm_transfers, sum_agreement

CARRY = "bargain-carry"
STORED_ENERGY_SINCE = 11
"""First version of the rules in which a bargain counts stored energy."""


def counts_stored_energy(state: StateReader, version: int, market: Market, start_s: int) -> bool:
    """Return whether a slot's bargain counts stored energy under this version of the rules."""
    return version >= STORED_ENERGY_SINCE and settles_as_real(state, market, start_s)


def carry_key(owner: str, market: str) -> str:
    """Return the state key of a member's `Carry`."""
    return f"{CARRY}/{owner}/{market}"


def agree_transfers(
    draft: Draft,
    market: str,
    tariffs: Sequence[SlotTariff],
    bids: Mapping[str, SlotBid],
    bargained: Mapping[str, Agreement],
    weights: Sequence[int],
) -> dict[str, Agreement]:
    """Return the agreements with the transfers that full delivery pays, and store the new carries.

    Args:
        tariffs: those of the slot's window.
        bargained: the agreements of the clearing, whose transfers count no carry yet.
    """
    from gridpact.markets.microgrid.exact.bargain import transfers_nano  # It loads NumPy.

    day = tariffs[0].billing_day
    carries = (draft.get(carry_key(owner, market), Carry) for owner in bargained)
    carried_nano = [own.amount_nano if own and own.billing_day == day else 0 for own in carries]
    # Transfers are linear in the savings, so the carries can be bargained over separately.
    extras_nano = transfers_nano([nano * PICO_PER_NANO for nano in carried_nano], weights)
    wanted = {
        owner: replace(
            _set_price_limit(own, tariffs, bids[owner].escrow_nano),
            transfer_nano=own.transfer_nano + extra_nano,
        )
        for (owner, own), extra_nano in zip(bargained.items(), extras_nano, strict=True)
    }
    totals = {owner: sum_agreement(own) for owner, own in wanted.items()}
    sold_wh = {owner: own.sold_wh - own.bought_wh for owner, own in totals.items()}
    payable_nano = confirm_transfers(tariffs[0], wanted, sold_wh)
    agreed = {}
    for owner, own in wanted.items():
        transfer_nano = payable_nano.get(owner, 0)
        held_nano = own.escrow_nano - max(0, -bargained[owner].transfer_nano)
        escrow_nano = held_nano + max(0, -transfer_nano)
        agreed[owner] = replace(own, transfer_nano=transfer_nano, escrow_nano=escrow_nano)
        # Absurd bids must not make the barrier fail.
        carry_nano = min(max(transfer_nano - own.transfer_nano, INT64_MIN), INT64_MAX)
        carry = Carry(day, carry_nano) if carry_nano else None
        draft.put_or_delete(carry_key(owner, market), carry)
    return agreed


def _set_price_limit(
    agreement: Agreement, tariffs: Sequence[SlotTariff], deposit_nano: int
) -> Agreement:
    """Write into a buyer's flows the highest price that it may pay, which its deposit covers.

    Energy that is bought for charging can replace the window's dearest. If it could cost only this
    slot's retail price, a sale between two batteries could lose. The sellers' copies of the flows
    keep their price, from which damages are computed.
    """
    own = sum_agreement(agreement)
    if not own.bought_wh:
        return agreement
    limit = own.compensation_micro_per_kwh
    if agreement.charge_wh:
        highest = max(tariff.retail_micro_per_kwh for tariff in tariffs)
        limit += highest - tariffs[0].retail_micro_per_kwh
    limit = min(limit, floor_divide(deposit_nano, own.bought_wh))
    purchases = [replace(flow, compensation_micro_per_kwh=limit) for flow in agreement.purchases]
    return replace(agreement, purchases=purchases)
