"""Corrections by pair together with upgrades, moves, closures, views and certificates."""

from collections import defaultdict
from itertools import product

from msgspec.structs import replace
from tests.properties.test_certificate_refunds import GreenBench
from tests.properties.test_paired_corrections import (
    correct,
    list_traded,
    settle,
    sign,
    sum_energy_nano,
)
from tests.support import real_market
from tests.support.bargain_harness import bid_of, bids_of, certify_real
from tests.support.bilateral_harness import deal, set_limits, terms_of
from tests.support.ledger_harness import DAY, LENGTH_S, MARKET, OPERATOR, Bench
from tests.support.real_market import NEXT_PERIOD, RealBench, slot_start
from tests.unit.ledger.days.test_penalties import BILATERAL, MICROGRID
from tests.unit.ledger.succession.test_handlers import root_of, sign_import

from gridpact.community.views.energy.day_source import DaySource, read_memberships
from gridpact.community.views.energy.day_table import DayTable
from gridpact.community.views.energy.traded_days import _divide_records
from gridpact.core.model import Phase, Side, Verdict
from gridpact.core.model.preferences import Preference
from gridpact.ledger.accounts.erasures import NameErasure
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.days.pairs import paired_key
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.days.types import EndDay
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.genesis import Succession
from gridpact.ledger.rules.preferences import StatePreference
from gridpact.ledger.rules.transactions import CloseAccount, Kind, RaiseRules
from gridpact.ledger.succession.carry_over import select_entries
from gridpact.ledger.succession.types import NOTHING, CarriedEntry, Freeze
from gridpact.markets.bilateral.rules import Split
from gridpact.operations.view import StateView

OK = Verdict.ACCEPTED
CONTRACTS = [("sun", "ada", 150_000, [800, 800]), ("pia", "ben", 175_000, [600, 600])]
READINGS = {"sun": [800] * 2, "ada": [-800] * 2, "pia": [600] * 2, "ben": [-600] * 2}


class OpenBench(RealBench):
    """A market in which Pia trades without a membership."""

    def enrol(self, name, **days):
        return None if name == "pia" else super().enrol(name, **days)


class ContractBench(GreenBench):
    """Ada and Ben each buy 100 Wh per slot from the mill and from Sun's certified roof."""

    def add_day(self, net_wh):
        self.accept(set_limits(self, "sun"), set_limits(self, "mill"))
        self.pass_barrier()
        for number, pair in enumerate(product(("mill", "sun"), ("ben", "ada"))):
            terms = terms_of(*pair, 100, 100, price=150_000, number=number)
            self.accept(deal(self, pair[0], terms, submitted_ms=number))
        super().add_day(net_wh)


def order_with_outsider():
    """Pia and Sun sell to Ada and Ben in a slot whose pairs are kept."""
    bench = OpenBench("ada", "ben", "pia", "sun")
    bench.apply(Kind.PREFERENCE, StatePreference("ada", 0), Preference("street", 0, 1))
    bench.accept(
        bench.order("pia", Side.OFFER, 100_000, 500),
        bench.order("sun", Side.OFFER, 120_000, 1_500),
        bench.order("ada", Side.BID, 250_000, 1_000),
        bench.order("ben", Side.BID, 200_000, 1_000),
    )
    return bench


def close(bench, name):
    return bench.apply(Kind.CLOSE_ACCOUNT, CloseAccount(name, 0))


def test_after_an_upgrade_only_the_slots_that_were_final_are_corrected_pro_rata():
    bench = sign(Split.FIRST, CONTRACTS, rules=6)
    bench.deliver(READINGS, last=Phase.SETTLED)
    bench.move(Phase.FINAL)
    assert bench.apply(Kind.RAISE_RULES, RaiseRules(7, 0)) == OK
    bench.move(Phase.FINAL, first_s=slot_start(1))
    assert bench.bill_day() == OK
    original = list_traded(bench)
    correct(bench, READINGS, absent={"pia"})
    # In the first slot, Ben keeps 600 / 1,400 of Sun's 800 Wh.
    assert list_traded(bench)["ben", "purchase traded"] == (343, -343 * 175_000)
    assert bench.system("fund") == -sum_energy_nano(bench) == 343 * 25_000
    correct(bench, READINGS)
    assert (list_traded(bench), bench.system("fund")) == (original, 0)


def test_a_successor_with_another_market_still_corrects_by_pair(monkeypatch):
    lines = defaultdict(list)

    def execute(bench, *arguments):
        result = Bench._execute(bench, *arguments)
        for document in result.documents:
            lines[document.series].append((document.salt, document.data))
        return result

    monkeypatch.setattr(RealBench, "_execute", execute)
    bench = settle(sign(Split.FIRST, CONTRACTS), READINGS)
    state = dict(bench.application.state.entries)
    keys = select_entries(bench.genesis, state, LEAVES, keeps_market=False).carried
    entries = [CarriedEntry(key, state[key].salt, state[key].encoded, lines[key]) for key in keys]
    bench.accept(bench.write(OPERATOR, Kind.FREEZE, Freeze(0, NOTHING)))
    link, markets = Succession(NOTHING, root_of(entries), 0), [book_market(MARKET, LENGTH_S)]
    Bench.__init__(bench, replace(bench.genesis, succession=link, markets=markets))
    bench.accept(*(sign_import(bench, entry, entries[n + 1 :]) for n, entry in enumerate(entries)))
    correct(bench, READINGS, absent={"pia"})
    assert list_traded(bench) == {
        ("ada", "purchase traded"): (1_600, -1_600 * 150_000),
        ("sun", "sale traded"): (1_600, 1_600 * 150_000),
    }


def test_erasing_a_counterparty_that_delivered_nothing_changes_no_correction():
    kept, erased = benches = order_with_outsider(), order_with_outsider()
    for bench in benches:
        bench.deliver({"sun": [1_500], "ada": [-1_000], "ben": [-1_000]})
    assert erased.entry(paired_key("pia", MARKET, DAY)) is not None
    assert close(erased, "pia") == OK
    erased.accept(erased.write(OPERATOR, Kind.REQUEST_ERASURE, NameErasure("pia")))
    assert erased.entry(paired_key("pia", MARKET, DAY)) is None
    for bench in benches:
        bench.import_file({"ada": [-400]})
        assert bench.bill_day() == OK
    assert list_traded(erased) == list_traded(kept) != {}
    assert erased.apply(Kind.END_DAY, EndDay(MARKET, DAY, 0)) == OK


def test_an_idle_bidder_keeps_its_account_while_its_share_of_the_gain_can_change():
    bids = bids_of() | {"pia": bid_of([0], [0], [0])}
    bench = OpenBench(*bids, market=replace(MICROGRID, scores=None, deviations=None))
    bench.accept(*(bench.microgrid(name, bid) for name, bid in bids.items()))
    bench.advance(Phase.CLOSED)
    bench.accept(bench.clearing(certify_real(bids)))
    bench.deliver({"sun": [4_000], "ann": [-3_000], "bob": [-1_000]})
    assert close(bench, "pia") == Verdict.ACCOUNT_IN_USE
    assert bench.bill_day() == OK
    assert bench.apply(Kind.END_DAY, EndDay(MARKET, DAY, 0)) == OK
    assert close(bench, "pia") == OK


def test_views_show_a_corrected_trade_with_an_outsider_as_it_will_be_billed():
    bench = order_with_outsider()
    settle(bench, {"pia": [500], "sun": [1_500], "ada": [-1_000], "ben": [-1_000]})
    original = list_traded(bench)
    bench.import_file({"ada": [-400]})
    view = StateView(bench.genesis, bench.application.state)
    source = DaySource(view, DAY, None, read_memberships(view), [slot_start(0)], {}, {})
    prices = bench.value(day_prices_key(MARKET, DAY), DayPrices)
    shown = _divide_records(source, prices, DayTable([], {}))
    assert bench.bill_day(NEXT_PERIOD) == OK
    assert shown == {name: bench.member_day(name).lines for name in bench.members}
    assert list_traded(bench)["pia", "sale traded"] != original["pia", "sale traded"]


def test_certificates_follow_a_reduced_contract_and_return_with_it(monkeypatch):
    market = replace(BILATERAL, rules=replace(BILATERAL.rules, split=Split.PRO_RATA))
    monkeypatch.setattr(real_market, "book_market", lambda *_: market)
    bench = ContractBench(
        {"sun": [200] * 2, "mill": [200] * 2, "ada": [-200] * 2, "ben": [-200] * 2}
    )
    # Both of Ben's contracts shrink alike. The totals alone would favour the earlier one.
    for ben_wh, held in ((130, [35, 100, 65]), (200, [0, 100, 100])):
        bench.correct(ben=[-ben_wh, -200])
        assert [bench.count_held(name)[0] for name in ("sun", "ada", "ben")] == held
