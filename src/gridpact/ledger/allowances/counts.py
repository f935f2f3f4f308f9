"""Members' allocations and emissions in a real market, counted from their carbon statements.

Both accrue by the day, so a member that joins or leaves within a cycle has its own days only.
"""

from collections.abc import Iterable
from datetime import date
from typing import NamedTuple

from msgspec.structs import replace

from gridpact.core.codec import plus
from gridpact.core.model import CarbonStatement
from gridpact.core.model.certificates import DailyUse
from gridpact.core.units import NANO_PER_MICRO, WH_PER_KWH, ceil_divide, floor_divide
from gridpact.ledger.allowances.keys import cycle_key, holding_key, holding_of
from gridpact.ledger.allowances.plan import NumberedCycle, add_days, get_plan
from gridpact.ledger.allowances.records import get_corrections
from gridpact.ledger.allowances.terms import SCHEME, UNIT_UG, DayCount
from gridpact.ledger.allowances.types import UNITS_MAX, Cycle, CycleState, Duty
from gridpact.ledger.carbon.days import get_highest_mg_per_kwh
from gridpact.ledger.certificates.keys import use_key
from gridpact.ledger.days.memberships import takes_part
from gridpact.ledger.kernel import Draft
from gridpact.ledger.policy.allowances import AllowanceTerms
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import carbon_key
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.settlement.carbon import contractual_of_day_ug

DAY_MAX_G = 10**9
"""Cap on a member's allocation and emissions of one day, so that no reading overflows a sum."""


class Count(NamedTuple):
    """A member's allocation and emissions on the days on which it took part."""

    days: int = 0
    allocated: int = 0
    emitted_ug: int = 0

    def to_record(self) -> DayCount | None:
        """Return the count of one day as it is stored."""
        return DayCount(self.allocated, self.emitted_ug) if self.days else None


class Counter(NamedTuple):
    """Counts members' days under the terms of one cycle."""

    state: StateReader
    market: Market
    terms: AllowanceTerms

    def count_day(self, member: str, day: str, imports_wh: dict[str, int | None]) -> Count:
        """Count one day; `imports_wh` has the member's corrected imports by day."""
        statement = self.state.get(carbon_key(member, day), CarbonStatement)
        if statement is None or (import_wh := imports_wh.get(day, statement.load_wh)) is None:
            return Count()
        emitted_ug, known_wh = statement.load_ug, statement.load_wh
        if self.terms.is_market_based:
            use = self.state.get(use_key(member, day), DailyUse)
            emitted_ug = contractual_of_day_ug(statement, use)
            known_wh = sum(use.used_wh) if use else known_wh  # It may be corrected already.
        # Power flows are not checked, but no mix is dirtier than its dirtiest source.
        highest_ug = import_wh * get_highest_mg_per_kwh(self.state, self.market, day)
        # Carbon is not traced again after a correction, so the day keeps its mean intensity.
        if known_wh:
            emitted_ug = min(highest_ug, floor_divide(emitted_ug * import_wh, known_wh))
        else:
            emitted_ug = highest_ug
        allocated = self.terms.per_day_g + ceil_divide(self.terms.per_kwh_g * import_wh, WH_PER_KWH)
        return Count(1, min(allocated, DAY_MAX_G), min(emitted_ug, DAY_MAX_G * UNIT_UG))

    def count_days(self, member: str, days: Iterable[str]) -> Count:
        """Add up a member's days, and round its emissions down to whole allowances."""
        imports_wh = read_corrected_imports(self.state, member)
        counts = [self.count_day(member, day, imports_wh) for day in days]
        total = Count(*map(sum, zip(*counts, strict=True)))
        return total._replace(emitted_ug=total.emitted_ug - total.emitted_ug % UNIT_UG)


def read_corrected_imports(state: StateReader, member: str) -> dict[str, int | None]:
    """Return a member's corrected imports by day; None for a day on which it did not take part."""
    return {item.day: item.import_wh for item in get_corrections(state, member).days}


def stays_after(state: StateReader, market: str, member: str, cycle: Cycle) -> bool:
    """Return whether the scheme and a membership both go on after a cycle."""
    day = add_days(cycle.last_day, 1)
    return get_plan(state).find_terms(day) is not None and takes_part(state, market, member, day)


def list_days(first_day: str, last_day: str) -> list[str]:
    """Return the days of a closed range; empty if it ends before it begins."""
    count = (date.fromisoformat(last_day) - date.fromisoformat(first_day)).days + 1
    return [add_days(first_day, number) for number in range(count)]


def compute_fine_nano(terms: AllowanceTerms, missing: int) -> int:
    """Return the fine for a member's missing allowances."""
    return min(missing * terms.fine_micro * NANO_PER_MICRO, terms.fine_cap_nano)


def update_holdings(
    draft: Draft, counter: Counter, current: NumberedCycle, members: Iterable[str]
) -> None:
    """Bring members' holdings and the cycle's totals in line with all days counted so far.

    Earlier days are counted again, because corrections and retired certificates change them.
    """
    number, cycle = current
    days = list_days(cycle.first_day, get_plan(draft).counted_day)
    is_verified = cycle.state == CycleState.VERIFIED
    for member in members:
        count, holding = counter.count_days(member, days), holding_of(draft, member, SCHEME)
        if not count.days and draft.entry(holding_key(member, SCHEME)) is None:
            continue
        # A smaller allocation cannot take back allowances that are sold or on offer.
        change = max(count.allocated - holding.flows.allocated, holding.locked - holding.flows.held)
        change = min(change, UNITS_MAX - cycle.flows.held)
        obliged = int(count.days > 0)
        due = floor_divide(count.emitted_ug, UNIT_UG) if is_verified else 0
        duty = Duty(obliged, int(is_verified), count.emitted_ug, 0, 0, due)
        flows = plus(holding.flows, allocated=change, held=change)
        draft.put(holding_key(member, SCHEME), replace(holding, flows=flows, duty=duty))
        cycle = replace(
            cycle,
            members=cycle.members + obliged - holding.duty.obliged,
            flows=plus(cycle.flows, allocated=change, held=change),
        )
    draft.put(cycle_key(SCHEME, number), cycle)
