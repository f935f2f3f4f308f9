"""Recorder of ledgers, each with the values that must stay true of it.

Two runs give the same bytes, because keys, salts, times and names are fixed.
"""

import shutil
import tempfile
from collections import Counter
from collections.abc import Callable, Iterable
from pathlib import Path

import msgspec
from tests.golden.ledger.test_verdicts import (
    ENVELOPES,
    TABLE,
    barrier_rows,
    fork,
    verdict_at_barrier,
    world,
)
from tests.released import every_kind, feeding, kinds
from tests.released.feeding import Next, Stays, Told
from tests.support.bargain_harness import RULES, certified, genesis_of
from tests.support.ledger_harness import (
    DAY,
    LENGTH_S,
    MARKET,
    SLOT,
    UNIT,
    VALIDATORS,
    Bench,
    Signed,
    genesis_with,
    with_one_seat,
)
from tests.support.trace_harness import PROVIDERS, STATIONS, TraceBench
from tests.unit.node.written_ledger import (
    LATER,
    SEED,
    WrittenBench,
    trade_a_slot,
    written_day,
)

from gridpact.core.codec import sha256
from gridpact.core.model import Phase, Role, Verdict
from gridpact.core.model.trace_jobs import TraceMode
from gridpact.ledger.app.application import BlockResult, Candidate, UndecodableTransaction
from gridpact.ledger.kernel.blocks import Proposal
from gridpact.ledger.kernel.proofs import proof_bytes
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.settlement.arbitration import CENTRE
from gridpact.node import (
    LedgerStore,
    SimulatedKeys,
    export_participant,
    forget_participant,
    prove_state,
    prove_transaction,
)
from gridpact.node.storage.snapshot import snapshot_ledger

WINDOW_S = SLOT + LENGTH_S
"""Where the bargain over two slots begins."""


class Continued(TraceBench):
    """A chain that goes on from another's state and remembers all that it is handed in."""

    def __init__(self, start: Bench) -> None:
        self.__dict__.update({**start.__dict__, **fork(start).__dict__})
        self.steps: list[list[Told]] = []
        self.postings = b""

    def _execute(
        self, proposal: Proposal, candidates: list[Candidate | UndecodableTransaction]
    ) -> BlockResult:
        result = super()._execute(proposal, candidates)
        step = []
        for candidate, receipt in zip(candidates, result.receipts, strict=True):
            assert isinstance(candidate, Candidate)
            raw = candidate.transaction.raw
            step.append((raw.hex(), candidate.sealed.hex(), receipt.verdict))
            self.postings += receipt.postings_hash
        self.steps.append(step)
        return result


def record(
    folder: Path,
    begin: Callable[[Path], WrittenBench | WrittenTraces],
    go_on: Callable[[TraceBench], None],
    turned_away: Callable[[Bench], Iterable[Signed]],
    proved: Iterable[str],
) -> None:
    """Write one ledger with its proofs, a snapshot, `stays.json` and `next.json`."""
    written = begin(folder / "ledger")
    store = written.store
    tip, rows = store.tip(), []
    assert tip is not None
    for height in range(1, tip[0] + 1):
        rows += store.transactions(height)
    counted = Counter(row.verdict for row in rows)
    verdicts = {str(verdict): counted[verdict] for verdict in sorted(counted)}
    gone = [key.partition("/")[2] for key, _ in store.entries() if key.startswith("closure/")]
    totals = {name: export_participant(folder / "ledger", name)["annual_totals"] for name in gone}
    stays = Stays(tip[1].hex(), written.market_root.hex(), len(rows), verdicts, totals)
    write_json(folder / "stays.json", stays)
    for key in proved:
        proof = proof_bytes(prove_state(store, key))
        (folder / f"{key.replace('/', '_')}.proof").write_bytes(proof)
    last = proof_bytes(prove_transaction(store, rows[-1].id))
    (folder / "transaction.proof").write_bytes(last)
    store.close()
    (folder / "ledger" / "lock").unlink()
    with tempfile.TemporaryDirectory() as scratch:
        copy = shutil.copytree(folder / "ledger", Path(scratch) / "ledger")
        (folder / "ledger.snapshot").write_bytes(snapshot_ledger(copy)[0])
        write_json(folder / "next.json", continued(copy, written, go_on, turned_away))


def continued(
    copy: Path,
    written: WrittenBench | WrittenTraces,
    go_on: Callable[[TraceBench], None],
    turned_away: Callable[[Bench], Iterable[Signed]],
) -> Next:
    """Continue the ledger in memory; an engine on a copy must give the same results."""
    bench = Continued(written)
    go_on(bench)
    away = [(raw.hex(), sealed.hex(), 0) for raw, sealed in turned_away(bench)]
    root = bench.market_root.hex()
    wanted = Next(bench.steps, sha256(bench.postings).hex(), root, away)
    found = feeding.go_on(copy, wanted)
    assert msgspec.structs.replace(found, turned_away=away) == wanted
    assert all(verdict for _, _, verdict in found.turned_away)
    return found


def write_json(path: Path, value: msgspec.Struct) -> None:
    path.write_bytes(msgspec.json.encode(value) + b"\n")


# Every kind


def village(folder: Path) -> WrittenBench:
    bench = WrittenBench(folder, every_kind.village_genesis(SimulatedKeys(SEED)))
    every_kind.live(bench)
    return bench


# Every verdict


CHANGING = {"carbon allotted a moment before", "64 bits are full"}
"""Rows that leave others nothing to be refused, so they come last."""


def refusals(folder: Path) -> WrittenBench:
    """The world of the table of verdicts, and everything that the table has refused in it."""
    written: list[WrittenBench] = []

    def make(genesis: Genesis, _: SimulatedKeys) -> Bench:
        written.append(WrittenBench(folder, genesis))
        return written[0]

    bench = world(make)
    for write in rows_told(bench, refused=True):
        bench.told(write(bench))
    for _, _, write in sorted(barrier_rows(), key=lambda row: row[0] in CHANGING):
        try:
            verdict = verdict_at_barrier(fork(bench), write)
        except AssertionError:  # an earlier row has used what this one needs
            continue
        if verdict != Verdict.ACCEPTED:
            verdict_at_barrier(bench, write)
    return written[0]


def rows_told(bench: Bench, *, refused: bool) -> list[Callable[[Bench], Signed]]:
    """Rows of the table that get into a block and are refused or accepted there."""
    chosen = []
    for _, rows in TABLE[1:]:
        for _, _, write in rows:
            verdict = kinds.try_row(bench, write)
            if verdict is not None and (verdict != Verdict.ACCEPTED) == refused:
                chosen.append(write)
    return chosen


def accepted(bench: Bench) -> None:
    """Submit the verdict table's accepted rows in order; some are rejected by then."""
    for write in rows_told(bench, refused=False):
        if kinds.try_row(bench, write) is not None:
            bench.told(write(bench))


def from_envelopes(bench: Bench) -> Iterable[Signed]:
    for _, _, write in ENVELOPES:
        yield write(fork(bench))


# Microgrids


def microgrids(folder: Path) -> WrittenBench:
    """A bargain over one slot; of one over two slots all bids are in."""
    bench = WrittenBench(folder, genesis_of(SimulatedKeys(SEED), RULES))
    bench.join(*every_kind.MICROGRIDS, deposit_nano=50 * UNIT)
    every_kind.bargain(bench, MARKET, SLOT, every_kind.bids())
    bench.open(first_s=WINDOW_S, slots=2)
    for name, bid in every_kind.bids(2).items():
        bench.accept(bench.microgrid(name, bid, slot_s=WINDOW_S))
    return bench


def clear_window(bench: Bench) -> None:
    """A clearing without `a` costs least, one with all counts, whichever is proposed first."""
    bench.move(Phase.CLOSED, first_s=WINDOW_S)
    asked = every_kind.bids(2)
    with_all = certified(asked)
    without = certified({name: bid for name, bid in asked.items() if name != "a"})
    bench.accept(bench.clearing(without, "a", slot_s=WINDOW_S))
    bench.accept(bench.clearing(with_all, slot_s=WINDOW_S))
    bench.accept(bench.clearing(without, "a", slot_s=WINDOW_S, sender=VALIDATORS[0]))
    bench.refuse(
        bench.clearing(with_all, "b", slot_s=WINDOW_S),
        Verdict.LEFT_OUT_WRONG,
    )
    every_kind.settle(bench, MARKET, WINDOW_S)


# Traces


class WrittenTraces(TraceBench):
    """Traces that are handed out, on a chain that goes to disk."""

    def __init__(self, folder: Path) -> None:
        keys = SimulatedKeys(SEED)
        stations = [(name, Role.SUBSTATION) for name in STATIONS]
        genesis = with_one_seat(genesis_with(keys, parties=stations))
        self.store = LedgerStore.create(folder, genesis)
        self.store.save_initial(dict(Bench(genesis, keys).application.state.entries))
        super().__init__(genesis)

    def _execute(
        self, proposal: Proposal, candidates: list[Candidate | UndecodableTransaction]
    ) -> BlockResult:
        result = super()._execute(proposal, candidates)
        self.store.save_block(proposal, candidates, result)
        return result


def traces(folder: Path) -> WrittenTraces:
    """A wrong result, three wrong results, silence, then one that nobody judges in time."""
    bench = WrittenTraces(folder)
    one, two, three, four, five = PROVIDERS
    bench.play({one: "-", two: "R", three: "R"})
    bench.play({one: "RR", two: "WW", three: "-", four: "R"}, bench.terms(PROVIDERS[:4]))
    bench.play({one: "UU", four: "VV", five: "W", CENTRE: "R"}, bench.terms([one, four, five]))
    bench.play({three: "-", four: "-", CENTRE: "-"}, bench.terms([three, four]))
    job = bench.packaged(bench.terms([three, four]))
    bench.accept(bench.answer(three, job), bench.answer(four, job))
    bench.barrier()
    bench.pass_time(60)
    bench.packaged(bench.terms([one, three]))
    return bench


def hand_out_traces(bench: TraceBench) -> None:
    """More of them; some providers are on the blacklist by now, and one job was under way."""
    _, _, three, four, five = PROVIDERS
    bench.play({three: "RR", four: "WR"}, bench.terms([three, four]))
    bench.refuse(bench.request(bench.terms([three, four])), Verdict.PROVIDER_BLACKLISTED)
    bench.play({three: "W", five: "R"}, bench.terms([three, five], TraceMode.RESIDUAL))
    bench.pass_time(60)


# Somebody forgotten


def forgotten(folder: Path) -> WrittenBench:
    """Write a day of three members and erase one, whose payloads earlier blocks then lack."""
    bench = written_day(folder)
    bench.store.close()
    forget_participant(folder, "ann", SEED)
    return WrittenBench.going_on(folder)


def go_on_without_her(bench: Bench) -> None:
    """Trade one more slot among the remaining members."""
    trade_a_slot(bench, ("bob", "cyd"), LATER)


def main(folder: Path) -> None:
    """Write all ledgers of one version."""
    days = [f"{what}/a/{DAY}" for what in ("bill", "credit", "carbon")]
    record(
        folder / "every-kind",
        village,
        every_kind.go_on,
        every_kind.not_yet_legal,
        [*days, "closure/old-0", "account/old-0", "party/a"],
    )
    record(folder / "refusals", refusals, accepted, from_envelopes, ["account/ann", "clock"])
    record(folder / "traces", traces, hand_out_traces, lambda _: (), ["provider/cloud-2"])
    record(folder / "microgrids", microgrids, clear_window, lambda _: (), days[:1])
    record(
        folder / "forgotten",
        forgotten,
        go_on_without_her,
        lambda _: (),
        ["closure/ann", f"bill/bob/{DAY}"],
    )
    for name, chain in kinds.LEDGERS.items():
        record(folder / name, chain.write, chain.resume, lambda _: (), ["party/operator"])
