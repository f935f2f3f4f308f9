"""Days traded through validators' RPC sockets, with reports of consensus participation.

All sockets share one engine, and the test sets the acknowledgements that each validator reports.
"""

import asyncio
from collections.abc import Mapping, Sequence
from pathlib import Path

import pytest
from tests.support.participation_day import DAYS, HOMES, expected_scores, scenario_in, took_part

from gridpact.core.errors import InputError
from gridpact.core.model import Scenario
from gridpact.node import EmbeddedEngine, SimulatedKeys, Wallet
from gridpact.node.rpc import LocalApi, NodeStatus, RemoteEngine
from gridpact.simulation.runner.genesis import genesis_of
from gridpact.simulation.runner.trader import DayTrader
from gridpact.simulation.scenario import load_profiles

COUNTED = "participation_permille = 300"


async def trade(
    scenario: Scenario, folder: Path, waited_for: Mapping[str, Sequence[str]]
) -> dict[str, int]:
    """Trade all days and return the number of transactions by verdict.

    Args:
        scenario: the scenario to run.
        folder: folder for the ledger and the sockets.
        waited_for: the acknowledging validators that each validator reports for every round.
    """
    keys = SimulatedKeys(scenario.seed)
    engine = await EmbeddedEngine.create(folder / "ledger", genesis_of(scenario, keys))

    def status(number: int, name: str) -> NodeStatus:
        height = engine.application.height
        root = engine.application.state_map.root
        return NodeStatus(number, name, "raft", engine.genesis_hash, height, root, root, "", 0, 0)

    servers = []
    for name, names in waited_for.items():
        server = LocalApi(
            engine,
            lambda number, name=name: status(number, name),
            lambda _market, _round, names=names: names,
        )
        await server.start(folder / f"{name}.sock")
        servers.append(server)
    remote = await RemoteEngine.connect([folder / f"{name}.sock" for name in waited_for])
    try:
        wallet = Wallet(keys, remote.genesis_hash)
        trader = DayTrader(remote, scenario, load_profiles(scenario), wallet)
        await trader.trade()
        return dict(trader.outbox.verdicts)
    finally:
        await remote.close()
        for server in servers:
            await server.close()
        await engine.close()


def test_reported_participants_are_credited(tmp_path: Path) -> None:
    acknowledgements = {"home-0": (), "home-2": ("home-1", "home-3"), "home-1": (), "home-3": ()}
    verdicts = asyncio.run(trade(scenario_in(tmp_path, COUNTED), tmp_path, acknowledgements))
    reports, part_micro = took_part(tmp_path / "ledger")
    assert verdicts.keys() == {"ACCEPTED"}
    assert [(report.number, report.leader) for report in reports] == [
        (number, "home-2") for number in range(1, DAYS + 1)
    ]
    assert part_micro == expected_scores(reports)
    assert part_micro.keys() == {"home-1", "home-3"}


@pytest.mark.parametrize(
    ("market", "said"),
    [
        ("scores = true", ("home-1", "home-3")),
        ('voting = "scores"', ("home-1", "home-3")),
        (COUNTED, ()),
    ],
)
def test_no_report_without_participation_scoring_or_acknowledgements(
    tmp_path: Path, market: str, said: Sequence[str]
) -> None:
    asyncio.run(trade(scenario_in(tmp_path, market), tmp_path, {"home-0": said}))
    assert took_part(tmp_path / "ledger") == ([], {})


def test_participation_scoring_makes_members_validators_with_equal_weights(tmp_path: Path) -> None:
    genesis = genesis_of(scenario_in(tmp_path, COUNTED), SimulatedKeys(7))
    assert [(validator.party, validator.weight) for validator in genesis.validators] == [
        (name, 1) for name in HOMES
    ]
    assert genesis.voting == "fixed"
    (market,) = genesis.markets
    assert market.scores is not None
    assert market.scores.participation_permille == 300


def test_four_members_are_too_few_to_elect_delegates(tmp_path: Path) -> None:
    with pytest.raises(InputError, match=r"--validators: .* 4 candidates .*; use at least 5"):
        genesis_of(scenario_in(tmp_path, 'voting = "delegates"'), SimulatedKeys(7))
