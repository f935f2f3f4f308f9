"""Registration of child chains, anchoring of their blocks, and fork reports.

Anchored ranges have no gaps, and at most one block hash is anchored per height. Only a chain's
anchoring party writes its anchors, so they apply immediately; registrations and fork reports are
deferred to a barrier.

Source: [SUN23], 3.1. Ours: blocks are anchored in ranges, with a proof of their commit.
"""

from msgspec.structs import replace

from gridpact.core.model import Clock, Phase, Role, Verdict
from gridpact.ledger.anchoring.evidence import (
    attested_block,
    can_prove,
    verify_anchor_envelope,
    verify_commit,
)
from gridpact.ledger.anchoring.types import (
    Anchor,
    AnchorBlocks,
    AnchorPayload,
    ForkPayload,
    RegisterChain,
    ReportFork,
    ReturnDeposit,
    SlaveChain,
)
from gridpact.ledger.carbon.tracing_steps import cycle_of
from gridpact.ledger.kernel import Account, Draft, Leg, Privacy, account_key, system_key
from gridpact.ledger.rules.interfaces import Call, DeferredContext, KindRule
from gridpact.ledger.rules.keys import CLOCK, Leaf, of_kind
from gridpact.ledger.rules.transactions import Kind


def chain_key(chain: bytes) -> str:
    """Return the key of a registered chain, given its genesis hash."""
    return f"chain/{chain.hex()}"


def anchor_key(chain: bytes, height: int) -> str:
    """Return the key of the anchor whose last block has this height."""
    return f"anchor/{chain.hex()}/{height}"


def register_chain(call: Call, body: RegisterChain, _: None) -> Verdict:
    """Request the registration of a child chain.

    Rejections: INSUFFICIENT_FUNDS, CHAIN_KNOWN, CHAIN_VALIDATORS_WRONG.
    """
    verdict = _may_register(call.draft, call.sender, body)
    if verdict == Verdict.ACCEPTED and body.chain == call.chain:
        return Verdict.CHAIN_KNOWN
    if verdict == Verdict.ACCEPTED and not can_prove(body.engine, body.validators):
        return Verdict.CHAIN_VALIDATORS_WRONG
    return verdict


def apply_register_chain(claimed: DeferredContext, body: RegisterChain, _: None) -> Verdict:
    """Register the chain and escrow the deposit. Rejections: INSUFFICIENT_FUNDS, CHAIN_KNOWN."""
    draft, sender = claimed.draft, claimed.sender
    verdict = _may_register(draft, sender, body)
    if verdict != Verdict.ACCEPTED:
        return verdict
    if body.deposit_nano:
        draft.post(Leg(account_key(sender), -body.deposit_nano, body.deposit_nano))
    terms = (body.name, sender, body.engine, body.validators, body.deposit_nano)
    draft.put(chain_key(body.chain), SlaveChain(*terms, 0, 0, body.chain, 0, b""))
    return Verdict.ACCEPTED


def _may_register(draft: Draft, sender: str, body: RegisterChain) -> Verdict:
    if body.deposit_nano:
        account = draft.get(account_key(sender), Account)
        if account is None or not account.can_hold(body.deposit_nano):
            return Verdict.INSUFFICIENT_FUNDS
    known = draft.get(chain_key(body.chain), SlaveChain)
    return Verdict.ACCEPTED if known is None else Verdict.CHAIN_KNOWN


def anchor_blocks(call: Call, body: AnchorBlocks, payload: AnchorPayload) -> Verdict:
    """Anchor the next blocks of a chain.

    Rejections: UNKNOWN_CHAIN, ANCHORER_FOREIGN, CHAIN_FORKED, ANCHOR_KNOWN, ANCHOR_CONFLICTS,
    ANCHOR_OUT_OF_ORDER, ANCHOR_INCOMPLETE, DECISION_UNPROVED.
    """
    draft = call.draft
    child = draft.get(chain_key(body.chain), SlaveChain)
    if child is None:
        return Verdict.UNKNOWN_CHAIN
    if child.party != call.sender:
        return Verdict.ANCHORER_FOREIGN
    if child.fork_height:
        return Verdict.CHAIN_FORKED
    if _contradicts(draft, child, body):
        return Verdict.ANCHOR_CONFLICTS
    if body.height <= child.height:
        return Verdict.ANCHOR_KNOWN
    if body.after != child.height:
        return Verdict.ANCHOR_OUT_OF_ORDER
    if len(payload.records) != body.height - body.after or payload.records[-1] != body.record:
        return Verdict.ANCHOR_INCOMPLETE
    if child.validators:
        attested = attested_block(child, payload.header)
        if attested != (body.height, body.record) or not verify_commit(
            call, body.chain, child, payload.header, payload.proof
        ):
            return Verdict.DECISION_UNPROVED
    draft.put(anchor_key(body.chain, body.height), Anchor(body.after, body.record))
    draft.put(chain_key(body.chain), replace(child, height=body.height, record=body.record))
    return Verdict.ACCEPTED


def _contradicts(draft: Draft, child: SlaveChain, body: AnchorBlocks) -> bool:
    """Return whether these blocks conflict with a block hash that is already anchored."""
    return _has_other_anchor(draft, body.chain, body.height, body.record) or (
        body.after == child.height and body.parent != child.record
    )


def _has_other_anchor(draft: Draft, chain: bytes, height: int, record: bytes) -> bool:
    anchored = draft.get(anchor_key(chain, height), Anchor)
    return anchored is not None and anchored.record != record


def report_fork(call: Call, body: ReportFork, payload: ForkPayload) -> Verdict:
    """Submit evidence that a chain has two different blocks at an anchored height.

    Rejections: UNKNOWN_CHAIN, CHAIN_FORKED, DECISION_UNPROVED, FORK_MISSING.
    """
    child = call.draft.get(chain_key(body.chain), SlaveChain)
    if child is None:
        return Verdict.UNKNOWN_CHAIN
    if child.fork_height:
        return Verdict.CHAIN_FORKED
    attested = attested_block(child, payload.signed)
    if attested is None or not (
        verify_commit(call, body.chain, child, payload.signed, payload.proof)
        if child.validators
        else verify_anchor_envelope(call, body.chain, child, payload.signed)
    ):
        return Verdict.DECISION_UNPROVED
    if not _has_other_anchor(call.draft, body.chain, *attested):
        return Verdict.FORK_MISSING
    return Verdict.ACCEPTED


def apply_report_fork(claimed: DeferredContext, body: ReportFork, payload: ForkPayload) -> Verdict:
    """Mark the chain as forked and forfeit its deposit to the market fund.

    Rejections: CHAIN_FORKED if an earlier report was applied; OVERFLOW of the fund.
    """
    draft = claimed.draft
    child = draft.require(chain_key(body.chain), SlaveChain)
    attested = attested_block(child, payload.signed)
    if child.fork_height or attested is None:
        return Verdict.CHAIN_FORKED
    if child.deposit_nano:
        forfeit = Leg(account_key(child.party), 0, -child.deposit_nano)
        draft.post(forfeit, Leg(system_key("fund"), child.deposit_nano, 0))
    height, record = attested
    forked = replace(child, deposit_nano=0, fork_height=height, fork_record=record)
    draft.put(chain_key(body.chain), forked)
    return Verdict.ACCEPTED


def return_deposit(call: Call, body: ReturnDeposit, _: None) -> Verdict:
    """Start the notice period for the deposit, or release it once that has passed.

    Rejections: UNKNOWN_CHAIN, ANCHORER_FOREIGN, DEPOSIT_BOUND.
    """
    draft, key = call.draft, chain_key(body.chain)
    child = draft.get(key, SlaveChain)
    if child is None:
        return Verdict.UNKNOWN_CHAIN
    if child.party != call.sender:
        return Verdict.ANCHORER_FOREIGN
    today = cycle_of(draft.require(CLOCK, Clock))
    if not child.deposit_nano or today < child.free_on_day:
        return Verdict.DEPOSIT_BOUND
    if not child.free_on_day:
        draft.put(key, replace(child, free_on_day=today + 2))
        # Adding two days guarantees one whole day for fork reports, however late today it is.
        return Verdict.ACCEPTED
    draft.post(Leg(account_key(call.sender), child.deposit_nano, -child.deposit_nano))
    draft.put(key, replace(child, deposit_nano=0, free_on_day=0))
    return Verdict.ACCEPTED


def _deposited_nano(chain: SlaveChain, _: Phase) -> int:
    return chain.deposit_nano


ANCHORING_LEAVES = (
    Leaf("chain", SlaveChain, Privacy.PUBLIC, of_kind, held_nano=_deposited_nano),
    Leaf("anchor", Anchor, Privacy.PUBLIC),
)
ANCHORING_KINDS: dict[int, KindRule] = {
    Kind.REGISTER_CHAIN: KindRule(
        Role.SUBSTATION, register_chain, effect=apply_register_chain, rank=151, since=5
    ),
    Kind.ANCHOR: KindRule(Role.SUBSTATION, anchor_blocks, since=5),
    Kind.CHAIN_DEPOSIT: KindRule(Role.SUBSTATION, return_deposit, since=5),
    Kind.CHAIN_FORK: KindRule(
        Role.OPERATOR | Role.VALIDATOR | Role.MEMBER | Role.AUDITOR | Role.SUBSTATION,
        report_fork,
        effect=apply_report_fork,
        rank=152,
        since=5,
    ),
}
