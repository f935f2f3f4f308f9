"""Price windows: their clock, and the tariffs that the ledger derives from the terms."""

from datetime import date, datetime
from zoneinfo import ZoneInfo

import pytest
from msgspec.structs import replace
from tests.support.ledger_harness import MARKET, OPERATOR, PRICES, SLOT, Bench, decided_by
from tests.support.lifecycle_cases import apply
from tests.support.timetables import TERMS, TimedBench, with_terms

from gridpact.community.tariffs.window_notation import parse_time_of_day
from gridpact.core.errors import InputError
from gridpact.core.model import SlotTariff, Verdict
from gridpact.core.units import INT64_MAX
from gridpact.ledger.app import genesis_files as files
from gridpact.ledger.app.decoder import read_envelope
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.orderbook.rules import Settlement, book_market
from gridpact.ledger.rules.keys import tariff_key
from gridpact.ledger.rules.terms import EXTENSION_SINCE
from gridpact.ledger.rules.terms_changes import SetTerms
from gridpact.ledger.rules.transactions import Kind, SetDayTariff
from gridpact.node import SimulatedKeys
from gridpact.operations.local_clock import build_clock

FIRST = date(2027, 1, 1)


def parse(text, zone="Europe/Berlin"):
    return parse_time_of_day(text, zone, FIRST, 200)


def with_window(**changes):
    """Return terms in which the second and third slots are dear."""
    start_s = SLOT % 86_400 + 900
    time_of_day = parse("00:00-01:00 retail=42", "UTC")
    window = replace(time_of_day.windows[0], start_s=start_s, end_s=start_s + 1_800)
    return TERMS.extend(time_of_day=replace(time_of_day, windows=(replace(window, **changes),)))


@pytest.mark.parametrize(
    "name",
    ["Europe/Vienna", "America/New_York", "Australia/Lord_Howe", "America/Santiago", "Asia/Tokyo"],
)
def test_the_clock_agrees_with_the_time_zone_far_beyond_the_years_that_it_was_built_from(name):
    clock, zone = build_clock(name, FIRST), ZoneInfo(name)
    start_s = int(datetime(2027, 1, 1, tzinfo=zone).timestamp())
    # A change that is a week off would show at this step.
    for time_s in range(start_s, start_s + 60 * 365 * 86_400, 5 * 86_400 + 3_600):
        offset = datetime.fromtimestamp(time_s, zone).utcoffset()
        assert clock.compute_offset_s(time_s) == offset.total_seconds()


def test_a_zone_without_a_yearly_rule_gets_no_clock():
    with pytest.raises(ValueError, match="Casablanca"):
        build_clock("Africa/Casablanca", date(2020, 1, 1))


@pytest.mark.parametrize(
    ("local", "cents"),
    [
        ("2027-01-04 16:45", 30),
        ("2027-01-04 17:00", 42),
        ("2027-01-04 20:45", 42),
        ("2027-01-04 21:00", 20),
        ("2027-01-03 17:00", 30),  # a Sunday
        ("2027-04-05 17:00", 30),
        ("2027-10-04 17:00", 42),
        ("2027-01-03 20:00", 20),
        ("2027-07-01 05:45", 20),
        ("2027-07-01 06:00", 30),
    ],
)
def test_the_first_window_that_includes_a_slot_applies(local, cents):
    terms = TERMS.extend(
        time_of_day=parse("17:00-21:00 mon-fri oct-mar retail=42; 20:00-06:00 retail=20")
    )
    start = datetime.fromisoformat(local).replace(tzinfo=ZoneInfo("Europe/Berlin"))
    expected = replace(TERMS.build_tariff("day"), retail_micro_per_kwh=cents * 10_000)
    assert terms.build_slot_tariff("day", int(start.timestamp())) == expected


def test_any_time_that_a_transaction_can_name_has_a_price():
    assert parse("00:00-24:00 retail=42").find_window(INT64_MAX) is not None


def test_validators_price_a_day_only_with_the_agreed_windows():
    terms, keys = with_window(), SimulatedKeys(7)
    bench = Bench(with_terms(decided_by("abcd", keys), terms), keys)
    bench.block(time_s=SLOT)
    standing, dear = terms.list_tariffs()

    def send(start_s, slots, tariff):
        body = SetDayTariff(MARKET, start_s, slots, 900, tariff, 0)
        return apply(bench, bench.write(PRICES, Kind.DAY_TARIFF, body))

    assert send(SLOT, 4, dear) == Verdict.PROPOSAL_REQUIRED
    assert send(SLOT, 4, standing) == Verdict.ACCEPTED
    assert send(SLOT, 1, dear) == Verdict.PROPOSAL_REQUIRED
    assert send(SLOT + 900, 1, standing) == Verdict.ACCEPTED  # It cannot remove the window.
    stored = [bench.value(tariff_key(MARKET, SLOT + 900 * n), SlotTariff) for n in range(4)]
    assert stored == [standing, dear, dear, standing]


@pytest.mark.parametrize("changes", [{"retail_micro_per_kwh": 100_000}, {"end_s": 60}])
def test_a_window_without_room_or_within_a_slot_is_rejected(changes):
    bench = TimedBench(book_market(MARKET, 900, settlement=Settlement.FIRM))
    body = SetTerms(with_window(**changes), 0)
    bench.refuse(bench.write(OPERATOR, Kind.MARKET_TERMS, body), Verdict.TERMS_WRONG)


@pytest.mark.parametrize(
    "terms",
    [TERMS.extend(binds_own_prices=1), TERMS.extend(time_of_day=parse("17:00-21:00 retail=42"))],
)
def test_only_rules_10_take_the_new_terms(terms):
    bench = TimedBench()
    raw = bench.write(OPERATOR, Kind.MARKET_TERMS, SetTerms(terms, 0))[0]
    rules = rules_of(bench.genesis)
    assert read_envelope(raw, rules, EXTENSION_SINCE - 1, bytes(32)) == Verdict.MALFORMED_BODY
    assert read_envelope(raw, rules, EXTENSION_SINCE, bytes(32)).body.terms == terms
    assert terms.remove_extension() == TERMS

    genesis = with_terms(bench.genesis, terms)
    assert files.genesis_from_json(files.genesis_to_json(genesis), "genesis.json") == genesis
    earlier = replace(genesis, app_version=EXTENSION_SINCE - 1)
    with pytest.raises(InputError, match="version 10"):
        files.genesis_from_json(files.genesis_to_json(earlier), "genesis.json")
