"""Ledgers that together hold an accepted transaction of every type.

They are built from the table of verdicts, which has an accepted row for most types and a prepared
chain (a "world") on which that row applies. The few types without such a row have worlds of
their own.
"""

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from unittest.mock import patch

from tests.golden.ledger.test_verdicts import TABLE, WORLDS, fork, pass_barrier, world
from tests.support import allowance_cases, community_cases, move_cases
from tests.support.ledger_harness import OPERATOR, VALIDATORS, Bench, Signed
from tests.unit.ledger import test_seat_keys
from tests.unit.ledger.grid.test_limit_rules import OPENING_S, GridBench
from tests.unit.ledger.scores.test_real_elections import Consortium
from tests.unit.node.written_ledger import WrittenBench

from gridpact.core.model import Verdict
from gridpact.ledger.allowances.types import AllowancesPayload, CancelAllowances, TransferAllowances
from gridpact.ledger.app.application import Application, UndecodableTransaction
from gridpact.ledger.policy.moves import BeginMove, CancelMove
from gridpact.ledger.rules.device_limits import Rating, SetRating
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
    finalize = Application.finalize_block
    with patch.object(Application, "finalize_block", autospec=True, side_effect=finalize) as spy:
        original = make_world()
    stored = WrittenBench(folder, original.genesis)
    for call in spy.call_args_list:
        if call.args[0] is original.application:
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


def publish_grid_limits() -> Bench:
    bench = GridBench()
    rating = Rating(3_000, 0, 3_000)
    bench.accept(bench.write(OPERATOR, Kind.RATING, SetRating("ann", 0), rating))
    bench.run_until(OPENING_S)
    bench.publish()
    return bench


def hold_election() -> Bench:
    """Return a chain whose election has two of the three confirmations that it needs."""
    bench = Consortium(engine="embedded")
    bench.trade_day()
    bench.accept(bench.confirm("v2"), bench.confirm("v3"))
    return bench


def rotate_seat_key() -> Bench:
    bench = test_seat_keys.make_bench()
    bench.accept(test_seat_keys.rotate(bench, test_seat_keys.OWN, "second"))
    return bench


def cancel_move() -> Bench:
    """Return a chain that has paused for a move, which a validator has then called off."""
    bench = move_cases.world(engine="embedded")
    bench.accept(bench.write(OPERATOR, Kind.BEGIN_MOVE, BeginMove(1, [])))
    cancellation = CancelMove(bench.application.height, "The disk is full.")
    bench.accept(bench.write(VALIDATORS[0], Kind.CANCEL_MOVE, cancellation))
    return bench


def rename_points() -> Bench:
    bench = WORLDS["offer_share"]()
    renaming = move_cases.MOVE_BODIES[Kind.RENAME_POINTS]
    bench.accept(bench.write(OPERATOR, Kind.RENAME_POINTS, *renaming))
    return bench


@dataclass(frozen=True)
class World:
    """A prepared chain with the rows of the table that apply to it."""

    make: Callable[[], Bench]
    has_bare_barrier: bool = False
    """Whether to send the transaction `barrier`, because the world cannot open distant slots."""

    @property
    def rows(self) -> list[Row]:
        # `write` sends the rows in reverse, and a suspended member can send no more.
        table = sorted(TABLE[1:], key=lambda entry: entry[0] != "suspend_key")
        tables = (rows for title, rows in table if WORLDS.get(title, world) is self.make)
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
        # A request stores its expiry, and the engine that replays these rows has the real clock.
        timed = [write for _, _, write in dict(TABLE)["request_prices"]]
        for write in self.rows:
            if write not in timed and try_row(bench, write) == Verdict.ACCEPTED:
                bench.accept(write(bench))
        self.pass_barrier(bench)

    def pass_barrier(self, bench: Bench) -> None:
        if self.has_bare_barrier:
            bench.accept(community_cases.next_barrier(bench))
        else:
            pass_barrier(bench)


LEDGERS = {
    "accepted": World(world),
    "certificates": World(WORLDS["open_zone"]),
    "paths": World(WORLDS["paths"]),
    "chains": World(WORLDS["anchor"]),
    "sharing": World(WORLDS["settle_day"], has_bare_barrier=True),
    "requests": World(WORLDS["request"]),
    "blocks": World(WORLDS["block_order"]),
    "participation": World(WORLDS["participation"]),
    "lifecycle": World(WORLDS["meter_service"]),
    "proposals": World(WORLDS["propose"]),
    "erasure": World(WORLDS["request_erasure"]),
    "supply": World(WORLDS["offer_share"]),
    "approvals": World(WORLDS["request_approval"]),
    "instruments": World(WORLDS["standing_orders"], has_bare_barrier=True),
    "grid-limits": World(publish_grid_limits, has_bare_barrier=True),
    "elections": World(hold_election, has_bare_barrier=True),
    "seat-keys": World(rotate_seat_key),
    "parent": World(WORLDS["propose_community"]),
    "oversight": World(WORLDS["confirm_readings"], has_bare_barrier=True),
    "cancelled-move": World(cancel_move, has_bare_barrier=True),
    "renamed-points": World(rename_points),
    "stored-energy": World(WORLDS["storage_clearing"], has_bare_barrier=True),
    "fuels": World(WORLDS["fuel"]),
    "overrides": World(WORLDS["override_devices"], has_bare_barrier=True),
    "ceilings": World(WORLDS["certificate_ceilings"], has_bare_barrier=True),
}
