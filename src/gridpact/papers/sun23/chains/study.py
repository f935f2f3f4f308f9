"""Study of parent and child chains: the cost per community as the number of communities grows.

Each community submits the orders of one slot. On a single shared chain, each community's validator
commits and executes the orders of all communities. With separate chains, four validators do so for
one community, and the parent chain records one anchor per community. Messages and commit latency
are simulated; execution time is measured.

Source: [SUN23], 3.1 and 3.2, which argue without measurements.
"""

import asyncio
from collections.abc import Callable, Coroutine, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from time import process_time
from typing import Any

from gridpact.core.codec import sha256
from gridpact.core.errors import invariant
from gridpact.core.model import Role, Verdict
from gridpact.core.scratch import scratch_folder
from gridpact.lab.simulator.timed.busy_hosts import CHECK_US
from gridpact.lab.simulator.timed.replicas import SIGNATURE_BYTES
from gridpact.lab.workload import Signed, Workload, send
from gridpact.ledger.anchoring.types import AnchorBlocks, AnchorPayload, RegisterChain
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import EmbeddedEngine, SimulatedKeys
from gridpact.node.client.submitter import NEVER_S
from gridpact.node.engine.identity import EMBEDDED
from gridpact.papers.aeps22.byzantine.messages import decide_block
from gridpact.papers.page import Claim, Progress, Study, Table, percent, short
from gridpact.papers.plots import Line, Plot, draw_lines
from gridpact.papers.protocols.steady_state import Cost, measure
from gridpact.papers.sun23.chains.accuracy import Standing, simulate_elections
from gridpact.papers.sun23.chains.collection import (
    READING_BYTES,
    READINGS,
    CollectionResult,
    collect_all,
)
from gridpact.simulation.outsourcing.driver import ChainDriver, genesis_of_trace

COMMUNITIES = (1, 2, 4, 8, 16, 32, 64)
ORDERS = 100
"""Orders per community and slot."""
MEMBERS = 50
OWN_VALIDATORS = 4
"""Validators per child or parent chain: the minimum that tolerates one Byzantine fault."""
QUORUM = 3
OWN_RUNS = 3
"""Repetitions of one community's slot. The fastest counts, as other programs disturbed it least."""
BLOCK_BYTES = 200_000
"""Size limit of the envelopes and payloads in one consensus block."""
SEED = 1
GROUP = 6
"""Validators per chain in the protocol comparison. At this size the improved PBFT has reserve
nodes.
"""
PROTOCOLS = ("pbft", "improved-pbft", "dpos", "ea-dpos")
NOT_CLAIMED = "not claimed; this question is ours"


@dataclass(frozen=True, slots=True)
class Work:
    """Work that a chain performs in one slot."""

    messages: int
    """Messages between the chain's validators."""
    sent_kb: float
    """Traffic between the chain's validators."""
    work_ms: float
    """CPU time per validator for signatures, execution and storage."""
    decided_ms: float
    """Simulated time to commit the slot's blocks."""

    @property
    def took_ms(self) -> float:
        """Time from the first block to the last one executed."""
        return self.decided_ms + self.work_ms


@dataclass(frozen=True, slots=True)
class Round:
    """One slot of all communities, on a shared chain and on separate chains."""

    communities: int
    one: Work
    """Work of the shared chain."""
    own: Work
    """Work of one community's own chain."""
    master: Work
    """Work of the parent chain for the anchors of all communities."""

    @property
    def one_per_s(self) -> float:
        """Total throughput of the shared chain, in orders per second."""
        return 1000 * self.communities * ORDERS / self.one.took_ms

    @property
    def own_per_s(self) -> float:
        """Total throughput of separate chains, which run in parallel with the parent chain."""
        return 1000 * self.communities * ORDERS / max(self.own.took_ms, self.master.took_ms)


def _protocol_claims(costs: Sequence[Cost]) -> list[Claim]:
    """Report the costs of our versions of both protocols, which are no evidence on the paper's."""
    pbft, improved, dpos, agents = costs
    return [
        Claim(
            "slave chains: reserve nodes reduce the load of PBFT",
            NOT_CLAIMED,
            f"{improved.messages:.0f} instead of {pbft.messages:.0f} messages per block, with "
            f"{GROUP} validators",
            "the paper's reserve lets nodes change without a restart. Our committee saves nothing "
            "with 4, 7 or 10 validators, which are all needed for the same fault tolerance",
        ),
        Claim(
            "parent chain: DPoS produces a block within a second",
            "about a second, for DPoS in general",
            f"all validators have a block after {dpos.everywhere_ms:.0f} ms with DPoS and "
            f"{agents.everywhere_ms:.0f} ms with EA-DPoS",
            "the rules of both protocols and the link delay of 10 ms are ours; blocks of our plain "
            "DPoS are not final by then",
        ),
    ]


def _work_table(rounds: Sequence[Round]) -> Table:
    """Tabulate messages, traffic and CPU time per slot, one column per number of communities."""
    parts: dict[str, Callable[[Round], tuple[Work, int]]] = {
        "own chain": lambda slot: (slot.own, 1),
        "share of parent": lambda slot: (slot.master, slot.communities),
        "one chain": lambda slot: (slot.one, 1),
    }
    rows = []
    for name, part in parts.items():
        works = [part(slot) for slot in rounds]
        rows += [
            (f"{name}: messages", *(short(work.messages / divisor) for work, divisor in works)),
            (f"{name}: kB", *(short(work.sent_kb / divisor) for work, divisor in works)),
            (f"{name}: CPU ms", *(short(work.work_ms / divisor) for work, divisor in works)),
        ]
    return Table(
        "Work per slot",
        ("communities", *(str(slot.communities) for slot in rounds)),
        [
            *rows,
            ("own chains: orders/s", *(short(slot.own_per_s) for slot in rounds)),
            ("one chain: orders/s", *(short(slot.one_per_s) for slot in rounds)),
        ],
        f"Each community sends {ORDERS} orders. Messages and kB are totals over all validators of "
        "a chain, and CPU time is per validator. A community's own chain and the parent chain "
        f"have {OWN_VALIDATORS} validators. The single shared chain has one validator per "
        "community.",
    )


def _collecting_table(collected: Sequence[CollectionResult]) -> Table:
    return Table(
        "Collecting parameters",
        ("transport", "lost", "median ms", "longest", "packets", "bytes", "missing"),
        [
            (
                result.way,
                percent(result.loss),
                short(result.median_ms),
                short(result.longest_ms),
                short(result.packets),
                short(result.sent_bytes),
                str(result.missing),
            )
            for result in collected
        ],
        f"{READINGS} readings of {READING_BYTES} bytes, with a one-way delay of 10 ms. Lost is "
        "the share of all packets that are dropped, and missing is the number of readings that "
        "never arrive. Times are simulated, and exclude computing.",
    )


def _orders_plot(rounds: Sequence[Round]) -> Plot:
    counts = [slot.communities for slot in rounds]
    return draw_lines(
        "orders",
        "Orders per second of all communities",
        "Each chain runs on its own machines; the parent chain is far from saturated.",
        ("communities", "orders per second"),
        [
            Line("separate chains", counts, [slot.own_per_s for slot in rounds], "a"),
            Line("one chain", counts, [slot.one_per_s for slot in rounds], "b"),
        ],
        log_y=True,
    )


def run_study(progress: Progress = lambda *_: None) -> Study:
    """Measure data collection, protocol costs, elections and a slot per number of communities."""
    collected, rounds = collect_all(), list[Round]()
    costs = [measure(protocol, GROUP, SEED) for protocol in PROTOCOLS]
    for number, count in enumerate(COMMUNITIES, 1):
        rounds.append(simulate_slot(count))
        progress(number, len(COMMUNITIES))
    standings = [simulate_elections(SEED, is_wrong=is_wrong) for is_wrong in (True, False)]
    return study_of(rounds, collected, costs, standings)


def count_messages(progress: Progress = lambda *_: None) -> Study:
    """Run the study without its measured times, so that every run gives the same numbers."""
    study = run_study(progress)
    results: dict[str, Any] = dict(study.numbers)
    results["rounds"] = [
        {"communities": slot["communities"]}
        | {chain: {"messages": slot[chain]["messages"]} for chain in ("one", "own", "master")}
        for slot in results["rounds"]
    ]
    parts = [_collecting_table(results["collected"])]
    return replace(study, parts=parts, numbers=results)


def study_of(
    rounds: Sequence[Round],
    collected: Sequence[CollectionResult],
    costs: Sequence[Cost],
    standings: Sequence[Standing] = (),
) -> Study:
    """Build the report.

    Args:
        costs: in the order of `PROTOCOLS`.
        standings: of a member with wrong carbon results, and then with correct ones.
    """
    return Study(
        "chains",
        "One chain, or one for each community",
        "Sun et al. (2023), section 3.1, argue for a parent chain with slave chains, and for UDP. "
        "We measure their reasons in a set-up of our own, in which nobody trades between chains. "
        "TLS and packet loss are our additions, and our datagrams are signed but not encrypted.",
        [_work_table(rounds), _orders_plot(rounds), _collecting_table(collected)],
        {
            "rounds": [
                asdict(slot) | {"one_per_s": slot.one_per_s, "own_per_s": slot.own_per_s}
                for slot in rounds
            ],
            "collected": collected,
            "protocols": costs,
            "standings": standings,
        },
        _protocol_claims(costs),
    )


def simulate_slot(communities: int) -> Round:
    """Measure one slot's work on a shared chain, a community's own chain and the parent chain."""
    return Round(
        communities,
        one=_work(max(OWN_VALIDATORS, communities), lambda at: _orders(at, communities * ORDERS)),
        own=min(
            (_work(OWN_VALIDATORS, lambda at: _orders(at, ORDERS)) for _ in range(OWN_RUNS)),
            key=lambda work: work.work_ms,
        ),
        master=_work(OWN_VALIDATORS, lambda at: _anchors(at, communities), QUORUM),
    )


PreparedLedger = tuple[EmbeddedEngine, list[Signed]]
"""A ledger and transactions that it will accept."""


def _work(
    validators: int,
    prepare: Callable[[Path], Coroutine[None, None, PreparedLedger]],
    proofs: int = 0,
) -> Work:
    """Measure execution on one validator, and simulate consensus on the same number of bytes.

    Args:
        proofs: number of signatures that each transaction carries besides its sender's.
    """

    async def execute(folder: Path) -> tuple[float, list[Signed]]:
        engine, signed = await prepare(folder)
        try:
            before_s = process_time()
            verdicts = set(await send(engine, signed))
            invariant(
                verdicts == {Verdict.ACCEPTED}, f"the workload was not fully accepted: {verdicts}"
            )
            return 1000 * (process_time() - before_s), signed
        finally:
            await engine.close()

    with scratch_folder() as folder:
        executed_ms, signed = asyncio.run(execute(folder / "ledger"))
    size = sum(len(envelope) + len(payload) for envelope, payload in signed)
    size += len(signed) * proofs * SIGNATURE_BYTES
    blocks = -(-size // BLOCK_BYTES)
    block = decide_block("PBFT", validators, bytes(min(size, BLOCK_BYTES)))
    # Signatures are verified in other processes, so the CPU time above excludes them.
    checks = len(signed) * (1 + proofs) + blocks * block.messages // validators
    return Work(
        blocks * block.messages,
        blocks * block.sent_bytes / 1000,
        executed_ms + checks * CHECK_US / 1000,
        blocks * block.took_ms,
    )


async def _orders(folder: Path, count: int) -> PreparedLedger:
    workload = Workload(SEED, MEMBERS, orders_per_slot=ORDERS)
    engine = await EmbeddedEngine.create(folder, workload.genesis)
    await workload.open_market(engine)
    return engine, workload.orders(count)


async def _anchors(folder: Path, communities: int) -> PreparedLedger:
    """Prepare a parent chain and one anchor transaction per community."""
    keys = SimulatedKeys(SEED)
    engine = await EmbeddedEngine.create(folder, genesis_of_trace(keys))
    driver = ChainDriver.on(engine, keys)
    chains = {f"substation-{number}": sha256(bytes([number])) for number in range(communities)}
    await driver.open(dict.fromkeys(chains, Role.SUBSTATION))
    await driver.send(
        (name, Kind.REGISTER_CHAIN, RegisterChain(chain, name, EMBEDDED, [], 0, 0))
        for name, chain in chains.items()
    )
    await driver.barrier()
    return engine, [
        driver.wallet.write(
            name,
            Kind.ANCHOR,
            AnchorBlocks(chain, 0, chain, 1, sha256(chain)),
            AnchorPayload([sha256(chain)], b"", b""),
            expiry_s=NEVER_S,
        )
        for name, chain in chains.items()
    ]
