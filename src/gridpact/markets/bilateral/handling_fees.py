"""The handling fee, which each party of a contract pays to the operator."""

from collections.abc import Iterable

from gridpact.core.codec import Hash, Wire
from gridpact.core.model import BillLine, LineKind, SlotState
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_group, position_key
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.timetable import schedule_key
from gridpact.markets.bilateral.rules import bilateral_rules

FEES_DUE = "contract-fees"
"""Prefix of the state keys of fees that wait for a slot's clearing."""


class FeesDue(Wire, frozen=True):
    """A member's contracts that begin in a slot and whose fees are not yet billed."""

    contracts: list[Hash]


def charge_fee(
    draft: Draft, market: Market, start_s: int, slot: SlotState, contract: bytes, *owners: str
) -> None:
    """Charge the handling fee to the parties of a new contract that starts in `slot`.

    In a market with a timetable, the fee is billed only when that slot is cleared. If the slot
    lapses, the pending fee is deleted with the slot's deals, and the parties pay nothing.
    """
    if not bilateral_rules(market).handling_fee_nano:
        return
    if draft.entry(schedule_key(market.market)) is None:
        _bill(draft, market, start_s, slot, [(owner, contract) for owner in owners])
        return
    for owner in owners:
        key = position_key(FEES_DUE, owner, market.market, start_s)
        draft.put(key, FeesDue([*(draft.get(key, FeesDue) or FeesDue([])).contracts, contract]))


def bill_due_fees(draft: Draft, market: Market, start_s: int, slot: SlotState) -> None:
    """Bill the pending handling fees of the contracts that start in a newly cleared slot."""
    for key in draft.group(position_group(FEES_DUE, market.market, start_s)):
        fees = [(owner_of(key), contract) for contract in draft.require(key, FeesDue).contracts]
        _bill(draft, market, start_s, slot, fees)
        draft.delete(key)


def _bill(
    draft: Draft, market: Market, start_s: int, slot: SlotState, fees: Iterable[tuple[str, bytes]]
) -> None:
    postings, fee_nano = SlotPostings(draft, slot.tariff), bilateral_rules(market).handling_fee_nano
    for owner, contract in fees:
        reference = f"contract/{contract.hex()}"
        line = BillLine(start_s, LineKind.HANDLING_FEE, 0, reference, 0, 0, -fee_nano)
        postings.enter(owner, 0, [line])
    postings.close()
