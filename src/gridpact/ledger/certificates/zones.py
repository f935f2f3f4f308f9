"""Opening and lookup of certificate zones."""

from gridpact.core.errors import InvariantError
from gridpact.core.model import Party, Role, Verdict
from gridpact.core.model.certificates import Scheme, Zone
from gridpact.ledger.certificates.keys import zone_key
from gridpact.ledger.certificates.transactions import OpenZone
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Call, DeferredContext, Rules
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.terms import is_real_market


def apply_open_zone(claimed: DeferredContext, body: OpenZone, _: None) -> Verdict:
    """Store the zone.

    Rejections: ALREADY_REGISTERED, ZONE_WRONG (also if the party lacks the issuer role).
    """
    draft = claimed.draft
    verdict = open_zone(claimed, body, None)
    if verdict != Verdict.ACCEPTED:
        return verdict
    issuer = draft.get(party_key(body.party), Party)
    if issuer is None or Role.ISSUER not in Role(issuer.roles):
        return Verdict.ZONE_WRONG
    draft.put(zone_key(body.market, body.zone), Zone(body.party, body.scheme, draft.phase))
    return Verdict.ACCEPTED


def open_zone(call: Call | DeferredContext, body: OpenZone, _: None) -> Verdict:
    """Request a new zone.

    Only one market can have zones, because meters report to every market and each Wh would
    otherwise be certified twice.

    Rejections: UNKNOWN_MARKET, ALREADY_REGISTERED, ZONE_WRONG.
    """
    rules, draft = call.rules, call.draft
    if body.market not in rules.markets:
        return Verdict.UNKNOWN_MARKET
    if zone_of(rules, draft, body.zone) is not None:
        return Verdict.ALREADY_REGISTERED
    fits = certified_market(rules, draft) in (None, body.market) and _is_valid_scheme(body.scheme)
    return Verdict.ACCEPTED if fits else Verdict.ZONE_WRONG


def _is_valid_scheme(scheme: Scheme) -> bool:
    """Return whether the parameters of a scheme are consistent.

    Delivery with trades needs 1 Wh certificates, as a purchase is rarely a multiple of a larger
    size.
    """
    technologies = sorted(set(scheme.technologies))
    return scheme.technologies == technologies and not (
        scheme.with_trades and scheme.certificate_wh > 1
    )


def may_issue(rules: Rules, draft: Draft, zone: Zone, sender: str) -> bool:
    """Return whether a sender with the issuer role may act for a zone.

    In a real market, the office and the validators all have that role, and any of them may act.
    """
    return zone.issuer == sender or is_real_market(draft, certified_market(rules, draft) or "")


def certified_market(rules: Rules, draft: Draft) -> str | None:
    """Return the market whose energy gets certificates; None if no market has a zone."""
    return next((market for market in rules.markets if draft.group(f"zone/{market}")), None)


def zones_of(rules: Rules, draft: Draft) -> dict[str, list[Zone]]:
    """Return the certificate zones by market; empty if no market has a zone."""
    market = certified_market(rules, draft)
    if market is None:
        return {}
    return {market: [draft.require(key, Zone) for key in draft.group(f"zone/{market}")]}


def require_zone(rules: Rules, draft: Draft, zone: str) -> Zone:
    """Return a zone that a device or certificate refers to; zones are never deleted.

    Raises:
        InvariantError: the zone does not exist.
    """
    stored = zone_of(rules, draft, zone)
    if stored is None:
        raise InvariantError(f"the zone {zone} is referred to, but is not in the state")
    return stored


def zone_of(rules: Rules, draft: Draft, zone: str) -> Zone | None:
    """Return a zone by its name."""
    market = certified_market(rules, draft)
    return None if market is None else draft.get(zone_key(market, zone), Zone)
