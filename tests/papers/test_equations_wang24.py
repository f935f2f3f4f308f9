"""Values worked out from the equations in docs/papers/wang24.md, compared with the code."""

from gridpact.core.model import TieRule
from gridpact.ledger.orderbook.orders import Orders
from gridpact.ledger.settlement.composite_score import NO_ENERGY, composite_micro, rate_round
from gridpact.markets.auction.matching import match


def test_both_stages_follow_section_3_2_2():
    offers = Orders.of(
        price_micro_per_kwh=[460_000, 500_000, 620_000, 640_000],
        limit_micro_per_kwh=[450_000, 450_000, 550_000, 560_000],
        energy_wh=[4_000, 1_000, 2_000, 2_000],
    )
    bids = Orders.of(
        price_micro_per_kwh=[660_000, 580_000, 480_000],
        limit_micro_per_kwh=[670_000, 670_000, 550_000],
        energy_wh=[4_000, 1_000, 3_000],
    )
    trades = match(bids, offers, TieRule.PRO_RATA).trades
    assert trades.stage.tolist() == [1, 1, 2]
    # (0.46 + 0.66) / 2, (0.50 + 0.58) / 2, and their mean. A mean by energy would be 0.556.
    assert (trades.price_sum_micro_per_kwh / 2).tolist() == [560_000, 540_000, 550_000]
    # Stage 2 trades min(2, 3) kWh, because the last offer's limit of 0.56 is above the mean.
    assert trades.energy_wh.tolist() == [4_000, 1_000, 2_000]


def test_the_composite_score_follows_equations_1_to_3():
    parts = rate_round(
        {
            "ann": NO_ENERGY.add(contracted_wh=10_000, metered_wh=8_000),
            "bob": NO_ENERGY.add(contracted_wh=12_000, metered_wh=15_000),
            "cem": NO_ENERGY.add(contracted_wh=2_000, metered_wh=5_000),
        }
    )
    # E is 8, 12 and 2 kWh, because energy beyond a contract does not count.
    assert {member: composite_micro(own) for member, own in parts.items()} == {
        "ann": 70_000_000,  # 0.5 * (1 - 2 / 10) + 0.5 * (8 - 2) / (12 - 2)
        "bob": 87_500_000,  # 0.5 * (1 - 3 / 12) + 0.5 * 1
        "cem": 0,  # 1 - 3 / 2 stops at 0, and its E is the smallest
    }
