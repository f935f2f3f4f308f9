"""Every command has help with an example and clear errors; also tests `market clear auction`."""

import csv
from importlib import import_module
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.apps.cli.lab.bench import BENCHES
from gridpact.apps.cli.tree import ROOT
from gridpact.core.registry import order_books

COMMANDS = [
    ("run",),
    ("validate",),
    *(("market", "clear", market) for market in order_books()),
    ("market", "clear", "sharing"),
    (
        "ledger",
        "audit",
    ),
    (
        "ledger",
        "prove",
    ),
    ("verify",),
    (
        "ledger",
        "allowances",
    ),
    (
        "lab",
        "bench",
    ),
    (
        "market",
        "trace",
    ),
    (
        "lab",
        "fuzz",
    ),
    (
        "lab",
        "crash-test",
    ),
    (
        "lab",
        "rehearse",
    ),
]


@pytest.mark.parametrize("command", COMMANDS, ids=" ".join)
def test_help_shows_an_example(command: tuple[str, ...]) -> None:
    done = call(*command, "--help")
    assert done.code == 0
    assert "Example:" in done.out
    assert f"gridpact {' '.join(command)}" in done.out


def test_help_lists_study_community_and_hosting_in_this_order() -> None:
    shown = call("--help").out
    places = [shown.index(f"─ {heading} ─") for heading in ROOT.panels]
    assert places == sorted(places)
    assert shown.index("│ run ") < shown.index("│ community ") < shown.index("│ node ")


@pytest.mark.parametrize(
    "command",
    [
        (),
        (
            "lab",
            "fuzz",
        ),
        ("compare", "markets"),
        (
            "validator",
            "signer",
        ),
    ],
)
def test_switches_do_not_look_as_if_they_took_a_value(command: tuple[str, ...]) -> None:
    assert "bool" not in call(*command, "--help").out


def test_the_market_of_a_run_has_no_default_beside_the_scenarios_own() -> None:
    shown = call("run", "--help").out
    assert "Default: set by the scenario" in " ".join(shown.replace("│", " ").split())
    assert "[default: auction]" not in shown


def test_an_unknown_bench_names_those_there_are() -> None:
    done = call("lab", "bench", "speed")
    assert done.code == 2
    for name in ("clearing", "ledger", "day"):
        assert name in done.err


def test_every_bench_is_there() -> None:
    for place in BENCHES.values():
        module, _, function = place.partition(":")
        assert callable(getattr(import_module(module), function))


def test_clear_auction_by_hand(tmp_path: Path) -> None:
    """Two offers, two bids; 0.50 and 0.60 meet at 0.55, 0.52 and 0.54 at 0.53."""
    orders = tmp_path / "orders.csv"
    orders.write_text(
        "order_id,participant,slot,side,price_micro_per_kwh,energy_wh\n"
        "s1,ann,2024-06-01T12:00:00Z,offer,500000,1000\n"
        "s2,bob,2024-06-01T12:00:00Z,offer,520000,1000\n"
        "b1,cyd,2024-06-01T12:00:00Z,bid,600000,1000\n"
        "b2,dan,2024-06-01T12:00:00Z,bid,540000,500\n"
    )
    trades = tmp_path / "trades.csv"
    done = call("market", "clear", "auction", orders, "-o", trades, "--json")
    assert done.code == 0
    (slot,) = done.json["slots"]
    assert (slot["trades"], slot["traded_wh"], slot["remaining_offer_wh"]) == (2, 1500, 500)
    with trades.open() as stream:
        rows = list(csv.DictReader(stream))
    assert [(r["seller_order"], r["buyer_order"], r["energy_wh"]) for r in rows] == [
        ("s1", "b1", "1000"),
        ("s2", "b2", "500"),
    ]
    assert [r["price_sum_micro_per_kwh"] for r in rows] == ["1100000", "1060000"]
    assert [r["payment_nano"] for r in rows] == ["550000000", "265000000"]


def test_clear_in_every_market(tmp_path: Path) -> None:
    """0.50 and 0.60 meet; the offer at 0.54 is left out and bounds the one price: 0.50 .. 0.54."""
    orders = tmp_path / "orders.csv"
    orders.write_text(
        "order_id,participant,slot,side,price_micro_per_kwh,energy_wh\n"
        "s1,ann,7,offer,500000,1000\n"
        "s2,bob,7,offer,540000,1000\n"
        "b1,cyd,7,bid,600000,1000\n"
    )
    paid = {}
    for market in order_books():
        done = call("market", "clear", market, orders, "--tie", "time", "--json")
        assert (done.code, done.json["market"]) == (0, market)
        (slot,) = done.json["slots"]
        assert (slot["traded_wh"], slot["remaining_offer_wh"]) == (1000, 1000)
        paid[market] = slot["turnover_nano"]
    assert paid == {
        "auction": 550_000_000,
        "uniform": 520_000_000,
        "pay-as-bid": 600_000_000,
        "listing": 500_000_000,
        "continuous": 550_000_000,
        "muda": 540_000_000,  # bob is in the other half, so his quote is the price
    }


def test_clear_prints_kwh_and_currency(tmp_path: Path) -> None:
    orders = tmp_path / "orders.csv"
    orders.write_text(
        "order_id,participant,slot,side,price_micro_per_kwh,energy_wh\n"
        "s1,ann,7,offer,500000,1500\n"
        "b1,cyd,7,bid,600000,1000\n"
        "b2,cyd,8,bid,600000,1000\n"
    )
    _, first, second, *_ = call("market", "clear", "auction", orders).out.splitlines()
    assert first.split() == ["7", "1", "1", "1", "1.000", "0.55", "0.55", "0.000", "0.500"]
    assert second.split() == ["8", "1", "0", "0", "0.000", "n/a", "0.00", "1.000", "0.000"]


def test_the_auction_prints_the_trades_of_each_stage(tmp_path: Path) -> None:
    orders = tmp_path / "orders.csv"
    orders.write_text(
        "order_id,participant,slot,side,price,limit,energy_kwh\n"
        "s1,ann,7,offer,0.1,0.1,3\ns2,bob,7,offer,0.4,0.1,2\n"
        "b1,cyd,7,bid,0.3,0.3,3\nb2,dan,7,bid,0.05,0.3,1\n"
    )
    trades = tmp_path / "new" / "trades.csv"
    _, first, second = call("market", "clear", "auction", orders, "-o", trades).out.split("\n\n")
    assert first.splitlines()[2].split() == ["7", "ann", "cyd", "3.000", "0.20"]
    assert second.splitlines()[2].split() == ["7", "bob", "dan", "1.000", "0.20"]
    assert trades.is_file()


def test_the_mean_price_of_a_slot_times_its_energy_is_what_is_paid(tmp_path: Path) -> None:
    orders = tmp_path / "orders.csv"
    orders.write_text(
        "order_id,participant,slot,side,price,energy_kwh\n"
        "s1,ann,7,offer,0.1,9\ns2,bob,7,offer,0.2,1\nb1,cyd,7,bid,0.3,10\n"
    )
    done = call("market", "clear", "listing", orders)
    assert done.out.splitlines()[1].split()[4:7] == ["10.000", "0.11", "1.10"]
    assert not done.err


@pytest.mark.parametrize(
    ("column", "price", "told"),
    [
        ("price", "25", "25 cents are 0.25"),
        ("price_micro_per_kwh", "25", "250000 in price_micro_per_kwh"),
        ("price", "3", ""),
        ("price_micro_per_kwh", "1000", ""),
        ("price", "0", ""),
    ],
)
@pytest.mark.parametrize("market", ["uniform", "blocks"])
def test_prices_that_may_be_cents_are_told_and_clear(
    tmp_path: Path, market: str, column: str, price: str, told: str
) -> None:
    orders = tmp_path / "orders.csv"
    rows = f"s1,ann,7,offer,{price},1\nb1,cyd,7,bid,{price},1\n"
    orders.write_text(f"order_id,participant,slot,side,{column},energy_kwh\n{rows}")
    done = call("market", "clear", market, orders, "--json")
    assert (done.code, done.json["slots"][0]["traded_wh"]) == (0, 1000)
    assert told in done.err
    assert bool(told) == ("Did you mean cents?" in done.err)


def test_clear_auction_lists_all_problems_and_writes_nothing(tmp_path: Path) -> None:
    orders = tmp_path / "orders.csv"
    orders.write_text(
        "order_id,participant,slot,side,price_micro_per_kwh,energy_wh\n"
        "s1,ann,1,offer,-5,1000\n"
        "s1,bob,1,sell,520000,-1\n"
    )
    done = call("market", "clear", "auction", orders, "-o", tmp_path / "trades.csv")
    assert done.code == 2
    for place in ("orders.csv:2", "orders.csv:3"):
        assert place in done.err
    assert not (tmp_path / "trades.csv").exists()
    assert call("market", "clear", "auction", orders, "--tie", "luck").code == 2
    assert call("market", "clear", "auction", tmp_path / "absent.csv").code == 2
