"""The interface through which a run's members vote on its transactions; `lab` implements it."""

from typing import TYPE_CHECKING, NamedTuple, Protocol

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from gridpact.core.model import Verdict
    from gridpact.core.model.consensus_rounds import ConsensusRun
    from gridpact.node import EnginePort
    from gridpact.node.replica.blocks import Item

type Execute = Callable[[Sequence[Item]], Awaitable[list[Verdict]]]
"""Executes transactions on the ledger in the given order, and returns their result codes."""


class Quorum(NamedTuple):
    """A leader, and the followers whose acknowledgements gave it a majority."""

    name: str
    validators: list[str]


class SimulatedVoters(Protocol):
    """Voters that commit each submission before the run's one ledger executes it."""

    candidates: Sequence[str]
    """The members that can get a seat."""

    async def begin(self, engine: EnginePort) -> None:
        """Seat the first day's voters, before anything is submitted."""

    async def commit(self, items: Sequence[Item], execute: Execute) -> list[Verdict]:
        """Commit and execute a submission, and return the result codes in its own order."""

    async def acknowledged(self, market: str, round_number: int) -> Quorum | None:
        """Return the quorum that made the last day final; None if the protocol reports none."""

    async def end_day(self) -> None:
        """Choose the next day's voters by the scores that the ledger has now."""

    def build_result(self) -> ConsensusRun:
        """Return the voters and the rounds of all days."""

    def list_warnings(self) -> list[str]:
        """Return a warning for each setting of the consensus that had no effect."""
