"""The transaction by which a file replaces a device's readings, with its golden cases."""

from msgspec.structs import replace
from tests.support.ledger_harness import DAY, MARKET, METERING
from tests.support.real_market import RealBench

from gridpact.ledger.days.overrides import DeviceOverride, OverrideDevices
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.terms import ReadingSource

OVERRIDE = OverrideDevices(MARKET, "ann", DAY, 1)
OVERRIDE_BODIES = {Kind.OVERRIDE_DEVICES: (OVERRIDE, None)}
OVERRIDE_VALUES = (DeviceOverride(2),)


def world():
    """Return a market that bills devices, with a file for Ann."""
    bench = RealBench("ann", "bob", readings=ReadingSource.DEVICES)
    bench.import_file({"ann": [-1000]})
    return bench


def list_rows(make):
    return [
        make("no role, no market", "ann", replace(OVERRIDE, market="lv9")),
        make("no market", METERING, replace(OVERRIDE, market="lv9")),
        make("no file", METERING, replace(OVERRIDE, participant="bob")),
        make("another version", METERING, replace(OVERRIDE, version=2)),
        make("", METERING, OVERRIDE),
    ]
