"""The terms `supplier_prices` and `time_of_day` in a community's commands, forms and proposals."""

import json
from datetime import date, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from msgspec.structs import replace
from tests.support.clock import move_clock
from tests.support.community_folder import ADA, BEN, SUN, new_office
from tests.support.consortium import approve_by_partners, found_consortium
from tests.support.questions import apply_after_stop
from tests.support.trading_community import FIRST, day, found, init, run
from tests.support.trading_invoices import JANUARY, catch_up, start, write_day
from tests.support.web_forms import read_errors, submit
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact import Community
from gridpact.community.actions import founding
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.founding import Founding
from gridpact.community.actions.succession.plan import Destination, plan_successor
from gridpact.community.actions.trading.terms import ChangeTerms
from gridpact.community.office import Office
from gridpact.community.trading.terms import format_terms
from gridpact.core.model import Bill

EVENING = "17:00-21:00 mon-fri retail=42"
FORM = "/office/settings/market"


def read_terms(folder, key):
    return [format_terms(terms)[key] for terms in Office.open(folder).terms.terms]


@pytest.mark.parametrize(("changing", "hours"), [(date(2027, 3, 28), 23), (date(2026, 10, 25), 25)])
def test_both_changes_of_the_clocks_bill_the_right_windows(tmp_path, changing, hours):
    windows = "time_of_day=02:00-04:00 network_fee=10; 23:00-24:00 network_fee=1"
    folder = found(tmp_path, "auction", "--start", changing, "--term", windows).folder
    zone = ZoneInfo("Europe/Vienna")
    start_s = int(datetime.combine(changing, datetime.min.time(), zone).timestamp())
    times = [datetime.fromtimestamp(start_s + 3_600 * hour, zone) for hour in range(hours)]
    # Neighbouring hours have different energies, so a window that is an hour off changes the bill.
    energies_kwh = {at.isoformat(): 1 + 7 * at.hour % 9 for at in times}
    rows = [f"{time};{kwh},000;{kwh},000;0,000" for time, kwh in energies_kwh.items()]
    path = tmp_path / "day.csv"
    path.write_text("\n".join([f"Zeit;{ADA};{SUN};{BEN}", *rows, ""]), "utf-8")
    run("community", "advance", folder, changing + timedelta(days=1))
    run("community", "import", folder, path, "--set", "unit=kwh")
    run("community", "advance", folder, changing + timedelta(days=2))
    bill = Office.open(folder).value(f"bill/m1/{changing}", Bill)
    fees = {2: 10, 3: 10, 23: 1}
    # Supply equals demand, so each price lies midway between 8 and 32 less the hour's fee.
    half_cents = sum((40 - fees.get(at.hour, 5)) * energies_kwh[at.isoformat()] for at in times)
    assert bill.bought_wh == 1_000 * sum(energies_kwh.values())
    assert -bill.purchases_nano == half_cents * 5_000_000
    run("ledger", "audit", folder / "ledger")


def test_a_change_of_other_terms_keeps_the_windows_until_they_are_removed(tmp_path):
    folder = init(tmp_path)
    typed = "time_of_day=17:00-21:00 Mon,tue-fri retail=42,0;"
    assert f"time_of_day='{EVENING}'" in run("community", "terms", folder, typed, "--from", day(2))
    run("community", "terms", folder, "retail=30", "supplier_prices=common", "--from", day(3))
    run("community", "terms", folder, "time_of_day=none", "--from", day(4))
    terms = json.loads(run("community", "terms", folder, "--json"))["terms"]
    assert [item["time_of_day"] for item in terms] == ["none", EVENING, EVENING, "none"]
    assert [item["supplier_prices"] for item in terms] == ["own", "own", "common", "common"]
    assert not Office.open(folder).terms.terms[-1].is_extended


def test_wrong_values_change_nothing(tmp_path):
    folder = init(tmp_path, "bilateral", "--term", f"time_of_day={EVENING}")
    before = Office.open(folder).terms
    for change in (
        "supplier_prices=yes",
        "time_of_day=",
        "time_of_day=17-21 retail=42",
        "time_of_day=17:00-17:00 retail=42",
        "time_of_day=17:00-21:00",
        "time_of_day=17:00-21:00 monday retail=42",
        "time_of_day=17:00-21:00 retail=-1",
        "time_of_day=17:00-21:00 retail=42 retail=43",
        "time_of_day=17:00-21:00 retail=42 10:00-12:00 feed_in=4",
        "time_of_day=17:15-21:00 retail=42",  # The slots are hours.
        "time_of_day=17:00-21:00 retail=13",
        "time_of_day=17:00-21:00 retail=42; 18:00-20:00 feed_in=4",
        "time_of_day=17:00-21:00 retail=60 feed_in=28",  # No price suits the whole day.
        "time_of_day=" + ";".join(f"0{hour}:00-10:00 retail=42" for hour in range(9)[::-1]),
    ):
        assert call("community", "terms", folder, change).code == 2, change
    assert Office.open(folder).terms == before


def test_a_standing_price_must_leave_room_in_every_window(tmp_path):
    folder = init(tmp_path, "auction", "--term", "time_of_day=22:00-06:00 retail=15")
    assert call("community", "terms", folder, "feed_in=10").code == 2


def test_prices_of_windows_are_checked_for_typing_mistakes(tmp_path):
    office = Office.open(init(tmp_path, "auction", "--term", "time_of_day=17:00-21:00 retail=60"))

    def list_codes(text):
        plan = ChangeTerms({"time_of_day": text}, day(2)).plan(office, FIRST)
        return {finding.code for finding in plan.findings}

    assert list_codes("17:00-21:00 retail=62; 10:00-16:00 feed_in=6") == set()
    assert list_codes("17:00-21:00 retail=26") == {"large_change"}
    assert list_codes("10:00-16:00 retail=62") == {"large_change"}
    assert list_codes("10:00-16:00 feed_in=0.06") == {"large_change", "low_price"}


def test_the_form_adds_keeps_and_removes_a_window(tmp_path):
    folder = init(tmp_path)
    with clicking(folder) as client:

        def save(number, **fields):
            return submit(client, client.get(FORM), "Save", since=str(day(number)), **fields)

        assert read_errors(save(2, window1_hours="17:00-21:00")).keys() == {"window1_retail"}
        assert read_errors(save(2, window1_retail="42")).keys() == {"window1_hours"}
        assert "17:15-21:00" in words_of(save(2, window1_hours="17:15-21:00", window1_retail="42"))
        weekdays = ["mon", "tue", "wed", "thu", "fri"]
        save(2, window1_hours="17:00 - 21:00", window1_retail="42", window1_weekdays=weekdays)
        save(5)  # The form shows the window as it is stored, so this changes nothing.
        save(3, supplier_prices="common")
        save(4, window1_hours="")
    assert read_terms(folder, "time_of_day") == ["none", EVENING, EVENING, "none"]
    assert read_terms(folder, "supplier_prices") == ["own", "own", "common", "common"]


def test_validators_start_with_own_prices_and_agree_on_windows(tmp_path):
    folder = found_consortium(tmp_path)
    proposal = {"kind": "terms", "time_of_day": EVENING, "start": str(day(9))}
    with clicking(folder) as client:
        assert EVENING in words_of(client.post("/network/proposals/new", data=proposal))
    assert read_terms(folder, "time_of_day") == ["none"]
    approve_by_partners(folder, 1)
    assert read_terms(folder, "time_of_day") == ["none", EVENING]
    assert read_terms(folder, "supplier_prices") == ["own", "own"]

    terms = Office.open(folder).terms.terms[-1]
    assert "clock" not in format_terms(terms)
    moved = replace(terms.time_of_day, clock=replace(terms.time_of_day.clock, offset_s=0))
    assert "clock" in format_terms(terms.extend(time_of_day=moved))


def test_validators_with_rules_9_must_upgrade_first(tmp_path, monkeypatch):
    monkeypatch.setattr(founding, "RULES_VERSION", 9)
    folder = found_consortium(tmp_path)
    for term in ("supplier_prices=own", f"time_of_day={EVENING}"):
        assert (
            "version 10"
            in call("validator", "proposal", "new", folder, "--term", term, "--from", day(9)).err
        )
    monkeypatch.undo()
    run("validator", "proposal", "new", folder, "--rules", 10)
    approve_by_partners(folder, 1)
    assert read_terms(folder, "supplier_prices") == ["common"]


@pytest.mark.parametrize("choice", ["own", "common"])
def test_a_move_to_another_market_keeps_both_terms(tmp_path, choice):
    options = ("--term", f"supplier_prices={choice}", "--term", f"time_of_day={EVENING}")
    folder = found(tmp_path, "auction", *options).folder
    run("community", "move", folder, "--market", "uniform", "--slot-minutes", 60, "--start", day(3))
    assert read_terms(folder, "supplier_prices") == [choice]
    assert read_terms(folder, "time_of_day") == [EVENING]


@pytest.mark.parametrize(("has_partners", "binds"), [(False, True), (True, False)])
def test_a_community_that_starts_to_trade_binds_own_prices_if_its_rules_allow_it(
    tmp_path, monkeypatch, has_partners, binds
):
    office = new_office(tmp_path / "c")
    monkeypatch.setattr(Office, "has_partners", has_partners)
    monkeypatch.setattr(Office, "rules_version", 9)
    choices = Founding(mechanism="auction", first_day=date(2099, 1, 1))
    genesis, _ = plan_successor(office, Destination(choices), tmp_path)
    assert genesis.terms[0].binds_own_prices == binds


def test_a_new_price_of_energy_below_one_cent_stops_unlike_such_a_fee(tmp_path):
    folder = found(tmp_path, "auction", "--term", "feed_in=0", "--term", "network_fee=0").folder
    apply_after_stop(folder, ChangeTerms({"feed_in": "0.08"}, day(2)), "low_price")
    Community(folder).apply(ChangeTerms({"network_fee": "0.8"}, day(3)))
    assert read_terms(folder, "feed_in") == ["0", "0.08", "0.08"]


def test_a_market_that_was_founded_with_prices_in_euros_stops_its_documents(tmp_path):
    prices = ("retail=0.32", "feed_in=0.08", "network_fee=0")
    folder = start(tmp_path, "auction", *(f"--term={price}" for price in prices))
    catch_up(folder, 31)
    run("community", "import", folder, *(write_day(tmp_path, number) for number in (29, 30)))
    catch_up(folder, 33)
    move_clock(JANUARY)
    apply_after_stop(folder, ClosePeriod("2026-11"), "low_price", "retail_without_vat")
