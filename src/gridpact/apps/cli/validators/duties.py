"""Start-up of a node's duties and the office's agents, for `node`, `serve` and `advance`."""

import asyncio
import gc
from collections.abc import Sequence
from datetime import datetime
from pathlib import Path

from gridpact.apps.cli.office.commands import ask, open_key, unlock_office_key
from gridpact.apps.cli.output import progress_bar
from gridpact.community.actions.backups.copier import follow_records
from gridpact.community.actions.backups.office_key import NEXT, unseal_duty_key
from gridpact.community.actions.backups.target_copier import follow_target
from gridpact.community.actions.governance.anchoring import anchor_if_due, follow_ledger
from gridpact.community.actions.succession.participant import follow_move
from gridpact.community.actions.succession.switch import switch_chain
from gridpact.community.actions.trading.node_key import NodeKey
from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.backups.restore import MARK
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office, command_line, node_command
from gridpact.community.settings import read_settings
from gridpact.community.witness.duty import WitnessRoster
from gridpact.core.errors import InputError, Problem
from gridpact.core.log import get_logger
from gridpact.energy.tables.calendar import parse_zone
from gridpact.ledger.rules.terms import get_terms
from gridpact.node.client.submission import runs_by_itself
from gridpact.node.devnet import serve_home
from gridpact.node.engine.clock import is_stepped
from gridpact.node.health.metrics import Address
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.runtime.logs import log_as_json
from gridpact.node.signer.keyfile import SigningKey, unlock_with
from gridpact.node.storage.store import LedgerStore
from gridpact.operations.duty import Assignment
from gridpact.operations.overdue import read_market_time_s, read_overdue_work
from gridpact.operations.service import NodeService, run_until_signal
from gridpact.operations.view import LedgerView, read_ledger

_log = get_logger(__name__)


def build_service(folder: Path, office_key: SigningKey | None) -> NodeService:
    """Return a folder's node service; with the office's key, it also runs the members' agents."""
    if office_key is None:
        return NodeService(folder)
    unseal_duty_key(folder, office_key)
    return NodeService(folder, office_agents(folder, office_key))


def run_node(folder: Path, metrics: Address | None = None) -> None:
    """Run a folder's duties until a signal arrives, beside its validator if it has one.

    Raises:
        InputError: a node runs already, the clock is stepped, or a key cannot be opened. A
            validator runs without the office's key, since the others need its vote.
    """
    _check_no_node_runs(folder)
    is_validator = runs_by_itself(folder / LEDGER)
    if metrics is not None and not is_validator:
        text = f"{folder} has no validator; unset it, and monitor /health of `gridpact serve`"
        raise InputError([Problem("GRIDPACT_METRICS", text)])
    has_office = (folder / SETTINGS).is_file()
    if not (is_validator or has_office):
        # The duties would retry for ever, and only a validator creates its own ledger.
        LedgerStore.open(folder / LEDGER, writable=False).close()
    # A validator must start even if its ledger and the office's records disagree: it may first
    # have to fetch the ledger, and the commands that repair the records need it.
    office = Office.open_live(folder) if has_office and not is_validator else None
    if office is not None and is_stepped(office.genesis):
        command = node_command(folder, office.genesis)
        text = f"this rehearsal has a stepped clock; advance it with `{command}`"
        raise InputError([Problem(str(folder), text)])
    del office  # Its entries would stay in memory for as long as the node runs.
    log_as_json()
    if is_validator:
        switch_chain(folder)  # A crash may have left the folder without a ledger.
    key = failure = None
    try:
        key = _open_node_key(folder) if has_office else None
    except InputError as error:
        if not is_validator:
            raise
        failure = error
        _log.error("the validator runs without the office's key", reason=str(error))
    if has_office and is_validator:
        _report_settings(folder)
    if key is not None:
        unseal_duty_key(folder, key)
    node_key = NodeKey(folder, key)  # Any validator may become the office while it runs.

    def list_agents(view: LedgerView) -> Sequence[Assignment]:
        if failure is not None and (folder / SETTINGS).is_file() and node_key.refresh() is None:
            raise InputError(list(failure.problems))  # Monitoring shows it as overdue work.
        return node_key.list_agents(view)

    agents = [list_agents] if is_validator or has_office else []
    if not is_validator:
        with follow_ledger(folder), follow_target(folder):
            asyncio.run(run_until_signal(NodeService(folder, *agents).run_forever()))
        return
    while True:
        service = NodeService(folder, *agents, WitnessRoster(folder))
        with (
            follow_ledger(folder),
            follow_target(folder),
            service.in_background(),
            follow_records(folder, node_key.refresh),
        ):
            if not asyncio.run(_serve_chain(folder, service, metrics)):
                return
        switch_chain(folder)
        node_key.forget_agents()
        gc.collect()  # The old validator has reference cycles, and full collections are rare.


async def _serve_chain(folder: Path, service: NodeService, metrics: Address | None) -> bool:
    """Run the validator until a signal arrives or its chain ends; return whether it has ended."""
    task = asyncio.create_task(serve_home(folder, service.list_overdue, metrics))

    def stop() -> None:
        task.get_loop().call_soon_threadsafe(task.cancel)

    with follow_move(folder, stop):
        await asyncio.wait([task])
    if not task.cancelled():
        task.result()
    return task.cancelled()


def _report_settings(folder: Path) -> None:
    try:
        read_settings(folder / SETTINGS)
    except InputError as error:
        _log.error("the office's settings are invalid", reason=str(error))


def _open_node_key(folder: Path) -> SigningKey:
    if not (folder / KEY).exists() and (folder / MARK).exists():
        command = command_line("takeover", folder)
        text = f"is missing; if a takeover was interrupted, repeat `{command}`"
        raise InputError([Problem(str(folder / KEY), text)])
    # An interrupted replacement of the key cannot be finished without the validator.
    if (folder / NEXT).exists():
        return unlock_with(folder / KEY, prompt=ask)
    return unlock_office_key(folder, None)


def advance_rehearsal(folder: Path, until: datetime, passphrase_file: Path | None) -> list[str]:
    """Run the duties of a stepped rehearsal up to a local time; return the lines to print.

    Raises:
        InputError: the clock is not stepped, a node runs already, or the key cannot be opened.
    """
    office = Office.open_live(folder)
    if not is_stepped(office.genesis):
        text = "only the clock of a community founded with `--rehearsal stepped` can be advanced"
        raise InputError([Problem(str(folder), text)])
    _check_no_node_runs(folder)
    service = build_service(folder, open_key(office, passphrase_file))
    del office  # The engine loads a state of its own.
    with read_ledger(folder / LEDGER) as view:
        before_s = read_market_time_s(view)
        terms = get_terms(view, view.genesis.markets[0].market, before_s)
    zone = parse_zone("UTC" if terms is None else terms.time_zone)
    until_s = int(until.replace(tzinfo=zone).timestamp())
    with progress_bar("advancing"):
        asyncio.run(run_until_signal(service.run_until(until_s)))
    anchor_if_due(folder)

    def format_time(time_s: int) -> str:
        return f"{datetime.fromtimestamp(time_s, zone):%Y-%m-%d %H:%M}"

    with read_ledger(folder / LEDGER) as view:
        lines = [f"The market time is {format_time(read_market_time_s(view))}."]
    if until_s < before_s:
        lines.append(f"The clock did not move, because {format_time(until_s)} has already passed.")
    return lines + [
        f"Overdue since {format_time(item.since_s)}: {item.what} ({item.responsible})"
        for item in read_overdue_work(folder)
    ]


def _check_no_node_runs(folder: Path) -> None:
    if is_listening(rpc_socket_path(folder)):
        text = (
            "a node is already running in this folder, perhaps in `gridpact serve`; stop it first"
        )
        raise InputError([Problem(str(folder), text)])
