"""The progress of the latest days' readings, from their entry to the day's last step."""

from datetime import date, timedelta
from typing import Literal, NamedTuple

from gridpact.core.model import Phase
from gridpact.ledger.days.trading import day_prices_key
from gridpact.ledger.days.types import day_key
from gridpact.ledger.kernel.key_parts import parse_last_part
from gridpact.ledger.oversight.confirmations import may_confirm
from gridpact.ledger.rules.archived_days import is_day_archived
from gridpact.ledger.rules.terms import ReadingSource, get_terms_on, is_date
from gridpact.ledger.rules.timetable import list_plans
from gridpact.ledger.rules.witness import get_witness
from gridpact.operations.view import StoreView

SHOWN_DAYS = 7
DayState = Literal["waiting", "partial", "recorded", "closed"]
"""A closed day is final in a market, and settled in a community that shares by a key."""


class ReadingDays(NamedTuple):
    """The latest days with their readings."""

    days: dict[date, DayState]
    """Consecutive days that end with the first one after `latest`, but not after today."""
    latest: date | None
    """The latest day whose readings are on the ledger."""
    is_from_meters: bool
    """Whether the meters send their readings, as opposed to the office importing them."""
    has_timetable: bool
    """Whether days become final by a market's timetable."""
    witness: str
    """The validator that is named to confirm the readings; empty if the office acts alone."""
    may_confirm: bool


def read_reading_days(view: StoreView, today: date) -> ReadingDays:
    """Return the state of the latest days. It says nothing about any single member."""
    market = view.genesis.markets[0]
    imported = set(map(parse_last_part, view.keys("energy/")))
    states: dict[str, DayState] = dict.fromkeys(imported, "recorded")
    for prefix in (day_key(market.market, ""), day_prices_key(market.market, "")):
        states |= dict.fromkeys(view.list_names(prefix), "closed")
    for plan in list_plans(view, market):  # These days are not final, whatever else they have.
        day, metered = plan.day.day, plan.day.count(Phase.METERED)
        is_recorded = metered == plan.day.slots or day in imported
        states[day] = "recorded" if is_recorded else "partial" if metered else "waiting"
    entered = [day for day, state in states.items() if state in {"recorded", "closed"}]
    latest = max(map(date.fromisoformat, filter(is_date, entered)), default=None)
    last = latest + timedelta(days=1) if latest and latest < today else today
    days: dict[date, DayState] = {}
    for back in reversed(range(SHOWN_DAYS)):
        name = str(shown := last - timedelta(days=back))
        state = "closed" if is_day_archived(view, market.market, name) else states.get(name)
        # Days before the community's first one are not waiting for anything.
        if state or days or not back:
            days[shown] = state or "waiting"
    terms = get_terms_on(view, market.market, str(last))
    has_timetable = terms is not None and terms.timetable is not None
    is_from_meters = terms is not None and has_timetable and terms.readings is ReadingSource.DEVICES
    witness = get_witness(view)
    is_able = bool(witness) and may_confirm(view.genesis, view)
    return ReadingDays(days, latest, is_from_meters, has_timetable, witness, is_able)
