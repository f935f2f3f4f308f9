"""Account closure: removing a member's state and identifying its transactions."""

import msgspec

from gridpact.core.codec import Wire
from gridpact.core.model import Closure, Metering, Party, Phase, SlotState, Verdict
from gridpact.core.model.trace_jobs import TraceJob
from gridpact.ledger.accounts.money import BANK, post_transfer
from gridpact.ledger.kernel import Account, Draft, Leg, Privacy, account_key, owner_of, secret_key
from gridpact.ledger.kernel.trees import leaf_hash, merkle_root
from gridpact.ledger.rules.essential_roles import ESSENTIAL_ROLES
from gridpact.ledger.rules.interfaces import Call, DeferredContext, Rules, rules_version
from gridpact.ledger.rules.keys import closure_key, metering_key, party_key
from gridpact.ledger.rules.meters import active_meters
from gridpact.ledger.rules.seats import GOVERNANCE_SINCE, get_seats
from gridpact.ledger.rules.transactions import CloseAccount

OWNED_ONLY_SINCE = 6
"""First version of the rules in which a closure never deletes a market's entries."""
SUBJECT_FIELDS = ("participant", "party", "owner", "meter")
"""Fields of public bodies that identify the subject of a transaction."""


def close_account(call: Call, body: CloseAccount, _: None) -> Verdict:
    """Request the closure of an account. Rejections: none before the barrier."""
    return Verdict.ACCEPTED


def apply_close_account(claimed: DeferredContext, body: CloseAccount, _: None) -> Verdict:
    """Pay out the balance and remove all the member's personal data from the state.

    The member and its meters remain as parties without roles, so their ids cannot be reused.
    Closure ranks after withdrawals and deposits, so those of the same barrier are already applied.

    Rejections: UNKNOWN_PARTY, OVERFLOW of the bank's balance, ACCOUNT_IN_USE, APPROVAL_MISSING.
    """
    draft, member = claimed.draft, body.participant
    account = draft.get(account_key(member), Account)
    metering = draft.get(metering_key(member), Metering)
    if account is None or metering is None:
        return Verdict.UNKNOWN_PARTY
    present = _keys(draft, member)
    if (
        _must_remain(claimed.rules, draft, member)
        or account.available_nano < 0
        or account.escrow_nano
        or _has_positions(claimed.rules, draft, present, member)
        or _owes_readings(draft, present, member)
        or _has_jobs(draft, member)
    ):
        return Verdict.ACCOUNT_IN_USE
    if amount := account.available_nano:
        legs = Leg(account_key(member), -amount, 0), Leg(BANK, amount, 0)
        if (verdict := post_transfer(claimed, member, -amount, legs)) != Verdict.ACCEPTED:
            return verdict
        present = _keys(
            draft, member
        )  # The payout may have begun the member's history of bookings.
    leaves = []
    for key in _keys_to_delete(claimed.rules, draft, present, member):
        entry = draft.entry(key)
        if entry is not None:
            leaves.append(leaf_hash(key.encode() + b"\x00" + entry.content()))
        leave = claimed.rules.leaves[key.partition("/")[0]].leave
        if leave is not None:
            leave(draft, key)
        draft.delete(key)
    _end_roles(draft, member, metering)
    draft.put(closure_key(member), Closure(draft.phase, merkle_root(leaves)))
    return Verdict.ACCEPTED


def enter_closure(draft: Draft, sender: str, body: CloseAccount) -> None:
    """Apply the public part of a closure: remove the meter list and revoke all roles."""
    metering = draft.require(metering_key(body.participant), Metering)
    _end_roles(draft, body.participant, metering)
    draft.delete(metering_key(body.participant))


def _end_roles(draft: Draft, member: str, metering: Metering) -> None:
    for party in (member, *(meter.meter for meter in metering.meters)):
        registered = draft.require(party_key(party), Party)
        draft.put(party_key(party), msgspec.structs.replace(registered, roles=0))


def concerns(sender: str, body: Wire, parties: set[str]) -> bool:
    """Return whether a transaction is sent by or refers to any of these parties."""
    return sender in parties or any(getattr(body, name, None) in parties for name in SUBJECT_FIELDS)


def _keys(draft: Draft, member: str) -> set[str]:
    """Return at least the keys of all slots and of the member, including staged writes."""
    present = {key for key in draft.state.entries if member in key or key.startswith("slot/")}
    for key, entry in draft.writes.items():
        (present.discard if entry is None else present.add)(key)
    return present


def _must_remain(rules: Rules, draft: Draft, member: str) -> bool:
    """Return whether the member is a validator, or has a role that a closure must not revoke."""
    if rules.genesis.genesis3_file is not None:
        return False
    roles = draft.require(party_key(member), Party).roles
    return member in get_seats(rules.genesis, draft).list_connected() or (
        rules_version(rules, draft) >= GOVERNANCE_SINCE
        and any(roles & role for role in ESSENTIAL_ROLES)
    )


def _has_positions(rules: Rules, draft: Draft, present: set[str], member: str) -> bool:
    """Return whether the member still has a position in a slot or an open obligation."""
    for key in present:
        leaf = rules.leaves[key.partition("/")[0]]
        if not (leaf.of_a_slot or leaf.keeps_open) or owner_of(key) != member:
            continue
        if leaf.keeps_open is None or leaf.keeps_open(draft.require(key, leaf.wire_type)):
            return True
    return False


def _owes_readings(draft: Draft, present: set[str], member: str) -> bool:
    """Whether a slot that is not final needs readings of the member's meters."""
    slots = (draft.require(key, SlotState) for key in present if key.startswith("slot/"))
    return any(slot.phase < Phase.FINAL and active_meters(draft, member, slot) for slot in slots)


def _has_jobs(draft: Draft, member: str) -> bool:
    """Return whether the member is the requester or a provider of an open trace job."""
    return any(
        owner_of(key) == member or member in draft.require(key, TraceJob).terms.providers
        for key in draft.group("tracing")
    )


def _keys_to_delete(rules: Rules, draft: Draft, present: set[str], member: str) -> list[str]:
    """Return the sorted keys to delete: the member's meter list and its owned and sealed entries.

    Deferred transactions are skipped because the barrier removes them anyway. The other sealed
    entries, except secrets, belong to a market, whose id may equal the member's.
    """
    # Older rules also deleted the routes and paths of such a market, and replays must do the same.
    strict = rules_version(rules, draft) >= OWNED_ONLY_SINCE
    deleted = {Privacy.OWNED} if strict else {Privacy.OWNED, Privacy.SEALED}
    leaving = {metering_key(member), secret_key(member)}
    for key in present:
        if "/" not in key or key.startswith(("claim/", "clearing/")) or owner_of(key) != member:
            continue
        if draft.state.namespace(key).privacy in deleted:
            leaving.add(key)
    return sorted(leaving)
