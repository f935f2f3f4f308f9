"""Parsers for the cells of a member table. Each returns None for text that it cannot read."""

import re
from datetime import UTC, date, datetime, timedelta
from functools import cache, lru_cache

from gridpact.community.invoicing.printable import is_printable
from gridpact.community.invoicing.tax_profile import TaxProfile, get_shipped_profile
from gridpact.community.value_checks import check_year
from gridpact.core.model import IntervalLabel
from gridpact.core.spreadsheets import FORMULA
from gridpact.core.text.amounts import HIGHEST_PRICES
from gridpact.core.text.translation import Message, Plain
from gridpact.core.units import MICRO_PER_CURRENCY, floor_divide
from gridpact.energy.metering.detection.vocabulary import TWO_SIDED, role_in
from gridpact.energy.metering.profile import Role
from gridpact.energy.tables import fixed_point
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE
from gridpact.energy.tables.fixed_point import ONE
from gridpact.energy.tables.timestamps import NOT_A_TIME, Clock
from gridpact.ledger.days.types import WHOLE_PERCENT
from gridpact.ledger.supply.types import WHOLE_PPM

POINT_RULE = Message("all its digits, in a column of text")
DAY_RULE = Message("a day such as 2026-11-30 or 30.11.2026")
TEXT_RULE = Message("characters that an installed font can print, and no control characters")
BIC_RULE = Message("8 or 11 letters and digits, or nothing")
_NO_END = re.compile(
    r"(\d\d?[./-]\d\d?[./-]([2-9]999|[3-9]000)|([2-9]999|[3-9]000)[./-]?\d\d[./-]?\d\d)([ T].*)?"
    r"|2958465|00\.00\.0000|[-\u2013]|offen|unbefristet|unbegrenzt|open|unlimited",
    re.IGNORECASE,
)
"""Placeholders for an open end. 2958465 is a spreadsheet's serial number of 31 December 9999."""

Directions = tuple[bool, bool]
"""Whether a metering point consumes, and whether it feeds in."""


def escape_formula(text: str) -> str:
    """Protect a CSV cell that a spreadsheet would evaluate, so that reading it can undo that.

    >>> escape_formula("=1+1"), unescape_formula(escape_formula("'=1")), escape_formula("'t Hof")
    ("'=1+1", "'=1", "'t Hof")
    """
    return f"'{text}" if re.match(FORMULA, text.lstrip("'")) else text


def unescape_formula(text: str) -> str:
    """Remove the apostrophe with which `escape_formula` protects a cell."""
    return text.removeprefix("'") if re.match(FORMULA, text.lstrip("'")) else text


def clean_text(text: str) -> str:
    r"""Put a cell on one line, without the invisible marks that copying and pasting leaves.

    >>> clean_text("Ada Moser \r\nund\tMax\ufeff ")
    'Ada Moser und Max'
    """
    visible = re.sub("[\u200b\ufeff]", "", text)
    return " ".join(filter(None, map(str.strip, visible.replace("\t", "\n").splitlines())))


def parse_text(text: str) -> str | None:
    """Read a text that will be on documents."""
    return text if is_printable(text) else None


def parse_bic(text: str) -> str | None:
    """Read a BIC, which may have spaces and small letters."""
    from stdnum import bic

    return text if not bic.compact(text) or bic.is_valid(text) else None


def parse_point(text: str) -> str | None:
    """Read a metering point, unless a spreadsheet has rounded it to a number such as 1.2E+32."""
    return None if re.fullmatch(r"\d([.,]\d+)?E\+?\d+", text, re.IGNORECASE) else parse_text(text)


def parse_directions(text: str) -> Directions | None:
    """Read a direction: consumption, generation or both."""
    # A member table takes the member's point of view, so "Lieferung" is the member's export.
    roles = {
        role_in(word) or (Role.EXPORT if word in TWO_SIDED else None)
        for word in re.split(r"[\W_]+", text)
    } - {None}
    if not roles:
        return (True, True) if text.casefold() in {"prosumer", "beides", "both"} else None
    return bool(roles & {Role.IMPORT, Role.LOAD}), bool(roles & {Role.EXPORT, Role.GENERATION})


@lru_cache(maxsize=4096)  # a table repeats few dates, and parsing one takes milliseconds
def parse_day(text: str) -> date | None:
    """Read a date, unless it is ambiguous like 3/4/2026."""
    import polars as pl

    if re.fullmatch(r"[34]\d{4}(\.0+)?", text):  # a spreadsheet's serial date
        return date(1899, 12, 30) + timedelta(days=int(text[:5]))
    if text.startswith("0000-"):  # eegfaktura's unknown date
        return FIRST_DATE
    if re.match(r"(2[2-9]|9)\d\d-", text):
        return LAST_DATE  # 2999-12-31 stands for no end
    clocks = (Clock(UTC, IntervalLabel.START, 0, month_first=flag) for flag in (False, True))
    seconds = {int(clock.times(pl.Series([text]))[0]) for clock in clocks} - {NOT_A_TIME}
    return datetime.fromtimestamp(seconds.pop(), UTC).date() if len(seconds) == 1 else None


def check_written_year(text: str) -> Message | None:
    """Return the error for a date whose year of four digits nobody can mean."""
    match = re.match(r"(\d{4})-\d\d?-\d|\d\d?[./]\d\d?[./](\d{4})", text)
    return check_year(int(match[1] or match[2])) if match else None


def parse_last_day(text: str) -> date | None:
    """Read a last day, for which programs and people write "no end" in many ways."""
    day = LAST_DATE if _NO_END.fullmatch(text) else parse_day(text)
    return LAST_DATE if day == FIRST_DATE else day


def parse_ppm(text: str) -> int | None:
    """Read a percentage as millionths. A number up to 1 without "%" is a fraction."""
    value = parse_number(text.replace("%", ""))
    if value is None or not 0 <= value <= WHOLE_PERCENT * ONE:
        return None
    factor = WHOLE_PPM if value <= ONE and "%" not in text else WHOLE_PPM // WHOLE_PERCENT
    return floor_divide(value * factor + ONE // 2, ONE)


def parse_percent(text: str) -> int | None:
    """Read a participation factor, a whole percentage above 0."""
    percent, rest = divmod(parse_ppm(text) or 0, WHOLE_PPM // WHOLE_PERCENT)
    return percent if percent and not rest else None


def describe_prices(profile: TaxProfile) -> Message:
    """Describe the prices that `parse_price` accepts."""
    return Message(
        "0 to {limit} {currency} per kWh, or cents in a column 'Preis ct/kWh'",
        limit=Plain(float(_get_max_price(profile))),
        currency=profile.currency,
    )


def _get_max_price(profile: TaxProfile) -> float:
    return max(HIGHEST_PRICES.get(profile.currency, 0), profile.max_price / 100)


def parse_price(text: str, *, cents: bool = False, profile: TaxProfile | None = None) -> int | None:
    """Read a price per kWh, in the currency or in cents, as millionths; by default in euros.

    >>> parse_price("0,12 €/kWh"), parse_price("12.5 ct"), parse_price("12")
    (120000, 125000, None)
    """
    text = re.sub(r"/?\s*kwh$", "", text.casefold()).strip()
    profile = profile or get_shipped_profile("AT")
    if profile.currency == "CHF":
        text = re.sub(r"rp\.?$", "ct", text)
    units = "€|eur" if profile.currency == "EUR" else profile.currency.casefold()
    value = parse_number(re.sub(rf"({units}|ct)$", "", text))
    factor = MICRO_PER_CURRENCY // 100 if cents or text.endswith("ct") else MICRO_PER_CURRENCY
    micro = -1 if value is None else floor_divide(value * factor, ONE)
    return micro if 0 <= micro <= _get_max_price(profile) * MICRO_PER_CURRENCY else None


def parse_number(text: str) -> int | None:
    """Read a number with a decimal comma or point, in units of `ONE`."""
    return fixed_point.parse_number(text.replace(",", "."), ".")


def parse_answer(text: str) -> bool | None:
    """Parse a yes or a no, in German or English. A cross means yes."""
    return {"yes": True, "ja": True, "x": True, "no": False, "nein": False}.get(text.casefold())


def parse_business_role(text: str) -> bool | None:
    """Read eegfaktura's business role: True for a business, False for a private person."""
    word = text.casefold().removeprefix("eeg_")
    return {"business": True, "firma": True, "privat": False, "private": False}.get(word)


def parse_country(text: str) -> str | None:
    """Return the ISO 3166 code for a code, a German or English name, or a postal letter.

    >>> [parse_country(text) for text in ("de", "Österreich", "Switzerland", "A", "Atlantis")]
    ['DE', 'AT', 'CH', 'AT', None]
    """
    return _index_countries().get(text.casefold())


@cache
def _index_countries() -> dict[str, str]:
    from babel import Locale

    codes = {"a": "AT", "aut": "AT", "d": "DE", "deu": "DE", "che": "CH", "fl": "LI", "i": "IT"}
    for language in ("de", "en"):
        for code, name in Locale(language).territories.items():
            if code.isalpha() and code not in {"EU", "EZ", "QO", "UN", "XA", "XB", "ZZ"}:
                codes[code.casefold()] = codes[name.casefold()] = code
    return codes


def parse_iban(text: str) -> str | None:
    """Read an IBAN with valid check digits, and remove its spaces."""
    from stdnum import iban

    return iban.compact(text) if iban.is_valid(text) else None
