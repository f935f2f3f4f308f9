"""A community with energy requests, from its founding to its invoices."""

import pytest
from tests.support import contract_days
from tests.support.contract_days import DAY, close_day, found_market, instruct, list_accepted
from tests.support.node_runs import at, count_verdicts, read_value
from tests.support.trading_community import day, run

from gridpact.community.office import MARKET, Office
from gridpact.core.model import SlotState, Verdict
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.transactions import Kind


def test_the_invoice_follows_from_the_accepted_transactions(tmp_path):
    folder = found_market(tmp_path, "requests", "--rule", "recent_gates=1")
    assert Office.open(folder).market.rules.recent_gates == 1
    instruct(folder, "m1", "annual_kwh=7000")
    instruct(folder, "m2", "markup_percent=-10", "sell_above=12")
    instruct(folder, "m3", "buy=false")
    assert close_day(folder) == contract_days.compute_request_lines(folder)
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
    prices = [o.price_micro_per_kwh for _, o in list_accepted(folder, Kind.SUPPLY_OFFER, "m2")]
    assert prices[:5] == [157_500, 141_750, 127_575, 120_000, 120_000]


@pytest.mark.parametrize(
    ("changes", "price"),
    [({}, 175_000), ({"m2": "sell_above=28"}, None), ({"m1": "buy_below=17"}, None)],
)
def test_members_without_history_trade_within_their_limits(tmp_path, changes, price):
    folder = found_market(tmp_path, "requests")
    instruct(folder, "m3", "trade=false")
    for member, change in changes.items():
        instruct(folder, member, change)
    run("community", "advance", folder, f"{day(DAY)}T12:00")
    slot = read_value(folder, slot_key(MARKET, at(DAY, 12)), SlotState)
    assert (slot.reference_price_micro_per_kwh if slot.traded_wh else None) == price
