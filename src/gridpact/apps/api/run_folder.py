"""Write a run's output folder: ledger, reports and tables."""

import dataclasses
import json
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import polars as pl

from gridpact.apps.api.engines import EMBEDDED_CHOICE, EngineChoice, run_on_engine
from gridpact.apps.api.outside_checks import PARENT
from gridpact.core.errors import InputError
from gridpact.core.files import DATA_BYTES_MAX, read_bytes, write_atomically
from gridpact.core.model import RunResult, Scenario, SlotResult
from gridpact.core.output_files import is_unchanged, read_file_list, replace_output
from gridpact.node.launcher import NETWORK
from gridpact.node.membership.settings import NODE
from gridpact.simulation.reports.export.bill_columns import BILLS
from gridpact.simulation.reports.export.columns import SLOTS
from gridpact.simulation.reports.export.consensus_columns import CONSENSUS, VOTERS
from gridpact.simulation.reports.export.device_columns import DEVICE_SLOTS
from gridpact.simulation.reports.export.table_files import (
    TABLES,
    write_csv,
    write_parquet,
    write_workbook,
)
from gridpact.simulation.reports.markdown import write_markdown
from gridpact.simulation.reports.member.page import FOLDER as MEMBERS
from gridpact.simulation.reports.member.page import page_name, write_members
from gridpact.simulation.reports.page.report import write_report
from gridpact.simulation.reports.summary import run_json
from gridpact.simulation.runner import moved_to
from gridpact.simulation.runner.stored_results import keep_ledgers_open
from gridpact.simulation.runner.trade_log import TradeLog

MANIFEST = "run.json"
LEDGER = "ledger"
REPORT = "report.html"
COMMAND = "run"
"""Name of a run in the list of output files."""

Progress = Callable[[int, int, SlotResult], None]
"""Progress callback, called with (finished slots, total slots, the slot just settled)."""


def run_into_folder(
    scenario: Scenario,
    target: Path,
    progress: Progress | None = None,
    *,
    started: float | None = None,
    choice: EngineChoice = EMBEDDED_CHOICE,
    trade_log: TradeLog | None = None,
) -> tuple[RunResult, dict[str, object]]:
    """Run a scenario and write all its results into a folder.

    Args:
        scenario: the scenario to run.
        target: the output folder, in which an earlier run is replaced at the end.
        progress: called after each slot.
        choice: the engine that orders the transactions.
        started: `time.perf_counter()` at the start of the run, if that preceded this call.
        trade_log: receives all orders and trades.

    Returns:
        The run, with its ledger at the final path, and the contents of `run.json`.

    Raises:
        InputError: the scenario's data are invalid.
        StoreError: writing failed.
    """
    began = time.perf_counter() if started is None else started
    folders, unlisted = (LEDGER, PARENT, f"{NETWORK}/*"), _guess_outputs(target)
    with replace_output(target, COMMAND, folders=folders, unlisted=unlisted) as aside:
        result = run_on_engine(scenario, aside / LEDGER, choice, progress, trade_log)
        if result.ledger.path is None:
            return result, _write(result, aside, target, began)
        at_target = dataclasses.replace(result.ledger, path=target / LEDGER)
        described = dataclasses.replace(result, ledger=at_target)
        summary = _write(described, aside, target, began)
    return moved_to(described, target / LEDGER), summary


def is_run_folder(folder: Path) -> bool:
    """Return whether a folder has the summary of a run, and not just a file of that name."""
    if MANIFEST in read_file_list(folder):
        return True
    try:
        summary = json.loads(read_bytes(folder / MANIFEST, DATA_BYTES_MAX))
    except OSError, ValueError, RecursionError, InputError:
        return False
    return isinstance(summary, dict) and summary.keys() >= {"scenario", "traded_wh"}


def list_outputs(folder: Path, participant: str) -> list[str]:
    """Return the outputs from which to erase a participant, except those known to be changed."""
    listed = read_file_list(folder)
    if MANIFEST not in listed:
        return [*_guess_outputs(folder), f"{MEMBERS}/{page_name(participant)}"]
    return [
        name
        for name, output in listed.items()
        if output.command == COMMAND and is_unchanged(folder, name, output)
    ]


def _guess_outputs(folder: Path) -> Iterator[str]:
    """Yield the paths that a run of a release before 0.4 wrote without listing them."""
    yield from (MANIFEST, LEDGER, REPORT, "report.md", "bills.csv", "slots.csv", "bills.xlsx")
    later = DEVICE_SLOTS, CONSENSUS, VOTERS
    yield from (f"tables/{table.name}.parquet" for table in TABLES if table not in later)
    # Users keep their grid models in a folder of this name too.
    homes = (folder / NETWORK).glob(f"validator-*/{NODE}")
    yield from (f"{NETWORK}/{path.parent.name}" for path in homes)
    with suppress(OSError, pl.exceptions.PolarsError):
        members = pl.read_parquet(folder / "tables/members.parquet", glob=False)["participant"]
        yield from (f"{MEMBERS}/{page_name(member)}" for member in members)


@keep_ledgers_open()
def _write(result: RunResult, folder: Path, target: Path, began: float) -> dict[str, object]:
    """Write all files except the ledger, referring to their final paths in `target`."""
    writing = time.perf_counter()
    write_csv(result, BILLS, folder / "bills.csv")
    write_csv(result, SLOTS, folder / "slots.csv")
    write_parquet(result, folder / "tables")
    write_workbook(result, folder / "bills.xlsx")
    _record_times(result, writing, began)
    write_markdown(result, folder / "report.md")
    write_report(result, folder / REPORT, write_members(result, folder / MEMBERS))
    _record_times(result, writing, began)
    summary = run_json(result, target / REPORT)
    write_atomically(folder / MANIFEST, json.dumps(summary, indent=2).encode() + b"\n")
    return summary


def _record_times(result: RunResult, writing: float, began: float) -> None:
    """Record the elapsed time of report writing and of the whole run."""
    ended = time.perf_counter()
    result.timings_s["report"] = ended - writing
    result.timings_s["total"] = ended - began
