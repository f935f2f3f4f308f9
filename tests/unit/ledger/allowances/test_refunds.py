"""Corrections of a closed cycle: their days on the bills, ended days, and closed accounts.

January has two days. The members trade on `DAY`, the cycle closes on the next day, and
corrections arrive on the day after that.
"""

import pytest
from msgspec.structs import replace
from tests.properties.test_allowance_corrections import (
    FINE_CAP_NANO,
    FINE_NANO,
    PRICE_NANO,
    Reading,
    Story,
)
from tests.support.ledger_harness import DAY, MARKET, SLOT
from tests.support.scheme_bench import MEMBERS

from gridpact.core.model import SlotState, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.accounts.account_closure import apply_close_account
from gridpact.ledger.accounts.money import BANK
from gridpact.ledger.allowances import refunds
from gridpact.ledger.allowances.fines import FINES, REFUNDS, SHARES
from gridpact.ledger.allowances.keys import REGISTER, holding_of
from gridpact.ledger.allowances.terms import SCHEME
from gridpact.ledger.billing.day_bills import apply_bill_day
from gridpact.ledger.billing.ending import apply_end
from gridpact.ledger.days.goods import GoodsDay, goods_day_key
from gridpact.ledger.days.types import BillDay, CommunityDay, EndDay, day_key, member_day_key
from gridpact.ledger.kernel import Account, Leg, account_key
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.transactions import CloseAccount

FIRST, LAST = "2024-01-10", "2024-01-31"
CLOSING_DAY, TODAY = "2023-11-15", "2023-11-16"
ALWAYS, LEFT, JOINED = ("2024-01-01", "2025-01-01"), ("2024-01-01", LAST), (LAST, "2025-01-01")
IDLE = Reading(0, 0)


class January(Story):
    """Bob has a surplus of 1000 g and Cyd one of 700 g. Ann buys what she lacks from Bob."""

    def __init__(self, ann_wh=20_000, shares_fines=1, ann_span=ALWAYS):
        super().__init__(seed=shares_fines)
        self.set_membership("ann", ann_span)
        self.add_day(FIRST, ann=IDLE, bob=IDLE, cyd=IDLE)
        self.add_day(LAST, ann=Reading(ann_wh, 0), bob=IDLE, cyd=Reading(2000, 0))
        self.scheme.advance()
        self.scheme.advance(3600)
        self.trade([FIRST, LAST])
        self.scheme.run(apply_bill_day, BillDay(MARKET, DAY, "2023-11", 0))
        self.book_on(CLOSING_DAY)
        self.scheme.advance(3 * SECONDS_PER_DAY)
        self.book_on(TODAY)

    def book_on(self, day):
        draft, key = self.scheme.bench.view, slot_key(MARKET, SLOT)
        slot = draft.require(key, SlotState)
        draft.put(key, replace(slot, tariff=replace(slot.tariff, billing_day=day)))
        if day != DAY:
            draft.put(day_key(MARKET, day), CommunityDay([], [], [], 0, 0, 0, 0))
        draft.commit()

    def end(self, *days):
        for day in days:
            assert self.scheme.run(apply_end, EndDay(MARKET, day, 0)) == Verdict.ACCEPTED

    def list_goods(self, member, day):
        """Return the grams and the amount of each of a member's sums of a day."""
        goods = self.scheme.bench.view.get(goods_day_key(member, MARKET, day), GoodsDay)
        sums = (item for item in goods.sums if item.quantity_milli or item.amount_nano)
        return {item.register: (item.quantity_milli // 1000, item.amount_nano) for item in sums}

    def list_balances(self):
        accounts = (self.scheme.bench.view.get(account_key(name), Account) for name in MEMBERS)
        return [account and account.available_nano for account in accounts]

    def close_account(self, member):
        return self.scheme.run(apply_close_account, CloseAccount(member, 0))


BOUGHT, FINED, SHARED = 1000 * PRICE_NANO, 1000 * FINE_NANO, 700 * FINE_NANO
AT_CLOSE = [-BOUGHT - FINED, BOUGHT, SHARED]


def test_each_amount_is_taken_back_once_and_on_its_own_day():
    story = January()
    for count in (1, 2):
        story.set_membership("ann", LEFT)
        assert story.list_balances() == [0, BOUGHT, 0]
        assert story.list_goods("ann", DAY) == story.list_goods("cyd", CLOSING_DAY) == {}
        assert story.list_goods("ann", TODAY)[REFUNDS] == (count * 1000, count * FINED)
        story.set_membership("ann", ALWAYS)
        assert story.list_balances() == AT_CLOSE
        assert story.list_goods("ann", DAY) == {REGISTER: (1000, BOUGHT)}
        assert story.list_goods("cyd", CLOSING_DAY) == {SHARES: (700, SHARED)}
        assert story.list_goods("ann", TODAY)[FINES] == (count * 1000, count * FINED)


@pytest.mark.parametrize(
    ("day", "balances"),
    [(DAY, [-BOUGHT, BOUGHT, 0]), (CLOSING_DAY, [0, BOUGHT, SHARED]), (LAST, AT_CLOSE)],
)
def test_the_amounts_of_an_ended_day_stay(day, balances):
    story = January()
    story.end(day)
    if day == LAST:
        story.days.remove(day)  # It can no longer be billed.
    story.set_membership("ann", LEFT)
    story.bill(FIRST)
    assert story.list_balances() == balances


def test_a_changed_membership_causes_or_refunds_at_most_the_highest_fine():
    story = January(ann_wh=100_000, shares_fines=0, ann_span=LEFT)
    for _ in range(2):
        story.set_membership("ann", ALWAYS)
        assert story.list_balances() == [-FINE_CAP_NANO, 0, 0]
        story.set_membership("ann", LEFT)
        assert story.list_balances() == [0, 0, 0]


def test_amounts_wait_for_a_day_to_bill_them_on():
    story = January()
    story.end(TODAY)
    story.set_membership("ann", LEFT)
    story.end(FIRST, LAST)
    story.scheme.advance(3600)
    assert story.list_balances() == AT_CLOSE
    story.book_on("2023-11-17")
    story.scheme.advance(SECONDS_PER_DAY)
    assert story.list_balances() == [0, BOUGHT, 0]


def test_an_earlier_first_day_banks_more_allowances_than_have_lapsed():
    story = January(ann_wh=0, shares_fines=0, ann_span=JOINED)
    story.set_membership("ann", ALWAYS)
    assert holding_of(story.scheme.bench.view, "ann", SCHEME).flows.carried == 1000


def test_allowances_stay_banked_once_the_day_after_their_cycle_has_ended():
    story = January(ann_wh=0, shares_fines=0)
    story.book_on("2024-02-01")
    story.book_on(TODAY)
    story.end("2024-02-01")
    story.set_membership("ann", ("2024-01-01", "2024-02-01"))
    story.bill(LAST)
    assert holding_of(story.scheme.bench.view, "ann", SCHEME).flows.carried == 1000


def test_closing_an_account_changes_no_share_of_the_fines():
    story = January(ann_wh=10_000)
    story.readings["ann", LAST] = IDLE
    story.bill(LAST)
    # Ann would have been fined for 500 g, and refunded. So only the others get a new amount.
    story.set_membership("ann", JOINED)
    owed_nano, *others = story.list_balances()
    assert others[1] == 500 * FINE_NANO * 700 // 1200
    legs = Leg(account_key("ann"), -owed_nano, 0), Leg(BANK, owed_nano, 0)
    story.act(lambda claimed: claimed.draft.post(*legs))
    story.end(DAY, FIRST, LAST)
    for verdict in (Verdict.ACCOUNT_IN_USE, Verdict.ACCEPTED):
        result = story.close_account("ann")
        story.act(lambda claimed: refunds.restate_closed_cycles(claimed, MARKET))
        assert (story.list_balances()[1:], result) == (others, verdict)
        story.scheme.run(apply_end, EndDay(MARKET, CLOSING_DAY, 0))


def test_the_fund_keeps_a_share_that_arises_after_its_account_was_closed():
    story = January(ann_wh=10_000)
    story.end(DAY, LAST)
    story.act(lambda claimed: claimed.draft.delete(member_day_key("cyd", MARKET, FIRST)))
    assert story.close_account("cyd") == Verdict.ACCEPTED
    story.days.clear()
    story.set_membership("ann", JOINED)
    story.act(lambda claimed: refunds.restate_closed_cycles(claimed, MARKET))
    bought_nano, fine_nano = 500 * PRICE_NANO, 500 * FINE_NANO
    assert story.list_balances() == [
        -bought_nano - fine_nano,
        bought_nano + fine_nano * 500 // 1200,
        None,
    ]


def test_billing_a_day_restates_only_the_cycles_that_it_changes(monkeypatch):
    story, restated = January(ann_wh=0, shares_fines=0), []
    for day in ("2024-02-01", "2024-02-29", "2024-03-31", "2024-04-30"):
        story.add_day(day, **dict.fromkeys(MEMBERS, IDLE))
        story.scheme.close(day)
    restate = refunds._restate_cycle

    def record_cycle(*arguments):
        restated.append(arguments[-1].number)
        return restate(*arguments)

    monkeypatch.setattr(refunds, "_restate_cycle", record_cycle)
    story.bill("2024-02-29")
    assert restated == [2]
    # Ann keeps nothing from January or February any more, but March banks as much as before.
    story.days.clear()
    story.set_membership("ann", ("2024-03-01", "2025-01-01"))
    story.bill("2024-02-01")
    assert restated[1:] == [1, 2, 3]
