"""Validator networks of released versions restart on this version and commit a block."""

import asyncio
import shutil
from pathlib import Path

import msgspec
import pytest
from tests.released.network import decide
from tests.released.recordings import list_recordings, unpack_recording

from gridpact.lab.workload import Signed
from gridpact.node import LedgerStore, audit_ledger
from gridpact.node.devnet import Devnet
from gridpact.node.replica import read_settings, write_settings
from gridpact.node.runtime.ports import free_ports

NETWORKS = list_recordings("three-validators", "four-validators")


def copy_network(released: Path, folder: Path) -> Devnet:
    """Copy a released network, with owner-only key permissions and free ports."""
    homes = [shutil.copytree(home, folder / home.name) for home in sorted(released.glob("*/"))]
    names = [home.name for home in homes]
    ports = dict(zip(names, free_ports("127.0.0.1", len(homes)), strict=True))
    for home in homes:
        for secret in (home / "link.key", *(home / "signer").iterdir()):
            secret.chmod(0o600)
        settings = read_settings(home)
        members = [
            msgspec.structs.replace(member, port=ports[member.name]) for member in settings.members
        ]
        write_settings(home, msgspec.structs.replace(settings, members=members))
    return Devnet(homes)


def height_of(ledger: Path) -> int:
    store = LedgerStore.open(ledger, writable=False)
    try:
        return store.height()
    finally:
        store.close()


def test_there_are_networks() -> None:
    homes = (unpack_recording(network) / "validator-1" for network in NETWORKS)
    engines = {read_settings(home).engine for home in homes}
    assert engines >= {"raft", "pbft"}


@pytest.mark.parametrize("recording", NETWORKS)
def test_a_released_network_restarts_and_commits(recording: str, tmp_path: Path) -> None:
    """One validator has lost its ledger and must replay its log; the others keep theirs."""
    released = unpack_recording(recording)
    network = copy_network(released, tmp_path)
    following = msgspec.json.decode((released / "next.json").read_bytes(), type=list[Signed])
    before = height_of(network.ledger())
    recorded_hash = audit_ledger(network.ledger()).record_hash
    shutil.rmtree(network.ledger("validator-2"))
    assert asyncio.run(decide(network, following)) > before
    reports = [
        audit_ledger(network.ledger(name), expected_root=recorded_hash) for name in network.homes
    ]
    assert all(report.ok for report in reports), [report.violations for report in reports]
    assert len({report.market_state_root for report in reports}) == 1
    # A validator may commit one more empty block while the others stop.
    shortest = min(reports, key=lambda report: report.height)
    assert shortest.height > before
    for name in network.homes:
        assert audit_ledger(network.ledger(name), expected_root=shortest.record_hash).ok
