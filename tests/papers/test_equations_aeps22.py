"""Values computed by hand from the equations in docs/papers/aeps22.md, compared with the code.

In the main case, a farm has 100 kWh of renewable energy and a load of 20 kWh. A factory has a
turbine and a load of 150 kWh, of which 100 kWh should be green, at a shortage cost of 0.05 USD/kWh.
"""

import numpy as np
import pytest

from gridpact.core.model import LineKind, SlotTariff
from gridpact.core.model.microgrids import Column, MicrogridBid, MicrogridTerms, Storage, Turbine
from gridpact.markets.microgrid.bargaining import agreements_of
from gridpact.markets.microgrid.settlement import MicrogridReading, bargain_lines
from gridpact.markets.microgrid.solver.bargain import clear_microgrids

TERMS = MicrogridTerms(
    retail_micro_per_kwh=[200_000],
    feed_in_micro_per_kwh=[40_000],
    fee_per_side_micro_per_kwh=10_000,
    end_micro_per_kwh=1_000_000,
)
NO_STORAGE = Storage(0, 1000, 1000, 0, 0, 0, 0)
TURBINE = Turbine(quadratic_pico_per_wh2=1000, linear_micro_per_kwh=100_000, energy_max_wh=80_000)
"""With a = 0.001 and c = 0.1, its marginal cost reaches the retail price at 50 kWh."""
BIDS = {
    "farm": MicrogridBid([20_000], [0], [100_000], 0, Turbine(0, 0, 0), NO_STORAGE),
    "factory": MicrogridBid([150_000], [100_000], [0], 50_000, TURBINE, NO_STORAGE),
}


@pytest.fixture(scope="module")
def clearing():
    return clear_microgrids(TERMS, list(BIDS.values()))


def test_the_costs_alone(clearing):
    # Farm: N = -0.04 * 80. Factory: N = 0.2 * 100, T = 0.001 * 50^2 + 0.1 * 50, U = 0.05 * 100.
    assert clearing.disagreement_costs == pytest.approx([-3.2, 32.5], abs=1e-5)


def test_the_costs_of_the_joint_plan(clearing):
    # The shortage cost exceeds both fees, so the farm sells all 100 kWh and imports its own load.
    # Farm: N = 0.2 * 20 + 0.01 * 100. Factory: N = 0.01 * 100, T = 7.5, U = 0.
    assert clearing.together.costs[:, 0] == pytest.approx([5.0, 8.5], abs=1e-5)


def test_the_transfers(clearing):
    # Together they save 29.3 - 13.5 = 15.8 USD, so the farm receives 5 + 3.2 + 15.8 / 2.
    assert clearing.transfers[:, 0] == pytest.approx([16.1, -16.1], abs=1e-5)


def test_the_compensation_for_a_shortfall(clearing):
    plan_wh = np.rint(1000 * clearing.together.plan_kwh[:, 0, : len(Column)]).astype(int)
    agreements = agreements_of(TERMS, BIDS, plan_wh.T.tolist(), [0, 0])
    lines = bargain_lines(
        market="microgrid",
        slot_start_s=0,
        tariff=SlotTariff(200_000, 40_000, 10_000, region="all", billing_day="2026-06-01"),
        agreements=dict(zip(BIDS, agreements, strict=True)),
        metered={
            "farm": MicrogridReading(generated_wh=70_000, consumed_wh=20_000, reference="farm"),
            "factory": MicrogridReading(generated_wh=0, consumed_wh=150_000, reference="factory"),
        },
    )
    paid_nano = {
        owner: [line.amount_nano for line in bill if line.kind == LineKind.COMPENSATION]
        for owner, bill in lines.items()
    }
    # The farm delivers 70 of 100 kWh, so K = (0.2 + 0.05) * 30.
    assert paid_nano == {"farm": [-7_500_000_000], "factory": [7_500_000_000]}


def test_storage_loses_energy_in_both_directions():
    terms = MicrogridTerms([200_000, 200_000], [0, 0], 10_000, 1_000_000)
    storage = Storage(100_000, 900, 800, 0, 10**11, 0, 0)
    bid = MicrogridBid([0, 100_000], [0, 0], [100_000, 0], 0, Turbine(0, 0, 0), storage)
    # Charging 100 kWh stores 90 and returns 0.8 * 90 = 72, which leaves 28 kWh at 0.2 USD/kWh.
    assert clear_microgrids(terms, [bid]).disagreement_costs == pytest.approx([5.6], abs=1e-5)
