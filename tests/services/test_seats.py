"""Organisations replace every founder of a running network, with the commands of the manual."""

import json
import shutil
from contextlib import closing
from datetime import date

import pytest
from tests.support.node_runs import HOUR_S, read_phase
from tests.support.running_community import Processes
from tests.support.searches import cases
from tests.support.trading_community import TABLE, admit, day_file, init, run

from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import LEDGER, MARKET, Office
from gridpact.core.errors import GridpactError
from gridpact.core.model import Phase, SlotState
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.terms import TermsHistory, terms_key
from gridpact.node.guard.report import read_report
from gridpact.node.membership.layout import SIGNER
from gridpact.node.runtime.ports import free_ports
from gridpact.operations.tariffs import compute_day_bounds_s
from gridpact.operations.view import read_ledger

ROLES = ("operator", "price-authority", "metering-operator")


class Consortium:
    """The folders and processes of the validators, by name."""

    def __init__(self, folder, processes):
        self.folder, self.processes, self.homes = folder, processes, {}
        self.ports = iter(free_ports("127.0.0.1", 8))

    def apply(self, name, *options, home=None):
        self.homes[name], path = home or self.folder / name, self.folder / f"{name}.candidate"
        options += ("--name", name, "--port", next(self.ports), "-o", path)
        run("community", "candidate", self.homes[name], *options)
        return path

    def start(self, name, *options):
        run(
            "community",
            "join",
            self.homes[name],
            "--genesis",
            self.folder / "c/genesis.json",
            *options,
        )
        self.processes.start(name, "node", self.homes[name])

    def read_log(self, name):
        return (self.folder / f"{name}.log").read_text()

    def read(self, name, reader):
        """Read a validator's ledger; None while it has none."""
        try:
            with read_ledger(self.homes[name] / LEDGER) as view:
                return reader(view)
        except GridpactError:
            return None

    def wait_for_voters(self, *names, absent=()):
        """Wait until the ledger and the replica of each of these validators have them as voters."""

        def is_done(name):
            active = self.read(name, lambda view: get_seats(view.genesis, view).list_active())
            lines = [line for line in self.read_log(name).splitlines() if '"weights"' in line]
            voters = json.loads(lines[-1])["weights"] if lines else ()
            return set(active or ()) == set(voters) == {*names, *absent}

        self.processes.wait_until(lambda: all(map(is_done, names)))

    def wait_for_progress(self, *names):
        """Wait until these validators have the next slot that the first one delivers."""
        start_s = self.read(names[0], lambda view: view.get(terms_key(MARKET), TermsHistory))
        start_s = start_s.terms[0].start_s
        while read_phase(self.homes[names[0]], start_s) >= Phase.DELIVERED:
            start_s += 3600
        for name in names:
            self.processes.wait_until(
                lambda name=name: (
                    self.read(name, lambda view: view.store.height())
                    and read_phase(self.homes[name], start_s) >= Phase.DELIVERED
                )
            )

    def decide(self, voters, *options):
        made = run("validator", "proposal", "new", self.homes[voters[0]], *options, "--json")
        number = json.loads(made)["proposals"][0]["number"]
        for name in voters[1:]:
            home = self.homes[name]
            self.processes.wait_until(
                lambda home=home: (
                    f"proposal {number} " in run("validator", "proposal", "list", home)
                )
            )
            run("validator", "proposal", "approve", home, number)
        return number


@pytest.fixture
def consortium(tmp_path):
    with closing(Processes(tmp_path)) as processes:
        yield Consortium(tmp_path, processes)


def test_every_founder_is_replaced_while_the_market_runs(consortium, tmp_path):
    processes, homes = consortium.processes, consortium.homes
    options = ["--validator", consortium.apply("werk"), "--port", next(consortium.ports)]
    shutil.copytree(homes["werk"], tmp_path / "safe")
    options += ["--rehearsal", 1200, "--term", "opening=2h", "--term", "gate=1h"]
    homes["operator"] = office = init(tmp_path, "auction", *options)
    processes.start("operator", "node", office)
    consortium.start("werk")
    admit(office)
    consortium.wait_for_progress("operator", "werk")

    # One of two is lost. No proposal can pass, so it returns from the copy of its keys.
    processes.kill("werk")
    shutil.rmtree(homes["werk"])
    shutil.copytree(tmp_path / "safe", homes["werk"])
    consortium.start("werk")
    processes.wait_until(lambda: read_report(homes["werk"] / SIGNER).is_rolled_back)
    processes.stop("werk")
    run("validator", "signer", "allow", homes["werk"])
    processes.start("werk")
    consortium.wait_for_progress("operator", "werk")
    assert not any(read_report(home / SIGNER).evidence for home in homes.values())

    # Two newcomers start before they are admitted.
    files = [f"--admit={consortium.apply(name)}" for name in ("coop", "town")]
    for name in ("coop", "town"):
        consortium.start(name)
    processes.wait_until(lambda: "waiting for admission" in consortium.read_log("coop"))
    assert consortium.read("coop", lambda view: view.store.height()) == 0
    consortium.decide(["operator", "werk"], *files)
    consortium.wait_for_voters("operator", "werk", "coop", "town")

    # The office loses its machine, and continues from a backup under a new name.
    run("community", "backup", office, tmp_path / "backups")
    processes.kill("operator")
    shutil.rmtree(office)
    shutil.copytree(*(tmp_path / "backups").iterdir(), office)
    file = consortium.apply("operator-2", "--replace", home=office)
    consortium.start("operator-2")
    grants = [f"--grant=operator-2={role}" for role in ROLES]
    consortium.decide(["werk", "coop", "town"], "--admit", file, "--remove", "operator", *grants)
    consortium.wait_for_voters("werk", "coop", "town", "operator-2")

    # The last founder is removed while it is down, and learns it from the others.
    processes.stop("werk")
    consortium.decide(["coop", "town", "operator-2"], "--remove", "werk")
    consortium.wait_for_voters("coop", "town", "operator-2")
    processes.start("werk")
    assert processes.wait("werk") == 2
    assert "werk was removed from the network" in consortium.read_log("werk").splitlines()[-1]
    assert "werk" in consortium.read("werk", lambda v: get_seats(v.genesis, v).list_active())

    # Nobody in the genesis is left to ask, so this newcomer needs a validator's public files.
    consortium.decide(["coop", "town", "operator-2"], "--admit", consortium.apply("farm"))
    consortium.start("farm", "--like", homes["coop"])
    consortium.wait_for_voters("coop", "town", "operator-2", "farm")

    # A validator fetches its whole ledger again. Without `town`, it and `farm` must both vote.
    processes.stop("coop")
    shutil.rmtree(homes["coop"] / LEDGER)
    processes.start("coop")
    consortium.wait_for_voters("coop", "town", "operator-2", "farm")
    processes.kill("town")
    assert "joins: Dora" in admit(office, f"{TABLE}Dora Lenz;AT{4:031};Verbrauch;;;\n")
    consortium.wait_for_progress("operator-2", "coop", "farm")

    # One of three is lost. A copy of its duty key supplies the third approval.
    consortium.decide(["coop", "operator-2", "farm"], "--remove", "town")
    consortium.wait_for_voters("coop", "operator-2", "farm")
    processes.kill("farm")
    number = consortium.decide(["coop", "operator-2"], "--remove", "farm")
    run(
        "validator", "proposal", "approve", office, number, "--key", homes["farm"] / "duty-key.json"
    )
    consortium.wait_for_voters("coop", "operator-2")
    consortium.wait_for_progress("coop", "operator-2")
    processes.close()
    run("ledger", "audit", homes["farm"] / LEDGER)


@cases(
    "engine", ["weighted-raft"], ["raft", "sdbft", "score-dpos", "improved-pbft", "ea-dpos", "pbft"]
)
def test_each_engine_replaces_all_partners_while_members_trade(consortium, tmp_path, engine):
    processes, homes = consortium.processes, consortium.homes
    day, successors = date(2026, 6, 30), {"werk": "coop", "town": "farm", "bank": "mill"}
    options = [f"--validator={consortium.apply(name, '--engine', engine)}" for name in successors]
    options += ["--engine", engine, "--port", next(consortium.ports), "--start", day]
    options += ["--rehearsal", 2400, "--term", "opening=12h", "--term", "gate=1h"]
    options += ["--term", "wait=8h"]
    homes["operator"] = office = init(tmp_path, "auction", *options)
    processes.start("operator", "node", office)
    for name in successors:
        consortium.start(name)
    table = TABLE.replace("Verbrauch;", f"Verbrauch;{day}").replace("ung;;", f"ung;{day};")
    admit(office, table)
    run("community", "import", office, day_file(tmp_path, date(2026, 6, 23)), "--set", "unit=kwh")
    end_s = compute_day_bounds_s(day, "Europe/Vienna")[1]
    processes.wait_until(lambda: read_phase(office, end_s) >= Phase.DELIVERED)
    run("community", "import", office, day_file(tmp_path, day), "--set", "unit=kwh")
    processes.wait_until(lambda: read_phase(office, end_s - HOUR_S) == Phase.FINAL)
    run("community", "close", office, "2026-06")
    invoice = next(iter(issued_documents(Office.open(office)))).document

    def count_trades():
        keys = (slot_key(MARKET, end_s + hour * HOUR_S) for hour in range(24 * 30))
        with read_ledger(office / LEDGER) as view:
            return sum(slot.trades for key in keys if (slot := view.get(key, SlotState)))

    def read_tip(view):
        return view.store.record(view.store.height())

    voters, acknowledged = ["operator", *successors], []
    trades = count_trades()
    for old, new in successors.items():
        acknowledged.append(consortium.read(old, read_tip))
        if old == "town":
            processes.kill(old)
            shutil.rmtree(homes[old])
        voters.remove(old)
        file = consortium.apply(new, "--engine", engine)
        consortium.decide(voters, "--remove", old, "--admit", file)
        if old != "town":
            assert processes.wait(old) == 2
        consortium.start(new, *(("--like", office) if old == "bank" else ()))
        voters.append(new)
        consortium.wait_for_voters(*voters)
    processes.wait_until(lambda: count_trades() > trades)
    run("validator", "signer", "rotate", homes["coop"], "-o", tmp_path / "rotation.json")
    processes.kill("farm")  # every block now needs the last newcomer, and the new key
    assert "Dora" in admit(office, f"{table}Dora Lenz;AT{4:031};Verbrauch;;;\n")
    processes.close()

    for name in voters:
        run("ledger", "audit", homes[name] / LEDGER)
    with read_ledger(homes["mill"] / LEDGER) as view:
        assert [view.store.record(record.height) for record in acknowledged] == acknowledged
        height = view.store.height() - 1
    run("verify", office / f"documents/2026-06/{invoice.number}.pdf", "--root", invoice.check_code)
    if "raft" not in engine:
        run(
            "ledger",
            "prove",
            homes["mill"] / LEDGER,
            "--decision",
            height,
            "-o",
            tmp_path / "proof",
        )
        run("verify", tmp_path / "proof", "--validators", homes["werk"])
