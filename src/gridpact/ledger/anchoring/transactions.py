"""Register chains, anchor their blocks, show where one has forked.

At most one record is anchored at each height, and none is left out. Only a chain's anchorer writes
its anchors, so they count at once; registrations and forks wait for a barrier.

Source: [SUN23], 3.1. Ours: blocks come in ranges, with the proof that their validators decided.
"""

from __future__ import annotations

from msgspec.structs import replace

from gridpact.core.model import Clock, Phase, Role, Verdict
from gridpact.ledger.anchoring.evidence import are_decided, can_prove, is_anchorers, named_by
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
from gridpact.ledger.kernel import Account, Draft, Leg, Privacy, account_key, system_key
from gridpact.ledger.rules.interfaces import Call, Claimed, KindRule
from gridpact.ledger.rules.keys import CLOCK, Leaf, of_kind
from gridpact.ledger.rules.tracing_steps import cycle_of
from gridpact.ledger.rules.transactions import Kind


def chain_key(chain: bytes) -> str:
    """Name a registered chain by its genesis hash."""
    return f"chain/{chain.hex()}"


def anchor_key(chain: bytes, height: int) -> str:
    """Name the anchor whose last block has this height."""
    return f"anchor/{chain.hex()}/{height}"


def register_chain(call: Call, body: RegisterChain, _: None) -> Verdict:
    """Ask to anchor a chain.

    Refusals: INSUFFICIENT_FUNDS, CHAIN_KNOWN, CHAIN_VALIDATORS_WRONG.
    """
    verdict = _may_register(call.draft, call.sender, body)
    if verdict == Verdict.ACCEPTED and body.chain == call.chain:
        return Verdict.CHAIN_KNOWN
    if verdict == Verdict.ACCEPTED and not can_prove(body.engine, body.validators):
        return Verdict.CHAIN_VALIDATORS_WRONG
    return verdict


def apply_register_chain(claimed: Claimed, body: RegisterChain, _: None) -> Verdict:
    """Hold the deposit. Refusals: INSUFFICIENT_FUNDS, CHAIN_KNOWN."""
    draft, sender = claimed.draft, claimed.sender
    verdict = _may_register(draft, sender, body)
    if verdict != Verdict.ACCEPTED:
        return verdict
    if body.deposit_nano:
        draft.post(Leg(account_key(sender), -body.deposit_nano, body.deposit_nano))
    named = (body.name, sender, body.engine, body.validators, body.deposit_nano)
    draft.put(chain_key(body.chain), SlaveChain(*named, 0, 0, body.chain, 0, b""))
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

    Refusals: UNKNOWN_CHAIN, ANCHORER_FOREIGN, CHAIN_FORKED, ANCHOR_KNOWN, ANCHOR_CONFLICTS,
    ANCHOR_OUT_OF_ORDER, ANCHOR_INCOMPLETE, DECISION_UNPROVED.
    """
    draft = call.draft
    held = draft.get(chain_key(body.chain), SlaveChain)
    if held is None:
        return Verdict.UNKNOWN_CHAIN
    if held.party != call.sender:
        return Verdict.ANCHORER_FOREIGN
    if held.fork_height:
        return Verdict.CHAIN_FORKED
    if _contradicts(draft, held, body):
        return Verdict.ANCHOR_CONFLICTS
    if body.height <= held.height:
        return Verdict.ANCHOR_KNOWN
    if body.after != held.height:
        return Verdict.ANCHOR_OUT_OF_ORDER
    if len(payload.records) != body.height - body.after or payload.records[-1] != body.record:
        return Verdict.ANCHOR_INCOMPLETE
    if held.validators:
        named = named_by(held, payload.header)
        if named != (body.height, body.record) or not are_decided(
            call, body.chain, held, payload.header, payload.proof
        ):
            return Verdict.DECISION_UNPROVED
    draft.put(anchor_key(body.chain, body.height), Anchor(body.after, body.record))
    draft.put(chain_key(body.chain), replace(held, height=body.height, record=body.record))
    return Verdict.ACCEPTED


def _contradicts(draft: Draft, held: SlaveChain, body: AnchorBlocks) -> bool:
    """Tell whether these blocks name another record at an anchored height."""
    return _is_other(draft, body.chain, body.height, body.record) or (
        body.after == held.height and body.parent != held.record
    )


def _is_other(draft: Draft, chain: bytes, height: int, record: bytes) -> bool:
    anchored = draft.get(anchor_key(chain, height), Anchor)
    return anchored is not None and anchored.record != record


def report_fork(call: Call, body: ReportFork, payload: ForkPayload) -> Verdict:
    """Show that a chain has two records at an anchored height.

    Refusals: UNKNOWN_CHAIN, CHAIN_FORKED, DECISION_UNPROVED, FORK_MISSING.
    """
    held = call.draft.get(chain_key(body.chain), SlaveChain)
    if held is None:
        return Verdict.UNKNOWN_CHAIN
    if held.fork_height:
        return Verdict.CHAIN_FORKED
    named = named_by(held, payload.signed)
    if named is None or not (
        are_decided(call, body.chain, held, payload.signed, payload.proof)
        if held.validators
        else is_anchorers(call, body.chain, held, payload.signed)
    ):
        return Verdict.DECISION_UNPROVED
    if not _is_other(call.draft, body.chain, *named):
        return Verdict.FORK_MISSING
    return Verdict.ACCEPTED


def apply_report_fork(claimed: Claimed, body: ReportFork, payload: ForkPayload) -> Verdict:
    """End the anchoring of a chain; its anchorer's deposit goes to the market fund.

    Refusals: CHAIN_FORKED, when several show it; OVERFLOW of the fund.
    """
    draft = claimed.draft
    held = draft.require(chain_key(body.chain), SlaveChain)
    named = named_by(held, payload.signed)
    if held.fork_height or named is None:
        return Verdict.CHAIN_FORKED
    if held.deposit_nano:
        lost = Leg(account_key(held.party), 0, -held.deposit_nano)
        draft.post(lost, Leg(system_key("fund"), held.deposit_nano, 0))
    height, record = named
    forked = replace(held, deposit_nano=0, fork_height=height, fork_record=record)
    draft.put(chain_key(body.chain), forked)
    return Verdict.ACCEPTED


def return_deposit(call: Call, body: ReturnDeposit, _: None) -> Verdict:
    """Note that the deposit is asked back, or free it after a whole day.

    Refusals: UNKNOWN_CHAIN, ANCHORER_FOREIGN, DEPOSIT_BOUND.
    """
    draft, key = call.draft, chain_key(body.chain)
    held = draft.get(key, SlaveChain)
    if held is None:
        return Verdict.UNKNOWN_CHAIN
    if held.party != call.sender:
        return Verdict.ANCHORER_FOREIGN
    today = cycle_of(draft.require(CLOCK, Clock))
    if not held.deposit_nano or today < held.free_on_day:
        return Verdict.DEPOSIT_BOUND
    if not held.free_on_day:
        draft.put(key, replace(held, free_on_day=today + 2))
        return Verdict.ACCEPTED
    draft.post(Leg(account_key(call.sender), held.deposit_nano, -held.deposit_nano))
    draft.put(key, replace(held, deposit_nano=0, free_on_day=0))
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
