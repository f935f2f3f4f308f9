"""Proposals on the prices of shared days, and a community's first prices."""

from collections.abc import Iterator

from msgspec.structs import astuple

from gridpact.core.model import Role, Verdict
from gridpact.ledger.governance.types import list_proposals
from gridpact.ledger.governance.validation import Obstacle
from gridpact.ledger.kernel import Draft
from gridpact.ledger.oversight.notices import NoticeBoard, has_oversight
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.policy.carried import get_carried_policy
from gridpact.ledger.policy.day_prices import find_last_settled_day
from gridpact.ledger.policy.prices import (
    AGREED_PRICES,
    PRICE_PROPOSALS,
    SETTLED_PRICES_SINCE,
    UNVOTED_PRICES,
    PriceProposal,
    PriceProposals,
    PriceTable,
    get_agreed_prices,
    get_binding_prices,
    list_price_proposals,
)
from gridpact.ledger.rules.interfaces import Call, rules_version
from gridpact.ledger.rules.terms import StateReader, is_date


def find_price_obstacle(state: StateReader, table: PriceTable) -> Obstacle | None:
    """Return the first reason why new prices cannot take effect, or None.

    Rejections: PROPOSAL_WRONG.
    """
    if table == get_binding_prices(state):
        return Obstacle(Verdict.PROPOSAL_WRONG, "the proposal changes nothing")
    text = next(list_price_problems(table), "")
    return Obstacle(Verdict.PROPOSAL_WRONG, text) if text else None


def list_price_problems(table: PriceTable) -> Iterator[str]:
    """Yield the reasons why days cannot be settled by a table of prices."""
    if len({item.name for item in table.time_of_day}) < len(table.time_of_day):
        yield "two prices by time of day have the same name"
    for item in table.time_of_day:
        if not (item.prices.shared[0].first_day and is_date(item.last_day)):
            yield f"the prices {item.name!r} need a first and a last day"
    for prices in (table.common, *(item.prices for item in table.time_of_day)):
        for steps in astuple(prices):
            days = [step.first_day for step in steps]
            if days != [""] and not (all(map(is_date, days)) and days == sorted(set(days))):
                yield "the prices need dates in ascending order"


def attach_prices(draft: Draft, number: int, table: PriceTable) -> None:
    """Store a new proposal's prices, and drop those of proposals that have left."""
    numbers = {item.number for item in list_proposals(draft)}
    kept = [item for item in list_price_proposals(draft) if item.number in numbers]
    # Voters are shown all of the prices that the vote extends to settled days.
    attached = PriceProposal(number, table, get_binding_prices(draft))
    draft.put(PRICE_PROPOSALS, PriceProposals([*kept, attached]))


def declare_prices(call: Call, body: PriceTable, _: None) -> Verdict:
    """Record the first prices of shared days without a vote, and tell the partners.

    From rules 10, they change no day that is settled already.

    Rejections: PROPOSAL_REQUIRED, also for a validator's duty key or a genesis file with a policy,
    and RANGE_WRONG.
    """
    draft, genesis = call.draft, call.rules.genesis
    if call.roles & Role.VALIDATOR or get_agreed_prices(draft) or get_carried_policy(genesis):
        return Verdict.PROPOSAL_REQUIRED
    if any(list_price_problems(body)):
        return Verdict.RANGE_WRONG
    market = genesis.markets[0].market
    is_protected = rules_version(call.rules, draft) >= SETTLED_PRICES_SINCE
    is_late = is_protected and find_last_settled_day(draft, market)
    draft.put(UNVOTED_PRICES if is_late else AGREED_PRICES, body)
    if has_oversight(call.rules, draft):
        NoticeBoard(call, market).add(NoticeKind.FIRST_PRICES, "")
    return Verdict.ACCEPTED
