"""Individual prices that an office wants on settled days, and the partners' approval of them."""

from datetime import date, timedelta
from decimal import Decimal
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.community.ledger.trial import TrialState
from gridpact.community.tariffs.prices import cents_text
from gridpact.core.text.translation import DayRange, Message, join_messages
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.days.types import midnight_s
from gridpact.ledger.limits.approvals import count_missing_approvals
from gridpact.ledger.limits.types import APPROVAL_S, ApprovalRequest
from gridpact.ledger.oversight.settled_prices import (
    PriceChange,
    PriceChanges,
    SettledPrices,
    find_request,
)
from gridpact.ledger.policy.day_prices import protects_settled_days

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.community.ledger.state import LedgerState
    from gridpact.ledger.days.types import Membership, Participation, PointPrice
    from gridpact.ledger.rules.genesis import Genesis

MARGIN_S = 3600
"""An approval that expires sooner is requested again, so that it cannot lapse during an action."""


class UnapprovedPrices(NamedTuple):
    """A member's changed individual prices on settled days, which lack an approval."""

    member: str
    name: str
    changes: PriceChanges
    request: ApprovalRequest | None

    def describe(self) -> Message:
        """Describe the changes, and the state of their request."""
        state = Message("Another validator must approve this.")
        if self.request:
            request = f"{self.member}-{self.request.number}"
            state = Message(
                "Request {request} waits for another validator's approval.", request=request
            )
            if names := ", ".join(self.request.rejections):
                state = Message(
                    "Request {request} was rejected by {validators}.",
                    request=request,
                    validators=names,
                )
        return join_messages(". ", describe_changes(self.name, self.changes.changes), state)


def list_unapproved_prices(
    genesis: Genesis, entries: LedgerState, terms: Mapping[str, tuple[str, Membership]], time_s: int
) -> Iterator[UnapprovedPrices]:
    """Yield the members that need an approval. `terms` has their names and memberships by id."""
    if not terms:
        return
    draft, market = TrialState(entries).draft(0), genesis.markets[0].market
    if not protects_settled_days(rules_of(genesis), draft, market):
        return
    prices = SettledPrices(draft, market, [day.isoformat() for day in entries.open_days])
    for member, (name, membership) in terms.items():
        if changes := prices.list_changes(membership):
            request = find_request(draft, member, changes, time_s + MARGIN_S)
            if request is None or count_missing_approvals(genesis, draft, request):
                wanted = PriceChanges(_extend_changes(changes, membership, max(prices.days)))
                yield UnapprovedPrices(member, name, wanted, request)


def _extend_changes(
    changes: Sequence[PriceChange], terms: Membership, last_settled_day: str
) -> list[PriceChange]:
    """Let changes that go on also cover the days that are settled while their request is open."""
    last_s = midnight_s(last_settled_day)
    spans: list[Participation | PointPrice] = [*terms.participations, *terms.prices]
    steps_s = [
        time_s - last_s - SECONDS_PER_DAY
        for term in spans
        for time_s in (term.since_s, term.until_s)
        if time_s > last_s
    ]
    end = date.fromisoformat(last_settled_day) + timedelta(seconds=min([APPROVAL_S, *steps_s]))
    return [
        replace(item, last_day=end.isoformat()) if item.last_day == last_settled_day else item
        for item in changes
    ]


def describe_changes(name: str, changes: Sequence[PriceChange]) -> Message:
    """Describe a member's changed individual prices on settled days, without a full stop."""
    parts = []
    for item in changes:
        prices = item.old_micro_per_kwh, item.new_micro_per_kwh
        old, new = (_describe_price(price) for price in prices)
        days = DayRange(date.fromisoformat(item.first_day), date.fromisoformat(item.last_day))
        value = Message("{subject}: {new} (before: {old})", subject=days, new=new, old=old)
        parts.append(value)
    return Message(
        "Individual price of {name} on settled days, {changes}",
        name=name,
        changes=join_messages("; ", *parts),
    )


def _describe_price(price_micro_per_kwh: int | None) -> Message:
    if price_micro_per_kwh is None:
        return Message("the common price")
    return Message("{price} ct/kWh", price=Decimal(cents_text(price_micro_per_kwh)))
