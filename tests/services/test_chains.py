"""Child chains on real validators, anchored in a parent chain that verifies their commits."""

import asyncio
import re
from contextlib import closing
from pathlib import Path

from tests.support.waiting import HANG_S
from tests.unit.apps.cli.small_run import SCENARIO, call, write_scenario
from tests.unit.simulation.outsourcing.test_jobs import share_of

from gridpact.lab.chains import Communities, begin_anchoring, find_communities, make_communities
from gridpact.lab.load import SEED, workload_of
from gridpact.lab.workload import send
from gridpact.node import LedgerStore, audit_ledger
from gridpact.node.verification.anchoring import compare_anchors

PHYSICS = """
[network]
reference = "simbench:1-LV-rural2--0-sw"

[carbon]
import_mg_per_kwh = 400_000
generation_mg_per_kwh = 30_000
"""


async def trade(communities: Communities, above: dict[str, int]) -> dict[str, int]:
    """Start all chains, submit orders to each community, anchor them, and stop.

    Args:
        communities: The chains, all stopped.
        above: The heights that were anchored before.

    Returns:
        The height of each community's last anchored block.
    """
    for network in communities.networks.values():
        network.start()
    try:
        engine = await communities.master.connect()
        for network in communities.slaves.values():
            client = await network.connect()
            workload = await workload_of(network, client)
            await send(client, workload.orders(20))
            await client.close()
        anchorers = await begin_anchoring(communities, engine)
        heights = await anchorers.anchor()
        async with asyncio.timeout(HANG_S):  # the next decision proves a block
            while any(height <= above[name] for name, height in heights.items()):
                await asyncio.sleep(0.2)
                heights = await anchorers.anchor()
        await engine.close()
        return heights
    finally:
        for network in communities.networks.values():
            network.stop()


def test_communities_are_anchored_over_restarts_of_all_chains(tmp_path: Path) -> None:
    communities = make_communities(tmp_path / "net", "improved-pbft", 1, 2)
    first = asyncio.run(trade(communities, dict.fromkeys(communities.slaves, 0)))
    again = find_communities(tmp_path / "net")
    assert again is not None
    second = asyncio.run(trade(again, first))
    assert all(second[name] > height > 0 for name, height in first.items())
    master = again.master.ledger()
    assert audit_ledger(master).ok
    for name, network in again.slaves.items():
        slave, other = (
            LedgerStore.open(path, writable=False) for path in (network.ledger(), master)
        )
        with closing(slave), closing(other):
            assert compare_anchors(slave, other) == (second[name], "")


def test_communities_trade_a_day_and_are_traced_over_both_levels(tmp_path: Path) -> None:
    """Anchors and the tracing job are verified from the files, after all chains have stopped."""
    scenario, out = write_scenario(tmp_path, SCENARIO + PHYSICS), tmp_path / "net"
    text = re.sub(r'(id = "home-(.)")', r'\1\nbus = "bus-4\2"', scenario.read_text())
    scenario.write_text(text)
    chains = ("--chains", 2, "--validators", 1)
    done = call("validator", "devnet", *chains, "--trade", scenario, "--out", out, "--json")
    assert done.code == 0, done.err
    report = done.json
    assert report["trace"]["state"] == "done"
    assert report["trace"]["load_t_per_h"] > 0
    master, proof = out / "master" / "validator-1", tmp_path / "job.proof"
    for name, traded_wh in report["traded_wh"].items():
        assert traded_wh > 0
        assert report["anchored"][name] == report["heights"][name] - 1, "the last proves it"
        done = call("ledger", "audit", out / name / "validator-1", "--anchored", master)
        assert done.code == 0, done.err
        share = share_of(name, out / "trace", SEED)
        assert len(share.loads) > 1
        assert {bus.partition("/")[0] for bus, _ in share.loads} == {name}
    decided = report["heights"]["master"] - 1
    assert call("ledger", "prove", master, "--decision", decided, "-o", proof).code == 0
    record = call("verify", proof, "--validators", master, "--json").json["record"]
    assert call("ledger", "prove", master, "--state", report["trace"]["job"], "-o", proof).code == 0
    done = call("verify", proof, "--root", record)
    assert done.code == 0, done.err
