"""Questions about likely typing mistakes in the settings' prices and fees.

The file can be edited by hand, so no action's plan sees every change.
"""

from datetime import date
from decimal import Decimal
from itertools import pairwise
from typing import TYPE_CHECKING

from gridpact.community import clock
from gridpact.community.findings import Finding, Level
from gridpact.community.question_types import Question
from gridpact.community.readings.day_prices import first_unbilled_day
from gridpact.community.tariffs.plausibility import check_size, check_start
from gridpact.community.tariffs.prices import GRID_KEYS, GRID_SUBJECTS, cents_text, steps_of
from gridpact.community.value_checks import ask_about_cents
from gridpact.core.text.translation import Message, verbatim
from gridpact.core.units import MICRO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.community.office import Office
    from gridpact.community.settings import Settings
    from gridpact.community.tariffs.prices import Steps


_SUBJECTS = {
    "shared": Message("Price for consumers"),
    "delivered": Message("Price for producers"),
    **GRID_SUBJECTS,
}
_COMPARISON = {
    "retail": Message("Price at members' own suppliers"),
    "feed_in": Message("Feed-in tariff"),
}
_FEES = ("fees.", "prices.fee_per_month")
RETAIL_FACTOR = 3
"""Multiple of the suppliers' price from which a price is doubted. A slipped digit gives ten."""


def ask_about_price_changes(office: Office) -> Iterator[Question]:
    """Yield a question for each implausible change that no invoice has applied yet."""
    unbilled = max(first_unbilled_day(office), office.settings.first_billed_day or date.min)
    today = clock.today(office)
    # A price that was replaced before the first readings bills nothing.
    first_read = min(office.entries.list_days("energy"), default=date.min)
    yield from ask_about_prices(office.settings, max(unbilled, first_read))
    for key, subject, steps in _list_amounts(office.settings):
        if not isinstance(steps, dict):
            continue  # The timeline asks about a changed value without a date, and shows both.
        yield from _ask_about_order(office, key, subject, list(steps))
        previous_day = date.min
        old = Decimal(0)
        for day in sorted(steps):
            new = Decimal(f"{steps[day]:.10g}")
            if day >= unbilled:
                is_ending = not new and _can_end(key)
                # The doubt about the old price is reason enough to change it.
                is_repair = not key.startswith(_FEES) and _check_price(
                    office.settings, subject, round(old * MICRO_PER_CENT)
                )
                for finding in () if is_ending or is_repair else check_size(subject, day, new, old):
                    yield Question(f"change:{key}:{day}", finding, f"{old} {new}", first_day=day)
                # If an earlier year was meant, the very next documents are wrong.
                for finding in check_start(subject, day, today, previous_day):
                    yield Question(f"start:{key}:{day}", finding)
            previous_day = day
            old = new


def _ask_about_order(
    office: Office, key: str, subject: Message, days: list[date]
) -> Iterator[Question]:
    """Ask about a value that is written after a later one, and ends before the first readings."""
    ends = dict(pairwise(sorted(days)))
    for previous, day in pairwise(days):
        if day >= previous:
            continue
        if ends[day] <= min(office.entries.list_days("energy"), default=date.min):
            text = Message(
                "{subject}: the value from {day} never applies, because another replaces it before "
                "the first readings. Check whether day and month are swapped, and the year.",
                subject=subject,
                day=day,
            )
            yield Question(f"order:{key}:{day}", Finding("unused_price", Level.CONFIRM, text))


def ask_about_prices(settings: Settings, first_day: date = date.min) -> Iterator[Question]:
    """Yield a question for each implausible price of energy that applies from a day on."""
    amounts = (item for item in _list_amounts(settings) if not item[0].startswith(_FEES))
    comparison = (
        (f"prices.{name}", subject, getattr(settings.prices, name))
        for name, subject in _COMPARISON.items()
    )
    for key, subject, price in (*amounts, *comparison):
        steps = steps_of(price)
        ends = [*(day for day, _ in steps[1:]), date.max]
        # A market's prices are checked with its terms.
        applied = {
            micro
            for (day, micro), end in zip(steps, ends, strict=False)
            if end > first_day and settings.has_own_prices(max(day, first_day))
        }
        for micro in sorted(applied):
            for finding in _check_price(settings, subject, micro):
                yield Question(f"cents:{key}:{cents_text(micro)}", finding)


def _check_price(settings: Settings, subject: Message, micro: int) -> list[Finding]:
    """Ask about a price below one cent, or far above what members' own suppliers charge."""
    retail = max(price for _, price in steps_of(settings.prices.retail))
    if not MICRO_PER_CENT <= retail < micro / RETAIL_FACTOR:
        return ask_about_cents(subject, micro)
    text = Message(
        "{subject}: {price} cents per kWh is far above the {retail} cents at members' own "
        "suppliers. Check it for a typing mistake.",
        subject=subject,
        price=Decimal(cents_text(micro)),
        retail=Decimal(cents_text(retail)),
    )
    return [Finding("high_price", Level.CONFIRM, text)]


def describe_new_amounts(settings: Settings, period: str) -> Iterator[Message]:
    """Describe the prices and fees that change in a period or later.

    Only a person can tell a small typing mistake or a wrong year from a true change.
    """
    first_day, _ = settings.days_of(period)
    for key, subject, steps in _list_amounts(settings):
        dated = sorted(steps.items()) if isinstance(steps, dict) else []
        for (_, old), (day, new) in pairwise(dated):
            is_applied = key.startswith(_FEES) or settings.has_own_prices(day)
            if day >= first_day and new != old and is_applied:
                yield Message(
                    "{subject}: {old} becomes {new} on {day}.",
                    subject=subject,
                    old=Decimal(f"{old:.10g}"),
                    new=Decimal(f"{new:.10g}"),
                    day=day,
                )


def _can_end(key: str) -> bool:
    """Return whether the value 0 is the ordinary way to end a setting."""
    return key.startswith(_FEES) or key.endswith(GRID_KEYS)


def _list_amounts(settings: Settings) -> Iterator[tuple[str, Message, float | Steps]]:
    """Yield the key, name and value of each setting that is an amount on documents."""
    for name, subject in _SUBJECTS.items():
        yield f"prices.{name}", subject, getattr(settings.prices, name)
        for key, window in settings.time_of_day.items():
            timed = Message("{price} in “{name}”", price=subject, name=window.label)
            yield f"time_of_day.{key}.{name}", timed, getattr(window, name)
    for name, price in settings.tariffs.items():
        yield f"tariffs.{name}", Message("Tariff “{name}”", name=name), price
    yield "prices.fee_per_month", Message("Monthly fee"), settings.prices.fee_per_month
    for key, fee in settings.fees.items():
        yield f"fees.{key}", verbatim(fee.text), fee.amount
