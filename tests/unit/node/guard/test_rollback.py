"""Rollbacks among validators in this process, with real signers, files and links."""

import asyncio
import shutil
from pathlib import Path

import pytest
from msgspec.structs import replace
from tests.support.ledger_harness import genesis_with
from tests.support.waiting import HANG_S
from tests.unit.node.replica.test_validator import Network, until

from gridpact.core.model import Role
from gridpact.ledger.rules.genesis import Genesis, Validator
from gridpact.node import SimulatedKeys
from gridpact.node.guard.report import read_report
from gridpact.node.health.conditions import Monitor
from gridpact.node.membership.layout import SIGNER
from gridpact.node.signer import allow, show


def make_genesis() -> Genesis:
    genesis = genesis_with(SimulatedKeys(7), parties=[("val-4", Role.VALIDATOR)])
    return replace(genesis, validators=[*genesis.validators, Validator("val-4", 1)])


async def roll_back(network: Network, folder: Path) -> None:
    names, home = list(network.homes), network.homes["val-3"]
    await network.start(*names)
    await network.decide(network.bench.register("ann"), at="val-3")
    await network.stop("val-3")
    shutil.copytree(home, folder / "snapshot")
    await network.start("val-3")
    await network.stop("val-2")  # from now on every block needs the signature of val-3
    await network.decide(network.bench.register("bob"), at="val-3")
    # The peers restart too, so the proof must come from their disks.
    await network.stop(*network.running)
    shutil.rmtree(home)
    (folder / "snapshot").rename(home)
    before = show(home / SIGNER).position
    await network.start("val-1", "val-3", "val-4")
    restored, peer = network.running["val-3"], network.running["val-1"]
    await until(lambda: restored.report_signing().is_rolled_back)
    assert (restored.health().is_well, restored.health().voters) == (False, names)
    assert f"gridpact validator signer allow {home}" in restored.health().reason
    await until(lambda: peer.report_state().non_voters == ("val-3",))
    await until(lambda: not peer.health().has_quorum and not restored.health().has_quorum)
    assert "val-3 cannot vote" in peer.health().reason
    assert peer._read_gauges()["peer_silent", (("peer", "val-3"),)]
    await network.start("val-2")
    await network.decide(network.bench.register("cyd"), at="val-1")
    await network.stop("val-3")
    assert show(home / SIGNER).position == before
    assert read_report(home / SIGNER).is_rolled_back
    assert [item.name for item in Monitor(home).list_conditions(None)] == ["stopped", "silent"]

    allow(home / SIGNER)
    await network.start("val-3")
    await until(lambda: network.running["val-3"].health().is_well)
    await until(lambda: not peer.report_state().non_voters)
    await network.stop("val-2")
    await network.decide(network.bench.register("dan"), at="val-3")
    await network.agreed()
    for validator in network.running.values():
        report = validator.report_signing()
        assert (report.silence, list(report.evidence), list(report.copies)) == ("", [], [])


def test_restored_validator_is_silent_until_allowed(tmp_path: Path) -> None:
    async def run() -> None:
        network = Network(tmp_path, make_genesis(), "pbft")
        try:
            async with asyncio.timeout(HANG_S):
                await roll_back(network, tmp_path)
        finally:
            await network.stop(*network.running)

    asyncio.run(run())


async def lose_one_of_two(network: Network, folder: Path, lost: str) -> None:
    names, home = list(network.homes), network.homes[lost]
    shutil.copytree(home, folder / "copy")
    await network.start(*names)
    await network.decide(network.bench.register("ann"), at=lost)
    await network.agreed()
    await network.stop(lost)
    shutil.rmtree(home)
    (folder / "copy").rename(home)
    await network.start(lost)
    await until(lambda: network.running[lost].report_signing().is_rolled_back)
    # The other one restarts too, so that Raft has no leader that could refill the log.
    await network.stop(*names)
    allow(home / SIGNER)
    await network.start(*names)
    await network.decide(network.bench.register("bob"), at=lost)
    assert (await network.agreed()).height >= 2
    for validator in network.running.values():
        report = validator.report_signing()
        assert (report.silence, list(report.evidence)) == ("", [])


@pytest.mark.parametrize(("engine", "lost"), [("pbft", "val-1"), ("weighted-raft", "val-2")])
def test_one_of_two_returns_from_an_unused_copy(tmp_path: Path, engine: str, lost: str) -> None:
    async def run() -> None:
        genesis = genesis_with(SimulatedKeys(7))
        network = Network(tmp_path, replace(genesis, validators=genesis.validators[:2]), engine)
        try:
            async with asyncio.timeout(HANG_S):
                await lose_one_of_two(network, tmp_path, lost)
        finally:
            await network.stop(*network.running)

    asyncio.run(run())
