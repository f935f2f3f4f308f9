"""A master chain and communities whose blocks it anchors, each a network of validators."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Role, Scenario
from gridpact.lab.community_days import scenario_of
from gridpact.lab.load import SEED, found_network, load_network
from gridpact.node import EnginePort, SimulatedKeys
from gridpact.node.devnet import LEDGER, Devnet
from gridpact.simulation.outsourcing.anchorers import Anchorers
from gridpact.simulation.outsourcing.driver import ChainDriver, genesis_of_trace
from gridpact.simulation.runner import genesis_of

MASTER = "master"
MASTER_ENGINE, SLAVE_ENGINE = "ea-dpos", "improved-pbft"
CHAINS_MAX = 16


@dataclass(frozen=True, slots=True)
class Communities:
    """All networks of a folder."""

    folder: Path
    master: Devnet
    slaves: Mapping[str, Devnet]
    """By name of the community."""

    @property
    def networks(self) -> dict[str, Devnet]:
        """Return all of them by name, the master first."""
        return {MASTER: self.master, **self.slaves}


def make_communities(
    folder: Path, engine: str, validators: int, chains: int, scenario: Scenario | None = None
) -> Communities:
    """Write the folders of a master chain and of communities.

    Args:
        folder: empty or absent.
        engine: of the communities; the master has its own.
        scenario: that they are to trade; without one they are made for `gridpact load`.
    Raises:
        InputError: the folder is not empty, or there is no such engine.
    """
    if folder.exists() and any(folder.iterdir()):
        raise InputError([Problem(str(folder), "is not empty; choose a new folder")])
    slaves = {}
    for name in (f"community-{number + 1}" for number in range(chains)):
        if scenario is None:
            slaves[name] = load_network(folder / name, engine, validators, chain=name)
        else:
            own = scenario_of(scenario, name)
            genesis = genesis_of(own, SimulatedKeys(own.seed), validators)
            slaves[name] = Devnet.create(folder / name, genesis, engine)
    genesis = genesis_of_trace(SimulatedKeys(SEED), MASTER, validators)
    return Communities(folder, Devnet.create(folder / MASTER, genesis, MASTER_ENGINE), slaves)


def found_communities(folder: Path) -> Communities | None:
    """Return what `make_communities` has written; None where there is nothing of it."""
    if not (folder / MASTER).is_dir():
        return None
    names = sorted(path.name for path in folder.glob("community-*"))
    slaves = {name: found_network(folder / name) for name in names}
    return Communities(folder, found_network(folder / MASTER), slaves)


async def begin_anchoring(communities: Communities, engine: EnginePort) -> Anchorers:
    """Register communities that run on their master chain, as far as it does not know them.

    Args:
        communities: each anchored by a substation of its name.
        engine: leads to the master chain.
    """
    driver, stations = ChainDriver.on(engine, SimulatedKeys(SEED)), list(communities.slaves)
    await driver.resume(stations)
    if driver.phase == 0:
        await driver.open(dict.fromkeys(stations, Role.SUBSTATION))
    ledgers = {
        name: [home / LEDGER for home in network.homes.values()]
        for name, network in communities.slaves.items()
    }
    anchorers = Anchorers(driver, ledgers)
    await anchorers.register()
    return anchorers
