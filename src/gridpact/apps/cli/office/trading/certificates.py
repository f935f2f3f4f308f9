"""`community certificates`: members' green certificates, and their statements."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gridpact.apps.cli.office.commands import Folder, open_office
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, print_rows
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.community.office import Office
    from gridpact.community.views.trading.certificates import CertificateAccount


def certificates(
    folder: Folder,
    member: Annotated[
        str, typer.Argument(help="Name, number or e-mail address of a member. Default: all.")
    ] = "",
    month: Annotated[
        str, typer.Option(help="Month of the consumption, such as 2026-11.", show_default="latest")
    ] = "",
    statement: Annotated[
        Path | None,
        typer.Option(help="Write the member's statement of that month, for `gridpact verify`."),
    ] = None,
    as_json: Json = False,
) -> None:
    """Show members' green certificates, and the share of their consumption that these match.

    To buy, sell or stop retiring them, use `community instruct`.

    Example: `gridpact community certificates sonnfeld "Ada Moser" --statement ada.json`
    """
    from gridpact.community.members.directory import person_named, read_people
    from gridpact.community.views.trading.certificates import has_certificates, read_certificates

    office, people = open_office(folder), read_people(folder)
    if not has_certificates(office.view):
        text = (
            "issues no certificates; in a trading community, set `certificates` in community.toml "
            "and read the member table again"
        )
        raise InputError([Problem(str(folder), text)])
    if statement and not member:
        raise InputError([Problem("--statement", "is for one member; name it after the folder")])
    chosen = [person_named(people, member, "MEMBER")] if member else people
    accounts = [
        (person, account)
        for person in chosen
        if not person.is_forgotten and (account := read_certificates(office.view, person.id, month))
    ]
    months = sorted({name for _, account in accounts for name in account.months})
    # A statement can also prove an archived month, and reports a wrong one itself.
    if month and month not in months and not statement:
        text = f"{month!r} has no final day; choose one of: {', '.join(months) or 'none yet'}"
        raise InputError([Problem("--month", text)])
    written = (
        _write_statement(office, accounts[0][0].id, accounts[0][1], statement) if statement else {}
    )
    if as_json:
        rows = [{"id": p.id, "name": p.member.name, **_build_json(own)} for p, own in accounts]
        print_json({"members": rows, **written})
        return
    header = ["member", "month", "used kWh", "matched kWh", "share", "held kWh"]
    print_rows([header, *([person.member.name, *_format_sums(own)] for person, own in accounts)])
    for _, account in accounts if member else ():
        _print_details(account, office.settings.currency)
    if written:
        typer.echo(f"\nwrote {statement}; check it against block {written['height']} with:")
        typer.echo(f"gridpact verify {statement} --root {written['root']}")


def _write_statement(
    office: Office, member: str, account: CertificateAccount, path: Path
) -> dict[str, Any]:
    from gridpact.community.views.trading.certificates import write_statement
    from gridpact.core.files import OWNER_ONLY
    from gridpact.core.output_files import write_output

    with office.ledger() as store, store.one_moment():
        written = write_statement(store, member, account.month)
    write_output(path, written.data, OWNER_ONLY)
    return {"statement": str(path), "height": written.height, "root": written.block_hash}


def _build_json(account: CertificateAccount) -> dict[str, Any]:
    return {
        "month": account.month,
        "used_wh": account.used_wh,
        "matched_wh": account.matched_wh,
        "matched_permille": account.matched_permille,
        "held_wh": account.held_wh,
        "hours": [
            {"hour": hour, "used_wh": sums.used_wh, "matched_wh": sums.matched_wh}
            for hour, sums in account.hours.items()
        ],
        "holdings": [holding._asdict() for holding in account.holdings],
        "trades": [trade._asdict() | {"day": str(trade.day)} for trade in account.trades],
    }


def _format_sums(account: CertificateAccount) -> list[str]:
    energies = map(_format_kwh, (account.used_wh, account.matched_wh))
    share = _format_share(account.matched_permille)
    return [account.month or "-", *energies, share, _format_kwh(account.held_wh)]


def _print_details(account: CertificateAccount, currency: str) -> None:
    from gridpact.core.text.amounts import money_with_code

    hours = [
        [
            f"{hour:02}:00",
            *map(_format_kwh, (sums.used_wh, sums.matched_wh)),
            _format_share(sums.permille),
        ]
        for hour, sums in account.hours.items()
        if sums.used_wh
    ]
    holdings = [
        [held.month, held.technology, _format_kwh(held.energy_wh), _format_kwh(held.offered_wh)]
        for held in account.holdings
    ]
    trades = [
        [
            str(trade.day),
            "sold" if trade.is_sale else "bought",
            _format_kwh(trade.energy_wh),
            money_with_code(trade.amount_nano, currency),
        ]
        for trade in account.trades
    ]
    for header, rows in (
        (["hour", "used kWh", "matched kWh", "share"], hours),
        (["produced", "technology", "held kWh", "on offer"], holdings),
        (["day", "trade", "kWh", "without VAT"], trades),
    ):
        if rows:
            typer.echo()
            print_rows([header, *rows])


def _format_kwh(energy_wh: int) -> str:
    return f"{energy_wh / 1000:.3f}"


def _format_share(permille: int | None) -> str:
    return "-" if permille is None else f"{permille / 10:.1f} %"
