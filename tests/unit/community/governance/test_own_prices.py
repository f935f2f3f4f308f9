"""An office on validators corrects a member's own price or tariff on settled days."""

import json
from datetime import date

import pytest
from tests.support.community_folder import day_file, join, take
from tests.support.sepa_office import HEADER, ROWS, close_month
from tests.support.sharing_consortium import found_sharing
from tests.support.trading_community import run
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact.community.actions.settings.settings_file import edit_settings
from gridpact.community.facts.timeline import get_timeline
from gridpact.community.members.directory import read_people
from gridpact.community.office import MARKET, SETTINGS
from gridpact.core.errors import InputError
from gridpact.ledger.days.types import MemberDay, member_day_key

START, JUNE, JULY = date(2026, 1, 1), date(2026, 6, 30), date(2026, 7, 1)


def build_table(price, tariff=""):
    ada, sun, ben = ROWS
    rows = f"{HEADER};Preis ct/kWh;Tarif", f"{ada};{price};", f"{sun};;", f"{ben};;{tariff}"
    return "\n".join(rows)


@pytest.fixture
def partners(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    partners = found_sharing(tmp_path, witness="", table=build_table(15))
    run("community", "import", partners.office, day_file(tmp_path, JUNE, ben=True))
    return partners


def configure(partners, changes):
    path = partners.office / SETTINGS
    path.write_text(edit_settings(path.read_text("utf-8"), changes), "utf-8")


def read_cents(partners, member, day=JUNE):
    (line,) = partners.open().value(member_day_key(member, MARKET, str(day)), MemberDay).lines
    return line.price_sum_micro_per_kwh / 20_000


def list_approvals(partners, *options):
    return run("validator", "approval", "list", partners.third, *options)


def test_a_past_own_price_waits_for_its_approval_and_then_bills_the_difference(partners, tmp_path):
    close_month(partners.open(), 6)
    people = read_people(partners.office)
    for _ in range(2):
        with pytest.raises(InputError) as caught:
            join(partners.open(), build_table(20))
        assert {problem.code for problem in caught.value.problems} == {"approval_waiting"}
    assert (read_people(partners.office), read_cents(partners, "m1")) == (people, 15)
    (request,) = json.loads(list_approvals(partners, "--json"))["requests"]
    assert (request["id"], request["purpose"]) == ("m1-1", "own_price")
    assert [*request["prices"][0].values()][1:] == [str(JUNE), str(JULY), 150_000, 200_000]
    assert "20 ct/kWh" in list_approvals(partners)
    with clicking(partners.office) as client:
        assert "20 ct/kWh" in words_of(client.get("/network/approvals"))
    # Work goes on at the old price, and neither a new day nor a close spoils the request.
    take(partners.open(), day_file(tmp_path, JULY, ben=True))
    close_month(partners.open(), 7)
    run("validator", "approval", "approve", partners.third, "m1-1")
    join(partners.open(), build_table(20))
    assert [read_cents(partners, "m1", day) for day in (JUNE, JULY)] == [20, 20]
    assert json.loads(run("ledger", "audit", partners.third / "ledger", "--json"))["ok"]


def test_a_tariff_of_an_invoiced_period_is_corrected_after_an_approval(partners):
    configure(partners, {("tariffs", "social"): {START: 8}})
    with pytest.raises(InputError):
        join(partners.open(), build_table(15, "social"))
    run("validator", "approval", "approve", partners.third, "m3-1")
    join(partners.open(), build_table(15, "social"))
    close_month(partners.open(), 6)
    configure(partners, {("tariffs", "social"): {START: 9}})
    correct = "community", "correct", partners.office, "2026-06", "tariff:social"
    assert call(*correct).code == 2
    assert read_cents(partners, "m3") == 8
    run("validator", "approval", "approve", partners.third, "m3-2")
    run(*correct)
    assert read_cents(partners, "m3") == 9


def test_a_notice_tells_the_present_own_price_and_its_amount(partners):
    (line,) = partners.open().value(member_day_key("m1", MARKET, str(JUNE)), MemberDay).lines
    assert f"{-line.amount_nano / 10**9:.2f}" in list_approvals(partners)
    with pytest.raises(InputError):
        join(partners.open(), build_table(""))
    run("validator", "approval", "approve", partners.third, "m1-1")
    join(partners.open(), build_table(""))
    assert f"{-line.amount_nano / 10**9:.2f}" not in list_approvals(partners)
    notices = json.loads(list_approvals(partners, "--json"))["notices"]
    assert [item["kind"] for item in notices] == ["first_prices", "own_price"]


def test_undoing_a_price_that_was_never_agreed_asks_for_no_first_day(partners, tmp_path):
    configure(partners, {("prices", "shared"): {START: 13}})
    run("community", "import", partners.office, day_file(tmp_path, JULY, ben=True))
    configure(partners, {("prices", "shared"): 12})
    assert not get_timeline(partners.open()).undated
    configure(partners, {("prices", "shared"): 13})
    assert list(get_timeline(partners.open()).undated) == ["prices.shared"]
