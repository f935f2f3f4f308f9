"""Curtailment of cleared trades that the grid cannot carry, which settle as undeliverable.

A floating-point power flow outside the ledger selects the trades. Replicas receive integers and
check the exact conditions: the trades exist, none is curtailed twice or beyond its volume, and both
sides lose the same energy.
"""

from typing import NamedTuple

import msgspec

from gridpact.core.model import Contract, Phase, Role, SlotContracts, SlotState, Verdict
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Call, DeferredContext, rules_version
from gridpact.ledger.rules.keys import position_group, slot_key
from gridpact.ledger.rules.terms import is_real_market
from gridpact.ledger.rules.transactions import Curtail, CurtailedTrade, CurtailmentPayload
from gridpact.ledger.rules.witness import OVERSIGHT_SINCE


class ContractCopy(NamedTuple):
    """One side's contract of a trade, with its state key and list index."""

    key: str
    place: int
    contract: Contract


def apply_curtail(claimed: DeferredContext, body: Curtail, payload: CurtailmentPayload) -> Verdict:
    """Record the curtailed energy and the binding constraint in both sides' contracts.

    The contracts' escrow stays until settlement.

    Rejections: those of `curtail`.
    """
    verdict = curtail(claimed, body, payload)
    if verdict == Verdict.ACCEPTED:
        record_curtailment(claimed.draft, body, payload, copies_of(claimed.draft, body))
    return verdict


def record_curtailment(
    draft: Draft, body: Curtail, payload: CurtailmentPayload, copies: dict[int, list[ContractCopy]]
) -> None:
    """Write a validated curtailment to both sides' contracts and to the slot's total."""
    for curtailment in payload.trades:
        for copy in copies[curtailment.trade]:
            stored = draft.require(copy.key, SlotContracts)
            contracts = list(stored.contracts)
            contracts[copy.place] = msgspec.structs.replace(
                copy.contract,
                curtailed_wh=copy.contract.curtailed_wh + curtailment.curtailed_wh,
                bound_by=curtailment.bound_by,
            )
            draft.put(copy.key, SlotContracts(stored.escrow_nano, contracts))
    key = slot_key(body.market, body.slot_start_s)
    slot = draft.require(key, SlotState)
    total = slot.curtailed_wh + sum(curtailment.curtailed_wh for curtailment in payload.trades)
    draft.put(key, msgspec.structs.replace(slot, curtailed_wh=total))


def copies_of(draft: Draft, body: Curtail) -> dict[int, list[ContractCopy]]:
    """Return both sides' contracts of a slot, by trade number."""
    copies: dict[int, list[ContractCopy]] = {}
    for key in draft.group(position_group("contracts", body.market, body.slot_start_s)):
        for place, contract in enumerate(draft.require(key, SlotContracts).contracts):
            copies.setdefault(contract.trade, []).append(ContractCopy(key, place, contract))
    return copies


def curtail(call: Call | DeferredContext, body: Curtail, payload: CurtailmentPayload) -> Verdict:
    """Validate a request to curtail trades of a cleared slot.

    From rules 8, the operator of a market with terms cannot curtail.

    Rejections: ROLE_MISSING, UNKNOWN_SLOT, NOT_CLEARED, UNKNOWN_TRADE, CURTAILMENT_WRONG.
    """
    draft = call.draft
    # No replica can check the power flow, and a real community has grid limits instead.
    is_operator = isinstance(call, Call) and call.roles & Role.OPERATOR
    is_office = is_operator and is_real_market(draft, body.market)
    if is_office and rules_version(call.rules, draft) >= OVERSIGHT_SINCE:
        return Verdict.ROLE_MISSING
    slot = draft.get(slot_key(body.market, body.slot_start_s), SlotState)
    if slot is None:
        return Verdict.UNKNOWN_SLOT
    if slot.phase != Phase.CLEARED:
        return Verdict.NOT_CLEARED
    copies = copies_of(draft, body)
    if any(cut.trade not in copies for cut in payload.trades):
        return Verdict.UNKNOWN_TRADE
    once = len({cut.trade for cut in payload.trades}) == len(payload.trades)
    if not once or not all(_fits(cut, copies[cut.trade][0].contract) for cut in payload.trades):
        return Verdict.CURTAILMENT_WRONG
    return Verdict.ACCEPTED


def _fits(cut: CurtailedTrade, contract: Contract) -> bool:
    return contract.curtailed_wh == 0 and cut.curtailed_wh <= contract.energy_wh
