"""`community terms`: show or change the prices and timetable of a trading community."""

from datetime import datetime
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, Passphrase, open_office
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.office.runner import Accept, Runner, Strict
from gridpact.apps.cli.office.trading.market_options import parse_assignments
from gridpact.apps.cli.options import Json
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.ledger.rules.genesis import Market
    from gridpact.ledger.rules.terms import MarketTerms


def terms(
    command: typer.Context,
    folder: Folder,
    changes: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="[KEY=VALUE]...",
            help="retail, feed_in and network_fee in cents per kWh; opening, gate, clearing and "
            "wait as durations such as 15min, or wait=files; readings (files or devices); "
            "correction_days; quotes (scarcity or limits); carbon, the grid's g of CO2 per kWh; "
            "supplier_prices (own or common); time_of_day, such as '17:00-21:00 mon-fri "
            "retail=42', or none.",
        ),
    ] = None,
    first_day: Annotated[
        datetime | None,
        typer.Option(
            "--from",
            formats=["%Y-%m-%d"],
            help="First day of the change. Default: the first day that has not opened.",
        ),
    ] = None,
    passphrase_file: Passphrase = None,
    strict: Strict = False,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Show the market terms of a trading community, or change them from a future day.

    With several validators, a change becomes a proposal that they must approve.

    Example: `gridpact community terms sonnfeld retail=29 --from 2027-01-01`
    """
    from gridpact.apps.cli.validators.proposals import print_proposals
    from gridpact.community.actions.trading.terms import ChangeTerms
    from gridpact.community.office import SETTINGS
    from gridpact.community.trading.retail_vat import check_retail_vat
    from gridpact.community.trading.terms import check_low_prices
    from gridpact.community.views.questions import apply_answers
    from gridpact.node.duty_key import has_duties

    if first_day is not None and not changes:
        raise InputError([Problem("--from", "needs a change, such as retail=29")])
    output = JsonOutput(command, as_json)
    if not changes and has_duties(folder) and not (folder / SETTINGS).is_file():
        history, market = _read_validator_terms(folder)
        _print_terms(history, market)
        output.print(terms=_encode_terms(history, market), findings=[])
        return
    runner = (
        Runner(command, folder, passphrase_file, strict=strict, accept=accept) if changes else None
    )
    office = runner.office if runner else open_office(folder)
    office.require_trading()
    action = ChangeTerms(parse_assignments(changes or []), first_day and first_day.date())
    if runner and (proposal := runner.run(action).result):
        print_proposals([proposal])
        typer.echo("until it is enacted, the terms remain:")
    _print_terms(office.terms.terms, office.market)
    reported = {finding.code for finding in runner.findings} if runner else set()
    unanswered = apply_answers(office, check_retail_vat(office.settings))
    vat_findings = [item for item in unanswered if item.code not in reported]
    for finding in vat_findings:
        typer.echo(str(finding) if finding.level == "note" else f"! {finding}")
    current_s = office.terms.at(office.now_s()).start_s
    coming = (dated for dated in office.terms.terms if dated.start_s >= current_s)
    for warning in dict.fromkeys(str(item) for dated in coming for item in check_low_prices(dated)):
        if warning not in map(str, runner.findings if runner else ()):
            typer.echo(f"! {warning}")
    findings = runner.encode_findings() if runner else []
    findings += [finding.to_json() for finding in vat_findings]
    output.print(terms=_encode_terms(office.terms.terms, office.market), findings=findings)


def _encode_terms(history: Sequence[MarketTerms], market: Market) -> list[dict[str, str]]:
    from gridpact.community.trading.terms import format_terms

    return [{"first_day": dated.first_day, **format_terms(dated, market)} for dated in history]


def _print_terms(history: Sequence[MarketTerms], market: Market) -> None:
    from gridpact.community.trading.terms import format_terms, join_terms

    previous: dict[str, str] = {}
    for dated in history:
        values = format_terms(dated, market)
        changed = {name: text for name, text in values.items() if previous.get(name) != text}
        if changed:
            typer.echo(f"from {dated.first_day}: {join_terms(changed)}")
        previous = values
    carbon_unit = ", and carbon is in g of CO2 per kWh from the grid" if market.carbon else ""
    typer.echo(f"prices are in cents per kWh{carbon_unit}")


def _read_validator_terms(folder: Path) -> tuple[Sequence[MarketTerms], Market]:
    from gridpact.community.trading.terms_update import require_market
    from gridpact.ledger.rules.terms import TermsHistory, terms_key
    from gridpact.node.candidacy import require_started
    from gridpact.node.membership.layout import LEDGER
    from gridpact.operations.view import read_ledger

    require_started(folder)
    with read_ledger(folder / LEDGER) as view:
        require_market(view)
        market = view.genesis.markets[0]
        history = view.get(terms_key(market.market), TermsHistory)
        return view.genesis.terms if history is None else history.terms, market
