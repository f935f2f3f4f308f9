"""Changing the terms of a running market from a future day."""

from __future__ import annotations

from datetime import date, timedelta
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.office import MARKET, Task
from gridpact.community.trading.terms import change_terms, format_terms
from gridpact.core.errors import InputError, Problem
from gridpact.energy.tables.calendar import midnight_s
from gridpact.ledger.rules.terms_changes import SetTerms
from gridpact.ledger.rules.timetable import Schedule, schedule_key
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.community.office import Office


def find_first_unopened_day(office: Office) -> date:
    """Return the first day whose terms can still change, because nobody has traded under them."""
    schedule = office.value(schedule_key(MARKET), Schedule)
    if schedule is None or not schedule.last_day:
        return date.fromisoformat(office.terms.terms[0].first_day)
    return date.fromisoformat(schedule.last_day) + timedelta(days=1)


def plan_terms(office: Office, changes: Mapping[str, str], first_day: date | None) -> list[Task]:
    """Return the transactions that change terms from a day, by default the earliest possible.

    Later terms that are already on the ledger keep the values that they change themselves.

    Raises:
        InputError: the day has already opened, or a value is wrong.
    """
    earliest = find_first_unopened_day(office)
    day = first_day or earliest
    if day < earliest:
        text = f"{day} has already opened or precedes the market; choose {earliest} or a later day"
        raise InputError([Problem("--from", text)])
    start_s = midnight_s(day, office.settings.zone)
    before = office.terms.at(start_s)
    later = [terms for terms in office.terms.terms if terms.start_s > start_s]
    max_price = office.settings.general_profile.max_price
    tasks = []
    # The ledger drops all terms from the day of new ones, so the later ones are sent again.
    for terms in (replace(before, first_day=day.isoformat(), start_s=start_s), *later):
        old, own = format_terms(before), format_terms(terms)
        changes = {key: text for key, text in changes.items() if own.get(key) == old.get(key)}
        body = SetTerms(change_terms(terms, changes, office.market, max_price), 0)
        tasks.append(Task(Kind.MARKET_TERMS, body, None, f"terms from {terms.first_day}"))
    return tasks
