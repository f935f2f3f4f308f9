"""The certificate component of members' scores."""

from gridpact.core.model.certificates import Zone
from gridpact.ledger.certificates.holdings import is_expired
from gridpact.ledger.certificates.own_generation import own_counts, put_own
from gridpact.ledger.certificates.zones import certified_market
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.settlement.score_parts import ScoreParts
from gridpact.ledger.settlement.scores import Board, after_certificates


def score_certificates(draft: Draft, rules: Rules, board: Board) -> dict[str, ScoreParts]:
    """Return the scores with the component W_gc: each member's share of all valid certificates.

    Expired days are pruned here, so time and state grow with the validity period rather than with
    the age of the ledger.

    Source: [XIONG23], eq. (20). Ours: shares are by energy, since certificate sizes differ by zone.
    """
    market = certified_market(rules, draft)
    held_wh: dict[str, int] = {}
    for zone_key in draft.group(f"zone/{market}"):
        zone, name = draft.require(zone_key, Zone), zone_key.split("/")[2]
        expired: dict[str, bool] = {}
        for key in draft.group(f"own-certificates/{name}"):
            owner = owner_of(key)
            counts = own_counts(draft, owner, name)
            for day, _ in counts:
                if day not in expired:
                    expired[day] = is_expired(rules, draft, zone, day)
            valid = [(day, count) for day, count in counts if not expired[day]]
            if len(valid) < len(counts):
                put_own(draft, owner, name, valid)
            energy_wh = sum(count for _, count in valid) * zone.scheme.certificate_wh
            held_wh[owner] = held_wh.get(owner, 0) + energy_wh
    return after_certificates(board, held_wh)
