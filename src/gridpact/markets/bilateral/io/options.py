"""The options with which a contract file is settled, shared by the command and by Python."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import tzinfo
from decimal import Decimal
from numbers import Integral, Real

from msgspec.structs import replace

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import SlotTariff
from gridpact.core.units import MICRO_PER_CURRENCY, SECONDS_PER_MINUTE
from gridpact.energy.tables.calendar import parse_zone
from gridpact.markets.bilateral.io.lengths import LONGEST_S, OPTION
from gridpact.markets.bilateral.io.settings import SPLITS
from gridpact.markets.bilateral.rules import DEFAULT_RULES, PAPER_RULES, PRICE_MAX, BilateralRules

RULES = {"ours": DEFAULT_RULES, "paper": PAPER_RULES}


@dataclass(frozen=True, slots=True)
class FileOptions:
    """Validated options for settling a contract file."""

    tariff: SlotTariff
    rules: BilateralRules
    length_s: int | None
    """Length of each contract, or None to infer it from the starts."""
    zone: tzinfo
    """Time zone of the days, and of times without an offset."""


def parse_options(
    *,
    retail: float,
    feed_in: float,
    network_fee: float,
    split: str,
    penalties: str,
    contract_minutes: int | None,
    time_zone: str,
) -> FileOptions:
    """Validate the options, whose prices are in currency per kWh.

    Raises:
        InputError: all problems, by the names of the command's options.
    """
    problems = _check_prices(retail, feed_in, network_fee)
    for option, value, names in (("--split", split, SPLITS), ("--penalties", penalties, RULES)):
        if value not in list(names):  # A caller's value may have no hash.
            problems.append(Problem(option, f"{value!r} is not one of: {', '.join(names)}"))
    problems += _check_minutes(contract_minutes)
    try:
        zone = parse_zone(str(time_zone))
    except ValueError as error:
        raise InputError([*problems, Problem("--time-zone", str(error))]) from error
    if problems:
        raise InputError(problems)
    return FileOptions(
        SlotTariff(_to_micro(retail), _to_micro(feed_in), _to_micro(network_fee), "file", ""),
        replace(RULES[penalties], split=SPLITS[split]),
        None if contract_minutes is None else int(contract_minutes) * SECONDS_PER_MINUTE,
        zone,
    )


def _check_prices(retail: float, feed_in: float, network_fee: float) -> list[Problem]:
    """Check that each tariff is a price, and that together they leave room for a contract."""
    prices = {"--retail": retail, "--feed-in": feed_in, "--network-fee": network_fee}
    problems = [
        Problem(option, f"{price!r} is not a price; give a number from 0 to {PRICE_MAX:g} per kWh")
        for option, price in prices.items()
        if not _is_price(price)
    ]
    if problems:
        return problems
    retail, feed_in, network_fee = map(float, prices.values())
    reason = f"is not below --retail {retail:g}, so no price benefits both sides"
    # Compare integers, because 0.7 + 0.1 is below 0.8 in floating point.
    if _to_micro(feed_in) >= _to_micro(retail):
        return [Problem("--feed-in", f"{feed_in:g} {reason}; are the two swapped?")]
    if _to_micro(feed_in) + _to_micro(network_fee) >= _to_micro(retail):
        message = f"{network_fee:g} plus the feed-in tariff {reason}; lower one of them"
        return [Problem("--network-fee", message)]
    return []


def _is_price(value: object) -> bool:
    if isinstance(value, bool) or not isinstance(value, Real | Decimal):
        return False
    return 0 <= float(value) <= PRICE_MAX


def _check_minutes(minutes: object) -> list[Problem]:
    longest = LONGEST_S // SECONDS_PER_MINUTE
    is_integer = isinstance(minutes, Integral) and not isinstance(minutes, bool)
    if minutes is None or (is_integer and minutes in range(1, longest + 1)):
        return []
    return [Problem(OPTION, f"{minutes!r} is not allowed; give an integer from 1 to {longest}")]


def _to_micro(price: float) -> int:
    """Return a price in micro-currency per kWh."""
    return round(float(price) * MICRO_PER_CURRENCY)
