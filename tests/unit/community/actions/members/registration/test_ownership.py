"""The community's own plant and charger, which share energy but get no documents.

Ada takes 50 kWh at 12 cents on 30 June and again on 1 July 2026, and so does the charger.
"""

import json
from datetime import date
from unittest.mock import patch

import pytest
from tests.support.clock import clock_at
from tests.support.community_folder import ADA, BEN, SUN, join, new_office, take
from tests.support.contract_market import new_market
from tests.support.ended_days import end_period
from tests.support.questions import AnsweringCommunity
from tests.support.sepa_office import ADA_IBAN, SUN_IBAN, Run, configure
from tests.support.trading_community import run
from tests.support.trading_invoices import TABLE as TRADERS
from tests.support.trading_invoices import require_explained_balances
from tests.support.witnessed_office import found_witnessed
from tests.unit.apps.web.members.conftest import submit
from tests.unit.apps.web.office_client import clicking

from gridpact import Community
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.payments.opening_balances import SetOpeningBalances
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.manual_rows import read_manual_rows
from gridpact.community.members.directory import read_people
from gridpact.community.office import LEDGER, Office
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.result import compute_result
from gridpact.community.views.questions import list_questions
from gridpact.core.errors import InputError
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.kernel.archive import archive_key
from gridpact.node import audit_ledger

JUNE, JULY, DAYS = "2026-06", "2026-07", "30.06.2026;01.07.2026"
OWN_IBAN = "AT611904300234573201"
HEADER = "Nr;Name;Zählpunkt;Richtung;von;bis;IBAN;Gemeinschaftseigen\n"
ADAS = f"1;Ada Moser;{ADA};Verbrauch;{DAYS};{ADA_IBAN};\n"
PLANT = f"2;Roof;{SUN};Erzeugung;{DAYS};;ja\n"
CHARGER = f"3;Charger;{BEN};Verbrauch;{DAYS};;x\n"
UNMARKED = f"2;Roof;{SUN};Erzeugung;{DAYS};{OWN_IBAN};\n"


@pytest.fixture(autouse=True)
def without_pdfs_in_december():
    with (
        patch("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF"),
        clock_at(date(2026, 12, 5)),
    ):
        yield


def report(office, day, kwh=50):
    rows = (f"{day} {h:02}:00;{kwh * (h == 12)};200;{50 * (h == 12)}\n" for h in range(24))
    path = office.folder.parent / "day.csv"
    path.write_text(f"Zeit;{ADA} kWh;{SUN} kWh;{BEN} kWh\n{''.join(rows)}")
    take(Office.open(office.folder), path)


def start(parent, *rows, **settings):
    office = configure(new_office(parent, HEADER + "".join(rows)), **settings)
    report(office, "2026-06-30")
    report(office, "2026-07-01")
    return office


def close(office, period, accept=()):
    """Close a period, and return the member and total of each of its documents."""
    AnsweringCommunity(office.folder).apply(ClosePeriod(period), accept=accept)
    documents = issued_documents(Office.open(office.folder))
    return [(item.member, item.document.owed_cents) for item in documents if item.period == period]


def list_balances(folder):
    entries = Office.open(folder).entries
    accounts = (entries[f"account/{person.id}"].value for person in read_people(folder))
    return [account.available_nano / NANO_PER_CENT for account in accounts]


def compute_year(office):
    return compute_result(read_records(Office.open(office.folder)), 2026)


def list_codes(office):
    return [item.finding.code for item in list_questions(Office.open(office.folder))]


def test_an_own_plant_gives_one_document_no_payout_and_the_whole_income(tmp_path):
    office = start(tmp_path, ADAS, PLANT)
    report(office, "2026-06-30", kwh=100)
    assert close(office, JUNE) == [("m1", 1200)]
    assert compute_year(office).result_cents == 1200
    sent = Run(Office.open(office.folder), 12, 7)
    assert (sent.paths, sent.codes) == ({}, [])


def test_an_own_charger_is_no_income_and_no_vat_and_pays_no_fee(tmp_path):
    seller = f"2;Sun;{SUN};Erzeugung;{DAYS};{SUN_IBAN};\n"
    office = start(tmp_path, CHARGER, ADAS, seller, vat='"standard"', fee_per_month=2)
    assert close(office, JUNE) == [("m2", 960), ("m3", 240), ("m3", 1000)]
    result = compute_year(office)
    assert (result.result_cents, result.vat_payable_cents) == (600 + 400 - 1000, 200)
    office = configure(office, fee_per_month="{2026-01-01 = 3}")
    plan = Community(office.folder).plan(CorrectPeriod(JUNE, ["fees"]))
    assert [item.member for item in plan.preview.amounts] == ["m2", "m3"]


def test_corrections_and_cancellations_leave_own_points_without_a_balance(tmp_path):
    office = start(tmp_path, ADAS, PLANT, CHARGER)
    close(office, JUNE)
    report(office, "2026-06-30", kwh=75)
    Community(office.folder).apply(CancelDocument("2026-0001"))
    assert close(office, JUNE)[-1] == ("m1", 900)
    assert close(office, JULY) == [("m1", 600)]
    assert list_balances(office.folder) == [-1500, 0, 0]
    require_explained_balances(office.folder)

    end_period(office.folder, JULY)
    entries = Office.open(office.folder).entries
    assert archive_key(JUNE) in entries
    assert archive_key(JULY) in entries
    configure(office, shared="{2026-01-01 = 14}", delivered="{2026-01-01 = 11}")
    Community(office.folder).apply(CorrectPeriod(JUNE, ["prices"]))
    assert [(row.member, row.cents) for row in read_manual_rows(office.folder)] == [("m1", 150)]
    assert audit_ledger(office.folder / LEDGER).violations == []


def test_the_mark_survives_a_table_without_the_column_and_is_fixed_once_billed(tmp_path):
    office = start(tmp_path, ADAS, PLANT)
    join(office, HEADER.replace("Gemeinschaftseigen", "Notiz") + ADAS + PLANT)
    close(office, JUNE)
    before = read_people(office.folder)
    assert [person.member.is_own for person in before] == [False, True]
    for rows in (ADAS + UNMARKED, ADAS.replace(";\n", ";ja\n") + PLANT):
        with pytest.raises(InputError) as caught:
            join(Office.open(office.folder), HEADER + rows)
        assert [problem.code for problem in caught.value.problems] == ["ownership_fixed"]
    assert read_people(office.folder) == before


def test_own_points_have_no_account_and_are_a_member_of_their_own(tmp_path):
    office = new_office(tmp_path, HEADER + ADAS + PLANT)
    for action in (AddManualRow("Roof", 5, "Rent"), SetOpeningBalances("Roof;5", date(2026, 6, 1))):
        with pytest.raises(InputError, match="community-owned"):
            Community(office.folder).plan(action)
    with pytest.raises(InputError, match="Only some rows"):
        join(office, HEADER + ADAS + PLANT + CHARGER.replace("3;Charger", "1;Ada Moser"))


def test_the_own_iban_is_a_question_and_never_in_a_sepa_file(tmp_path):
    office = start(tmp_path, ADAS, UNMARKED)
    plan = Community(office.folder).plan(ClosePeriod(JUNE))
    assert "own_iban" in [finding.code for finding in plan.findings]
    assert "own_iban" in list_codes(office)
    assert close(office, JUNE, accept=["own_iban"]) == [("m1", 600), ("m2", 500)]
    sent = Run(Office.open(office.folder), 12, 7)
    assert (sent.paths, len(sent.codes)) == ({}, 1)

    ended = UNMARKED.replace("01.07.2026", "30.06.2026")
    successor = f"4;Own roof;{SUN};Erzeugung;01.07.2026;01.07.2026;{OWN_IBAN};ja\n"
    join(Office.open(office.folder), HEADER + ADAS + ended + successor)
    assert "own_iban" not in list_codes(office)
    assert close(office, JULY) == [("m1", 600)]


def test_the_member_form_sets_the_mark(tmp_path):
    office = new_office(tmp_path, HEADER + ADAS + UNMARKED)
    with clicking(office.folder) as client:
        page = submit(client, client.get("/office/members/m2/edit"), "Continue", {"own": "yes"})
        submit(client, page, "Save changes")
        assert read_people(office.folder)[1].member.is_own
        submit(client, client.get("/office/members/m2/edit"), "Continue", {"town": "Linz"})
    roof = read_people(office.folder)[1].member
    assert (roof.is_own, roof.party.town) == (True, "Linz")


def test_contracts_reject_the_mark(tmp_path):
    with pytest.raises(InputError, match="community-owned"):
        new_market(tmp_path, HEADER + ADAS + PLANT)


def test_a_consortium_closes_an_own_bill_without_approval_and_partners_see_it(tmp_path):
    header, *rows = TRADERS.splitlines()
    marked = [f"{row};{'ja' if SUN in row else ''}" for row in rows]
    table = "\n".join([f"{header};Gemeinschaftseigen", *marked])
    partners = found_witnessed(tmp_path, "--term", "wait=1d", witness="", table=table)
    partners.finish_november()
    credit_nano = partners.open().entries["account/m2"].value.available_nano
    assert {member for member, _ in close(partners.open(), "2026-11")} == {"m1", "m3", "m4"}
    require_explained_balances(partners.office)
    listed = json.loads(run("validator", "approval", "list", partners.third, "--json"))
    # Nothing has counted against the limit, so no size of the bill could need an approval.
    assert (listed["requests"], listed["bookings"]) == ([], [])
    [own] = listed["undocumented"]
    balance_nano = partners.open().entries["account/m2"].value.available_nano
    assert (own["member"], own["debit_nano"]) == ("m2", 0)
    assert own["credit_nano"] == credit_nano - balance_nano > 0
