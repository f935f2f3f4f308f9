"""The steps of a move, each of which survives a crash.

1. Everything is prepared in a hidden folder, including a frozen copy of the ledger. The community
   still works, and a crash leaves only that folder behind.
2. Renaming the old ledger commits the move. Other commands now refuse the community.
3. The prepared files replace the old ones.
4. The successor imports the carried entries, and the members get their meters.
"""

import shutil
from contextlib import closing
from typing import TYPE_CHECKING

import msgspec
from msgspec.structs import replace

from gridpact.community.actions.founding import assign_validators
from gridpact.community.actions.members.registration.editing import plan_refresh
from gridpact.community.actions.members.registration.update import apply_update
from gridpact.community.actions.succession.parts import Parts, import_parts, read_parts, save_part
from gridpact.community.actions.succession.plan import (
    Destination,
    Plan,
    check_validator_names,
    plan_move,
)
from gridpact.community.actions.succession.pseudonyms import rename_points
from gridpact.community.actions.succession.rehearsal import COPY
from gridpact.community.creation import require_empty
from gridpact.community.database.connection import write_database
from gridpact.community.database.consistency import record_ledger_position
from gridpact.community.database.pseudonyms import Pseudonyms, save_pseudonyms
from gridpact.community.ledger_days import unsettled_days
from gridpact.community.members.directory import read_people
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import (
    LEDGER,
    MARKET,
    MOVE,
    MOVE_MARKS,
    OFFICE,
    SETTINGS,
    Office,
    command_line,
    is_moving,
)
from gridpact.community.readings.intervals import align_intervals
from gridpact.community.readings.updates import plan_reports
from gridpact.community.settings import read_settings
from gridpact.community.trading.technologies import find_missing_technologies
from gridpact.community.trading.unit_limits import lacks_limits
from gridpact.community.trading.validators import Consortium, locate_local_validators
from gridpact.core.codec import decode
from gridpact.core.errors import InputError, Problem, invariant
from gridpact.core.files import (
    OWNER_ONLY,
    make_folder,
    sync_folder,
    write_atomically,
    write_durably,
    written_aside,
)
from gridpact.ledger.days.types import SetMembership
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.terms import ReadingSource
from gridpact.ledger.succession.types import (
    HANDOVER,
    IMPORT,
    Freeze,
    Handover,
    PendingImport,
)
from gridpact.node.client.submission import author_of, runs_by_itself, send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.cometbft.config import COMETBFT
from gridpact.node.duty_key import DUTY_KEY, SEALED_DUTY_KEY
from gridpact.node.engine.local import LiveLedger
from gridpact.node.membership.known_seats import KNOWN_SEATS
from gridpact.node.membership.layout import SIGNER
from gridpact.node.membership.settings import NODE
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.storage.predecessors import PREDECESSORS, name_predecessor
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.backup import copy_ledger
from gridpact.operations.carbon import read_buses
from gridpact.operations.tariffs import STOPPED
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.ledger.rules.genesis import Genesis
    from gridpact.node.signer.keyfile import SigningKey

_RETIRED, _COMMITTED = MOVE_MARKS
_FILES, _PARTNERS, _PARTS, _OPTIONS = "files", "validators", "import", "options"
_OLD_CHAIN = "old-chain"
_PSEUDONYMS = "pseudonyms"
_REPLACEMENT = "replacement"
"""Folder with the node's files for other validators, which supersede the installed ones."""
_NODE_FILES = (LEDGER, NODE, KNOWN_SEATS, COMETBFT, SIGNER, "*.wal")
"""Files of the office's validator that depend on the genesis, and are deleted if it changes."""


def require_idle(folder: Path) -> None:
    """Raise InputError if a node or a server runs the community's market."""
    if is_listening(rpc_socket_path(folder)):
        raise InputError([Problem(str(folder), "its node or server is running; stop it first")])


def begin_move(office: Office, destination: Destination, key: SigningKey) -> Genesis:
    """Prepare a move and commit it; return the new genesis. The caller holds the folder's lock."""
    folder, staging = office.folder, office.folder / MOVE
    if destination.founding.consortium.local_partners:
        require_empty(locate_local_validators(folder.resolve()))
    author = author_of(office.entries, OFFICE, key)
    office.finish(key)
    office.upgrade_rules(key)
    shutil.rmtree(staging, ignore_errors=True)
    # The writer's lock keeps a node from adding blocks that the frozen copy would lack.
    with closing(LedgerStore.open(folder / LEDGER)):
        try:
            office.read()
            genesis = _prepare(office, destination, author)
        except BaseException:
            shutil.rmtree(staging, ignore_errors=True)
            raise
        (folder / LEDGER).rename(staging / _RETIRED)
        sync_folder(staging)
        sync_folder(folder)
    return genesis


def _prepare(office: Office, destination: Destination, author: Author) -> Genesis:
    staging, consortium = office.folder / MOVE, destination.founding.consortium
    files = staging / _FILES
    staging.mkdir(mode=0o700)
    files.mkdir()
    plan = plan_move(office, destination, files, staging / _PARTS)
    frozen = staging / PREDECESSORS / name_predecessor(office.genesis_hash)
    frozen.parent.mkdir()
    copy_ledger(office.folder / LEDGER, frozen)
    genesis = plan.genesis
    if len(genesis.validators) > 1 and genesis.succession is not None:
        keeps_market = destination.keeps_market
        pseudonyms, roots = rename_points(
            office, frozen, author, staging / _PARTS, keeps_market=keeps_market
        )
        write_durably(staging / _PSEUDONYMS, msgspec.json.encode(pseudonyms), OWNER_ONLY)
        plan = plan._replace(roots=roots)
        genesis = replace(genesis, succession=replace(genesis.succession, root=roots.root))
    genesis = replace(genesis, previous=_freeze_copy(office, frozen, destination, plan, author))
    _write_node(files, staging / _PARTNERS, consortium, genesis)
    write_durably(staging / _OPTIONS, msgspec.json.encode(destination.options))
    _stage_settings(office, plan.settings)
    for path in staging.rglob("*"):
        if path.is_dir():
            sync_folder(path)
    return genesis


def _stage_settings(office: Office, settings: str) -> None:
    mode = (office.folder / SETTINGS).stat().st_mode & 0o777
    write_atomically(office.folder / MOVE / _FILES / SETTINGS, settings.encode(), mode)


def commit_settings(office: Office, settings: str) -> None:
    """Close a consortium's office, and store the settings for its node to install."""
    staging = office.folder / MOVE
    shutil.rmtree(staging, ignore_errors=True)
    staging.mkdir(mode=0o700)
    (staging / _FILES).mkdir()
    _stage_settings(office, settings)
    write_atomically(staging / _OLD_CHAIN, office.genesis_hash)
    write_atomically(staging / _COMMITTED, b"")
    sync_folder(office.folder)


def read_old_chain(folder: Path) -> bytes:
    """Return the chain that a consortium's office is leaving; empty in any other case."""
    path = folder / MOVE / _OLD_CHAIN
    return path.read_bytes() if is_moving(folder) and path.is_file() else b""


def discard_move(folder: Path) -> None:
    """Open the office again after a move that is finished or cancelled."""
    (folder / MOVE / _COMMITTED).unlink()  # first, since the remaining files need not be complete
    shutil.rmtree(folder / MOVE)
    sync_folder(folder)


def _write_node(files: Path, partners: Path, consortium: Consortium, genesis: Genesis) -> None:
    consortium.write_folders(files, partners, genesis)
    with closing(LedgerStore.create(files / LEDGER, genesis)) as store:
        LiveLedger(store, consortium.engine)  # writes the first state


def read_options(folder: Path) -> list[str]:
    """Return the options with which a committed move was begun."""
    return msgspec.json.decode((folder / MOVE / _OPTIONS).read_bytes(), type=list[str])


def replace_validators(folder: Path, consortium: Consortium, options: Sequence[str]) -> Genesis:
    """Give a committed move other validators, and return the new genesis.

    The frozen ledger does not name its successor, and the old genesis stays unusable without the
    import, which only the office can sign.

    Raises:
        InputError: the move has no validators, the import has begun, or a name is taken.
    """
    staging = folder / MOVE
    install_files(folder)
    require_idle(folder)
    with read_ledger(folder / LEDGER) as view:
        pending, genesis = view.get(IMPORT, PendingImport), view.genesis
    if not genesis.seats or pending is None or pending.imported:
        text = (
            "the import has already begun; finish the move, then use `gridpact validator proposal "
            "new`"
        )
        if not genesis.seats:
            text = "does not apply, because this move has no validators; finish it, and move again"
        raise InputError([Problem("--replace-validators", text)])
    parts = read_parts(_locate_parts(folder), pending.root)
    carried = [item.key for part in parts for item in part.body.parties]
    if problems := list(check_validator_names(consortium, carried)):
        raise InputError(problems)
    if consortium.witness and genesis.terms[0].readings != ReadingSource.METERING_OPERATOR:
        text = "this move bills members' devices; finish it, then propose readings=files first"
        raise InputError([Problem("--witness", text)])
    genesis = assign_validators(genesis, consortium)
    with written_aside(staging / _REPLACEMENT) as aside:
        _write_node(aside, staging / _PARTNERS, consortium, genesis)
    write_atomically(staging / _OPTIONS, msgspec.json.encode(options))
    install_files(folder)
    return genesis


def _freeze_copy(
    office: Office, frozen: Path, destination: Destination, plan: Plan, author: Author
) -> bytes:
    """Freeze a copy of the ledger, and return the hash of its last block."""
    body = Freeze(int(destination.keeps_market), plan.roots.archived)
    (verdict,) = send(frozen, [TransactionRequest(author, Kind.FREEZE, body, None)])
    with read_ledger(frozen) as view:
        handover, tip = view.get(HANDOVER, Handover), view.store.tip()
    if handover is None or tip is None:
        raise InputError(
            [Problem(str(office.folder), f"the ledger rejected the move: {verdict.name}")]
        )
    invariant(
        handover.root == plan.roots.root,
        "the entries that the ledger hands over differ from the plan",
    )
    return tip[1]


def install_files(folder: Path) -> None:
    """Put a committed move's files in place, skipping those that are already there."""
    staging = folder / MOVE
    invariant(is_moving(folder), "the move is not committed")
    (staging / _COMMITTED).touch()
    sync_folder(staging)
    if (staging / _RETIRED).exists():
        shutil.rmtree(staging / _RETIRED)
    for frozen in staging.glob(f"{PREDECESSORS}/*"):
        make_folder(folder / PREDECESSORS)
        frozen.rename(folder / PREDECESSORS / frozen.name)
        sync_folder(folder / PREDECESSORS)
    if (staging / _PARTNERS).exists():
        _install_partners(staging / _PARTNERS, locate_local_validators(folder.resolve()))
    if (staging / _REPLACEMENT).exists():
        for path in [path for pattern in _NODE_FILES for path in folder.glob(pattern)]:
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        sync_folder(folder)
        (staging / _REPLACEMENT).replace(staging / _FILES)
    for name in (STOPPED, SEALED_DUTY_KEY, COPY):  # these describe the old ledger
        (folder / name).unlink(missing_ok=True)
    # Without its `node.json`, the embedded engine would write to a validator's ledger.
    order = {"node.json": 1, LEDGER: 2}
    for path in sorted((staging / _FILES).iterdir(), key=lambda path: order.get(path.name, 0)):
        target = folder / path.name
        if path.name == LEDGER and target.exists():  # a validator has started and created its own
            continue
        if target.is_dir():
            shutil.rmtree(target)
        path.replace(target)
    sync_folder(folder)
    with closing(LedgerStore.open(folder / LEDGER, writable=False)) as store:
        record_ledger_position(folder, store)
    if (staging / _PSEUDONYMS).exists():
        pseudonyms = msgspec.json.decode((staging / _PSEUDONYMS).read_bytes(), type=Pseudonyms)
        with write_database(folder) as db:
            save_pseudonyms(db, pseudonyms)


def _install_partners(prepared: Path, target: Path) -> None:
    """Copy the local validators' folders, which may lie on another file system."""
    keys = {path.read_bytes() for path in target.glob(f"*/{DUTY_KEY}")}
    # A killed run may have copied the folders already, and have deleted some of the originals.
    if any(path.read_bytes() not in keys for path in prepared.glob(f"*/{DUTY_KEY}")):
        require_empty(target)
        with written_aside(target) as aside:
            shutil.copytree(prepared, aside, dirs_exist_ok=True)
    shutil.rmtree(prepared)


def awaits_validators(folder: Path) -> bool:
    """Return whether the move can be finished only once the office's validator runs."""
    return runs_by_itself(folder / LEDGER) and not is_listening(rpc_socket_path(folder))


def finish_move(folder: Path, key: SigningKey) -> list[str]:
    """Import the carried entries and connect the members; return the remaining manual steps."""
    import_parts(folder / LEDGER, _locate_parts(folder), Author(OFFICE, key.sign))
    office = Office(folder, read_settings(folder / SETTINGS))
    office.read()
    office.finish(key)
    office.share_witness_key(key)
    remarks = []
    if columns := " and ".join(f"a column '{name}'" for name in _list_missing_columns(office)):
        command = command_line("members", folder, "FILE")
        remarks.append(f"members cannot trade yet; add {columns} to the table and run `{command}`")
    else:
        # Readings that came after the old market's last day are now shared.
        shared = list(filter(office.is_shared, unsettled_days(office)))
        aligned = align_intervals(office, read_people(folder), {}, shared).stored
        office.write(list(plan_reports(aligned)), key)
        update = plan_refresh(office)
        # A tariff that was edited, but not applied before the move, must not keep it unfinished.
        waiting = office.list_unapproved_prices(update.tasks)
        remarks += (str(item.describe()) for item in waiting)
        skipped = [SetMembership(MARKET, item.member, 0) for item in waiting]
        tasks = [task for task in update.tasks if task.body not in skipped]
        apply_update(office, update._replace(tasks=tasks), key)
    if names := [p.member.name for p in read_people(folder) if lacks_limits(office, p)]:
        command = command_line("members", folder, "FILE")
        remarks.append(
            f"{', '.join(names)} cannot sell yet; enter their power in a column 'plant kW' "
            f"and run `{command}`"
        )
    discard_move(folder)
    return remarks


def _list_missing_columns(office: Office) -> Iterator[str]:
    """Yield the columns of the member table without which the new market connects nobody."""
    if office.genesis.network and not read_buses(office.folder):
        yield "bus"
    people = read_people(office.folder)
    sites = get_mode(office).read_sites(people)
    if find_missing_technologies(office, [(person, sites[person.id]) for person in people]):
        yield "technology"


def _locate_parts(folder: Path) -> Path:
    """Return the folder of the import, into which the file of an earlier release is unpacked."""
    parts = folder / MOVE / _PARTS
    if (released := folder / MOVE / "parts").is_file() and not parts.exists():
        with written_aside(parts) as aside:
            for part in decode(Parts, released.read_bytes()).parts:
                save_part(aside, part)
    return parts
