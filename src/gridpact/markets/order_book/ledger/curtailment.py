"""Trades that the grid cannot carry: named after clearing, settled as undeliverable.

Which trades those are comes from a power flow, in floats and outside the ledger. Replicas take the
integers and check what can be checked exactly: the trades are there, nothing is curtailed twice,
nothing beyond what was traded, both sides lose the same.
"""

from __future__ import annotations

from typing import NamedTuple

import msgspec

from gridpact.core.model import Contract, Phase, SlotContracts, SlotState, Verdict
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Call, Claimed
from gridpact.ledger.rules.keys import position_group, slot_key
from gridpact.ledger.rules.transactions import Curtail, CurtailedTrade, CurtailmentPayload


class Copy(NamedTuple):
    """Where one side's copy of a trade lies."""

    key: str
    place: int
    contract: Contract


def apply_curtail(claimed: Claimed, body: Curtail, payload: CurtailmentPayload) -> Verdict:
    """Note on both sides' contracts what is not delivered, and where the limit is.

    What the contracts hold in escrow stays until settlement. Refusals: as of `curtail`.
    """
    verdict = curtail(claimed, body, payload)
    if verdict == Verdict.ACCEPTED:
        take_off(claimed.draft, body, payload, copies_of(claimed.draft, body))
    return verdict


def take_off(
    draft: Draft, body: Curtail, payload: CurtailmentPayload, copies: dict[int, list[Copy]]
) -> None:
    """Note on both sides' contracts what the grid did not carry, and why."""
    for cut in payload.trades:
        for copy in copies[cut.trade]:
            held = draft.require(copy.key, SlotContracts)
            contracts = list(held.contracts)
            contracts[copy.place] = msgspec.structs.replace(
                copy.contract,
                curtailed_wh=copy.contract.curtailed_wh + cut.curtailed_wh,
                bound_by=cut.bound_by,
            )
            draft.put(copy.key, SlotContracts(held.escrow_nano, contracts))
    key = slot_key(body.market, body.slot_start_s)
    slot = draft.require(key, SlotState)
    total = slot.curtailed_wh + sum(cut.curtailed_wh for cut in payload.trades)
    draft.put(key, msgspec.structs.replace(slot, curtailed_wh=total))


def copies_of(draft: Draft, body: Curtail) -> dict[int, list[Copy]]:
    """Both sides' contracts of a slot, by trade."""
    copies: dict[int, list[Copy]] = {}
    for key in draft.group(position_group("contracts", body.market, body.slot_start_s)):
        for place, contract in enumerate(draft.require(key, SlotContracts).contracts):
            copies.setdefault(contract.trade, []).append(Copy(key, place, contract))
    return copies


def curtail(call: Call | Claimed, body: Curtail, payload: CurtailmentPayload) -> Verdict:
    """Ask to curtail trades of a cleared slot.

    Refusals: UNKNOWN_SLOT, NOT_CLEARED, UNKNOWN_TRADE, CURTAILMENT_WRONG.
    """
    draft = call.draft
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
