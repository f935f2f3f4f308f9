"""Independent carbon tracing by the simulated validators, whose accuracy the ledger rates."""

import asyncio
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, cast

import msgspec

from gridpact.consensus.engines import ENGINES
from gridpact.core.model import NetworkPolicy, Party, Scenario
from gridpact.ledger.carbon.tracing_accuracy import CarbonChecks, accuracy_key, compute_accuracy
from gridpact.ledger.rules.keys import party_key
from gridpact.node.runtime.ports import unix_address
from gridpact.operations.carbon_tracing import Connections
from gridpact.simulation.runner.grid_operator import list_connections

if TYPE_CHECKING:
    from gridpact.simulation.runner.outbox import Outbox

TRACER_MODULE = "gridpact.simulation.runner.carbon_validator"
TRACER_SOCKET, GRID_FILE = "tracer.sock", "grid.json"
TRACING_S = 120.0
"""Wall-clock timeout for a validator to trace one day; the simulated clock pauses meanwhile."""


class ValidatorGrid(msgspec.Struct, frozen=True):
    """The grid data in a validator's folder."""

    connections: Connections
    folder: str
    """Base folder of the grid model's reference."""


def checks_carbon(scenario: Scenario, engine: str) -> bool:
    """Return whether the validators of a run trace its carbon themselves."""
    policy = scenario.carbon
    return policy is not None and policy.validator_checks and ENGINES[engine].ranks_by_accuracy


class CarbonCheckRun:
    """Gives the validators their grid data, and has them report each day's carbon.

    Args:
        homes: the validators' folders by name.
    """

    def __init__(self, scenario: Scenario, outbox: Outbox, homes: dict[str, Path]) -> None:
        self._outbox, self._homes = outbox, homes
        self.warnings: list[str] = []
        network = cast("NetworkPolicy", scenario.network)
        connections = list_connections(network, scenario.members)
        grid = msgspec.json.encode(ValidatorGrid(connections, str(network.folder.resolve())))
        for home in homes.values():
            (home / GRID_FILE).write_bytes(grid)

    async def collect(self, day: str) -> None:
        """Wait until each validator has reported on the pending allocation, or has failed to."""
        errors = await asyncio.gather(*map(_request_report, self._homes.values()))
        self._outbox.note_foreign_write()
        parties = await self._outbox.engine.values([party_key(name) for name in self._homes])
        for name, error, party in zip(self._homes, errors, parties, strict=True):
            self._outbox.wallet.resume(name, cast("Party", party).nonce)
            if error:
                self.warnings.append(f"{name} reported no carbon results for {day}: {error}")

    async def review(self, day: str) -> None:
        """Warn about inaccurate validators, after the barrier that evaluated their reports."""
        (stored,) = await self._outbox.engine.values([accuracy_key(self._outbox.market)])
        checks = [stored] if isinstance(stored, CarbonChecks) else []
        accuracy = compute_accuracy(checks, list(self._homes))
        if not accuracy:
            self.warnings.append(f"too few validators confirmed the carbon of {day} to rank them")
        self.warnings += [
            f"{name} has a carbon accuracy of {permille / 10:g} % after {day}"
            for name, permille in accuracy
            if permille < 1000
        ]


async def _request_report(home: Path) -> str:
    """Let a validator trace and report, and wait until it has; return the error, if any."""
    try:
        async with asyncio.timeout(TRACING_S):
            with unix_address(home / TRACER_SOCKET) as address:
                reader, writer = await asyncio.open_unix_connection(address)
            with closing(writer):
                line = await reader.readline()
                return line.decode(errors="replace").strip() if line else "its tracer failed"
    except TimeoutError:
        return f"no result after {TRACING_S:g} s"
    except OSError as error:
        return f"its tracer is unreachable: {error.strerror}"
