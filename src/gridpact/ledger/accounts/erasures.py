"""Requests to erase a member's data on every validator, and the validators' confirmations.

The ledger only records both. Each validator erases its own files (`node/privacy/eraser.py`), and a
confirmation is its signed statement that it has done so.
"""

import msgspec

from gridpact.core.codec import Name, Natural, Wire
from gridpact.core.model import Closure, Role, Verdict
from gridpact.ledger.accounts.account_closure import SUBJECT_FIELDS
from gridpact.ledger.kernel import Privacy, State
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.ledger.oversight.notices import remove_from_notices
from gridpact.ledger.rules.interfaces import Call, KindRule
from gridpact.ledger.rules.keys import Leaf, closure_key, of_kind
from gridpact.ledger.rules.kinds import Kind


class NameErasure(Wire, frozen=True):
    """The body of a request or a confirmation."""

    participant: Name


class ErasureRequest(Wire, frozen=True):
    """A requested erasure and its progress."""

    height: Natural
    """Block of the request, or 0 if it preceded a move. No later payload is about the member."""
    requested_s: Natural
    """Header time of that block."""
    confirmed: list[Name]
    """Validators that have erased the member, sorted."""


ERASURE_LEAF = Leaf("erasure", ErasureRequest, Privacy.PUBLIC, group=of_kind)


def erasure_key(member: str) -> str:
    """Return the key of a member's erasure; it is absent until that is requested."""
    return f"{ERASURE_LEAF.name}/{member}"


def request_erasure(call: Call, body: NameErasure, _: None) -> Verdict:
    """Ask all validators to erase a member.

    Later transactions with a payload about the member get MEMBER_ERASED.

    Rejections: ACCOUNT_OPEN, ERASURE_REPEATED.
    """
    key = erasure_key(body.participant)
    if call.draft.get(closure_key(body.participant), Closure) is None:
        return Verdict.ACCOUNT_OPEN
    if call.draft.get(key, ErasureRequest) is not None:
        return Verdict.ERASURE_REPEATED
    call.draft.put(key, ErasureRequest(call.height, call.time_s, []))
    remove_from_notices(call, body.participant)
    return Verdict.ACCEPTED


def confirm_erasure(call: Call, body: NameErasure, _: None) -> Verdict:
    """Record that the sender has erased a member. Rejections: ERASURE_UNKNOWN, ERASURE_REPEATED."""
    key = erasure_key(body.participant)
    request = call.draft.get(key, ErasureRequest)
    if request is None:
        return Verdict.ERASURE_UNKNOWN
    if call.sender in request.confirmed:
        return Verdict.ERASURE_REPEATED
    confirmed = sorted([*request.confirmed, call.sender])
    call.draft.put(key, msgspec.structs.replace(request, confirmed=confirmed))
    return Verdict.ACCEPTED


def is_about_erased(state: State, transaction: Transaction) -> bool:
    """Return whether a transaction is sent by or names a member whose erasure was requested."""
    if not state.group(ERASURE_LEAF.name):
        return False
    subjects = (getattr(transaction.body, name, "") for name in SUBJECT_FIELDS)
    names = (transaction.envelope.sender, *subjects)
    return any(name and erasure_key(name) in state.entries for name in names)


ERASURE_KINDS: dict[int, KindRule] = {
    Kind.REQUEST_ERASURE: KindRule(Role.OPERATOR, request_erasure, since=6),
    Kind.CONFIRM_ERASURE: KindRule(Role.VALIDATOR, confirm_erasure, since=6),
}
