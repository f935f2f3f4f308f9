"""A validator joins a network of real processes, none of which restarts."""

import asyncio
from pathlib import Path

from tests.released.network import ORDERS, SLOTS, decide
from tests.support.searches import cases
from tests.unit.apps.cli.small_run import call

from gridpact.core.model import Verdict
from gridpact.lab.workload import Signed, Workload, send
from gridpact.ledger.app.genesis_files import genesis_to_json
from gridpact.node import audit_ledger
from gridpact.node.devnet import Devnet
from gridpact.node.runtime.ports import free_ports


async def commit_batches(network: Devnet, *batches: list[Signed]) -> int:
    """Commit these batches through the first two validators, and return the height."""
    engine = await network.connect("val-1", "val-2")
    try:
        for batch in batches:
            assert set(await send(engine, batch)) == {Verdict.ACCEPTED}
        return (await engine.status()).height
    finally:
        await engine.close()


@cases("engine", ["sdbft"], ["improved-pbft"])
def test_a_newcomer_follows_without_a_restart(tmp_path: Path, engine: str) -> None:
    members = Workload(1, 3, validators=("val-1", "val-2", "val-3", "val-4"))
    network = Devnet.create(tmp_path / "net", members.genesis, engine)
    home, word = tmp_path / "net" / "val-5", tmp_path / "val-5.json"
    (port,) = free_ports("127.0.0.1", 1)

    async def grow() -> int:
        network.start()
        try:
            await commit_batches(network, *members.opening(SLOTS))
            running = {name: network.pid(name) for name in network.homes}
            like = network.homes["val-1"]
            done = call(
                *("validator", "join", home, "--like", like, "--name", "val-5"),
                *("--port", port, "-o", word),
            )
            assert done.code == 0, done.err
            for known in network.homes.values():
                done = call("validator", "admit", known, word)
                assert done.code == 0, done.err
            network.homes["val-5"] = home
            network.start("val-5")
            height = await commit_batches(network, members.orders(ORDERS))
            status = await network.until_equal(height=height)
            assert {name: network.pid(name) for name in running} == running
            return status.height
        finally:
            network.stop()

    height = asyncio.run(grow())
    audit = audit_ledger(network.ledger("val-5"))
    assert (audit.ok, audit.height) == (True, height)


def test_founders_make_their_own_keys(tmp_path: Path) -> None:
    """Founders exchange only the genesis file and their public descriptions, never a folder."""
    names = ("val-1", "val-2", "val-3", "val-4")
    members = Workload(1, 3, validators=names)
    genesis = tmp_path / "genesis.json"
    genesis.write_bytes(genesis_to_json(members.genesis))
    words = {}
    for name, port in zip(names, free_ports("127.0.0.1", len(names)), strict=True):
        words[name] = tmp_path / f"{name}.json"
        done = call(
            *("validator", "join", tmp_path / name, "--genesis", genesis, "--engine", "pbft"),
            *("--name", name, "--port", port, "-o", words[name]),
        )
        assert done.code == 0, done.err
    for name in names:
        for other in names:
            done = call("validator", "admit", tmp_path / name, words[other])
            assert done.code == 0, done.err
    network = Devnet([tmp_path / name for name in names])
    height = asyncio.run(decide(network, *members.opening(SLOTS), members.orders(ORDERS)))
    assert audit_ledger(network.ledger("val-3")).height == height
