"""The transactions of a successor chain, with their golden cases."""

from tests.support.ledger_harness import AUDITOR, OPERATOR, Bench

from gridpact.ledger.rules.genesis import Succession
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.succession.types import (
    NOTHING,
    CarriedEntries,
    CarriedEntry,
    CarriedRow,
    Freeze,
    Handover,
    ImportState,
    PendingImport,
)

ROOT = b"\xa5" * 32
ENTRY = CarriedEntry("bill/ann/2026-11", b"\x5a" * 32, b"\x90", [(b"\x11" * 32, b"\x90")])
ROW = CarriedRow(CarriedEntry("bill/bob/2026-01", b"", b"", []), "2026-01", 2, ROOT)
SUCCESSION_BODIES = {
    Kind.FREEZE: (Freeze(0, NOTHING), None),
    Kind.IMPORT_STATE: (ImportState("ann", [], ROOT), CarriedEntries([ENTRY], [ROW])),
}
SUCCESSION_VALUES = (Handover(ROOT), PendingImport(ROOT, 3), Succession(NOTHING, ROOT, 1))


def world():
    bench = Bench()
    bench.join("ann")
    bench.open()
    return bench


def _freeze_rows(make, _):
    return [
        make("no role, open slots", AUDITOR, Freeze(0, NOTHING)),
        make("open slots", OPERATOR, Freeze(0, NOTHING)),
        make("", OPERATOR, Freeze(1, NOTHING)),
    ]


def _import_rows(make, odd):
    body, payload = SUCCESSION_BODIES[Kind.IMPORT_STATE]
    return [
        make("odd payload, no role", AUDITOR, body, odd),
        make("no role, no predecessor", AUDITOR, body, payload),
        make("no predecessor", OPERATOR, body, payload),
    ]


ROWS = {Kind.FREEZE: _freeze_rows, Kind.IMPORT_STATE: _import_rows}
