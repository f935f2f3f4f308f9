"""Allocation and billing of shared energy, with hand-calculated values."""

import pytest

from gridpact.core.model import BillLine, LineKind, Quality, Reading, Side, SlotTariff
from gridpact.ledger.settlement.sharing import exchange_lines, grid_lines, in_proportion

TARIFF = SlotTariff(320_000, -20_000, 50_000, "north", "2024-06-01")
SLOT = 900


@pytest.mark.parametrize(
    ("available_wh", "wanted_wh", "expected_wh"),
    [
        (10_000, (6_000, 3_000, 1_000), (6_000, 3_000, 1_000)),
        (10_001, (7_000, 7_000, 7_000), (3_334, 3_334, 3_333)),
        (5_000, (1, 0, 2), (1, 0, 2)),
        (0, (5, 5, 5), (0, 0, 0)),
        (7, (0, 0, 0), (0, 0, 0)),
    ],
)
def test_the_dynamic_key_gives_nobody_more_than_it_wants(
    available_wh: int, wanted_wh: tuple[int, ...], expected_wh: tuple[int, ...]
) -> None:
    """Members come in any order; equal remainders go by id."""
    wanted = dict(zip("cba", reversed(wanted_wh), strict=True))
    assert in_proportion(available_wh, wanted) == dict(zip("abc", expected_wh, strict=True))


def test_a_buyer_pays_the_ceiling_and_the_fee_and_a_seller_gets_the_floor() -> None:
    bought = exchange_lines(SLOT, Side.BID, "m.900.7", 3, 300_001, TARIFF)
    sold = exchange_lines(SLOT, Side.OFFER, "m.900.7", 3, 300_001, TARIFF)
    assert bought == [
        BillLine(SLOT, LineKind.PURCHASE, 0, "m.900.7", 3, 300_001, -450_002),
        BillLine(SLOT, LineKind.NETWORK_FEE, 0, "m.900.7", 3, 100_000, -150_000),
    ]
    assert sold == [BillLine(SLOT, LineKind.SALE, 0, "m.900.7", 3, 300_001, 450_001)]
    assert exchange_lines(SLOT, Side.BID, "m.900.7", 0, 300_001, TARIFF) == []


def test_unshared_import_and_export_are_settled_with_the_grid() -> None:
    """This includes a negative feed-in price."""
    readings = [
        Reading("a.meter", "a.meter", 1, Quality.MEASURED, 300, 200),
        Reading("a.plant", "a.plant", 2, Quality.MEASURED, 0, 50),
    ]
    shared = exchange_lines(SLOT, Side.OFFER, "m.900.shared", 150, 250_000, TARIFF)
    assert grid_lines(SLOT, readings, shared, TARIFF) == [
        BillLine(SLOT, LineKind.GRID_IMPORT, 0, "a.meter/v1+a.plant/v2", 300, 640_000, -96_000_000),
        BillLine(SLOT, LineKind.GRID_EXPORT, 0, "a.meter/v1+a.plant/v2", 100, -40_000, -2_000_000),
    ]
