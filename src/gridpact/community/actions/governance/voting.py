"""Sending a validator's proposals and votes to the ledger of its folder."""

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

from gridpact.community.governance.rules_warnings import find_proposed_rules
from gridpact.community.governance.seats import find_seat
from gridpact.community.governance.summaries import ProposalSummary, summarize_proposals
from gridpact.community.office import MARKET, SETTINGS, send_with_shared_keys
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Verdict
from gridpact.ledger.accounts.member_keys import RequestKey, key_requests
from gridpact.ledger.anchoring.communities import ProposeCommunity
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.governance.communities import find_community_proposal
from gridpact.ledger.governance.handlers import OPEN_MAX
from gridpact.ledger.governance.types import ChangeProposal, Enact, Propose, Vote, list_proposals
from gridpact.ledger.policy.moves import ProposeMove, find_move_proposal
from gridpact.ledger.policy.office import ProposePolicy, find_policy_proposal
from gridpact.ledger.policy.oversight import ProposeOversight, find_oversight_proposal
from gridpact.ledger.policy.prices import ProposePrices, find_price_proposal
from gridpact.ledger.rules.interfaces import RULES_VERSION, rules_version
from gridpact.ledger.rules.seats import GOVERNANCE_SINCE, get_seats
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.client.submission import NONCE_RACES, pace_attempts, send, wait_until_current
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.duty_key import has_duties, open_duty_author
from gridpact.node.membership.layout import LEDGER
from gridpact.operations.doctor.rules_support import require_quorum, require_support, survey_rules
from gridpact.operations.duty import Context, Request
from gridpact.operations.governance import enact_proposals
from gridpact.operations.overdue import read_market_time_s
from gridpact.operations.view import StoreView, read_ledger

if TYPE_CHECKING:
    from gridpact.community.governance.drafts import ProposalRequest
    from gridpact.core.codec import Wire
    from gridpact.node.signer.keyfile import SigningKey

COMMIT_S = 60
"""Seconds that a command waits for its transaction to be committed."""
_KINDS = {
    Propose: Kind.PROPOSE,
    ProposeMove: Kind.PROPOSE_MOVE,
    ProposePolicy: Kind.PROPOSE_POLICY,
    ProposePrices: Kind.PROPOSE_PRICES,
    ProposeOversight: Kind.PROPOSE_OVERSIGHT,
    ProposeCommunity: Kind.PROPOSE_COMMUNITY,
}
_EXPLANATIONS = {
    Verdict.TOO_MANY_PROPOSALS: f"this validator has {OPEN_MAX} open proposals; reject one first",
    Verdict.PROPOSAL_CLOSED: "voting on it has just ended; see `gridpact validator proposal list`",
    Verdict.UNKNOWN_VERSION: "this validator's node still runs an older gridpact; restart it first",
}


class Draft(Protocol):
    """The choices for a new proposal."""

    def build(self, view: StoreView) -> ProposalRequest | ProposeMove:
        """Return the body of the transaction that opens the proposal, or raise InputError."""


def submit_proposal(folder: Path, key: SigningKey, draft: Draft) -> ProposalSummary:
    """Open a proposal with this validator's approval, and enact it if that suffices.

    Raises:
        InputError: the key has no seat, the node does not run, the proposal is not possible, or
            too few validators have the rules that it asks for.
        StoreError: no block was committed in time.
    """
    with read_ledger(folder / LEDGER) as view:
        author, request = _open_author(folder, view, key), draft.build(view)
        now_s = read_market_time_s(view)
        for other in list_proposals(view):
            # A command that is repeated after a timeout must not split the votes.
            earlier = _get_request(view, other)
            is_same = (earlier.changes, earlier.effective_s) == (
                request.changes,
                request.effective_s,
            )
            if is_same and other.is_open(now_s):
                text = f"proposal {other.number} has the same changes; approve that one"
                raise InputError([Problem("proposal", text)])
    rules = request.changes.rules if isinstance(request, Propose) else 0
    warning = require_support(folder, rules).warn() if rules else None
    _send(folder, author, _KINDS[type(request)], request)
    with read_ledger(folder / LEDGER) as view:
        proposals = list_proposals(view)
        number = max(item.number for item in proposals if _get_request(view, item) == request)
    return replace(_conclude(folder, author, number), rules_warning=warning)


def cast_vote(folder: Path, key: SigningKey, number: int, *, approves: bool) -> ProposalSummary:
    """Approve or reject a proposal, and enact it if it is now due; raises as `submit_proposal`."""
    wait_until_current(folder / LEDGER)  # Another validator may have committed it a moment ago.
    with read_ledger(folder / LEDGER) as view:
        author, summaries = _open_author(folder, view, key), summarize_proposals(view)
        summary = next((item for item in summaries if item.number == number), None)
        rules = find_proposed_rules(view, summary) if summary else 0
    if summary is None:
        numbers = ", ".join(str(item.number) for item in summaries if item.is_open) or "none"
        raise InputError(
            [Problem(f"proposal {number}", f"does not exist; open proposals: {numbers}")]
        )
    if approves and summary.state == "enacted":
        return summary  # it passed without this vote, which is not an error
    if not summary.is_open:
        text = f"is {summary.state}, so it takes no more votes; make a new proposal"
        raise InputError([Problem(f"proposal {number}", text)])
    warning = None
    if approves and rules:
        # The deciding approval stops the outdated validators, so the others must be a quorum.
        is_deciding = summary.missing == 1 and author.party not in summary.approvals
        check = require_quorum if is_deciding and summary.effective is None else survey_rules
        warning = check(folder, rules).warn()
    _send(folder, author, Kind.VOTE, Vote(number, 1 if approves else 0))
    return replace(_conclude(folder, author, number), rules_warning=warning)


def enact_due_proposals(folder: Path, key: SigningKey) -> None:
    """Enact the proposals that are approved and due; raises as `submit_proposal`."""
    with read_ledger(folder / LEDGER) as view:
        author = _open_author(folder, view, key)
    while _enact_next(folder, author):
        pass


def _get_request(view: StoreView, proposal: ChangeProposal) -> ProposalRequest | ProposeMove:
    """Return the body of the transaction that opened a proposal."""
    request = proposal.request
    times = request.effective_s, request.expires_s
    if attached := find_policy_proposal(view, proposal.number):
        return ProposePolicy(attached.changes, *times, request.reason)
    if prices := find_price_proposal(view, proposal.number):
        return ProposePrices(prices.changes, *times, request.reason)
    if oversight := find_oversight_proposal(view, proposal.number):
        return ProposeOversight(oversight.changes, *times, request.reason)
    if child := find_community_proposal(view, proposal.number):
        return ProposeCommunity(child.changes, *times, request.reason)
    if move := find_move_proposal(view, proposal.number):
        return ProposeMove(move.changes, *times, request.reason)
    return request


def _open_author(folder: Path, view: StoreView, key: SigningKey) -> Author:
    if (version := rules_version(rules_of(view.genesis), view)) < GOVERNANCE_SINCE:
        text = (
            f"its ledger has rules version {version}, but proposals need version {GOVERNANCE_SINCE}"
        )
        raise InputError([Problem(str(folder), f"{text}; see `gridpact manual governance`")])
    if (name := find_seat(view, key.public)) is None:
        names = ", ".join(get_seats(view.genesis, view).list_active())
        text = f"its key {key.public.hex()} has no vote; the validators that vote are {names}"
        raise InputError([Problem(str(folder), text)])
    return Author(name, key.sign)


def _submit(folder: Path, author: Author, kind: Kind, body: Wire) -> Verdict:
    """Send a transaction, and retry if the node's duties, which share the key, used its nonce."""
    verdict = Verdict.NONCE_USED
    for _ in pace_attempts():
        [verdict] = send(folder / LEDGER, [TransactionRequest(author, kind, body, None)], COMMIT_S)
        if verdict not in NONCE_RACES:
            break
    return verdict


def _send(folder: Path, author: Author, kind: Kind, body: Wire) -> None:
    if (verdict := _submit(folder, author, kind, body)) != Verdict.ACCEPTED:
        text = _EXPLANATIONS.get(verdict, f"the ledger rejected it with {verdict.name}; try again")
        raise InputError([Problem("proposal", text)])


def _enact_next(folder: Path, author: Author) -> bool:
    """Enact the oldest due proposal without waiting for the node; return whether that succeeded."""
    with read_ledger(folder / LEDGER) as view:
        context = Context(view, view.genesis.markets[0], author.party, read_market_time_s(view))
        due = next((step for step in enact_proposals(context) if isinstance(step, Request)), None)
    if due is None or (isinstance(due.body, Enact) and due.body.changes.rules > RULES_VERSION):
        return False  # Unknown rules would stop this node before it answers; the duties enact them.
    # A rejection is no error, because a duty may have enacted the proposal already.
    return _submit(folder, author, due.kind, due.body) == Verdict.ACCEPTED


def _conclude(folder: Path, author: Author, number: int) -> ProposalSummary:
    """Enact a due proposal, and return the summary of proposal `number`."""
    _enact_next(folder, author)
    with read_ledger(folder / LEDGER) as view:
        return next(item for item in summarize_proposals(view) if item.number == number)


def approve_key(home: Path, member_id: str, public_key: bytes) -> None:
    """Approve the replacement of a member's own key, with the duty key of a partner validator.

    Raises:
        InputError: the folder is not a partner's, or the office has not announced the key.
    """
    if (home / SETTINGS).is_file() or not has_duties(home):
        text = "is not the folder of a partner validator; the office cannot approve its own request"
        raise InputError([Problem(str(home), text)])
    with read_ledger(home / LEDGER) as view:
        author = open_duty_author(home, dict(view.store.read_entries(only="party")))
        requests = key_requests(view, member_id, MARKET)
    if not any(request.public_key == public_key for request in requests):
        text = (
            f"the office has not announced the key {public_key.hex()} for this member; compare id "
            "and key with the member, and do not approve a key that only the office gave you"
        )
        raise InputError([Problem(member_id, text)])
    approval = RequestKey(MARKET, member_id, public_key, 0)
    send_with_shared_keys(home, [TransactionRequest(author, Kind.REQUEST_KEY, approval, None)])
