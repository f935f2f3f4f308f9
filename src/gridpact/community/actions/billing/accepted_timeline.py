"""Keeping the accepted timeline in step with the settings and the members."""

from contextlib import suppress
from typing import TYPE_CHECKING, Any

from gridpact.community.database.answers import LEAVE, insert_answers
from gridpact.community.database.connection import write_database
from gridpact.community.database.period_facts import save_period_facts
from gridpact.community.database.timeline import (
    read_stored_tariffs,
    read_timeline,
    save_tariffs,
    save_timeline,
)
from gridpact.community.facts.differences import build_answers, find_differences
from gridpact.community.facts.replacements import split_differences
from gridpact.community.facts.timeline import get_timeline, list_undated_entries
from gridpact.community.findings import Finding, Level
from gridpact.community.members.timeline import Entry, get_tariffs
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import command_line
from gridpact.community.views.corrections.questions import describe_differences
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message, join_messages, verbatim

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable
    from datetime import date

    from gridpact.community.facts.base import Difference
    from gridpact.community.office import Office


def record_timeline(office: Office, today: date) -> list[Finding]:
    """Accept the changes that need no first day.

    The first call after an upgrade also leaves all periods as they were invoiced, and returns a
    note with their differences.
    """
    timeline, stored = get_timeline(office), read_timeline(office.folder)
    tariffs = get_tariffs(office)
    if (timeline.values, tariffs) == (stored, read_stored_tariffs(office.folder)):
        return []
    differences: dict[str, list[Difference[Any]]] = {}
    inferred = {}
    if not stored and office.issued_periods():
        with suppress(InputError):  # `close` explains a missing tax profile or rate.
            facts = get_mode(office).read_facts()
            differences = find_differences(facts)
            # Facts that version 0.2 did not record would otherwise follow the settings.
            inferred = facts.changed
    with write_database(office.folder) as db:
        save_timeline(db, timeline.values)
        save_tariffs(db, tariffs)
        save_period_facts(db, inferred)
        insert_answers(db, build_answers(differences, LEAVE, "upgrade", today))
    if not differences:
        return []
    text = Message("These periods were invoiced before the upgrade, and stay as they are.")
    command = command_line("correct", office.folder, "PERIOD")
    remedy = verbatim(f"`{command}` can still bill them.").in_browser(
        Message("You can still bill them under Billing → Corrections.")
    )
    message = join_messages(" ", text, *describe_differences(office, differences), remedy)
    return [Finding("differences_accepted", Level.NOTE, message)]


def accept_values(office: Office, entries: Iterable[Entry]) -> None:
    """Accept undated values as they are, because a person has said which days they are for."""
    if accepted := {entry.key: entry.value for entry in entries}:
        values = get_timeline(office).values | accepted
        with write_database(office.folder) as db:
            save_timeline(db, values)


def accept_corrected_values(
    office: Office, period: str, names: Collection[str], author: str, today: date
) -> None:
    """Accept the undated values with which a period was corrected, and leave earlier periods."""
    if not (entries := [entry for entry in list_undated_entries(office) if entry.fact in names]):
        return
    corrected, days_of = {entry.fact for entry in entries}, office.settings.days_of
    earlier = {
        name: [item for item in items if item.fact in corrected]
        for name, items in find_differences(get_mode(office).read_facts()).items()
        if days_of(name) < days_of(period)
    }
    with write_database(office.folder) as db:
        insert_answers(db, build_answers(earlier, LEAVE, author, today))
    accept_values(office, entries)


def list_adopted_facts(office: Office, period: str) -> list[str]:
    """Return the names of the facts that a period's replacements correct, if one is undated."""
    if not get_timeline(office).undated or period not in office.issued_periods():
        return []
    return [item.fact for item in split_differences(get_mode(office).read_facts(), period)[0]]
