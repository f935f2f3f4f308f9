"""Recorder of a trading community on four PBFT validators and the real clock.

September 2024 is invoiced by a sharing key, and trading starts on 30 October. Enacted proposals
have changed the network fee, replaced a validator and named a deputy; one was rejected, and one is
still open. The partners hold the encrypted copy of the office's records. From 0.4.0 on, the deputy
is also the witness. It has confirmed September, and holds October's values before the office does.
"""

import json
import shutil
from collections.abc import Iterator
from contextlib import closing, contextmanager
from datetime import date, datetime
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.released.community import (
    OWN_PLANT,
    VIENNA,
    admit_members,
    at_time,
    create_community,
    read_october,
    run,
    run_office,
    write_expected,
    write_readings,
)
from tests.support.running_community import Processes

from gridpact.community.governance.pending_readings import read_pending_days
from gridpact.community.office import MARKET, Office
from gridpact.community.trading.market_days import list_unbilled_days
from gridpact.core.model import Phase
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.seats import SEATS
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.runtime.ports import free_ports
from gridpact.operations.view import read_ledger

OFFICE = "sonnfeld"
SECOND, THIRD, REMOVED, NEWCOMER = (f"sonnfeld-validators/validator-{n}" for n in (2, 3, 4, 5))
WITNESS = Path(SECOND).name
OPEN_PROPOSAL, DEPUTY_PROPOSAL = 4, 5
TRADED_DAYS = [date(2024, 10, 30), date(2024, 10, 31)]
LAST_SLOT_S = int(datetime(2024, 10, 31, 23, tzinfo=VIENNA).timestamp())


@contextmanager
def run_nodes(folder: Path, local_time: str, *homes: str) -> Iterator[Processes]:
    """Run the nodes of these folders, on a clock that this process shares."""
    with (
        at_time(local_time) as offset_s,
        TemporaryDirectory() as logs,
        closing(Processes(Path(logs))) as nodes,
    ):
        paths = [folder / home for home in homes]
        for path in paths:
            nodes.start(path.name, offset_s, "node", path, module="tests.released.shifted")
        nodes.wait_until(lambda: all(is_listening(rpc_socket_path(path)) for path in paths))
        yield nodes
        for path in paths:
            nodes.stop(path.name)


def choose_free_ports(folder: Path) -> None:
    """Move every validator to a free port, because the ledger has those of the recording."""
    files = {path: json.loads(path.read_bytes()) for path in folder.rglob("node.json")}
    names = [settings["name"] for settings in files.values()]
    ports = dict(zip(names, free_ports("127.0.0.1", len(names)), strict=True))
    for path, settings in files.items():
        for member in settings["members"]:
            member["port"] = ports.get(member["name"], member["port"])
        settings["addresses"] = {
            name: f"127.0.0.1:{ports[name]}" for name in names if name != settings["name"]
        }
        path.write_text(json.dumps(settings))


def read_states(folder: Path, home: str = OFFICE) -> dict[int, str]:
    """Return the state of each proposal, by number."""
    listed = json.loads(run(folder, "validator", "proposal", "list", home, "--json"))
    return {proposal["number"]: proposal["state"] for proposal in listed["proposals"]}


def vote(folder: Path, nodes: Processes, command: str, number: int, partner: str = THIRD) -> None:
    """Let two partners vote on the office's proposal, and wait until that has decided it."""
    for home in (SECOND, partner):
        nodes.wait_until(lambda home=home: number in read_states(folder, home))
        run(folder, "validator", "proposal", command, home, number)
    outcome = "enacted" if command == "approve" else "rejected"
    nodes.wait_until(lambda: read_states(folder)[number] == outcome)


def has_newcomer_joined(folder: Path) -> bool:
    with read_ledger(folder / OFFICE / "ledger") as view:
        return "validator-5" in view.value(SEATS).list_active()


def is_october_delivered(folder: Path) -> bool:
    with read_ledger(folder / OFFICE / "ledger") as view:
        slot = view.value(slot_key(MARKET, LAST_SLOT_S))
        return slot is not None and slot.phase == Phase.DELIVERED


def has_deputy_current_copy(folder: Path) -> bool:
    status = json.loads(run(folder, "community", "copy", SECOND, "--json"))
    return status["state"] == "current" and status["open_to_deputy"]


def are_readings_confirmed(folder: Path) -> bool:
    with read_ledger(folder / OFFICE / "ledger") as view:
        return not read_pending_days(view)


def read_confirmation(folder: Path, period: str) -> tuple[int, list[str]]:
    """Return the number of confirmed days that a period's first invoice proves, and by whom."""
    documents = folder / OFFICE / "documents" / period
    invoice = json.loads((documents / "issued.json").read_bytes())[0]["documents"][0]
    path = documents / f"{invoice['number']}.pdf"
    proved = json.loads(run(folder, "verify", path, "--root", invoice["check_code"], "--json"))
    return proved["readings"]["confirmed_days"], proved["readings"]["witnesses"]


def read_trust(folder: Path, period: str, validators: str) -> list[object]:
    """Verify a period's first invoice at a partner; return the evidence and its recipient's proof.

    The proof's time shows whether the office still had its salts, or recorded the hashes again.
    """
    invoice = min((folder / OFFICE / "documents" / period).glob("*.pdf"))
    proved = json.loads(run(folder, "verify", invoice, "--validators", validators, "--json"))
    return [proved["trusted"], proved["recipient"]["status"], proved["recipient"]["since_s"]]


def read_signed_trust(folder: Path) -> list[list[object]]:
    """Verify an invoice of each month by the validators' signatures, without a ledger."""
    return [
        read_trust(folder, period, f"{SECOND}/genesis.json") for period in ("2024-09", "2024-10")
    ]


def extract_copy(folder: Path) -> list[str]:
    """Decrypt the deputy's copy, and return the documents in it that equal the office's."""
    with TemporaryDirectory() as scratch:
        target = Path(scratch) / "records"
        run(folder, "community", "copy", SECOND, "--extract", target)
        assert (target / "office.sqlite").is_file()
        return sorted(
            path.name
            for path in target.glob("documents/*/*.pdf")
            if path.read_bytes() == (folder / OFFICE / path.relative_to(target)).read_bytes()
        )


def record(folder: Path) -> None:
    market = ("--market", "auction", "--start", "2024-10-30", "--slot-minutes", 60)
    market += ("--term", "wait=3d")  # `resume` needs days that become final without their files.
    settings = "sharing_from = 2024-09-24\n"
    with at_time("2024-10-29 10:00"):
        validators = ("--local-validators", 4, "--witness", WITNESS)
        create_community(folder, *market, *validators, settings=settings)
    (port,) = free_ports("127.0.0.1", 1)
    candidate = ("--name", "validator-5", "--port", port, "--output", "candidate.json")
    run(folder, "community", "candidate", NEWCOMER, *candidate)
    run(folder, "community", "join", NEWCOMER, "--genesis", f"{OFFICE}/genesis.json")
    with run_nodes(folder, "2024-10-29 12:05", OFFICE, SECOND, THIRD, NEWCOMER) as nodes:
        admit_members(folder)
        write_readings(folder / "september.csv", date(2024, 9, 24), 10)
        for home in (SECOND, OFFICE):
            run(folder, "community", "import", home, "september.csv", *OWN_PLANT)
        nodes.wait_until(lambda: are_readings_confirmed(folder))
        run_office(folder, "close", "2024-09")
        propose = ("validator", "proposal", "new", OFFICE)
        run(folder, *propose, "--term", "network_fee=4", "--from", "2024-10-31")
        vote(folder, nodes, "approve", 1)
        run(folder, *propose, "--grant", "validator-3=operator")
        vote(folder, nodes, "reject", 2)
        run(folder, *propose, "--remove", "validator-4", "--admit", "candidate.json")
        vote(folder, nodes, "approve", 3)
        nodes.wait_until(lambda: has_newcomer_joined(folder))
        run(folder, *propose, "--grant", "office=auditor")
        nomination = run(folder, "community", "deputy", SECOND).split()[-1]
        run(folder, *propose, "--deputy", nomination)
        vote(folder, nodes, "approve", DEPUTY_PROPOSAL)
    shutil.rmtree(folder / REMOVED)
    # A day becomes final only some time after its delivery was recorded.
    with run_nodes(folder, "2024-11-01 10:05", OFFICE, SECOND, THIRD, NEWCOMER) as nodes:
        nodes.wait_until(lambda: is_october_delivered(folder))
        nodes.wait_until(lambda: has_deputy_current_copy(folder))
    write_readings(folder / "october.csv", date(2024, 10, 4), 28)
    with at_time("2024-11-01 11:00"):
        run(folder, "community", "import", SECOND, "october.csv", *OWN_PLANT)
    afterwards = {"trust": read_signed_trust}
    write_expected(folder, resume, afterwards, copied_files=extract_copy(folder), witness=WITNESS)


def resume(folder: Path) -> dict[str, list[object]]:
    """Restart after three days, enact the open proposal and close October.

    One founder stays away, so every block needs the vote of the validator that joined later.
    """
    choose_free_ports(folder)
    with run_nodes(folder, "2024-11-04 10:05", OFFICE, SECOND, NEWCOMER) as nodes:
        # Readings that arrive before a day is final would race with its estimates. Both days are
        # overdue after the restart, and may become final in either order.
        nodes.wait_until(lambda: list_unbilled_days(Office.open(folder / OFFICE)) == TRADED_DAYS)
        vote(folder, nodes, "approve", OPEN_PROPOSAL, NEWCOMER)
        run_office(folder, "import", "october.csv", *OWN_PLANT)
        nodes.wait_until(lambda: are_readings_confirmed(folder))
        run_office(folder, "close", "2024-10")
    return read_october(folder)
