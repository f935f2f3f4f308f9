"""The handlers of proposals, votes and seats.

Unlike other changes to parties, these take effect at once and depend on the header time. A barrier
needs an operator, and the validators must be able to replace an operator that is lost or hostile.
"""

from collections.abc import Collection

from msgspec.structs import replace

from gridpact.core.codec import Wire
from gridpact.core.model import Clock, Party, Role, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.allowances.plan import store_allowance_terms
from gridpact.ledger.anchoring.communities import (
    COMMUNITIES_SINCE,
    CommunityChange,
    ProposeCommunity,
)
from gridpact.ledger.governance.communities import (
    attach_community,
    enter_community,
    find_community_obstacle,
    find_community_proposal,
)
from gridpact.ledger.governance.oversight import (
    attach_oversight,
    declare_vat,
    enter_oversight,
    find_oversight_obstacle,
)
from gridpact.ledger.governance.policy_checks import (
    find_policy_obstacle,
    list_fee_problems,
    may_declare_fees,
)
from gridpact.ledger.governance.prices import attach_prices, declare_prices, find_price_obstacle
from gridpact.ledger.governance.types import (
    NO_CHANGES,
    PROPOSALS,
    ChangeProposal,
    Changes,
    Enact,
    Proposals,
    ProposalStatus,
    Propose,
    TakeSeat,
    Vote,
    find_proposal,
    list_proposals,
    list_replaced_terms,
)
from gridpact.ledger.governance.validation import (
    change_parties,
    change_seats,
    count_missing_approvals,
    find_obstacle,
)
from gridpact.ledger.kernel import Draft, Privacy, owner_of
from gridpact.ledger.oversight.notices import NoticeBoard, has_oversight
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.policy.office import (
    POLICY,
    POLICY_PROPOSALS,
    TAKEOVERS,
    DeclareFees,
    OfficePolicy,
    PolicyChanges,
    PolicyProposal,
    PolicyProposals,
    ProposePolicy,
    Takeovers,
    change_policy,
    find_policy_proposal,
    get_deputy,
    get_policy,
    list_policy_proposals,
    list_takeovers,
)
from gridpact.ledger.policy.oversight import (
    AGREED_VAT,
    OVERSIGHT_PROPOSALS,
    OversightChanges,
    OversightProposals,
    ProposeOversight,
    VatTable,
    find_oversight_proposal,
    list_oversight_proposals,
)
from gridpact.ledger.policy.prices import (
    AGREED_PRICES,
    AGREED_PRICES_SINCE,
    PRICE_PROPOSALS,
    UNVOTED_PRICES,
    PriceProposals,
    PriceTable,
    ProposePrices,
    find_price_proposal,
    list_price_proposals,
)
from gridpact.ledger.rules.essential_roles import read_parties
from gridpact.ledger.rules.interfaces import Call, KindRule
from gridpact.ledger.rules.keys import (
    CLOCK,
    VOTING,
    Leaf,
    VotingWeights,
    party_key,
)
from gridpact.ledger.rules.seats import (
    GOVERNANCE_SINCE,
    PHASES_BEHIND_MAX,
    SEATS,
    SEPARATION_SINCE,
    Seats,
    get_seats,
)
from gridpact.ledger.rules.terms_changes import store_terms
from gridpact.ledger.rules.transactions import Claim, Kind, RotateKey
from gridpact.ledger.rules.upgrades import put_in_force
from gridpact.ledger.rules.witness import OVERSIGHT_SINCE
from gridpact.ledger.scores.elections import get_weights, keeps_voters

LIFETIME_MAX_S = 366 * SECONDS_PER_DAY
OPEN_MAX = 8
"""Maximum number of open proposals per validator, so that none can crowd out the others."""
RECENT_MAX = 32
"""Number of ended proposals that stay in the state. Older ones remain in the blocks."""


def propose(call: Call, body: Propose, _: None) -> Verdict:
    """Open a proposal with the next number.

    Rejections: NOT_A_VALIDATOR, PROPOSAL_WRONG, TOO_MANY_PROPOSALS, and those of `find_obstacle`.
    """
    draft = call.draft
    if (verdict := check_request(call, body)) != Verdict.ACCEPTED:
        return verdict
    if obstacle := find_obstacle(call.rules, draft, read_parties(draft), body.changes):
        return obstacle.verdict
    add_proposal(call, body)
    return Verdict.ACCEPTED


def propose_policy(call: Call, body: ProposePolicy, _: None) -> Verdict:
    """Open a proposal on the office's policy, which is voted on and enacted like any other.

    Rejections: NOT_A_VALIDATOR, PROPOSAL_WRONG, TOO_MANY_PROPOSALS, and those of
    `find_policy_obstacle`.
    """
    request = Propose(NO_CHANGES, body.effective_s, body.expires_s, body.reason)
    if (verdict := check_request(call, request)) != Verdict.ACCEPTED:
        return verdict
    if obstacle := find_policy_obstacle(call.rules.genesis, call.draft, body.changes):
        return obstacle.verdict
    number = add_proposal(call, request)
    _attach_policy(call.draft, number, body.changes)
    return Verdict.ACCEPTED


def propose_community(call: Call, body: ProposeCommunity, _: None) -> Verdict:
    """Open a proposal on a parent chain's community, which is voted on and enacted like any other.

    Rejections: NOT_A_VALIDATOR, PROPOSAL_WRONG, TOO_MANY_PROPOSALS, and those of
    `find_community_obstacle`.
    """
    request = Propose(NO_CHANGES, body.effective_s, body.expires_s, body.reason)
    if (verdict := check_request(call, request)) != Verdict.ACCEPTED:
        return verdict
    if obstacle := find_community_obstacle(call.rules.genesis, call.draft, body.changes):
        return obstacle.verdict
    attach_community(call.draft, add_proposal(call, request), body.changes)
    return Verdict.ACCEPTED


def propose_oversight(call: Call, body: ProposeOversight, _: None) -> Verdict:
    """Open a proposal on the witness or the VAT status, which is voted on like any other.

    Rejections: NOT_A_VALIDATOR, PROPOSAL_WRONG, TOO_MANY_PROPOSALS, and those of
    `find_oversight_obstacle`.
    """
    request = Propose(NO_CHANGES, body.effective_s, body.expires_s, body.reason)
    if (verdict := check_request(call, request)) != Verdict.ACCEPTED:
        return verdict
    if obstacle := find_oversight_obstacle(
        call.rules.genesis, call.draft, body.changes, call.time_s
    ):
        return obstacle.verdict
    attach_oversight(call.draft, add_proposal(call, request), body.changes)
    return Verdict.ACCEPTED


def propose_prices(call: Call, body: ProposePrices, _: None) -> Verdict:
    """Open a proposal on the prices of shared days, which is voted on like any other.

    Rejections: NOT_A_VALIDATOR, PROPOSAL_WRONG, TOO_MANY_PROPOSALS.
    """
    request = Propose(NO_CHANGES, body.effective_s, body.expires_s, body.reason)
    if (verdict := check_request(call, request)) != Verdict.ACCEPTED:
        return verdict
    if obstacle := find_price_obstacle(call.draft, body.changes):
        return obstacle.verdict
    attach_prices(call.draft, add_proposal(call, request), body.changes)
    return Verdict.ACCEPTED


def declare_fees(call: Call, body: DeclareFees, _: None) -> Verdict:
    """Record a new community's first fees without a vote; from rules 8, with a notice.

    Rejections: PROPOSAL_REQUIRED, also for a validator's duty key, and FEES_WRONG.
    """
    draft = call.draft
    if call.roles & Role.VALIDATOR or not may_declare_fees(call.rules.genesis, draft, body.table):
        return Verdict.PROPOSAL_REQUIRED
    if any(list_fee_problems(body.table)):
        return Verdict.FEES_WRONG
    changes = PolicyChanges(OfficePolicy([body.table], [], []), 0, [])
    # This takes no proposal's number, because scripts count on the first proposal being number 1.
    draft.put(POLICY, change_policy(get_policy(draft), changes))
    has_fees = any(rate.amount_micro for fee in body.table.fees for rate in fee.rates)
    if has_fees and has_oversight(call.rules, draft):
        NoticeBoard(call, call.rules.genesis.markets[0].market).add(NoticeKind.FIRST_FEES, "")
    return Verdict.ACCEPTED


def check_request(call: Call, request: Propose) -> Verdict:
    """Check the sender and the times of a new proposal."""
    draft, time_s = call.draft, call.time_s
    if call.sender not in get_seats(call.rules.genesis, draft).list_active():
        return _reject_outsider(call)
    if not max(time_s, request.effective_s) < request.expires_s <= time_s + LIFETIME_MAX_S:
        return Verdict.PROPOSAL_WRONG
    earlier = list_proposals(draft)
    if sum(item.proposer == call.sender and item.is_open(time_s) for item in earlier) >= OPEN_MAX:
        return Verdict.TOO_MANY_PROPOSALS
    return Verdict.ACCEPTED


def add_proposal(call: Call, request: Propose) -> int:
    """Store a proposal, drop the oldest ended ones, and return its number."""
    draft = call.draft
    earlier = list_proposals(draft)
    number = earlier[-1].number + 1 if earlier else 1
    dropped = [item.number for item in earlier if not item.is_open(call.time_s)][:-RECENT_MAX]
    kept = [item for item in earlier if item.number not in dropped]
    replaced = list_replaced_terms(draft, request.changes)
    proposal = ChangeProposal(
        number, call.sender, request, [call.sender], [], ProposalStatus.OPEN, replaced
    )
    draft.put(PROPOSALS, Proposals([*kept, proposal]))
    return number


def _attach_policy(draft: Draft, number: int, changes: PolicyChanges) -> None:
    numbers = {item.number for item in list_proposals(draft)}
    kept = [item for item in list_policy_proposals(draft) if item.number in numbers]
    attached = PolicyProposal(number, changes, get_policy(draft))
    draft.put(POLICY_PROPOSALS, PolicyProposals([*kept, attached]))


def vote(call: Call, body: Vote, _: None) -> Verdict:
    """Record a vote. A proposal ends if its proposer rejects it, or if it can no longer pass.

    Rejections: NOT_A_VALIDATOR, PROPOSAL_CLOSED.
    """
    seats = get_seats(call.rules.genesis, call.draft)
    if call.sender not in seats.list_active():
        return _reject_outsider(call)
    proposal = find_proposal(call.draft, body.number)
    if proposal is None or not proposal.is_open(call.time_s):
        return Verdict.PROPOSAL_CLOSED
    approvals = set(proposal.approvals) - {call.sender}
    rejections = set(proposal.rejections) - {call.sender}
    (approvals if body.approves else rejections).add(call.sender)
    possible = [name for name in seats.list_active() if name not in rejections]
    outcome = ProposalStatus.OPEN
    if proposal.proposer in rejections:
        outcome = ProposalStatus.WITHDRAWN
    elif count_missing_approvals(seats, replace(proposal, approvals=possible)):
        outcome = ProposalStatus.REJECTED
    store_proposal(
        call.draft,
        replace(
            proposal, approvals=sorted(approvals), rejections=sorted(rejections), outcome=outcome
        ),
    )
    return Verdict.ACCEPTED


def enact(call: Call, body: Enact, _: None) -> Verdict:
    """Apply a proposal that the current validators have approved.

    Its changes are checked again, since the state may have changed after the proposal was made.

    Rejections: NOT_A_VALIDATOR, PROPOSAL_CLOSED, PROPOSAL_WRONG, TOO_EARLY, APPROVALS_MISSING,
    and those of `find_obstacle`; for the office's policy those of `find_policy_obstacle`; for the
    witness or the VAT status those of `find_oversight_obstacle`; for a parent chain's community
    those of `find_community_obstacle`.
    """
    draft, changes = call.draft, body.changes
    seats = get_seats(call.rules.genesis, draft)
    if call.sender not in seats.list_active():
        return _reject_outsider(call)
    proposal = find_proposal(draft, body.number)
    if proposal is None or not proposal.is_open(call.time_s):
        return Verdict.PROPOSAL_CLOSED
    if changes != proposal.request.changes:
        return Verdict.PROPOSAL_WRONG
    if call.time_s < proposal.request.effective_s:
        return Verdict.TOO_EARLY
    if count_missing_approvals(seats, proposal):
        return Verdict.APPROVALS_MISSING
    if attached := find_policy_proposal(draft, body.number):
        return _enact_policy(call, proposal, attached.changes)
    if prices := find_price_proposal(draft, body.number):
        return _enact_prices(call, proposal, prices.changes)
    if oversight := find_oversight_proposal(draft, body.number):
        return _enact_oversight(call, proposal, oversight.changes)
    if child := find_community_proposal(draft, body.number):
        return _enact_community(call, proposal, child.changes)
    if obstacle := find_obstacle(call.rules, draft, read_parties(draft), changes):
        return obstacle.verdict
    for terms in changes.terms:
        store_terms(draft, terms)
    deputy = get_deputy(call.rules.genesis, draft)
    office_keys = [
        item.public_key for item in changes.keys if item.party not in seats.list_connected()
    ]
    if deputy and deputy.public_key in office_keys:
        draft.put(TAKEOVERS, Takeovers([*list_takeovers(draft), deputy]))
    enter_changes(draft, call.sender, body)
    for key in draft.group("claim"):
        if is_overruled(changes, key, call.rules.kinds[draft.require(key, Claim).kind].body):
            draft.delete(key)
    if changes.changes_seats:
        _store_seats(call, seats, change_seats(seats, changes))
    if changes.rules:
        put_in_force(draft, changes.rules)
    store_proposal(draft, replace(proposal, outcome=ProposalStatus.ENACTED))
    for other in list_proposals(draft) if changes.terms else ():
        if other.is_open(call.time_s) and other.request.changes.terms:
            store_proposal(draft, replace(other, outcome=ProposalStatus.SUPERSEDED))
    return Verdict.ACCEPTED


def _enact_policy(call: Call, proposal: ChangeProposal, changes: PolicyChanges) -> Verdict:
    draft = call.draft
    if obstacle := find_policy_obstacle(call.rules.genesis, draft, changes):
        return obstacle.verdict
    draft.put(POLICY, change_policy(get_policy(draft), changes))
    for terms in changes.allowances:
        store_allowance_terms(call.rules.genesis, draft, terms)
    store_proposal(draft, replace(proposal, outcome=ProposalStatus.ENACTED))
    # A table replaces all fees, so a rival that was drafted earlier would undo this one.
    rivals = {item.number for item in list_policy_proposals(draft) if item.changes.values.fees}
    _supersede(call, rivals if changes.values.fees else ())
    return Verdict.ACCEPTED


def _enact_oversight(call: Call, proposal: ChangeProposal, changes: OversightChanges) -> Verdict:
    draft = call.draft
    if obstacle := find_oversight_obstacle(call.rules.genesis, draft, changes, call.time_s):
        return obstacle.verdict
    enter_oversight(draft, changes)
    store_proposal(draft, replace(proposal, outcome=ProposalStatus.ENACTED))
    # A table replaces all statuses, so a rival that was drafted earlier would undo this one.
    rivals = {item.number for item in list_oversight_proposals(draft) if item.changes.vat}
    _supersede(call, rivals if changes.vat else ())
    return Verdict.ACCEPTED


def _enact_prices(call: Call, proposal: ChangeProposal, table: PriceTable) -> Verdict:
    call.draft.put(AGREED_PRICES, table)
    call.draft.put_or_delete(UNVOTED_PRICES, None)
    store_proposal(call.draft, replace(proposal, outcome=ProposalStatus.ENACTED))
    _supersede(call, {item.number for item in list_price_proposals(call.draft)})
    return Verdict.ACCEPTED


def _supersede(call: Call, numbers: Collection[int]) -> None:
    for other in list_proposals(call.draft):
        if other.is_open(call.time_s) and other.number in numbers:
            store_proposal(call.draft, replace(other, outcome=ProposalStatus.SUPERSEDED))


def _enact_community(call: Call, proposal: ChangeProposal, change: CommunityChange) -> Verdict:
    draft = call.draft
    if obstacle := find_community_obstacle(call.rules.genesis, draft, change):
        return obstacle.verdict
    enter_community(draft, change)
    store_proposal(draft, replace(proposal, outcome=ProposalStatus.ENACTED))
    # A rival that was drafted earlier would bring back an old key, or undo an expulsion.
    for other in list_proposals(draft):
        rival = find_community_proposal(draft, other.number)
        if rival and rival.changes.name == change.name and other.is_open(call.time_s):
            store_proposal(draft, replace(other, outcome=ProposalStatus.SUPERSEDED))
    return Verdict.ACCEPTED


def enter_changes(draft: Draft, _: str, body: Enact) -> None:
    """Write the new parties, keys and roles of an enacted proposal."""
    changes = body.changes
    names = {*(item.party for group in (changes.roles, changes.keys) for item in group)}
    named = {
        name: party
        for name in sorted(names.union(changes.remove))
        if (party := draft.get(party_key(name), Party)) is not None
    }
    for name, party in change_parties(named, changes).items():
        draft.put(party_key(name), party)


def is_overruled(changes: Changes, key: str, body: type[Wire]) -> bool:
    """Return whether a deferred key rotation is for a party whose key the changes replace.

    Such a rotation may come from a thief of the old key, and would undo the replacement.
    """
    return body is RotateKey and any(item.party == owner_of(key) for item in changes.keys)


def take_seat(call: Call, body: TakeSeat, _: None) -> Verdict:
    """Give an admitted validator its vote.

    Rejections: NOT_A_VALIDATOR, NOT_CAUGHT_UP if its ledger is more than 32 phases behind.
    """
    seats = get_seats(call.rules.genesis, call.draft)
    own = [seat for seat in seats.joining if seat.name == call.sender]
    if not own:
        return _reject_outsider(call)
    if not 0 <= call.draft.require(CLOCK, Clock).phase - body.phase <= PHASES_BEHIND_MAX:
        return Verdict.NOT_CAUGHT_UP
    joining = [seat for seat in seats.joining if seat.name != call.sender]
    _store_seats(call, seats, Seats([*seats.active, *own], joining, seats.former))
    return Verdict.ACCEPTED


def _reject_outsider(call: Call) -> Verdict:
    return Verdict.NOT_A_VALIDATOR if call.roles else Verdict.ROLE_MISSING


def store_proposal(draft: Draft, proposal: ChangeProposal) -> None:
    """Replace the stored proposal that has the same number."""
    items = [proposal if item.number == proposal.number else item for item in list_proposals(draft)]
    draft.put(PROPOSALS, Proposals(items))


def _store_seats(call: Call, before: Seats, after: Seats) -> None:
    draft = call.draft
    draft.put(SEATS, after)
    if after.active != before.active and not keeps_voters(call.rules, draft, before, after):
        # Equal weights are safe for any number of validators. A voting policy other than `fixed`
        # weighs them again at the end of the round.
        epoch, _ = get_weights(call.rules.genesis, draft)
        weights = [(name, 1) for name in sorted(after.list_active())]
        draft.put(VOTING, VotingWeights(epoch + 1, weights))


_ANYBODY = Role(0)  # the handlers ask for a seat, which no operator can grant or revoke
GOVERNANCE_KINDS: dict[int, KindRule] = {
    Kind.PROPOSE: KindRule(_ANYBODY, propose, since=GOVERNANCE_SINCE),
    Kind.VOTE: KindRule(_ANYBODY, vote, since=GOVERNANCE_SINCE),
    Kind.ENACT: KindRule(_ANYBODY, enact, since=GOVERNANCE_SINCE),
    Kind.TAKE_SEAT: KindRule(_ANYBODY, take_seat, since=GOVERNANCE_SINCE),
    Kind.PROPOSE_POLICY: KindRule(_ANYBODY, propose_policy, since=SEPARATION_SINCE),
    Kind.PROPOSE_COMMUNITY: KindRule(_ANYBODY, propose_community, since=COMMUNITIES_SINCE),
    Kind.DECLARE_FEES: KindRule(Role.OPERATOR, declare_fees, since=SEPARATION_SINCE),
    Kind.PROPOSE_OVERSIGHT: KindRule(_ANYBODY, propose_oversight, since=OVERSIGHT_SINCE),
    Kind.DECLARE_VAT: KindRule(Role.OPERATOR, declare_vat, since=OVERSIGHT_SINCE),
    Kind.PROPOSE_PRICES: KindRule(_ANYBODY, propose_prices, since=AGREED_PRICES_SINCE),
    Kind.DECLARE_PRICES: KindRule(Role.OPERATOR, declare_prices, since=AGREED_PRICES_SINCE),
}
GOVERNANCE_LEAVES = (
    Leaf(PROPOSALS, Proposals, Privacy.PUBLIC),
    Leaf(SEATS, Seats, Privacy.PUBLIC),
    Leaf(POLICY, OfficePolicy, Privacy.PUBLIC),
    Leaf(POLICY_PROPOSALS, PolicyProposals, Privacy.PUBLIC),
    Leaf(TAKEOVERS, Takeovers, Privacy.PUBLIC),
    Leaf(AGREED_PRICES, PriceTable, Privacy.PUBLIC),
    Leaf(PRICE_PROPOSALS, PriceProposals, Privacy.PUBLIC),
    Leaf(AGREED_VAT, VatTable, Privacy.PUBLIC),
    Leaf(OVERSIGHT_PROPOSALS, OversightProposals, Privacy.PUBLIC),
)
