"""The move of a consortium: a proposal, and then a two-phase commit on the old chain.

The office pauses the chain. Each validator stores the carried entries and confirms their root, and
the last confirmation freezes the chain. Until then, any validator can cancel the attempt.
"""

from msgspec.structs import replace

from gridpact.core.model import Role, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.days.types import midnight_s
from gridpact.ledger.governance.handlers import add_proposal, check_request, store_proposal
from gridpact.ledger.governance.types import (
    NO_CHANGES,
    ChangeProposal,
    ProposalStatus,
    Propose,
    list_proposals,
)
from gridpact.ledger.governance.validation import Obstacle, count_missing_approvals
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.policy.moves import (
    MOVE_PROPOSALS,
    MOVES_SINCE,
    PAUSE,
    BeginMove,
    CancelMove,
    ConfirmMove,
    MoveChanges,
    MoveProposal,
    MoveProposals,
    Pause,
    ProposeMove,
    list_move_proposals,
)
from gridpact.ledger.policy.office import FOUNDER, Founder, list_office_validators
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.interfaces import Call, KindRule
from gridpact.ledger.rules.keys import Leaf
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.schedule import DAY_MAX_S
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.terms import MarketTerms, ReadingSource, StateReader, is_date
from gridpact.ledger.rules.witness import get_witness
from gridpact.ledger.succession.carry_over import Selection, select_entries
from gridpact.ledger.succession.handlers import hand_over


def find_move_obstacle(
    genesis: Genesis, state: StateReader, changes: MoveChanges
) -> Obstacle | None:
    """Return the first reason why the validators cannot move, apart from the carried entries.

    Rejections: NOT_MOVABLE, TERMS_WRONG, WITNESS_WRONG.
    """
    if not (genesis.seats and genesis.terms):
        return Obstacle(Verdict.NOT_MOVABLE, "only the validators of a community can move")
    for seat in get_seats(genesis, state).joining:
        text = f"{seat.name} has not taken its seat yet; start its node, or remove it"
        return Obstacle(Verdict.NOT_MOVABLE, text)
    for terms in changes.terms:
        if not is_date(terms.first_day):
            return Obstacle(Verdict.TERMS_WRONG, f"{terms.first_day} is not a date")
        # Voters are not shown these, because no command changes them.
        for name in ("time_zone", "own_supplier"):
            if getattr(terms, name) != getattr(genesis.terms[0], name):
                return Obstacle(Verdict.TERMS_WRONG, f"a move cannot change {name}")
        if get_witness(state) and terms.readings != ReadingSource.METERING_OPERATOR:
            return Obstacle(
                Verdict.WITNESS_WRONG, "a witness needs readings=files; remove it first"
            )
    return None


def find_approved_move(
    genesis: Genesis, state: StateReader, time_s: int
) -> tuple[ChangeProposal, MoveChanges] | None:
    """Return the oldest proposal to move that is open, due and approved, or None."""
    moves = {item.number: item.changes for item in list_move_proposals(state)}
    for proposal in list_proposals(state) if moves else ():
        is_due = proposal.is_open(time_s) and proposal.request.effective_s <= time_s
        is_approved = not count_missing_approvals(get_seats(genesis, state), proposal)
        if proposal.number in moves and is_due and is_approved:
            return proposal, moves[proposal.number]
    return None


def propose_move(call: Call, body: ProposeMove, _: None) -> Verdict:
    """Open a proposal to move, which is voted on like any other. The freeze enacts it.

    Rejections: NOT_A_VALIDATOR, PROPOSAL_WRONG, TOO_MANY_PROPOSALS, and those of
    `find_move_obstacle`.
    """
    draft = call.draft
    request = Propose(NO_CHANGES, body.effective_s, body.expires_s, body.reason)
    if (verdict := check_request(call, request)) != Verdict.ACCEPTED:
        return verdict
    if obstacle := find_move_obstacle(call.rules.genesis, draft, body.changes):
        return obstacle.verdict
    move = MoveProposal(add_proposal(call, request), body.changes, "")
    numbers = {item.number for item in list_proposals(draft)}
    kept = [item for item in list_move_proposals(draft) if item.number in numbers]
    draft.put(MOVE_PROPOSALS, MoveProposals([*kept, move]))
    return Verdict.ACCEPTED


def begin_move(call: Call, body: BeginMove, _: None) -> Verdict:
    """Pause the chain, which then takes only votes, confirmations and a cancellation.

    Rejections: APPROVALS_MISSING, those of `find_move_obstacle`, TERMS_WRONG for a postponement
    beyond tomorrow, and NOT_MOVABLE if an entry cannot be carried.
    """
    draft = call.draft
    genesis = call.rules.genesis
    approved = find_approved_move(genesis, draft, call.time_s)
    if approved is None or approved[0].number != body.number:
        return Verdict.APPROVALS_MISSING
    changes = approved[1]
    if obstacle := find_move_obstacle(genesis, draft, changes):
        return obstacle.verdict
    for day, start_s in body.postponed:
        if not (changes.terms and _may_postpone(changes.terms[0], day, start_s, call.time_s)):
            return Verdict.TERMS_WRONG
        terms = replace(changes.terms[0], first_day=day, start_s=start_s)
        changes = replace(changes, terms=[terms])
    if _select(call, changes).obstacles:
        return Verdict.NOT_MOVABLE
    # The successor's first validator need not be the one that has run the office.
    draft.put(FOUNDER, Founder(list_office_validators(genesis, draft)[0]))
    draft.put(PAUSE, Pause(body.number, call.height, changes, [], 0))
    _record_failure(call, body.number, "")
    return Verdict.ACCEPTED


def _may_postpone(terms: MarketTerms, day: str, start_s: int, time_s: int) -> bool:
    if not is_date(day) or day <= terms.first_day or start_s > time_s + 2 * SECONDS_PER_DAY:
        return False
    # The ledger knows no time zone, so it allows for a change of the clocks.
    drift_s = start_s - terms.start_s - (midnight_s(day) - midnight_s(terms.first_day))
    return abs(drift_s) <= DAY_MAX_S - SECONDS_PER_DAY


def _select(call: Call, changes: MoveChanges) -> Selection:
    rules = call.rules
    return select_entries(
        rules.genesis,
        call.draft.state.entries,
        rules.leaves,
        keeps_market=changes.keeps_market,
        seats=get_seats(rules.genesis, call.draft),
    )


def confirm_move(call: Call, body: ConfirmMove, _: None) -> Verdict:
    """Record that a validator is ready. The last confirmation freezes the chain.

    Rejections: NOT_A_VALIDATOR, PROPOSAL_CLOSED unless this attempt is under way,
    APPROVALS_MISSING, IMPORT_WRONG if the roots differ from the others' or from the state, and
    SEAT_WRONG if the node id is missing, needless or taken.
    """
    draft = call.draft
    if isinstance(pause := _find_pause(call, body.height), Verdict):
        return pause
    approved = find_approved_move(call.rules.genesis, draft, call.time_s)
    if approved is None or approved[0].number != pause.number:
        return Verdict.APPROVALS_MISSING
    confirmations = dict(pause.confirmations) | {call.sender: body}
    if len({(item.root, item.archived) for item in confirmations.values()}) > 1:
        return Verdict.IMPORT_WRONG
    # After the freeze, nothing could repair a successor's genesis that no validator accepts.
    ids = [item.node_id for item in confirmations.values() if item.node_id]
    if len(set(ids)) != (len(confirmations) if pause.changes.engine == "cometbft" else 0):
        return Verdict.SEAT_WRONG
    is_complete = len(confirmations) == len(get_seats(call.rules.genesis, draft).active)
    if is_complete:
        if hand_over(draft, _select(call, pause.changes).carried, body.archived) != body.root:
            return Verdict.IMPORT_WRONG
        store_proposal(draft, replace(approved[0], outcome=ProposalStatus.ENACTED))
    listed = sorted(confirmations.items())
    draft.put(PAUSE, replace(pause, confirmations=listed, is_complete=int(is_complete)))
    return Verdict.ACCEPTED


def cancel_move(call: Call, body: CancelMove, _: None) -> Verdict:
    """End the pause, so that the chain continues. Rejections: NOT_A_VALIDATOR, PROPOSAL_CLOSED."""
    if isinstance(pause := _find_pause(call, body.height), Verdict):
        return pause
    call.draft.delete(PAUSE)
    _record_failure(call, pause.number, f"{call.sender}: {body.problem}")
    return Verdict.ACCEPTED


def _find_pause(call: Call, height: int) -> Pause | Verdict:
    if call.sender not in get_seats(call.rules.genesis, call.draft).list_active():
        return Verdict.NOT_A_VALIDATOR
    pause = call.draft.get(PAUSE, Pause)
    return Verdict.PROPOSAL_CLOSED if pause is None or pause.height != height else pause


def _record_failure(call: Call, number: int, failure: str) -> None:
    moves = [
        replace(move, failure=failure) if move.number == number else move
        for move in list_move_proposals(call.draft)
    ]
    call.draft.put(MOVE_PROPOSALS, MoveProposals(moves))


MOVE_KINDS: dict[int, KindRule] = {
    Kind.PROPOSE_MOVE: KindRule(Role.VALIDATOR, propose_move, since=MOVES_SINCE),
    Kind.BEGIN_MOVE: KindRule(Role.OPERATOR, begin_move, since=MOVES_SINCE),
    Kind.CONFIRM_MOVE: KindRule(Role.VALIDATOR, confirm_move, since=MOVES_SINCE),
    Kind.CANCEL_MOVE: KindRule(Role.VALIDATOR, cancel_move, since=MOVES_SINCE),
}
MOVE_LEAVES = (
    Leaf(MOVE_PROPOSALS, MoveProposals, Privacy.PUBLIC),
    Leaf(PAUSE, Pause, Privacy.PUBLIC),
    Leaf(FOUNDER, Founder, Privacy.PUBLIC),
)
