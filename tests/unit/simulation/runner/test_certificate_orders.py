"""Goal: members of a run sell certificates to those who need them, and leave no order behind."""

from __future__ import annotations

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


def test_orders_only_where_some_have_and_others_need() -> None:
    """In slot 0 nobody needs any, in slot 1 Ann does, in slot 2 nobody has any."""
    found = orders_of(
        {"sun": holding(5, 4, 0)},
        {"sun": use(1, 1, 1, retired_wh=(1, 1, 1)), "ann": use(3, 9, 2, retired_wh=(3, 2, 0))},
        technology="pv-rooftop",
        certificate_wh=1,
    )
    assert found == [SlotOrder("sun", 1, Side.OFFER, 4), SlotOrder("ann", 1, Side.BID, 7)]
    assert not orders_of({"sun": holding(5)}, {}, technology="wind", certificate_wh=1)


def test_what_contracts_leave_is_sold_on_the_book(tmp_path: Path) -> None:
    """Where members contract a day ahead, some have certificates over and others too few."""
    scenario, out = write_scenario(tmp_path), tmp_path / "out"
    told = call(
        "run", scenario, "--market", "bilateral", "--certificates", "granular", "--out", out
    )
    assert told.code == 0, told.err
    store = LedgerStore.open(out / "ledger", writable=False)
    try:
        values = [entry.value for _, entry in store.entries()]
    finally:
        store.close()
    trades = [one for one in values if isinstance(one, GoodsTrades)]
    assert sum(one.quantity for one in trades) > 100
    turnover_nano = sum(one.quantity * one.price_micro for one in trades)
    assert json.loads((out / "run.json").read_text())["certificates"]["turnover_nano"] == (
        turnover_nano
    )
    paid = pl.read_parquet(out / "tables/uses.parquet").select("participant", "paid_nano").rows()
    assert sum(nano for _, nano in paid) == 0
    for name, nano in paid:
        page = (out / "members" / f"{name}.html").read_text(encoding="utf-8")
        assert ("sold brought you" in page, "bought cost you" in page) == (nano > 0, nano < 0)
    assert not any(isinstance(one, GoodsOrders) for one in values)
    assert not any(isinstance(one, Account) and one.escrow_nano for one in values)
    assert call("audit", out).code == 0
