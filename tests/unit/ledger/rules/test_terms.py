"""Market terms: their changes, their validation and their place in a genesis file."""

import pytest
from msgspec.structs import replace
from tests.support.ledger_harness import LENGTH_S, MARKET, OPERATOR, SLOT, Bench
from tests.support.timetables import TERMS, TIMETABLE, TimedBench, with_terms
from tests.unit.ledger.rules.test_timetable import END_S, MARKETS

from gridpact.core.errors import InputError
from gridpact.core.model import Phase, Verdict
from gridpact.ledger.app import genesis_files as files
from gridpact.ledger.app.markets import MECHANISMS
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.genesis import Rehearsal
from gridpact.ledger.rules.terms import get_terms, get_terms_on
from gridpact.ledger.rules.terms_changes import (
    SetTerms,
    build_default_timetable,
    list_terms_problems,
)
from gridpact.ledger.rules.timetable import find_next_tariff
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.node.engine.clock import compute_market_time_s

LATER = replace(
    TERMS, first_day="2023-11-15", start_s=END_S, timetable=replace(TIMETABLE, gate_s=300)
)


def set_terms(bench, terms):
    return bench.write(OPERATOR, Kind.MARKET_TERMS, SetTerms(terms, 0))


def test_new_terms_apply_from_their_first_day():
    bench = TimedBench()
    bench.price_day()
    bench.accept(set_terms(bench, replace(LATER, correction_days=1)), set_terms(bench, LATER))
    bench.price_day(LATER.first_day)
    times_s = (0, END_S - 1, END_S)
    assert [get_terms(bench.view, MARKET, time_s) for time_s in times_s] == [TERMS, TERMS, LATER]
    assert get_terms_on(bench.view, MARKET, "2023-11-14") == TERMS
    assert get_terms_on(bench.view, MARKET, "2024-01-01") == LATER
    assert bench.plan(SLOT).compute_gate_s(SLOT) == SLOT - 600
    assert bench.plan(END_S).compute_gate_s(END_S) == END_S - 300


@pytest.mark.parametrize(
    ("terms", "verdict"),
    [
        (replace(LATER, market="other"), Verdict.UNKNOWN_MARKET),
        (replace(LATER, first_day="2023-11-31"), Verdict.TERMS_WRONG),
        (replace(LATER, timetable=None), Verdict.TERMS_WRONG),
        (replace(LATER, timetable=replace(TIMETABLE, gate_s=0)), Verdict.TERMS_WRONG),
        (replace(LATER, first_day="2023-11-13"), Verdict.TERMS_WRONG),
        (replace(LATER, start_s=END_S - 1), Verdict.TERMS_TOO_LATE),
        (TERMS, Verdict.TERMS_TOO_LATE),
    ],
)
def test_unsuitable_terms_change_nothing(terms, verdict):
    bench = TimedBench()
    bench.price_day()
    bench.refuse(set_terms(bench, terms), verdict)


def test_market_gets_its_first_terms_only_before_its_first_tariff():
    bench = Bench()
    bench.accept(set_terms(bench, TERMS), bench.write(OPERATOR, Kind.BARRIER, Barrier(1)))
    assert find_next_tariff(bench.application.state.draft(1), MARKET) == (SLOT, SLOT - 7_200)
    bench = Bench()
    bench.open()
    bench.refuse(set_terms(bench, LATER), Verdict.TERMS_TOO_LATE)


def test_terms_without_a_timetable_leave_phases_to_the_operator():
    bench = Bench(with_terms(Bench().genesis, replace(TERMS, timetable=None)))
    bench.open()
    bench.walk(Phase.FINAL)
    assert bench.slot().phase == Phase.FINAL


@pytest.mark.parametrize("length_s", [60, 300, 900, 3_600, 7_200])
@pytest.mark.parametrize("name", MARKETS)
def test_default_timetable_suits_every_market(name, length_s):
    market = replace(MARKETS[name], slot_length_s=length_s)
    terms = replace(TERMS, timetable=build_default_timetable(market, MECHANISMS[name]))
    assert list_terms_problems(terms, market, MECHANISMS[name]) == []


@pytest.mark.parametrize(
    ("market", "changes", "words"),
    [
        (MARKETS["auction"], {"open_s": 600}, "open_s is 600"),
        (MARKETS["auction"], {"gate_s": 120}, "every slot would lapse"),
        (MARKETS["auction"], {"clearing_s": 451}, "half a slot, 450"),
        (MARKETS["requests"], {"clearing_s": 0}, "requests needs time after the gate"),
        (MARKETS["blocks"], {}, "blocks clears whole days"),
        (book_market(MARKET, LENGTH_S, sealed_deposit_nano=1), {}, "sealed orders"),
    ],
)
def test_genesis_file_with_an_unsuitable_timetable_is_rejected(market, changes, words):
    terms = replace(TERMS, timetable=replace(TIMETABLE, **changes))
    genesis = with_terms(replace(Bench().genesis, markets=[market]), terms)
    with pytest.raises(InputError, match=words):
        files.genesis_from_json(files.genesis_to_json(genesis), "genesis.json")


def test_genesis_5_keeps_terms_and_rehearsal_clock():
    genesis = replace(TimedBench().genesis, rehearsal=Rehearsal(SLOT, 5, 60))
    assert files.genesis_from_json(files.genesis_to_json(genesis), "genesis.json") == genesis
    assert files.genesis_from_bytes(files.genesis_to_bytes(genesis)) == genesis
    for wrong in (replace(genesis, app_version=5), replace(genesis, terms=[TERMS, TERMS])):
        with pytest.raises(InputError, match=r"app_version is 5|terms twice"):
            files.genesis_from_json(files.genesis_to_json(wrong), "genesis.json")


@pytest.mark.parametrize(
    ("rehearsal", "last_header_s", "time_s"),
    [
        (None, 0, 1_000),
        (None, 4_600, 4_600),
        (Rehearsal(50_000, 990, 60), 0, 50_630),
        (Rehearsal(50_000, 2_000, 60), 0, 50_000),
        (Rehearsal(50_000, 990, 0), 0, 50_000),
        (Rehearsal(50_000, 990, 0), 70_000, 70_000),
    ],
)
def test_market_time(rehearsal, last_header_s, time_s):
    genesis = with_terms(Bench().genesis, rehearsal=rehearsal)
    assert compute_market_time_s(genesis, 1_000.5, last_header_s) == time_s
