"""Market terms as people write them, such as `retail=30` and `wait=3d`."""

import re
import shlex
from datetime import date
from decimal import Decimal
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.settings.types import CO2_MAX
from gridpact.community.tariffs.plausibility import check_size, check_start
from gridpact.community.tariffs.prices import cents_text
from gridpact.community.tariffs.window_notation import (
    PRICE_FIELDS,
    check_fit,
    format_time_of_day,
    format_times,
    get_window_prices,
    parse_price_micro,
    parse_time_of_day,
)
from gridpact.community.value_checks import ask_about_cents
from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.registry import MARKETS
from gridpact.core.text.translation import Message, join_messages, verbatim
from gridpact.core.units import MICRO_PER_CENT, SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.tables.calendar import midnight_s, parse_zone
from gridpact.ledger.app.markets import MECHANISMS
from gridpact.ledger.days.derived_readings import waits_for_files
from gridpact.ledger.rules.tariffs import leaves_room
from gridpact.ledger.rules.terms import (
    EXTENSION_SINCE,
    NEVER,
    SCARCITY_SUFFIX,
    MarketTerms,
    ReadingSource,
    Timetable,
)
from gridpact.ledger.rules.terms_changes import build_default_timetable, list_terms_problems
from gridpact.operations.local_clock import is_clock_of

if TYPE_CHECKING:
    from collections.abc import Container, Iterator, Mapping

    from gridpact.community.findings import Finding
    from gridpact.ledger.rules.genesis import Market

SOURCES = {"files": ReadingSource.METERING_OPERATOR, "devices": ReadingSource.DEVICES}
LABELS = {
    "retail": Message("Price at members' own suppliers"),
    "feed_in": Message("Feed-in tariff"),
    "network_fee": Message("Network fee"),
    "carbon": Message("CO₂ of electricity from the grid"),
}
"""The names of terms on pages."""
_DURATIONS = {"opening": "open_s", "gate": "gate_s", "clearing": "clearing_s", "wait": "readings_s"}
EXTENSION_KEYS = ("carbon", "supplier_prices", "time_of_day")
"""The terms that can need a `TermsExtension`."""
KEYS = (*PRICE_FIELDS, *_DURATIONS, "readings", "correction_days", "quotes", *EXTENSION_KEYS)
_QUOTES = {"scarcity": 1, "limits": 0}
_SUPPLIER_PRICES = {"own": 1, "common": 0}
UNTIL_FILES = "files"
"""The value of `wait` with which a day waits for its files; see `waits_for_files`."""
_FILES_DEADLINE_S = 3 * SECONDS_PER_DAY
_UNITS_S = {"d": SECONDS_PER_DAY, "h": SECONDS_PER_HOUR, "min": 60, "s": 1}
_DURATION_MAX_S = 31 * SECONDS_PER_DAY
_CORRECTION_DAYS_MAX = 1100
_MG_PER_G = 1000


def has_order_book(market: Market) -> bool:
    """Return whether a market has an order book, so that its quotes can follow scarcity."""
    return bool(MARKETS[market.mechanism].match)


def build_first_terms(market: Market, first_day: date, time_zone: str, rules: int) -> MarketTerms:
    """Return the default terms of a new market, whose members keep their own suppliers.

    Args:
        rules: the version of the rules under which it starts.
    """
    terms = MarketTerms(
        market=market.market,
        first_day=first_day.isoformat(),
        start_s=midnight_s(first_day, parse_zone(time_zone)),
        time_zone=time_zone,
        timetable=_wait_for_files(build_default_timetable(market, MECHANISMS[market.mechanism])),
        correction_days=90,
        retail_micro_per_kwh=32 * MICRO_PER_CENT,
        feed_in_micro_per_kwh=8 * MICRO_PER_CENT,
        network_fee_micro_per_kwh=5 * MICRO_PER_CENT,
        region=market.market + (SCARCITY_SUFFIX if has_order_book(market) else ""),
        own_supplier=1,
        readings=ReadingSource.METERING_OPERATOR,
    )
    return terms.extend(binds_own_prices=int(rules >= EXTENSION_SINCE))


def build_sharing_terms(market: Market, time_zone: str) -> MarketTerms:
    """Return the terms that validators need of a community whose members do not trade."""
    terms = build_first_terms(market, date.fromisoformat(NEVER), time_zone, EXTENSION_SINCE)
    return replace(terms.remove_extension(), timetable=None)


def change_terms(
    terms: MarketTerms, changes: Mapping[str, str], market: Market, max_price_cents: float
) -> MarketTerms:
    """Return the terms with the given values, by the names in `KEYS`.

    Raises:
        InputError: a name or value is wrong, or the result does not suit the market.
    """
    problems = []
    for key, text in changes.items():
        try:
            terms = _change(terms, key, text, market, max_price_cents)
        except ValueError as error:
            problems.append(Problem(f"{key}={text}", error.args[0]))
    if terms.timetable is not None and terms.readings is ReadingSource.DEVICES:
        if changes.get("wait") == UNTIL_FILES and "readings" not in changes:
            text = "applies only with readings=files; give a duration such as 3d"
            problems.append(Problem(f"wait={UNTIL_FILES}", text))
        if not terms.timetable.grace_s:  # Devices need the grace that `_wait_for_files` removes.
            terms = replace(terms, timetable=_wait(terms.timetable, terms.timetable.readings_s))
    if terms.follows_scarcity and not has_order_book(market):
        text = f"needs an order book, which {market.mechanism} lacks; keep quotes=limits"
        problems.append(Problem("quotes=scarcity", text))
    if not problems and changes.keys() & {*PRICE_FIELDS, "time_of_day"}:
        problems += list(_check_price_band(terms)) or _check_window_bands(terms, market)
    if not problems:
        names = [f"{key} (in seconds)" for key in ("opening", "gate", "clearing")]
        texts = list_terms_problems(terms, market, MECHANISMS[market.mechanism], names)
        problems = [Problem("terms", text) for text in texts]
    if problems:
        raise InputError(problems)
    return terms


def _check_price_band(terms: MarketTerms) -> Iterator[Problem]:
    if not leaves_room(terms.build_tariff(terms.first_day)):
        values = format_terms(terms)
        text = (
            f"retail={values['retail']} does not exceed feed_in={values['feed_in']} plus "
            f"network_fee={values['network_fee']}, so nobody could trade; give all three in cents "
            "per kWh, such as retail=32"
        )
        yield Problem(f"terms from {terms.first_day}", text)


def _check_window_bands(terms: MarketTerms, market: Market) -> Iterator[Problem]:
    tariffs = terms.list_tariffs()
    for window, tariff in zip(terms.windows, tariffs[1:], strict=True):
        if not leaves_room(tariff):
            text = Message(
                "In the window {times}, the retail price of {retail} does not exceed the feed-in "
                "tariff of {feed_in} plus the network fee of {network_fee}, so nobody could "
                "trade. Change that window's prices.",
                times=format_times(window),
                retail=Decimal(cents_text(tariff.retail_micro_per_kwh)),
                feed_in=Decimal(cents_text(tariff.feed_in_micro_per_kwh)),
                network_fee=Decimal(cents_text(tariff.network_fee_micro_per_kwh)),
            )
            yield Problem("time_of_day", text)
            return
    lowest = max(item.feed_in_micro_per_kwh for item in tariffs)
    highest = min(item.retail_micro_per_kwh - item.network_fee_micro_per_kwh for item in tariffs)
    if market.mechanism == "bilateral" and highest <= lowest:
        text = Message(
            "A contract has one price for its whole day, but none lies above the highest feed-in "
            "tariff, {lowest}, and below the lowest retail price without the network fee, "
            "{highest}. Bring the windows' prices closer together.",
            lowest=Decimal(cents_text(lowest)),
            highest=Decimal(cents_text(highest)),
        )
        yield Problem("time_of_day", text)


def _list_prices(terms: MarketTerms) -> Iterator[tuple[str, str, int]]:
    """Yield the times, the name and the amount of each price; a standing price has no times."""
    for key, field in PRICE_FIELDS.items():
        yield "", key, getattr(terms, field)
    for window in terms.windows:
        for key, price_micro in get_window_prices(window).items():
            yield format_times(window), key, price_micro


def check_low_prices(
    terms: MarketTerms, keys: Container[str] = ("retail", "feed_in")
) -> Iterator[Finding]:
    """Ask about the prices of energy below one cent. A network fee is often that low."""
    for times, key, price_micro in _list_prices(terms):
        if key in keys:
            yield from ask_about_cents(_name_term(times, key), price_micro)


def _name_term(times: str, key: str) -> Message:
    subject = verbatim(key).in_browser(LABELS.get(key, verbatim(key)))
    return join_messages(", ", subject, times) if times else subject


def check_new_terms(
    new: MarketTerms,
    replaced: MarketTerms,
    previous: MarketTerms,
    today: date,
    market: Market,
) -> Iterator[Finding]:
    """Ask about likely typing mistakes in new terms.

    Args:
        replaced: the terms that their first day has had so far.
        previous: the terms of the day before.
    """
    first_day, last_change = (date.fromisoformat(item.first_day) for item in (new, previous))
    old, planned = _list_amounts(previous, market), _list_amounts(replaced, market)
    for (times, key), value in _list_amounts(new, market).items():
        if ("", key) not in old:
            continue
        subject = _name_term(times, key)
        # A new window is compared with the standing price.
        before, replaces = (item.get((times, key), item.get(("", key))) for item in (old, planned))
        yield from check_size(subject, first_day, value, before or Decimal(0), replaces)
    known = list(check_low_prices(replaced))
    yield from (finding for finding in check_low_prices(new) if finding not in known)
    yield from check_start(Message("Market terms"), first_day, today, last_change)


def _list_amounts(terms: MarketTerms, market: Market) -> dict[tuple[str, str], Decimal]:
    """Return the prices and the emission factor, by their times and their name."""
    amounts = {
        (times, key): Decimal(cents_text(price)) for times, key, price in _list_prices(terms)
    }
    if carbon := format_terms(terms, market).get("carbon"):
        amounts["", "carbon"] = Decimal(carbon)
    return amounts


def _change(
    terms: MarketTerms, key: str, text: str, market: Market, max_price_cents: float
) -> MarketTerms:
    if key in PRICE_FIELDS:
        return replace(terms, **{PRICE_FIELDS[key]: parse_price_micro(text, max_price_cents)})
    if key == "time_of_day":
        first_day = date.fromisoformat(terms.first_day)
        time_of_day = parse_time_of_day(text, terms.time_zone, first_day, max_price_cents)
        check_fit(time_of_day, market.slot_length_s)
        return terms.extend(time_of_day=time_of_day)
    if key == "supplier_prices":
        if text not in _SUPPLIER_PRICES:
            raise ValueError(f"unknown choice; give one of: {', '.join(_SUPPLIER_PRICES)}")
        return terms.extend(binds_own_prices=_SUPPLIER_PRICES[text])
    if key in _DURATIONS and (times := terms.timetable) is not None:
        if key != "wait":
            times = replace(times, **{_DURATIONS[key]: _parse_duration_s(text)})
        elif text == UNTIL_FILES:
            times = _wait_for_files(times)
        else:
            times = _wait(times, _parse_duration_s(text))
        return replace(terms, timetable=times)
    if key == "readings":
        if text not in SOURCES:
            raise ValueError(f"unknown source of readings; give one of: {', '.join(SOURCES)}")
        return replace(terms, readings=SOURCES[text])
    if key == "quotes":
        if text not in _QUOTES:
            raise ValueError(f"unknown default quotes; give one of: {', '.join(_QUOTES)}")
        return terms.extend(follows_scarcity=_QUOTES[text])
    if key == "carbon":
        return _change_carbon(terms, text, market)
    if key == "correction_days":
        if not (re.fullmatch("[0-9]{1,4}", text) and 1 <= int(text) <= _CORRECTION_DAYS_MAX):
            raise ValueError(f"invalid number of days; give 1 to {_CORRECTION_DAYS_MAX}")
        return replace(terms, correction_days=int(text))
    raise ValueError(f"{key!r} is not one of: {', '.join(KEYS)}{closest(key, KEYS)}")


def _change_carbon(terms: MarketTerms, text: str, market: Market) -> MarketTerms:
    if market.carbon is None:
        raise ValueError(
            "this market does not account for carbon; start that with --carbon, which "
            "`community init` and `community move` take"
        )
    number = text.replace(",", ".")
    # No grid is below 1 g, so such a value is in kg.
    is_number = re.fullmatch(r"[0-9]{1,4}(\.[0-9]{1,3})?", number)
    if not is_number or 0 < Decimal(number) < 1 or Decimal(number) > CO2_MAX:
        raise ValueError(f"invalid factor; give 0 or 1 to {CO2_MAX} g of CO2 per kWh, such as 250")
    mg_per_kwh = int(Decimal(number) * _MG_PER_G)
    is_initial = mg_per_kwh == market.carbon.supplier_mg_per_kwh
    return terms.extend(grid_mg_per_kwh=None if is_initial else mg_per_kwh)


def _wait(times: Timetable, readings_s: int) -> Timetable:
    return replace(times, readings_s=readings_s, grace_s=min(readings_s, SECONDS_PER_HOUR))


def _wait_for_files(times: Timetable) -> Timetable:
    return replace(times, readings_s=_FILES_DEADLINE_S, grace_s=0)


def _parse_duration_s(text: str) -> int:
    match = re.fullmatch(r"([0-9]{1,7}) ?(d|h|min|s)", text)
    if match is None or (seconds := int(match[1]) * _UNITS_S[match[2]]) > _DURATION_MAX_S:
        raise ValueError("invalid duration; give up to 31 days, such as 3d, 12h, 15min or 30s")
    return seconds


def format_terms(terms: MarketTerms, market: Market | None = None) -> dict[str, str]:
    """Return the terms in the form that `change_terms` reads.

    Args:
        market: their market, which has the grid's emission factor until a term changes it.
    """
    values = {key: cents_text(getattr(terms, field)) for key, field in PRICE_FIELDS.items()}
    if terms.timetable is not None:
        for key, field in _DURATIONS.items():
            seconds = getattr(terms.timetable, field)
            unit = next(unit for unit, size in _UNITS_S.items() if seconds % size == 0)
            values[key] = f"{seconds // _UNITS_S[unit]}{unit}" if seconds else "0s"
    if waits_for_files(terms):
        values["wait"] = UNTIL_FILES
    values["readings"] = next(name for name in SOURCES if SOURCES[name] == terms.readings)
    values["correction_days"] = str(terms.correction_days)
    values["quotes"] = "scarcity" if terms.follows_scarcity else "limits"
    mg_per_kwh = terms.extension.grid_mg_per_kwh
    if mg_per_kwh is None and market and market.carbon:
        mg_per_kwh = market.carbon.supplier_mg_per_kwh
    if mg_per_kwh is not None:
        values["carbon"] = str(Decimal(mg_per_kwh) / _MG_PER_G)
    values["supplier_prices"] = "own" if terms.binds_own_prices else "common"
    values["time_of_day"] = format_time_of_day(terms.time_of_day)
    # Voters must see a proposed clock that moves the windows, and the office an outdated one.
    clock = terms.time_of_day.clock if terms.time_of_day else None
    if clock and not is_clock_of(clock, terms.time_zone, date.fromisoformat(terms.first_day)):
        values["clock"] = f"not that of {terms.time_zone}, so set time_of_day again: {clock}"
    return values


def join_terms(values: Mapping[str, str]) -> str:
    """Return terms as the arguments of a command."""
    return " ".join(f"{key}={shlex.quote(text)}" for key, text in values.items())
