"""A sharing community moves onto four validators, which then move by proposal."""

import os
import shutil
from contextlib import closing, suppress
from datetime import date, timedelta
from itertools import count
from types import SimpleNamespace
from unittest.mock import patch

import httpx
import pytest
from tests.support import community_folder as files
from tests.support.running_community import Processes
from tests.support.searches import cases
from tests.support.trading_community import admit, call, day, day_file, init, run
from tests.support.waiting import HANG_S

from gridpact.community.actions.succession import consortium
from gridpact.community.actions.succession.switch import CONFIRMATION, STAGING, switch_chain
from gridpact.community.office import KEY, LEDGER, MARKET, Office
from gridpact.core.errors import GridpactError
from gridpact.ledger.governance.types import list_proposals
from gridpact.ledger.oversight.pending import list_pending_days
from gridpact.ledger.oversight.types import list_notices
from gridpact.ledger.policy.moves import PAUSE, Pause
from gridpact.ledger.policy.office import get_limit_nano
from gridpact.ledger.scores.voting import BY_SCORE
from gridpact.node.client.submission import read_peer_status
from gridpact.node.membership.layout import ENDING, GENESIS
from gridpact.node.runtime.ports import free_ports
from gridpact.node.signer.keyfile import unlock
from gridpact.node.verification.audit import audit_ledger
from gridpact.operations.erasures import list_outstanding, read_requests
from gridpact.operations.view import read_ledger

OFFICE, WITNESS, THIRD, FOURTH = NAMES = "operator", "validator-2", "validator-3", "validator-4"
TABLE = (
    f"Name;Zählpunkt;Richtung;von;bis\nAda Moser;{files.ADA};Verbrauch;;\n"
    f"Sun GmbH;{files.SUN};Erzeugung;;\nBen;{files.BEN};Verbrauch;01.01.2024;31.01.2024\n"
    "Eva;AT4;Verbrauch;01.01.2024;31.01.2024\n"
)
DECEMBER = [date(2026, 12, 1) + timedelta(days) for days in range(31)]


class Network:
    """The office's and the partners' nodes."""

    def __init__(self, parent, processes):
        self.processes = processes
        self.office = parent / "c"
        self.homes = {name: parent / "c-validators" / name for name in NAMES} | {
            OFFICE: self.office
        }

    def start(self, *names):
        for name in names:
            self.processes.start(name, "node", self.homes[name])

    def wait_for_peers(self, peers=3):
        def is_ready():
            status = read_peer_status(self.office)
            return status and status.is_well and len(status.connected) == peers

        self.processes.wait_until(is_ready)

    def wait_for(self, condition, name=OFFICE):
        def check():
            with suppress(GridpactError), read_ledger(self.homes[name] / LEDGER) as view:
                return condition(view)

        self.processes.wait_until(check)

    def move(self, *options):
        return run("community", "move", self.office, *options)

    def approve(self, number):
        for name in (WITNESS, THIRD):
            # On CometBFT, a partner may store the proposal's block a moment after the office.
            self.wait_for(lambda view: number in [p.number for p in list_proposals(view)], name)
            run("validator", "proposal", "approve", self.homes[name], number)
        self.wait_for(lambda view: len(view.value("proposals").proposals[-1].approvals) == 3)

    def change_engine(self, engine):
        self.wait_for_peers()
        self.move("--engine", engine)
        self.approve(consortium.find_open_move(Office.open(self.office)).number)
        self.move()
        with read_ledger(self.office / LEDGER) as view:
            assert view.store.record(view.store.height()).engine == engine

    def pause(self):
        """Begin the move as if the absent validator had just failed, and the command was killed."""
        self.wait_for_peers(2)
        office = Office.open(self.office)
        with patch.object(
            consortium, "read_peer_status", lambda _: SimpleNamespace(connected=NAMES)
        ):
            move = consortium.find_open_move(office)
            consortium.begin_attempt(office, move, unlock(self.office / KEY))
        self.wait_for(lambda view: len(view.get(PAUSE, Pause).confirmations) == 3)

    def wait_for_erasure(self, member, outstanding):
        self.wait_for(lambda v: list_outstanding(v, read_requests(v)[member]) == outstanding)

    def find_bytes(self, name, data):
        paths = (path for path in self.homes[name].rglob("*") if path.is_file())
        return [path for path in paths if data in path.read_bytes()]

    def read_oversight(self):
        view = Office.open(self.office).view
        pending = list_pending_days(view, MARKET, set(map(str, DECEMBER)))
        return list_notices(view, MARKET), get_limit_nano(view), [item.day for item in pending]


@pytest.fixture
def network(tmp_path):
    office = files.new_office(tmp_path, TABLE)
    files.month(office)
    run("community", "close", office.folder, "2026-11")
    with closing(Processes(tmp_path)) as processes:
        network = Network(tmp_path, processes)
        network.move("--local-validators", 4, "--witness", WITNESS)
        network.start(*NAMES)
        network.wait_for_peers()
        network.move()
        assert network.read_oversight()[0] == []
        yield network


def test_a_move_survives_a_lost_partner_and_erasure_reaches_both_ledgers(network, tmp_path):
    folder, processes = network.office, network.processes
    secrets = {m: Office.open(folder).entries[f"secret/{m}"].value.secret for m in ("m3", "m4")}
    run("validator", "proposal", "new", folder, "--limit", 77)
    network.approve(1)
    run("community", "import", folder, files.days_file(tmp_path / "december.csv", DECEMBER))
    files.join(Office.open(folder), TABLE.replace("31.01.2024", "30.01.2024"))
    network.move("--market", "auction", "--start", "2027-01-10", "--engine", "sdbft")
    assert call("community", "move", folder).code == 2
    network.approve(2)

    # The third validator misses an erasure, and the fourth never learns of the freeze.
    processes.kill(THIRD)
    network.wait_for_peers(2)
    assert call("community", "move", folder).code == 2
    run("community", "forget", folder, "Eva", "--accept", "erasure_final")
    network.wait_for_erasure("m4", [THIRD])
    before = network.read_oversight()
    assert all(before)
    network.pause()
    processes.kill(FOURTH)
    network.start(THIRD)
    network.move()
    assert Office.open(folder).settings.market == "auction"
    assert network.read_oversight() == before
    network.wait_for_erasure("m4", [])

    assert all(network.find_bytes(name, secrets["m3"]) for name in NAMES)
    run("community", "forget", folder, "Ben", "--accept", "erasure_final")
    network.wait_for_erasure("m3", [FOURTH])
    check_interrupted_switches(network, tmp_path / "copy")
    network.start(FOURTH)
    network.wait_for_erasure("m3", [])

    run("validator", "approval", "approve", network.homes[THIRD], "2026-12")
    network.wait_for(lambda view: not list_pending_days(view, MARKET, set(map(str, DECEMBER))))
    run("community", "close", folder, "2026-12")
    office = Office.open(folder)
    assert (
        30 * files.bill(office, "m1", "2026-12").total_nano
        == 31 * files.bill(office, "m1").total_nano
    )
    for name in NAMES:
        processes.stop(name)
        assert [path for data in secrets.values() for path in network.find_bytes(name, data)] == []
        report = audit_ledger(network.homes[name] / LEDGER)
        assert report.violations == []
        assert report.predecessors[0].height


def check_interrupted_switches(network, copy):
    """Interrupt the late validator's switch at each renaming or deletion, and repeat it."""

    def interrupt(original):
        def change(*arguments, **options):
            if next(calls) >= limit:
                raise KeyboardInterrupt
            return original(*arguments, **options)

        return change

    for limit in count():  # noqa: B007
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(network.homes[FOURTH], copy, ignore=shutil.ignore_patterns("*.sock"))
        shutil.copy(network.office / ENDING, copy / STAGING)
        assert (copy / STAGING / CONFIRMATION).is_file()
        calls = count()
        patches = {name: interrupt(getattr(os, name)) for name in ("rename", "replace", "unlink")}
        with suppress(KeyboardInterrupt), patch.multiple(os, **patches):
            switch_chain(copy)
            break
        switch_chain(copy)
        with read_ledger(copy / LEDGER) as view:
            assert view.genesis == Office.open(network.office).genesis
        assert (copy / GENESIS).read_bytes() == (network.office / GENESIS).read_bytes()
        assert (copy / "signer/key-1.json").is_file()
        assert not (copy / STAGING / CONFIRMATION).exists()
        assert len(list(copy.glob("predecessors/*/ledger.sqlite"))) == 1
    assert limit > 10


@cases(
    "engines",
    [["raft"]],
    [["weighted-raft", "score-dpos", "improved-pbft", "ea-dpos", "sdbft", "pbft"]],
)
def test_a_withdrawn_move_changes_nothing_and_later_ones_change_the_engine(network, engines):
    folder = network.office
    before = Office.open(folder)
    network.move("--engine", "ea-dpos")
    network.approve(1)
    network.processes.kill(FOURTH)
    network.pause()
    assert call("community", "status", folder).code == 2
    network.processes.kill(OFFICE)
    with patch.object(consortium, "RESTART_S", 0):
        assert "gridpact node" in call("community", "move", folder).err
    network.start(OFFICE)
    network.wait_for_peers(2)
    run("validator", "proposal", "reject", folder, 1)
    assert call("community", "move", folder).code == 2
    assert Office.open(folder).genesis == before.genesis
    network.start(FOURTH)
    for engine in engines:
        network.change_engine(engine)
        assert files.bill(Office.open(folder), "m1") == files.bill(before, "m1")
    assert audit_ledger(folder / LEDGER).violations == []
    run("community", "backup", folder, folder.parent / "backups")


def test_a_running_market_changes_its_voting_and_then_its_design(tmp_path):
    options = "--local-validators", 4, "--rehearsal", 2400, "--term", "wait=1h"
    folder = init(tmp_path, "auction", *options)
    (port,) = free_ports("127.0.0.1", 1)

    def serves_present_chain():
        with suppress(httpx.TransportError):
            page = httpx.get(f"http://127.0.0.1:{port}/api/market", trust_env=False, timeout=HANG_S)
            return Office.open(folder).genesis_hash.hex() in page.text

    with closing(Processes(tmp_path)) as processes:
        network = Network(tmp_path, processes)
        network.start(*NAMES)
        network.wait_for_peers()
        admit(folder)
        for number in (-3, -2, -1):
            run("community", "import", folder, day_file(tmp_path, day(number)))
        processes.start("serve", "serve", folder, "--port", port)
        network.move("--engine", "weighted-raft", "--voting", "scores")
        network.approve(1)
        network.wait_for(lambda view: view.keys("contracts/"))
        processes.wait_until(serves_present_chain)
        network.move()
        processes.wait_until(serves_present_chain)
        network.move("--market", "uniform")
        network.approve(1)
        network.wait_for(lambda view: not view.list_plans(view.genesis.markets[0]))
        network.move()
        network.wait_for(lambda view: view.keys("contracts/"))
    office = Office.open(folder)
    assert (office.market.mechanism, office.genesis.voting) == ("uniform", BY_SCORE)
    assert day(1) in office.open_days()
    for home in (folder, network.homes[FOURTH]):
        assert audit_ledger(home / LEDGER).violations == []


@cases("engines", [["cometbft"]], [["cometbft", "raft"]])
@pytest.mark.usefixtures("cometbft")
def test_validators_move_onto_cometbft(tmp_path, engines):
    folder = tmp_path / "c"
    run("community", "init", folder, "--name", "Sonnfeld", "--unsealed", "--local-validators", 4)
    with closing(Processes(tmp_path)) as processes:
        network = Network(tmp_path, processes)
        network.start(*NAMES)
        network.wait_for_peers()
        files.join(Office.open(folder), TABLE)
        for engine in engines:
            network.change_engine(engine)
    assert len(Office.open(folder).entries.memberships) == 4
    assert audit_ledger(folder / LEDGER).violations == []
