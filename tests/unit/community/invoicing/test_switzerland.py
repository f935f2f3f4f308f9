"""A Swiss community bills in francs with QR-bills, and books its bank's collective credits."""

from dataclasses import replace
from datetime import UTC, date, datetime

import pytest
import qrcode
from pypdf import PdfReader
from stdnum import iban
from tests.support.community_folder import ADA, BEN, SUN, TODAY, day_file, join, take
from tests.support.contract_market import POINTS, import_days, sign_contract
from tests.support.document_cases import INVOICE
from tests.support.document_rules import broken_rules
from tests.support.folder_templates import copy_office
from tests.support.operator_messages import list_starts, sdat_e66
from tests.support.tariff_settings import IBAN, close_period, edit_settings, init
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact import Community
from gridpact.community.actions.billing.issuance.close import preview_closed_bills
from gridpact.community.actions.payments.bookings import book, list_unmatched
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.billing.tax_checks import check_taxes
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.invoicing.qr_bill import is_qr_iban, make_qr_bill, split_street
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import account_items
from gridpact.community.payments.statement_balances import list_discrepancies
from gridpact.community.views.books.letters import compose_reminder
from gridpact.community.views.books.pdf import write_pdf
from gridpact.community.views.books.records import read_records
from gridpact.community.views.payments.reminders import plan_reminders
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Translator
from gridpact.node.signer.keyfile import unlock

DAY = date(2026, 11, 30)
QR_IBAN, SELLER_IBAN = "CH4431999123000889012", "CH5800791123000889012"
QR_REFERENCES = "000000000202600000000000013", "000000000202600000000000029"
HEADER = "Name;Zählpunkt;Richtung;Strasse;PLZ;Ort;MWST-Status;MWST-Nr.;IBAN\n"
MEMBERS = f"""{HEADER}Ada Müller;{ADA};Verbrauch;Seestrasse 12a;6280;Hochdorf;;;
Ben Favre;{BEN};Verbrauch;;;Hitzkirch;;;
Sun AG;{SUN};Erzeugung;Feldweg 3;6285;Hitzkirch;MWST-pflichtig;CHE-116.281.710 MWST;{SELLER_IBAN}
"""
PAYEE = replace(INVOICE.seller, country="CH", iban=IBAN, post_code="6280", town="Hochdorf")
SWISS = replace(INVOICE, seller=PAYEE, mandate=None, non_sepa_currency="CHF", qr_bill=True)


def found(tmp_path, members=MEMBERS, *options, **settings):
    assert init(tmp_path / "c", "--country", "CH", *options).exit_code == 0
    sender = {"street": '"Dorfplatz 1"', "post_code": '"6280"', "town": '"Hochdorf"'}
    office = edit_settings(Office.open(tmp_path / "c"), **sender | {"iban": f'"{IBAN}"'} | settings)
    header, *rows = members.splitlines()
    join(office, "\n".join([f"{header};von", *(f"{row};30.11.2026" for row in rows)]))
    return office


def close_november(office):
    take(office, day_file(office.folder.parent, DAY, ben=True))
    return close_period(office, "2026-11")


@pytest.fixture
def payloads(monkeypatch):
    """The fields of each QR code that is drawn."""
    codes, make = [], qrcode.make

    def record(data, **options):
        codes.append(data.split("\r\n"))
        return make(data, **options)

    monkeypatch.setattr(qrcode, "make", record)
    return codes


def write_camt(folder, kind, payments, *, account=IBAN, own_ids=True):
    """Write a collective credit: its total in a statement, or its details in a notification."""

    def amount(cents):
        return f'<Amt Ccy="CHF">{cents / 100:.2f}</Amt><CdtDbtInd>CRDT</CdtDbtInd>'

    total = sum(payments.values())
    details = "".join(
        f"<TxDtls><Refs><AcctSvcrRef>{f'T{i}' if own_ids else 'ENTRY'}</AcctSvcrRef></Refs>"
        f"{amount(cents)}<RmtInf><Strd><CdtrRefInf><Ref>{reference}</Ref></CdtrRefInf>"
        "<AddtlRmtInf>?REJECT?0</AddtlRmtInf></Strd></RmtInf></TxDtls>"
        for i, (reference, cents) in enumerate(payments.items())
    )
    message, report, balances = "BkToCstmrDbtCdtNtfctn", "Ntfctn", ""
    if kind != "054":
        message, report = "BkToCstmrStmt", "Stmt"
        balances = "".join(
            f"<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp>{amount(cents)}</Bal>"
            for code, cents in (("OPBD", 0), ("CLBD", total))
        )
    if kind == "053":
        details = f"<TxDtls><Refs><AcctSvcrRef>ENTRY</AcctSvcrRef></Refs>{amount(total)}</TxDtls>"
    path = folder / f"{kind}.xml"
    path.write_text(
        f"<Document><{message}><{report}><Acct><Id><IBAN>{account}</IBAN></Id></Acct>{balances}"
        f"<Ntry>{amount(total)}<Sts><Cd>BOOK</Cd></Sts><BookgDt><Dt>2026-12-03</Dt></BookgDt>"
        f"<AcctSvcrRef>ENTRY</AcctSvcrRef><NtryDtls>{details}</NtryDtls>"
        f"<AddtlNtryInf>SAMMELGUTSCHRIFT</AddtlNtryInf></Ntry></{report}></{message}></Document>"
    )
    return path


@pytest.mark.parametrize(
    ("qr_iban", "reference"), [("", ["SCOR", "RF"]), (QR_IBAN, ["QRR", QR_REFERENCES[0]])]
)
def test_an_invoice_has_a_qr_bill_with_structured_addresses(tmp_path, payloads, qr_iban, reference):
    office = found(tmp_path, qr_iban=f'"{qr_iban}"')
    ada, _, sun = close_november(office)
    assert (office.settings.time_zone, ada.currency) == ("Europe/Zurich", "CHF")
    assert (ada.total_cents, sun.total_cents) == (96, 208)  # 8 kWh; 16 kWh with 8.1 %
    by_name = {fields[21]: fields for fields in payloads}
    assert by_name.keys() == {"Ada Müller", ""}  # Ben has no postcode, and Sun pays nothing.
    assert by_name["Ada Müller"] == [
        *("SPC", "0200", "1", qr_iban or IBAN),
        *("S", "LEG Seetal", "Dorfplatz", "1", "6280", "Hochdorf", "CH", *[""] * 7, "0.96", "CHF"),
        *("S", "Ada Müller", "Seestrasse", "12a", "6280", "Hochdorf", "CH"),
        *(reference[0], reference[1] if qr_iban else ada.reference, "Rechnung 2026-0001", "EPD"),
    ]
    for document, pages in ((ada, 2), (sun, 1)):
        pdf = PdfReader(office.folder / f"documents/2026-11/{document.number}.pdf")
        assert (len(pdf.pages), broken_rules(pdf.attachments["factur-x.xml"][0])) == (pages, [])
    data = (office.folder / f"documents/2026-11/{ada.number}.pdf").read_bytes()
    assert b"+LiberationSans-Bold" in data


def test_an_allocation_that_stays_provisional_is_billed_as_the_error_advises(tmp_path):
    office = found(tmp_path, MEMBERS.replace(f"Ben Favre;{BEN};Verbrauch;;;Hitzkirch;;;\n", ""))
    starts, created = list_starts(DAY), datetime(2026, 12, 1, tzinfo=UTC)
    for point, product in ((ADA, ""), (SUN, ""), (ADA, "2404050010123"), (SUN, "2404050010124")):
        values = dict.fromkeys(starts, 50 if product else 100)
        data = sdat_e66(
            point, values, created, feeds_in=point == SUN, product=product or "8716867000030"
        ).replace(
            b"</MeteringData>",
            b"<Community><CommunityID>1</CommunityID></Community></MeteringData>",
        )
        if product:
            data = data.replace(b"</Volume>", b"</Volume><Condition>21</Condition>")
        (path := tmp_path / "message.xml").write_bytes(data)
        Community(office.folder).apply(ImportReadings([path]))
    office = Office.open(office.folder)
    with pytest.raises(InputError, match=r"(?s)wait_for_final_values = false.*never send"):
        preview_closed_bills(office, "2026-11", TODAY)
    ada, sun = preview_closed_bills(
        edit_settings(office, wait_for_final_values="false"), "2026-11", TODAY
    )
    assert [bill.documents[0].lines[0].energy_wh for bill in (ada, sun)] == [4800, 4800]


@pytest.mark.parametrize(
    ("kinds", "count", "own_ids"),
    [
        (["053", "054", "053", "054"], 2, True),
        (["054", "053", "054", "053"], 2, False),
        (["053", "054", "053", "054"], 1, False),
        (["054", "053"], 1, True),
        (["053", "054", "053-details"], 2, True),
    ],
)
def test_a_collective_credit_is_booked_once_without_a_question(tmp_path, kinds, count, own_ids):
    office = found(tmp_path, qr_iban=f'"{QR_IBAN}"')
    ben = close_november(office)[1]
    payments = dict([(QR_REFERENCES[0], 96), (ben.reference, 96)][:count])
    for kind in kinds:
        account = QR_IBAN if kind == "054" and own_ids else IBAN
        path = write_camt(tmp_path, kind, payments, account=account, own_ids=own_ids)
        book(office, [path], unlock(office.folder / KEY), TODAY)
    assert [item.open_cents for item in account_items(office)] == [0, 96 * (2 - count), -208]
    assert (list_unmatched(office), list_discrepancies(office)) == ((), [])


def test_details_do_not_replace_a_total_that_a_person_has_booked(tmp_path):
    office = copy_office(found, tmp_path)
    close_november(office)
    key, payments = unlock(office.folder / KEY), dict.fromkeys(QR_REFERENCES, 96)
    paid = {"E1": ",".join(QR_REFERENCES)}
    book(office, [write_camt(tmp_path, "053", payments)], key, TODAY, paid=paid)
    book(office, [write_camt(tmp_path, "054", payments)], key, TODAY)
    assert [item.open_cents for item in account_items(office)] == [0, 0, -208]
    assert len(list_unmatched(office)) == 2


def test_a_reminder_asks_for_the_rest_with_the_qr_iban_that_was_added_since(tmp_path, payloads):
    office = copy_office(found, tmp_path)
    close_november(office)
    statement = write_camt(tmp_path, "054", {QR_REFERENCES[0]: 30})
    book(office, [statement], unlock(office.folder / KEY), TODAY, paid={"E1": "2026-0001"})
    office, today = edit_settings(office, qr_iban=f'"{QR_IBAN}"'), date(2026, 12, 28)
    records = read_records(office)
    reminder = plan_reminders(office, records, today, 14).reminders[0]
    write_pdf(office, compose_reminder(records, reminder, None))
    assert [payloads[-1][index] for index in (3, 18, 28)] == [QR_IBAN, "0.66", QR_REFERENCES[0]]


def test_a_qr_bill_names_whoever_collects_a_sellers_invoice(tmp_path, payloads):
    rows = (
        f"{name};{POINTS[name]};{'Erzeugung' if name == 'Rosa' else 'Verbrauch'};Weg 1;6280;"
        f"Hochdorf;;;{SELLER_IBAN * (name == 'Rosa')}\n"
        for name in POINTS
    )
    members = HEADER + "".join(rows)
    office = found(tmp_path, members, "--market", "contracts", qr_iban=f'"{QR_IBAN}"')
    sign_contract(office, "Ada", 25, 10, first_day=DAY)
    sign_contract(office, "Ben", 25, 10, first_day=DAY, through_organiser=True)
    import_days(office, DAY, count=1)
    close_period(office, "2026-11")
    assert {(fields[21], fields[3], fields[5], fields[27]) for fields in payloads} == {
        ("Ada", SELLER_IBAN, "Rosa", "SCOR"),
        ("Ben", QR_IBAN, "LEG Seetal", "QRR"),
    }


@pytest.mark.parametrize(
    ("key", "value"), [("qr_iban", IBAN), ("iban", QR_IBAN), ("iban", ""), ("post_code", "")]
)
def test_close_names_the_setting_that_a_qr_bill_lacks(tmp_path, key, value):
    with pytest.raises(InputError, match=rf"\[sender\] {key}"):
        close_november(found(tmp_path, **{key: f'"{value}"'}))


def test_texts_are_fitted_to_the_characters_and_lengths_of_the_standard(payloads):
    payer = replace(SWISS.buyer, name="L\u2019Ami Nguyễn 東 " + "x" * 70, town="T" * 40)
    page_of(replace(SWISS, buyer=payer, reference="RF18539007547034"))
    assert (payloads[0][21], payloads[0][25]) == ("L'Ami Nguyen Dong " + "x" * 52, "T" * 35)
    streets = "Seestr.5", "Rue du 1er Mars 4", "Via Cantonale 18bis"
    assert list(map(split_street, streets)) == [
        ("Seestr.", "5"),
        ("Rue du 1er Mars 4", ""),
        ("Via Cantonale", "18bis"),
    ]


def test_close_asks_about_a_number_that_is_no_swiss_vat_number(tmp_path):
    office = copy_office(found, tmp_path)
    note = close_november(office)[2]
    for number, codes in (
        ("CHE-116.281.710 MWST", []),
        ("CHE-116.281.710", ["vat_id_invalid"]),
        ("CHE-116.281.711 MWST", ["vat_id_invalid"]),
        ("", ["tax_details_missing"]),
    ):
        document = replace(note, seller=replace(note.seller, vat_id=number))
        assert [item.code for item in check_taxes([document], office.settings)] == codes


def test_numbers_are_swiss_only_in_switzerland():
    swiss, austrian = (Translator("de", country, "CHF") for country in ("CH", "AT"))
    assert swiss.format_cents(123_450).replace("\u2019", "'") == "CHF\xa01'234.50"
    assert (swiss.format_cents_per_kwh(125_000), swiss.list_separator) == ("12.50 Rp./kWh", ";")
    assert austrian.format_cents(123_450) == "1.234,50\xa0CHF"


def test_a_swiss_folder_in_euros_opens_but_is_not_billed_with_the_profile_in_francs(tmp_path):
    assert init(tmp_path / "c").exit_code == 0
    settings = edit_settings(Office.open(tmp_path / "c"), country='"CH"').settings
    with pytest.raises(InputError, match="CHF"):
        settings.tax.get_status("private")


def test_the_pages_mention_neither_euros_nor_sepa(tmp_path):
    office = copy_office(found, tmp_path)
    close_november(office)
    paths = "members", "members/applications", "settings/sender", "payments", "payments/files"
    with clicking(office.folder) as client:
        pages = [client.get(f"/office/{path}") for path in paths]
    for page in pages:
        assert page.status_code == 200
        assert not any(word in words_of(page) for word in ("SEPA", "€", "EUR", "irect debit"))
    assert SELLER_IBAN in words_of(pages[-1])


@pytest.mark.parametrize(
    ("country", "bank", "expected"),
    [("CH", 29_999, False), ("CH", 30_000, True), ("LI", 31_999, True), ("CH", 32_000, False)],
)
def test_a_qr_iban_has_a_bank_number_of_the_reserved_range(country, bank, expected):
    account = f"{bank}123000889012"
    digits = iban.calc_check_digits(f"{country}00{account}")
    assert is_qr_iban(f"{country}{digits}{account}") == expected


@pytest.mark.parametrize(
    "change", [{"iban": INVOICE.seller.iban}, {"town": " "}, {"country": "XX"}]
)
def test_a_payee_without_a_swiss_account_or_an_address_gets_no_qr_bill(change):
    assert make_qr_bill(replace(SWISS, seller=replace(PAYEE, **change)), "") is None


def test_the_code_alone_asks_for_the_same_payment_as_the_whole_bill(payloads):
    document = replace(SWISS, reference="RF18539007547034", qr_iban=QR_IBAN, paid_cents=722)
    bill = make_qr_bill(document, "Invoice")
    whole, code = bill.draw(), bill.draw_code()
    assert ('width="210mm"' in whole, 'width="210mm"' in code) == (True, False)
    assert code.count("<path") == whole.count("<path") > 0
    # The reference is not one of a document number, so it has no QR reference.
    fields = [(item[3], item[18], item[28]) for item in payloads]
    assert fields == [(IBAN, "20.00", document.reference)] * 2
