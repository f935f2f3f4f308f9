"""`community move`: continue a community in another market, or on validators."""

import dataclasses
import shlex
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.commands import (
    DRY_RUN,
    DryRun,
    Folder,
    Passphrase,
    lock_office,
    open_office,
    unlock_office_key,
)
from gridpact.apps.cli.office.final_copy import copy_afterwards
from gridpact.apps.cli.office.trading import market_options as options
from gridpact.apps.cli.output import progress_bar
from gridpact.core.errors import InputError, Problem
from gridpact.core.registry import MARKETS
from gridpact.core.scratch import scratch_folder

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.community.actions.succession.plan import Destination, Plan
    from gridpact.community.office import Office
    from gridpact.community.trading.validators import Consortium
    from gridpact.ledger.rules.genesis import Genesis
    from gridpact.node.signer.keyfile import SigningKey

_MARKET_OPTIONS = {"start", "slot_minutes", "readings", "term", "rule", "carbon", "grid"}
"""Options that found a new market, even one of the same design."""
_OF_THE_NODES = ("--validator ", "--local-validators ", "--engine ", "--host ", "--port ")
_INHERITED = ("voting", "witness")
"""Options that other validators take over from an unfinished move, unless they are given again."""
_OF_THE_COMMAND = {"folder", "passphrase_file", "dry_run", "copy", "replace_validators"}


def move(
    command: typer.Context,
    folder: Folder,
    market: Annotated[
        str | None,
        typer.Option(help=f"New market: {', '.join(m for m in MARKETS if m != 'sharing')}."),
    ] = None,
    passphrase_file: Passphrase = None,
    dry_run: DryRun = False,
    stop_trading: Annotated[
        bool,
        typer.Option(
            "--stop-trading", help="Stop opening trading days, to prepare a change of market."
        ),
    ] = False,
    copy: Annotated[
        Path | None,
        typer.Option(metavar="FOLDER", help="With --rehearsal: move a copy in this new folder."),
    ] = None,
    replace_validators: Annotated[
        bool,
        typer.Option(
            "--replace-validators",
            help=(
                "Replace the other validators of an unfinished move; name all of them with "
                "--validator."
            ),
        ),
    ] = False,
    start: options.Start = None,
    slot_minutes: options.SlotMinutes = 15,
    readings: options.Readings = "files",
    term: options.Terms = None,
    rule: options.Rules = None,
    certificates: options.Certificates = None,
    carbon: options.Carbon = None,
    grid: options.Grid = None,
    rehearsal: options.Rehearsal = None,
    validator: options.Validators = None,
    local_validators: options.LocalValidators = None,
    engine: options.Engine = None,
    voting: options.Voting = "fixed",
    witness: options.Witness = None,
    host: options.Host = "127.0.0.1",
    port: options.Port = 7101,
) -> None:
    """Freeze the ledger, and continue on a new one with another market, engine or voting.

    Members, balances, invoices and numbering are carried over. Prices stay as they are, and so
    do the slots and readings of a market, unless you give them. On validators, the command makes
    a proposal. Run it again once that is approved, or to finish an interrupted move.

    Example: `gridpact community move sonnfeld --market auction --start 2026-12-01`
    """
    from gridpact.apps.cli.office.governance.consortium_move import move_consortium
    from gridpact.community.actions.succession.move import read_old_chain
    from gridpact.community.actions.succession.rehearsal import is_copy
    from gridpact.community.office import LEDGER, is_moving
    from gridpact.node.client.submission import runs_by_itself

    given = options.list_given(command)
    if read_old_chain(folder) or (runs_by_itself(folder / LEDGER) and not is_moving(folder)):
        move_consortium(command, folder, partial(_read_destination, command))
        return
    if stop_trading:
        _stop_trading(open_office(folder, command), given)
        return
    if copy is not None and rehearsal is None:
        raise InputError([Problem("--copy", "is for rehearsals; add --rehearsal")])
    home = copy if copy is not None and (is_moving(copy) or is_copy(copy)) else folder
    if is_moving(home):
        _continue(command, home, passphrase_file, dry_run=dry_run)
    elif replace_validators:
        text = "applies only to an unfinished move; later, use `gridpact validator proposal new`"
        raise InputError([Problem("--replace-validators", text)])
    else:
        _begin(command, open_office(home, command), copy, passphrase_file, dry_run=dry_run)


def _list_choices(command: typer.Context) -> list[str]:
    """Return the given options that configure the new ledger, with validators' fingerprints."""
    from gridpact.node.candidacy import read_candidate

    choices = []
    for name in sorted(options.list_given(command) - _OF_THE_COMMAND):
        value = command.params[name]
        for item in value if isinstance(value, list | tuple) else [value]:
            if name == "validator":
                partner = read_candidate(Path(item))
                choice = f"{partner.name} ({partner.to_admission().compute_fingerprint()})"
            else:
                choice = str(item).removesuffix(" 00:00:00")
            choices.append(f"--{name.replace('_', '-')} {choice}")
    return choices


def _continue(
    command: typer.Context, folder: Path, passphrase_file: Path | None, *, dry_run: bool
) -> None:
    from gridpact.community.actions.succession.move import read_options, replace_validators
    from gridpact.community.office import command_line

    begun, choices = read_options(folder), _list_choices(command)
    if is_replacing := command.params["replace_validators"]:
        if not command.params["validator"]:
            raise InputError(
                [
                    Problem(
                        "--replace-validators", "needs --validator for each of the other validators"
                    )
                ]
            )
        # The voting policy and the witness must not fall back to their defaults unnoticed.
        given = options.list_given(command)
        replaced = (*_OF_THE_NODES, *(f"--{name} " for name in _INHERITED if name in given))
        kept = [text for text in begun if not text.startswith(replaced)]
        begun = [*kept, *(text for text in choices if text.startswith(replaced))]
        for name, _, value in (text.removeprefix("--").partition(" ") for text in begun):
            if name in _INHERITED:
                command.params[name] = value
    if different := [text for text in choices if text not in begun]:
        text = (
            f"its unfinished move was started without {', '.join(different)}; finish it with "
            f"`{command_line('move', folder)}`. Only the validators can still change, with "
            "--replace-validators"
        )
        raise InputError([Problem(str(folder), text)])
    typer.echo(f"{folder}: continuing the unfinished move")
    consortium = options.read_founding(command, "").consortium if is_replacing else None
    for line in options.describe_validators(consortium) if consortium else ():
        typer.echo(line)
    if dry_run:
        typer.echo(DRY_RUN)
        return
    command.with_resource(copy_afterwards(folder))
    command.with_resource(lock_office(folder))
    key = unlock_office_key(folder, passphrase_file)
    if consortium is not None:
        genesis = replace_validators(folder, consortium, begun)
        typer.echo("! a validator that joined the earlier genesis needs a new candidate folder too")
        _hand_over(folder, consortium, genesis, key)
    elif not _finish(folder, key):
        node = shlex.join(["gridpact", "node", str(folder)])
        text = f"its validator is not running; start `{node}`, and repeat this command"
        raise InputError([Problem(str(folder), text)])


def _stop_trading(office: Office, given: set[str]) -> None:
    from gridpact.community.actions.succession.obstacles import KEEPS_MARKET, has_certificates
    from gridpact.community.actions.succession.plan import require_movable
    from gridpact.community.office import node_command
    from gridpact.core.files import write_atomically
    from gridpact.operations.tariffs import STOPPED

    if others := given - {"folder", "stop_trading"}:
        names = ", ".join(f"--{name.replace('_', '-')}" for name in sorted(others))
        raise InputError([Problem("--stop-trading", f"cannot be combined with {names}")])
    office.require_trading()
    require_movable(office)
    write_atomically(office.folder / STOPPED, b"")
    node = node_command(office.folder, office.genesis)
    typer.echo(
        f"no new trading day will open; run `{node}` until the open days are final, then move"
    )
    if has_certificates(office):
        typer.echo(f"! {office.folder} {KEEPS_MARKET}")
    typer.echo(f"to trade again in this market, delete {office.folder / STOPPED}")


def _begin(
    command: typer.Context,
    office: Office,
    copy: Path | None,
    passphrase_file: Path | None,
    *,
    dry_run: bool,
) -> None:
    from gridpact.community.actions.succession.move import begin_move, require_idle
    from gridpact.community.actions.succession.plan import plan_move
    from gridpact.community.actions.succession.rehearsal import make_copy, require_copy

    destination = _read_destination(command, office)
    if destination.founding.rehearsal_speed is not None and copy is None:
        require_copy(office)
    with scratch_folder() as scratch, progress_bar("checking the move"):
        plan = plan_move(office, destination, scratch)
    for line in _describe(office, destination, plan):
        typer.echo(line)
    if dry_run:
        typer.echo(DRY_RUN)
        return
    require_idle(office.folder)
    key = unlock_office_key(office.folder, passphrase_file)
    if copy is not None and copy != office.folder:
        make_copy(office.folder, copy)
        typer.echo(f"{office.folder} is unchanged; the rehearsal moves its copy {copy}")
        office = open_office(copy, command)
    with progress_bar("moving"):
        genesis = begin_move(office, destination, key)
    typer.echo(f"{office.folder}: the old ledger is frozen at block {genesis.previous.hex()}")
    if genesis.rehearsal is None:
        typer.echo("! older copies of this folder are not frozen; never use one again")
    _hand_over(office.folder, destination.founding.consortium, genesis, key)


def _hand_over(folder: Path, consortium: Consortium, genesis: Genesis, key: SigningKey) -> None:
    from gridpact.community.office import command_line

    for line in options.describe_nodes(folder, consortium, genesis):
        typer.echo(line)
    if not _finish(folder, key):
        typer.echo(f"once the validators run, finish with `{command_line('move', folder)}`")


def _read_destination(command: typer.Context, office: Office) -> Destination:
    from gridpact.community.actions.succession.plan import Destination
    from gridpact.community.modes.lookup import find_mode, get_mode
    from gridpact.ledger.rules.witness import bills_only_files

    given, present = options.list_given(command), office.settings.market
    market = command.params["market"] or present
    if market != present:
        get_mode(office).require_movable()  # no choice of options would help
    if market != present and not find_mode(market).has_market:
        text = "name the market in which members will trade, such as auction"
        raise InputError([Problem("--market", text)])
    if problems := list(options.check_options(command, market)):
        raise InputError(problems)
    founding = options.read_founding(command, market)
    if "slot_minutes" not in given:
        founding = dataclasses.replace(founding, slot_minutes=office.market.slot_length_s // 60)
    keeps_market = market == present and not given & _MARKET_OPTIONS
    # With a witness, a market with devices needs new terms.
    if keeps_market and founding.mode.has_market and founding.consortium.witness:
        keeps_market = bills_only_files(office.view, office.market.market, 0)
    scheme = command.params["certificates"] or ""
    return Destination(founding, keeps_market, scheme, tuple(_list_choices(command)))


def _describe(office: Office, destination: Destination, plan: Plan) -> Iterator[str]:
    from gridpact.community.billing.issue_log import issued_documents
    from gridpact.community.governance.carried_policy import describe_policy
    from gridpact.community.modes.lookup import get_mode
    from gridpact.community.trading.own_price_checks import list_binding_prices
    from gridpact.core.text.amounts import counted

    if not destination.founding.mode.has_market:
        yield "the community continues as it is, with its prices and open days"
    elif destination.keeps_market:
        yield f"{office.market.mechanism} continues with its terms, orders and open slots"
    else:
        yield from options.describe_market(plan.genesis)
        yield from get_mode(office).describe_move(plan.genesis.terms[0].first_day)
        yield from map(str, list_binding_prices(office, plan.genesis.terms[0]))
    yield from options.describe_validators(destination.founding.consortium)
    yield from describe_policy(plan.genesis)
    members = office.entries.count("account")
    documents = len(issued_documents(office))
    yield (
        f"carries over {counted(members, 'member')}, {counted(documents, 'document')} "
        f"and {counted(len(office.open_days()), 'day')} that can still be corrected"
    )
    if closed := office.issued_periods():
        last = max(closed, key=office.settings.days_of)
        yield f"{last} is the last closed period; later days are invoiced on the new ledger"


def _finish(folder: Path, key: SigningKey) -> bool:
    """Finish a committed move; return False if the office's validator must be started first."""
    from gridpact.community.actions.succession.move import (
        awaits_validators,
        finish_move,
        install_files,
    )

    install_files(folder)
    if awaits_validators(folder):
        return False
    with progress_bar("finishing the move"):
        remarks = finish_move(folder, key)
    for remark in remarks:
        typer.echo(f"! {remark}")
    typer.echo(f"{folder}: the move is finished; make a backup now")
    return True
