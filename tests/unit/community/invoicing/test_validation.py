"""A document is rejected with exactly the fields that keep it from being paid or booked."""

from dataclasses import replace
from datetime import date

import msgspec
import pytest
from tests.support.document_cases import (
    COMMUNITY,
    INVOICE,
    MANDATE,
    MEMBER,
    SELF_BILLED,
    SMALL,
    lines,
    taxed,
)

from gridpact.community.invoicing import Vat
from gridpact.community.invoicing.tax_profile import get_shipped_profile
from gridpact.community.invoicing.tax_rules import Requirement
from gridpact.community.invoicing.validation import check_document
from gridpact.core.errors import InputError

STANDARD, OUTSIDE, REVERSED = Vat("S", 200), Vat("O", 0, "Private"), Vat("AE", 0, "Reverse charge")
SWISS_IBAN, QR_IBAN = "CH9300762011623852957", "CH4431999123000889012"
DEBIT = replace(INVOICE, mandate=MANDATE)
FRANCS = replace(INVOICE, non_sepa_currency="CHF")
QR_BILL = replace(FRANCS, seller=replace(COMMUNITY, iban=SWISS_IBAN), qr_bill=True)
DIRECT = replace(INVOICE, seller=replace(MEMBER, id="18"), organiser=COMMUNITY)
COLLECTED = replace(DIRECT, through_organiser=True)


def edit(document, role, **fields):
    return replace(document, **{role: replace(getattr(document, role), **fields)})


def charge(cents, document=INVOICE, vat=SMALL):
    return replace(document, lines=lines(("Fee", 1000 * cents, "piece", 10_000, vat)))


def list_faulty_fields(document, profile=None):
    try:
        check_document(document, profile)
    except InputError as error:
        prefix = f"document {document.number or 'preview'}, "
        return [problem.where.removeprefix(prefix) for problem in error.problems]
    return []


@pytest.mark.parametrize(
    ("changes", "fields"),
    [
        ({"last_day": INVOICE.first_day, "due": INVOICE.issued}, []),
        ({"last_day": date(2026, 10, 31), "due": date(2026, 12, 9)}, ["last_day", "due"]),
        ({"lines": ()}, ["lines"]),
        ({"lines": (), "number": "", "reference": ""}, ["lines"]),
        ({"lines": lines(("Gift", 1, "kWh", 0, SMALL), (" ", 1, "kWh", 1, SMALL))}, ["lines.2"]),
        ({"lines": lines(("Energy", 1, "kWh", -1, SMALL))}, ["lines.1"]),
        ({"lines": lines(("Energy\n", 1, "kWh", 1, SMALL))}, ["lines.1.what"]),
        ({"notes": ("5\N{NO-BREAK SPACE}%", "\x07")}, ["notes.2"]),
        ({"reference": "1"}, []),
        ({"reference": "1" * 140}, []),
        ({"reference": "1" * 141}, ["reference"]),
        ({"reference": " "}, ["reference"]),
        ({"language": "xx"}, ["language"]),
    ],
)
def test_dates_lines_and_the_reference_are_checked(changes, fields):
    assert list_faulty_fields(replace(INVOICE, **changes)) == fields


@pytest.mark.parametrize(
    ("field", "valid", "invalid"),
    [
        ("id", "0", ["", " "]),
        ("name", "A", [" "]),
        ("country", "DE", ["D", "DEU", "de", "ÖS"]),
        ("bic", "BKAUATWWXXX", ["BKAUAT", "BKAU AT WW"]),
        ("iban", SWISS_IBAN, ["CH9400762011623852957", "CH93 0076 2011 6238 5295 7"]),
    ],
)
def test_the_details_of_each_party_are_checked(field, valid, invalid):
    for role in ("seller", "buyer", "organiser"):
        assert list_faulty_fields(edit(DIRECT, role, **{field: valid})) == []
        for value in invalid:
            assert list_faulty_fields(edit(DIRECT, role, **{field: value})) == [f"{role}.{field}"]


@pytest.mark.parametrize(
    ("document", "roles"),
    [
        (charge(1), ["seller"]),
        (charge(0), []),
        (charge(-1), []),
        (replace(charge(5), paid_cents=5), []),
        (replace(charge(-5), cancels="2026-0001"), []),
        (charge(1, SELF_BILLED), []),
        (charge(0, SELF_BILLED), []),
        (charge(-1, SELF_BILLED), ["buyer"]),
        (replace(SELF_BILLED, cancels="2026-0001"), []),
        (replace(INVOICE, number=""), []),
        (DEBIT, ["buyer"]),
        (DIRECT, ["seller"]),
        (COLLECTED, ["organiser"]),
        (FRANCS, []),
        (QR_BILL, ["seller"]),
    ],
)
def test_only_the_account_that_a_members_payment_needs_is_required(document, roles):
    for role in ("seller", "buyer", "organiser"):
        if getattr(document, role):
            fields = list_faulty_fields(edit(document, role, iban=""))
            assert fields == ([f"{role}.iban"] if role in roles else [])


@pytest.mark.parametrize(
    ("document", "fields"),
    [
        (DEBIT, []),
        (replace(SELF_BILLED, mandate=MANDATE), ["mandate"]),
        (replace(FRANCS, mandate=MANDATE), ["mandate"]),
        (edit(DEBIT, "seller", creditor_id=""), ["seller.creditor_id"]),
        (edit(INVOICE, "seller", creditor_id="", post_code=""), []),
        (replace(COLLECTED, mandate=MANDATE), []),
        (
            edit(replace(COLLECTED, mandate=MANDATE), "organiser", creditor_id=""),
            ["organiser.creditor_id"],
        ),
        (replace(QR_BILL, qr_iban=QR_IBAN), []),
        (replace(QR_BILL, qr_iban=SWISS_IBAN), ["seller.qr_iban"]),
        (edit(QR_BILL, "seller", post_code=" ", town=" "), ["seller.post_code", "seller.town"]),
        (edit(QR_BILL, "seller", post_code="", iban=COMMUNITY.iban), []),
        (edit(QR_BILL, "seller", iban=QR_IBAN), ["seller.iban"]),
        (edit(FRANCS, "seller", iban=QR_IBAN), []),
        (edit(replace(QR_BILL, organiser=COMMUNITY), "seller", iban=QR_IBAN), []),
    ],
)
def test_direct_debits_and_qr_bills_need_their_own_details(document, fields):
    assert list_faulty_fields(document) == fields


@pytest.mark.parametrize("vat", [STANDARD, SMALL, REVERSED, OUTSIDE])
def test_a_business_needs_one_tax_number_and_a_private_seller_none(vat):
    document = edit(taxed(SELF_BILLED, vat), "seller", tax_number="")
    assert list_faulty_fields(document) == ([] if vat == OUTSIDE else ["seller.tax_number"])
    for field in ("vat_id", "tax_number"):
        assert list_faulty_fields(edit(document, "seller", **{field: "ATU12345675"})) == []


@pytest.mark.parametrize(
    ("vats", "buyer", "fields"),
    [
        ([REVERSED], {}, ["buyer.vat_id"]),
        ([REVERSED], {"vat_id": "ATU12345675"}, []),
        ([REVERSED], {"register_id": "123"}, []),
        ([STANDARD, SMALL], {}, []),
        ([STANDARD, OUTSIDE], {}, ["lines"]),
        ([Vat("E")], {}, ["lines"]),
        ([Vat("E", 100, "Exempt")], {}, ["lines"]),
    ],
)
def test_vat_categories_follow_en_16931(vats, buyer, fields):
    document = replace(INVOICE, lines=lines(*(("Energy", 1000, "kWh", 10**5, vat) for vat in vats)))
    assert list_faulty_fields(edit(document, "buyer", **buyer)) == fields


@pytest.mark.parametrize(
    ("document", "fields"),
    [
        (edit(INVOICE, "seller", street="", town=""), ["seller.street"]),
        (edit(charge(1, vat=OUTSIDE), "seller", street=""), []),
        (edit(INVOICE, "seller", street="", country="FR"), []),
        (edit(charge(40_000), "buyer", town=""), []),
        (edit(charge(40_001), "buyer", town=""), ["buyer.town"]),
        (edit(charge(-40_001), "buyer", town=""), ["buyer.town"]),
        (charge(50_000, SELF_BILLED, STANDARD), []),  # A person can confirm the missing VAT id.
    ],
)
def test_the_communitys_country_decides_which_details_stop_a_document(document, fields):
    assert list_faulty_fields(document) == fields


@pytest.mark.parametrize(("day", "fields"), [(28, []), (29, ["buyer.email"]), (30, [])])
def test_a_requirement_of_an_own_profile_applies_by_the_last_day_of_delivery(day, fields):
    only = date(2026, 11, 29)
    requirement = Requirement(buyer=["email"], first_day=only, last_day=only, stops=True)
    profile = msgspec.structs.replace(get_shipped_profile("AT"), requirements=[requirement])
    assert list_faulty_fields(replace(INVOICE, last_day=date(2026, 11, day)), profile) == fields
