"""`community contract`: the offers and contracts of an organiser's market."""

import re
from datetime import datetime
from decimal import Decimal
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gridpact.apps.cli.office.commands import Folder, open_office
from gridpact.apps.cli.office.runner import Runner, pass_runner, read_mail_password
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json
from gridpact.community import clock
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gridpact.community.actions.contracts.signing import NewPrice
    from gridpact.community.contracts.listing import ContractRow
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.ledger.supply.types import SupplyContract

contract = typer.Typer(
    name="contract",
    no_args_is_help=True,
    help="List the contracts of an organiser's market, and record steps signed on paper.",
)
_ISO = ["%Y-%m-%d"]
_HEADER = ("Id", "Seller", "Buyer", "Share", "Price", "First day", "Last day", "State")
Id = Annotated[str, typer.Argument(metavar="ID", help="Id from `contract list`, such as m1.2.")]
MemberName = Annotated[str, typer.Argument(help="Name or number of the member who signed.")]
Price = Annotated[
    str, typer.Option(metavar="CENTS", help="Cents per kWh without VAT; 0 for a gift.")
]
Point = Annotated[str, typer.Option(help="The member's metering point, if it has several.")]
FirstDay = Annotated[
    datetime | None, typer.Option(formats=_ISO, help="First day. Default: the earliest possible.")
]


@contract.command(name="list")
def list_(
    folder: Folder,
    member: Annotated[str, typer.Option(help="Show only this member's contracts.")] = "",
    as_json: Json = False,
) -> None:
    """List the open offers and all contracts.

    Example: `gridpact community contract list roof`
    """
    office = _require_contracts(open_office(folder))
    rows = _list_rows(office)
    if member:
        person = _find_member(office, member, "--member")
        rows = [row for row in rows if person in (row.seller, row.buyer)]
    _print(office, rows, as_json)


@contract.command()
@pass_runner("passphrase_file")
def offer(
    runner: Runner,
    seller: MemberName,
    share: Annotated[str, typer.Option(metavar="PERCENT", help="Share of the plant's feed-in.")],
    price: Price,
    first_day: Annotated[datetime, typer.Option(formats=_ISO, help="First day of supply.")],
    last_day: Annotated[
        datetime | None, typer.Option(formats=_ISO, help="Last day of supply. Default: open end.")
    ] = None,
    buyer: Annotated[str, typer.Option(help="The only member who may accept.")] = "",
    plant: Point = "",
    notice_days: Annotated[
        int | None, typer.Option(help="Notice period. Default: that of the settings.")
    ] = None,
    through_organiser: Annotated[
        bool, typer.Option("--through-organiser", help="The buyer pays through the organiser.")
    ] = False,
    as_json: Json = False,
) -> None:
    """Offer a share of a seller's feed-in to one member or to anybody.

    Example: `gridpact community contract offer roof m1 --share 25 --price 9 --first-day 2027-01-01`
    """
    from gridpact.community.actions.contracts import steps as actions
    from gridpact.community.actions.contracts.signing import NewPrice

    office = _require_contracts(runner.office)
    micro = _parse_number("--price", price)
    step = partial(
        actions.offer,
        share_ppm=_parse_number("--share", share.removesuffix("%").strip()),
        price_micro_per_kwh=micro,
        first_day=first_day.date(),
        last_day=last_day and last_day.date(),
        buyer=_find_member(office, buyer, "--buyer") if buyer else None,
        plant=plant,
        notice_days=notice_days,
        through_organiser=through_organiser,
    )
    person = _find_member(office, seller, "seller")
    offered = _sign(runner, person, step, NewPrice(micro, first_day.date()))
    _print(office, [_find_row(office, offered.id)], as_json)


@contract.command()
@pass_runner("passphrase_file")
def withdraw(runner: Runner, contract_id: Id) -> None:
    """Withdraw an open offer in the seller's name.

    Example: `gridpact community contract withdraw roof m1.2`
    """
    from gridpact.community.actions.contracts import steps as actions

    office = _require_contracts(runner.office)
    row, step = _find_row(office, contract_id), partial(actions.withdraw, contract_id=contract_id)
    _sign(runner, row.seller, step)
    typer.echo(f"Offer {contract_id} is withdrawn.")


@contract.command()
@pass_runner("passphrase_file")
def accept(
    runner: Runner,
    contract_id: Id,
    buyer: MemberName,
    first_day: FirstDay = None,
    point: Point = "",
    as_json: Json = False,
) -> None:
    """Accept an offer in a buyer's name.

    Example: `gridpact community contract accept roof m1.2 "Ben Kern"`
    """
    from gridpact.community.actions.contracts import steps as actions

    office = _require_contracts(runner.office)
    _find_row(office, contract_id)
    day = first_day and first_day.date()
    step = partial(actions.accept, contract_id=contract_id, point=point, first_day=day)
    _sign(runner, _find_member(office, buyer, "buyer"), step)
    _print(office, [_find_row(office, contract_id)], as_json)


@contract.command(name="price")
@pass_runner("passphrase_file")
def change_price(
    runner: Runner,
    contract_id: Id,
    price: Price,
    first_day: FirstDay = None,
    reason: Annotated[str, typer.Option(help="The seller's reason, which the buyer sees.")] = "",
    as_json: Json = False,
) -> None:
    """Announce a new price in the seller's name.

    Example: `gridpact community contract price roof m1.2 --price 13.5`
    """
    from gridpact.community.actions.contracts import steps as actions
    from gridpact.community.actions.contracts.signing import NewPrice

    office, micro = _require_contracts(runner.office), _parse_number("--price", price)
    row, day = _find_row(office, contract_id), first_day and first_day.date()
    step = partial(
        actions.change_price,
        contract_id=contract_id,
        price_micro_per_kwh=micro,
        first_day=day,
        reason=reason,
    )
    _sign(runner, row.seller, step, NewPrice(micro, day, contract_id))
    _print(office, [_find_row(office, contract_id)], as_json)


@contract.command()
@pass_runner("passphrase_file")
def end(
    runner: Runner,
    contract_id: Id,
    member: MemberName,
    last_day: Annotated[
        datetime | None,
        typer.Option(formats=_ISO, help="Last day. Default: the end of the notice period."),
    ] = None,
    by_agreement: Annotated[
        bool,
        typer.Option("--by-agreement", help="Waive the notice period; run it for both parties."),
    ] = False,
    as_json: Json = False,
) -> None:
    """End a contract in the name of its seller or its buyer.

    Example: `gridpact community contract end roof m1.2 "Ben Kern"`
    """
    from gridpact.community.actions.contracts import steps as actions

    office = _require_contracts(runner.office)
    _find_row(office, contract_id)
    day = last_day and last_day.date()
    step = partial(actions.end, contract_id=contract_id, last_day=day, by_agreement=by_agreement)
    _sign(runner, _find_member(office, member, "member"), step)
    _print(office, [_find_row(office, contract_id)], as_json)


@contract.command()
def pdf(
    folder: Folder,
    contract_id: Id,
    out: Annotated[Path | None, typer.Option(help="File to write. Default: ID.pdf.")] = None,
) -> None:
    """Write a contract as a PDF, or an open offer as a draft.

    Example: `gridpact community contract pdf roof m1.2`
    """
    from gridpact.community.contracts.pdf import render_contract
    from gridpact.community.members.directory import read_people

    office = _require_contracts(open_office(folder))
    record = _find_row(office, contract_id).contract
    _write(out or Path(f"{record.id}.pdf"), render_contract(office, record, read_people(folder)))


@contract.command()
def export(
    folder: Folder,
    out: Annotated[
        Path | None, typer.Option(help="XLSX or CSV file to write. Default: print the table.")
    ] = None,
) -> None:
    """Export the contracts' metering points and shares for the grid operator.

    Example: `gridpact community contract export roof --out shares.xlsx`
    """
    from gridpact.community.members.directory import read_people
    from gridpact.community.views.books.tables import format_table, write_csv, write_workbook
    from gridpact.community.views.contracts.grid_export import tabulate_shares
    from gridpact.core.text.translation import Translator

    office = _require_contracts(open_office(folder))
    table = tabulate_shares(office, read_people(folder))
    translator = Translator(office.settings.language, office.settings.country)
    if out is None:
        typer.echo(format_table(table, Translator("en"), office.settings.currency))
    elif out.suffix.lower() == ".csv":
        _write(out, write_csv(table, translator))
    elif out.suffix.lower() == ".xlsx":
        _write(out, write_workbook([table], translator))
    else:
        raise InputError([Problem("--out", f"{out} must end in .xlsx or .csv.")])


def _sign(
    runner: Runner,
    person: Person,
    step: Callable[..., SupplyContract],
    price: NewPrice | None = None,
) -> SupplyContract:
    """Sign a contract action in a member's name, and notify the other party by e-mail."""
    from gridpact.community.actions.contracts.signing import SignContractStep
    from gridpact.community.mail import password as mail_password

    session, office = runner.session, runner.office
    session.read_mail_password = lambda: (
        read_mail_password(None)
        or mail_password.read_mail_password(office.folder, office.settings.mail, session.key)
    )
    action = SignContractStep(
        lambda office, key: step(office, person, key, session.today), price=price
    )
    plan = runner.plan(action)
    runner.findings += plan.findings  # The runner would print them where `--json` has its object.
    for finding in plan.findings:
        typer.echo(f"! {finding}", err=True)
    outcome = runner.apply(action, plan)
    for finding in outcome.findings:
        typer.echo(f"! {finding}", err=True)
    return outcome.result.contract


def _require_contracts(office: Office) -> Office:
    if not office.settings.has_contracts:
        text = "is not an organiser's market; create one with `community init --market contracts`"
        raise InputError([Problem(str(office.folder), text)])
    return office


def _find_member(office: Office, name: str, where: str) -> Person:
    from gridpact.community.members.directory import person_named, read_people

    return person_named(read_people(office.folder), name, where)


def _list_rows(office: Office) -> list[ContractRow]:
    from gridpact.community.contracts.listing import list_contract_rows
    from gridpact.community.members.directory import read_people

    return list_contract_rows(office, read_people(office.folder), clock.today(office))


def _find_row(office: Office, contract_id: str) -> ContractRow:
    from gridpact.community.contracts.records import find_contract

    record = find_contract(office, contract_id)
    return next(row for row in _list_rows(office) if row.contract.id == record.id)


def _parse_number(option: str, text: str) -> int:
    """Convert percent to ppm, or cents to millionths of the currency."""
    if not re.fullmatch(r"[0-9]{1,9}([.,][0-9]{1,4})?", text):
        message = f"{text!r} is not a number with at most 4 decimals. Write it like 12.5."
        raise InputError([Problem(option, message)])
    return int(Decimal(text.replace(",", ".")).scaleb(4))


def _write(path: Path, content: bytes) -> None:
    from gridpact.core.files import OWNER_ONLY
    from gridpact.core.output_files import write_output

    write_output(path, content, OWNER_ONLY)
    typer.echo(f"Wrote {path}.")


def _print(office: Office, rows: Sequence[ContractRow], as_json: bool) -> None:
    from gridpact.community.contracts.listing import describe_pending, list_warnings
    from gridpact.community.views.books.tables import Table, format_table
    from gridpact.core.text.translation import Message, Translator

    warnings, translator = (
        list(map(str, list_warnings(office, rows))),
        Translator("en", currency=office.settings.currency),
    )
    if as_json:
        print_json(
            {
                "contracts": [_to_json(row, str(clock.today(office))) for row in rows],
                "warnings": warnings,
            }
        )
        return
    cells = [
        (
            row.contract.id,
            row.seller.member.name,
            row.buyer.member.name if row.buyer else "anybody",
            f"{row.share_percent:f} %",
            translator.format_cents_per_kwh(row.price_micro_per_kwh),
            row.contract.first_day,
            "cancelled" if row.is_cancelled else str(row.last_day or "open"),
            row.state,
        )
        for row in rows
    ]
    table = Table(Message("Contracts"), _HEADER, cells)
    typer.echo(format_table(table, translator, office.settings.currency))
    for row in rows:
        for text in describe_pending(row, clock.today(office), translator):
            typer.echo(f"{row.contract.id}: {translator.render(text)}")
    for warning in warnings:
        typer.echo(f"! {warning}")


def _to_json(row: ContractRow, today: str) -> dict[str, Any]:
    record, request = row.contract, row.contract.get_end_request(today)
    return {
        "id": record.id,
        "state": row.state,
        "seller": record.seller,
        "buyer": record.buyer or None,
        "share_ppm": record.terms.share_ppm,
        "price_micro_per_kwh": row.price_micro_per_kwh,
        "first_day": record.first_day,
        "last_day": row.last_day and str(row.last_day),
        "notice_days": record.terms.notice_days,
        "through_organiser": bool(record.terms.through_organiser),
        "price_changes": {
            change.first_day: change.price_micro_per_kwh for change in record.price_changes
        },
        "requested_last_day": request and request.last_day,
    }
