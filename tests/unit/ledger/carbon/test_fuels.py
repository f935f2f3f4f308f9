"""Fuels and signed intensities on a chain without terms, with figures to check by hand."""

import pytest
from msgspec.structs import replace
from tests.support import carbon_harness
from tests.support.carbon_harness import NEXT, lines_of, part, settle, statement, sums
from tests.support.certificate_harness import CertificateBench
from tests.support.fuel_cases import GAS, SERIES
from tests.support.ledger_harness import DAY, LENGTH_S, MARKET, OPERATOR, SLOT, Bench
from tests.support.lifecycle_cases import apply, pass_barrier

from gridpact.core.model import AccountMode, CarbonRules, Verdict
from gridpact.core.model.preferences import NO_PREFERENCE
from gridpact.ledger.app.transaction_types import LEAVES, rules_of
from gridpact.ledger.carbon.days import CarbonDay, carbon_day_key
from gridpact.ledger.carbon.fuels import SetFuel
from gridpact.ledger.carbon.intensities import SetIntensities, intensities_key
from gridpact.ledger.certificates.imports import Periods, official_energy
from gridpact.ledger.certificates.keys import zone_day_key
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.fuel_history import Fuel, fuel_key, get_fuel, list_fuels
from gridpact.ledger.rules.preferences import StatePreference, standings
from gridpact.ledger.rules.transactions import CloseAccount, Kind
from gridpact.ledger.succession.carry_over import select_entries

OK = Verdict.ACCEPTED
TOMORROW = "2023-11-15"


def sign_fuel(bench, member="bob", fuel=GAS):
    return bench.write(OPERATOR, Kind.FUEL, SetFuel(member, 0), fuel)


def sign_series(bench, *mg_per_kwh):
    body = SetIntensities(MARKET, DAY, replace(SERIES, mg_per_kwh=list(mg_per_kwh)), 0)
    return bench.write(OPERATOR, Kind.INTENSITIES, body)


def read(bench):
    return Draft(bench.application.state, 0)


def sign_allotment(bench, plant_mg_per_kwh, imports_mg_per_kwh=(400_000, 400_000)):
    """Sign the carbon of two lossless slots, in which Bob gives 600 and 50 of Ann's 1,000 Wh."""
    rules, ann, bob, slots = CarbonRules(plant_mg_per_kwh, 0), [], [], []
    for given_wh, mg_per_kwh in zip((600, 50), imports_mg_per_kwh, strict=True):
        load_ug = given_wh * plant_mg_per_kwh + (1_000 - given_wh) * mg_per_kwh
        ann.append(part(load=(1_000, load_ug)))
        bob.append(part(generated_wh=given_wh))
        parts = ann[-1], bob[-1]
        slots.append(sums(parts, 1_000 - given_wh, rules=rules, import_mg_per_kwh=mg_per_kwh))
    members = bench.member_carbon("ann", *ann), bench.member_carbon("bob", *bob)
    return [*members, bench.slot_carbon(*slots)]


def allot(bench, *factors):
    *parts, totals = sign_allotment(bench, *factors)
    bench.accept(*parts)
    (verdict,) = bench.told(totals)
    if verdict == OK:
        pass_barrier(bench)
    return carbon_harness.event_of(bench, totals) if verdict == OK else verdict


@pytest.fixture
def bench():
    bench = carbon_harness.fresh()
    settle(bench)
    return bench


def test_a_fuel_replaces_those_from_its_first_day_on(bench):
    oil, none = Fuel("2023-12-01", "oil", 700_000), Fuel("2024-01-01", "", 0)
    for fuel in (GAS, oil, none):
        assert apply(bench, sign_fuel(bench, fuel=fuel)) == OK
    days = "2023-11-13", DAY, "2023-11-30", "2023-12-01", "2024-01-01"
    assert [get_fuel(read(bench), "bob", day) for day in days] == [None, GAS, GAS, oil, None]
    assert apply(bench, sign_fuel(bench, fuel=replace(GAS, first_day=TOMORROW))) == OK
    assert list_fuels(read(bench), "bob") == [GAS]
    assert apply(bench, sign_fuel(bench, fuel=Fuel(DAY, "", 0))) == OK
    assert bench.entry(fuel_key("bob")) is None
    assert apply(bench, sign_fuel(bench, "nobody")) == Verdict.UNKNOWN_PARTY


def test_earlier_rules_know_neither_kind_and_keep_no_record():
    bench = Bench(carbon_harness.fresh().genesis, rules=9)
    settle(bench)
    assert allot(bench, 40_000) == OK
    assert bench.entry(carbon_day_key(MARKET, DAY)) is None
    for envelope, _ in (sign_fuel(bench), sign_series(bench, 1)):
        assert bench.application.readable(envelope) == Verdict.UNKNOWN_KIND


def test_consumers_bear_the_fuel_in_both_views(bench):
    assert apply(bench, sign_fuel(bench)) == OK
    assert allot(bench, 40_000) == Verdict.CARBON_UNBALANCED
    assert allot(bench, 490_000) == OK
    first, second = lines_of(bench, "ann")
    assert (first.bought_ug, first.supplied_ug) == (600 * 490_000, 400 * 500_000)
    assert (second.bought_ug, second.supplied_ug) == (0, 1_000 * 500_000)
    assert statement(bench, "ann").load_ug == 650 * 490_000 + 1_350 * 400_000
    assert statement(bench, "bob").load_ug == 0
    mixes = [(SLOT, 494_000), (NEXT, 499_500)]
    record = bench.value(carbon_day_key(MARKET, DAY), CarbonDay)
    assert record == CarbonDay(500_000, 500_000, "", 2, 2, mixes)


def test_the_latest_series_binds_the_allocation_and_its_gaps_use_the_grids_factor(bench):
    for values in ((72_000, 72_000), (800_000, None)):
        assert apply(bench, sign_series(bench, *values)) == OK
    for stated in ((72_000, 72_000), (800_000, 400_000)):
        assert allot(bench, 40_000, stated) == Verdict.CARBON_UNBALANCED
    assert allot(bench, 40_000, (800_000, 500_000)) == OK
    assert statement(bench, "ann").supplied_ug == 1_400 * 500_000
    record = bench.value(carbon_day_key(MARKET, DAY), CarbonDay)
    assert record == CarbonDay(500_000, 800_000, "am-anger", 2, 1, [])


def test_a_series_covers_only_its_own_slots():
    starts = SLOT - 1, SLOT, SLOT + LENGTH_S, SLOT + 2 * LENGTH_S
    assert list(map(SERIES.get_mg_per_kwh, starts)) == [None, 72_000, None, None]


def test_a_market_without_carbon_takes_no_series():
    bench = carbon_harness.fresh(None)
    bench.refuse(sign_series(bench, 1), Verdict.CARBON_UNRULED)


def test_an_allocation_wins_against_changes_at_its_barrier(bench):
    changes = sign_fuel(bench), sign_series(bench, 1, 1)
    bench.accept(*changes, *sign_allotment(bench, 40_000))
    pass_barrier(bench)
    verdicts = [carbon_harness.event_of(bench, change) for change in changes]
    assert verdicts == [Verdict.CARBON_DAY_CLOSED] * 2
    assert statement(bench, "ann").bought_ug == 600 * 40_000
    assert bench.entry(fuel_key("bob")) is bench.entry(intensities_key(MARKET, DAY)) is None
    earlier, later = (replace(GAS, first_day=day) for day in ("2023-01-01", TOMORROW))
    assert apply(bench, sign_fuel(bench, fuel=earlier)) == Verdict.CARBON_DAY_CLOSED
    assert apply(bench, sign_fuel(bench, fuel=later)) == OK


def test_a_fuel_moves_to_any_market_and_leaves_with_its_account():
    bench = carbon_harness.fresh()
    bench.join("bob", mode=AccountMode.POSTPAID)
    assert apply(bench, sign_fuel(bench)) == apply(bench, sign_series(bench, 1)) == OK
    entries = bench.application.state.entries
    carried = select_entries(bench.genesis, entries, LEAVES, keeps_market=False).carried
    assert {fuel_key("bob"), intensities_key(MARKET, DAY)} <= set(carried)
    assert apply(bench, bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount("bob", 0))) == OK
    assert bench.entry(fuel_key("bob")) is None


def test_a_registered_solar_plant_with_a_fuel_earns_no_certificates():
    bench = CertificateBench()
    bench.trade_day(sun=[500], ann=[-500])
    assert apply(bench, sign_fuel(bench, "sun")) == OK
    bench.end_day()
    assert apply(bench, sign_fuel(bench, "sun", Fuel(DAY, "", 0))) == Verdict.CARBON_DAY_CLOSED
    assert apply(bench, bench.correct("sun", 0, 700)) == OK
    for request in (bench.issue(700), bench.issue(700, "roof")):
        bench.refuse(request, Verdict.ALREADY_CERTIFIED)
    bench.refuse(bench.official("roof"), Verdict.UNKNOWN_DEVICE)
    registry = {"roof": Periods([(SLOT, NEXT)])}
    assert not official_energy(rules_of(bench.genesis), read(bench), registry).reports
    assert bench.entry(zone_day_key("valley", DAY)) is None

    assert apply(bench, sign_fuel(bench, "sun", Fuel(TOMORROW, "", 0))) == OK
    bench.trade_day(TOMORROW, first_s=NEXT, sun=[300])
    bench.end_day(first_s=NEXT)
    assert apply(bench, bench.issue(300, day=TOMORROW)) == OK
    assert bench.held("sun", TOMORROW) == [300]


def test_a_plant_with_a_fuel_is_no_green_seller():
    bench, green = CertificateBench(), replace(NO_PREFERENCE, green=1)
    assert apply(bench, bench.write("ann", Kind.PREFERENCE, StatePreference("ann", 0), green)) == OK
    assert apply(bench, sign_fuel(bench, "sun", replace(GAS, first_day=TOMORROW))) == OK
    sellers = (standings(read(bench), ["sun"], day)["sun"] for day in (DAY, TOMORROW))
    assert [seller.is_green for seller in sellers] == [True, False]
