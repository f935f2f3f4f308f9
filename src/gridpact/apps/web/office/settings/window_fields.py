"""Fields for the price windows of a market, which a form reads into the term `time_of_day`."""

from collections.abc import Sequence
from dataclasses import replace

from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.office.settings.fields import Field, Group, read_values
from gridpact.apps.web.office.settings.price_fields import build_price_control, build_time_fields
from gridpact.community.invoicing.tax_profile import TaxProfile
from gridpact.community.tariffs.prices import cents_text
from gridpact.community.tariffs.window_notation import (
    MONTHS,
    NO_WINDOWS,
    PRICE_FIELDS,
    WEEKDAYS,
    format_hours,
    format_names,
    get_window_prices,
)
from gridpact.community.trading.terms import LABELS
from gridpact.core.text.translation import Message, Translator
from gridpact.ledger.rules.time_of_day import WINDOWS_MAX, Window


def build_window_groups(count: int, profile: TaxProfile, translator: Translator) -> list[Group]:
    """Return a group for each of `count` windows, and one for a new window if there is room."""
    control = replace(build_price_control(profile), required=False)
    hint = Message("If empty, the common price applies.")
    groups = []
    for number in range(1, min(count + 1, WINDOWS_MAX) + 1):
        prefix = _build_prefix(number)
        hours, *days = build_time_fields(prefix, translator, required=False)
        prices = [Field(prefix + key, LABELS[key], control, hint) for key in PRICE_FIELDS]
        if number <= count:
            note = Message("To remove this window, clear its hours.")
        else:
            note = Message(
                "They replace the common prices in certain hours. If two overlap, the first wins."
            )
        title = Message("Prices in time window {number}", number=number)
        groups.append(Group(title, [hours, *prices, *days], note))
    return groups


def _build_prefix(number: int) -> str:
    return f"window{number}_"


def show_windows(windows: Sequence[Window], translator: Translator) -> dict[str, str]:
    """Return the texts with which the groups start. A new window has all days."""
    values: dict[str, str] = {}
    for number, window in enumerate(windows, 1):
        own = {
            key: cents_text(price).replace(".", translator.decimal_symbol)
            for key, price in get_window_prices(window).items()
        }
        own["hours"] = format_hours(window)
        own["weekdays"] = " ".join(WEEKDAYS[day] for day in window.weekdays)
        own["months"] = " ".join(map(str, window.months))
        values |= {_build_prefix(number) + name: text for name, text in own.items()}
    prefix = _build_prefix(len(windows) + 1)
    values[f"{prefix}weekdays"] = " ".join(WEEKDAYS)
    values[f"{prefix}months"] = " ".join(map(str, range(1, len(MONTHS) + 1)))
    return values


def read_windows(groups: Sequence[Group], form: Form, count: int) -> str | None:
    """Return the submitted windows as `format_time_of_day` writes them; None if the form has none.

    Args:
        count: the number of windows that exist. Only these can be removed by clearing their hours.
    """
    if groups[0].fields[0].name not in form.values:  # Omitted fields must clear nothing.
        return None
    windows = []
    for number, group in enumerate(groups, 1):
        hours_name, first_price_name, *_ = (field.name for field in group.fields)
        hours, *cents, weekdays, months = read_values(group.fields, form).values()
        pairs = zip(PRICE_FIELDS, cents, strict=True)
        prices = [f"{key}={value}" for key, value in pairs if value is not None]
        if hours and not prices:
            form.reject(first_price_name, Message("Enter at least one price for these hours."))
        if prices and not hours and number > count:
            form.reject(hours_name, Message("Fill in this field."))
        if hours:
            days = format_names([WEEKDAYS.index(name) for name in weekdays], WEEKDAYS)
            season = format_names([month - 1 for month in months], MONTHS)
            windows.append(" ".join(filter(None, (hours, days, season, *prices))))
    return "; ".join(windows) or NO_WINDOWS
