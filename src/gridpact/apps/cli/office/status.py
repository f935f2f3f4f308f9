"""`community status`: the work that waits for the office."""

from __future__ import annotations

import typer

from gridpact.apps.cli.office.commands import (
    Folder,
    open_office,
)
from gridpact.community import clock


def status(folder: Folder) -> None:
    """List missing readings, overdue market work, held inbox files and unpaid documents.

    Example: `gridpact community status sonnfeld`
    """
    from gridpact.community.modes.lookup import get_mode
    from gridpact.community.views.checks import check_statements
    from gridpact.community.views.eda import check_points
    from gridpact.community.views.erasure import describe_erasures
    from gridpact.community.views.mailbox import check_mailbox, read_state
    from gridpact.community.views.members import holds_own_key, read_people
    from gridpact.community.views.money import open_lines
    from gridpact.community.views.readings import (
        check_plants,
        days_with_readings,
        describe_cancelled,
        describe_held,
        find_marks,
        list_held,
        not_yet_active,
        waiting_days,
    )
    from gridpact.core.text.amounts import counted

    office = open_office(folder)
    days = office.open_days()
    people = read_people(folder)
    members = [person for person in people if not person.is_forgotten]
    typer.echo(f"{office.settings.name}: {counted(len(members), 'member')}")
    for line in get_mode(office).describe_status(people, clock.today(office)):
        typer.echo(line)
    if settled := [*days, *get_mode(office).list_unbilled_days()]:
        periods = counted(len(office.issued_periods()), "period")
        typer.echo(f"last settled day: {max(settled)}; documents of {periods}")
    read = days_with_readings(office)
    waiting = waiting_days(office, people, read)
    provisional = find_marks(office, people, days).describe_provisional()
    for warning in (*waiting, *provisional, *not_yet_active(members), *describe_erasures(office)):
        typer.echo(f"! {warning}")
    for warning in describe_cancelled(office, read[0], read[-1]) if read else ():
        typer.echo(f"! {warning}")
    for finding in check_plants(office, members):
        typer.echo(f"! {finding}")
    mailbox = office.settings.mailbox
    if mailbox.server:
        fetched = read_state(folder, mailbox).fetched
        typer.echo(f"mailbox last read: {f'{fetched:%Y-%m-%d %H:%M}' if fetched else 'never'}")
    for finding in (*check_mailbox(folder, mailbox), *check_points(folder, members)):
        typer.echo(f"! {finding}")
    for line in describe_held(folder, list_held(folder)):
        typer.echo(line)
    if own := [person.member.name for person in members if holds_own_key(office, person)]:
        typer.echo(f"members with a key of their own: {', '.join(own)}")
    for finding in check_statements(office):
        typer.echo(f"! {finding}")
    for line in open_lines(office, clock.today(office)):
        typer.echo(line)
