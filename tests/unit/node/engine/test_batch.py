"""The batch engine: where its blocks end, which signatures it checks, and what a failure leaves."""

import asyncio
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from msgspec.structs import replace
from tests.support.ledger_harness import OPERATOR, Bench, Signed, genesis_with, with_one_seat

from gridpact.core.errors import StoreError
from gridpact.core.model import Phase, Verdict
from gridpact.lab.workload import send
from gridpact.ledger.app import running_balances
from gridpact.ledger.rules.device_limits import SetUnitLimits, UnitLimits
from gridpact.ledger.rules.genesis import DEFAULT_LIMITS
from gridpact.ledger.rules.transactions import Barrier, Kind, RaiseRules
from gridpact.node import LedgerStore, SimulatedKeys, audit_ledger
from gridpact.node.engine import batch
from gridpact.node.engine.batch import BatchEngine, BatchWallet, batch_engine


class BatchBench(Bench):
    """A bench whose transactions go to a batch engine."""

    def __init__(self, folder: Path, rules: int | None = None, **limits: int) -> None:
        genesis = genesis_with(SimulatedKeys(7), limits=replace(DEFAULT_LIMITS, **limits))
        super().__init__(with_one_seat(genesis), rules=rules)
        self.engine = BatchEngine(LedgerStore.create(folder, self.genesis))
        self.application = self.engine.application
        self.wallet = BatchWallet(self.keys, self.engine)

    def told(self, *transactions: Signed, time_s: int = 0) -> list[Verdict]:
        return asyncio.run(send(self.engine, transactions))

    def pass_barrier(self) -> None:
        self.accept(self.write(OPERATOR, Kind.BARRIER, Barrier(self.application.phase + 1)))

    def finish(self) -> list[int]:
        """Seal and audit the ledger; return the number of transactions in each block."""
        self.engine.seal()
        with closing(self.engine.store) as store:
            assert audit_ledger(store.folder).violations == []
            return [store.record(height + 1).transactions for height in range(store.height())]


@pytest.fixture
def bench(tmp_path: Path) -> Iterator[BatchBench]:
    bench = BatchBench(tmp_path / "ledger")
    with closing(bench.engine.store):
        bench.accept(bench.register("ada"))
        bench.pass_barrier()
        yield bench


def test_a_key_signs_only_after_the_block_that_registers_or_rotates_it(bench: BatchBench) -> None:
    bench.accept(bench.rotate("ada", "new"))
    bench.pass_barrier()
    bench.pass_barrier()
    bench.use_key("ada", "new")
    bench.accept(bench.rotate("ada", "spare"))
    assert bench.finish() == [2, 3, 1]


def test_newer_rules_apply_only_after_the_block_that_raises_them(tmp_path: Path) -> None:
    bench = BatchBench(tmp_path / "ledger", rules=5)
    bench.accept(bench.write(OPERATOR, Kind.RAISE_RULES, RaiseRules(6, 0)))
    bench.pass_barrier()
    limits = UnitLimits(0, 1, 0, 0, 1000)
    bench.told(bench.write(OPERATOR, Kind.UNIT_LIMITS, SetUnitLimits("ada", 0), limits))
    assert bench.finish() == [2, 1]


def test_blocks_keep_the_limit_of_the_genesis(tmp_path: Path) -> None:
    bench = BatchBench(tmp_path / "ledger", block_transactions=2)
    bench.accept(*(bench.register(name) for name in "abcde"))
    assert bench.finish() == [2, 2, 1]


def test_blocks_keep_the_limit_in_bytes(tmp_path: Path, monkeypatch) -> None:
    bench = BatchBench(tmp_path / "ledger")
    transactions = [bench.register(name) for name in "abcde"]
    size = sum(map(len, transactions[0]))
    monkeypatch.setattr(batch, "BLOCK_BYTES_MAX", 3 * size)
    bench.accept(*transactions)
    assert bench.finish() == [3, 2]


def test_only_signatures_of_other_wallets_are_verified(bench: BatchBench, monkeypatch) -> None:
    verified = []
    monkeypatch.setattr(batch, "verify_signature", lambda *check: not verified.append(check))
    bench.pass_barrier()
    assert not verified
    bench.accept(bench.sign(OPERATOR, Kind.BARRIER, Barrier(3), nonce=4))
    assert len(verified) == 1


def test_wrong_signatures_are_rejected_and_change_nothing(bench: BatchBench) -> None:
    before = dict(bench.application.state.entries)
    by_other_key = bench.sign(OPERATOR, Kind.BARRIER, Barrier(2), nonce=3, key_of="ada")
    own_signature = bench.write(OPERATOR, Kind.BARRIER, Barrier(9))[0][-64:]
    transplanted = (by_other_key[0][:-64] + own_signature, b"")
    bench.use_key("ada", "unregistered")
    for transaction in (by_other_key, transplanted, bench.rotate("ada", "spare")):
        assert bench.told(transaction) == [Verdict.BAD_SIGNATURE]
    assert bench.told(bench.rotate("nobody", "spare")) == [Verdict.UNKNOWN_SENDER]
    assert bench.application.state.entries == before
    assert bench.finish() == [2]


def test_a_query_seals_the_block_that_proves_its_entry(bench: BatchBench) -> None:
    result = asyncio.run(bench.engine.query("party/ada"))
    assert (result.record.height, result.entry.value) == (1, bench.party("ada"))
    assert bench.finish() == [2]


def test_a_block_that_could_not_be_stored_stays_open(bench: BatchBench, monkeypatch) -> None:
    def fail(*_: object) -> None:
        raise StoreError("disk full")

    rotation = bench.rotate("ada", "spare")
    with monkeypatch.context() as patch:
        patch.setattr(bench.engine.store, "save_block", fail)
        with pytest.raises(StoreError):
            bench.told(rotation)
    bench.accept(rotation)
    assert bench.finish() == [2, 1]


def test_an_interrupted_run_leaves_whole_blocks(tmp_path: Path) -> None:
    bench = Bench()

    async def run() -> None:
        async with batch_engine(tmp_path / "ledger", bench.genesis) as engine:
            barrier = (OPERATOR, Kind.BARRIER, Barrier(1))
            await send(
                engine, [bench.register("a"), bench.write(*barrier), bench.rotate("a", "spare")]
            )
            raise asyncio.CancelledError

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(run())
    report = audit_ledger(tmp_path / "ledger")
    assert (report.violations, report.height, report.transactions) == ([], 1, 2)


def test_the_audit_balances_every_barrier_inside_a_block(bench: BatchBench, monkeypatch) -> None:
    bench.open()
    bench.walk(Phase.FINAL)
    phases = []
    monkeypatch.setattr(
        running_balances, "energy_residual_wh", lambda *call: phases.append(call[-1].phase)
    )
    assert len(bench.finish()) == 1
    assert {Phase.CLEARED, Phase.SETTLED, Phase.FINAL} <= set(phases)


def test_the_audit_balances_what_follows_the_last_barrier(bench: BatchBench, monkeypatch) -> None:
    bench.open()
    bench.accept(bench.register("newcomer"))  # This adds a deferred transaction to the state.
    sizes = []
    check = running_balances.RunningBalances.check

    def note_size(balances, changes, *, all_accounts):
        if all_accounts:
            sizes.append(len(balances._state.entries))
        return check(balances, changes, all_accounts=all_accounts)

    monkeypatch.setattr(running_balances.RunningBalances, "check", note_size)
    assert len(bench.finish()) == 1
    assert sizes[-1] == len(bench.application.state.entries) > sizes[-2]
