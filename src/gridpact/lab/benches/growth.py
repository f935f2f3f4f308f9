"""Benchmark of a trading community's growth: live state, restart time and disk over a year."""

import asyncio
import csv
import io
import shutil
import subprocess
import sys
import time
from contextlib import closing, nullcontext, redirect_stdout
from datetime import date, timedelta
from pathlib import Path

from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.office import KEY, LEDGER, SETTINGS
from gridpact.core.scratch import scratch_folder
from gridpact.energy.tables.calendar import days_between
from gridpact.lab.benches.day import Figures
from gridpact.lab.invoice_sender import fill_in_sender
from gridpact.lab.resource_usage import processor_s
from gridpact.node.signer.keyfile import unlock
from gridpact.node.storage.store import DATABASE, LedgerStore
from gridpact.operations.service import NodeService

START = date(2025, 1, 1)
MEMBERS, PRODUCERS = 10, 3
MONTHS = (4, 12)
"""Ages of the community, in months, at which it is measured."""
IMPORT_DAYS = (1, 11, 21)
"""Days of a month on which the office imports readings; the market waits ten days for them."""
CLOSING_DAY = 11
RESTARTS = 5


def bench_growth(
    folder: Path | None = None, months: tuple[int, int] = MONTHS
) -> dict[str, Figures]:
    """Run an auction with hourly slots through the CLI, and compare it at two ages.

    Args:
        folder: an empty folder that keeps the community and its copies; default: a temporary one.
        months: the numbers of closed months after which it is measured.

    Returns:
        The figures of `measure_community` at both ages, and their ratios.
    """
    with nullcontext(folder) if folder else scratch_folder() as parent:
        copies = _run_community(parent, months)
        # Both ages are measured in turns, so that a change of the machine's load affects both.
        rounds = [[measure_community(copy) for copy in copies] for _ in range(RESTARTS)]
    young, old = (
        {name: min(figures[name] for figures in runs) for name in runs[0]}
        for runs in zip(*rounds, strict=True)
    )
    return {
        f"{MEMBERS} members x {months[0]} months": young,
        f"{MEMBERS} members x {months[1]} months": old,
        "ratio": {name: old[name] / young[name] for name in young if young[name]},
    }


def measure_community(folder: Path) -> Figures:
    """Return the ledger size and restart CPU time of a community whose clock moves only on command.

    `restart_s` opens and checks the ledger and runs the first round of all duties and agents.
    `restart_command_s` is the same as a command, including the start of Python and the office.
    """
    with closing(LedgerStore.open(folder / LEDGER, writable=False)) as store:
        live = dict(store.entries())
        archived = len(dict(store.read_entries())) - len(live)
        now_s = store.record(store.height()).time_s
    service = NodeService(folder, office_agents(folder, unlock(folder / KEY)))
    before_s = processor_s()
    with redirect_stdout(io.StringIO()):  # the node's log
        asyncio.run(service.run_until(now_s))
    restart_s = processor_s() - before_s
    _run("advance", folder, time.strftime("%Y-%m-%dT%H:%M", time.gmtime(now_s)))
    return {
        "live_entries": len(live),
        "live_bytes": sum(len(key) + len(e.salt) + len(e.encoded) for key, e in live.items()),
        "restart_s": restart_s,
        "restart_command_s": processor_s() - before_s - restart_s,
        "archived_entries": archived,
        "ledger_mb": (folder / LEDGER / DATABASE).stat().st_size / 2**20,
    }


def _run_community(parent: Path, months: tuple[int, int]) -> list[Path]:
    """Run a community month by month; return a copy of its folder at each age in `months`."""
    folder, readings = parent / "community", parent / "readings.csv"
    _create_community(folder)
    copies: list[Path] = []
    unread, today, closed = START, START, 0
    while len(copies) < len(months):
        today += timedelta(days=1)
        if today.day not in IMPORT_DAYS:
            continue
        _run("advance", folder, today)
        _write_readings(readings, unread, today - timedelta(days=1))
        _run("import", folder, readings)
        unread = today
        if today.day == CLOSING_DAY and (last := today - timedelta(days=CLOSING_DAY)) >= START:
            _run("close", folder, f"{last:%Y-%m}")
            if (closed := closed + 1) in months:
                # The node processes the last import, so that a restart has no backlog.
                _run("advance", folder, f"{today}T00:01")
                copies.append(shutil.copytree(folder, parent / f"after-{closed}"))
    return copies


def _create_community(folder: Path) -> None:
    market = ("--market", "auction", "--slot-minutes", 60, "--term", "wait=10d")
    clock = ("--start", START, "--time-zone", "UTC", "--rehearsal", "stepped")
    _run("init", folder, "--name", "Village", "--unsealed", *market, *clock)
    fill_in_sender(folder / SETTINGS)
    rows = [
        (f"Member {number}", _name_point(number), *role)
        for number in range(MEMBERS)
        for role in [("generation", "5") if number < PRODUCERS else ("consumption", "")]
    ]
    table = folder.with_name("members.csv")
    _write_table(table, [("name", "metering point", "direction", "Anlage (kWp)"), *rows])
    _run("members", folder, table)


def _write_readings(path: Path, first: date, last: date) -> None:
    rows = [
        (
            f"{day} {hour:02}:00",
            *(f"{_compute_wh(n, day, hour) / 1000:.3f}" for n in range(MEMBERS)),
        )
        for day in days_between(first, last)
        for hour in range(24)
    ]
    _write_table(path, [("time", *map(_name_point, range(MEMBERS))), *rows])


def _compute_wh(number: int, day: date, hour: int) -> int:
    """Return a member's energy in an hour. It has no seasons, so both ages trade alike."""
    variation_wh = (day.toordinal() * 37 + hour * hour * 61 + number * 53) % 200
    if number >= PRODUCERS:
        return 250 + variation_wh
    return max(0, 3000 - 500 * abs(hour - 12) - variation_wh)


def _name_point(number: int) -> str:
    return f"AT003{number + 1:028}"


def _write_table(path: Path, rows: list[tuple[str, ...]]) -> None:
    with path.open("w", newline="", encoding="utf-8") as file:
        csv.writer(file, delimiter=";").writerows(rows)


def _run(name: str, folder: Path, *rest: object) -> None:
    command = map(str, (sys.executable, "-m", "gridpact", "community", name, folder, *rest))
    subprocess.run(list(command), check=True, stdout=subprocess.DEVNULL)  # noqa: S603
