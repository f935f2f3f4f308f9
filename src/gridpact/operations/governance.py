"""The validators' duties in governance: enacting approved proposals, and taking a new seat."""

from collections.abc import Iterator

from gridpact.core.model import Party
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.governance.communities import find_community_obstacle, find_community_proposal
from gridpact.ledger.governance.oversight import find_oversight_obstacle
from gridpact.ledger.governance.policy_checks import find_policy_obstacle
from gridpact.ledger.governance.types import (
    NO_CHANGES,
    ChangeProposal,
    Changes,
    Enact,
    TakeSeat,
    list_proposals,
)
from gridpact.ledger.governance.validation import (
    Obstacle,
    change_parties,
    change_seats,
    count_missing_approvals,
    find_obstacle,
)
from gridpact.ledger.policy.moves import find_move_proposal
from gridpact.ledger.policy.office import find_policy_proposal
from gridpact.ledger.policy.oversight import find_oversight_proposal
from gridpact.ledger.policy.prices import find_price_proposal
from gridpact.ledger.rules.essential_roles import ESSENTIAL_ROLES
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.succession.agreement import find_move_obstacle
from gridpact.operations.duty import Context, Request, Step, Wake
from gridpact.operations.view import LedgerView

STANDBY_OPTIONS = (
    "--grant NAME=operator --grant NAME=price-authority --grant NAME=metering-operator"
)
"""The options of `gridpact validator proposal new` that let a validator run the market."""


def check_changes(view: LedgerView, changes: Changes) -> Obstacle | None:
    """Return the reason why the ledger would reject a proposal's changes now, or None."""
    parties = {key.partition("/")[2]: party for key, party in view.scan("party/", Party).items()}
    return find_obstacle(rules_of(view.genesis), view, parties, changes)


def check_proposal(view: LedgerView, proposal: ChangeProposal, now_s: int) -> Obstacle | None:
    """Return the reason why the ledger would not enact an approved proposal now, or None."""
    if attached := find_policy_proposal(view, proposal.number):
        return find_policy_obstacle(view.genesis, view, attached.changes)
    if find_price_proposal(view, proposal.number):
        return None  # A table of prices is valid in any state.
    if oversight := find_oversight_proposal(view, proposal.number):
        return find_oversight_obstacle(view.genesis, view, oversight.changes, now_s)
    if child := find_community_proposal(view, proposal.number):
        return find_community_obstacle(view.genesis, view, child.changes)
    if move := find_move_proposal(view, proposal.number):
        return find_move_obstacle(view.genesis, view, move.changes)
    return check_changes(view, proposal.request.changes)


def list_market_runners(view: LedgerView, changes: Changes = NO_CHANGES) -> list[str]:
    """Return the validators that have all roles to run the market, after valid changes."""
    parties = {key.partition("/")[2]: party for key, party in view.scan("party/", Party).items()}
    parties = change_parties(parties, changes)
    names = change_seats(get_seats(view.genesis, view), changes).list_connected()
    return [name for name in names if all(parties[name].roles & role for role in ESSENTIAL_ROLES)]


def enact_proposals(context: Context) -> Iterator[Step]:
    """Enact the oldest proposal that is approved, due and still possible."""
    view = context.view
    if context.market != view.genesis.markets[0]:
        return  # duties run once per market, but proposals belong to the whole ledger
    seats = get_seats(view.genesis, view)
    if context.party not in seats.list_active():
        return
    for proposal in list_proposals(view):
        request = proposal.request
        if not proposal.is_open(context.now_s) or count_missing_approvals(seats, proposal):
            continue
        if find_move_proposal(view, proposal.number):
            continue  # The office chooses the moment.
        if context.now_s < request.effective_s:
            yield Wake(request.effective_s)
        elif check_proposal(view, proposal, context.now_s) is None:
            what = f"enact proposal {proposal.number}"
            yield Request(Kind.ENACT, Enact(proposal.number, request.changes), None, what)
            return  # it may change what the next one needs


def claim_seat(context: Context) -> Iterator[Step]:
    """Request voting power for a joining validator. This duty runs only once it has caught up."""
    view = context.view
    joining = [seat.name for seat in get_seats(view.genesis, view).joining]
    if context.party in joining and context.market == view.genesis.markets[0]:
        yield Request(Kind.TAKE_SEAT, TakeSeat(view.phase), None, "take the validator's seat")
