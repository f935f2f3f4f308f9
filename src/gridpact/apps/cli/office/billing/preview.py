"""`community try`: a preview of the invoices, without a community's folder."""

from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

import typer

from gridpact.apps.cli.interpretations import read_with_questions
from gridpact.apps.cli.office.commands import FileForm, SharingKey
from gridpact.apps.cli.office.readings.amounts import print_amounts
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, progress_bar, zone_from
from gridpact.apps.cli.simulation.init import profile_keys
from gridpact.core.errors import InputError, Problem
from gridpact.core.output_files import list_unhashed, replace_output, require_output_folder
from gridpact.core.text.translation import list_languages
from gridpact.core.units import MICRO_PER_CENT

if TYPE_CHECKING:
    from gridpact.community.invoicing.tax_profile import TaxProfile
    from gridpact.community.views.billing.preview import Preview

    Language = str
else:
    Language = Literal[tuple(list_languages())]  # a choice of the installed catalogues


def try_(
    members: Annotated[
        Path, typer.Argument(help="Your member table: XLSX, ODS or CSV, a row per metering point.")
    ],
    files: Annotated[
        list[Path],
        typer.Argument(help="Meter files, or the grid operator's reports; or their folder."),
    ],
    out: Annotated[Path, typer.Option(help="Folder for the pages.")] = Path("preview"),
    price: Annotated[
        list[str] | None,
        typer.Option(
            metavar="[TARIFF=]AMOUNT",
            help="Price per kWh from the community, for all members or for one tariff. "
            "Default: that of a new community.",
        ),
    ] = None,
    delivered: Annotated[
        str,
        typer.Option(metavar="AMOUNT", help="Price per kWh that producers get. Default: --price."),
    ] = "",
    retail: Annotated[
        str, typer.Option(metavar="AMOUNT", help="Suppliers' price per kWh, as 0.32 or 32ct.")
    ] = "0.32",
    feed_in: Annotated[
        str, typer.Option(metavar="AMOUNT", help="Feed-in tariff per kWh, as 0.08 or 8ct.")
    ] = "0.08",
    network_fee: Annotated[
        str,
        typer.Option(metavar="AMOUNT", help="Network fee per kWh of shared energy."),
    ] = "0.05",
    fee: Annotated[
        str, typer.Option(metavar="AMOUNT", help="Monthly fee of each participating member.")
    ] = "0",
    key: SharingKey = "dynamic",
    name: Annotated[str, typer.Option(help="Name of the community on the pages.")] = "",
    language: Annotated[
        Language | None,
        typer.Option(help="Language of the pages. Default: the member table's."),
    ] = None,
    time_zone: Annotated[str, typer.Option(help="Time zone of the community.")] = "Europe/Vienna",
    settings: FileForm = None,
    as_json: Json = False,
    tax_profile: Annotated[
        Path | None, typer.Option(help="Tax profile with your country and currency. Default: EUR.")
    ] = None,
) -> None:
    """Preview the invoices and each member's gain; needs no keys and writes only the preview.

    Example: `gridpact community try members.xlsx report.xlsx --price 0.12`
    """
    from gridpact.community.billing.drafts import Prices
    from gridpact.community.invoicing.tax_profile import get_shipped_profile, read_profile
    from gridpact.community.views.billing.preview import preview
    from gridpact.community.views.billing.preview_pages import list_page_names, write_pages

    # PDFs or a table without the preview's page could be anybody's.
    require_output_folder(out, *({page} for page in list_page_names()))
    zone_from(time_zone)
    profile = read_profile(tax_profile) if tax_profile else get_shipped_profile("AT")
    parts = (text.rpartition("=") for text in price or ())
    tariffs = {tariff: _price("--price", text, profile) for tariff, _, text in parts}
    read = partial(
        preview,
        members,
        files,
        Prices(
            retail=_price("--retail", retail, profile),
            feed_in=_price("--feed-in", feed_in, profile),
            network_fee=_price("--network-fee", network_fee, profile),
            taken=tariffs.pop("", None),
            delivered=_price("--delivered", delivered, profile) if delivered else None,
            tariffs=tariffs,
            fee_per_month=_fee(fee, profile),
        ),
        key=key,
        community=name,
        language=language,
        time_zone=time_zone,
        profile=profile,
    )
    result = read_with_questions(lambda keys: read(form=keys), profile_keys(settings or []))
    with (
        replace_output(out, "preview", unlisted=list_unhashed(out)) as aside,
        progress_bar("writing pages", quiet=as_json) as show,
    ):
        names = write_pages(result, aside, show)
    if as_json:
        print_json(_summary(result, out, names))
    else:
        _print(result, out, names)


def _price(option: str, text: str, profile: TaxProfile) -> int:
    from gridpact.community.members.cells import parse_price

    result = parse_price(text, profile=profile)
    if result is None:
        allowed = f"{profile.currency} per kWh, such as 0.12, or cents, such as 12ct"
        message = f"{text!r} is not a valid price; allowed: {allowed}"
        raise InputError([Problem(option, message)])
    return result


def _fee(text: str, profile: TaxProfile) -> int:
    """Read the monthly fee as millionths of the currency."""
    from gridpact.community.banking.readers.amounts import cents_of

    cents, max_fee = cents_of(text), profile.max_fee
    if cents is None or not 0 <= cents <= max_fee * 100:
        allowed = f"0 to {max_fee:g} {profile.currency} per month, such as 1.50"
        message = f"{text!r} is not a valid fee; allowed: {allowed}"
        raise InputError([Problem("--fee", message)])
    return cents * MICRO_PER_CENT


def _print(result: Preview, out: Path, names: list[str]) -> None:
    """Print the findings and remarks of a preview, its sums, and the path of its first page."""
    from gridpact.core.text.amounts import counted, money_with_code
    from gridpact.core.units import NANO_PER_CENT

    for line in result.findings:
        typer.echo(line)
    print_amounts(result.comparison)
    for remark in result.remarks:
        typer.echo(f"! {remark}")
    gains, kept = [outcome.gain_cents for outcome in result.outcomes], result.kept_cents
    owed = map(sum, zip(*(outcome.owed_cents for outcome in result.outcomes), strict=True))
    gained, more, pays, gets = (
        money_with_code(cents * NANO_PER_CENT, result.translator.currency)
        for cents in (sum(gains), abs(kept), *owed)
    )
    members = f"{sum(gain > 0 for gain in gains)} of {counted(len(gains), 'member')}"
    typer.echo(f"{result.days[0]} to {result.days[-1]}: {members} gain, in total {gained}")
    typer.echo(f"members pay {pays} and receive {gets}")
    if kept:
        typer.echo(
            f"the community keeps {more}" if kept > 0 else f"! the community pays {more} on top"
        )
    typer.echo(f"begin with {out / names[0]}")


def _summary(result: Preview, out: Path, names: list[str]) -> dict[str, Any]:
    """Return the `--json` object of a preview, with exact amounts."""
    return {
        "folder": str(out),
        "pages": names,
        "first_day": str(result.days[0]),
        "last_day": str(result.days[-1]),
        "gain_nano": sum(outcome.gain_nano for outcome in result.outcomes),
        "differences": len(result.differences),
        "remarks": result.remarks,
        "amounts": [amount._asdict() for amount in result.comparison.amounts],
        "members": [
            {
                "member": outcome.member.name,
                "taken_wh": outcome.taken.whole_wh,
                "allocated_wh": outcome.taken.shared_wh,
                "fed_in_wh": outcome.fed_in.whole_wh,
                "shared_wh": outcome.fed_in.shared_wh,
                "pays_cents": outcome.owed_cents[0],
                "gets_cents": outcome.owed_cents[1],
                "gain_nano": outcome.gain_nano,
            }
            for outcome in result.outcomes
        ],
    }
