"""Values worked out from the equations in docs/papers/xiong23.md, compared with the code."""

import json

import pytest
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.ledger.settlement.score_parts import POINT_MICRO, ScoreParts
from gridpact.ledger.settlement.scores import Delivery, after_trades

CONTRACTS = """start,seller,buyer,energy_kwh,price
2024-06-01 12:00,wind,bakery,50,0.60
2024-06-01 12:00,solar,dairy,30,0.60
2024-06-01 12:00,hydro,mill,20,0.60
2024-06-02 12:00,wind,bakery,50,0.60
2024-06-02 12:00,solar,dairy,30,0.60
2024-06-02 12:00,hydro,mill,20,0.60
"""
READINGS = """start,meter,import_kwh,export_kwh
2024-06-01 12:00,wind,,50
2024-06-01 12:00,bakery,50,
2024-06-01 12:00,solar,,30
2024-06-01 12:00,dairy,30,
2024-06-01 12:00,hydro,,20
2024-06-01 12:00,mill,20,
2024-06-02 12:00,wind,,{wind_kwh}
2024-06-02 12:00,bakery,{bakery_kwh},
2024-06-02 12:00,solar,,30
2024-06-02 12:00,dairy,30,
2024-06-02 12:00,hydro,,20
2024-06-02 12:00,mill,20,
"""


@pytest.fixture
def settle(tmp_path):
    """Return a function that settles both days, given the first pair's readings of the second."""

    def run(wind_kwh, bakery_kwh):
        contracts = tmp_path / "contracts.csv"
        readings = tmp_path / "readings.csv"
        contracts.write_text(CONTRACTS, "utf-8")
        readings.write_text(READINGS.format(wind_kwh=wind_kwh, bakery_kwh=bakery_kwh), "utf-8")
        command = ["market", "clear", "bilateral", str(contracts), "--readings", str(readings)]
        tariffs = ["--retail", "0.75", "--feed-in", "0.40", "--network-fee", "0.04"]
        result = CliRunner().invoke(app, [*command, *tariffs, "--penalties", "paper", "--json"])
        assert result.exit_code == 0, result.output
        return json.loads(result.stdout)["members"]

    return run


def test_credit_follows_equations_14_to_17(settle):
    members = settle(wind_kwh=40, bakery_kwh=50)
    # Day 1 gives 100 * 30 / 100 = 30, and day 2 gives 30 + (100 - 30) * 30 / 100.
    assert members["solar"]["credit_micro"] == 51 * POINT_MICRO
    # Day 1 gives 50, and the default leaves 50 * 40 / 50.
    assert members["wind"]["credit_micro"] == 40 * POINT_MICRO


def test_volume_follows_equation_18():
    board = dict.fromkeys(("wind", "bakery", "solar", "dairy"), ScoreParts(0, 0, 0, 0, 0, 0, 0))
    deals = [
        Delivery("wind", "bakery", 50_000, given_wh=40_000, taken_wh=50_000),
        Delivery("solar", "dairy", 30_000, given_wh=35_000, taken_wh=20_000),
    ]
    after = after_trades(board, deals, {})
    assert after["wind"].volume_micro == 75 * POINT_MICRO  # 100 * (40 - 10) / (50 - 10)
    assert after["solar"].volume_micro == 50 * POINT_MICRO  # 100 * (30 - 10) / (50 - 10)


@pytest.mark.parametrize(
    ("wind_kwh", "bakery_kwh", "defaulter", "penalty_nano"),
    [
        (40, 50, "wind", 11_100_000_000),  # (0.75 - 0.60 - 0.04) * 10 * 1 + (50 - 40)
        (50, 45, "bakery", 6_000_000_000),  # (0.60 - 0.40) * 5 * 1 + (50 - 45)
        (40, 45, "wind", 10_000_000_000),  # (0.75 - 0.60 - 0.04) * 10 * 0 + (50 - 40)
    ],
)
def test_penalties_follow_equations_32_and_33(
    settle, wind_kwh, bakery_kwh, defaulter, penalty_nano
):
    totals = settle(wind_kwh, bakery_kwh)[defaulter]
    assert totals["damages_nano"] + totals["fines_nano"] == -penalty_nano


def test_shares_of_a_fine_follow_equation_34(settle):
    members = settle(wind_kwh=40, bakery_kwh=50)
    # The fine is 10, and the other pairs have 51 and 36 points each: 10 * 51 / 174, 10 * 36 / 174.
    assert members["solar"]["fine_shares_nano"] == pytest.approx(2_931_034_483, abs=1)
    assert members["mill"]["fine_shares_nano"] == pytest.approx(2_068_965_517, abs=1)
    assert members["bakery"]["fine_shares_nano"] == 0
