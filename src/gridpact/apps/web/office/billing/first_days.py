"""The values that have changed without a first day, as the page of corrections asks for them."""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.web.office.members.labels import VAT_STATUSES
from gridpact.apps.web.office.settings.community_fields import OWN_VAT_STATUSES
from gridpact.community.actions.types import compute_digest
from gridpact.community.database.period_facts import FEES, GROUP, MEMBER, PRICES, VAT
from gridpact.community.membership.timeline import OWN_PRICES
from gridpact.community.readings.day_prices import first_unbilled_day
from gridpact.community.tariffs.prices import get_fee_micro, micro_per_kwh
from gridpact.community.views.timeline_questions import OWN_PRICE_NOTE, list_undated_changes
from gridpact.community.views.value_changes import describe_fee, describe_price
from gridpact.core.text.translation import Message, join_messages
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.office import Office
    from gridpact.community.views.timeline_questions import Steps
    from gridpact.core.text.translation import Parameter


class FirstDayRow(NamedTuple):
    """The question from which day one value holds."""

    key: str
    subject: Message
    accepted: Message
    present: Message
    proposal: date
    digest: str
    note: Message | None


def list_first_day_rows(office: Office) -> list[FirstDayRow]:
    """Return the questions, each with the likely answer."""
    unbilled, currency = first_unbilled_day(office), office.settings.currency
    return [
        FirstDayRow(
            change.key,
            change.entry.subject,
            _describe_steps(change.entry.fact, change.accepted, currency),
            _describe_steps(change.entry.fact, change.present, currency),
            change.first_day or max(unbilled, change.entry.since or FIRST_DATE),
            compute_digest(change.entry.value),
            OWN_PRICE_NOTE if change.key == OWN_PRICES else None,
        )
        for change in list_undated_changes(office)
    ]


def _describe_steps(fact: str, steps: Steps, currency: str) -> Message:
    def describe(day: date, value: float | str | None) -> Parameter:
        if fact.startswith(MEMBER):  # This is an own price or a tariff's name, as people write it.
            return str(value) if value else describe_price(None, currency).text
        if fact.startswith(GROUP):
            return str(value) if value else Message("no group")
        if isinstance(value, str):
            return (OWN_VAT_STATUSES if fact == VAT else VAT_STATUSES).get(value, value)
        if fact == FEES:
            return describe_fee(get_fee_micro(value or 0, day), currency).text
        is_common = value is None and fact != PRICES  # A missing grid price is written as 0.
        return describe_price(None if is_common else micro_per_kwh(value or 0), currency).text

    first, *later = (next(run) for _, run in groupby(steps, lambda step: step[1]))
    dated = (Message("{status} from {day}", status=describe(*step), day=step[0]) for step in later)
    return join_messages("; ", describe(*first), *dated)
