"""`community terms`: show or change the prices and timetable of a trading community."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, Passphrase, open_key, open_office
from gridpact.apps.cli.office.market_options import parse_assignments
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.ledger.rules.terms import MarketTerms


def terms(
    command: typer.Context,
    folder: Folder,
    changes: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="[KEY=VALUE]...",
            help="retail, feed_in and network_fee in cents per kWh; opening, gate, clearing and "
            "wait as durations such as 15min; readings (files or devices); correction_days.",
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
) -> None:
    """Show the market terms of a trading community, or change them from a future day.

    With several validators, a change becomes a proposal that they must approve.

    Example: `gridpact community terms sonnfeld retail=29 --from 2027-01-01`
    """
    from gridpact.apps.cli.validators.proposals import print_proposals
    from gridpact.community.governance.drafts import ProposalDraft
    from gridpact.community.governance.voting import submit_proposal
    from gridpact.community.office import SETTINGS
    from gridpact.community.tariffs.prices import cents_text
    from gridpact.community.trading.terms import warn_of_low_prices
    from gridpact.community.trading.terms_update import plan_terms
    from gridpact.ledger.rules.seats import get_seats
    from gridpact.node.duty_key import DUTY_KEY, has_duties
    from gridpact.node.signer.keyfile import unlock_with
    from gridpact.operations.view import EntriesView

    if first_day is not None and not changes:
        raise InputError([Problem("--from", "needs a change, such as retail=29")])
    if not changes and has_duties(folder) and not (folder / SETTINGS).is_file():
        _print_terms(_read_validator_terms(folder))
        return
    office = open_office(folder, command if changes else None)
    office.require_trading()
    view = EntriesView(office.genesis, office.entries)
    if changes and len(get_seats(office.genesis, view).active) > 1:
        limit, values = office.settings.general_profile.max_price, parse_assignments(changes)
        draft = ProposalDraft(terms=values, start=first_day, max_price_cents=limit)
        print_proposals([submit_proposal(folder, unlock_with(folder / DUTY_KEY), draft)])
        typer.echo("until it is enacted, the terms remain:")
    elif changes:
        values, key = parse_assignments(changes), open_key(office, passphrase_file)
        office.finish(key)
        before = office.terms.terms
        office.write(plan_terms(office, values, first_day.date() if first_day else None), key)
        _warn_of_later_changes(before, office.terms.terms)
    _print_terms(office.terms.terms)
    settings = office.settings
    today = datetime.fromtimestamp(office.now_s(), settings.zone).date()
    gross = settings.get_comparison(today).retail
    if gross != settings.prices.get_comparison(today).retail:
        # Members would pay more than at their supplier if a price with VAT was entered.
        typer.echo(f"they exclude the community's VAT; with it, retail is {cents_text(gross)}")
    current_s = office.terms.at(office.now_s()).start_s
    coming = (dated for dated in office.terms.terms if dated.start_s >= current_s)
    for warning in dict.fromkeys(text for dated in coming for text in warn_of_low_prices(dated)):
        typer.echo(f"! {warning}")


def _warn_of_later_changes(before: Sequence[MarketTerms], after: Sequence[MarketTerms]) -> None:
    """Name the later terms that took over a new value, because they had repeated the old one."""
    from gridpact.community.trading.terms import format_terms

    old = {dated.first_day: format_terms(dated) for dated in before}
    changed = [dated for dated in after if format_terms(dated) != old.get(dated.first_day)]
    for dated in changed[1:]:
        values = format_terms(dated).items() - old[dated.first_day].items()
        listed = " ".join(f"{name}={text}" for name, text in sorted(values))
        typer.echo(
            f"! The terms from {dated.first_day} now have {listed} too. If the change should end "
            f"there, set the former value with --from {dated.first_day}.",
            err=True,
        )


def _print_terms(history: Sequence[MarketTerms]) -> None:
    from gridpact.community.trading.terms import format_terms

    previous: dict[str, str] = {}
    for dated in history:
        values = format_terms(dated)
        changed = [f"{name}={text}" for name, text in values.items() if previous.get(name) != text]
        if changed:
            typer.echo(f"from {dated.first_day}: {' '.join(changed)}")
        previous = values
    typer.echo("prices are in cents per kWh")


def _read_validator_terms(folder: Path) -> Sequence[MarketTerms]:
    from gridpact.ledger.rules.terms import TermsHistory, terms_key
    from gridpact.node.candidacy import require_started
    from gridpact.node.replica.folders import LEDGER
    from gridpact.operations.view import read_ledger

    require_started(folder)
    with read_ledger(folder / LEDGER) as view:
        history = view.get(terms_key(view.genesis.markets[0].market), TermsHistory)
        return view.genesis.terms if history is None else history.terms
