"""`community money` and `community supplier`: a member's summary and its comparison prices."""

from __future__ import annotations

from datetime import date, datetime
from math import isfinite
from typing import Annotated

import typer

from gridpact.apps.cli.office.books.reports import print_parts, print_records
from gridpact.apps.cli.office.commands import Folder, open_office
from gridpact.apps.cli.office.runner import Runner
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.units import MICRO_PER_CENT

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
    clear: Annotated[bool, typer.Option("--clear", help="Remove the stored prices.")] = False,
    as_json: Json = False,
) -> None:
    """Show or enter a member's own comparison prices, which change no amount and no document.

    Example: `gridpact community supplier sonnfeld "Ada Moser" --retail 28.5`
    """
    from gridpact.community.actions.members.supplier_prices import SetSupplierPrices
    from gridpact.community.database.supplier_prices import SupplierPrices, read_supplier_prices
    from gridpact.community.members.directory import person_named, read_people
    from gridpact.community.tariffs.prices import cents_text

    runner = Runner(command, folder, quiet=as_json)
    person = person_named(read_people(folder), member, "member")
    prices = SupplierPrices() if clear else read_supplier_prices(folder)[person.id]
    given = {"retail": retail, "feed_in": feed_in}
    for name, cents in given.items():
        if cents is not None:
            if not isfinite(cents * MICRO_PER_CENT):
                raise InputError([Problem(name, f"{cents} is not a price; give one such as 28.5")])
            prices = prices._replace(**{f"{name}_micro_per_kwh": round(cents * MICRO_PER_CENT)})
    if clear or retail is not None or feed_in is not None:
        runner.run(SetSupplierPrices(person.id, *prices))
    if as_json:
        print_json({"member": person.id, **prices._asdict(), "findings": runner.encode_findings()})
        return
    unit = get_price_unit(runner.office.settings.currency)
    for label, price in zip(("retail", "feed-in"), prices, strict=True):
        text = "the community's price" if price is None else f"{cents_text(price)} {unit}"
        typer.echo(f"{label}: {text}")
