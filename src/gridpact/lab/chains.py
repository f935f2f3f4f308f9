"""A parent chain and the community chains that it anchors, each a network of validators."""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Role, Scenario
from gridpact.lab.community_days import scenario_of
from gridpact.lab.load import CHILD_PREFIX, SEED, find_network, load_network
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
    """The parent network and the community networks in one folder."""

    folder: Path
    master: Devnet
    slaves: Mapping[str, Devnet]
    """Network of each community, keyed by its name."""

    @property
    def networks(self) -> dict[str, Devnet]:
        """All networks by name, with the parent first."""
        return {MASTER: self.master, **self.slaves}


def make_communities(
    folder: Path, engine: str, validators: int, chains: int, scenario: Scenario | None = None
) -> Communities:
    """Create the validator folders of a parent chain and its communities.

    Args:
        folder: must be empty or absent.
        engine: consensus engine of the communities; the parent uses `MASTER_ENGINE`.
        scenario: scenario to trade; without one the networks are set up for
            `gridpact lab load-test`.

    Raises:
        InputError: the folder is not empty, or the engine is unknown.
    """
    if folder.exists() and any(folder.iterdir()):
        raise InputError([Problem(str(folder), "is not empty; choose a new folder")])
    slaves = {}
    for name in (f"{CHILD_PREFIX}{number + 1}" for number in range(chains)):
        if scenario is None:
            slaves[name] = load_network(folder / name, engine, validators, chain=name)
        else:
            own = scenario_of(scenario, name)
            genesis = genesis_of(own, SimulatedKeys(own.seed), validators)
            slaves[name] = Devnet.create(folder / name, genesis, engine)
    genesis = genesis_of_trace(SimulatedKeys(SEED), MASTER, validators)
    return Communities(folder, Devnet.create(folder / MASTER, genesis, MASTER_ENGINE), slaves)


def find_communities(folder: Path) -> Communities | None:
    """Return the networks that `make_communities` created, or None if the folder has none."""
    if not (folder / MASTER).is_dir():
        return None
    names = sorted(path.name for path in folder.glob(f"{CHILD_PREFIX}*"))
    slaves = {name: find_network(folder / name) for name in names}
    return Communities(folder, find_network(folder / MASTER), slaves)


async def begin_anchoring(communities: Communities, engine: EnginePort) -> Anchorers:
    """Register the running communities that the parent chain does not know yet.

    Args:
        communities: each is anchored by a substation of the same name.
        engine: connection to the parent chain.
    """
    driver, stations = ChainDriver.on(engine, SimulatedKeys(SEED)), list(communities.slaves)
    await driver.resume(stations)
    if await driver.read_phase() == 0:
        await driver.open(dict.fromkeys(stations, Role.SUBSTATION))
    ledgers = {
        name: [home / LEDGER for home in network.homes.values()]
        for name, network in communities.slaves.items()
    }
    anchorers = Anchorers(driver, ledgers)
    await anchorers.register()
    return anchorers
