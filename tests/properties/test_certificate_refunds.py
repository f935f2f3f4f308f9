"""Trades of certificates follow corrected readings and memberships, and are refunded exactly."""

from collections import Counter, defaultdict
from random import Random

import pytest
from msgspec.structs import replace
from tests.support.certificate_harness import ROOF, ZONE, CertificateBench
from tests.support.ledger_harness import DAY, MARKET
from tests.support.real_market import PERIOD, RealBench, slot_start
from tests.support.searches import seeds
from tests.support.timetables import TERMS

from gridpact.core.model import Phase, Role, Side, Verdict
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.certificates import DailyUse, Holding, SlotTrades
from gridpact.ledger.billing.day_bills import is_due
from gridpact.ledger.certificates import trade_records
from gridpact.ledger.certificates.balance import certificate_residuals, zone_residuals
from gridpact.ledger.certificates.bundles import count_by_slot
from gridpact.ledger.certificates.keys import (
    PLANT_DAY,
    REGISTER,
    holding_key,
    slot_trades_key,
    use_key,
)
from gridpact.ledger.days.memberships import takes_part
from gridpact.ledger.days.types import BillDay, EndDay
from gridpact.ledger.goods.types import SetStandingOrders, StandingOrder, StandingOrders
from gridpact.ledger.rules.transactions import Kind

OK = Verdict.ACCEPTED
PRODUCERS, CONSUMERS, RETIRERS = ("sun", "sky"), ("ada", "ben", "cem"), ("ada", "ben")
MEMBERS = (*PRODUCERS, *CONSUMERS, "mill")
"""The mill has no certified plant, so buyers of its energy lack certificates."""
SLOTS = 2
DAYS = DAY, "2023-11-15", "2023-11-16", "2023-11-17"
SIGNS = {Side.OFFER: 1, Side.BID: -1}
LARGE = replace(SCHEMES["eu-go"], certificate_wh=1_000)
"""The scheme of 1 MWh certificates, scaled down to what a roof produces in two slots."""
EXAMPLE = {"sun": [600, 0], "sky": [600, 0], "ada": [-100, 0], "ben": [-100, 0]}
"""Each producer keeps 500 certificates of the first slot."""


class GreenBench(RealBench):
    """A real market with certificates, whose short days are billed as soon as they are final."""

    zone, device, match = CertificateBench.zone, CertificateBench.device, CertificateBench.match
    retire, transfer = CertificateBench.retire, CertificateBench.transfer
    official, device_of = CertificateBench.official, CertificateBench.device_of

    def __init__(self, net_wh, scheme=SCHEMES["granular"]):
        self.scheme, self.net_wh, self.dates = scheme, {}, defaultdict(dict)
        super().__init__(*MEMBERS, slots=SLOTS)
        self.add_day(net_wh)

    def open(self, **options):
        """Register the plants first, because only slots that open later are certified."""
        self.accept(self.grant("gridco", Role.ISSUER))
        self.pass_barrier()
        self.accept(self.zone(self.scheme, issuer="gridco"))
        self.pass_barrier()
        for name in PRODUCERS:
            terms = replace(ROOF, meter=f"{name}.meter")
            self.accept(self.device(name, f"{name}-roof", terms, sender="gridco"))
        self.pass_barrier()
        super().open(**options)

    def add_day(self, net_wh, is_billed=True):
        """Make the next day final; trades are booked on it from now on."""
        day = DAYS[len(self.net_wh)]
        self.net_wh[day], span = net_wh, {"first_s": find_start(day), "slots": SLOTS}
        if day != DAY:
            super().open(prices=TERMS.build_tariff(day), **span)
        self.walk(Phase.DELIVERED, **span)
        readings = ((name, net_wh.get(name, [0] * SLOTS)) for name in MEMBERS)
        self.accept(*(self.batch(*pair, first_s=span["first_s"]) for pair in readings))
        self.walk(Phase.FINAL, **span)
        if is_billed:
            self.bill_days()

    def bill_days(self):
        """Bill the days that are due, until none is."""
        market = self.genesis.markets[0]
        while due := [day for day in self.net_wh if is_due(self.view, market, day)]:
            assert self.apply(Kind.BILL_DAY, BillDay(MARKET, due[0], PERIOD, 0)) == OK
        state = self.application.state
        assert certificate_residuals(state, self.net_wh) + zone_residuals(state) == []

    def trade(self, price, quantities, place=0, day=DAY):
        """Match standing orders at one price and withdraw the rest; + buys."""
        good = f"{ZONE}/pv-rooftop/{find_start(day, place) if self.scheme.same_slot else PERIOD}"
        for factor in (1, 0):
            orders = []
            for name, count in quantities.items():
                side = Side.BID if count > 0 else Side.OFFER
                own = StandingOrders([StandingOrder(good, side, price, factor * abs(count))])
                body = SetStandingOrders(REGISTER)
                orders.append(self.write(name, Kind.STANDING_ORDERS, body, own))
            self.accept(*orders)
            if factor:
                self.accept(self.match(good=good))
                self.pass_barrier()

    def correct(self, day=DAY, **net_wh):
        self.net_wh[day] = self.net_wh[day] | net_wh
        self.import_file(net_wh, day=day)
        self.bill_days()

    def set_days(self, name, **days):
        self.dates[name] = days
        assert self.enrol(name, **days) == OK
        self.bill_days()

    def report_official(self, name, *slots, day=DAY):
        self.accept(self.official(f"{name}-roof", *slots, day=day, sender="gridco"))
        self.pass_barrier()

    def end(self, day):
        assert self.apply(Kind.END_DAY, EndDay(MARKET, day, 0)) == OK

    def count_held(self, name, day=DAY):
        holding = self.view.get(holding_key(name, day), Holding)
        return count_by_slot(holding.bundles if holding else [], SLOTS)

    def count_all_held(self, day=DAY):
        return [*map(sum, zip(*(self.count_held(name, day) for name in MEMBERS), strict=True))]

    def read_use(self, name, day=DAY):
        return self.value(use_key(name, day), DailyUse)

    def list_trades(self, name, day=DAY):
        record = self.view.get(slot_trades_key(name, MARKET, day), SlotTrades)
        return record.trades if record else []

    def sum_billed(self, day=""):
        """Return the amounts for certificates on the bills, or on one day's; + is received."""
        self.bill_days()
        sums = {
            name: sum(
                line.amount_nano
                for line in self.list_lines(name, PERIOD)
                if f"{day}.certificates-" in line.reference
            )
            for name in MEMBERS
        }
        assert all(self.account(name) == (self.sum_period(name), 0) for name in MEMBERS)
        return {name: amount_nano for name, amount_nano in sums.items() if amount_nano}


def find_start(day, place=0):
    return slot_start(DAYS.index(day) * SLOTS + place)


def test_a_purchase_is_refunded_at_its_own_price():
    bench = GreenBench(EXAMPLE)
    bench.trade(30, {"sun": -100, "ada": 100})
    bench.trade(10, {"sky": -100, "ben": 100})
    bench.correct(sun=[0, 0])
    assert bench.sum_billed() == {"sky": 1_000, "ben": -1_000}


def test_of_one_sellers_trades_the_latest_is_undone():
    bench = GreenBench(EXAMPLE)
    bench.trade(30, {"sun": -250, "ada": 250})
    bench.trade(10, {"sun": -250, "ben": 250})
    bench.correct(sun=[300, 0], sky=[300, 0])
    assert bench.sum_billed() == {"sun": 6_000, "ada": -6_000}


def test_a_resale_stays_as_far_as_the_first_purchase_does():
    bench = GreenBench(EXAMPLE)
    bench.trade(30, {"sun": -500, "cem": 500})
    bench.trade(10, {"cem": -100, "ben": 100})
    bench.correct(sun=[300, 0], sky=[300, 0])
    assert bench.sum_billed() == {"sun": 6_000, "cem": -5_000, "ben": -1_000}
    bench.correct(sun=[0, 0])
    assert bench.sum_billed() == {}


@pytest.mark.parametrize("days", [{"until": DAY}, {"since": "2023-12-01"}])
@pytest.mark.parametrize("name", ["ada", "sun", "cem"])
def test_a_late_change_of_membership_undoes_trades_until_it_is_moved_back(name, days):
    """Sun sells to Cem, whose meter shows nothing, and Cem to Ada, who retires them."""
    bench = GreenBench(EXAMPLE | {"ada": [-2_000, 0], "mill": [9_000, 0]})
    bench.trade(10, {"sun": -50, "cem": 50})
    bench.trade(30, {"cem": -50, "ada": 50})
    bench.accept(bench.retire("ada"))
    before = bench.sum_billed(), bench.read_use("ada").retired_wh
    assert before[0] == {"sun": 500, "cem": 1_000, "ada": -1_500}
    bench.set_days(name, **days)
    assert bench.sum_billed() == ({"sun": 500, "cem": -500} if name == "ada" else {})
    assert bench.account(name)[0] == sum(bench.read_use(name).used_wh) == 0
    bench.set_days(name)
    assert (bench.sum_billed(), bench.read_use("ada").retired_wh) == before


def test_orders_for_a_day_outside_the_membership_are_not_filled():
    bench = GreenBench(EXAMPLE)
    bench.set_days("ada", until=DAY)
    bench.trade(10, {"sun": -100, "ada": 100, "ben": 100})
    assert bench.sum_billed() == {"sun": 1_000, "ben": -1_000}


def test_the_records_of_a_member_are_bounded(monkeypatch):
    monkeypatch.setattr(trade_records, "TRADES_MAX", 2)
    bench = GreenBench(EXAMPLE)
    for price in (1, 2, 3):
        bench.trade(price, {"sun": -1, "ada": 1})
    bench.trade(10, {"sun": -1, "sky": -1, "ben": 2})
    assert bench.sum_billed() == {"sun": 3, "ada": -3, "sky": 10, "ben": -10}
    for _ in range(2):
        bench.accept(bench.transfer("sun", "cem", [1]))
        bench.pass_barrier()
    bench.refuse(bench.transfer("sun", "cem", [1]), Verdict.TRANSFERS_EXHAUSTED)


@pytest.mark.parametrize("slots", [(), (0,)])
@pytest.mark.parametrize("how", ["both slots", "first slot", "second slot", "last day"])
def test_official_energy_stays_uncertified_when_it_is_removed_and_restored(slots, how):
    bench = GreenBench({"sun": [600, 400]})
    bench.report_official("sun", *slots)
    if how == "last day":
        bench.set_days("sun", until=DAY)
        bench.set_days("sun")
    else:
        bench.correct(sun={"first slot": [0, 400], "second slot": [600, 0]}.get(how, [0, 0]))
        bench.correct(sun=[600, 400])
    assert bench.count_all_held() == [0, 400 if slots else 0]
    bench.end(DAY)
    assert not [key for key in bench.application.state.entries if key.startswith(PLANT_DAY)]


def test_sold_certificates_are_refunded_once_their_energy_is_reported_as_official():
    bench = GreenBench(EXAMPLE)
    bench.trade(10, {"sun": -500, "cem": 500})
    bench.report_official("sun")
    assert (bench.sum_billed(), bench.count_all_held()) == ({}, [600, 0])
    assert bench.device_of("sun", "sun-roof").deficit_wh == 0


def test_a_deficit_that_is_repaid_before_the_refund_is_returned_to_the_plant():
    bench = GreenBench(EXAMPLE)
    bench.trade(10, {"sun": -500, "cem": 500})
    bench.report_official("sun")
    bench.add_day({"sun": [0, 900]}, is_billed=False)
    assert bench.apply(Kind.BILL_DAY, BillDay(MARKET, DAYS[1], PERIOD, 0)) == OK
    assert bench.count_all_held(DAYS[1]) == [0, 300]
    assert (bench.sum_billed(), bench.count_all_held(DAYS[1])) == ({}, [0, 900])


@pytest.mark.parametrize("name", ["sun", "ada"])
def test_a_late_last_day_undoes_the_trades_of_a_day_that_repaid_a_deficit(name):
    bench, day = GreenBench(EXAMPLE), DAYS[1]
    bench.trade(10, {"sun": -500, "cem": 500})
    bench.bill_days()
    bench.end(DAY)
    bench.report_official("sun")
    bench.add_day({"sun": [900, 0]})
    bench.trade(20, {"sun": -300, "ada": 300}, day=day)
    bench.set_days(name, until=day)
    assert bench.sum_billed(day) == {}
    bench.set_days(name)
    assert bench.sum_billed(day) == {"sun": 6_000, "ada": -6_000}
    assert bench.count_all_held(day) == [300, 0]


def sell_large_certificates():
    """Sun completes a certificate on each of two days, and sells them on these days."""
    bench = GreenBench({"sun": [900, 600]}, LARGE)
    bench.trade(10, {"sun": -1, "ada": 1})
    bench.add_day({"sun": [700, 0], "ben": [-1_000, 0]})
    bench.trade(30, {"sun": -1, "ben": 1})
    bench.accept(bench.retire("ben", day=DAYS[1], used=[DAYS[1]]))
    bench.add_day({})
    return bench


def test_a_seller_that_had_left_refunds_the_large_certificates_of_later_days():
    bench = sell_large_certificates()
    before = bench.sum_billed()
    assert before == {"sun": 40_000, "ada": -10_000, "ben": -30_000}
    bench.set_days("sun", until=DAYS[1])
    assert bench.sum_billed() == {"sun": 10_000, "ada": -10_000}
    assert bench.summarize("ada")["premium certificates-paid"] == (1_000, -10_000)
    bench.set_days("sun", until=DAY)
    assert bench.sum_billed() == {}
    bench.set_days("sun")
    assert bench.sum_billed() == before


def test_a_deficit_of_large_certificates_is_repaid_by_output_or_else_refunded():
    bench = sell_large_certificates()
    before = bench.sum_billed()
    bench.correct(sun=[900, 0])
    assert (bench.sum_billed(), bench.device_of("sun", "sun-roof").deficit_wh) == (before, 400)
    bench.set_days("sun", until=DAYS[2])
    assert bench.sum_billed() == {"sun": 10_000, "ada": -10_000}
    bench.correct(DAYS[1], sun=[700, 400])
    assert bench.sum_billed() == before


def test_a_refund_on_a_day_that_has_ended_is_not_repeated():
    bench = GreenBench({"sun": [2_000, 0]}, LARGE)
    bench.trade(10, {"sun": -1, "ada": 1})
    bench.add_day({})
    bench.trade(30, {"sun": -1, "ben": 1})
    bench.correct(sun=[1_000, 0])
    bench.set_days("sun", until=DAYS[1])
    bench.end(DAYS[1])
    bench.add_day({})
    assert bench.sum_billed() == {"sun": 10_000, "ada": -10_000}


def test_the_records_of_large_certificates_are_bounded_by_the_day(monkeypatch):
    monkeypatch.setattr(trade_records, "TRADES_MAX", 2)
    bench = GreenBench({"sun": [2_000, 2_000]}, LARGE)
    for price in (1, 2, 3):
        bench.trade(price, {"sun": -1, "ada": 1})
    bench.add_day({})
    bench.trade(10, {"sun": -1, "ada": 1})
    assert bench.sum_billed() == {"sun": 13_000, "ada": -13_000}


def draw_readings(rng, names):
    return {
        name: [
            (-1 if name in CONSUMERS else 1) * rng.choice((0, *rng.sample(range(1, 900), 4)))
            for _ in range(SLOTS)
        ]
        for name in names
    }


def trade_randomly(bench, rng, fills):
    """Let holders sell to the others at a new price, and note what each paid or received."""
    days = list(bench.net_wh)
    day, place, price = rng.choice(days), rng.randrange(SLOTS), rng.randrange(1, 90_000)
    held = {name: bench.count_held(name, day)[place] for name in MEMBERS}
    sellers = [name for name in MEMBERS if held[name] and rng.random() < 0.7]
    orders = {name: -rng.randint(1, held[name]) for name in sellers}
    orders |= {name: rng.randint(1, 300) for name in rng.sample(MEMBERS, 3) if name not in orders}
    balances = {name: bench.account(name)[0] for name in MEMBERS}
    bench.trade(price, orders, place, day)
    for name in MEMBERS:
        if count := bench.count_held(name, day)[place] - held[name]:
            assert balances[name] - bench.account(name)[0] == count * price
            fills[name, day].append((place, days[-1], price, abs(count)))
    if sellers and rng.random() < 0.2 and (left := bench.count_held(sellers[0], day))[place]:
        receiver = rng.choice([name for name in CONSUMERS if name != sellers[0]])
        if takes_part(bench.view, MARKET, receiver, day):
            bench.accept(bench.transfer(sellers[0], receiver, left, day=day))
            bench.pass_barrier()
    bench.told(bench.retire(rng.choice(RETIRERS), day=day))


def change_randomly(bench, rng):
    """Correct readings or move a first or last day; return the function that undoes it."""
    day = rng.choice(list(bench.net_wh))
    if rng.random() < 0.5:
        before = bench.net_wh[day]
        bench.correct(day, **draw_readings(rng, rng.sample(MEMBERS, 2)))
        return lambda: bench.correct(day, **before)
    name = rng.choice(MEMBERS)
    dates = bench.dates[name]
    bench.set_days(name, **rng.choice(({"until": day}, {"since": DAYS[DAYS.index(day) + 1]})))
    return lambda: bench.set_days(name, **dates)


def check_production_day(bench, day, official, fills):
    """Check a day's certificates and trades against its readings and memberships."""
    absent = [name for name in MEMBERS if not takes_part(bench.view, MARKET, name, day)]
    output_wh = [
        sum(
            bench.net_wh[day][name][place]
            for name in PRODUCERS
            if name not in absent and (name, day) not in official
        )
        for place in range(SLOTS)
    ]
    existing, changes = Counter(), Counter()
    for name in MEMBERS:
        use, held = bench.read_use(name, day), bench.count_held(name, day)
        rows = bench.list_trades(name, day)
        sales = [(row.place, row.booked, row.price_nano, row.count) for row in rows if row.booked]
        assert sorted(sales) == sorted(fills[name, day])
        for place in range(SLOTS):
            existing[place] += held[place] + use.retired_wh[place]
            assert use.retired_wh[place] <= use.used_wh[place]
            # Going back from today's certificates, the member never sold any that it lacked.
            owned = held[place] + use.retired_wh[place]
            for row in reversed([row for row in rows if row.place == place]):
                owned += SIGNS[row.side] * row.kept
                changes[place, row.phase] += SIGNS[row.side] * row.kept
                assert 0 <= row.kept <= row.count
                assert 0 <= owned <= output_wh[place]
        if name in absent:
            assert not any([*held, *use.used_wh, *(row.kept for row in rows)])
    assert [existing[place] for place in range(SLOTS)] == output_wh
    assert not any(changes.values())


def check_days(bench, official, fills):
    """Check all days and their bills; return the count that was undone on a later day's bill."""
    bench.bill_days()
    expected, undone = {day: Counter() for day in bench.net_wh}, 0
    for day in bench.net_wh:
        check_production_day(bench, day, official, fills)
        for name in MEMBERS:
            for row in (row for row in bench.list_trades(name, day) if row.booked):
                expected[row.booked][name] += SIGNS[row.side] * row.kept * row.price_nano
                undone += row.count - row.kept if row.booked != day else 0
    for day, sums in expected.items():
        assert sums.total() == 0
        assert Counter(bench.sum_billed(day)) == sums
    return undone


@seeds(2, 6)
def test_nobody_pays_or_is_paid_for_withdrawn_certificates_or_days_outside_a_membership(seed):
    rng, official, undone = Random(seed), set(), 0
    bench, fills = GreenBench(draw_readings(rng, MEMBERS)), defaultdict(list)
    for step in range(6):
        if step in (1, 3):
            bench.add_day(draw_readings(rng, MEMBERS))
        for _ in range(3):
            trade_randomly(bench, rng, fills)
        day = rng.choice(list(bench.net_wh))
        if (
            step == 2
            and any(bench.net_wh[day]["sky"])
            and takes_part(bench.view, MARKET, "sky", day)
        ):
            bench.report_official("sky", day=day)
            official.add(("sky", day))
        undo = change_randomly(bench, rng)
        undone += check_days(bench, official, fills)
        if rng.random() < 0.5:
            undo()
    # A change of output makes the ledger repeat all trades, so the next change starts from there.
    bench.set_days("sun")
    for day in bench.net_wh:
        bench.correct(day, sun=[901, 901])
    before = [bench.sum_billed(day) for day in bench.net_wh]
    undo = change_randomly(bench, rng)
    check_days(bench, official, fills)
    undo()
    assert [bench.sum_billed(day) for day in bench.net_wh] == before
    assert undone, "the changes affect trades"
