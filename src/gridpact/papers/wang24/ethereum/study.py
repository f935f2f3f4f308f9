"""Compare the auction on Ethereum with gridpact's, and count its gas."""

from dataclasses import dataclass
from random import Random

from gridpact.core.scratch import scratch_folder
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.lab.resource_usage import processor_s
from gridpact.papers.page import Claim, Progress, Study, Table, percent, short
from gridpact.papers.wang24.auction.study import BUYER_GAIN, SELLER_GAIN
from gridpact.papers.wang24.auction.year import BUYERS, FEED_IN, RETAIL, load_year
from gridpact.papers.wang24.ethereum.books import clear_book, clear_on_evm, random_book
from gridpact.papers.wang24.ethereum.day import (
    Hour,
    bill_day,
    bill_on_evm,
    careless_day,
    honest_day,
    nearest_day,
)
from gridpact.papers.wang24.ethereum.evm_client import Executor, machine
from gridpact.papers.wang24.ethereum.gas import Gas, measure
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.scenario import builtin_scenario

BOOKS, BOOKS_IN_PROCESS = 1000, 100
SEED = 1
HOMES = 100
SIZES = (2, 8, 25, 50, HOMES)
SLOTS = {"an hour": 365 * 24, "a quarter of an hour": 365 * 96}
"""Number of slots per year, by slot length."""
NODES = {True: "anvil, a local node", False: "titanoboa, in process"}
LEAD = (
    "Wang et al. (2024), section 4.1, run their market as a contract on a private Ethereum "
    "chain, for four sellers, three buyers and 24 hours. This study implements the two-stage "
    "auction and its settlement as a Vyper contract and compares it with gridpact. Our copy "
    "does not name the day, so we picked the day of a year whose gains are closest to the "
    "paper's. These gains are therefore fitted, and no evidence for or against the paper."
)
PICKED = "not compared, because we picked the day for these gains"
FORMULA = (
    "The yearly cost is the figure shown, times the gas price in gwei, times the price of one "
    "unit of the chain's currency. With daily batches, each home sends a day's orders in one "
    "transaction."
)


@dataclass(frozen=True, slots=True)
class Comparison:
    """Number of the contract's results that were compared with gridpact's, and of mismatches."""

    what: str
    where: str
    results: int
    different: int


@dataclass(frozen=True, slots=True)
class LedgerDay:
    """Resources that a day of 99 households and 96 slots uses on a gridpact ledger."""

    processor_s: float
    store_mb: float


def run_study(progress: Progress = lambda *_: None) -> Study:
    """Compare the contract's trades and bills with ours, and measure its gas and a ledger's cost.

    Raises:
        InputError: the environment with the virtual machine is missing.
    """
    rng, steps = Random(SEED), 4 + len(SIZES)
    with machine() as play:
        compared = compare_books(play, rng)
        progress(1, steps)
        days = load_year()
        honest = honest_day(days, nearest_day(days, SELLER_GAIN, BUYER_GAIN))
        compared += compare_days(play, {"bills of the picked day": honest})
        progress(2, steps)
        careless = careless_day(honest, rng)
        compared += compare_days(
            play, {"bills with readings that deviate from the orders": careless}
        )
        progress(3, steps)
        costs = []
        for members in SIZES:
            costs.append(measure(play, members, rng))
            progress(3 + len(costs), steps)
    ledger = measure_ledger()
    progress(steps, steps)
    return study_of(compared, honest, costs, ledger)


def compare_books(play: Executor, rng: Random) -> list[Comparison]:
    """Clear random order books with gridpact and with the contract, and count the differences."""
    books = [random_book(rng) for _ in range(BOOKS)]
    ours, comparisons = [clear_book(book) for book in books], []
    for node, count in ((True, BOOKS), (False, BOOKS_IN_PROCESS)):
        theirs = clear_on_evm(play, books[:count], node=node)
        different = sum(
            actual != expected for actual, expected in zip(theirs, ours[:count], strict=True)
        )
        comparisons.append(Comparison("trades of random books", NODES[node], count, different))
    return comparisons


def compare_days(play: Executor, days: dict[str, list[Hour]]) -> list[Comparison]:
    """Bill days with gridpact and with the contract, and count the totals that differ."""
    comparisons = []
    for name, hours in days.items():
        ours = bill_day(hours)
        for node, where in NODES.items():
            theirs, _ = bill_on_evm(play, hours, node=node)
            different = sum(
                actual != expected for actual, expected in zip(theirs, ours, strict=True)
            )
            comparisons.append(Comparison(name, where, len(ours), different))
    return comparisons


def measure_ledger() -> LedgerDay:
    """Trade the built-in day on a single-process ledger and measure its cost."""
    began = processor_s()
    with scratch_folder() as folder:
        result = run_scenario(builtin_scenario("rural-day-v1"), folder / "ledger")
    return LedgerDay(processor_s() - began, result.sizes["store"] / 1e6)


def study_of(
    compared: list[Comparison], day: list[Hour], costs: list[Gas], ledger: LedgerDay
) -> Study:
    """Build the report from the measurements."""
    sellers, buyers = gains(day)
    claims = [
        Claim(name, percent(theirs), f"{percent(ours)}, fitted", PICKED)
        for name, theirs, ours in (
            ("sellers' gain over the feed-in tariff", SELLER_GAIN, sellers),
            ("buyers' saving against the retail tariff", BUYER_GAIN, buyers),
        )
    ]
    equal = Table(
        "Exact comparison of the contract with gridpact",
        ("results", "machine", "compared", "different"),
        [(row.what, row.where, f"{row.results:,}", str(row.different)) for row in compared],
    )
    gas = Table(
        "Gas per slot",
        ("orders", "trades", "per order", "batched daily", "clearing", "settlement", "per trade"),
        [
            (
                str(row.orders),
                str(row.trades),
                *map(short, (row.order, row.order_of_day, row.clearing, row.settlement)),
                short(row.slot / row.trades) if row.trades else "",
            )
            for row in costs
        ],
        "An order is either a transaction of its own or one of 24 in a daily transaction. The "
        "gas per trade is the slot's total divided by its trades.",
    )
    return Study(
        name="ethereum",
        title="The auction on Ethereum",
        lead=LEAD,
        parts=(equal, gas, _year_of_gas(costs[-1]), _year_of_ledger(ledger)),
        numbers={"compared": compared, "gas": costs, "ledger_day": ledger},
        claims=claims,
    )


def gains(day: list[Hour]) -> tuple[float, float]:
    """Return the sellers' relative gain and the buyers' relative saving against the grid."""
    *bills, _ = bill_day(day)
    load = -sum(wh for hour in day for wh in hour.net_wh[: len(BUYERS)])
    sun = sum(wh for hour in day for wh in hour.net_wh[len(BUYERS) :])
    paid, earned = -sum(bills[: len(BUYERS)]), sum(bills[len(BUYERS) :])
    return earned / (FEED_IN * sun) - 1, 1 - paid / (RETAIL * load)


def _year_of_gas(cost: Gas) -> Table:
    rows = [
        (length, *(f"{slots * gas / 1e9:,.0f}" for gas in (cost.slot, cost.slot_by_day)))
        for length, slots in SLOTS.items()
    ]
    head = ("slot length", "10^9 gas", "with daily batches")
    return Table(f"{cost.orders} homes for a year", head, rows, FORMULA)


def _year_of_ledger(day: LedgerDay) -> Table:
    spent = short(365 * day.processor_s / SECONDS_PER_HOUR), short(365 * day.store_mb / 1000)
    return Table(
        "A year on a gridpact ledger",
        ("slot length", "hours of one core", "GB on disk"),
        [("a quarter of an hour", *spent)],
        "One day of 99 homes, including power flow and forecasts, measured on this machine and "
        "multiplied by 365.",
    )
