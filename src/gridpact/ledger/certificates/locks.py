"""Locking, unlocking and expiry of certificates."""

import msgspec

from gridpact.core.model import Verdict
from gridpact.core.model.certificates import FREE, ON_OFFER
from gridpact.ledger.certificates.holdings import bundles_of, is_expired, lock_picks, put_bundles
from gridpact.ledger.certificates.order_book import empty_books
from gridpact.ledger.certificates.transactions import (
    ExpireCertificates,
    FreeCertificates,
    FreePayload,
    LockCertificates,
    LockPayload,
)
from gridpact.ledger.certificates.zone_totals import Change, add_to_sums
from gridpact.ledger.certificates.zones import may_issue, zone_of
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.interfaces import Call, DeferredContext


def lock_certificates(call: Call, _: LockCertificates, payload: LockPayload) -> Verdict:
    """Lock certificates until their owner frees them.

    Rejections: CERTIFICATES_NOT_HELD, CERTIFICATES_LOCKED, CERTIFICATES_EXPIRED,
    TRANSFERS_EXHAUSTED.
    """
    return lock_picks(call, payload.picks)


def free_certificates(call: Call, _: FreeCertificates, payload: FreePayload) -> Verdict:
    """Unlock the certificates that a transaction locked; those on offer need a cancellation.

    Rejections: CERTIFICATES_NOT_HELD.
    """
    if payload.nonce in (FREE, ON_OFFER):
        return Verdict.CERTIFICATES_NOT_HELD
    unlocked = False
    for day in dict.fromkeys(payload.days):
        held = bundles_of(call.draft, call.sender, day)
        if any(bundle.locked_by == payload.nonce for bundle in held):
            unlocked = True
            freed = [
                msgspec.structs.replace(bundle, locked_by=FREE)
                if bundle.locked_by == payload.nonce
                else bundle
                for bundle in held
            ]
            put_bundles(call.draft, call.sender, day, freed)
    return Verdict.ACCEPTED if unlocked else Verdict.CERTIFICATES_NOT_HELD


def apply_expiry(claimed: DeferredContext, body: ExpireCertificates, _: None) -> Verdict:
    """Remove a day's expired certificates from all holdings and from the order book.

    Rejections: those of `expire_certificates`.
    """
    draft = claimed.draft
    verdict = expire_certificates(claimed, body, None)
    if verdict != Verdict.ACCEPTED:
        return verdict
    empty_books(claimed.rules, draft, body.zone, body.day)
    for key in draft.group(f"certificates/{body.day}"):
        owner = owner_of(key)
        held = bundles_of(draft, owner, body.day)
        for bundle in held:
            if bundle.origin.zone == body.zone:
                change = Change(expired=sum(bundle.counts))
                add_to_sums(draft, body.zone, body.day, bundle.origin.technology, change)
        left = [bundle for bundle in held if bundle.origin.zone != body.zone]
        put_bundles(draft, owner, body.day, left)
    return Verdict.ACCEPTED


def expire_certificates(call: Call | DeferredContext, body: ExpireCertificates, _: None) -> Verdict:
    """Request the expiry of a day. Rejections: UNKNOWN_ZONE, ISSUER_FOREIGN, NOT_EXPIRED."""
    rules, draft = call.rules, call.draft
    zone = zone_of(rules, draft, body.zone)
    if zone is None:
        return Verdict.UNKNOWN_ZONE
    if not may_issue(rules, draft, zone, call.sender):
        return Verdict.ISSUER_FOREIGN
    any_held = any(
        bundle.origin.zone == body.zone
        for key in draft.group(f"certificates/{body.day}")
        for bundle in bundles_of(draft, owner_of(key), body.day)
    )
    expired = any_held and is_expired(rules, draft, zone, body.day)
    return Verdict.ACCEPTED if expired else Verdict.NOT_EXPIRED
