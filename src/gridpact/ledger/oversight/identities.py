"""The recording of a member's hashed name, IBAN and VAT status, and the notice of a change."""

from gridpact.core.model import Verdict
from gridpact.ledger.kernel import account_key
from gridpact.ledger.oversight.notices import NoticeBoard, has_oversight
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.rules.identities import (
    FIELDS,
    IDENTITY_CHANGE,
    Identity,
    IdentityChange,
    IdentityHashes,
    RecordIdentity,
    identity_change_key,
    identity_key,
)
from gridpact.ledger.rules.interfaces import Call, DeferredContext


def record_identity(call: Call, body: RecordIdentity, hashes: IdentityHashes) -> Verdict:
    """Request that a member's name, IBAN and VAT status have these hashes.

    Rejections: none before the barrier.
    """
    return Verdict.ACCEPTED


def apply_identity(
    claimed: DeferredContext, body: RecordIdentity, hashes: IdentityHashes
) -> Verdict:
    """Store the hashes. The partners get a notice unless they are the member's first ones.

    Only closing the member's account removes them, so no later hashes count as first ones.

    Rejections: UNKNOWN_PARTY.
    """
    draft, member = claimed.draft, body.owner
    if draft.entry(account_key(member)) is None:
        return Verdict.UNKNOWN_PARTY
    old = draft.get(identity_key(member), Identity)
    changed = [name for name in FIELDS if not old or getattr(old, name) != getattr(hashes, name)]
    times_s = (
        claimed.time_s if name in changed else getattr(old, f"{name}_since_s") for name in FIELDS
    )
    draft.put(identity_key(member), Identity(hashes.name, hashes.iban, hashes.vat, *times_s))
    if old and changed and has_oversight(claimed.rules, draft):
        _note_change(claimed, member, changed)
    return Verdict.ACCEPTED


def _note_change(claimed: DeferredContext, member: str, fields: list[str]) -> None:
    """Add a member's fields to the one notice of changed identities, which gets a new number."""
    draft, kind = claimed.draft, NoticeKind.CHANGED_IDENTITY
    boards = [NoticeBoard(claimed, market) for market in claimed.rules.markets]
    # A notice has room for one member only. So each member owns its part, which erasure removes.
    if not any(notice.kind == kind for board in boards for notice in board.value.notices):
        for key in draft.group(IDENTITY_CHANGE):  # These have been acknowledged.
            draft.delete(key)
    earlier = draft.get(identity_change_key(member), IdentityChange) or IdentityChange([])
    merged = [name for name in FIELDS if name in fields or name in earlier.fields]
    draft.put(identity_change_key(member), IdentityChange(merged))
    for board in boards:
        board.add(kind, "")
