"""Study of bargaining microgrids: the claims of [AEPS22] compared with our results.

One run over several seeds produces a page, its plots and their data. The day is a stand-in, because
our copy of the paper lacks its table of parameters and its appendices.
"""

from dataclasses import asdict, dataclass
from pathlib import Path

from gridpact.markets.microgrid.io.days import standin_window
from gridpact.markets.microgrid.io.window import MicrogridWindow, load_microgrids
from gridpact.markets.microgrid.simulated.sites import PERFECT, STAND_IN
from gridpact.papers.aeps22.microgrids.bargain import (
    Bargain,
    Misreport,
    bargain_of,
    clear_window,
    misreport,
    null_player,
    split_in_two,
    without_green,
)
from gridpact.papers.aeps22.microgrids.case_study import tabulate_costs
from gridpact.papers.aeps22.microgrids.claims import (
    bargain_claims,
    compute_rolling_gains,
    format_change,
    payment_claims,
    penalty_claims,
    perfect_claims,
)
from gridpact.papers.aeps22.microgrids.figures import (
    delivery_plot,
    penalty_plot,
    positions_plot,
    price_plot,
    storage_plot,
    surplus_plot,
)
from gridpact.papers.aeps22.microgrids.payments import (
    Choice,
    Compensation,
    DeliveryCost,
    compute_compensation,
    day_transfers_nano,
    delivery_costs,
    outside_tariffs,
    totals,
    widest_choice,
)
from gridpact.papers.aeps22.microgrids.penalties import (
    ERRORS,
    SeedResult,
    compare,
    summarise_days,
)
from gridpact.papers.aeps22.microgrids.rolling_day import Day, rolling_day, unified_day
from gridpact.papers.page import MINUS, Progress, Study, Table

SEEDS = 10
LEAD = (
    "Claims of Wang et al. (2022) about green-energy trading between four microgrids, simulated "
    "on a stand-in day. Our copy of the paper lacks its loads, prices and devices, so directions "
    "can match but individual amounts cannot. Every clearing is proposed and proved as on the "
    "ledger."
)
REPORTED_PERMILLE = (0, 300, 800, 1300)
SELLER_REPORTED_PERMILLE = (300, 1300)
"""Multiples of the true green-shortage cost that a microgrid reports, in thousandths."""


@dataclass(frozen=True, slots=True)
class Payments:
    """Results of the payment rules, for a day with perfect forecasts unless stated otherwise."""

    rolling: Day
    perfect: SeedResult
    by_first: list[float]
    """Each microgrid's daily transfers if each clearing shares only its first slot's savings."""
    by_left: list[float]
    """Each microgrid's daily transfers if slots are settled by the remaining savings."""
    outside: tuple[int, int]
    """Number of pairwise prices outside the tariffs, and the total number."""
    compensated: list[Compensation]
    """Compensation for undelivered energy, on the day of seed 0 with forecast errors."""
    delivery: list[DeliveryCost]
    """Costs of the first buyer in the slot in which it buys the most; empty without purchases."""
    choice: Choice


def run_study(
    seeds: int = SEEDS, day: Path | None = None, progress: Progress = lambda *_: None
) -> Study:
    """Run all simulations and compare them with the paper.

    Args:
        day: file with the actual loads and generation, or None for the stand-in day.
    """
    window = standin_window() if day is None else load_microgrids(day)
    steps = seeds * len(ERRORS) + 3
    done = iter(range(1, steps + 1))

    def step() -> None:
        progress(next(done), steps)

    green, plain = bargain_of(clear_window(window)), bargain_of(clear_window(without_green(window)))
    step()
    sellers = [number for number, kwh in enumerate(green.net_sales_kwh) if kwh > 0]
    buyers = [number for number, kwh in enumerate(green.net_sales_kwh) if kwh < 0]
    buyer = buyers[0] if buyers else 0
    paid = _payments(window, buyer)
    step()
    compared = compare(window, seeds, step)
    misreports = [
        misreport(window, index, permille) for index in buyers for permille in REPORTED_PERMILLE
    ]
    misreports += [
        misreport(window, index, permille)
        for index in sellers
        for permille in SELLER_REPORTED_PERMILLE
    ]
    step()
    claims = bargain_claims(window, green, plain)
    claims += penalty_claims(window, compared, sellers) + perfect_claims(paid.perfect)
    claims += payment_claims(compared, paid.perfect, green)
    numbers: dict[str, object] = {
        "seeds": seeds,
        "microgrids": list(window.ids),
        "bargain": green,
        "without_green_attribute": plain,
        "penalties": {comparison.error: comparison.numbers for comparison in compared},
        "misreports": [asdict(report) | {"change": report.change} for report in misreports],
        **_payment_numbers(paid, green),
        **_membership_numbers(window),
    }
    return Study(
        "microgrids",
        "Bargaining microgrids with hourly rolling clearing",
        f"{LEAD} Averages are over {seeds} seeds.",
        [
            tabulate_costs(window, paid.rolling, green, plain),
            _manipulation_table(window, green, misreports, paid.choice),
            _transfers(window, paid, green),
            _compensations(paid.compensated),
            positions_plot(window, paid.rolling),
            storage_plot(window, paid.rolling),
            price_plot(window, paid.rolling, *paid.outside),
            penalty_plot(compared),
            surplus_plot(paid.rolling),
            *([delivery_plot(window.ids[buyer], paid.delivery)] if paid.delivery else []),
        ],
        {"numbers": numbers},
        claims,
        numbers_file="numbers.json",
    )


def _payments(window: MicrogridWindow, buyer: int) -> Payments:
    rolling = rolling_day(window, PERFECT, 0)
    bought_wh = [
        sum(flow.energy_wh for flow in slot.agreements[buyer].purchases) for slot in rolling.slots
    ]
    busiest = bought_wh.index(max(bought_wh))
    return Payments(
        rolling=rolling,
        perfect=summarise_days(rolling, unified_day(window, PERFECT, 0)),
        by_first=totals(
            [[agreement.transfer_nano for agreement in slot.agreements] for slot in rolling.slots]
        ),
        by_left=totals(day_transfers_nano(rolling)),
        outside=outside_tariffs(window, rolling),
        compensated=compute_compensation(window, rolling_day(window, STAND_IN, 0)),
        delivery=delivery_costs(window, rolling, busiest, buyer) if any(bought_wh) else [],
        choice=widest_choice(window, rolling, buyer),
    )


def _payment_numbers(paid: Payments, green: Bargain) -> dict[str, object]:
    return {
        "perfect_forecasts": paid.perfect,
        "rolling_gains_usd": compute_rolling_gains(green, paid.perfect),
        "transfers_usd": {
            "first_period": paid.by_first,
            "left_of_day": paid.by_left,
            "unified": green.transfers,
        },
        "compensated": paid.compensated,
        "delivery": paid.delivery,
        "pair_prices_outside": paid.outside,
        "first_period_choice": paid.choice,
    }


def _membership_numbers(window: MicrogridWindow) -> dict[str, object]:
    everybody = range(len(window.ids))
    return {
        "null_player": {
            "joins": null_player(window, None),
            "replaces": [null_player(window, number) for number in everybody],
        },
        "split": [split_in_two(window, number) for number in everybody],
    }


def _manipulation_table(
    window: MicrogridWindow, green: Bargain, misreports: list[Misreport], choice: Choice
) -> Table:
    """Tabulate the manipulations that pay off without benefiting anybody else."""
    honest, last = green.gains[0], len(window.ids) - 1
    joins = null_player(window, None)
    gains = [
        (f"{name} bids as two halves", honest, split_in_two(window, number))
        for number, name in enumerate(window.ids)
    ]
    gains += [
        (f"{report.who} reports {report.reported}", report.honest, report.gain)
        for report in misreports
    ]
    picks = (
        f"The proposer of hour {choice.period} chooses {choice.who}'s no-trade cost in that hour "
        "among the optimal plans"
    )
    rows = [
        (
            "A microgrid without load or assets joins as a fifth member",
            "0",
            _money(joins, 0),
            f"each of the others loses {honest - joins:,.0f}",
        ),
        (
            f"A microgrid without load or assets replaces {window.ids[last]}",
            "0",
            _money(null_player(window, last), 0),
            "gains without contributing",
        ),
        *(
            (action, _money(before, 0), _money(after, 0), format_change(before, after))
            for action, before, after in gains
        ),
        (
            picks,
            f"cost {choice.least:,.0f}",
            f"cost {choice.most:,.0f}",
            f"{choice.most - choice.least:+,.0f} USD of net cost",
        ),
    ]
    return Table(
        "Manipulations that the bargain does not prevent",
        ("manipulation", "honest gain, USD", "gain, USD", "change"),
        [(*cells, change.replace("-", MINUS)) for *cells, change in rows],
        "Equal gains for all participants require truthful costs and closed membership. Gains "
        "are valued at true costs:",
    )


def _transfers(window: MicrogridWindow, paid: Payments, green: Bargain) -> Table:
    rows = zip(window.ids, paid.by_first, paid.by_left, green.transfers, strict=True)
    return Table(
        "Two payment rules for rolling clearing",
        (
            "microgrid",
            "by first periods, USD",
            "by remaining savings, USD",
            "whole day at once, USD",
        ),
        [(name, *map(_money, amounts)) for name, *amounts in rows],
        "In our reading, each hour is settled by its part of the two plans. Plans of equal cost "
        "can place their savings in different hours, and the proposer chooses among them. The "
        "drop in remaining savings from one hour to the next depends only on optimal costs. "
        "Daily transfers with perfect forecasts, positive for a receiver:",
    )


def _compensations(paid: list[Compensation]) -> Table:
    return Table(
        "Payment on contract or on delivery",
        (
            "buyer",
            "undelivered",
            "compensation, USD",
            "overcompensation if paying on delivery, USD",
        ),
        [
            (
                buyer.who,
                f"{buyer.missing_kwh:,.0f} kWh",
                _money(buyer.compensation),
                _money(buyer.over),
            )
            for buyer in paid
            if buyer.missing_kwh
        ],
        "One day with the documented forecast errors (seed 0). Compensation covers the "
        "replacement energy and the green loss. A buyer that also need not pay for the "
        "undelivered energy is compensated twice.",
    )


def _money(amount: float, digits: int = 2) -> str:
    return f"{amount:,.{digits}f}".replace("-", MINUS)
