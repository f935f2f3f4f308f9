"""A real market's allowances under random corrections, against a recomputation from the facts.

The scheme has two cycles and then ends. Readings, certificates and memberships change before
trading and after each close, and memberships also during trading.
"""

from collections import Counter
from random import Random
from typing import NamedTuple

import pytest
from tests.support.ledger_harness import DAY, MARKET
from tests.support.scheme_bench import MEMBERS, SchemeBench

from gridpact.community.views.trading.allowances import list_positions, summarize_scheme
from gridpact.core.model import Side
from gridpact.core.model.certificates import DailyUse
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.allowances.corrections import count_members, follow_billed_day
from gridpact.ledger.allowances.keys import REGISTER, holding_of
from gridpact.ledger.allowances.terms import SCHEME
from gridpact.ledger.allowances.transfers import ALLOWANCE_GOODS
from gridpact.ledger.certificates.keys import use_key
from gridpact.ledger.days.goods import (
    BookingDay,
    GoodsDay,
    GoodsSum,
    add_to_goods_day,
    goods_day_key,
)
from gridpact.ledger.days.types import (
    CommunityDay,
    MemberDay,
    Membership,
    Participation,
    PointDay,
    day_key,
    member_day_key,
    membership_key,
    midnight_s,
)
from gridpact.ledger.kernel import Account, Leg, account_key
from gridpact.operations.view import StateView

CYCLES = ["2024-01-10", "2024-01-20", "2024-01-31"], ["2024-02-01", "2024-02-15", "2024-02-29"]
DAYS = [*CYCLES[0], *CYCLES[1]]
PER_DAY_G, PER_KWH_G, FINE_NANO, PRICE_NANO = 500, 50, 100_000, 40_000
FINE_CAP_NANO = 3000 * FINE_NANO


class Reading(NamedTuple):
    import_wh: int
    certified_wh: int


def add_up(readings):
    """Return the allocation and the emissions of some days, in grams."""
    allocated = sum(PER_DAY_G + -(-PER_KWH_G * item.import_wh // 1000) for item in readings)
    return allocated, sum(item.import_wh - item.certified_wh for item in readings) * 200 // 1000


def compute_fine(missing):
    return min(max(0, missing) * FINE_NANO, FINE_CAP_NANO)


class Story:
    """The facts of a community, and a ledger that learns of them one by one."""

    def __init__(self, seed):
        self.rng, self.shares_fines = Random(seed), seed % 2
        self.scheme = SchemeBench(
            per_day_g=PER_DAY_G,
            per_kwh_g=PER_KWH_G,
            fine_micro=FINE_NANO // 1000,
            fine_cap_nano=FINE_CAP_NANO,
            shares_fines=self.shares_fines,
        )
        self.readings, self.at_close, self.at_trade = {}, {}, []
        self.spans = dict.fromkeys(MEMBERS, ("2024-01-01", "2025-01-01"))
        self.days = []

    def act(self, function):
        self.scheme.run(lambda claimed, *_: function(claimed), None)

    def takes_part(self, member, day):
        return self.spans[member][0] <= day < self.spans[member][1]

    def draw_reading(self):
        import_wh = self.rng.randrange(20_000)
        return Reading(import_wh, self.rng.randrange(import_wh // 2 + 1))

    def write_use(self, draft, member, day, *, is_retired):
        import_wh, certified_wh = self.readings[member, day]
        retired_wh = certified_wh if is_retired else 0
        carbon_ug = (import_wh - retired_wh) * 200_000
        draft.put(use_key(member, day), DailyUse([0], [import_wh], [retired_wh], carbon_ug, 0, []))

    def bill(self, day):
        """Bill a day, which issues its certificates anew. Members retire them later."""

        def write(claimed):
            draft, before = claimed.draft, count_members(claimed, MARKET, day)
            for member in MEMBERS:
                point = PointDay(member, self.readings[member, day].import_wh, 0, 0, 0)
                points = [point] if self.takes_part(member, day) else []
                draft.put(member_day_key(member, MARKET, day), MemberDay(1, 1, [], points))
                self.write_use(draft, member, day, is_retired=False)
            draft.put(day_key(MARKET, day), CommunityDay([], [], [], 0, 0, 0, 0))
            follow_billed_day(claimed, MARKET, day, before)

        self.act(write)

    def retire(self):
        draft = self.scheme.bench.view
        for member, day in self.readings:
            self.write_use(draft, member, day, is_retired=True)
        draft.commit()

    def add_day(self, day, **readings):
        self.days.append(day)
        self.readings |= {(m, day): readings.get(m) or self.draw_reading() for m in MEMBERS}
        self.scheme.finish(day, **dict.fromkeys(MEMBERS, 2000))
        self.bill(day)

    def correct_readings(self):
        day = self.rng.choice(self.days)
        self.readings[self.rng.choice(MEMBERS), day] = self.draw_reading()
        self.bill(day)

    def change_membership(self):
        member, day = self.rng.choice(MEMBERS[:2]), self.rng.choice(DAYS)
        spans = ("2024-01-01", day), (day, "2025-01-01"), ("2024-01-01", "2025-01-01")
        self.set_membership(member, self.rng.choice(spans))

    def set_membership(self, member, span):
        before = [self.takes_part(member, name) for name in self.days]
        self.spans[member] = span
        term = Participation(member, *map(midnight_s, self.spans[member]), 100, 0)
        draft = self.scheme.bench.view
        draft.put(membership_key(member, MARKET), Membership([term], [], []))
        draft.commit()
        for name, took_part in zip(self.days, before, strict=True):
            if self.takes_part(member, name) != took_part:
                self.bill(name)

    def change(self, *changes):
        for _ in range(self.rng.randrange(3)):
            self.rng.choice(changes)()

    def trade(self, days):
        """Let the member with the largest surplus sell to the one with the largest shortfall."""
        holdings = {name: holding_of(self.scheme.bench.view, name, SCHEME) for name in MEMBERS}
        surplus = {name: held.flows.held - held.duty.due for name, held in holdings.items()}
        buyer, _, seller = sorted(MEMBERS, key=surplus.get)
        quantity = max(0, min(surplus[seller], -surplus[buyer]))
        known = {
            name: ({day for day in days if self.takes_part(name, day)}, held.flows.carried)
            for name, held in holdings.items()
        }
        self.at_trade.append((Counter({buyer: quantity, seller: -quantity}), known))

        def write(claimed):
            draft, nano = claimed.draft, quantity * PRICE_NANO
            ALLOWANCE_GOODS.lock(claimed.rules, draft, seller, SCHEME, quantity)
            ALLOWANCE_GOODS.deliver(claimed.rules, draft, seller, buyer, SCHEME, quantity, nano)
            draft.post(Leg(account_key(seller), nano, 0), Leg(account_key(buyer), -nano, 0))
            for member, side in ((seller, Side.OFFER), (buyer, Side.BID)):
                trade = GoodsSum(REGISTER, side, 1000 * quantity, nano)
                add_to_goods_day(draft, member, BookingDay(MARKET, DAY), trade)

        if quantity:
            self.act(write)

    def run(self):
        both = self.correct_readings, self.change_membership
        for days in CYCLES:
            for day in days:
                self.add_day(day)
            if days is CYCLES[1]:
                self.scheme.set_terms(cycle_months=0)
            self.change(*both)
            self.retire()
            self.scheme.advance()
            self.scheme.advance(3600)
            self.trade(days)
            self.change(self.change_membership)
            self.retire()
            self.scheme.advance(3 * SECONDS_PER_DAY)
            self.at_close |= {
                key: reading
                for key, reading in self.readings.items()
                if key[1] in days and self.takes_part(*key)
            }
            self.change(*both)
        self.change(*both)
        self.scheme.advance(3600)  # The agents are off, and retire only after this recount.
        self.retire()
        self.scheme.advance(SECONDS_PER_DAY)

    def recompute(self):
        """Return each member's allocation, emissions, purchases, fine and share, by cycle."""
        carried, cycles = dict.fromkeys(MEMBERS, 0), []
        for days, (trades, known) in zip(CYCLES, self.at_trade, strict=True):
            figures, fines, lapsed = {}, 0, {}
            for member in MEMBERS:
                keys = [(member, day) for day in days if self.takes_part(member, day)]
                allocated, due = add_up([self.at_close.get(k, self.readings[k]) for k in keys])
                surplus, bought = allocated + carried[member] - due, trades[member]
                known_days = known[member][0] | {d for d in days if (member, d) in self.at_close}
                if known_days - {day for _, day in keys} or carried[member] < known[member][1]:
                    bought = max(-max(0, surplus), min(bought, max(0, -surplus)))
                held = max(0, allocated + carried[member] + bought)
                final_allocated, emitted = add_up([self.readings[key] for key in keys])
                missing = emitted - max(0, final_allocated + carried[member] + bought)
                fine = compute_fine(min(due - held, missing))
                figures[member] = [final_allocated, emitted, bought * PRICE_NANO, fine]
                fines, lapsed[member] = fines + compute_fine(due - held), max(0, held - due)
                banks = not self.shares_fines and self.takes_part(member, "2024-02-01")
                carried[member] = min(lapsed[member], allocated) if banks else 0
            for member in MEMBERS:
                share = fines * lapsed[member] // max(1, sum(lapsed.values())) * self.shares_fines
                figures[member].append(min(share, compute_fine(lapsed[member])))
            cycles.append(figures)
        return cycles


@pytest.mark.parametrize("seed", range(40))
def test_amounts_equal_a_recomputation_from_the_final_facts(seed):
    story = Story(seed)
    story.run()
    bench, expected = story.scheme.bench, story.recompute()
    view = StateView(bench.application.genesis, story.scheme.state)
    for member in MEMBERS:
        shown = [[0] * 5, [0] * 5]
        positions = list_positions(view, summarize_scheme(view), member)
        for item in positions:
            amounts = item.paid_nano, item.fine_nano - item.refunded_nano, item.share_nano
            shown[item.cycle.number - 1] = [item.allocated_g, item.emitted_g, *amounts]
        for row, figures in zip(shown, expected, strict=True):
            assert row[:4] == figures[member][:4]
            assert row[4] - figures[member][4] in (0, 1)  # The close hands out the last nanos too.
        sums = (view.get(goods_day_key(member, MARKET, DAY), GoodsDay) or GoodsDay([])).sums
        billed_nano = sum(s.amount_nano if s.side == Side.BID else -s.amount_nano for s in sums)
        balance_nano = view.get(account_key(member), Account).available_nano
        assert billed_nano == -balance_nano == sum(item.cost_nano for item in positions)
        assert holding_of(bench.view, member, SCHEME).flows.held == 0


def test_a_later_first_day_takes_back_the_sale_of_allowances_that_were_banked():
    story = Story(seed=0)
    scheme, idle = story.scheme, Reading(0, 0)
    story.add_day("2024-01-31", ann=idle, bob=idle, cyd=idle)
    scheme.close("2024-01-31")
    story.add_day("2024-02-29", ann=idle, bob=Reading(20_000, 0), cyd=Reading(1000, 0))
    scheme.advance()
    scheme.advance(3600)
    story.trade(CYCLES[1])  # Ann sells 1000 g, of which 500 are January's.
    story.set_membership("ann", ("2024-02-01", "2025-01-01"))
    scheme.advance(3 * SECONDS_PER_DAY)
    accounts = (scheme.bench.view.get(account_key(name), Account) for name in ("ann", "bob"))
    assert [account.available_nano for account in accounts] == [
        500 * PRICE_NANO,
        -1000 * PRICE_NANO - 1000 * FINE_NANO,
    ]
    # A last day that is entered after the close leaves nothing for March.
    assert holding_of(scheme.bench.view, "cyd", SCHEME).flows.carried == 550
    story.set_membership("cyd", ("2024-01-01", "2024-03-01"))
    scheme.finish("2024-03-01")
    scheme.advance()
    assert holding_of(scheme.bench.view, "cyd", SCHEME).flows.held == 0
