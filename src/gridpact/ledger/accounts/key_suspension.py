"""Suspension of a member's lost or stolen key by the operator, without waiting for a barrier."""

from msgspec.structs import replace

from gridpact.core.codec import Name, Wire
from gridpact.core.model import Party, Role, SlotState, Verdict
from gridpact.core.model.certificates import Flag
from gridpact.ledger.accounts.member_keys import restart_delays
from gridpact.ledger.goods.types import CancelGoodsOrder, GoodsOrders
from gridpact.ledger.kernel import Privacy, owner_of
from gridpact.ledger.rules.admission import is_gate_open
from gridpact.ledger.rules.interfaces import Call, KindRule
from gridpact.ledger.rules.keys import Leaf, metering_key, of_kind, party_key
from gridpact.ledger.rules.suspension import Suspension, is_suspended, suspension_key
from gridpact.ledger.rules.transactions import CancelOrder, Claim, Kind, RotateKey

SUSPENSION_SINCE = 7


class SuspendKey(Wire, frozen=True):
    """Suspends the key that a member has at that moment, or lifts the suspension."""

    participant: Name
    suspended: Flag


def suspend_key(call: Call, body: SuspendKey, _: None) -> Verdict:
    """Suspend a member's key, drop its pending rotations and cancel its orders; or lift that.

    Rejections: UNKNOWN_PARTY, KEY_FOREIGN if the member has another role, such as a validator's.
    """
    draft, member = call.draft, body.participant
    if draft.entry(metering_key(member)) is None:
        return Verdict.UNKNOWN_PARTY
    if not body.suspended:
        if is_suspended(draft, member):
            restart_delays(call.rules.genesis, draft, member)
        draft.put_or_delete(suspension_key(member), None)
        return Verdict.ACCEPTED
    party = draft.require(party_key(member), Party)
    if party.roles != Role.MEMBER:
        return Verdict.KEY_FOREIGN
    draft.put(suspension_key(member), Suspension(party.public_key))
    for key in draft.group("claim"):
        if is_dropped(body, key, call.rules.kinds[draft.require(key, Claim).kind].body):
            draft.delete(key)
    _cancel_orders(replace(call, sender=member))
    return Verdict.ACCEPTED


def is_dropped(suspension: SuspendKey, key: str, body: type[Wire]) -> bool:
    """Return whether a deferred transaction is a rotation that would escape a suspension."""
    is_suspended_member = bool(suspension.suspended) and owner_of(key) == suspension.participant
    return is_suspended_member and body is RotateKey


def _cancel_orders(call: Call) -> None:
    """Cancel every order that the sender could still cancel, since a thief may have placed it."""
    draft = call.draft
    for key in draft.state.entries.list_keys("slot/"):
        _, market, start = key.split("/")
        start_s, mechanism = int(start), call.rules.mechanism(market)
        if is_gate_open(call, market, start_s, draft.require(key, SlotState)):
            for nonce in mechanism.list_order_nonces(call, market, start_s):
                mechanism.cancel(call, CancelOrder(market, start_s, nonce))
    cancel_goods, prefix = (
        call.rules.kinds[Kind.GOODS_CANCEL].handler,
        f"goods-orders/{call.sender}/",
    )
    for key in draft.state.entries.list_keys(prefix):
        register, _, good = key.removeprefix(prefix).partition("/")
        for order in draft.require(key, GoodsOrders).orders:
            cancel_goods(call, CancelGoodsOrder(register, good, order.nonce), None)


SUSPENSION_KINDS: dict[int, KindRule] = {
    Kind.SUSPEND_KEY: KindRule(Role.OPERATOR, suspend_key, since=SUSPENSION_SINCE)
}
SUSPENSION_LEAF = Leaf("suspension", Suspension, Privacy.OWNED, of_kind)
