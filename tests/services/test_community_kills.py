"""A command that is killed at any moment can be rerun without losing or duplicating anything.

Commands run on copies of a small community, are killed at random moments and are run again. Each
must reach the same state as an uninterrupted run. The commands are forked from a server that has
preloaded all modules. `GRIDPACT_KILLS=200 pytest -m slow` on this file kills more often.
"""

import os
import random
import resource
import shutil
import signal
import time
from datetime import timedelta
from itertools import count
from multiprocessing import get_context
from pathlib import Path

import msgspec
import pytest
from tests.support.clock import clock_at
from tests.support.community_folder import (
    ADA,
    BOOKED,
    DAYS,
    FIRST,
    SUN,
    TODAY,
    day_file,
    statement,
    with_sender,
)
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.backups.origin import ORIGIN
from gridpact.community.billing.issue_log import PLAN
from gridpact.community.members.directory import read_people
from gridpact.community.office import LEDGER, SETTINGS, Office
from gridpact.community.payments.balances import batches_of, payments_of
from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import Bill
from gridpact.ledger.days.types import (
    CommunityDay,
    DayEnergy,
    DocumentCount,
    MemberDay,
)
from gridpact.ledger.kernel import Account
from gridpact.ledger.rules.keys import party_key
from gridpact.node import audit_ledger

KILLS = int(os.environ.get("GRIDPACT_KILLS", "10"))
"""Total number of kills across all commands."""
COMMANDS = "members", "import", "close", "bank import", "cancel"
COMPARED_TYPES = (Account, Bill, CommunityDay, DayEnergy, DocumentCount, MemberDay)
"""Types of the state entries to compare; entries that count transactions are excluded."""
PRELOADED = [
    "gridpact.community.actions.readings.imports.importer",
    "gridpact.community.views.billing.preview_pages",
    "facturx",
    "typst",
]
"""Slow imports that the fork server preloads."""
FORKS = get_context("forkserver")
TABLE = f"Name;Zählpunkt;Richtung\nAda Moser;{ADA};Verbrauch\nSun GmbH;{SUN};Erzeugung\n"


def run(arguments: list[str]) -> None:
    """Run a command to completion, with the clock set to December."""
    command, *rest = arguments
    with clock_at(BOOKED):
        result = CliRunner().invoke(app, ["community", *command.split(), *rest])
    if result.exception is not None:
        raise result.exception


def run_forked(arguments: list[str], killed_after_s: float | None = None) -> float:
    """Run a command in a separate process and return its running time in seconds."""
    process = FORKS.Process(target=run, args=(arguments,))
    process.start()
    start = time.perf_counter()
    process.join(killed_after_s)
    process.kill()
    process.join()
    assert process.exitcode == 0 or (killed_after_s is not None and process.exitcode == -9)
    return time.perf_counter() - start


def read_outcome(folder: Path) -> dict[str, object]:
    """Return a community's user-visible state: energy, bills, payments, keys and documents."""
    office = Office.open(folder)
    entries = office.entries
    state: dict[str, object] = {
        name: entry.value
        for name, entry in entries.items()
        if isinstance(entry.value, COMPARED_TYPES)
    }
    for path in sorted((folder / "documents").glob(f"*/{PLAN}")):
        for item in msgspec.json.decode(path.read_bytes()):
            for paper in item["documents"]:
                paper.pop("check_code")  # depends on the ledger's random salts
                state[paper["number"]] = paper
    state["payments"], state["batches"] = payments_of(office), batches_of(office)
    state["keys"] = [
        (item.id, item.public_key == entries[party_key(item.id)].value.public_key.hex())
        for item in read_people(folder)
    ]
    state["pages"] = sorted(path.name for path in folder.glob("*/*/*.pdf"))
    return state


@pytest.fixture(scope="module")
def stages(tmp_path_factory: pytest.TempPathFactory) -> list[tuple[Path, list[str]]]:
    """Return a copy of the community before each command, with the command's other arguments."""
    FORKS.set_forkserver_preload(["pytest", __name__, *PRELOADED])
    base = tmp_path_factory.mktemp("kills")
    (base / "members.csv").write_text(TABLE, encoding="utf-8")
    days = [day_file(base, FIRST + timedelta(days=n)).read_text("utf-8") for n in range(DAYS)]
    rows = [row for text in days for row in text.splitlines()[1:]]
    month = base / "november.csv"
    month.write_text("\n".join([days[0].splitlines()[0], *rows]) + "\n", "utf-8")
    paid = statement(base, ("Ada Moser 2026-0001", "28,80"), ("2026-0002", "-24,00"))
    folder = base / "c"
    run(["init", str(folder), "--name", "Sonnfeld", "--unsealed"])
    settings = (folder / SETTINGS).read_text("utf-8")
    (folder / SETTINGS).write_text(with_sender(settings), "utf-8")
    snapshots = []
    for name, *rest in (
        ["members", str(base / "members.csv")],
        ["import", str(month)],
        ["close", "2026-11", "--date", str(TODAY)],
        ["bank import", str(paid)],
        ["cancel", "2026-0001"],
    ):
        shutil.copytree(folder, base / name, ignore=shutil.ignore_patterns(ORIGIN))
        snapshots.append((base / name, rest))
        run_forked([name, str(folder), *rest])
    shutil.copytree(folder, base / "end")
    snapshots.append((base / "end", []))
    return snapshots


@pytest.mark.parametrize("number", range(len(COMMANDS)), ids=COMMANDS)
def test_rerunning_a_killed_command_loses_and_duplicates_nothing(
    stages: list[tuple[Path, list[str]]], number: int
) -> None:
    (before, rest), (after, _) = stages[number : number + 2]
    expected = read_outcome(after)
    uninterrupted = before.with_name("whole")
    shutil.copytree(before, uninterrupted)
    duration_s = run_forked([before.name, str(uninterrupted), *rest])
    assert read_outcome(uninterrupted) == expected
    shutil.rmtree(uninterrupted)

    def kill(moment: float) -> None:
        folder = before.with_name(f"{before.name}-{moment}")
        shutil.copytree(before, folder)
        command = [before.name, str(folder), *rest]
        run_forked(command, duration_s * moment)
        run_forked(command)
        assert read_outcome(folder) == expected, f"killed after {moment:.0%}"
        assert audit_ledger(folder / LEDGER).ok
        shutil.rmtree(folder)

    rng = random.Random(number)
    for _ in range(number, KILLS, len(COMMANDS)):  # sequential: threads would lose exit codes
        kill(rng.random())


def run_until_rename(arguments: list[str], renames: int) -> None:
    """Run a command, and kill it with SIGKILL once it has renamed this many files."""
    counter, replace = count(), os.replace

    def replace_or_die(*paths):
        if next(counter) == renames:
            os.kill(os.getpid(), signal.SIGKILL)
        replace(*paths)

    os.replace = replace_or_die
    run(arguments)


def test_the_inbox_loses_and_doubles_nothing_when_killed_between_its_steps(stages) -> None:
    (before, _), (after, _) = stages[1:3]
    for renames in count():
        folder = shutil.copytree(before, before.with_name(f"inbox-{renames}"))
        shutil.copytree(after / "formats", folder / "formats")
        (folder / "inbox").mkdir()
        shutil.copy(before.with_name("november.csv"), folder / "inbox")
        command = ["inbox", str(folder), "--min-age", "0"]
        process = FORKS.Process(target=run_until_rename, args=(command, renames))
        process.start()
        process.join()
        run_forked(command)
        assert read_outcome(folder) == read_outcome(after)
        assert [path.parent.name for path in folder.glob("inbox/**/*.csv")] == ["imported"]
        if process.exitcode != -signal.SIGKILL:
            break
    assert (process.exitcode, renames >= 2) == (0, True)


def run_with_size_limit(arguments: list[str], room_bytes: int) -> None:
    """Run a command under a file size limit, and expect it to report the full disk."""
    resource.setrlimit(resource.RLIMIT_FSIZE, (room_bytes, resource.RLIM_INFINITY))
    with pytest.raises((InputError, StoreError), match=r"room|full|disk|large"):
        run(arguments)


@pytest.mark.parametrize(
    ("name", "room_bytes"), [("import", 4_000), ("close", 0), ("close", 10_000), ("close", 30_000)]
)
def test_a_full_disk_is_reported_and_a_rerun_completes_the_command(
    stages: list[tuple[Path, list[str]]], name: str, room_bytes: int
) -> None:
    number = COMMANDS.index(name)
    (before, rest), (after, _) = stages[number : number + 2]
    folder = before.with_name(f"{name}-full-{room_bytes}")
    shutil.copytree(before, folder)
    command = [name, str(folder), *rest]
    process = FORKS.Process(target=run_with_size_limit, args=(command, room_bytes))
    process.start()
    process.join()
    assert process.exitcode == 0
    run_forked(command)
    assert read_outcome(folder) == read_outcome(after)
