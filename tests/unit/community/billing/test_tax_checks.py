"""The tax profile's rates, notes and findings when a period is closed."""

from dataclasses import replace
from datetime import date

import pytest
from tests.support.community_folder import ADA, SUN, TODAY, day_file, join, new_office, take
from tests.support.contract_market import TABLE, import_days, new_market, sign_contract
from tests.support.document_cases import SELF_BILLED, lines
from tests.support.tariff_settings import edit_settings

from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.billing.tax_checks import check_taxes
from gridpact.community.contracts.supplier_duties import list_community_duties
from gridpact.community.invoicing.vat import vat_of
from gridpact.community.members.directory import read_people

DAY = date(2026, 11, 30)


def make_table(status="", vat_id="", address="Weg 2;Linz"):
    return (
        "Name;Zählpunkt;Richtung;von;Straße;Ort;USt-Status;Steuernummer;UID\n"
        f"Ada Moser;{ADA};Verbrauch;{DAY};Weg 1;Linz;;;\n"
        f"Sun GmbH;{SUN};Erzeugung;{DAY};{address};{status};12 345/2222;{vat_id}\n"
    )


def found(tmp_path, table, sun=2.0, **settings):
    """Return a community in which Sun delivers 8 kWh on one day, by default for 0.80."""
    office = edit_settings(new_office(tmp_path, make_table()), **settings)
    join(office, table)
    path = day_file(tmp_path, DAY, sun=sun)
    path.write_text(path.read_text().replace(ADA, f"{ADA} kWh").replace(SUN, f"{SUN} kWh"))
    take(office, path)
    return office


def plan_close(office, code):
    """Return the last draft, and the findings with a code."""
    plan = ClosePeriod("2026-11").plan(office, TODAY)
    *_, document = (item for bill in plan.preview for item in bill.documents)
    return document, [finding for finding in plan.findings if finding.code == code]


@pytest.mark.parametrize(
    ("status", "category", "total_cents", "is_doubted"),
    [
        ("Unternehmer", "S", 95, False),
        ("Wiederverkäufer", "AE", 80, False),
        ("reverse_charge", "AE", 80, True),
    ],
)
def test_only_a_german_reseller_gets_reverse_charge_without_a_question(
    tmp_path, status, category, total_cents, is_doubted
):
    settings = {"country": '"DE"', "tax_number": '""\nvat_id = "DE136695976"'}
    office = found(tmp_path, make_table(status, "DE811193231"), **settings)
    note, findings = plan_close(office, "vat_status_doubtful")
    assert (note.lines[0].vat.category, note.total_cents) == (category, total_cents)
    assert [item.values["name"] for item in findings] == ["Sun GmbH"] * is_doubted


def test_a_doubtful_status_is_a_question_unless_it_only_corrects_earlier_days(office):
    settings, row = edit_settings(office, country='"DE"').settings, ("Strom", 1000, "kWh", 10**5)
    for last_day, count in ((None, 1), (date(2026, 11, 1), 1), (date(2026, 10, 31), 0)):
        rows = lines((*row, vat_of("DE", "reverse_charge")), last_day=last_day)
        findings = check_taxes([replace(SELF_BILLED, lines=rows)] * 2, settings)
        doubts = [item for item in findings if item.code == "vat_status_doubtful"]
        assert [(item.level, item.values["status"]) for item in doubts] == [
            ("confirm", "reverse_charge")
        ] * count


def test_a_missing_german_address_is_a_question_and_no_stop(tmp_path):
    office = found(tmp_path, make_table("Kleinunternehmer", address=";"), country='"DE"')
    _, (finding,) = plan_close(office, "tax_details_missing")
    assert (finding.level, finding.values["name"]) == ("confirm", "Sun GmbH")


@pytest.mark.parametrize(
    ("fee", "vat_id", "names"), [(1, "", []), (400, "", ["Sonnfeld"]), (400, "ATU12345675", [])]
)
def test_austrian_invoices_above_400_euros_ask_once_for_the_vat_id(tmp_path, fee, vat_id, names):
    settings = {"vat": '"standard"', "tax_number": f'"1"\nvat_id = "{vat_id}"'}
    office = found(tmp_path, make_table(), fee_per_month=fee, **settings)
    _, findings = plan_close(office, "tax_details_missing")
    assert [finding.values["name"] for finding in findings] == names
    for finding in findings:
        assert finding.values["amount"] == {"amount_nano": 400 * 10**9, "currency": "EUR"}
        assert finding.values["law"] == "§ 11 UStG"


def test_a_farmers_credit_note_has_the_words_that_replace_the_vat_id(tmp_path):
    note, _ = plan_close(found(tmp_path, make_table("Landwirt")), "")
    assert (note.total_cents, note.notes[0]) == (90, "Durchschnittssteuersatz 13 %")


@pytest.mark.parametrize(("status", "rate_permille"), [("privat", 100), ("regelbesteuert", 130)])
def test_a_farmers_rate_depends_on_the_buyer(tmp_path, status, rate_permille):
    header, rosa, ada, *_ = TABLE.splitlines()
    table = f"{header};USt-Status;Steuernummer\n{rosa};Landwirt;1\n{ada};{status};\n"
    office = new_market(tmp_path, table)
    sign_contract(office, "Ada", 50, 10)
    import_days(office, hourly_kwh={"Rosa": 4, "Ada": 1})
    invoice, _ = plan_close(office, "")
    assert {line.vat.rate_permille for line in invoice.lines} == {rate_permille}


@pytest.mark.parametrize(
    ("sun_kw", "settings", "limits"),
    [
        (30, {}, []),
        (31, {}, [("warning", "30")]),
        (101, {}, [("warning", "100"), ("warning", "30")]),
        (101, {"country": '"DE"'}, []),
        (31, {"notes": '[]\nacknowledged = ["supplier_duties"]'}, [("note", "30")]),
    ],
)
def test_the_feed_in_shows_an_austrian_communitys_supplier_duties(
    tmp_path, sun_kw, settings, limits
):
    office = found(tmp_path, make_table(), sun_kw, **settings)
    _, findings = plan_close(office, "supplier_duties")
    assert [(finding.level, finding.values["limit"]) for finding in findings] == limits


def test_registered_plants_add_up_from_the_day_on_which_the_law_applies(tmp_path):
    office = new_office(tmp_path, make_table().replace("Verbrauch", "Erzeugung"))
    people, plants_w = read_people(office.folder), {"m1": 80_000, "m2": 20_001}
    assert list(list_community_duties(office, people, plants_w, [date(2026, 9, 30)])) == []
    community, household = list_community_duties(office, people, plants_w, [DAY])
    assert str(community.parameters["size"]) == "100.001"
    assert household.parameters["names"] == "Ada Moser"
