"""Elected validators vote and the others follow, in real processes."""

import asyncio
from collections.abc import Sequence
from pathlib import Path

import pytest
from tests.support.waiting import HANG_S
from tests.unit.apps.cli.small_run import call

from gridpact.core.model import OPEN_PHASES, Phase, Verdict
from gridpact.lab.workload import Signed, Workload, send
from gridpact.ledger.rules.keys import VOTING, VotingWeights
from gridpact.node import EnginePort, audit_ledger
from gridpact.node.devnet import Devnet

FOLLOWER, *DELEGATES = "val-1", "val-2", "val-3", "val-4", "val-5"
TOMORROW = 96
"""First slot of the second day."""


class Trade:
    """Trades days of one slot each, and records the leader at every phase change."""

    def __init__(self, network: Devnet, members: Workload) -> None:
        self.network, self.members = network, members
        self.leaders: dict[Phase, str] = {}
        """Leader at each phase change of the most recent day."""

    async def hand_in(self, engine: EnginePort, batch: Sequence[Signed]) -> None:
        assert set(await send(engine, batch)) == {Verdict.ACCEPTED}

    async def elect(self, engine: EnginePort, names: list[str]) -> None:
        """Cast ballots in which two of the three members vote for these validators."""
        wanted = (names, names, [FOLLOWER, *DELEGATES])
        await self.hand_in(
            engine, list(map(self.members.ballot, self.members.members, wanted, strict=True))
        )

    async def day(self, at: str, slot: int) -> None:
        """Trade a slot from gate closure to the end of its day, all through one validator."""
        engine = await self.network.connect(at)
        try:
            for phase in OPEN_PHASES[1:]:
                if phase == Phase.METERED:
                    await self.hand_in(engine, self.members.readings(slot))
                if phase == Phase.SETTLED:
                    # With four delegates, the rotation would return to the clearing's leader.
                    await self.hand_in(engine, self.members.withdrawals(1))
                self.leaders[phase] = (await engine.status()).leader
                await self.hand_in(engine, [self.members.move(phase, slot)])
        finally:
            await engine.close()

    async def run(self) -> int:
        """Hold the election on day one, and trade day two through the unelected validator."""
        self.network.start()
        try:
            engine = await self.network.connect(DELEGATES[0])
            for batch in self.members.opening(1):
                await self.hand_in(engine, batch)
            await self.elect(engine, DELEGATES)
            await self.day(DELEGATES[0], 0)
            await engine.close()

            # The day's last block holds the election. No commit waits for the follower to have it.
            await self.network.until_equal(DELEGATES[0], FOLLOWER, wait_s=HANG_S)
            engine = await self.network.connect(FOLLOWER)
            decide = VotingWeights(1, [(name, 1) for name in DELEGATES])
            assert await engine.values([VOTING]) == [decide]
            await self.hand_in(engine, self.members.tariffs(TOMORROW, 1))
            await self.hand_in(engine, [self.members.move(Phase.OPEN, TOMORROW)])
            await self.day(FOLLOWER, TOMORROW)
            height = (await engine.status()).height
            await engine.close()
            return (await self.network.until_equal(height=height, wait_s=HANG_S)).height
        finally:
            self.network.stop()


def trade_two_days(folder: Path, engine: str) -> tuple[Trade, int]:
    """Trade both days; return the driver and the common ledger height."""
    members = Workload(1, 3, validators=(FOLLOWER, *DELEGATES), voting="elected")
    trade = Trade(Devnet.create(folder / "net", members.genesis, engine), members)
    height = asyncio.run(trade.run())
    for name in (FOLLOWER, DELEGATES[0]):
        audit = audit_ledger(trade.network.ledger(name))
        assert (audit.violations, audit.height) == ([], height)
    return trade, height


def test_elected_delegates_take_turns_and_prove_their_decisions(tmp_path: Path) -> None:
    """[AEPS22], 2.2: a set of delegates decides, and each leads for one block."""
    trade, height = trade_two_days(tmp_path, "sdbft")
    assert set(trade.leaders.values()) <= set(DELEGATES)
    assert trade.leaders[Phase.CLEARED] != trade.leaders[Phase.SETTLED]

    proof, reader = tmp_path / "decision.proof", tmp_path / "reader"
    reader.mkdir()
    for name in ("node.json", "genesis.json"):
        (reader / name).write_bytes((trade.network.homes["val-3"] / name).read_bytes())
    for decided in (1, height - 1):
        ledger = trade.network.ledger(FOLLOWER)
        done = call("ledger", "prove", ledger, "--decision", decided, "-o", proof)
        assert done.code == 0, done.err
        done = call("verify", proof, "--validators", reader, "--json")
        assert done.code == 0, done.err
        assert done.json["height"] == decided


def test_an_unelected_validator_follows_pbft(tmp_path: Path) -> None:
    trade, _ = trade_two_days(tmp_path, "pbft")
    assert set(trade.leaders.values()) == {DELEGATES[0]}


@pytest.mark.usefixtures("cometbft")
def test_an_unelected_validator_follows_cometbft(tmp_path: Path) -> None:
    trade_two_days(tmp_path, "cometbft")
