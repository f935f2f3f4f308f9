"""The clearing that an operator proposes for a slot, in a simulation and in a real market."""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from gridpact.markets.microgrid.bargaining import agreements_of, weights_of
from gridpact.markets.microgrid.exact import exposure_nano, plan_of
from gridpact.markets.microgrid.solver import proposal

if TYPE_CHECKING:
    from gridpact.core.model import MicrogridBid, MicrogridTerms
    from gridpact.markets.microgrid.rules import BargainRules


def solve_storage_clearing(
    rules: BargainRules, terms: MicrogridTerms, bids: Mapping[str, MicrogridBid]
) -> tuple[proposal.Proposal, list[str]]:
    """As `solve_clearing`, for a bargain that counts stored energy; nobody is left out."""
    offered = list(bids.values())
    solved = proposal.propose(terms, offered, weights_of(rules, bids))
    return proposal.add_later_plans(terms, offered, solved), []


def solve_clearing(
    rules: BargainRules, terms: MicrogridTerms, bids: Mapping[str, MicrogridBid]
) -> tuple[proposal.Proposal, list[str]]:
    """Return a proposal for bids that are sorted by owner, and the owners that it leaves out.

    A microgrid is left out if its deposit does not cover its agreement, because the ledger would
    otherwise reject the clearing of all others too.

    Raises:
        InputError, SolveError, RepairError: as `propose`.
    """
    included, periods = dict(bids), len(terms.retail_micro_per_kwh)
    while True:
        solved = proposal.propose(terms, list(included.values()), weights_of(rules, included))
        first = plan_of(solved.certificate, len(included), periods)[:, :, 0].tolist()
        agreements = agreements_of(terms, included, first, solved.certificate.first_transfer_nano)
        covered = {
            owner: bid
            for (owner, bid), agreed in zip(included.items(), agreements, strict=True)
            if agreed.escrow_nano <= exposure_nano(terms, bid, rules.price_max_micro_per_kwh)
        }
        if len(covered) in {0, len(included)}:
            return solved, [owner for owner in bids if owner not in included]
        included = covered
