"""`community move` for a community on validators, which moves by proposal."""

import dataclasses
from collections.abc import Callable
from pathlib import Path

import typer

from gridpact.apps.cli.office.commands import DRY_RUN, lock_office, open_office, unlock_office_key
from gridpact.apps.cli.office.final_copy import copy_afterwards
from gridpact.apps.cli.office.trading.market_options import list_given
from gridpact.community.actions.backups.copier import secure_records
from gridpact.community.actions.governance.voting import submit_proposal
from gridpact.community.actions.succession.consortium import (
    await_successor,
    begin_attempt,
    draft_move,
    find_open_move,
    keep_grid,
    plan_attempt,
)
from gridpact.community.actions.succession.move import finish_move
from gridpact.community.actions.succession.plan import Destination
from gridpact.community.governance.move_texts import describe_move, name_voting
from gridpact.community.governance.summaries import summarize_proposals
from gridpact.community.office import LEDGER, Office, command_line, is_moving
from gridpact.community.trading.validators import Consortium
from gridpact.core.errors import InputError, Problem
from gridpact.core.scratch import scratch_folder
from gridpact.ledger.policy.moves import MoveProposal
from gridpact.ledger.rules.seats import get_seats
from gridpact.node.client.submission import wait_until_current
from gridpact.node.devnet import find_engine
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.signer.keyfile import SigningKey, unlock_with
from gridpact.operations.view import read_ledger

_UNAVAILABLE = {
    **dict.fromkeys(
        ("validator", "local_validators", "replace_validators", "witness", "host", "port"),
        "the validators and the witness stay; change them with `gridpact validator proposal new`",
    ),
    **dict.fromkeys(("rehearsal", "copy"), "validators cannot rehearse a move; use --dry-run"),
    "stop_trading": "on validators, trading stops once the move is approved; give --market instead",
}


def move_consortium(
    command: typer.Context, folder: Path, read_destination: Callable[[Office], Destination]
) -> None:
    """Take the next step of a move: propose it, begin it, or finish it."""
    given = list_given(command) - {"folder", "passphrase_file", "dry_run"}
    if wrong := sorted(given & _UNAVAILABLE.keys()):
        raise InputError([Problem(f"--{n.replace('_', '-')}", _UNAVAILABLE[n]) for n in wrong])
    is_dry = command.params["dry_run"]
    if is_moving(folder):
        typer.echo(f"{folder}: continuing the unfinished move")
        if is_dry:
            typer.echo(DRY_RUN)
            return
        command.with_resource(copy_afterwards(folder))
        command.with_resource(lock_office(folder))
        _finish(folder, _unlock(command, folder))
        return
    wait_until_current(folder / LEDGER)
    office = open_office(folder, command)
    move = find_open_move(office)
    if move is None or given:
        _propose(office, _choose(command, office, read_destination), move, is_dry=is_dry)
    if move is None:
        return
    _require_approval(folder, move.number)
    if is_dry:
        plan_attempt(office, move)
        typer.echo(f"proposal {move.number} can be carried out now\n{DRY_RUN}")
        return
    key = _unlock(command, folder)
    begin_attempt(office, move, key)
    del office  # Its entries describe the old ledger.
    _finish(folder, key)


def _unlock(command: typer.Context, folder: Path) -> SigningKey:
    path = command.params["passphrase_file"]
    return unlock_office_key(folder, None if path is None else Path(path))


def _choose(
    command: typer.Context, office: Office, read_destination: Callable[[Office], Destination]
) -> Destination:
    """Return the destination, with today's engine and voting unless others are given."""
    with office.ledger() as store:
        engine = command.params["engine"] or find_engine(store)
    voting = name_voting(office.genesis.voting)
    if "voting" in list_given(command):
        voting = command.params["voting"]
    if command.params["grid"] and office.genesis.network:
        raise InputError([Problem("--grid", "the community keeps its grid model; leave it out")])
    # Stand-ins for the partners let the checks of a new network run. Their keys are never used.
    partners = max(1, len(get_seats(office.genesis, office.view).active) - 1)
    consortium = Consortium(engine, local_partners=partners, voting=voting, has_fixed_ports=True)
    command.params.update(engine=None, voting="fixed")
    destination = read_destination(office)
    founding = dataclasses.replace(destination.founding, consortium=consortium)
    return destination._replace(founding=founding)


def _propose(
    office: Office, destination: Destination, earlier: MoveProposal | None, *, is_dry: bool
) -> None:
    folder = office.folder
    again = command_line("move", folder)
    with scratch_folder() as scratch:
        draft = draft_move(office, destination, scratch)
        if earlier is not None:
            if earlier.changes == draft.changes:
                return
            text = (
                f"is an open move with other choices; carry it out with `{again}`, or withdraw it "
                "with `gridpact validator proposal reject`"
            )
            raise InputError([Problem(f"proposal {earlier.number}", text)])
        for line in describe_move(MoveProposal(1, draft.changes, "")):
            typer.echo(str(line))
        if is_dry:
            typer.echo(DRY_RUN)
            return
        keep_grid(scratch, folder)
    number = submit_proposal(folder, unlock_with(folder / DUTY_KEY), draft).number
    typer.echo(f"partners vote on it with `gridpact validator proposal approve FOLDER {number}`")
    typer.echo(f"once proposal {number} is approved, make a backup and run `{again}`")


def _require_approval(folder: Path, number: int) -> None:
    with read_ledger(folder / LEDGER) as view:
        summary = next(item for item in summarize_proposals(view) if item.number == number)
    if summary.state != "approved":
        text = f"is not approved yet; ask {', '.join(summary.undecided)} to vote on it"
        raise InputError([Problem(f"proposal {number}", summary.obstacle or text)])


def _finish(folder: Path, key: SigningKey) -> None:
    await_successor(folder, typer.echo)
    for remark in (*finish_move(folder, key), *(f.message for f in secure_records(folder, key))):
        typer.echo(f"! {remark}")
    typer.echo(f"{folder}: the move is finished; make a backup now")
