"""The study of master and slave chains: what each community costs as communities grow.

Each community sends the orders of one slot. On one chain its validator decides and executes those
of all; on chains of their own four validators do it for one community, and the master chain takes
an anchor of each. Messages and time to decide are simulated, execution is measured.

Source: [SUN23], 3.1 and 3.2, which gives no numbers.
"""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Callable, Coroutine, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from time import process_time

from gridpact.core.codec import sha256
from gridpact.core.errors import invariant
from gridpact.core.model import Role, Verdict
from gridpact.lab.studies.byzantine.messages import CHECK_US, decide_block
from gridpact.lab.studies.chains.collection import READING_BYTES, READINGS, Collected, collect_all
from gridpact.lab.studies.page import Claim, Progress, Study, Table, percent, short
from gridpact.lab.studies.plots import Line, Plot, draw_lines
from gridpact.lab.studies.protocols.steady_state import Cost, measure
from gridpact.lab.studies.replicas import SIGNATURE_BYTES
from gridpact.lab.workload import Signed, Workload, send
from gridpact.ledger.anchoring.types import AnchorBlocks, AnchorPayload, RegisterChain
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import EmbeddedEngine, SimulatedKeys
from gridpact.node.engine.identity import EMBEDDED
from gridpact.simulation.outsourcing.driver import ChainDriver, genesis_of_trace
from gridpact.simulation.runner.outbox import NEVER_S

COMMUNITIES = (1, 2, 4, 8, 16, 32, 64)
ORDERS = 100
"""Of one community in a slot."""
MEMBERS = 50
OWN_VALIDATORS = 4
"""Of each slave chain and of the master chain; the fewest of which one may lie."""
QUORUM = 3
OWN_RUNS = 3
"""Of one community's slot; the one that other programs disturbed least counts."""
BLOCK_BYTES = 200_000
"""Of envelopes and payloads in one block of validators."""
SEED = 1
GROUP = 6
"""Validators of a chain whose protocols are compared; with this many the improved PBFT has some in
reserve."""
PROTOCOLS = ("pbft", "improved-pbft", "dpos", "ea-dpos")


@dataclass(frozen=True, slots=True)
class Work:
    """What a chain does in a slot."""

    messages: int
    """Between its validators."""
    sent_kb: float
    """Between its validators."""
    work_ms: float
    """Processor time of each validator: signatures, execution, storing."""
    decided_ms: float
    """Simulated time in which its blocks are decided."""

    @property
    def took_ms(self) -> float:
        """Time from the first block to the last one executed."""
        return self.decided_ms + self.work_ms


@dataclass(frozen=True, slots=True)
class Round:
    """One slot of all communities, on one chain and on chains of their own."""

    communities: int
    one: Work
    """Of the chain that all share."""
    own: Work
    """Of the chain of one community."""
    master: Work
    """Of the master chain, for the anchors of all."""

    @property
    def one_per_s(self) -> float:
        """Orders of all communities per second on one chain."""
        return 1000 * self.communities * ORDERS / self.one.took_ms

    @property
    def own_per_s(self) -> float:
        """The same on chains of their own, which go on while the master chain takes anchors."""
        return 1000 * self.communities * ORDERS / max(self.own.took_ms, self.master.took_ms)


def _protocol_claims(costs: Sequence[Cost]) -> list[Claim]:
    """Hold the reasons for the protocols of both levels against what they do."""
    pbft, improved, dpos, agents = costs
    return [
        Claim(
            "slave chains: PBFT is relieved by nodes in reserve",
            "yes",
            f"{improved.messages:.0f} instead of {pbft.messages:.0f} messages a block, with "
            f"{GROUP} validators",
            "nothing with 4, 7 or 10, where PBFT needs all to bear as many liars",
        ),
        Claim(
            "master chain: DPoS makes blocks within a second",
            "yes",
            f"{dpos.everywhere_ms:.0f} ms until all have one, and {agents.everywhere_ms:.0f} ms by "
            "EA-DPoS",
            "links of 10 ms are ours; blocks of plain DPoS are not final by then",
        ),
    ]


def _claims(rounds: Sequence[Round], collected: Sequence[Collected]) -> list[Claim]:
    """Hold the paper's reasons for several chains, and for UDP, against what was measured."""
    first, last = rounds[0], rounds[-1]
    udp, _, tls, lossy, answered, lossy_tls = collected
    return [
        Claim(
            "on one chain every node computes for all",
            "its pressure grows with the nodes",
            f"{last.one.work_ms:,.0f} ms a slot with {last.communities} communities, "
            f"{first.one.work_ms:,.0f} ms with one",
            "none",
        ),
        Claim(
            "on chains of their own it does not",
            "efficiency improves",
            f"{last.own.work_ms:,.0f} ms a slot with {last.communities} communities, "
            f"{first.own.work_ms:,.0f} ms with one",
            "none",
        ),
        Claim(
            "who changes a block has to change all that are anchored with it",
            "almost the data of the whole network",
            f"{QUORUM} of {OWN_VALIDATORS} validators rewrite a ledger that is not anchored; "
            f"with anchors it takes {QUORUM} of {OWN_VALIDATORS} of the master chain as well, "
            "and all its blocks since",
            "the ledgers of other communities stay as they are",
        ),
        Claim(
            "UDP suits the collection of parameters better than TCP",
            "no connection to set up, 8 bytes of header instead of 20",
            f"a reading takes {udp.median_ms:.0f} ms and {udp.sent_bytes:,.0f} bytes; by TLS "
            f"{tls.median_ms:.0f} ms and {tls.sent_bytes:,.0f}",
            f"it leaves out losses: where {percent(lossy.loss)} of packets are lost, "
            f"{lossy.missing} of {READINGS} readings never arrive. Datagrams that are repeated "
            f"until answered all do, after {answered.longest_ms:,.0f} ms at most, by TLS after "
            f"{lossy_tls.longest_ms:,.0f}. Datagrams are signed, but everybody can read them",
        ),
    ]


def _work_table(rounds: Sequence[Round]) -> Table:
    """Return a column for each number of communities, so that a flat line reads as one."""
    parts: dict[str, Callable[[Round], tuple[Work, int]]] = {
        "own chain": lambda each: (each.own, 1),
        "share of master": lambda each: (each.master, each.communities),
        "one chain": lambda each: (each.one, 1),
    }
    rows = []
    for name, part in parts.items():
        works = [part(each) for each in rounds]
        rows += [
            (f"{name}: messages", *(short(work.messages / by) for work, by in works)),
            (f"{name}: kB", *(short(work.sent_kb / by) for work, by in works)),
            (f"{name}: CPU ms", *(short(work.work_ms / by) for work, by in works)),
        ]
    return Table(
        "Work in a slot",
        ("communities", *(str(each.communities) for each in rounds)),
        [
            *rows,
            ("own chains: orders/s", *(short(each.own_per_s) for each in rounds)),
            ("one chain: orders/s", *(short(each.one_per_s) for each in rounds)),
        ],
        f"Each community sends {ORDERS} orders. Messages and kB are between all validators of "
        "a chain, CPU time is that of each. A community's own chain and the master chain "
        f"have {OWN_VALIDATORS} validators; one chain for all has one of each community.",
    )


def _collecting_table(collected: Sequence[Collected]) -> Table:
    return Table(
        "Collecting parameters",
        ("a reading by", "lost", "median ms", "longest", "packets", "bytes", "missing"),
        [
            (
                each.way,
                percent(each.loss),
                short(each.median_ms),
                short(each.longest_ms),
                short(each.packets),
                short(each.sent_bytes),
                str(each.missing),
            )
            for each in collected
        ],
        f"{READINGS} readings of {READING_BYTES} bytes, 10 ms one way. Lost: of all packets. "
        "Missing: readings that never arrive.",
    )


def _orders_plot(rounds: Sequence[Round]) -> Plot:
    counts = [each.communities for each in rounds]
    return draw_lines(
        "orders",
        "Orders per second of all communities",
        "Each chain on machines of its own; the master chain is far from being full.",
        ("communities", "orders per second"),
        [
            Line("chains of their own", counts, [each.own_per_s for each in rounds], "a"),
            Line("one chain", counts, [each.one_per_s for each in rounds], "b"),
        ],
        log_y=True,
    )


def run_study(progress: Progress = lambda *_: None) -> Study:
    """Collect parameters, and play a slot with each number of communities."""
    collected, rounds = collect_all(), list[Round]()
    costs = [measure(protocol, GROUP, SEED) for protocol in PROTOCOLS]
    for number, count in enumerate(COMMUNITIES, 1):
        rounds.append(play(count))
        progress(number, len(COMMUNITIES))
    return study_of(rounds, collected, costs)


def study_of(
    rounds: Sequence[Round], collected: Sequence[Collected], costs: Sequence[Cost]
) -> Study:
    """Put results together; `costs` are in the order of `PROTOCOLS`."""
    return Study(
        "chains",
        "One chain, or one for each community",
        "Why Sun et al. (2023), section 3.1, take a master chain and slave chains, and collect by "
        "UDP, measured.",
        [_work_table(rounds), _orders_plot(rounds), _collecting_table(collected)],
        {
            "rounds": [
                asdict(each) | {"one_per_s": each.one_per_s, "own_per_s": each.own_per_s}
                for each in rounds
            ],
            "collected": collected,
            "protocols": costs,
        },
        _claims(rounds, collected) + _protocol_claims(costs),
    )


def play(communities: int) -> Round:
    """Decide and execute the orders of one slot, once for all communities and once for one."""
    return Round(
        communities,
        one=_work(max(OWN_VALIDATORS, communities), lambda at: _orders(at, communities * ORDERS)),
        own=min(
            (_work(OWN_VALIDATORS, lambda at: _orders(at, ORDERS)) for _ in range(OWN_RUNS)),
            key=lambda work: work.work_ms,
        ),
        master=_work(OWN_VALIDATORS, lambda at: _anchors(at, communities), QUORUM),
    )


Prepared = tuple[EmbeddedEngine, list[Signed]]
"""A ledger, and transactions that it takes."""


def _work(
    validators: int, prepare: Callable[[Path], Coroutine[None, None, Prepared]], proofs: int = 0
) -> Work:
    """Measure transactions on one validator, and let all decide on as many bytes.

    Args:
        proofs: signatures that each transaction carries besides its sender's.
    """

    async def execute(folder: Path) -> tuple[float, list[Signed]]:
        engine, signed = await prepare(folder)
        try:
            before_s = process_time()
            told = set(await send(engine, signed))
            invariant(told == {Verdict.ACCEPTED}, f"a slot was told {told}")
            return 1000 * (process_time() - before_s), signed
        finally:
            await engine.close()

    with tempfile.TemporaryDirectory() as folder:
        executed_ms, signed = asyncio.run(execute(Path(folder) / "ledger"))
    size = sum(len(envelope) + len(payload) for envelope, payload in signed)
    size += len(signed) * proofs * SIGNATURE_BYTES
    blocks = -(-size // BLOCK_BYTES)
    block = decide_block("PBFT", validators, bytes(min(size, BLOCK_BYTES)))
    # Other processes check signatures, so that the processor time above is without them.
    checks = len(signed) * (1 + proofs) + blocks * block.messages // validators
    return Work(
        blocks * block.messages,
        blocks * block.sent_bytes / 1000,
        executed_ms + checks * CHECK_US / 1000,
        blocks * block.took_ms,
    )


async def _orders(folder: Path, count: int) -> Prepared:
    workload = Workload(SEED, MEMBERS, orders_per_slot=ORDERS)
    engine = await EmbeddedEngine.create(folder, workload.genesis)
    await workload.open_market(engine)
    return engine, workload.orders(count)


async def _anchors(folder: Path, communities: int) -> Prepared:
    """Prepare a master chain, and a block of each community for it."""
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
