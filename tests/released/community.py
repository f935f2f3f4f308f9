"""Recorder of a sharing community, and the steps that all recorded communities have in common.

The folder is written through commands and HTTP routes only. September 2024 is invoiced and partly
paid, and the first days of October are settled.
"""

import json
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import httpx
from tests.released.recordings import copy_private
from tests.released.shifted import shift_clock
from tests.unit.apps.cli.small_run import call

from gridpact.node.runtime.ports import free_ports

PASSWORD = "throw-away password 1"  # noqa: S105 - protects test data only
MEMBER, OFFICE = "ada@example.org", "office@example.org"
VIENNA = ZoneInfo("Europe/Vienna")
POINTS = [f"AT003{number:028}" for number in (11, 21, 22, 31)]
MEMBERS = """\
Name;Zählpunkt;Richtung;von;Straße;PLZ;Ort;E-Mail;IBAN;Mandatsdatum
Ada Moser;{};Verbrauch;24.09.2024;Weg 1;4020;Linz;ada@example.org;AT611904300234573201;01.09.2024
Ben Kern;{};Verbrauch;24.09.2024;Weg 2;4020;Linz;ben@example.org;AT483200000012345864;
Ben Kern;{};Einspeisung;24.09.2024;Weg 2;4020;Linz;ben@example.org;AT483200000012345864;
Cleo Größ;{};Verbrauch;24.09.2024;Weg 3;4020;Linz;;;
"""
OWN_PLANT = "--accept", "gross_values"
"""The answer that Ben's plant has its own grid connection."""
SENDER = {
    "street": "Hauptplatz 1",
    "post_code": "4020",
    "town": "Linz",
    "tax_number": "12 345/6789",
    "iban": "AT026000000001349870",
    "creditor_id": "AT61ZZZ01234567890",
}


def run(folder: Path, *arguments: object) -> str:
    """Run a command in `folder`, require success and return its output."""
    outcome = call(*arguments, cwd=folder)
    assert outcome.code == 0, outcome.out + outcome.err
    return outcome.out


def run_office(folder: Path, command: str, *arguments: object) -> str:
    return run(folder, "community", *command.split(), "sonnfeld", *arguments)


@contextmanager
def at_time(local_time: str) -> Iterator[float]:
    """Let the wall clock run from a time in Vienna; yield its offset in seconds."""
    offset_s = datetime.fromisoformat(local_time).replace(tzinfo=VIENNA).timestamp() - time.time()
    with shift_clock(offset_s):
        yield offset_s


@contextmanager
def serve(folder: Path) -> Iterator[httpx.Client]:
    """Run `gridpact serve` on a local port and yield a client once the server responds."""
    (port,) = free_ports("127.0.0.1", 1)
    command = [sys.executable, "-m", "gridpact", "serve", "sonnfeld", "--port", str(port)]
    client = httpx.Client(base_url=f"http://127.0.0.1:{port}", timeout=120, trust_env=False)
    with client, subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL) as server:
        try:
            while server.poll() is None:
                # The server first checks its port by listening for a moment, and resets callers.
                with suppress(httpx.ConnectError, httpx.ReadError):
                    client.get("/sign-in")
                    break
                with suppress(subprocess.TimeoutExpired):
                    server.wait(0.1)
            assert server.poll() is None, "The server stopped before it responded."
            yield client
        finally:
            server.terminate()


def read_open_items(folder: Path) -> list[str]:
    """Return the document numbers and euro amounts that `status` lists."""
    return sorted(set(re.findall(r"\b2024-\d{4}\b|\b\d+\.\d\d\b", run_office(folder, "status"))))


def bill_october(folder: Path, *options: str) -> dict[str, list[object]]:
    """Correct a day of September, and close October."""
    run_office(folder, "import", "corrected.csv", "october.csv", *OWN_PLANT)
    run_office(folder, "close", "2024-10", "--date", "2024-11-04", *options)
    return read_october(folder)


def read_october(folder: Path) -> dict[str, list[object]]:
    """Return the kind and the line amounts in cents of October's documents, by number."""
    issued = json.loads((folder / "sonnfeld/documents/2024-10/issued.json").read_bytes())
    return {
        document["number"]: [document["kind"], [line["net_cents"] for line in document["lines"]]]
        for member in issued
        for document in member["documents"]
    }


def write_readings(path: Path, first: date, days: int, extra_wh: int = 0) -> None:
    """Write hourly readings in kWh; `extra_wh` is added to Ada's consumption."""
    start, end = (
        datetime(day.year, day.month, day.day, tzinfo=VIENNA).astimezone(UTC)
        for day in (first, first + timedelta(days))
    )
    rows = [";".join(["Zeit", *POINTS])]
    for hour in range((end - start) // timedelta(hours=1)):
        local = (start + timedelta(hours=hour)).astimezone(VIENNA)
        solar_wh = max(0, 6 - abs(local.hour - 12)) * (500 + 37 * local.day)
        ada_wh, ben_wh, cleo_wh = (600 + 53 * (local.hour * step % 17) for step in (3, 5, 7))
        energies_wh = (ada_wh + extra_wh, ben_wh, solar_wh, cleo_wh)
        cells = (f"{wh / 1000:.3f}".replace(".", ",") for wh in energies_wh)
        rows.append(";".join([local.isoformat(), *cells]))
    path.write_text("\n".join(rows) + "\n", "utf-8")


def write_statement(path: Path, *rows: str) -> None:
    path.write_text("\n".join(["Buchungsdatum;Text;Betrag", *rows]) + "\n", "utf-8")


def create_community(folder: Path, *options: object, settings: str = "") -> str:
    """Create a community with these further top-level settings; return its recovery code."""
    output = run_office(folder, "init", "--name", "Sonnfeld", *options)
    path = folder / "sonnfeld/community.toml"
    settings += path.read_text("utf-8").replace("delivered = 12", "delivered = 10")
    for key, value in SENDER.items():
        settings = settings.replace(f'{key} = ""', f'{key} = "{value}"')
    path.write_text(settings, "utf-8")
    return re.findall(r"recovery code: (.+)", output)[0]


def admit_members(folder: Path, table: str = MEMBERS) -> None:
    (folder / "members.csv").write_text(table.format(*POINTS), "utf-8")
    run_office(folder, "members", "members.csv")


def import_readings(folder: Path, first: date, days: int, extra_wh: int = 0) -> None:
    path = folder / "readings.csv"
    write_readings(path, first, days, extra_wh)
    run_office(folder, "import", path.name, *OWN_PLANT)
    path.unlink()


def bill_september(folder: Path) -> None:
    """Issue invoices, replace one, book a partial payment and write the SEPA files."""
    with at_time("2024-10-04 10:00"):
        import_readings(folder, date(2024, 9, 24), 10)
        run_office(folder, "close", "2024-09")
    with at_time("2024-10-05 10:00"):
        run_office(folder, "cancel", "2024-0004")
        run_office(folder, "close", "2024-09")
    write_statement(folder / "first-statement.csv", "10.10.2024;2024-0004;2,00")
    with at_time("2024-10-11 12:00"):
        run_office(folder, "bank import", "first-statement.csv")
        run_office(folder, "bank assign", "E1=2024-0004")
        run_office(folder, "bank sepa")


def create_accounts(folder: Path) -> None:
    """Let the office and a member choose passwords; the member also connects a device."""
    invitations = [
        run_office(folder, "invite", OFFICE, "--role", "office"),
        run_office(folder, "invite", MEMBER),
    ]
    with serve(folder) as client:
        for output in invitations:
            (path,) = re.findall(r"/invitation/\S+", output)
            assert client.post(path, data={"password": PASSWORD}).status_code == 303
        client.post("/me/device").raise_for_status()


def write_expected(
    folder: Path,
    resume: Callable[[Path], object],
    afterwards: dict[str, Callable[[Path], object]] | None = None,
    **more: object,
) -> None:
    """Write `expected.json`, with the documents that `resume` returns for a copy of the folder.

    `afterwards` has further keys, with the functions that read their values from the resumed copy.
    """
    with tempfile.TemporaryDirectory() as scratch:
        copy = copy_private(folder, Path(scratch) / "copy")
        audit = json.loads(run(copy, "ledger", "audit", "sonnfeld/ledger", "--json"))
        issued = (copy / "sonnfeld/documents/2024-09/issued.json").read_text("utf-8")
        expected = {
            "check_code": re.findall(r'"check_code": "([^"]+)"', issued)[0],
            "record_hash": audit["record_hash"],
            "market_state_root": audit["market_state_root"],
            **more,
            "october": resume(copy),
        }
        expected |= {key: read(copy) for key, read in (afterwards or {}).items()}
    (folder / "expected.json").write_text(json.dumps(expected, indent=1) + "\n")


def record(folder: Path) -> None:
    with at_time("2024-09-20 10:00"):
        recovery_code = create_community(folder)
        admit_members(folder)
    bill_september(folder)
    create_accounts(folder)
    with at_time("2024-10-12 10:00"):
        run_office(folder, "row add", "Ada Moser", "Returned debit", "--amount", "3.50")
        run_office(folder, "supplier", "Ada Moser", "--retail", 28.5)
    write_readings(folder / "corrected.csv", date(2024, 9, 26), 1, extra_wh=400)
    write_readings(folder / "october.csv", date(2024, 10, 4), 28)
    open_items = read_open_items(folder)
    write_expected(folder, bill_october, recovery_code=recovery_code, open_items=open_items)
