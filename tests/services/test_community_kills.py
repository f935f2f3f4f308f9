"""Goal: a command that is killed at any moment is run again, and nothing is lost or there twice.

Method: copies of a small community, whose commands are killed at random moments and run again; each
must end as the same command does that nobody killed. A server that has loaded everything forks the
commands. `GRIDPACT_KILLS=200 pytest -m slow` on this file kills more often.
"""

from __future__ import annotations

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
from gridpact.community.membership.directory import read_people
from gridpact.community.office import LEDGER, SETTINGS, Office
from gridpact.community.payments.balances import batches_of, payments_of
from gridpact.community.periods.issue_log import PLAN
from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import Bill
from gridpact.ledger.kernel import Account
from gridpact.ledger.rules.keys import party_key
from gridpact.markets.sharing.days.types import (
    CommunityDay,
    DayEnergy,
    DocumentCount,
    MemberDay,
)
from gridpact.node import audit_ledger

KILLS = int(os.environ.get("GRIDPACT_KILLS", "10"))
"""Over all commands."""
COMMANDS = "members", "import", "close", "pay", "cancel"
RULED = (Account, Bill, CommunityDay, DayEnergy, DocumentCount, MemberDay)
"""What the state has of people, without what counts transactions."""
LOADED = [
    "gridpact.community.readings.importer",
    "gridpact.community.preview_pages",
    "facturx",
    "typst",
]
"""What commands would load each time."""
FORKS = get_context("forkserver")
TABLE = f"Name;Zählpunkt;Richtung\nAda Moser;{ADA};Verbrauch\nSun GmbH;{SUN};Erzeugung\n"


def run(arguments: list[str]) -> None:
    """Run a command to its end, in December."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("gridpact.community.clock.today", lambda *_: BOOKED)
        result = CliRunner().invoke(app, ["community", *arguments])
    if result.exception is not None:
        raise result.exception


def in_a_fork(arguments: list[str], killed_after_s: float | None = None) -> float:
    """Run a command in a process of its own; return how long it lived."""
    process = FORKS.Process(target=run, args=(arguments,))
    process.start()
    start = time.perf_counter()
    process.join(killed_after_s)
    process.kill()
    process.join()
    assert process.exitcode == 0 or (killed_after_s is not None and process.exitcode == -9)
    return time.perf_counter() - start


def outcome(folder: Path) -> dict[str, object]:
    """Return what people see of a community: who used, owes and paid what, and all documents."""
    office = Office.open(folder)
    entries = office.entries
    found: dict[str, object] = {
        name: entry.value for name, entry in entries.items() if isinstance(entry.value, RULED)
    }
    for path in sorted((folder / "documents").glob(f"*/{PLAN}")):
        for one in msgspec.json.decode(path.read_bytes()):
            for paper in one["documents"]:
                paper.pop("check_code")  # of the ledger's last record, which has random salts
                found[paper["number"]] = paper
    found["payments"], found["batches"] = payments_of(office), batches_of(office)
    found["keys"] = [
        (one.id, one.public_key == entries[party_key(one.id)].value.public_key.hex())
        for one in read_people(folder)
    ]
    found["pages"] = sorted(path.name for path in folder.glob("*/*/*.pdf"))
    return found


@pytest.fixture(scope="module")
def stages(tmp_path_factory: pytest.TempPathFactory) -> list[tuple[Path, list[str]]]:
    """The community before each of the commands, and what the command is given after its folder."""
    FORKS.set_forkserver_preload(["pytest", __name__, *LOADED])
    place = tmp_path_factory.mktemp("kills")
    (place / "members.csv").write_text(TABLE, encoding="utf-8")
    days = [day_file(place, FIRST + timedelta(days=n)).read_text("utf-8") for n in range(DAYS)]
    rows = [row for text in days for row in text.splitlines()[1:]]
    month = place / "november.csv"
    month.write_text("\n".join([days[0].splitlines()[0], *rows]) + "\n", "utf-8")
    paid = statement(place, ("Ada Moser 2026-0001", "28,80"), ("2026-0002", "-24,00"))
    folder = place / "c"
    run(["init", str(folder), "--name", "Sonnfeld", "--unsealed"])
    settings = (folder / SETTINGS).read_text("utf-8")
    (folder / SETTINGS).write_text(with_sender(settings), "utf-8")
    found = []
    for name, *rest in (
        ["members", str(place / "members.csv")],
        ["import", str(month)],
        ["close", "2026-11", "--date", str(TODAY)],
        ["pay", str(paid)],
        ["cancel", "2026-0001"],
    ):
        shutil.copytree(folder, place / name)
        found.append((place / name, rest))
        in_a_fork([name, str(folder), *rest])
    shutil.copytree(folder, place / "end")
    found.append((place / "end", []))
    return found


@pytest.mark.slow
@pytest.mark.parametrize("number", range(len(COMMANDS)), ids=COMMANDS)
def test_a_killed_command_is_run_again_and_nothing_is_lost_or_twice(
    stages: list[tuple[Path, list[str]]], number: int
) -> None:
    (before, rest), (after, _) = stages[number : number + 2]
    wanted = outcome(after)
    whole = before.with_name("whole")
    shutil.copytree(before, whole)
    lasts_s = in_a_fork([before.name, str(whole), *rest])
    assert outcome(whole) == wanted
    shutil.rmtree(whole)

    def kill(moment: float) -> None:
        folder = before.with_name(f"{before.name}-{moment}")
        shutil.copytree(before, folder)
        command = [before.name, str(folder), *rest]
        in_a_fork(command, lasts_s * moment)
        in_a_fork(command)
        assert outcome(folder) == wanted, f"killed after {moment:.0%}"
        assert audit_ledger(folder / LEDGER).ok
        shutil.rmtree(folder)

    chance = random.Random(number)
    for _ in range(number, KILLS, len(COMMANDS)):  # in turns: threads would lose exit codes
        kill(chance.random())


def run_until_rename(arguments: list[str], renames: int) -> None:
    """Run a command, and kill it with SIGKILL once it has renamed this many files."""
    counter, replace = count(), os.replace

    def replace_or_die(*paths):
        if next(counter) == renames:
            os.kill(os.getpid(), signal.SIGKILL)
        replace(*paths)

    os.replace = replace_or_die
    run(arguments)


@pytest.mark.slow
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
        in_a_fork(command)
        assert outcome(folder) == outcome(after)
        assert [path.parent.name for path in folder.glob("inbox/**/*.csv")] == ["imported"]
        if process.exitcode != -signal.SIGKILL:
            break
    assert (process.exitcode, renames >= 2) == (0, True)


def with_room(arguments: list[str], room_bytes: int) -> None:
    """Run a command that can write no file beyond a size, and expect it to say so."""
    resource.setrlimit(resource.RLIMIT_FSIZE, (room_bytes, resource.RLIM_INFINITY))
    with pytest.raises((InputError, StoreError), match=r"room|full|disk|large"):
        run(arguments)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "room_bytes"), [("import", 4_000), ("close", 0), ("close", 10_000), ("close", 30_000)]
)
def test_a_full_disk_is_named_and_the_rest_follows_when_there_is_room(
    stages: list[tuple[Path, list[str]]], name: str, room_bytes: int
) -> None:
    number = COMMANDS.index(name)
    (before, rest), (after, _) = stages[number : number + 2]
    folder = before.with_name(f"{name}-full-{room_bytes}")
    shutil.copytree(before, folder)
    command = [name, str(folder), *rest]
    process = FORKS.Process(target=with_room, args=(command, room_bytes))
    process.start()
    process.join()
    assert process.exitcode == 0
    in_a_fork(command)
    assert outcome(folder) == outcome(after)
