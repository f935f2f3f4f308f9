"""Open zones, and find the rules under which their certificates are."""

from __future__ import annotations

from gridpact.core.errors import InvariantError
from gridpact.core.model import Party, Role, Verdict
from gridpact.core.model.certificates import Scheme, Zone
from gridpact.ledger.certificates.keys import zone_key
from gridpact.ledger.certificates.transactions import OpenZone
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Call, Claimed, Rules
from gridpact.ledger.rules.keys import party_key

DAY_S = 86_400


def apply_open_zone(claimed: Claimed, body: OpenZone, _: None) -> Verdict:
    """Write the zone.

    Refusals: ALREADY_REGISTERED, ZONE_WRONG, also where the party is no issuer.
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


def open_zone(call: Call | Claimed, body: OpenZone, _: None) -> Verdict:
    """Ask for a zone.

    Meters report to every market, so two certified ones would count each Wh twice.

    Refusals: UNKNOWN_MARKET, ALREADY_REGISTERED, ZONE_WRONG.
    """
    rules, draft = call.rules, call.draft
    if body.market not in rules.markets:
        return Verdict.UNKNOWN_MARKET
    if zone_of(rules, draft, body.zone) is not None:
        return Verdict.ALREADY_REGISTERED
    fits = certified_market(rules, draft) in (None, body.market) and _is_sound(body.scheme)
    return Verdict.ACCEPTED if fits else Verdict.ZONE_WRONG


def _is_sound(scheme: Scheme) -> bool:
    """Tell whether the numbers of a scheme go together.

    What somebody bought in a slot is seldom whole certificates of more than 1 Wh.
    """
    technologies = sorted(set(scheme.technologies))
    return scheme.technologies == technologies and not (
        scheme.with_trades and scheme.certificate_wh > 1
    )


def certified_market(rules: Rules, draft: Draft) -> str | None:
    """Return the market whose energy gets certificates; None where none does."""
    return next((market for market in rules.markets if draft.group(f"zone/{market}")), None)


def zones_of(rules: Rules, draft: Draft) -> dict[str, list[Zone]]:
    """Return the zones of the market whose energy gets certificates; empty where none does."""
    market = certified_market(rules, draft)
    if market is None:
        return {}
    return {market: [draft.require(key, Zone) for key in draft.group(f"zone/{market}")]}


def require_zone(rules: Rules, draft: Draft, zone: str) -> Zone:
    """Return a zone of which there are devices or certificates: it stays for ever.

    Raises:
        InvariantError: there is none.
    """
    found = zone_of(rules, draft, zone)
    if found is None:
        raise InvariantError(f"there is no zone {zone}")
    return found


def zone_of(rules: Rules, draft: Draft, zone: str) -> Zone | None:
    """Return a zone by its name."""
    market = certified_market(rules, draft)
    return None if market is None else draft.get(zone_key(market, zone), Zone)
