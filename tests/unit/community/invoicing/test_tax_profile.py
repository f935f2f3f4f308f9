"""A community outside Austria and Germany closes a month with its own tax profile."""

import io
import re
from datetime import UTC, date, datetime

import msgspec
import pytest
from pypdf import PdfReader
from tests.support.community_folder import TODAY, day_file, month
from tests.support.document_cases import INVOICE
from tests.support.document_rules import broken_rules
from tests.support.tariff_settings import (
    SWISS_MEMBERS,
    SWITZERLAND,
    close_period,
    edit_settings,
    init,
    new_swiss_office,
)
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.actions.billing.issuance.member_documents import documents_of
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.invoicing.tax_profile import PROFILES, get_local_rules, read_profile
from gridpact.community.invoicing.tax_rules import Requirement
from gridpact.community.members.directory import read_people
from gridpact.community.office import Office
from gridpact.community.payments.batches import prepare
from gridpact.community.settings import PROFILE_FILE
from gridpact.core.errors import InputError
from gridpact.core.model import BillLine, LineKind
from gridpact.ledger.days.types import midnight_s

SOURCES = SWITZERLAND.parents[2] / "docs/reference/sources.md"


@pytest.fixture
def swiss(tmp_path):
    return new_swiss_office(tmp_path)


def test_a_swiss_community_closes_a_month_in_francs_without_sepa(swiss):
    month(swiss)
    documents = close_period(swiss, "2026-11")
    # 240 kWh at 0.12 and a fee of 2 for each member, all with 8.1 %.
    assert [document.total_cents for document in documents] == [3329, 216, 3113]
    for document in documents:
        path = swiss.folder / "documents/2026-11" / f"{document.number}.pdf"
        pdf = PdfReader(io.BytesIO(path.read_bytes()))
        text, (xml,) = pdf.pages[0].extract_text(), pdf.attachments["factur-x.xml"]
        assert "CHF" in text
        assert not any(word in text for word in ("€", "EUR", "ct/kWh", "Lastschrift"))
        assert page_of(document)["payment"]["code"] == ""
        assert broken_rules(xml) == []
        assert b"EUR" not in xml
        assert b"TypeCode>58<" not in xml
    verified = CliRunner().invoke(app, ["verify", str(path), "--root", document.check_code])
    assert "= 31.13 CHF" in verified.output
    assert verified.exit_code == 0
    assert prepare(swiss, datetime(2026, 12, 4, tzinfo=UTC))[0] == {}


def test_an_own_profile_takes_only_the_local_rules_that_it_omits_from_its_country(tmp_path):
    path, text = tmp_path / "own.toml", SWITZERLAND.read_text("utf-8")
    path.write_text(f"{text}\n[local]\npoint_length = 33\n", "utf-8")
    profile = read_profile(path)
    assert profile.local == msgspec.structs.replace(get_local_rules("CH"), point_length=33)
    assert (profile.local.time_zone, profile.swiss_payouts) == ("Europe/Zurich", False)
    path.write_text(text.replace('country = "CH"', 'country = "LI"'), "utf-8")
    assert not any(msgspec.structs.astuple(read_profile(path).local))


def test_a_preview_has_the_currency_of_the_profile(tmp_path):
    table, out = tmp_path / "members.csv", tmp_path / "preview"
    table.write_text(SWISS_MEMBERS, "utf-8")
    options = ["--out", out, "--tax-profile", SWITZERLAND, "--fee", "2", "--price", "0.15 CHF"]
    arguments = ["community", "try", table, day_file(tmp_path, TODAY), *options]
    result = CliRunner().invoke(app, list(map(str, arguments)))
    assert "members pay 5.20 CHF and receive 1.20 CHF" in " ".join(result.output.split())
    pages = [PdfReader(path).pages[0].extract_text() for path in out.glob("*.pdf")]
    for text in (result.output, *pages, *(path.read_text("utf-8") for path in out.glob("*.html"))):
        assert ("CHF" in text, "€" in text, "EUR" in text) == (True, False, False)


def test_an_invoice_needs_no_iban_outside_sepa(swiss):
    swiss = edit_settings(swiss, iban='""')
    (invoice,) = documents_of(swiss, read_people(swiss.folder)[0], "2026-11", [], TODAY)
    assert invoice.total_cents == 216


def test_each_delivery_has_the_vat_rate_of_its_day(swiss):
    path = swiss.folder / PROFILE_FILE
    path.write_text(path.read_text().replace("= 8.1", "= 8.1, 2026-12-01 = 8.8"))
    swiss = edit_settings(swiss, billing='"quarter"')
    lines = [
        BillLine(midnight_s(day), LineKind.PURCHASE, 0, "", 100_000, 200_000, 0)
        for day in ("2023-12-31", "2026-10-01", "2026-11-30", "2026-12-01")
    ]
    (invoice,) = documents_of(
        swiss, read_people(swiss.folder)[0], "2026-q4", lines, date(2027, 1, 2)
    )
    nets = {total.vat.rate_permille: total.net_cents for total in invoice.vat_totals}
    assert nets == {77: 1000, 81: 2000 + 400, 88: 1000 + 200}


def test_the_currency_cannot_change_after_the_ledger_was_created(swiss):
    path = swiss.folder / PROFILE_FILE
    path.write_text(path.read_text().replace('"CHF"', '"GBP"'))
    with pytest.raises(InputError, match="in GBP, but the ledger was created in CHF"):
        Office.open(swiss.folder)


@pytest.mark.parametrize(
    ("values", "error"),
    [
        ({"tax_profile": '"../other.toml"'}, "not the name of a .toml file"),
        ({"tax_profile": '"absent.toml"'}, "absent.toml"),
        ({"country": '"AT"'}, "AT differs from CH"),
        ({"vat": '"reverse_charge"'}, "use one of private, small_business, standard"),
    ],
)
def test_settings_must_agree_with_the_profile(swiss, values, error):
    with pytest.raises(InputError, match=error):
        edit_settings(swiss, **values)


@pytest.mark.parametrize(
    ("old", "new", "error"),
    [
        ('"CHF"', '"JPY"', "minor unit is not a hundredth"),
        ('"CHF"', '"KWD"', "minor unit is not a hundredth"),
        ('"CHF"', '"SFR"', "not an ISO 4217 code"),
        ("sepa = false", "sepa = true", "SEPA pays only in EUR"),
        ('currency = "CHF"', 'currency = "EUR"\nswiss_payouts = true', "swiss_payouts"),
        ("[required]", '[local]\ntime_zone = "Bern"\n[required]', "local.time_zone"),
        ('"CHF"', '"GBP"\nqr_bill = true', "a QR-bill is in CHF"),
        ("8.1", "9.975", "at most one decimal"),
        ('"E"', '"S"', "category S needs percent"),
        ('"S"', '"AE"', "wording is missing"),
        ("vat.private", "vat.person", "vat.private: missing"),
        ('"befreit"', '"Privat"', "also names another status"),
        ("retention_years", "years", "unknown field"),
        ("[required]", '[[requirements]]\nstatuses = ["normal"]\n[required]', "requirements.1"),
        ("[required]", '[vat.standard.buyers.firm]\ncategory = "S"\n[required]', "buyers.firm"),
        ("total = 108.1", "total = 107.7", "examples.1"),
        ('needs = ["seller.town"]', "needs = []", "examples.1"),
    ],
)
def test_a_wrong_profile_is_rejected(tmp_path, old, new, error):
    path = tmp_path / "profile.toml"
    path.write_text(SWITZERLAND.read_text().replace(old, new))
    with pytest.raises(InputError, match=error):
        read_profile(path)


@pytest.mark.parametrize("path", sorted(PROFILES.glob("*.toml")), ids=lambda path: path.name)
def test_init_takes_the_country_of_a_valid_shipped_profile(tmp_path, path):
    profile = read_profile(path)
    assert init(tmp_path / "c", "--country", profile.country).exit_code == 0
    assert Office.open(tmp_path / "c").settings.tax == profile


@pytest.mark.parametrize("path", sorted(PROFILES.glob("*.toml")), ids=lambda path: path.name)
def test_each_shipped_rule_has_a_source_and_an_example(path):
    profile = read_profile(path)  # This checks the results of the examples.
    used = []
    for example in profile.examples:
        vat = profile.get_vat(example.seller, example.buyer, example.day, "en")
        used += [rule for _, rule in profile.find_rules([vat])]
        if example.needs is not None:
            used += profile.list_requirements([vat], round(100 * example.total), example.day)
    statuses = profile.vat.values()
    special = (rule for status in statuses for rule in status.buyers.values())
    references = SOURCES.read_text("utf-8")
    for rule in (*statuses, *special, *profile.requirements):
        assert rule in used
        keys = re.findall(r"\[\w+\]", rule.source)
        assert keys
        assert all(f"| {key} |" in references for key in keys)


def test_a_requirement_applies_from_its_first_to_its_last_day():
    requirement = Requirement(first_day=date(2026, 1, 1), last_day=date(2026, 1, 31))
    days = date(2025, 12, 31), date(2026, 1, 1), date(2026, 1, 31), date(2026, 2, 1)
    assert [requirement.applies(set(), 1, day) for day in days] == [False, True, True, False]


@pytest.mark.parametrize(
    "options", [["--country", "FR"], ["--country", "AT", "--tax-profile", SWITZERLAND]]
)
def test_init_creates_nothing_without_a_matching_profile(tmp_path, options):
    assert init(tmp_path / "c", *options).exit_code != 0
    assert not (tmp_path / "c").exists()


def test_new_fields_stay_out_of_the_json_whose_hash_is_on_the_ledger():
    encoded = msgspec.json.decode(msgspec.json.encode(INVOICE))
    assert not {"non_sepa_currency", "one_off_fee"} & {*encoded, *encoded["lines"][0]}
