"""Parallel model checking of a protocol from all of its start states."""

from collections.abc import Callable
from concurrent.futures import as_completed
from dataclasses import dataclass
from time import perf_counter
from typing import cast

from gridpact.consensus.engines import protocol_of
from gridpact.consensus.protocol import ConsensusProtocol
from gridpact.consensus.raft import Profile
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.orders.search import Search, SearchResult
from gridpact.lab.simulator.orders.start_states import StartState, beginnings_of
from gridpact.lab.simulator.paper_protocols import PAPERS
from gridpact.lab.simulator.trial import LIVENESS
from gridpact.node.runtime.workers import worker_pool


@dataclass(frozen=True, slots=True)
class Orders:
    """The results of exploring all interleavings of up to `depth` events."""

    protocol: str
    profile: Profile
    depth: int
    seconds: float
    found: dict[str, SearchResult]
    """Search result of each start state."""

    @property
    def states(self) -> int:
        """Total number of explored states."""
        return sum(result.states for result in self.found.values())

    @property
    def violations(self) -> dict[str, SearchResult]:
        """Results of the start states that led to a safety violation."""
        return {
            name: result for name, result in self.found.items() if result.rule not in {"", LIVENESS}
        }

    @property
    def liveness_failures(self) -> dict[str, SearchResult]:
        """Results of the start states after which no new block was committed."""
        return {name: result for name, result in self.found.items() if result.rule == LIVENESS}

    def replay(self, found: SearchResult) -> str:
        """Return the shortest command that reproduces a violation."""
        words = ["gridpact lab consensus", self.protocol, "--profile", self.profile.value]
        return " ".join((*words, "--orders", str(found.depth)))


def search(protocol: ConsensusProtocol, beginning: StartState, depth: int) -> SearchResult:
    """Explore all interleavings of up to `depth` events from a start state."""
    try:
        group, moment = beginning.begin(protocol)
    except Violation as violation:
        words = "the violation occurs while the start state is set up"
        return SearchResult(rule=violation.rule, words=violation.words, order=(words,))
    return Search(group, moment).run(depth)


def explore(
    protocol: str,
    profile: Profile,
    depth: int,
    progress: Callable[[int, int], None] = lambda _done, _total: None,
) -> Orders:
    """Explore all interleavings of up to `depth` events from each start state.

    Args:
        protocol: name of a Byzantine fault-tolerant protocol.
    """
    started = perf_counter()
    names = list(beginnings_of(_protocol(protocol, profile)))
    results = {}
    with worker_pool() as pool:
        tasks = {pool.submit(_search, protocol, profile, name, depth): name for name in names}
        for task in as_completed(tasks):
            results[tasks[task]] = task.result()
            progress(len(results), len(names))
    ordered = {name: results[name] for name in names}
    return Orders(protocol, profile, depth, perf_counter() - started, ordered)


def _search(protocol: str, profile: Profile, beginning: str, depth: int) -> SearchResult:
    known = _protocol(protocol, profile)
    return search(known, beginnings_of(known)[beginning], depth)


def _protocol(name: str, profile: Profile) -> ConsensusProtocol:
    """Return a protocol in the given profile; most are identical in both profiles."""
    if name in PAPERS and profile is Profile.PAPER:
        return cast(ConsensusProtocol, PAPERS[name])
    return protocol_of(name)
