"""The cycles of a real market's scheme, on a state whose days are made final by hand."""

import pytest
from msgspec.structs import replace
from tests.support.allowance_bodies import RULES
from tests.support.ledger_harness import DAY, MARKET
from tests.support.scheme_bench import SchemeBench

from gridpact.core.model import Verdict
from gridpact.core.units import NANO_PER_CURRENCY, SECONDS_PER_DAY
from gridpact.ledger.accounts.account_closure import apply_close_account
from gridpact.ledger.allowances import cycle_close, emissions, schemes
from gridpact.ledger.allowances.keys import holding_of, is_bound
from gridpact.ledger.allowances.plan import (
    CYCLES_KEPT,
    add_days,
    find_latest_cycle,
    get_plan,
    needs_day,
)
from gridpact.ledger.allowances.terms import SCHEME
from gridpact.ledger.allowances.types import (
    AllocateAllowances,
    CloseCycle,
    CycleState,
    SetAllowanceRules,
    VerifyCycle,
)
from gridpact.ledger.billing.day_bills import apply_bill_day
from gridpact.ledger.billing.ending import apply_end
from gridpact.ledger.days.goods import GoodsDay, goods_day_key
from gridpact.ledger.days.types import BillDay, EndDay
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.transactions import CloseAccount


def test_no_step_comes_before_its_time():
    scheme = SchemeBench(cycle_months=3)
    scheme.finish("2024-03-30", ann=1500)
    assert scheme.advance(10**6) == CycleState.OPEN
    scheme.finish("2024-03-31", ann=1500)
    waits = (0, 3599, 1, 3 * SECONDS_PER_DAY - 1, 1)
    assert [scheme.advance(seconds) for seconds in waits] == [1, 1, 2, 2, 3]
    assert (scheme.read("ann").missing, scheme.read("bob")) == (1000, None)


def test_a_member_that_joins_within_a_cycle_gets_its_own_days():
    scheme = SchemeBench(per_kwh_g=50)
    scheme.finish("2024-01-10", ann=0)
    scheme.advance()
    scheme.close("2024-01-31", ann=0, bob=0)
    assert [scheme.read(name).flows.allocated for name in ("ann", "bob")] == [3000, 1500]


def test_a_false_trace_cannot_exceed_the_emissions_of_grid_power():
    scheme = SchemeBench(is_market_based=0)
    scheme.close("2024-01-31", ann=10**6)
    assert scheme.read("ann").duty.due == 2000


@pytest.mark.parametrize(
    ("emitted_g", "fine_cents", "share_cents"),
    [((1200, 0), 2, 2), ((2000, 990), 10, 0.1), ((10**6, 0), 100, 10)],
)
def test_fines_and_their_shares_are_capped_and_billed(emitted_g, fine_cents, share_cents):
    scheme = SchemeBench(shares_fines=1, fine_cap_nano=NANO_PER_CURRENCY)
    scheme.close("2024-01-31", load_wh=10**7, ann=emitted_g[0], bob=emitted_g[1])
    view = scheme.bench.view
    for member, cents in (("ann", -fine_cents), ("bob", share_cents)):
        (item,) = view.get(goods_day_key(member, MARKET, DAY), GoodsDay).sums
        balance_nano = view.get(account_key(member), Account).available_nano
        assert (balance_nano, item.amount_nano) == (cents * 10**7, abs(cents) * 10**7)
    assert scheme.read("bob").flows.banked == 0


def test_a_leaver_can_close_its_account_once_its_last_cycle_has_closed():
    scheme = SchemeBench(ann_until="2024-01-11")
    scheme.finish("2024-01-10", ann=0, bob=0)
    scheme.advance()
    assert is_bound(holding_of(scheme.bench.view, "ann", SCHEME))
    scheme.close("2024-01-31")
    scheme.run(apply_bill_day, BillDay(MARKET, DAY, "2023-11", 0))
    scheme.run(apply_end, EndDay(MARKET, DAY, 0))
    assert [scheme.read(name).flows.banked for name in ("ann", "bob")] == [0, 1000]
    for member in ("ann", "bob"):
        assert scheme.run(apply_close_account, CloseAccount(member, 0)) == Verdict.ACCEPTED
    scheme.close("2024-02-29", cyd=0)


def test_years_of_cycles_keep_a_bounded_state_and_release_their_days():
    scheme = SchemeBench()
    for month in range(1, CYCLES_KEPT + 4):
        day = add_days(f"{2024 + month // 12}-{month % 12 + 1:02}-01", -1)
        scheme.finish(day, ann=0)
        assert needs_day(scheme.bench.view, day)
        scheme.set_terms(per_day_g=1000 + month)
        scheme.close(day)
        assert not needs_day(scheme.bench.view, day)
    kinds = [key.partition("/")[0] for key in scheme.state.entries]
    assert kinds.count("allowance-cycle") == kinds.count("allowance-statement") == CYCLES_KEPT
    assert len(get_plan(scheme.bench.view).history) == CYCLES_KEPT + 1
    assert scheme.read("ann", month).flows.banked == 1000 + month - 1


def test_an_ended_scheme_banks_nothing_and_can_start_again():
    scheme = SchemeBench()
    scheme.finish("2024-01-10", ann=0)
    scheme.set_terms(cycle_months=0)
    scheme.close("2024-02-10", ann=0)
    assert (scheme.read("ann").flows.lapsed, scheme.advance()) == (1000, CycleState.CLOSED)
    scheme.set_terms()
    scheme.close("2024-02-29", ann=0)
    cycle = find_latest_cycle(scheme.bench.view).cycle
    assert (cycle.first_day, cycle.flows.allocated, cycle.flows.carried) == ("2024-02-11", 1000, 0)


def test_no_authority_has_a_say_in_the_scheme():
    scheme = SchemeBench()
    scheme.finish("2024-01-31", ann=2000)
    scheme.advance()
    assert scheme.run(emissions.verify_cycle, VerifyCycle(SCHEME, 1, 0)) == Verdict.UNKNOWN_GOOD
    scheme.advance(3600)
    assert scheme.run(cycle_close.close_cycle, CloseCycle(SCHEME, 1, 0)) == Verdict.UNKNOWN_GOOD
    scheme.advance(3 * SECONDS_PER_DAY)
    allocation = AllocateAllowances(SCHEME, 2, "ann", 0)
    assert scheme.run(schemes.allocate, allocation) == Verdict.UNKNOWN_GOOD
    rules = SetAllowanceRules(SCHEME, replace(RULES, unit_ug=10**6), 0)
    assert scheme.run(schemes.set_rules, rules) == Verdict.SCHEME_WRONG
