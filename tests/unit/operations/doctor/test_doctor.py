"""`gridpact validator doctor` on folders and peers in which each problem really exists."""

import errno
import os
import re
import shutil
import socket
import sqlite3
import time
from contextlib import closing
from unittest.mock import Mock

import pytest
from msgspec.structs import replace
from tests.support import governance
from tests.support.node_runs import wait_until
from tests.support.trading_community import init, run
from tests.support.waiting import HANG_S
from tests.unit.apps.cli.small_run import call
from tests.unit.operations.doctor.consortium import (
    OWN,
    AlteredStatus,
    B,
    C,
    Consortium,
    D,
    create_consortium,
    examine,
)

from gridpact.core.model import Role
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.core.version import __version__
from gridpact.ledger.governance.types import Admission, RoleChange
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.node.cometbft.config import NODE_KEY
from gridpact.node.membership.known_seats import REMOVED
from gridpact.node.membership.settings import write_settings
from gridpact.node.office_copy.heads import OFFICE
from gridpact.node.office_copy.store import REPLACED, CopyStore
from gridpact.node.p2p import probe
from gridpact.node.replica import read_peers, read_settings
from gridpact.node.replica.validator import ReplicaValidator
from gridpact.node.runtime.loops import starts_a_loop
from gridpact.node.runtime.ports import free_ports
from gridpact.node.signer.keyfile import public_key
from gridpact.node.signer.recovery import Recovery
from gridpact.operations.doctor import clocks, disk
from gridpact.operations.doctor.facts import read_ledger_facts, read_validator_facts
from gridpact.operations.doctor.ports import probe_peers
from gridpact.operations.doctor.removal import detect_removal
from gridpact.operations.overdue import report_overdue_work

STOPPED = "warning: The node is stopped."
A_CHANGE = governance.changes(roles=[RoleChange(C, 2, 1)])


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    parent = tmp_path_factory.mktemp("original")
    create_consortium(parent)
    return parent


@pytest.fixture
def net(original, tmp_path, monkeypatch):
    monkeypatch.setattr(probe, "TIMEOUT_S", HANG_S)
    monkeypatch.setattr(disk, "FREE_BYTES_MIN", 0)
    with closing(Consortium(original, tmp_path)) as consortium:
        yield consortium


def matches(problems: list[str], *patterns: str) -> bool:
    return len(problems) == len(patterns) and all(map(re.search, patterns, problems, strict=True))


def read_files(folder):
    """Return all contents. Any reader of SQLite leaves an empty log and its index behind."""
    paths = (path for path in folder.rglob("*") if path.is_file() and path.stat().st_size)
    return {path: path.read_bytes() for path in paths if path.suffix != ".sqlite-shm"}


def test_a_sound_stopped_validator_is_left_unchanged(net):
    for name in (B, C, D):
        net.listen(name, AlteredStatus())
    before = read_files(net.home)
    assert examine(net.home) == [STOPPED]
    assert read_files(net.home) == before


def test_a_silent_peer_is_named_and_left_out_of_the_quorum(net):
    net.listen(B, AlteredStatus(is_silent=True))
    net.listen(C, AlteredStatus())
    assert matches(
        examine(net.home),
        STOPPED,
        "error: operator at .* cannot be reached",
        f"error: {B} at .* cannot vote",
        "error: 2 of 4 voters",
    )


def test_a_running_validator_keeps_its_connections_and_learns_who_cannot_reach_it(net):
    validator = net.run(ReplicaValidator.start(net.home))
    net.running.append(validator)
    [closed] = free_ports("127.0.0.1", 1)
    moved = [replace(p, port=closed) if p.name == OWN else p for p in read_peers(net.parent / C)]
    b = net.listen(B, AlteredStatus(height=50))
    c = net.listen(C, AlteredStatus(height=50), peers=moved)
    wait_until(lambda: OWN in b.counts.reached and OWN in b._inbound and OWN in c.counts.missing)
    wait_until(lambda: B in validator._get_peers()[1].peers)
    connections = b._inbound[OWN], b._outbound[OWN]
    write_settings(net.home, replace(read_settings(net.home), metrics_port=closed))
    assert matches(
        examine(net.home),
        "warning: The ledger is at block 0, which is 50 behind",
        f"warning: The address for metrics, 127.0.0.1:{closed}, has no listener",
        "error: operator at .* cannot be reached",
        f"error: c at .* cannot connect to this validator at 127.0.0.1:{closed}: Connection ref",
        "error: 2 of 4 voters can work together, which is not a quorum",
    )
    assert (b._inbound[OWN], b._outbound[OWN]) == connections
    assert not any(connection.ended.done() for connection in connections)
    assert not b.counts.refusals
    assert validator._read_gauges()["blocks_behind", ()] == 50


def test_who_refuses_whom(net):
    net.listen(B, AlteredStatus(), peers=[p for p in read_peers(net.parent / B) if p.name != OWN])
    port = read_settings(net.parent / C).own.port
    net.listen(D, AlteredStatus(), own=replace(read_settings(net.parent / D).own, port=port))
    assert matches(
        examine(net.home, "peer"),
        "error: operator at .* cannot be reached: Connection refused",
        "error: b at .* refuses the certificate of this validator",
        "error: c at .* shows a certificate that is not its own",
    )


def test_peers_of_another_chain_or_protocol_and_one_that_removed_us(net):
    net.listen(B, AlteredStatus(), chain=bytes(32))
    net.listen(C, AlteredStatus(), version=99)
    mesh = net.listen(D, AlteredStatus())

    async def drop():
        mesh.drop(OWN)

    net.run(drop())
    assert matches(
        examine(net.home, "peer"), "it was removed", "runs the chain 0{16}", "protocol version 99"
    )


@pytest.mark.parametrize(("names", "is_removed"), [([B], False), ([B, C], True)])
def test_a_stopped_validator_believes_its_removal_from_two_of_three_peers(net, names, is_removed):
    async def drop(mesh):
        mesh.drop(OWN)

    for name in names:
        net.run(drop(net.listen(name, AlteredStatus())))
    level = "error" if is_removed else "warning"
    assert matches(examine(net.home, "process"), level)
    detect_removal(net.home)
    assert (net.home / REMOVED).exists() == is_removed
    while net.running:
        net.run(net.running.pop().close())
    assert matches(examine(net.home, "process"), level)


@pytest.mark.parametrize(
    ("reports", "height"),
    [
        ([("other", 50), ("other", 2**60)], 50),
        ([("other", 50), ("own", 50)], None),
        ([("other", 50), ("none", 50)], None),
        ([("other", 50), ("other", 0)], None),
    ],
)
def test_another_office_key_is_believed_from_two_peers_that_are_ahead(net, reports, height):
    own = read_ledger_facts(net.home).party_keys.get(OFFICE, b"")
    keys = {"other": "ab" * 32, "own": own.hex(), "none": ""}
    for name, (key, reported) in zip((B, C), reports, strict=True):
        net.listen(name, AlteredStatus(office_key=keys[key], height=reported))
    detect_removal(net.home)
    assert CopyStore(net.home, b"").read_state(REPLACED, int) == height


def test_a_running_validator_reports_the_offices_key(net):
    net.running.append(net.run(ReplicaValidator.start(net.parent / B)))
    own = read_validator_facts(net.home)

    @starts_a_loop
    def read_reported_key():
        return probe_peers(own)[B].received.status.office_key

    wait_until(read_reported_key)
    assert read_reported_key() == public_key(net.parent / D / "office-key.json").hex()


def test_a_silent_program_on_a_peers_port(net, monkeypatch):
    monkeypatch.setattr(probe, "TIMEOUT_S", 0.2)
    with socket.create_server(("127.0.0.1", read_settings(net.parent / B).own.port)):
        assert re.search("b at .*: no answer", examine(net.home, "peer")[1])


def test_an_own_address_that_is_taken_or_unusable(net, monkeypatch):
    settings = read_settings(net.home)
    with socket.create_server(("127.0.0.1", settings.own.port)):
        assert matches(examine(net.home, "own-address"), "error: .* in use by another program")

    def refuse(_socket, _address):
        raise OSError(errno.EADDRNOTAVAIL, "as for the address of another machine")

    monkeypatch.setattr(socket.socket, "bind", refuse)
    assert matches(examine(net.home, "own-address"), "error: .* cannot be used here")


@pytest.mark.parametrize(
    ("offsets_s", "pattern"),
    [
        ((3600, 3600, 3600), r"error: This clock is 3[56]\d\d.\d s behind the peers"),
        ((0, 0, -3600), r"error: The clock of operator is 3[56]\d\d.\d s behind the others"),
        ((0, 500, 0), r"warning: The clock of c is [45]\d\d.\d s ahead of the others"),
    ],
)
def test_the_wrong_clock_is_named(net, monkeypatch, offsets_s, pattern):
    # Wide limits, because the clocks run during the test.
    monkeypatch.setattr(clocks, "WARN_S", 100)
    monkeypatch.setattr(clocks.clock, "CLOCK_TOLERANCE_S", 1000)
    for name, offset_s in zip((B, C, D), offsets_s, strict=True):
        net.listen(name, AlteredStatus(offset_s))
    assert matches(examine(net.home, "own-clock", "peer-clock"), pattern)


def test_a_clock_behind_the_last_block(net):
    net.propose(A_CHANGE, int(time.time()) + 3600)
    assert matches(examine(net.home, "last-block"), r"error: .* 3\d\d\d s behind the last block")


@pytest.mark.parametrize(("state", "count"), [(False, 1), (True, 0), (None, 0)])
def test_only_an_unsynchronised_kernel_clock_is_a_warning(net, monkeypatch, state, count):
    monkeypatch.setattr(clocks, "read_ntp_state", lambda: state)  # a test must not set the clock
    assert len(examine(net.home, "ntp")) == count


@pytest.mark.parametrize(
    ("name", "check", "pattern"),
    [
        ("link.key", "certificate", "cannot load the private key of own's certificate"),
        ("signer", "signer", "has the key .* but the key in its seat is"),
        ("duty-key.json", "duty-key", "signs for b, not for own"),
    ],
)
def test_another_validators_key(net, name, check, pattern):
    (net.home / name).rename(net.parent / "original")
    (net.parent / B / name).rename(net.home / name)
    assert matches(examine(net.home, "certificate", "signer", "duty-key"), f"error: .*{pattern}")
    (net.home / name).rename(net.parent / B / name)
    if check != "duty-key":  # a validator need not have duties
        assert matches(examine(net.home, check), f"error: .*{name}")


def test_a_certificate_that_fits_its_key_but_not_the_seat(net):
    settings, other = read_settings(net.home), read_settings(net.parent / B).own
    own = replace(settings.own, certificate=other.certificate)
    write_settings(net.home, replace(settings, members=[own]))
    shutil.copy(net.parent / B / "link.key", net.home)
    assert matches(examine(net.home, "certificate"), "error: .* does not match the seat of own")


def test_the_remedy_for_readable_keys_works(net):
    for name in ("link.key", "duty-key.json"):
        (net.home / name).chmod(0o644)
    assert matches(examine(net.home, "permissions"), r"link.key \(mode 644\), duty-key.json")
    paths = re.search("`chmod 600 (.*)`", call("validator", "doctor", net.home).out)[1]
    for path in paths.split():
        (net.parent / path).chmod(0o600)
    assert examine(net.home, "permissions", "certificate", "duty-key") == []


def test_a_signer_that_waits_for_permission(net):
    Recovery(net.home / "signer").note_behind((0, 1), (0, 9))
    assert matches(examine(net.home, "signer"), "error: The signer stays silent")


def test_the_loss_of_the_standby_is_announced_and_then_reported(net):
    change = governance.changes(roles=[RoleChange(OWN, int(Role.PRICE_AUTHORITY), 0)])
    assert examine(net.home, "standby") == []
    net.propose(change)
    assert "it leaves no standby" in run("validator", "proposal", "list", net.home)
    net.adopt(change)
    assert matches(examine(net.home, "standby"), "There is no standby")


def test_only_a_running_validator_knows_the_overdue_work(net, monkeypatch):
    net.propose(A_CHANGE, int(time.time()) + 2 * SECONDS_PER_DAY)
    assert "the others may have gone on" in report_overdue_work(net.home)[0].what
    assert examine(net.home, "overdue") == []
    monkeypatch.setattr("gridpact.operations.doctor.diagnosis.is_listening", lambda _: True)
    assert any("set the tariff" in problem for problem in examine(net.home, "overdue"))


def test_a_removed_seat(net):
    net.adopt(governance.changes(remove=[OWN]))
    assert examine(net.home, "seat") == ["error: own was removed from the network."]


def test_a_newcomer_before_and_after_its_admission(net):
    home, [port] = net.parent / "new", free_ports("127.0.0.1", 1)
    address = ("--host", "127.0.0.1", "--port", port)
    run("community", "candidate", home, "--name", "new", *address, "-o", net.parent / "candidate")
    run("community", "join", home, "--genesis", net.home / "genesis.json")
    assert matches(examine(home, "seat", "duty-key"), "warning: new has no seat")
    net.adopt(governance.changes(admit=[Admission(governance.seat_of("new"), bytes(range(32)))]))
    shutil.copytree(net.home / "ledger", home / "ledger")
    assert matches(
        examine(home, "seat", "duty-key"),
        "warning: new is admitted, but does not vote yet",
        "error: No party of the ledger has the key",
    )


@pytest.mark.parametrize(
    ("age_days", "level"), [(4, "error"), (400, "ok"), (40, "warning")], ids=str
)
def test_days_left_follow_from_the_growth(net, age_days, level):
    net.propose(A_CHANGE, int(time.time()) - age_days * SECONDS_PER_DAY)
    # A sparse file as large as the free space: the disk lasts as long again as the ledger is old.
    (net.home / "ledger" / "filler").touch()
    os.truncate(net.home / "ledger" / "filler", shutil.disk_usage(net.home).free)
    growth = [] if level == "ok" else [f"{level}: .* a day over {age_days} days"]
    assert matches(examine(net.home, "space", "growth"), "warning: .* An erasure needs", *growth)


def test_blocks_without_a_date_give_no_growth(net):
    net.propose(A_CHANGE, 1)
    assert "The growth is unknown" in call("validator", "doctor", net.home).out


def test_too_little_free_space(net, monkeypatch):
    monkeypatch.setattr(disk, "FREE_BYTES_MIN", shutil.disk_usage(net.home).total + 1)
    assert matches(examine(net.home, "space"), "error: .* A full disk stops the node")


def test_proposed_rules_and_the_software_of_each_validator(net):
    newer = RULES_VERSION + 1
    net.propose(governance.changes(rules=newer))
    net.listen(B, AlteredStatus(software="99.0", rules=newer))
    net.listen(C, AlteredStatus())
    net.listen(D, None)
    with closing(sqlite3.connect(net.home / "ledger" / "ledger.sqlite")) as database, database:
        database.execute("UPDATE written_by SET version = '99.0'")
    assert matches(
        examine(net.home, "software", "upgrade", "peer-software"),
        "warning: .* last written by gridpact 99.0",
        f"error: Proposal 1 asks for rules version {newer}, which this software lacks",
        f"warning: b runs gridpact 99.0, not {__version__}",
        f"warning: c runs .* up to version {RULES_VERSION}, not {newer}",
    )
    assert any(re.match("error: operator .* no status", line) for line in examine(net.home, "peer"))


def test_unreadable_parts_are_findings_and_stop_no_other_check(net):
    (net.home / "node.json").write_text("{")
    (net.home / "ledger" / "ledger.sqlite").write_bytes(b"damaged" * 1000)
    assert matches(examine(net.home), "error: .*node.json", "error: .*ledger", STOPPED)


def test_the_genesis_file_of_another_chain(net):
    (net.parent / "other").mkdir()
    shutil.copy(init(net.parent / "other") / "ledger" / "genesis.json", net.home)
    assert matches(examine(net.home, "genesis"), "error: genesis.json does not match the ledger")


def test_a_cometbft_validator_with_another_node_key(tmp_path, monkeypatch):
    # The peers' second ports were never reserved, so they are not contacted.
    monkeypatch.setattr(socket, "create_connection", Mock(side_effect=TimeoutError))
    create_consortium(tmp_path, "cometbft")
    assert examine(tmp_path / OWN, "seat", "certificate", "signer", "node-key", "settings") == []
    shutil.copy(tmp_path / B / NODE_KEY, tmp_path / OWN / NODE_KEY)
    assert matches(
        examine(tmp_path / OWN, "cometbft-peer", "node-key"),
        *(f"error: The CometBFT of {name} at .*: no answer" for name in (D, B, C)),
        "error: CometBFT has the node ID .* but the seat has",
    )


def test_an_embedded_community_and_a_wrong_folder(tmp_path, monkeypatch):
    monkeypatch.setattr(disk, "FREE_BYTES_MIN", 0)
    assert examine(init(tmp_path)) == []
    outcome = call("validator", "doctor", tmp_path / "nothing")
    assert (outcome.code, outcome.out) == (2, "")
    monkeypatch.setattr(os, "access", lambda _path, mode: not mode & os.W_OK)  # root may write
    assert "run the command as the user" in call("validator", "doctor", tmp_path / "c").err


def test_the_text_fits_a_narrow_terminal_except_for_commands(net, monkeypatch):
    monkeypatch.setenv("COLUMNS", "50")
    lines = call("validator", "doctor", net.home).out.splitlines()
    assert max(len(line) for line in lines if "`" not in line) <= 50
    assert any(f"`gridpact node {net.home}`" in line for line in lines)
