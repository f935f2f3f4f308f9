"""The options with which a contract file is settled, shared by the command and by Python."""

from collections.abc import Callable
from dataclasses import dataclass
from decimal import Decimal
from numbers import Integral, Real

from msgspec.structs import replace

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import SlotTariff
from gridpact.core.units import MICRO_PER_CURRENCY, SECONDS_PER_MINUTE
from gridpact.energy.tables.column_values import choose_zone
from gridpact.ledger.rules.genesis import HOUSEHOLD_SCORING, PAPER_SCORING
from gridpact.ledger.rules.interfaces import RULES_VERSION, SIMULATION_RULES
from gridpact.ledger.settlement.scores import ScoreRules
from gridpact.markets.bilateral.io.contracts import LONGEST_S
from gridpact.markets.bilateral.io.settings import SPLITS
from gridpact.markets.bilateral.rules import COMMUNITY_RULES, PAPER_RULES, PRICE_MAX, BilateralRules

RULES = {"ours": COMMUNITY_RULES, "paper": PAPER_RULES}
_SCORING = {"ours": HOUSEHOLD_SCORING, "paper": PAPER_SCORING}
_VERSIONS = {"ours": RULES_VERSION, "paper": SIMULATION_RULES}


@dataclass(frozen=True, slots=True)
class FileOptions:
    """Validated options for settling a contract file."""

    tariff: SlotTariff
    rules: BilateralRules
    scoring: ScoreRules
    version: int
    """Version of the ledger's rules that the penalties follow."""
    length_s: int | None
    """Length of each contract, or None to infer it from the starts."""
    time_zone: str | None
    """Time zone of the days, and of times without an offset; None for the frames' own."""
    spell: Callable[[str], str]
    """Gives an option's name for messages, from its name in Python."""


def parse_options(
    spell: Callable[[str], str],
    *,
    retail: float,
    feed_in: float,
    network_fee: float,
    split: str,
    penalties: str,
    contract_minutes: int | None,
    time_zone: str | None,
) -> FileOptions:
    """Validate the options, whose prices are in currency per kWh.

    Raises:
        InputError: all problems, by the names that `spell` gives the options.
    """
    problems = _check_prices(retail, feed_in, network_fee, spell)
    for option, value, names in (("split", split, SPLITS), ("penalties", penalties, RULES)):
        if value not in list(names):  # A caller's value may have no hash.
            problems.append(Problem(spell(option), f"{value!r} is not one of: {', '.join(names)}"))
    problems += _check_minutes(contract_minutes, spell("contract_minutes"))
    try:
        choose_zone(spell("time_zone"), time_zone)
    except InputError as error:
        problems += error.problems
    if problems:
        raise InputError(problems)
    return FileOptions(
        SlotTariff(_to_micro(retail), _to_micro(feed_in), _to_micro(network_fee), "file", ""),
        replace(RULES[penalties], split=SPLITS[split]),
        ScoreRules(tolerance_permille=_SCORING[penalties].tolerance_permille),
        _VERSIONS[penalties],
        None if contract_minutes is None else int(contract_minutes) * SECONDS_PER_MINUTE,
        time_zone,
        spell,
    )


def _check_prices(
    retail: float, feed_in: float, network_fee: float, spell: Callable[[str], str]
) -> list[Problem]:
    """Check that each tariff is a price, and that together they leave room for a contract."""
    prices = {spell("retail"): retail, spell("feed_in"): feed_in, spell("network_fee"): network_fee}
    problems = [
        Problem(option, f"{price!r} is not a price; give a number from 0 to {PRICE_MAX:g} per kWh")
        for option, price in prices.items()
        if not _is_price(price)
    ]
    if problems:
        return problems
    retail, feed_in, network_fee = map(float, prices.values())
    reason = f"is not below {spell('retail')} {retail:g}, so no price benefits both sides"
    # Compare integers, because 0.7 + 0.1 is below 0.8 in floating point.
    if _to_micro(feed_in) >= _to_micro(retail):
        return [Problem(spell("feed_in"), f"{feed_in:g} {reason}; are the two swapped?")]
    if _to_micro(feed_in) + _to_micro(network_fee) >= _to_micro(retail):
        message = f"{network_fee:g} plus the feed-in tariff {reason}; lower one of them"
        return [Problem(spell("network_fee"), message)]
    return []


def _is_price(value: object) -> bool:
    if isinstance(value, bool) or not isinstance(value, Real | Decimal):
        return False
    return 0 <= float(value) <= PRICE_MAX


def _check_minutes(minutes: object, option: str) -> list[Problem]:
    longest = LONGEST_S // SECONDS_PER_MINUTE
    is_integer = isinstance(minutes, Integral) and not isinstance(minutes, bool)
    if minutes is None or (is_integer and minutes in range(1, longest + 1)):
        return []
    return [Problem(option, f"{minutes!r} is not allowed; give an integer from 1 to {longest}")]


def _to_micro(price: float) -> int:
    """Return a price in micro-currency per kWh."""
    return round(float(price) * MICRO_PER_CURRENCY)
