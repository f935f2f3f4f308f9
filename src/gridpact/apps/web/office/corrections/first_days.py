"""The values that have changed without a first day, as the page of corrections asks for them."""

from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.web.office.members.labels import VAT_STATUSES
from gridpact.apps.web.office.settings.community_fields import OWN_VAT_STATUSES
from gridpact.community.actions.types import compute_digest
from gridpact.community.facts.kinds import get_kind
from gridpact.community.readings.day_prices import first_unbilled_day
from gridpact.community.views.corrections.questions import list_undated_changes
from gridpact.core.text.translation import Message, join_messages
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.members.timeline import Entry
    from gridpact.community.office import Office
    from gridpact.community.views.corrections.questions import Steps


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
            _describe_steps(change.entry, change.accepted, currency),
            _describe_steps(change.entry, change.present, currency),
            change.first_day or max(unbilled, change.entry.since or FIRST_DATE),
            compute_digest(change.entry.value),
            get_kind(change.entry.fact).first_day_note,
        )
        for change in list_undated_changes(office)
    ]


def _describe_steps(entry: Entry, steps: Steps, currency: str) -> Message:
    kind = get_kind(entry.fact)
    statuses = VAT_STATUSES if entry.member else OWN_VAT_STATUSES
    changes = (next(run) for _, run in groupby(steps, lambda step: step[1]))
    first, *later = ((day, kind.describe_entry(item, currency, statuses)) for day, item in changes)
    dated = (Message("{status} from {day}", status=text, day=day) for day, text in later)
    return join_messages("; ", first[1], *dated)
