"""Load generator that submits signed orders to the validators of a running network."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from time import perf_counter

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import OPERATOR, Verdict
from gridpact.lab.workload import Signed, Workload, send, voting_on
from gridpact.ledger.app.genesis_files import genesis_from_json, genesis_hash
from gridpact.node import EnginePort, SimulatedKeys
from gridpact.node.devnet import Devnet
from gridpact.node.membership.layout import GENESIS
from gridpact.simulation.runner.genesis import ROLES

SEED = 1
CHILD_PREFIX = "community-"
"""Start of the name of each child chain in a test network with several chains."""
MEMBERS = 250
SLOTS = 8
ORDERS_PER_SLOT = 200
"""Order limit per member and open slot, which allows 400,000 orders in total."""


@dataclass(frozen=True, slots=True)
class LoadResult:
    """Order counts and latencies of a load run."""

    accepted: int
    refused: int
    seconds: float
    """Time from the first submission to the last receipt."""
    latencies_ms: list[float]
    """Time from the submission of each batch to its receipts, in ascending order."""

    @property
    def per_s(self) -> float:
        """Orders committed per second."""
        return self.accepted / self.seconds

    def latency_ms(self, percent: int) -> float:
        """Return a percentile of the latencies."""
        index = len(self.latencies_ms) * percent // 100
        return self.latencies_ms[min(len(self.latencies_ms) - 1, index)]


def validator_names(count: int) -> list[str]:
    """Return the validator names of a load-test network."""
    return [f"validator-{number + 1}" for number in range(count)]


def _population(validators: Sequence[str], engine: str, chain: str = "") -> Workload:
    return Workload(
        SEED,
        MEMBERS,
        orders_per_slot=ORDERS_PER_SLOT,
        validators=validators,
        voting=voting_on(engine, len(validators)),
        chain=chain,
    )


def load_network(
    folder: Path, engine: str, validators: int, *, trace: bool = False, chain: str = ""
) -> Devnet:
    """Create the folders of a load-test network, with party keys derived from a seed.

    Args:
        folder: must be empty or absent.
        trace: whether replicas record a trace for replay.
        chain: name of the chain, if there are several.

    Raises:
        InputError: the folder is not empty, or the engine is unknown.
    """
    workload = _population(validator_names(validators), engine, chain)
    return Devnet.create(folder, workload.genesis, engine, trace=trace)


def find_network(folder: Path) -> Devnet:
    """Return the network that `load_network` created.

    Raises:
        InputError: there is none in the folder.
    """
    homes = sorted(path.parent for path in folder.glob("*/node.json"))
    if not homes:
        raise InputError(
            [
                Problem(
                    str(folder), "contains no network; create one with `gridpact validator devnet`"
                )
            ]
        )
    return Devnet(homes)


def require_test_network(network: Devnet) -> None:
    """Raise InputError unless all validators were made for tests, so that they may be deleted."""
    text = (
        "is no validator of a test network, and is never replaced; name another folder with --out"
    )
    homes = network.homes.values()
    if problems := [Problem(str(home), text) for home in homes if not _is_test_validator(home)]:
        raise InputError(problems)


def _is_test_validator(home: Path) -> bool:
    """Return whether a folder's validator belongs to a chain with simulated keys."""
    if not (home / GENESIS).is_file():
        return False
    genesis = genesis_from_json((home / GENESIS).read_bytes(), str(home / GENESIS))
    keys = {party.party: party.public_key for party in genesis.parties}
    if keys.get(OPERATOR) == SimulatedKeys(SEED).pair(OPERATOR)[0]:
        return True
    # The chains of `devnet --trade` have the keys of their scenario's seed, which is not stored.
    is_child = genesis.chain == home.parent.name and genesis.chain.startswith(CHILD_PREFIX)
    return is_child and keys.keys() >= ROLES.keys()


async def workload_of(network: Devnet, engine: EnginePort) -> Workload:
    """Resume the workload of a running network, and open its market if it is new.

    Raises:
        InputError: the network was not made for load.
    """
    founders = genesis_from_json((network.ledger() / "genesis.json").read_bytes(), "genesis.json")
    names = [validator.party for validator in founders.validators]
    workload = _population(names, network.engine, founders.chain)
    if genesis_hash(workload.genesis) != engine.genesis_hash:
        where = str(network.ledger().parent.parent)
        raise InputError(
            [
                Problem(
                    where, "is not a load-test network; create one with `gridpact validator devnet`"
                )
            ]
        )
    await workload.resume(engine, SLOTS)
    if workload.phase == 0:
        await workload.open_market(engine, SLOTS)
    return workload


async def put_load(
    engine: EnginePort, orders: Sequence[Signed], *, clients: int, batch: int
) -> LoadResult:
    """Submit orders and wait until each is committed or rejected.

    Args:
        engine: connection to the network.
        orders: signed orders, in nonce order for each sender.
        clients: number of concurrent clients.
        batch: number of orders that a client submits before it waits for receipts.

    Raises:
        GridpactError: a validator has failed.
    """
    rest = iter(range(0, len(orders), batch))
    latencies: list[float] = []
    verdicts: list[Verdict] = []

    async def client() -> None:
        for first in rest:
            began = perf_counter()
            verdicts.extend(await send(engine, orders[first : first + batch]))
            latencies.append((perf_counter() - began) * 1000)

    began = perf_counter()
    # Unlike a task group, gather raises a single error when validators fail.
    await asyncio.gather(*(client() for _ in range(clients)))
    seconds = perf_counter() - began
    accepted = sum(verdict == Verdict.ACCEPTED for verdict in verdicts)
    return LoadResult(accepted, len(verdicts) - accepted, seconds, sorted(latencies))
