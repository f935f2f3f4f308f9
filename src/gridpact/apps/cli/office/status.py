"""`community status`: the work that waits for the office."""

from typing import TYPE_CHECKING

import typer

from gridpact.apps.cli.office.commands import Folder
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.options import Json
from gridpact.community import clock

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.community.office import Office
    from gridpact.community.views.readings.devices.silence import SilentMeter
    from gridpact.community.views.snapshot import Snapshot

_NAMED_METERS_MAX = 3


def status(command: typer.Context, folder: Folder, as_json: Json = False) -> None:
    """List open questions, missing readings, overdue market work, held files and unpaid documents.

    Example: `gridpact community status sonnfeld`
    """
    from gridpact.community.views.backups.office_copy import describe_copy, read_status
    from gridpact.community.views.questions import list_questions
    from gridpact.community.views.readings.devices.silence import find_silent_meters
    from gridpact.community.views.snapshot import CommunitySource
    from gridpact.core.text.amounts import counted

    output, snapshot = JsonOutput(command, as_json), CommunitySource(folder).read()
    office, questions, silent = snapshot.office, [], []
    typer.echo(f"{office.settings.name}: {counted(len(snapshot.members), 'member')}")
    if (copy := read_status(folder)) is not None and copy.is_retired:
        # All other advice would be for an office that must do nothing any more.
        typer.echo("\n".join(describe_copy(folder)))
    else:
        _print_state(snapshot)
        silent = find_silent_meters(office, snapshot.members)
        for line in (*_describe_silent(silent), *_describe_periods(snapshot)):
            typer.echo(line)
        # The questions come last, where a long list of open amounts cannot hide them.
        for question in (questions := list_questions(office)):
            typer.echo(f"! {question.finding}")
    output.print(
        questions=[{"id": q.id, "finding": q.finding.to_json()} for q in questions],
        silent_meters=[meter._asdict() for meter in silent],
    )


def _describe_silent(meters: list[SilentMeter]) -> Iterator[str]:
    """Name the first few meters, and count the others."""
    for meter in meters[:_NAMED_METERS_MAX]:
        yield f"! meter of {meter.name}: {meter.describe()}"
    if count := len(meters[_NAMED_METERS_MAX:]):
        yield f"  and {count} more; `--json` and the page Readings list them all"


def _print_state(snapshot: Snapshot) -> None:
    from gridpact.community.actions.payments.bank_files import check_unmatched_entries
    from gridpact.community.backups.restore import read_restore
    from gridpact.community.billing.issue_log import read_closed_bills
    from gridpact.community.demo_guard import is_demo
    from gridpact.community.mail.mailbox.state import check_mailbox, describe_ignored, read_state
    from gridpact.community.members.keys import holds_own_key
    from gridpact.community.modes.lookup import get_mode
    from gridpact.community.office import command_line
    from gridpact.community.payments.balance_report import open_lines
    from gridpact.community.readings.cancellations import describe_cancelled
    from gridpact.community.readings.checks.silent_plants import check_plants
    from gridpact.community.readings.gaps import days_with_readings, not_yet_active, waiting_days
    from gridpact.community.readings.inbox import describe_held, list_held
    from gridpact.community.readings.quality import find_marks
    from gridpact.community.views.backups.office_copy import describe_copy, read_partner_status
    from gridpact.community.views.backups.unrecorded import check_records
    from gridpact.community.views.billing.checks import check_statements
    from gridpact.community.views.governance.anchoring import check_anchors
    from gridpact.community.views.members.erasure import describe_erasures
    from gridpact.community.views.readings.eda import check_points
    from gridpact.community.views.trading.default_quotes import DefaultQuotes
    from gridpact.core.text.amounts import counted
    from gridpact.operations.separation import find_exposure

    office, people, members = snapshot.office, list(snapshot.people.values()), snapshot.members
    folder, days = office.folder, office.open_days()
    if not read_restore(folder).is_confirmed:
        confirm = command_line("confirm-restore", folder)
        typer.echo(f"! This folder is a backup, and issues nothing until you run `{confirm}`.")
        if read_partner_status(folder) is not None:
            typer.echo("! The partners' copy is normally newer; see `gridpact manual office-loss`.")
    for finding in check_records(office):
        typer.echo(f"! {finding}")
    for line in get_mode(office).describe_status(people, clock.today(office)):
        typer.echo(line)
    if exposure := find_exposure(office.view):
        typer.echo(f"! {exposure.describe(folder)}")
    traded = (day for day in get_mode(office).list_unbilled_days() if not office.is_shared(day))
    if settled := [*days, *traded]:
        # A period that only the ledger has is reported above, and has no documents here.
        periods = counted(len(office.issued_periods() & read_closed_bills(office).keys()), "period")
        typer.echo(f"last settled day: {max(settled)}; documents of {periods}")
    read = list(filter(office.settings.bills_day, days_with_readings(office)))
    waiting = waiting_days(office, people, read)
    billed = list(filter(office.settings.bills_day, days))
    provisional = find_marks(office, people, billed).describe_provisional()
    for warning in (*waiting, *provisional, *not_yet_active(members), *describe_erasures(office)):
        typer.echo(f"! {warning}")
    for warning in describe_cancelled(office, read[0], read[-1]) if read else ():
        typer.echo(f"! {warning}")
    for finding in (*check_plants(office, members), *DefaultQuotes(office).check_members(members)):
        typer.echo(f"! {finding}")
    mailbox = office.settings.mailbox
    if mailbox.server:
        state = read_state(folder, mailbox)
        fetched = state.fetched
        typer.echo(f"mailbox last read: {f'{fetched:%Y-%m-%d %H:%M}' if fetched else 'never'}")
        for note in describe_ignored(state.ignored, len(state.unlisted)):
            typer.echo(str(note))
    for finding in (*check_mailbox(folder, mailbox), *check_points(office, members)):
        typer.echo(f"! {finding}")
    copies = describe_copy(folder)
    if not (copies or is_demo(folder) or office.is_rehearsal):
        choose = command_line("copy", folder, "--to", "ADDRESS")
        copies = [f"no copy in a second place; choose one with `{choose}`"]
    for line in (*copies, *describe_held(folder, list_held(folder))):
        typer.echo(line)
    for finding in check_anchors(folder, office.settings):
        typer.echo(str(finding) if finding.level == "note" else f"! {finding}")
    if own := [person.member.name for person in members if holds_own_key(office, person)]:
        typer.echo(f"members with a key of their own: {', '.join(own)}")
    for finding in (*check_statements(office), *check_unmatched_entries(office)):
        typer.echo(f"! {finding}")
    for warning in _describe_bank_files(office):
        typer.echo(f"! {warning}")
    for line in open_lines(office, clock.today(office)):
        typer.echo(line)


def _describe_periods(snapshot: Snapshot) -> Iterator[str]:
    """Name the next step of each period that is on the office's to-do list."""
    from gridpact.community.actions.billing.issuance.readiness import check_periods
    from gridpact.community.office import command_line
    from gridpact.community.views.billing.periods import State, list_pending

    office = snapshot.office
    today = clock.today(office)
    pending = list_pending(snapshot, today) if snapshot.members else []
    stops = check_periods(snapshot, pending, today)
    for period in pending:
        name = period.name
        close = command_line("close", office.folder, name)
        if period.state is not State.READY:
            title, detail = period.describe_step()
            yield f"! {title}. {detail} Run `{close}`." if period.bills else f"{title}. {detail}"
        elif name not in stops:
            yield f"{name} has all its readings; check it with `{close} --dry-run`"
        elif not stops[name]:
            yield f"{name} is ready to bill: {close}"
        else:
            yield f"! {name} cannot be billed yet: {stops[name][0]}"
            if count := len(stops[name][1:]):
                yield f"  and {count} more; see `{close} --dry-run`"


def _describe_bank_files(office: Office) -> Iterator[str]:
    """Name the SEPA files that must not simply be uploaded, and the payments that are missing."""
    from gridpact.community.office import command_line
    from gridpact.community.views.payments.bank_files import (
        FILE_RESTORED,
        check_files,
        list_missed_payments,
    )

    for name, findings in check_files(office).items():
        yield from (f"{name}: {finding}" for finding in findings)
        if any(finding.code != FILE_RESTORED for finding in findings):
            withdraw = command_line("bank withdraw", office.folder, name)
            again = command_line("bank sepa", office.folder)
            yield f"If {name} has not gone to the bank, run `{withdraw}` and then `{again}`."
    for due in list_missed_payments(office, clock.today(office)):
        command = command_line("bank not-executed", office.folder, due.item.documents[-1])
        yield (
            f"{due.item.member.name}: the statements lack the payment of {due.sent}. "
            f"If the bank did not execute it, run `{command}`."
        )
