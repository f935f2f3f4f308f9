"""The own prices of settled days, which change only with a partner's approval from rules 10 on.

Memberships are checked when they are set, so a day that is settled again needs no check.
"""

from collections.abc import Sequence
from itertools import groupby
from typing import Annotated

from msgspec import Meta
from msgspec.structs import replace

from gridpact.core.codec import Name, PositiveQuantity, Quantity, Wire
from gridpact.core.model import Verdict
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.days.trading import day_prices_key
from gridpact.ledger.days.types import Day, Membership, midnight_s
from gridpact.ledger.kernel import Draft, account_key, owner_of
from gridpact.ledger.limits.approvals import count_missing_approvals, open_request
from gridpact.ledger.limits.types import (
    NO_BOOKING,
    ApprovalRequest,
    RequestApproval,
    get_requests,
    requests_key,
)
from gridpact.ledger.oversight.membership_changes import get_identity, get_own_price, holds
from gridpact.ledger.policy.day_prices import list_settled_days, protects_settled_days
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.rules.seats import separates_duties
from gridpact.ledger.rules.terms import StateReader, is_date

PRICE_REQUEST, VACATED_PRICES = "price-request", "vacated-prices"
_Prices = dict[tuple[str, str], int | None]
"""Own prices by metering point and day. None stands for the common price."""


class PriceChange(Wire, frozen=True):
    """Another own price of a metering point on some days. None stands for the common price."""

    point: Name
    first_day: Day
    last_day: Day
    old_micro_per_kwh: Quantity | None
    new_micro_per_kwh: Quantity | None

    def covers(self, other: PriceChange) -> bool:
        """Return whether another change is this one, on all or some of its days."""
        is_within = self.first_day <= other.first_day and other.last_day <= self.last_day
        return (
            is_within and replace(other, first_day=self.first_day, last_day=self.last_day) == self
        )


class PriceChanges(Wire, frozen=True):
    """Payload of a request for other own prices on settled days."""

    changes: Annotated[list[PriceChange], Meta(min_length=1)]


class PriceRequest(PriceChanges, frozen=True):
    """The subject of the member's `ApprovalRequest` with this number."""

    number: PositiveQuantity


class VacatedPrices(Wire, frozen=True):
    """Own prices of settled days on which a member gave a point up, and nobody holds it now."""

    prices: list[tuple[Name, Day, Quantity]]
    """The metering point, the day, and the price in millionths per kWh."""


def request_prices(call: Call, body: RequestApproval, payload: PriceChanges) -> Verdict:
    """Ask for other own prices on a member's settled days, in place of any earlier such request.

    Rejections: APPROVAL_NEEDLESS without partners, UNKNOWN_PARTY, RANGE_WRONG.
    """
    draft, member = call.draft, body.participant
    if not separates_duties(call.rules, draft):
        return Verdict.APPROVAL_NEEDLESS
    if draft.entry(account_key(member)) is None:
        return Verdict.UNKNOWN_PARTY
    if not all(is_date(item.first_day) and is_date(item.last_day) for item in payload.changes):
        return Verdict.RANGE_WRONG
    _close_request(draft, member)
    number = open_request(call, member, NO_BOOKING)
    draft.put(f"{PRICE_REQUEST}/{member}", PriceRequest(payload.changes, number))
    return Verdict.ACCEPTED


def get_price_request(state: StateReader, member: str) -> PriceRequest | None:
    """Return the subject of a member's latest request for prices, which may have lapsed."""
    return state.get(f"{PRICE_REQUEST}/{member}", PriceRequest)


def find_request(
    state: StateReader, member: str, changes: Sequence[PriceChange], time_s: int
) -> ApprovalRequest | None:
    """Return the request that covers all of these changes and is valid at a time, if any."""
    subject = get_price_request(state, member)
    if subject is None or not all(any(c.covers(item) for c in subject.changes) for item in changes):
        return None
    requests = get_requests(state, member).requests
    return next((r for r in requests if r.number == subject.number and time_s < r.expires_s), None)


def _close_request(draft: Draft, member: str) -> None:
    if subject := get_price_request(draft, member):
        stored = get_requests(draft, member)
        others = [item for item in stored.requests if item.number != subject.number]
        draft.put(requests_key(member), replace(stored, requests=others))
        draft.delete(f"{PRICE_REQUEST}/{member}")


class SettledPrices:
    """The own prices that bind a market's settled days, whoever holds the metering points."""

    def __init__(self, draft: Draft, market: str, settled_days: Sequence[str]) -> None:
        # An ended day is never settled again, and a traded one uses none of these prices.
        self.days = {
            day: midnight_s(day)
            for day in sorted(settled_days)
            if not (has_day_ended(draft, market, day) or draft.entry(day_prices_key(market, day)))
        }
        self._prices: _Prices = {}
        self._vacated_by: dict[tuple[str, str], str] = {}
        for key in draft.group(VACATED_PRICES):
            for point, day, price in draft.require(key, VacatedPrices).prices:
                self._prices[point, day] = price
                self._vacated_by[point, day] = owner_of(key)
        for key in draft.group(f"membership/{market}"):
            if (membership := draft.require(key, Membership)).prices:
                self._prices.update(self._list_prices(membership))

    def list_changes(self, membership: Membership) -> list[PriceChange]:
        """Return the changes that a membership would make, with consecutive days joined."""
        changes = []
        for (point, old, new), run in groupby(
            self._list_prices(membership),
            lambda item: (item[0][0], self._prices.get(item[0]), item[1]),
        ):
            if old != new:
                days = [day for (_, day), _ in run]
                changes.append(PriceChange(point, days[0], days[-1], old, new))
        return changes

    def is_allowed(self, claimed: DeferredContext, member: str, membership: Membership) -> bool:
        """Return whether a membership changes no price, or only as the partners have approved."""
        if not (changes := self.list_changes(membership)):
            return True
        draft = claimed.draft
        request = find_request(draft, member, changes, claimed.time_s)
        return bool(request and not count_missing_approvals(claimed.rules.genesis, draft, request))

    def record(self, draft: Draft, member: str, before: Membership, after: Membership) -> None:
        """Use up the approval of a new membership, and store the prices that it vacates."""
        if self.list_changes(after):
            _close_request(draft, member)
        held = dict(self._list_prices(after))
        self._prices.update(held)
        owners = {member, *(self._vacated_by.pop(key, member) for key in held)}
        vacated = [
            (*key, price)
            for key, price in self._list_prices(before)
            if price is not None and key not in held
        ]
        for owner in sorted(owners):
            key = f"{VACATED_PRICES}/{owner}"
            stored = draft.get(key, VacatedPrices) or VacatedPrices([])
            rows = [row for row in stored.prices if row[1] in self.days and row[:2] not in held]
            rows += vacated if owner == member else ()
            draft.put_or_delete(key, VacatedPrices(rows) if rows else None)
        self._vacated_by.update((row[:2], member) for row in vacated)

    def _list_prices(self, membership: Membership) -> list[tuple[tuple[str, str], int | None]]:
        """Return the price of each held point and day. Two ranks of a point give it twice."""
        return [
            ((get_identity(point), day), get_own_price(membership, point, time_s))
            for point in sorted({term.meter for term in membership.participations})
            for day, time_s in self.days.items()
            if holds(membership, point, time_s)
        ]


def open_settled_prices(claimed: DeferredContext, market: str) -> SettledPrices | None:
    """Return the binding own prices, which a barrier reads only once; None if none can bind."""
    draft, name = claimed.draft, f"settled-prices/{market}"
    if name not in claimed.cache and protects_settled_days(claimed.rules, draft, market):
        claimed.cache[name] = SettledPrices(draft, market, list_settled_days(draft, market))
    prices: SettledPrices | None = claimed.cache.get(name)
    return prices
