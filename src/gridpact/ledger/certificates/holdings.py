"""Certificate holdings: locking, expiry checks and transfers between members."""

from collections.abc import Sequence

import msgspec

from gridpact.core.model import Clock, Verdict
from gridpact.core.model.certificates import FREE, Bundle, FinalSlots, Holding, Zone
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.certificates.bundles import merge_bundles, take
from gridpact.ledger.certificates.keys import final_slots_key, holding_key
from gridpact.ledger.certificates.own_generation import count_own
from gridpact.ledger.certificates.trade_records import may_give, record_trade
from gridpact.ledger.certificates.transactions import Pick, TransferCertificates, TransferPayload
from gridpact.ledger.certificates.zones import certified_market, require_zone
from gridpact.ledger.kernel import Account, Draft, account_key
from gridpact.ledger.rules.interfaces import Call, DeferredContext, Rules
from gridpact.ledger.rules.keys import CLOCK


def transfer_certificates(
    call: Call, body: TransferCertificates, payload: TransferPayload
) -> Verdict:
    """Lock certificates for delivery at the next barrier.

    Rejections: UNKNOWN_PARTY, CERTIFICATES_NOT_HELD, CERTIFICATES_LOCKED, CERTIFICATES_EXPIRED,
    TRANSFERS_EXHAUSTED.
    """
    if call.draft.get(account_key(payload.receiver), Account) is None:
        return Verdict.UNKNOWN_PARTY
    verdict = lock_picks(call, payload.picks)
    if verdict == Verdict.ACCEPTED and not all(
        may_give(call.rules, call.draft, call.sender, pick.day) for pick in payload.picks
    ):
        return Verdict.TRANSFERS_EXHAUSTED
    return verdict


def lock_picks(call: Call, picks: Sequence[Pick]) -> Verdict:
    """Lock the sender's certificates under the transaction's nonce, atomically.

    Rejections: CERTIFICATES_NOT_HELD, CERTIFICATES_LOCKED, CERTIFICATES_EXPIRED,
    TRANSFERS_EXHAUSTED. If several picks fail, the lowest code is returned.
    """
    rejections = [verdict for pick in picks if (verdict := _lock(call, pick)) != Verdict.ACCEPTED]
    return min(rejections, default=Verdict.ACCEPTED)


def _lock(call: Call, pick: Pick) -> Verdict:
    draft, held = call.draft, bundles_of(call.draft, call.sender, pick.day)
    taken, left = take(held, pick.device, pick.counts)
    if not is_enough(taken, pick.counts):
        return shortage(held, pick)
    for bundle in taken:
        zone = known_zone(call.rules, draft, bundle)
        if is_expired(call.rules, draft, zone, pick.day):
            return Verdict.CERTIFICATES_EXPIRED
        if zone.scheme.transfers_max and bundle.transfers >= zone.scheme.transfers_max:
            return Verdict.TRANSFERS_EXHAUSTED
    nonce = call.envelope.nonce
    locked = [msgspec.structs.replace(bundle, locked_by=nonce) for bundle in taken]
    put_bundles(draft, call.sender, pick.day, [*left, *locked])
    return Verdict.ACCEPTED


def apply_transfer(
    claimed: DeferredContext, _: TransferCertificates, payload: TransferPayload
) -> Verdict:
    """Deliver the locked certificates, or unlock them if rejected.

    Corrections at the same barrier apply later, so the receiver keeps the certificates.

    Rejections: UNKNOWN_PARTY.
    """
    draft, receiver = claimed.draft, payload.receiver
    is_known = draft.get(account_key(receiver), Account) is not None
    for day in sorted({pick.day for pick in payload.picks}):
        held = bundles_of(draft, claimed.sender, day)
        moving = [bundle for bundle in held if bundle.locked_by == claimed.nonce]
        left = [bundle for bundle in held if bundle.locked_by != claimed.nonce]
        if not is_known:
            freed = [msgspec.structs.replace(bundle, locked_by=FREE) for bundle in moving]
            put_bundles(draft, claimed.sender, day, [*left, *freed])
            continue
        put_bundles(draft, claimed.sender, day, left)
        delivered = [
            msgspec.structs.replace(bundle, locked_by=FREE, transfers=bundle.transfers + 1)
            for bundle in moving
        ]
        put_bundles(draft, receiver, day, [*bundles_of(draft, receiver, day), *delivered])
        record_trade(
            claimed.rules,
            draft,
            day,
            moving,
            seller=claimed.sender,
            buyer=receiver,
            price_nano=None,
        )
    return Verdict.ACCEPTED if is_known else Verdict.UNKNOWN_PARTY


def bundles_of(draft: Draft, owner: str, day: str) -> list[Bundle]:
    """Return a member's bundles for one production day."""
    holding = draft.get(holding_key(owner, day), Holding)
    return holding.bundles if holding is not None else []


def put_bundles(draft: Draft, owner: str, day: str, bundles: Sequence[Bundle]) -> None:
    """Store a member's bundles for a day and update its certificate count for scoring."""
    count_own(draft, owner, day, bundles_of(draft, owner, day), bundles)
    put_unretired(draft, owner, day, bundles)


def put_unretired(draft: Draft, owner: str, day: str, bundles: Sequence[Bundle]) -> None:
    """Store a member's bundles but keep its certificate count for scoring, as in a retirement.

    Bundles are merged where possible, and an empty holding is deleted.
    """
    holding = Holding(merge_bundles(bundles)) if bundles else None
    draft.put_or_delete(holding_key(owner, day), holding)


def is_enough(taken: Sequence[Bundle], counts: Sequence[int]) -> bool:
    """Return whether `taken` has as many certificates as `counts` asks for; if empty, any."""
    total = sum(sum(bundle.counts) for bundle in taken)
    return total > 0 and (not counts or total == sum(counts))


def shortage(held: Sequence[Bundle], pick: Pick) -> Verdict:
    """Return why a member cannot supply the selected certificates: locked, or not held."""
    freed = [msgspec.structs.replace(bundle, locked_by=FREE) for bundle in held]
    taken, _ = take(freed, pick.device, pick.counts)
    are_there = is_enough(taken, pick.counts)
    return Verdict.CERTIFICATES_LOCKED if are_there else Verdict.CERTIFICATES_NOT_HELD


def known_zone(rules: Rules, draft: Draft, bundle: Bundle) -> Zone:
    """Return the zone that issued a bundle; zones are never deleted."""
    return require_zone(rules, draft, bundle.origin.zone)


def is_expired(rules: Rules, draft: Draft, zone: Zone, day: str) -> bool:
    """Return whether the certificates of a day have expired in market time."""
    final, clock = draft.get(final_slots_key(day), FinalSlots), draft.require(CLOCK, Clock)
    if final is None:
        return False
    closed_s = clock.closed_s[rules.places[certified_market(rules, draft) or ""]]
    return closed_s > max(final.starts_s) + zone.scheme.valid_days * SECONDS_PER_DAY
