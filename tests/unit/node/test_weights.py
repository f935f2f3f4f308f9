"""Block records name the voting weights in force, and the audit recomputes them."""

from pathlib import Path
from typing import Any

import msgspec
import pytest
from tests.support.ledger_harness import LENGTH_S, decided_by, genesis_with
from tests.unit.node.written_ledger import (
    LATER,
    MEMBERS,
    SEED,
    WrittenBench,
    trade_a_day,
    trade_a_slot,
)

from gridpact.ledger.app.application import Application
from gridpact.ledger.rules.transactions import Ballot, CastBallot, Kind
from gridpact.node import (
    SimulatedKeys,
    audit_ledger,
    export_participant,
    forget_participant,
    restore_ledger,
)
from gridpact.node.storage.snapshot import snapshot_ledger


def write_rounds(folder: Path) -> int:
    """Write two settlement rounds to disk and return the number of weight changes."""
    genesis = msgspec.structs.replace(genesis_with(SimulatedKeys(SEED)), voting="turns")
    bench = WrittenBench(folder, genesis)
    trade_a_day(bench)
    trade_a_slot(bench, MEMBERS, LATER)
    bench.store.close()
    return bench.application.engine_state.epoch


def test_audit_recomputes_the_weights(tmp_path: Path) -> None:
    assert write_rounds(tmp_path / "ledger") == 2
    assert audit_ledger(tmp_path / "ledger").violations == []


def test_a_ledger_whose_records_name_wrong_weights_is_caught(tmp_path: Path) -> None:
    """The mutant ignores the ledger and always records the genesis weights."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Application, "engine_state", property(lambda self: self.engine))
        assert write_rounds(tmp_path / "ledger") == 0
    violations = audit_ledger(tmp_path / "ledger").violations
    assert any("validators is" in text for text in violations)
    assert any("engine_root is" in text for text in violations)


def test_a_ledger_without_old_payloads_is_still_checked(tmp_path: Path) -> None:
    """The ledger has a trading validator, two weight changes and an erased member."""
    folder = tmp_path / "ledger"
    genesis = msgspec.structs.replace(genesis_with(SimulatedKeys(SEED)), voting="turns")
    bench = WrittenBench(folder, genesis)
    bench.accept(bench.register("val-1"))
    trade_a_day(bench)
    trade_a_slot(bench, MEMBERS, LATER)
    bench.store.close()
    forget_participant(folder, "ann", SEED)
    report = audit_ledger(folder)
    assert report.violations == []
    assert report.base_height > 0


def test_a_ledger_of_elections_is_audited_forgotten_and_restored(tmp_path: Path) -> None:
    """Only Bob keeps voting after Ann is erased, also on a ledger restored from a snapshot."""
    folder, names = tmp_path / "ledger", [f"v{number}" for number in range(1, 7)]
    genesis = decided_by(names, SimulatedKeys(SEED))
    bench = WrittenBench(folder, msgspec.structs.replace(genesis, voting="elected"))
    trade_a_day(bench)
    for member, named in (("ann", names[:5]), ("bob", names[1:])):
        bench.accept(bench.write(member, Kind.BALLOT, CastBallot(), Ballot(named)))
    trade_a_slot(bench, MEMBERS, LATER)
    assert bench.application.engine_state.validators == [(name, 1) for name in names[1:5]]
    bench.store.close()
    assert audit_ledger(folder).violations == []
    held: Any = export_participant(folder, "ann")
    assert held["ballot"]["value"] == {"validators": names[:5]}

    forget_participant(folder, "ann", SEED)
    assert audit_ledger(folder).violations == []
    assert export_participant(folder, "ann")["ballot"] is None

    again = tmp_path / "again"
    restore_ledger(snapshot_ledger(folder)[0], again, where="test.snapshot")
    bench = WrittenBench.going_on(again)
    trade_a_slot(bench, MEMBERS[1:], LATER + LENGTH_S)
    assert bench.application.engine_state.validators == [(name, 1) for name in names[1:]]
    bench.store.close()
    assert audit_ledger(again).violations == []
