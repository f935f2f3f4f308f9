"""Proposals on the witness and on the community's VAT status, and the first VAT status."""

from gridpact.core.model import Role, Verdict
from gridpact.ledger.governance.types import list_proposals
from gridpact.ledger.governance.validation import Obstacle
from gridpact.ledger.kernel import Draft
from gridpact.ledger.limits.approvals import list_approvers
from gridpact.ledger.oversight.notices import NoticeBoard
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.policy.oversight import (
    AGREED_VAT,
    OVERSIGHT_PROPOSALS,
    DeclareVat,
    OversightChanges,
    OversightProposal,
    OversightProposals,
    VatTable,
    get_vat,
    list_oversight_proposals,
)
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.terms import StateReader, is_billing_day
from gridpact.ledger.rules.witness import (
    WITNESS,
    WITNESS_KEY,
    Witness,
    bills_only_files,
    get_witness,
)


def find_oversight_obstacle(
    genesis: Genesis, state: StateReader, changes: OversightChanges, time_s: int
) -> Obstacle | None:
    """Return the first reason why a change of the witness or the VAT cannot take effect, or None.

    Rejections: PROPOSAL_WRONG, WITNESS_WRONG, VAT_WRONG.
    """
    witness, approvers = get_witness(state), list_approvers(genesis, state)
    if changes.removes_witness and changes.witness:
        return Obstacle(Verdict.PROPOSAL_WRONG, "the proposal both names and removes the witness")
    after = "" if changes.removes_witness else next(iter(changes.witness), witness)
    if after == witness and changes.vat in ([], [get_vat(state)]):
        return Obstacle(Verdict.PROPOSAL_WRONG, "the proposal changes nothing")
    for name in changes.witness:
        if name not in approvers:
            text = f"{name} is not one of the office's partners: {', '.join(approvers)}"
            return Obstacle(Verdict.WITNESS_WRONG, text)
        if approvers == [name]:
            text = "a witness needs a third validator, which can accept readings; admit one first"
            return Obstacle(Verdict.WITNESS_WRONG, text)
        if not all(bills_only_files(state, market.market, time_s) for market in genesis.markets):
            text = "a witness needs the term readings=files; propose that first"
            return Obstacle(Verdict.WITNESS_WRONG, text)
    if not all(map(is_chronological, changes.vat)):
        return Obstacle(Verdict.VAT_WRONG, "the VAT statuses need dates in ascending order")
    return None


def is_chronological(table: VatTable) -> bool:
    """Return whether the VAT statuses have valid first days in ascending order."""
    days = [rate.first_day for rate in table.rates]
    return days == sorted(set(days)) and all(map(is_billing_day, filter(None, days)))


def attach_oversight(draft: Draft, number: int, changes: OversightChanges) -> None:
    """Store a new proposal's oversight part, and drop those of proposals that have left."""
    numbers = {item.number for item in list_proposals(draft)}
    kept = [item for item in list_oversight_proposals(draft) if item.number in numbers]
    attached = OversightProposal(number, changes, list(filter(None, [get_vat(draft)])))
    draft.put(OVERSIGHT_PROPOSALS, OversightProposals([*kept, attached]))


def enter_oversight(draft: Draft, changes: OversightChanges) -> None:
    """Write the witness and the VAT statuses of an enacted proposal."""
    if changes.removes_witness:
        draft.put_or_delete(WITNESS, None)
        draft.put_or_delete(WITNESS_KEY, None)
    for name in changes.witness:
        draft.put(WITNESS, Witness(name))
    for table in changes.vat:
        draft.put(AGREED_VAT, table)


def may_declare_vat(state: StateReader) -> bool:
    """Return whether the office may record a VAT status, as nobody has recorded or proposed one."""
    is_proposed = any(item.changes.vat for item in list_oversight_proposals(state))
    return get_vat(state) is None and not is_proposed


def declare_vat(call: Call, body: DeclareVat, _: None) -> Verdict:
    """Record the community's first VAT status without a vote, and tell the partners of any VAT.

    Rejections: PROPOSAL_REQUIRED, VAT_WRONG.
    """
    if call.roles & Role.VALIDATOR or not may_declare_vat(call.draft):
        return Verdict.PROPOSAL_REQUIRED
    if not is_chronological(body.table):
        return Verdict.VAT_WRONG
    call.draft.put(AGREED_VAT, body.table)
    if any(rate.permille for rate in body.table.rates):
        NoticeBoard(call, call.rules.genesis.markets[0].market).add(NoticeKind.FIRST_VAT, "")
    return Verdict.ACCEPTED
