"""From rules 6, quality and source decide which reading is billed."""

from itertools import permutations

import pytest
from msgspec.structs import replace
from tests.support.ledger_harness import METERING, Bench, genesis_with
from tests.support.timetables import TERMS, with_terms

from gridpact.core.model import AccountMode, Phase, Quality, Role, Verdict
from gridpact.ledger.rules.terms import ReadingSource
from gridpact.node import SimulatedKeys

DEVICE, STANDBY = "ann.meter", "standby"
MEASURED, ESTIMATED, SUBSTITUTED = Quality


def deliver(source=None, rules=6):
    """Return a ledger with a delivered slot; with a source, its market has terms."""
    keys = SimulatedKeys(7)
    genesis = genesis_with(keys, parties=[(STANDBY, Role.METERING_OPERATOR)])
    if source is not None:
        genesis = with_terms(genesis, replace(TERMS, timetable=None, readings=source))
    bench = Bench(genesis, keys, rules)
    bench.accept(bench.register("ann", AccountMode.POSTPAID), bench.meter("ann", reporter=METERING))
    bench.open()
    bench.walk(Phase.DELIVERED)
    return bench


def report(bench, sender, quality, version, import_wh):
    return bench.reading("ann", import_wh, sender=sender, quality=quality, version=version)


@pytest.mark.parametrize(
    ("source", "billed", "others"),
    [
        (None, (METERING, MEASURED, 1), [(DEVICE, MEASURED, 9), (STANDBY, ESTIMATED, 9)]),
        (None, (DEVICE, MEASURED, 1), [(METERING, ESTIMATED, 9), (STANDBY, SUBSTITUTED, 9)]),
        (None, (METERING, ESTIMATED, 1), [(DEVICE, ESTIMATED, 9), (STANDBY, ESTIMATED, 9)]),
        (None, (DEVICE, ESTIMATED, 1), [(STANDBY, ESTIMATED, 9)]),
        (ReadingSource.DEVICES, (STANDBY, MEASURED, 2), [(METERING, MEASURED, 1)]),
        (ReadingSource.DEVICES, (DEVICE, MEASURED, 1), [(METERING, SUBSTITUTED, 9)]),
        (ReadingSource.METERING_OPERATOR, (METERING, ESTIMATED, 1), [(DEVICE, MEASURED, 9)]),
    ],
)
def test_billed_reading_does_not_depend_on_the_order_of_arrival(source, billed, others):
    roots = set()
    for readings in permutations([(*billed, 100), *((*other, 7) for other in others)]):
        bench = deliver(source)
        bench.accept(*(report(bench, *reading) for reading in readings))
        roots.add(bench.market_root)
        bench.walk(Phase.FINAL)
        assert bench.bill("ann").grid_import_wh == 100
        assert not [key for key in bench.application.state.entries if key.startswith("unbilled/")]
    assert len(roots) == 1


def test_rules_5_bill_the_highest_version_and_allow_no_stand_in():
    bench = deliver(rules=5)
    bench.refuse(report(bench, STANDBY, SUBSTITUTED, 1, 5), Verdict.METER_FOREIGN)
    bench.accept(report(bench, METERING, MEASURED, 1, 100), report(bench, DEVICE, ESTIMATED, 2, 7))
    bench.walk(Phase.FINAL)
    assert bench.bill("ann").grid_import_wh == 7


def test_another_metering_operator_estimates_a_silent_meter():
    bench = deliver()
    bench.refuse(bench.phase(Phase.METERED), Verdict.READINGS_MISSING)
    bench.refuse(report(bench, STANDBY, MEASURED, 1, 100), Verdict.METER_FOREIGN)
    bench.accept(report(bench, STANDBY, SUBSTITUTED, 1, 100))
    bench.walk(Phase.SETTLED)
    assert bench.bill("ann").grid_import_wh == 100
    bench.accept(report(bench, DEVICE, MEASURED, 1, 160))
    bench.walk(Phase.FINAL)
    assert bench.credit("ann").change.grid_import_wh == 60


def test_slot_waits_for_the_operator_if_devices_are_not_billed():
    bench = deliver(ReadingSource.METERING_OPERATOR)
    bench.accept(report(bench, DEVICE, MEASURED, 1, 7))
    bench.refuse(report(bench, DEVICE, MEASURED, 1, 8), Verdict.VERSION_STALE)
    bench.refuse(bench.phase(Phase.METERED), Verdict.READINGS_MISSING)


def test_operator_that_withdraws_its_measurement_yields_to_the_device():
    bench = deliver()
    bench.accept(report(bench, DEVICE, MEASURED, 1, 7), report(bench, METERING, MEASURED, 1, 100))
    bench.accept(report(bench, METERING, SUBSTITUTED, 2, 50))
    assert [reading.import_wh for reading in bench.readings("ann").readings] == [7]
