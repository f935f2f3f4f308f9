"""Contracted energy is counted once, for its consumer, and statements are sums of lines."""

from itertools import pairwise

import msgspec
import pytest

from gridpact.core.model import (
    CarbonLine,
    CarbonRules,
    CarbonStatement,
    Contract,
    MemberCarbon,
    Side,
)
from gridpact.core.model.certificates import DailyUse
from gridpact.ledger.settlement.carbon import NO_CARBON, add_carbon, purchases_wh, with_certificates


def contract(side: Side, energy_wh: int, curtailed_wh: int = 0) -> Contract:
    return Contract(0, side, 1, "bob", 1, energy_wh, 300_000, 0, 0, curtailed_wh, "")


def purchase(energy_wh: int, curtailed_wh: int = 0) -> Contract:
    return contract(Side.BID, energy_wh, curtailed_wh)


def sale(energy_wh: int, curtailed_wh: int = 0) -> Contract:
    return contract(Side.OFFER, energy_wh, curtailed_wh)


@pytest.mark.parametrize(
    ("contracts", "net_wh", "expected"),
    [
        ([], 0, (0, 0)),
        ([], -1_000, (0, 1_000)),
        ([], 1_000, (0, 0)),
        ([purchase(600)], -1_000, (600, 400)),
        ([purchase(600)], -600, (600, 0)),
        ([purchase(600)], -400, (400, 0)),  # 200 went back to the grid
        ([purchase(600)], 0, (0, 0)),
        ([purchase(600)], 500, (0, 0)),
        ([purchase(600), purchase(100)], -1_000, (700, 300)),
        ([purchase(600, 200)], -1_000, (400, 600)),  # 200 were curtailed
        ([sale(600)], 600, (0, 0)),
        ([sale(600)], 900, (0, 0)),
        ([sale(600)], 500, (0, 100)),  # sold more than it generated
        ([sale(600, 100)], 500, (0, 0)),
        ([sale(600)], -50, (0, 650)),
    ],
)
def test_purchased_and_consumed_energy(
    contracts: list[Contract], net_wh: int, expected: tuple[int, int]
) -> None:
    assert purchases_wh(contracts, net_wh) == expected


@pytest.mark.parametrize(
    ("contracts", "net_wh", "expected"),
    [
        ([purchase(600), sale(600)], 0, (0, 0)),
        ([purchase(600), sale(600)], -1_000, (0, 1_000)),
        ([purchase(600), sale(200)], -1_000, (400, 600)),
        ([purchase(600), sale(200)], -100, (100, 0)),
        ([purchase(200), sale(600)], 400, (0, 0)),
        ([purchase(200), sale(600)], 300, (0, 100)),
    ],
)
def test_resold_energy_counts_for_the_next_buyer(
    contracts: list[Contract], net_wh: int, expected: tuple[int, int]
) -> None:
    """Counting it for both buyers would double it."""
    assert purchases_wh(contracts, net_wh) == expected


def line(start_s: int, *values: int) -> CarbonLine:
    return CarbonLine(start_s, MemberCarbon(*values[:7]), *values[7:])


LINES = [
    line(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11),
    line(900, 10, 20, 30, 40, 50, 60, 70, 80, 90, 100, 110),
    line(1_800, 100, 200, 300, 400, 500, 600, 700, 800, 900, 1_000, 1_100),
]


def test_a_statement_is_the_sum_of_its_lines() -> None:
    total = add_carbon(NO_CARBON, LINES, [b"\x01" * 32])
    numbers = [111 * factor for factor in range(1, 12)]
    assert total == CarbonStatement(*numbers, lines=3, frontier=[b"\x01" * 32])


def test_lines_may_come_in_any_portions() -> None:
    whole = add_carbon(NO_CARBON, LINES, [])
    stated = NO_CARBON
    for first, end in pairwise((0, 1, 1, 3)):
        stated = add_carbon(stated, LINES[first:end], [])
    assert stated == whole
    assert msgspec.structs.astuple(add_carbon(whole, [], [])) == msgspec.structs.astuple(whole)


def test_certificates_replace_only_the_market_based_part_of_a_statement():
    """The surplus certificates of the first slot do not cover the second."""
    statement = msgspec.structs.replace(NO_CARBON, load_wh=800, load_ug=9)
    use = DailyUse([0, 900], [300, 500], [400, 100], 136_000, 0, [])
    assert with_certificates(statement, use, CarbonRules(40, 300)) == msgspec.structs.replace(
        statement, bought_wh=400, bought_ug=16_000, supplied_wh=400, supplied_ug=120_000
    )
