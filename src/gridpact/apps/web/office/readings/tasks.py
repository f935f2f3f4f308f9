"""The readings section's entries of the office's to-do list."""

from datetime import date, datetime, timedelta
from typing import TYPE_CHECKING

from gridpact.apps.web.office.tasks import Task
from gridpact.community.mail.mailbox.state import check_mailbox
from gridpact.community.modes.lookup import get_mode
from gridpact.community.readings.checks.silent_plants import check_plants
from gridpact.community.readings.inbox import list_held
from gridpact.community.readings.settlement import awaits_files
from gridpact.community.trading.unconfirmed_days import (
    check_billed_days,
    list_unconfirmed_days,
)
from gridpact.community.trading.unconfirmed_texts import describe_unconfirmed
from gridpact.community.views.readings.completeness import assess_days, find_first_day
from gridpact.community.views.readings.devices.silence import find_silent_meters
from gridpact.community.views.readings.eda import check_points
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.community.office import Office
    from gridpact.community.views.snapshot import Snapshot

PATH = "/office/readings"
_UPLOAD = Message("Upload readings")


def list_tasks(snapshot: Snapshot, now: datetime) -> list[Task]:
    """List missing readings, and files that wait in the inbox."""
    tasks = list(_list_gaps(snapshot, now.date())) if snapshot.members else []
    office = snapshot.office
    tasks += _list_witness_tasks(office)
    if silent := find_silent_meters(office, snapshot.members):
        title = Message(
            "{count} meter reader needs attention",
            "{count} meter readers need attention",
            count=len(silent),
        )
        detail = join_messages(": ", silent[0].name, silent[0].describe())
        tasks.append(Task(title, detail, Message("Show details"), f"{PATH}#silent", "meter"))
    days = list(filter(office.settings.bills_day, office.open_days()))
    for detail in get_mode(office).describe_unbilled_energy(snapshot.members, days):
        title = Message("Energy without a contract")
        tasks.append(Task(title, detail, Message("Check contracts"), "/office/contracts", "meter"))
    files = list_held(office.folder)
    if held := [file for file in files if file.reason.is_statement]:
        title = Message(
            "{count} bank statement waits in the inbox",
            "{count} bank statements wait in the inbox",
            count=len(held),
        )
        tasks.append(
            Task(title, held[0].reason.describe(), Message("Check files"), f"{PATH}#inbox", "bank")
        )
    if held := [file for file in files if not file.reason.is_statement]:
        title = Message(
            "{count} file waits in the inbox", "{count} files wait in the inbox", count=len(held)
        )
        tasks.append(
            Task(title, held[0].reason.describe(), Message("Check files"), f"{PATH}#inbox", "meter")
        )
    if findings := check_plants(office, snapshot.members):
        title = Message(
            "{count} plant feeds in nothing", "{count} plants feed in nothing", count=len(findings)
        )
        action = Message("Check members")
        tasks.append(Task(title, findings[0].message, action, "/office/members", "meter"))
    if findings := check_mailbox(office.folder, office.settings.mailbox):
        title, action = Message("E-mail was not fetched"), Message("Check mailbox")
        tasks.append(Task(title, findings[0].message, action, "/office/settings/mailbox", "mail"))
    if findings := check_points(office, snapshot.members):
        title, action = Message("Answers of the grid operator"), Message("Check members")
        tasks.append(Task(title, findings[0].message, action, "/office/members", "people"))
    return tasks


def _list_witness_tasks(office: Office) -> Iterator[Task]:
    action, path = Message("Show details"), f"{PATH}#witness"
    if days := list_unconfirmed_days(office):
        title = Message(
            "{count} day waits for the witness",
            "{count} days wait for the witness",
            count=len(days),
        )
        is_disputed = any(member.is_disputed for item in days for member in item.members)
        detail = describe_unconfirmed(office, days)[0]
        yield Task(title, detail, action, path, "meter", "bad" if is_disputed else "wait")
    if findings := check_billed_days(office):
        title = Message("The witness contradicts billed readings")
        yield Task(title, findings[0].message, action, path, "meter", "bad")


def _list_gaps(snapshot: Snapshot, today: date) -> Iterator[Task]:
    office = snapshot.office
    if find_first_day(office) is None:
        detail = Message("Upload the grid operator's files to start billing.")
        yield Task(Message("No readings yet"), detail, _UPLOAD, f"{PATH}#upload", "meter")
        return
    days = assess_days(office, snapshot.members, date.min, today - timedelta(1), today)
    silent_since = None
    # The latest days usually lack all readings, because the next file has not come yet.
    while days and len(days[-1].missing) == days[-1].meter_count:
        silent_since = days.pop().day
    if gaps := [coverage for coverage in days if coverage.missing]:
        count = len({meter for coverage in gaps for meter in coverage.missing})
        detail = Message(
            "On {first}", "On {count} days from {first} on", count=len(gaps), first=gaps[0].day
        )
        yield Task(
            Message("{count} meter has gaps", "{count} meters have gaps", count=count),
            detail,
            Message("Fill gaps"),
            f"{PATH}?month={gaps[0].day:%Y-%m}",
            "meter",
        )
    if silent_since is not None and awaits_files(office, silent_since):
        yield Task(
            Message("New readings are due"),
            Message("All readings are missing since {day}.", day=silent_since),
            _UPLOAD,
            f"{PATH}#upload",
            "meter",
        )
