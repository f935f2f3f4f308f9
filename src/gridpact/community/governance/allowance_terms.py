"""The terms of a community's carbon allowances, as people write and read them."""

import re
from collections.abc import Iterator, Mapping
from decimal import Decimal
from typing import Any, NamedTuple

from msgspec.structs import replace

from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.ledger.allowances.plan import find_terms_problem, get_plan
from gridpact.ledger.allowances.terms import AUTOMATIC_SINCE
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.policy.allowances import (
    FINE_CAP_MAX_NANO,
    FINE_MAX_MICRO,
    PER_DAY_MAX_G,
    PER_KWH_MAX_G,
    TRADING_DAYS_MAX,
    AllowanceTerms,
)
from gridpact.ledger.rules.interfaces import rules_version
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.terms import StateReader
from gridpact.operations.view import LedgerView

DEFAULT_TERMS = AllowanceTerms(
    cycle_months=1,
    per_day_g=0,
    per_kwh_g=0,
    is_market_based=1,
    fine_micro=100,
    fine_cap_nano=100 * NANO_PER_CURRENCY,
    shares_fines=0,
    trading_days=3,
)


class _Number(NamedTuple):
    """A numeric term, which the ledger stores as its value times `scale`."""

    field: str
    scale: int
    decimals: int
    """Three decimals are never allowed, because 1.250 can also mean 1250."""
    lowest: int
    highest: int

    def parse(self, text: str) -> int | None:
        fraction = rf"([.,][0-9]{{1,{self.decimals}}})?" if self.decimals else ""
        if not re.fullmatch(f"[0-9]{{1,9}}{fraction}", text):
            return None
        value = int(Decimal(text.replace(",", ".")) * self.scale)
        return value if self.lowest <= value <= self.highest else None

    def format(self, value: int) -> str:
        return f"{(Decimal(value) / self.scale).normalize():f}"


_NUMBERS = {
    "per_day": _Number("per_day_g", 1000, 2, 0, PER_DAY_MAX_G),
    "per_kwh": _Number("per_kwh_g", 1, 0, 0, PER_KWH_MAX_G),
    "fine": _Number("fine_micro", 10, 1, 1, FINE_MAX_MICRO),
    "fine_max": _Number(
        "fine_cap_nano", NANO_PER_CURRENCY, 0, NANO_PER_CURRENCY, FINE_CAP_MAX_NANO
    ),
    "trading_days": _Number("trading_days", 1, 0, 1, TRADING_DAYS_MAX),
}
_CHOICES = {
    "cycle": ("cycle_months", {"month": 1, "quarter": 3, "off": 0}),
    "emissions": ("is_market_based", {"market": 1, "location": 0}),
    "policy": ("shares_fines", {"trading": 0, "personal": 1}),
}
KEYS = (*_NUMBERS, *_CHOICES)


def get_latest_terms(state: StateReader) -> AllowanceTerms:
    """Return the terms that were decided last, or else the defaults."""
    history = get_plan(state).history
    return history[-1].terms if history else DEFAULT_TERMS


def change_allowance_terms(terms: AllowanceTerms, values: Mapping[str, str]) -> AllowanceTerms:
    """Return terms with new values by the names in `KEYS`; raise InputError if one is wrong."""
    changes: dict[str, Any] = {}
    problems = []
    for key, text in values.items():
        if (number := _NUMBERS.get(key)) is not None:
            changes[number.field] = number.parse(text)
            if changes[number.field] is None:
                message = Message(
                    "Enter a number from {lowest} to {highest}, in steps of {step}.",
                    lowest=Decimal(number.format(number.lowest)),
                    highest=Decimal(number.format(number.highest)),
                    step=Decimal(1).scaleb(-number.decimals),
                )
                problems.append(Problem(key, message))
        elif key in _CHOICES:
            field, options = _CHOICES[key]
            changes[field] = options.get(text)
            if text not in options:
                problems.append(Problem(key, f"{text!r} is not one of: {', '.join(options)}"))
        else:
            hint = f"{closest(key, KEYS)}; allowed: {', '.join(KEYS)}"
            problems.append(Problem(key, f"is not a term of allowances{hint}"))
    if not terms.cycle_months and "cycle" not in values:
        problems.append(Problem("cycle", "is off; add cycle=month or cycle=quarter"))
    if problems:
        raise InputError(problems)
    return replace(terms, **changes)


def build_allowance_terms(view: LedgerView, values: Mapping[str, str]) -> AllowanceTerms:
    """Return the latest terms with new values; raise InputError if the ledger cannot take them."""
    version = rules_version(rules_of(view.genesis), view)
    # A single validator's ledger is raised when the office writes to it.
    if version < AUTOMATIC_SINCE and len(get_seats(view.genesis, view).active) > 1:
        text = f"need rules version {AUTOMATIC_SINCE}; first propose --rules {version + 1}"
        raise InputError([Problem("allowances", text)])
    terms = change_allowance_terms(get_latest_terms(view), values)
    if text := find_terms_problem(view.genesis, view, terms):
        raise InputError([Problem("allowances", text)])
    return terms


def format_allowance_terms(terms: AllowanceTerms) -> dict[str, str]:
    """Return all terms as `change_allowance_terms` reads them."""
    texts = {key: number.format(getattr(terms, number.field)) for key, number in _NUMBERS.items()}
    for key, (field, options) in _CHOICES.items():
        texts[key] = next(text for text, value in options.items() if value == getattr(terms, field))
    return texts


def describe_allowance_terms(terms: AllowanceTerms, currency: str) -> Iterator[Message]:
    """Describe all terms in sentences, for voters and members."""
    if not terms.cycle_months:
        yield Message("Carbon allowances end with the cycle that has begun.")
        return
    if terms.per_day_g:
        yield Message(
            "Each member gets allowances for {mass} kg of CO2 per day.",
            mass=Decimal(_NUMBERS["per_day"].format(terms.per_day_g)),
        )
    if terms.per_kwh_g:
        yield Message(
            "Each member gets allowances for {mass} g of CO2 per kWh that it takes from the grid "
            "or from neighbours.",
            mass=terms.per_kwh_g,
        )
    if terms.is_market_based:
        yield Message("Emissions are market-based: green energy that a member buys has none.")
    else:
        yield Message("Emissions are traced: they follow the physical flow of power.")
    if terms.cycle_months == 1:
        yield Message("A cycle is a calendar month.")
    else:
        yield Message("A cycle is a calendar quarter.")
    yield Message(
        "Once all its days are final, members can trade for {count} day.",
        "Once all its days are final, members can trade for {count} days.",
        count=terms.trading_days,
    )
    yield Message(
        "Emissions without allowances then cost {fine} cents per kg, and at most {cap} per member "
        "and cycle.",
        fine=Decimal(_NUMBERS["fine"].format(terms.fine_micro)),
        cap=Money(terms.fine_cap_nano, currency),
    )
    if terms.shares_fines:
        yield Message("Unused allowances lapse, and their holders share the fines.")
    else:
        yield Message(
            "Members keep unused allowances, up to the cycle's allocation. The community gets the "
            "fines."
        )
