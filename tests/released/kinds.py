"""Ledgers that together hold an accepted transaction of every type.

They are built from the table of verdicts, which has an accepted row for each type and a prepared
chain (a "world") on which that row applies.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from unittest.mock import patch

from tests.golden.ledger.test_verdicts import TABLE, WORLDS, fork, pass_barrier, world
from tests.support import allowance_cases, community_cases
from tests.support.ledger_harness import Bench, Signed
from tests.unit.node.written_ledger import WrittenBench

from gridpact.core.model import Verdict
from gridpact.ledger.allowances.types import AllowancesPayload, CancelAllowances, TransferAllowances
from gridpact.ledger.app.application import UndecodableTransaction
from gridpact.ledger.rules.transactions import Kind

PAYLOAD_MAX = 8_192
"""Rows with longer payloads are skipped to keep the files small."""

Row = Callable[[Bench], Signed]


def try_row(bench: Bench, write: Row) -> Verdict | None:
    """Return a row's verdict on a fork of the chain, or None if no honest block can hold it."""
    bench = fork(bench)
    height = bench.application.height
    try:
        sent = write(bench)
    except AssertionError:  # The row needs state that this chain lacks.
        return None
    candidate = bench.candidate(*sent)
    if bench.application.height > height or len(sent[1]) > PAYLOAD_MAX:
        return None
    if isinstance(candidate, UndecodableTransaction):
        return None
    _, chosen = bench.application.prepare_proposal([candidate], 0)
    return bench.told(sent)[0] if chosen else None


def store_world(make_world: Callable[[], Bench], folder: Path) -> WrittenBench:
    """Build a world in memory, then execute the same blocks on a chain that is stored."""
    with patch.object(Bench, "_execute", autospec=True, side_effect=Bench._execute) as execute:
        original = make_world()
    stored = WrittenBench(folder, original.genesis)
    for call in execute.call_args_list:
        if call.args[0] is original:
            stored._execute(*call.args[1:])
    stored.wallet._nonces.update(original.wallet._nonces)
    assert stored.market_root == original.market_root
    return stored


def move_allowances(bench: Bench) -> None:
    """Cancel and transfer Dan's allowances, because the table's rows compete for Ann's."""
    *_, (_, _, cancel_order) = dict(TABLE)["goods_cancel"]
    bench.accept(cancel_order(bench))  # It names Ann's latest transaction, so it must be first.
    scheme, one_allowance = allowance_cases.OPEN, AllowancesPayload(1, "")
    transfer = TransferAllowances(scheme, "ann", 0)
    bench.accept(
        bench.write("dan", Kind.ALLOWANCE_CANCEL, CancelAllowances(scheme), one_allowance),
        bench.write("dan", Kind.ALLOWANCE_TRANSFER, transfer, one_allowance),
    )


@dataclass(frozen=True)
class World:
    """A prepared chain with the rows of the table that apply to it."""

    make: Callable[[], Bench]

    @property
    def rows(self) -> list[Row]:
        tables = (rows for title, rows in TABLE[1:] if WORLDS.get(title, world) is self.make)
        return [write for rows in tables for _, _, write in rows]

    def write(self, folder: Path) -> WrittenBench:
        """Store the world, its rejected rows, its accepted rows and a barrier."""
        bench = store_world(self.make, folder)
        verdicts = [(write, try_row(bench, write)) for write in self.rows]
        if self.make is world:  # Its rejected rows are in the ledger `refusals`.
            move_allowances(bench)
        else:
            for write, verdict in verdicts:
                if verdict not in (None, Verdict.ACCEPTED):
                    bench.told(write(bench))
        accepted = [write for write, verdict in verdicts if verdict == Verdict.ACCEPTED]
        # The table has phase changes before the rows that need the earlier phase.
        for write in reversed(accepted):
            if try_row(bench, write) == Verdict.ACCEPTED:
                bench.accept(write(bench))
        self.pass_barrier(bench)
        return bench

    def resume(self, bench: Bench) -> None:
        """Send the rows that are accepted on the stored chain, and apply them at a barrier."""
        for write in self.rows:
            if try_row(bench, write) == Verdict.ACCEPTED:
                bench.accept(write(bench))
        self.pass_barrier(bench)

    def pass_barrier(self, bench: Bench) -> None:
        if self.make is community_cases.world:
            bench.accept(community_cases.next_barrier(bench))
        else:
            pass_barrier(bench)


LEDGERS = {
    "accepted": World(world),
    "certificates": World(WORLDS["open_zone"]),
    "paths": World(WORLDS["paths"]),
    "chains": World(WORLDS["anchor"]),
    "sharing": World(WORLDS["settle_day"]),
    "requests": World(WORLDS["request"]),
    "blocks": World(WORLDS["block_order"]),
    "participation": World(WORLDS["participation"]),
    "lifecycle": World(WORLDS["meter_service"]),
    "proposals": World(WORLDS["propose"]),
    "erasure": World(WORLDS["request_erasure"]),
    "supply": World(WORLDS["offer_share"]),
}
