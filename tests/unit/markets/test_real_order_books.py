"""A day of every order-book market in a trading community, from founding to a verified invoice."""

import pytest
from tests.support.contract_days import DAY, EXPORT_WH, close_day, found_market
from tests.support.node_runs import count_verdicts, read_value
from tests.support.trading_community import day
from tests.unit.apps.cli.small_run import call

from gridpact.community.office import MARKET
from gridpact.core.model import Verdict
from gridpact.core.registry import order_books
from gridpact.ledger.days.trading import TradedDay, traded_key


@pytest.mark.parametrize("market", order_books())
def test_members_without_instructions_trade_and_get_invoices(tmp_path, market):
    folder = found_market(tmp_path, market)
    assert 0 < sum(energy_wh for energy_wh, _ in close_day(folder)) < 8 * EXPORT_WH
    sold = read_value(folder, traded_key("m2", MARKET, day(DAY).isoformat()), TradedDay)
    # The lottery of `muda` can separate the only seller from both buyers in every slot.
    assert market == "muda" or any(slot.sold_wh for slot in sold.slots)
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
    assert "has no schedules" in call("community", "schedule", folder, "m1").err
