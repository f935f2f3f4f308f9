"""Members sell spare certificates to members that need them, and leave no open orders."""

import json
from pathlib import Path

import polars as pl
from tests.unit.apps.cli.small_run import call, write_scenario

from gridpact.core.model import Side
from gridpact.core.model.certificates import FREE, Bundle, DailyUse, Holding, Origin, Support
from gridpact.ledger.goods.types import GoodsOrders, GoodsTrades
from gridpact.ledger.kernel import Account
from gridpact.node import LedgerStore
from gridpact.simulation.runner.certificate_orders import SlotOrder, orders_of

ORIGIN = Origin(
    "roof", "valley", "granular", "issuer", "pv-rooftop", "valley", 9_000, "2021-05-01",
    Support.NONE, 0,
)  # fmt: skip


def holding(*counts: int) -> Holding:
    return Holding([Bundle(ORIGIN, [0] * len(counts), list(counts), [], 0, FREE, bytes(32))])


def use(*used_wh: int, retired_wh: tuple[int, ...]) -> DailyUse:
    return DailyUse(list(range(len(used_wh))), list(used_wh), list(retired_wh), 0, 0, [])


def test_orders_need_both_supply_and_demand_in_a_slot() -> None:
    """Slot 0 has no demand, slot 1 has Ann's demand, and slot 2 has no supply."""
    orders = orders_of(
        {"sun": holding(5, 4, 0)},
        {"sun": use(1, 1, 1, retired_wh=(1, 1, 1)), "ann": use(3, 9, 2, retired_wh=(3, 2, 0))},
        technology="pv-rooftop",
        certificate_wh=1,
    )
    assert orders == [SlotOrder("sun", 1, Side.OFFER, 4), SlotOrder("ann", 1, Side.BID, 7)]
    assert not orders_of({"sun": holding(5)}, {}, technology="wind", certificate_wh=1)


def test_spare_certificates_are_sold_on_the_order_book(tmp_path: Path) -> None:
    """Day-ahead contracts leave some members with spare certificates and others with too few."""
    scenario, out = write_scenario(tmp_path), tmp_path / "out"
    outcome = call(
        "run", scenario, "--market", "bilateral", "--certificates", "granular", "--out", out
    )
    assert outcome.code == 0, outcome.err
    store = LedgerStore.open(out / "ledger", writable=False)
    try:
        values = [entry.value for _, entry in store.entries()]
    finally:
        store.close()
    trades = [value for value in values if isinstance(value, GoodsTrades)]
    assert sum(value.quantity for value in trades) > 100
    turnover_nano = sum(value.quantity * value.price_micro for value in trades)
    assert json.loads((out / "run.json").read_text())["certificates"]["turnover_nano"] == (
        turnover_nano
    )
    paid = pl.read_parquet(out / "tables/uses.parquet").select("participant", "paid_nano").rows()
    assert sum(nano for _, nano in paid) == 0
    for name, nano in paid:
        page = (out / "members" / f"{name}.html").read_text(encoding="utf-8")
        assert ("sold earned you" in page, "bought cost you" in page) == (nano > 0, nano < 0)
    assert not any(isinstance(value, GoodsOrders) for value in values)
    assert not any(isinstance(value, Account) and value.escrow_nano for value in values)
    assert call("ledger", "audit", out).code == 0
