"""Changing the terms of a running market from a future day."""

from datetime import date, timedelta
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.trading.terms import EXTENSION_KEYS, change_terms, format_terms
from gridpact.core.errors import InputError, Problem
from gridpact.energy.tables.calendar import midnight_s, parse_zone
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.rules.interfaces import rules_version
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.terms import (
    EXTENSION_SINCE,
    SCARCITY_SINCE,
    MarketTerms,
    TermsHistory,
    only_shares,
    terms_key,
)
from gridpact.ledger.rules.timetable import Schedule, schedule_key
from gridpact.operations.view import LedgerView

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.community.office import Office
    from gridpact.ledger.rules.genesis import Market


def require_market(view: LedgerView) -> None:
    """Raise InputError on the ledger of a community whose members do not trade."""
    if only_shares(view, view.genesis.markets[0].market):
        text = "this community has no market; see `gridpact validator proposal new --help`"
        raise InputError([Problem("terms", text)])


def find_changeable_day(view: LedgerView, market: Market) -> date:
    """Return the first day whose terms can still change, because nobody has traded under them.

    Raises:
        InputError: members do not trade.
    """
    require_market(view)
    schedule = view.get(schedule_key(market.market), Schedule)
    if schedule is None or not schedule.last_day:
        return date.fromisoformat(_get_history(view, market).terms[0].first_day)
    return date.fromisoformat(schedule.last_day) + timedelta(days=1)


def find_first_unopened_day(office: Office) -> date:
    """Return the first day that has not opened for trading, so that its terms can still change."""
    return find_changeable_day(office.view, office.market)


def revise_terms(
    view: LedgerView,
    market: Market,
    changes: Mapping[str, str],
    first_day: date | None,
    max_price_cents: float,
) -> list[MarketTerms]:
    """Return all terms from a day on, by default the earliest possible, with changed values.

    Later terms that are already on the ledger keep the values that they change themselves.

    Raises:
        InputError: the day has already opened, or a value is wrong.
    """
    earliest, history = find_changeable_day(view, market), _get_history(view, market)
    day = first_day or earliest
    if day < earliest:
        text = f"{day} has already opened or precedes the market; choose {earliest} or a later day"
        raise InputError([Problem("--from", text)])
    start_s = midnight_s(day, parse_zone(history.terms[0].time_zone))
    before = history.at(start_s)
    later = [terms for terms in history.terms if terms.start_s > start_s]
    extending = ", ".join(key for key in EXTENSION_KEYS if key in changes)
    revised = []
    # The ledger drops all terms from the day of new ones, so the later ones are sent again.
    for terms in (replace(before, first_day=day.isoformat(), start_s=start_s), *later):
        old, own = format_terms(before), format_terms(terms)
        changes = {key: text for key, text in changes.items() if own.get(key) == old.get(key)}
        revised.append(change_terms(terms, changes, market, max_price_cents))
    if revised[0].follows_scarcity and not before.follows_scarcity:
        _require_rules(view, SCARCITY_SINCE, "quotes=scarcity")
    if revised[0].is_extended:
        _require_rules(view, EXTENSION_SINCE, extending)
    return revised


def _require_rules(view: LedgerView, version: int, term: str) -> None:
    """Raise InputError if a partner's software may not understand a term."""
    if _has_partners(view) and rules_version(rules_of(view.genesis), view) < version:
        text = f"needs version {version} of the rules; propose to upgrade them first"
        raise InputError([Problem(term, text)])


def _has_partners(view: LedgerView) -> bool:
    return len(get_seats(view.genesis, view).active) > 1


def _get_history(view: LedgerView, market: Market) -> TermsHistory:
    return view.get(terms_key(market.market), TermsHistory) or TermsHistory(view.genesis.terms)
