"""`community money` and `community supplier`: a member's summary and its supplier's prices."""

import sys
from datetime import date, datetime
from functools import partial
from math import isfinite
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.books.reports import print_parts, print_records
from gridpact.apps.cli.office.commands import Folder, Passphrase, open_office
from gridpact.apps.cli.office.runner import Accept, Runner
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.units import MICRO_PER_CENT

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.node.signer.keyfile import SigningKey

Member = Annotated[str, typer.Argument(help="Name, member number or id.")]
_DAY = ["%Y-%m-%d"]


def money(
    folder: Folder,
    member: Member,
    first: Annotated[
        datetime | None, typer.Option("--from", formats=_DAY, help="First day. Default: all.")
    ] = None,
    last: Annotated[datetime | None, typer.Option("--to", formats=_DAY, help="Last day.")] = None,
    as_json: Json = False,
) -> None:
    """Show what a member owes today, and what it has paid and saved after fees.

    Example: `gridpact community money sonnfeld "Ada Moser" --from 2026-01-01 --to 2026-12-31`
    """
    from gridpact.community.views.books.letters import describe_money
    from gridpact.community.views.books.records import read_records
    from gridpact.community.views.summary.service import MoneyView

    office = open_office(folder)
    records = read_records(office)
    span = first.date() if first else date.min, last.date() if last else date.max
    summary = MoneyView(office).summarize(records.find_member(member), *span)
    if not as_json:
        print_parts(records, describe_money(summary, office.settings.currency))
        return
    saving = summary.saving
    print_records(
        records,
        member=summary.member,
        owed_cents=summary.owed_cents,
        credit_cents=summary.credit_cents,
        paid_cents=summary.paid_cents,
        saved_cents=summary.saved_cents,
        fees_cents=saving.fees_cents,
        periods=sorted(saving.periods),
        retail_micro_per_kwh=sorted(saving.retail_micro_per_kwh),
        feed_in_micro_per_kwh=sorted(saving.feed_in_micro_per_kwh),
    )


def supplier(
    command: typer.Context,
    folder: Folder,
    member: Member,
    retail: Annotated[
        float | None, typer.Option(help="The supplier's ct/kWh, with network charges and taxes.")
    ] = None,
    feed_in: Annotated[
        float | None, typer.Option(help="The ct/kWh that feed-in earns, without VAT.")
    ] = None,
    retail_windows: Annotated[
        str,
        typer.Option(
            help="Hours with another retail price, as in '22:00-06:00 19; 17:00-21:00 mon-fri 42'. "
            "A new --retail without them holds all day."
        ),
    ] = "",
    feed_in_windows: Annotated[
        str, typer.Option(help="Hours with another feed-in price, in the same form.")
    ] = "",
    first: Annotated[
        datetime | None,
        typer.Option(
            "--from",
            formats=_DAY,
            help="First day of these prices. Default: all days, or the first day that has not "
            "opened if they apply to trades.",
        ),
    ] = None,
    clear: Annotated[
        bool,
        typer.Option(
            "--clear",
            help="Delete the stored prices, or only the entry of --from. "
            "With a new price, the other one becomes the community's.",
        ),
    ] = False,
    passphrase_file: Passphrase = None,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Show or enter the prices of a member's own supplier, with which savings are compared.

    In a market with the term supplier_prices=own, the member trades at no worse prices.

    Example: `gridpact community supplier sonnfeld "Ada Moser" --retail 28.5 --from 2026-03-01`
    """
    from gridpact.community import clock
    from gridpact.community.actions.members.supplier_prices import SetSupplierPrices, find_first_day
    from gridpact.community.database.supplier_prices import (
        PRICE_KEYS,
        SupplierPrices,
        read_supplier_history,
    )
    from gridpact.community.members.directory import person_named, read_people
    from gridpact.community.trading.own_prices import find_binding_day, format_supplier_prices

    runner = Runner(command, folder, passphrase_file, quiet=as_json, accept=accept)
    person = person_named(read_people(folder), member, "member")
    first_day = first.date() if first else None
    day = first_day or date.max
    outcome = None
    has_prices = retail is not None or feed_in is not None or retail_windows or feed_in_windows
    if clear or has_prices:
        since = find_first_day(runner.office, person, first_day, clock.today(runner.office))
        day = since if since > date.min else date.max
        action = SetSupplierPrices(
            person.id,
            None if retail is None else _convert_cents(retail, "retail"),
            None if feed_in is None else _convert_cents(feed_in, "feed_in"),
            retail_windows,
            feed_in_windows,
            first_day,
            reset=PRICE_KEYS if clear and has_prices else (),
        )
        if not (passphrase_file or sys.stdin.isatty()):
            # Released scripts give no passphrase, and must not wait at a prompt.
            runner.session.unlock = partial(_unlock_without_prompt, folder)
        elif find_binding_day(runner.office, person):
            _ = runner.session.key  # A wrong passphrase must change nothing.
        outcome = runner.run(action)
    history = read_supplier_history(folder)[person.id]
    if as_json:
        binds_from = outcome.result.isoformat() if outcome and outcome.result else None
        result = {"binds_from": binds_from, "findings": runner.encode_findings()}
        print_json({"member": person.id, **history.on(day).to_json(), **result})
        return
    unit = get_price_unit(runner.office.settings.currency)
    for since, prices in history.entries or [(date.min, SupplierPrices())]:
        if since > date.min:
            typer.echo(f"from {since}")
        for key, text in format_supplier_prices(prices).items():
            shown = f"{text} {unit}" if text else "the community's price"
            typer.echo(f"{key.replace('_', '-')}: {shown}")
    if outcome:
        typer.echo(str(outcome.summary))


def _convert_cents(cents: float, name: str) -> int:
    if not isfinite(cents * MICRO_PER_CENT):
        raise InputError([Problem(name, f"{cents} is not a price; give one such as 28.5")])
    return round(cents * MICRO_PER_CENT)


def _unlock_without_prompt(folder: Path) -> SigningKey:
    from gridpact.community.actions.backups.office_key import check_key
    from gridpact.community.office import KEY
    from gridpact.node.signer.keyfile import unlock_with

    check_key(folder)
    return unlock_with(folder / KEY)
