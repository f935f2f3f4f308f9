"""Lock certificates, free them, and take out of all holdings what has expired."""

from __future__ import annotations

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
from gridpact.ledger.certificates.zones import zone_of
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.interfaces import Call, Claimed


def lock_certificates(call: Call, _: LockCertificates, payload: LockPayload) -> Verdict:
    """Lock certificates until their owner frees them.

    Refusals: CERTIFICATES_NOT_HELD, CERTIFICATES_LOCKED, CERTIFICATES_EXPIRED,
    TRANSFERS_EXHAUSTED.
    """
    return lock_picks(call, payload.picks)


def free_certificates(call: Call, _: FreeCertificates, payload: FreePayload) -> Verdict:
    """Free what a transaction of the sender locked; what is on offer stays so until its order goes.

    Refusals: CERTIFICATES_NOT_HELD.
    """
    if payload.nonce in (FREE, ON_OFFER):
        return Verdict.CERTIFICATES_NOT_HELD
    found = False
    for day in dict.fromkeys(payload.days):
        held = bundles_of(call.draft, call.sender, day)
        if any(one.locked_by == payload.nonce for one in held):
            found = True
            freed = [
                msgspec.structs.replace(one, locked_by=FREE)
                if one.locked_by == payload.nonce
                else one
                for one in held
            ]
            put_bundles(call.draft, call.sender, day, freed)
    return Verdict.ACCEPTED if found else Verdict.CERTIFICATES_NOT_HELD


def apply_expiry(claimed: Claimed, body: ExpireCertificates, _: None) -> Verdict:
    """Take them out of all holdings and off the order book.

    Refusals: as of `expire_certificates`.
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


def expire_certificates(call: Call | Claimed, body: ExpireCertificates, _: None) -> Verdict:
    """Ask to expire a day. Refusals: UNKNOWN_ZONE, ISSUER_FOREIGN, NOT_EXPIRED."""
    rules, draft = call.rules, call.draft
    zone = zone_of(rules, draft, body.zone)
    if zone is None:
        return Verdict.UNKNOWN_ZONE
    if zone.issuer != call.sender:
        return Verdict.ISSUER_FOREIGN
    is_there = any(
        bundle.origin.zone == body.zone
        for key in draft.group(f"certificates/{body.day}")
        for bundle in bundles_of(draft, owner_of(key), body.day)
    )
    expired = is_there and is_expired(rules, draft, zone, body.day)
    return Verdict.ACCEPTED if expired else Verdict.NOT_EXPIRED
