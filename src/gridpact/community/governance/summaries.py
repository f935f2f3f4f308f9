"""Readable summaries of proposals, with their changes, votes and state."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import date, datetime, tzinfo
from decimal import Decimal
from typing import TYPE_CHECKING, Literal

from msgspec.structs import asdict

from gridpact.community.governance.child_requests import describe_community_change
from gridpact.community.governance.drafts import ROLES, find_zone
from gridpact.community.governance.move_texts import describe_move
from gridpact.community.governance.oversight_texts import describe_oversight_changes
from gridpact.community.governance.policy_texts import describe_policy_changes
from gridpact.community.governance.price_texts import describe_price_changes
from gridpact.community.governance.printable import make_printable
from gridpact.community.governance.removals import warn_of_lost_votes
from gridpact.community.office import OFFICE
from gridpact.community.trading.terms import check_new_terms, format_terms
from gridpact.consensus.engines import VALIDATORS
from gridpact.core.text.translation import Message, join_messages
from gridpact.energy.tables.calendar import midnight_s
from gridpact.ledger.governance.communities import find_community_proposal
from gridpact.ledger.governance.types import (
    ChangeProposal,
    Changes,
    ProposalStatus,
    list_proposals,
    list_replaced_terms,
)
from gridpact.ledger.governance.validation import change_seats, count_missing_approvals
from gridpact.ledger.policy.moves import find_move_proposal
from gridpact.ledger.policy.office import find_policy_proposal, get_deputy, list_takeovers
from gridpact.ledger.policy.oversight import find_oversight_proposal
from gridpact.ledger.policy.prices import find_price_proposal
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.terms import MarketTerms, TermsHistory, get_terms
from gridpact.ledger.rules.witness import get_witness
from gridpact.node.cometbft.config import COMETBFT
from gridpact.node.devnet import find_engine
from gridpact.operations.governance import check_proposal, list_market_runners
from gridpact.operations.overdue import read_market_time_s

if TYPE_CHECKING:
    from gridpact.operations.view import StoreView

State = Literal[
    "open", "approved", "blocked", "expired", "enacted", "rejected", "withdrawn", "superseded"
]
_STATES: dict[ProposalStatus, State] = {
    ProposalStatus.OPEN: "expired",
    ProposalStatus.ENACTED: "enacted",
    ProposalStatus.REJECTED: "rejected",
    ProposalStatus.WITHDRAWN: "withdrawn",
    ProposalStatus.SUPERSEDED: "superseded",
}
"""The state of a proposal that is no longer open."""
_ROLE_NAMES = {value: name for name, value in ROLES.items()}
_PRICES = {
    "retail": Message("the retail price"),
    "feed_in": Message("the feed-in price"),
    "network_fee": Message("the network fee"),
}
_TERMS = {
    **_PRICES,
    "carbon": Message("the grid's emission factor"),
    "supplier_prices": Message("the supplier's prices that apply to trades"),
    "time_of_day": Message("the prices by time of day"),
}


@dataclass(frozen=True, slots=True)
class ProposalSummary:
    """A proposal as commands and pages show it to voters."""

    number: int
    proposer: str
    state: State
    changes: list[Message]
    reason: str
    approvals: list[str]
    rejections: list[str]
    undecided: list[str]
    """The active validators that have not voted on an open proposal."""
    missing: int
    """Number of further approvals that an open proposal needs."""
    obstacle: str
    """Why an open proposal cannot take effect now; empty if it can."""
    effective: datetime | None
    """Earliest time of enactment; None if it takes effect as soon as it is approved."""
    expires: datetime
    ends_standby: bool = False
    """Whether an open proposal would leave no second validator that can run the market."""
    fault_warning: Message | None = None
    """A warning if the validators that remain after a removal tolerate no fault."""
    election_warning: Message | None = None
    """A warning if an open proposal removes a validator that members can vote for."""
    term_warnings: list[Message] = field(default_factory=list)
    """Likely typing mistakes in the proposed market terms."""
    rules_warning: Message | None = None
    """A warning that names the validators that lack the proposed rules; see `rules_warnings`."""

    @property
    def is_open(self) -> bool:
        """Whether validators can still vote."""
        return self.state in {"open", "approved", "blocked"}


def summarize_proposals(view: StoreView) -> list[ProposalSummary]:
    """Return the open and the recent proposals, oldest first."""
    now_s = read_market_time_s(view)
    return [_summarize(view, proposal, now_s) for proposal in list_proposals(view)]


def _summarize(view: StoreView, proposal: ChangeProposal, now_s: int) -> ProposalSummary:
    request, seats, zone = proposal.request, get_seats(view.genesis, view), find_zone(view)
    votes, is_open = (proposal.approvals, proposal.rejections), proposal.is_open(now_s)
    state, missing, obstacle, undecided = _STATES[proposal.outcome], 0, None, []
    replaced = proposal.replaced_terms  # an ended proposal reads as it did when it was voted on
    if is_open:
        replaced = list_replaced_terms(view, request.changes)
        missing = count_missing_approvals(seats, proposal)
        obstacle = check_proposal(view, proposal, now_s)
        state = "blocked" if obstacle else "open" if missing else "approved"
        active = seats.list_active()
        undecided = [name for name in active if not any(name in names for names in votes)]
        votes = ([n for n in votes[0] if n in active], [n for n in votes[1] if n in active])
    return ProposalSummary(
        proposal.number,
        proposal.proposer,
        state,
        [
            *_describe_terms(request.changes, replaced, zone, view.genesis.markets[0]),
            *_describe(view, proposal),
        ],
        make_printable(request.reason),
        *votes,
        undecided,
        missing,
        obstacle.text if obstacle else "",
        datetime.fromtimestamp(request.effective_s, zone) if request.effective_s else None,
        datetime.fromtimestamp(request.expires_s, zone),
        is_open and not obstacle and _ends_standby(view, request.changes),
        # The deciding approval enacts a proposal, and its voter must see the warning too.
        _warn_of_faults(view, request.changes, is_open=is_open)
        if is_open or state == "enacted"
        else None,
        warn_of_lost_votes(view, request.changes) if is_open else None,
        _warn_of_terms(view, request.changes, replaced, datetime.fromtimestamp(now_s, zone).date())
        if is_open or state == "enacted"
        else [],
    )


def _warn_of_terms(
    view: StoreView, changes: Changes, replaced: list[MarketTerms], today: date
) -> list[Message]:
    if not (changes.terms and replaced):
        return []
    first = changes.terms[0]  # Later terms only repeat its values.
    previous = get_terms(view, first.market, first.start_s - 1)
    if previous is None or previous.start_s >= first.start_s:
        previous = replaced[0]  # The market's first terms have no day before.
    findings = check_new_terms(first, replaced[0], previous, today, view.genesis.markets[0])
    return [finding.message for finding in findings]


def _warn_of_faults(view: StoreView, changes: Changes, *, is_open: bool) -> Message | None:
    """Warn if a removal leaves too few voters. A newcomer has no vote until it has caught up."""
    seats = get_seats(view.genesis, view)
    after = change_seats(seats, changes) if is_open else seats
    count, was_voter = len(after.active), not is_open or after.active != seats.active
    if not (changes.remove and was_voter and 0 < count < VALIDATORS):
        return None
    # Of three validators, PBFT needs two, but CometBFT needs more than two thirds.
    if count == VALIDATORS - 1 and find_engine(view.store) != COMETBFT:
        text = Message(
            "Only 3 validators remain. The ledger survives the failure of one, but not a dishonest "
            "one, and every proposal needs all three."
        )
    else:
        text = Message(
            "Only {count} validator remains. The ledger stops if it fails.",
            "Only {count} validators remain. The ledger stops if one of them fails.",
            count=count,
        )
    if after.joining:
        names = ", ".join(seat.name for seat in after.joining)
        remedy = Message("A newcomer counts only once it has caught up: {names}.", names=names)
    else:
        remedy = Message("Admit validators until there are at least four.")
    return join_messages(" ", text, remedy)


def _ends_standby(view: StoreView, changes: Changes) -> bool:
    if not (changes.remove or changes.roles):
        return False
    return len(list_market_runners(view, changes)) <= 1 < len(list_market_runners(view))


def _describe(view: StoreView, proposal: ChangeProposal) -> Iterator[Message]:
    changes = proposal.request.changes
    if attached := find_policy_proposal(view, proposal.number):
        yield from describe_policy_changes(attached, view.genesis.currency)
    if prices := find_price_proposal(view, proposal.number):
        yield from describe_price_changes(prices.replaced, prices.changes)
    if oversight := find_oversight_proposal(view, proposal.number):
        yield from describe_oversight_changes(oversight)
    if child := find_community_proposal(view, proposal.number):
        yield from describe_community_change(child)
    if move := find_move_proposal(view, proposal.number):
        yield from describe_move(move)
    for admission in changes.admit:
        seat = admission.seat
        yield Message(
            "Admit {name} as a validator at {address}, with the fingerprint {fingerprint}",
            name=seat.name,
            address=f"{seat.host}:{seat.port}",
            fingerprint=admission.compute_fingerprint(),
        )
    for name in changes.remove:
        yield Message("Remove the validator {name}", name=name)
        if name == get_witness(view):
            yield Message(
                "{name} is the witness, so a third validator must accept each day's readings "
                "until another witness is named",
                name=name,
            )
    for change in changes.roles:
        name, role = change.party, _ROLE_NAMES[change.role]
        if change.granted:
            yield Message("Give {name} the role {role}", name=name, role=role)
        else:
            yield Message("Take the role {role} from {name}", name=name, role=role)
    deputies = [*list_takeovers(view), *filter(None, [get_deputy(view.genesis, view)])]
    holders = {deputy.public_key: deputy.name for deputy in deputies}
    for item in changes.keys:
        key = item.public_key.hex()
        if item.party == OFFICE and item.public_key in holders:
            yield Message(
                "Hand the office to the deputy {name}; the office's present key stops working",
                name=holders[item.public_key],
            )
        else:
            yield Message("Give {name} the new key {key}", name=item.party, key=key)
    if changes.rules:
        yield Message("Upgrade to rules version {version}", version=changes.rules)


def _describe_terms(
    changes: Changes, replaced: list[MarketTerms], zone: tzinfo, market: Market
) -> Iterator[Message]:
    """Describe how proposed market terms differ from the terms that they would replace."""
    for terms in changes.terms:
        before = TermsHistory(replaced).at(terms.start_s) if replaced else None
        old, day = (
            _list_values(before, zone, market) if before else {},
            date.fromisoformat(terms.first_day),
        )
        for name, text in _list_values(terms, zone, market).items():
            if text != old.get(name):
                yield Message(
                    "Change {term} from {old} to {new}, starting on {day}",
                    term=_TERMS.get(name, name),
                    old=old.get(name, "-"),
                    new=text,
                    day=day,
                )
    kept = {terms.start_s for terms in changes.terms}
    for terms in replaced:
        if terms.start_s > changes.terms[0].start_s and terms.start_s not in kept:
            day = date.fromisoformat(terms.first_day)
            yield Message("Cancel the market terms that would start on {day}", day=day)


def _list_values(terms: MarketTerms, zone: tzinfo, market: Market) -> dict[str, str | Message]:
    """Return all values of the market terms, so that voters see every change."""
    texts = format_terms(terms, market)
    values: dict[str, str | Message] = dict(texts)
    values |= {name: Message("{price} ct/kWh", price=Decimal(texts[name])) for name in _PRICES}
    if "carbon" in texts:
        values["carbon"] = Message("{grams} g/kWh", grams=Decimal(texts["carbon"]))
    values["supplier_prices"] = (
        Message("each member's own") if terms.binds_own_prices else Message("the common ones")
    )
    values["time_of_day"] = (
        Message("“{windows}” in ct/kWh", windows=texts["time_of_day"])
        if terms.time_of_day
        else Message("one price all day")
    )
    fields = asdict(terms) | (asdict(terms.timetable) if terms.timetable else {})
    fields["region"] = terms.fee_region
    values["start_offset_s"] = str(
        terms.start_s - midnight_s(date.fromisoformat(terms.first_day), zone)
    )
    hidden = ("time_zone", "region", "own_supplier", "day_ahead", "grace_s")
    return values | {name: str(fields[name]) for name in hidden if name in fields}
