"""The transactions of fuels and signed intensities, with their golden cases."""

from msgspec.structs import replace
from tests.support import carbon_harness
from tests.support.ledger_harness import AUDITOR, DAY, LENGTH_S, MARKET, OPERATOR, SLOT
from tests.support.lifecycle_cases import pass_barrier

from gridpact.ledger.carbon.corrections import CorrectedCarbon
from gridpact.ledger.carbon.days import CarbonDay
from gridpact.ledger.carbon.fuels import SetFuel
from gridpact.ledger.carbon.intensities import Intensities, SetIntensities
from gridpact.ledger.rules.fuel_history import Fuel, FuelHistory
from gridpact.ledger.rules.kinds import Kind

GAS = Fuel(DAY, "gas", 490_000)
SERIES = Intensities("am-anger", b"\xa5" * 32, SLOT, LENGTH_S, [72_000, None])
FUEL_BODIES = {
    Kind.FUEL: (SetFuel("ann", 7), GAS),
    Kind.INTENSITIES: (SetIntensities(MARKET, DAY, SERIES, 7), None),
}
FUEL_VALUES = (
    FuelHistory([GAS, Fuel("2024-01-01", "", 0)]),
    SERIES,
    CarbonDay(250_000, 490_000, "am-anger", 2, 1, [(SLOT, 370_000)]),
    CorrectedCarbon(4_000, 680_000_000, 3_000, 600_000_000, 1_000, 300_000_000),
)


def world():
    """Return a chain with carbon rules and two members."""
    bench = carbon_harness.fresh()
    bench.join("ann", "bob")
    pass_barrier(bench)
    return bench


def _list_fuel_rows(make, odd):
    body, _ = FUEL_BODIES[Kind.FUEL]
    no_date = replace(GAS, first_day="2023-02-30")
    return [
        make("odd payload, no role", "ann", body, odd),
        make("no role, no date", "ann", body, no_date),
        make("no date", OPERATOR, body, no_date),
        make("a factor without a fuel", OPERATOR, body, replace(GAS, technology="")),
        make("", OPERATOR, body, GAS),
    ]


def _list_intensity_rows(make, _):
    body, _ = FUEL_BODIES[Kind.INTENSITIES]
    other_day = replace(body, day="2023-12-01")
    too_long = replace(body, intensities=replace(SERIES, mg_per_kwh=[1] * 105))
    return [
        make("no role, no market", AUDITOR, replace(body, market="lv9")),
        make("no market, another day", OPERATOR, replace(other_day, market="lv9")),
        make("another day", OPERATOR, other_day),
        make("no date", OPERATOR, replace(body, day="2023-02-30")),
        make("longer than a day", OPERATOR, too_long),
        make("", OPERATOR, body),
    ]


ROWS = {Kind.FUEL: _list_fuel_rows, Kind.INTENSITIES: _list_intensity_rows}
