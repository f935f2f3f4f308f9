"""Members' carbon allowances, emissions and fines, as commands and pages show them."""

from dataclasses import dataclass
from datetime import date, datetime, timedelta
from typing import TYPE_CHECKING, Literal, NamedTuple, cast

from gridpact.core.text.times import zone_of
from gridpact.core.text.translation import Message
from gridpact.core.units import floor_divide
from gridpact.ledger.allowances.counts import (
    Counter,
    compute_fine_nano,
    list_days,
)
from gridpact.ledger.allowances.keys import (
    NOTHING_HELD,
    REGISTER,
    holding_key,
    is_bound,
    statement_key,
)
from gridpact.ledger.allowances.plan import find_latest_cycle, get_plan, list_cycles
from gridpact.ledger.allowances.records import get_record
from gridpact.ledger.allowances.restatement import NO_STATEMENT, read_result
from gridpact.ledger.allowances.terms import SCHEME, UNIT_UG
from gridpact.ledger.allowances.types import AllowanceHolding, AllowanceStatement, Cycle, CycleState
from gridpact.ledger.goods.books import trades_key
from gridpact.ledger.goods.types import GoodsTrades
from gridpact.ledger.policy.allowances import AllowanceTerms
from gridpact.ledger.rules.terms import get_terms
from gridpact.operations.goods import WantedOrder, read_standing_orders

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.operations.view import LedgerView

State = Literal["counting", "trading", "closed"]
_STATES: dict[CycleState, State] = {
    CycleState.OPEN: "counting",
    CycleState.VERIFIED: "trading",
    CycleState.CLOSED: "closed",
}


class TermsFrom(NamedTuple):
    """Terms with their first day."""

    first_day: date
    terms: AllowanceTerms


@dataclass(frozen=True, slots=True)
class CycleSummary:
    """The public facts of a cycle."""

    number: int
    first_day: date
    last_day: date
    state: State
    counted_day: date | None
    """Last day that has been counted; None before the first."""
    closes: datetime | None
    """End of the trading window, once it has begun."""
    terms: AllowanceTerms


@dataclass(frozen=True, slots=True)
class SchemeSummary:
    """A community's scheme."""

    terms: list[TermsFrom]
    """The terms of the unclosed cycle and all later ones; after the scheme's end, the last."""
    cycles: list[CycleSummary]
    """The cycles that the ledger keeps, the latest first."""
    price_micro: int | None
    """Price per gram of the latest trades; None before the first."""

    @property
    def current(self) -> CycleSummary | None:
        """The cycle that has not closed, if there is one."""
        return next((cycle for cycle in self.cycles[:1] if cycle.state != "closed"), None)

    @property
    def is_running(self) -> bool:
        """Whether a cycle has still to close."""
        return self.current is not None or bool(self.terms[-1].terms.cycle_months)


@dataclass(frozen=True, slots=True)
class Position:
    """A member's figures in one cycle, after corrections. Masses are in grams of CO2."""

    cycle: CycleSummary
    allocated_g: int
    carried_g: int
    """Allowances kept from the cycle before."""
    bought_g: int
    """Allowances bought or received."""
    sold_g: int
    """Allowances sold, given away or cancelled."""
    emitted_g: int
    paid_nano: int
    """Purchases less sales."""
    fine_nano: int
    """The fine that was charged, or that would be if the cycle closed now."""
    refunded_nano: int = 0
    share_nano: int = 0
    """The member's share of the others' fines."""
    banked_g: int = 0

    @property
    def allowances_g(self) -> int:
        """All allowances that the member has for the cycle."""
        return self.allocated_g + self.carried_g + self.bought_g - self.sold_g

    @property
    def surplus_g(self) -> int:
        """Allowances less emissions; negative for a shortfall."""
        return self.allowances_g - self.emitted_g

    @property
    def cost_nano(self) -> int:
        """The member's net cost before VAT; negative if it gains."""
        return self.paid_nano + self.fine_nano - self.refunded_nano - self.share_nano


def has_allowances(view: LedgerView) -> bool:
    """Return whether the community has chosen a scheme, even if that has ended."""
    return bool(get_plan(view).history)


def summarize_scheme(view: LedgerView) -> SchemeSummary | None:
    """Return the community's scheme, or None if it has never had one."""
    plan, market_terms = get_plan(view), get_terms(view, view.genesis.markets[0].market, 0)
    if not plan.history or market_terms is None:
        return None
    closes = datetime.fromtimestamp(plan.due_s, zone_of(market_terms.time_zone))

    def summarize(number: int, cycle: Cycle) -> CycleSummary:
        counted_day = cycle.last_day if cycle.state == CycleState.CLOSED else plan.counted_day
        return CycleSummary(
            number,
            date.fromisoformat(cycle.first_day),
            date.fromisoformat(cycle.last_day),
            _STATES[cycle.state],
            date.fromisoformat(counted_day) if counted_day >= cycle.first_day else None,
            closes if cycle.state == CycleState.VERIFIED else None,
            cast("AllowanceTerms", plan.find_terms(cycle.first_day)),
        )

    cycles = [summarize(*item) for item in list_cycles(view)]
    terms = [TermsFrom(date.fromisoformat(item.first_day), item.terms) for item in plan.history]
    if cycles:
        latest = cycles[0]
        since = latest.last_day + timedelta(1) if latest.state == "closed" else latest.first_day
        del terms[: sum(item.first_day <= since for item in terms) - 1]
    trades = view.get(trades_key(REGISTER, SCHEME), GoodsTrades)
    return SchemeSummary(terms, cycles, trades.price_micro if trades else None)


def read_position(view: LedgerView, cycle: CycleSummary, member: str) -> Position | None:
    """Return a member's figures in a cycle, or None if it has no part in it."""
    if cycle.state == "closed":
        return _read_closed_position(view, cycle, member)
    if (holding := view.get(holding_key(member, SCHEME), AllowanceHolding)) is None:
        return None
    # Certificates that were retired since the last step lower the emissions at the next one.
    counter = Counter(view, view.genesis.markets[0], cycle.terms)
    days = list_days(str(cycle.first_day), get_plan(view).counted_day)
    emitted_g = floor_divide(counter.count_days(member, days).emitted_ug, UNIT_UG)
    missing_g = max(0, emitted_g - holding.flows.held - holding.flows.surrendered)
    fine_nano = compute_fine_nano(cycle.terms, missing_g)
    flows = holding.flows
    masses_g = flows.allocated, flows.carried, flows.received, flows.sent + flows.cancelled
    return Position(cycle, *masses_g, emitted_g, holding.paid_nano, fine_nano)


def list_positions(view: LedgerView, scheme: SchemeSummary, member: str) -> list[Position]:
    """Return a member's figures in all cycles that the ledger keeps, the latest first."""
    positions = (read_position(view, cycle, member) for cycle in scheme.cycles)
    return [position for position in positions if position]


def read_order(view: LedgerView, member: str) -> WantedOrder | None:
    """Return the unfilled part of a member's standing order, or None."""
    return read_standing_orders(view, member, REGISTER).get(SCHEME)


def list_allowance_obstacles(view: LedgerView, member: str) -> Iterator[Message]:
    """Yield the reason why allowances keep a member's account open, if they do."""
    latest = find_latest_cycle(view)
    if latest and is_bound(view.get(holding_key(member, SCHEME), AllowanceHolding) or NOTHING_HELD):
        yield Message(
            "The member has carbon allowances of the cycle that ends on {day}. Wait until that "
            "cycle has closed and has been invoiced.",
            day=date.fromisoformat(latest.cycle.last_day),
        )


def _read_closed_position(view: LedgerView, cycle: CycleSummary, member: str) -> Position | None:
    """Return the figures of a closed cycle, with all corrections since the close."""
    statement = view.get(statement_key(member, SCHEME, cycle.number), AllowanceStatement)
    result = get_record(view, member, cycle.number).result
    if result is None or (statement is None and result == read_result(NO_STATEMENT)):
        return None
    fine_nano = max(result.fine_nano, statement.fine_nano if statement else 0)
    return Position(
        cycle,
        allocated_g=result.allocated,
        carried_g=result.carried,
        bought_g=result.received,
        sold_g=result.sent,
        emitted_g=result.emitted,
        paid_nano=result.paid_nano,
        fine_nano=fine_nano,
        refunded_nano=fine_nano - result.fine_nano,
        share_nano=result.share_nano,
        banked_g=result.banked,
    )
