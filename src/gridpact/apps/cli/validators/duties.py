"""Start-up of a node's duties and the office's agents, for `gridpact node` and `gridpact serve`."""

from __future__ import annotations

import asyncio
from datetime import datetime
from pathlib import Path

from gridpact.apps.cli.office.commands import open_key
from gridpact.community.agents import office_agents
from gridpact.community.office import LEDGER, SETTINGS, Office
from gridpact.core.errors import InputError, Problem
from gridpact.energy.tables.calendar import parse_zone
from gridpact.ledger.rules.terms import get_terms
from gridpact.node.client.submission import runs_by_itself
from gridpact.node.devnet import serve_home
from gridpact.node.engine.clock import is_stepped
from gridpact.node.rpc import door_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.runtime.logs import log_as_json
from gridpact.node.signer.keyfile import SigningKey
from gridpact.operations.overdue import read_market_time_s, read_overdue_work
from gridpact.operations.service import NodeService, run_until_signal
from gridpact.operations.view import read_ledger


def build_service(folder: Path, office_key: SigningKey | None) -> NodeService:
    """Return the service of a folder; with the office's key, it also runs the members' agents."""
    if office_key is None:
        return NodeService(folder)
    return NodeService(folder, office_agents(folder, office_key))


def run_node(folder: Path, until: datetime | None, passphrase_file: Path | None) -> list[str]:
    """Run a folder's duties, beside its validator if it has one; return the lines to print.

    Raises:
        InputError: a key cannot be opened, a node runs already, or `until` does not apply.
    """
    is_validator = runs_by_itself(folder / LEDGER)
    if is_validator and until is not None:
        text = "a validator runs until it is stopped, since the others need it; omit the option"
        raise InputError([Problem("--until", text)])
    if is_listening(door_path(folder)):
        raise InputError(
            [Problem(str(folder), "a node runs in this folder already; stop it first")]
        )
    has_office = (folder / SETTINGS).is_file()
    service = build_service(
        folder, open_key(Office.open(folder), passphrase_file) if has_office else None
    )
    if until is not None:
        return _run_until(service, until)
    if is_validator:
        log_as_json()
        with service.in_background():
            asyncio.run(serve_home(folder, service.list_overdue))
        return []
    with read_ledger(folder / LEDGER) as view:
        if is_stepped(view.genesis):
            text = "the clock of this rehearsal stands still; name the day to advance it to"
            raise InputError([Problem("--until", text)])
    log_as_json()
    asyncio.run(run_until_signal(service.run_forever()))
    return []


def _run_until(service: NodeService, until: datetime) -> list[str]:
    folder = service.folder
    with read_ledger(folder / LEDGER) as view:
        terms = get_terms(view, view.genesis.markets[0].market, read_market_time_s(view))
    zone = parse_zone("UTC" if terms is None else terms.time_zone)
    asyncio.run(run_until_signal(service.run_until(int(until.replace(tzinfo=zone).timestamp()))))

    def format_time(time_s: int) -> str:
        return f"{datetime.fromtimestamp(time_s, zone):%Y-%m-%d %H:%M}"

    with read_ledger(folder / LEDGER) as view:
        lines = [f"The market time is {format_time(read_market_time_s(view))}."]
    return lines + [
        f"Overdue since {format_time(item.since_s)}: {item.what} ({item.responsible})"
        for item in read_overdue_work(folder)
    ]
