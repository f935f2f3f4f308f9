"""The common prices of shared days, which the validators decide from rules 9 on."""

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Name, Natural, PositiveQuantity, Quantity, Wire
from gridpact.ledger.rules.terms import Date, StateReader

AGREED_PRICES, PRICE_PROPOSALS = "agreed-prices", "price-proposals"
AGREED_PRICES_SINCE = 9
UNVOTED_PRICES = f"{AGREED_PRICES}/unvoted"
"""State key of prices that came without a vote after days were settled, and so reprice none."""
SETTLED_PRICES_SINCE = 10
"""First version of the rules in which only a vote changes the common prices of a settled day."""
QUARTERS = 96
"""Quarter hours on the clock of a day."""


class PriceStep(Wire, frozen=True):
    """A price without VAT from a day on."""

    first_day: Annotated[str, Meta(max_length=10)]
    """ISO date; empty for a single price without a date."""
    price_micro_per_kwh: Quantity


class PriceSet(Wire, frozen=True):
    """Four prices, each in chronological order. Only grid prices are 0 before their first day."""

    shared: Annotated[list[PriceStep], Meta(min_length=1)]
    delivered: Annotated[list[PriceStep], Meta(min_length=1)]
    grid_import: Annotated[list[PriceStep], Meta(min_length=1)]
    grid_export: Annotated[list[PriceStep], Meta(min_length=1)]

    def get_shared(self, day: str) -> tuple[int, int]:
        """Return the prices that consumers pay and producers get for shared energy on a day."""
        return (
            _get_price(self.shared, max(day, self.shared[0].first_day)),
            _get_price(self.delivered, max(day, self.delivered[0].first_day)),
        )

    def get_grid(self, day: str) -> tuple[int, int]:
        """Return the prices of energy from and to the grid on a day."""
        return _get_price(self.grid_import, day), _get_price(self.grid_export, day)


class TimeOfDayPrices(Wire, frozen=True):
    """Prices that replace the common ones at certain hours, from their first `shared` price on."""

    name: Name
    start: Annotated[int, Meta(ge=0, le=QUARTERS - 1)]
    end: Annotated[int, Meta(ge=0, le=QUARTERS)]
    """Local time in quarter hours, like `start`. If it is not later, the hours span midnight."""
    weekdays: Annotated[list[Annotated[int, Meta(ge=0, le=6)]], Meta(min_length=1, max_length=7)]
    """Monday is 0."""
    months: Annotated[list[Annotated[int, Meta(ge=1, le=12)]], Meta(min_length=1, max_length=12)]
    last_day: Date
    prices: PriceSet


class PriceTable(Wire, frozen=True):
    """All common prices of a community's shared days, past and future."""

    common: PriceSet
    time_of_day: Annotated[list[TimeOfDayPrices], Meta(max_length=8)]
    """The first one that applies is used."""


class ProposePrices(Wire, frozen=True):
    """Opens a proposal on the prices of shared days. The other fields are those of `Propose`."""

    changes: PriceTable
    effective_s: Natural
    expires_s: Natural
    reason: Annotated[str, Meta(max_length=200)]


class PriceProposal(Wire, frozen=True):
    """The prices of the proposal with this number."""

    number: PositiveQuantity
    changes: PriceTable
    replaced: PriceTable | None
    """The agreed prices when the proposal was made; None unless they held for settled days."""


class PriceProposals(Wire, frozen=True):
    """The prices of the open and the recent proposals."""

    proposals: list[PriceProposal]


def get_agreed_prices(state: StateReader) -> PriceTable | None:
    """Return the agreed prices, or None if none have been recorded yet."""
    return get_binding_prices(state) or state.get(UNVOTED_PRICES, PriceTable)


def get_binding_prices(state: StateReader) -> PriceTable | None:
    """Return the agreed prices if they also hold for days that are settled, or else None."""
    return state.get(AGREED_PRICES, PriceTable)


def list_price_proposals(state: StateReader) -> list[PriceProposal]:
    """Return the prices of the open and the recent proposals, oldest first."""
    stored = state.get(PRICE_PROPOSALS, PriceProposals)
    return [] if stored is None else stored.proposals


def find_price_proposal(state: StateReader, number: int) -> PriceProposal | None:
    """Return the prices of a proposal, or None if it has none."""
    return next((item for item in list_price_proposals(state) if item.number == number), None)


def _get_price(steps: list[PriceStep], day: str) -> int:
    return next((step.price_micro_per_kwh for step in reversed(steps) if step.first_day <= day), 0)
