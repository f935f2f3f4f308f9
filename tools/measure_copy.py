"""The cost of the copy on a WebDAV server, which `compare_office.py --copy` prints.

It uses the tests' Apache and mail server, and applies the actions in this process.
"""

import os
import shutil
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import date, timedelta
from multiprocessing import get_context
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

from tests.support.monthly_run import open_session, serve_mail
from tests.support.questions import perform
from tests.support.sepa_office import ADA_IBAN, configure
from tests.support.webdav_server import WebDavServer, run_webdav_server

from gridpact.community.actions.backups.office_copy import ChooseTarget
from gridpact.community.actions.backups.office_key import new_code
from gridpact.community.actions.backups.restoration import stage_copy
from gridpact.community.actions.backups.target_copier import follow_target, update_target
from gridpact.community.actions.members.edits import EditMember, ImportMembers
from gridpact.community.actions.monthly_run.approval import ApproveRun
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.actions.requests import Request
from gridpact.community.actions.types import Session
from gridpact.community.backups.origin import ORIGIN
from gridpact.community.folder_lock import lock_folder
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import format_member
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import KEY
from gridpact.community.views.backups.office_copy import check_target
from gridpact.node.office_copy.store import CopyStore

PDF_BYTES = 57_000
"""The size of an invoice without a logo."""


def apply(session: Session, action: object) -> object:
    """Apply an action, and return its result."""
    return perform(action, session, Request("python", "benchmark")).result


@contextmanager
def print_times(name: str) -> Iterator[None]:
    """Print the elapsed time of a block, and the processor time of this process's threads."""
    wall_s, processor_s = time.perf_counter(), time.process_time()
    yield
    wall_s, processor_s = time.perf_counter() - wall_s, time.process_time() - processor_s
    print(f"{name:42}{wall_s:10.1f} s{processor_s:10.1f} s of processor time", flush=True)


@contextmanager
def print_bytes(name: str, server: WebDavServer) -> Iterator[None]:
    """Print the size of the requests that the server receives during a block."""
    before = server.count_received_bytes()
    yield
    time.sleep(0.5)  # Apache logs a request after it has answered.
    print(f"{name:42}{(server.count_received_bytes() - before) / 1e6:10.2f} MB", flush=True)


@contextmanager
def print_copies() -> Iterator[None]:
    """Print the times of each copy. They overlap while this thread waits for a background copy."""
    lock = CopyStore.lock

    @contextmanager
    def timed_lock(store: CopyStore) -> Iterator[None]:
        is_awaited = threading.current_thread() is threading.main_thread()
        with print_times("  awaited copy" if is_awaited else "  background copy"), lock(store):
            yield

    with patch.object(CopyStore, "lock", timed_lock):
        yield


def prepare(folder: Path, day_file: Path, today: date, mail_port: int) -> None:
    """Add what the built community lacks: addresses, mandates, the last day and earlier PDFs."""
    sender = {"creditor_id": '"AT61ZZZ01234567890"', "email": '"office@example.org"'}
    configure(open_session(folder).office, server='"127.0.0.1"', port=mail_port, **sender)
    people, table = read_people(folder), folder.with_name("members.csv")
    rows = ["name;metering point;direction;email;iban;mandate;mandate date"]
    for number in range(len(people)):
        point = f"AT{number:031};{'consumption' if number % 4 else 'generation'}"
        rows.append(f"Home {number};{point};{number}@example.org;{ADA_IBAN};M{number};2025-01-01")
    table.write_text("\n".join(rows), "utf-8")
    session = open_session(folder, today)
    apply(session, ImportMembers(table))
    apply(session, ImportReadings([day_file]))
    month = (today - timedelta(1)).replace(day=1)
    for _ in range(12):
        month = (month - timedelta(1)).replace(day=1)
        (place := folder / "documents" / f"{month:%Y-%m}").mkdir(parents=True)
        for number in range(len(people)):
            (place / f"earlier-{number}.pdf").write_bytes(os.urandom(PDF_BYTES))


def change_address(session: Session, street: str) -> None:
    """Change the street of a member."""
    person = read_people(session.office.folder)[1]
    site = get_mode(session.office).read_sites([person])[person.id]
    apply(session, EditMember(format_member(person.member, site) | {"street": street}, person.id))


def time_monthly_run(name: str, session: Session) -> None:
    """Issue and send the last month's documents, and write its SEPA files."""
    # In one process, only the first run would load the fonts and libraries.
    process = get_context("fork").Process(target=_time_monthly_run, args=(name, session))
    process.start()
    process.join()
    if process.exitcode:
        raise SystemExit(process.exitcode)


def _time_monthly_run(name: str, session: Session) -> None:
    period = f"{session.today - timedelta(1):%Y-%m}"
    folder = session.office.folder
    with print_times(name), lock_folder(folder), follow_target(folder), print_copies():
        report = apply(session, ApproveRun(period))
    files = len(list(folder.glob("payments/*.xml")))
    # Without a target, the backup is left out, because there is no place for it.
    print(f"  {len(report.run.numbers)} documents, {files} SEPA files; left out: {report.undone}")


def measure_copy(built: Path, last_day: date, readings: bytes) -> None:
    """Print the cost of the first copy, a change of address, a monthly run and a restore."""
    today = last_day + timedelta(1)
    with TemporaryDirectory() as temporary, serve_mail() as mail, run_webdav_server() as server:
        folder, day_file = shutil.copytree(built, Path(temporary, "c")), Path(temporary, "day.csv")
        day_file.write_bytes(readings)
        mail.answers_left = sys.maxsize  # Otherwise it hangs up once, after 1,000 messages.
        prepare(folder, day_file, today, mail.server_address[1])
        code, target = new_code(folder / KEY, None), server.make_target()
        twin = shutil.copytree(
            folder, Path(temporary, "twin"), ignore=shutil.ignore_patterns(ORIGIN)
        )

        session = open_session(folder, today)
        with print_bytes("first copy", server), print_times("first copy"):
            apply(session, ChooseTarget(target))
        update_target(folder)
        for number in range(3):
            change_address(session, f"New Street {number}")
            with print_bytes("change of address", server), print_times("change of address"):
                update_target(folder)
        with print_bytes("monthly run", server):
            time_monthly_run("monthly run with a target", session)
        update_target(folder)
        if findings := check_target(folder):
            raise SystemExit(str(findings[0]))

        session = open_session(twin, today)
        change_address(session, "New Street 2")
        time_monthly_run("monthly run without a target", session)
        with print_times("restore"):
            stage_copy(Path(temporary, "restored"), target, code).install(is_complete=True)
