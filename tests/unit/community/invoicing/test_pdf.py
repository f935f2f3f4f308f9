"""A page says what a member needs, in its language, and takes every text as text."""

import io
from dataclasses import replace
from datetime import date

import pytest
import segno
from pypdf import PdfReader
from tests.support.document_cases import (
    COMMUNITY,
    INVOICE,
    MANDATE,
    MEMBER,
    SELF_BILLED,
    SMALL,
    days,
    lines,
    taxed,
)

from gridpact.community.invoicing import Document, Vat
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.pdf import page_of, write_pdf
from gridpact.community.invoicing.vat import vat_of
from gridpact.core.errors import InputError
from gridpact.core.text import translation


def text_of(pdf: bytes) -> str:
    """All text of a PDF, with single spaces."""
    pages = [page.extract_text() for page in PdfReader(io.BytesIO(pdf)).pages]
    return " ".join(" ".join(pages).split())


def test_pdf_holds_page_xml_and_attachments() -> None:
    pdf = write_pdf(INVOICE, {"proof.json": b"{}"})
    reader = PdfReader(io.BytesIO(pdf))
    assert len(reader.pages) == 1
    assert dict(reader.attachments) == {
        "factur-x.xml": [write_xml(INVOICE)],
        "proof.json": [b"{}"],
    }
    text = text_of(pdf)
    for expected in (
        "Rechnung R-2026-0017",
        "Zu zahlen bis 24. Dezember 2026 27,22 €",
        "18,64 € mehr gekostet",
        "214,312 kWh 12,00 ct/kWh 25,72 €",
        "Kleinunternehmer, § 6 Abs. 1 Z 27 UStG 1994",
        "AT61 1904 3002 3457 3201",
        "7K4M-QX2P",
    ):
        assert expected in text


def test_attachments_keep_their_bytes_and_their_relationship() -> None:
    files = {"bill.proof.json": '{"ü": "\\n"}\r\n'.encode(), "scan": bytes(range(256))}
    reader = PdfReader(io.BytesIO(write_pdf(INVOICE, files)), strict=True)
    assert {name: reader.attachments[name][0] for name in files} == files
    specs = [spec.get_object() for spec in reader.root_object["/AF"]]
    assert {
        spec["/F"]: (spec["/AFRelationship"], spec["/EF"]["/F"]["/Subtype"]) for spec in specs
    } == {
        "factur-x.xml": ("/Alternative", "/text/xml"),
        "bill.proof.json": ("/Supplement", "/application/json"),
        "scan": ("/Supplement", "/application/octet-stream"),
    }


def test_metadata_holds_a_name_as_text() -> None:
    name = "<b> & \"Ток\" 'Ήλιος' ]]> ) endobj startxref 1"
    pdf = write_pdf(replace(INVOICE, seller=replace(INVOICE.seller, name=name)))
    reader = PdfReader(io.BytesIO(pdf), strict=True)
    assert (reader.metadata.author, reader.xmp_metadata.dc_creator) == (name, [name])


def test_pdf_is_pdf_a_3_with_its_fonts() -> None:
    reader = PdfReader(io.BytesIO(write_pdf(INVOICE)))
    metadata = reader.trailer["/Root"]["/Metadata"].get_data()
    assert b"<pdfaid:part>3<" in metadata
    assert b"<fx:ConformanceLevel>EN 16931<" in metadata
    # PDF/A allows the `fx` properties only with their schema, in the one list of schemas.
    assert b"<pdfaSchema:prefix>fx<" in metadata
    assert metadata.count(b"<pdfaExtension:schemas>") == 1
    assert metadata.startswith(b"<?xpacket begin=")
    fonts = reader.pages[0]["/Resources"]["/Font"].values()
    assert {font.get_object()["/BaseFont"].partition("+")[2] for font in fonts} == {
        "OpenSans",
        "OpenSans-Semibold",
    }


def test_markup_stays_text() -> None:
    name, what = "#strong[Ann] *b* $x$ <i>&amp;", "= 100% \\ // @all"
    document = replace(
        INVOICE,
        buyer=replace(MEMBER, name=name),
        lines=lines((what, 1000, "kWh", 120_000, SMALL)),
        notes=("_so_ #eval(1)",),
    )
    text = text_of(write_pdf(document))
    assert name in text
    assert what in text
    assert "_so_ #eval(1)" in text


def test_long_document_goes_on_with_its_header() -> None:
    rows = [(f"Tag {i}", -1000, "kWh", 120_000, SMALL) for i in range(1, 31)]
    pages = PdfReader(io.BytesIO(write_pdf(replace(INVOICE, lines=lines(*rows))))).pages
    assert len(pages) == 2
    for number, page in enumerate(pages, 1):
        assert "Menge" in page.extract_text()
        assert f"Seite {number} von 2" in " ".join(page.extract_text().split())
    assert "Auszahlung" in pages[1].extract_text()  # 30 corrections: the member gets money


@pytest.mark.parametrize("language", ["de", "en"])
@pytest.mark.parametrize("notes", [1, 8])
def test_every_page_has_an_item_whatever_their_number(language: str, notes: int) -> None:
    page_counts = set()
    for count in (*range(1, 13), *range(38, 48)):  # around the ends of the first two pages
        rows = [(f"Posten {i}", 1000, "kWh", 120_000, SMALL) for i in range(count)]
        document = replace(INVOICE, lines=lines(*rows), notes=("Text",) * notes, language=language)
        texts = [page.extract_text() for page in PdfReader(io.BytesIO(write_pdf(document))).pages]
        items = [text.count("Posten") for text in texts]
        assert (min(items) > 0, sum(items)) == (True, count)
        assert document.check_code in texts[-1]
        page_counts.add(len(texts))
    assert page_counts == {1, 2, 3}


def test_notes_that_are_longer_than_a_page_are_all_printed_on_the_paper() -> None:
    document = replace(INVOICE, notes=tuple(f"Hinweis {i}" for i in range(90)))
    pages = PdfReader(io.BytesIO(write_pdf(document))).pages
    counts = [page.extract_text().count("Hinweis") for page in pages]
    assert sum(counts) == 90
    assert max(counts) < 80  # More lines would run over the lower edge.


@pytest.mark.parametrize("document", [INVOICE, SELF_BILLED, replace(INVOICE, organiser=COMMUNITY)])
def test_a_loss_reads_differently_from_a_saving_and_has_no_minus(document: Document) -> None:
    def state(saved_cents: int, other_cents: int) -> list[list[str]]:
        changed = replace(
            document,
            elsewhere_cents=document.total_cents + document.sign * saved_cents,
            network_fee_micro_per_kwh=0,
            other_saved_cents=other_cents,
        )
        return page_of(changed, with_payment=False)["sentences"][:2]

    for gain, loss in zip(state(56, 471), state(-56, -471), strict=True):
        assert gain[1] == loss[1]  # the amount
        assert gain != loss


def test_code_is_what_banks_apps_read() -> None:
    """The eleven lines of EPC069-12, version 002, in ISO 8859-1."""
    content = (
        "BCD\n002\n2\nSCT\nBKAUATWW\nEnergiegemeinschaft Sonnental\nAT611904300234573201\n"
        "EUR27.22\n\n\nR-2026-0017"
    )
    expected = io.BytesIO()
    code = segno.make_qr(content.encode("latin-1"), error="m", boost_error=False)
    code.save(expected, kind="svg", border=0)
    assert page_of(INVOICE)["payment"]["code"] == expected.getvalue().decode()


@pytest.mark.parametrize(
    ("document", "due", "payment"),
    [
        (INVOICE, "Zu zahlen bis 24. Dezember 2026", "So zahlen Sie"),
        (replace(INVOICE, mandate=MANDATE), "Wir buchen am 24. Dezember 2026 ab", "Lastschrift"),
        (SELF_BILLED, "Sie bekommen bis 24. Dezember 2026", "Auszahlung"),
        (replace(INVOICE, cancels="R-1"), "Aufgehobener Betrag", None),
        (replace(SELF_BILLED, cancels="G-1"), "Aufgehobener Betrag", None),
        (replace(INVOICE, number=""), "Voraussichtlich zu zahlen", None),
        (replace(SELF_BILLED, number=""), "Voraussichtlich bekommen Sie", None),
        (
            replace(INVOICE, lines=lines(("Strom", 0, "kWh", 120_000, SMALL))),
            "Nichts zu zahlen",
            None,
        ),
        (
            replace(SELF_BILLED, lines=lines(("Korrektur", -1000, "kWh", 120_000, SMALL))),
            "Zu zahlen bis 24. Dezember 2026",
            "So zahlen Sie",
        ),
    ],
)
def test_page_says_who_pays(document: Document, due: str, payment: str | None) -> None:
    page = page_of(document)
    assert page["due"].replace("\N{NO-BREAK SPACE}", " ") == due
    assert (page["payment"] or {}).get("title") == payment


def test_post_abroad_names_the_country() -> None:
    german = replace(MEMBER, post_code="83395", town="Freilassing", country="DE")
    assert page_of(replace(INVOICE, buyer=german))["member_lines"][-1] == "DE-83395 Freilassing"
    assert page_of(INVOICE)["member_lines"][-1] == "4020 Linz"


def test_totals_show_each_rate() -> None:
    reduced = Vat("S", 100)
    rows = lines(
        ("Strom", 1000, "kWh", 10_000_000, vat_of("AT", "standard")),
        ("Buch", 1000, "piece", 5_000_000, reduced),
    )
    totals = page_of(replace(INVOICE, language="en", lines=rows))["totals"]
    assert totals == [
        ["Total without VAT", "€15.00"],
        ["20% VAT on €10.00", "€2.00"],
        ["10% VAT on €5.00", "€0.50"],
        ["Total", "€17.50"],
    ]


def test_totals_show_what_was_paid_before() -> None:
    """The old invoice's money is on its way back to the member, who pays the new one whole."""
    page = page_of(replace(INVOICE, language="en", paid_cents=1665, sent_cents=-1665))
    assert page["totals"] == [
        ["Total", "€27.22"],
        ["Already paid", "\N{MINUS SIGN}€16.65"],
        ["Transfer to you under way", "€16.65"],
        ["Open", "€27.22"],
    ]
    credit = page_of(replace(SELF_BILLED, paid_cents=6000))
    assert credit["due"].startswith("Schon an Sie überwiesen 60,00\N{NO-BREAK SPACE}€ · Zu zahlen")


def test_chart_of_a_year_has_twelve_bars() -> None:
    year = replace(INVOICE, days=tuple(days(date(2025, 1, 1), 365)))
    assert [bar[0] for bar in page_of(year)["chart"]["bars"]][:3] == ["Jän", "Feb", "Mär"]
    assert len(page_of(year)["chart"]["bars"]) == 12
    assert len(page_of(INVOICE)["chart"]["bars"]) == 30


def test_preview_has_no_xml_and_needs_no_account() -> None:
    pdf = write_pdf(replace(INVOICE, number="", seller=replace(COMMUNITY, iban="")))
    assert not PdfReader(io.BytesIO(pdf)).attachments
    assert "Vorschau: Rechnung" in text_of(pdf)


@pytest.mark.parametrize(
    ("document", "words"),
    [
        (replace(INVOICE, lines=()), "has no lines"),
        (replace(INVOICE, due=date(2026, 1, 1)), "January 2026 is before the day of issue"),
        (replace(INVOICE, last_day=date(2026, 1, 1)), "is before the first day"),
        (replace(INVOICE, reference="x" * 141), "141 characters, but banks accept only 1 to 140"),
        (replace(INVOICE, seller=replace(COMMUNITY, iban="")), "seller.iban: is empty"),
        (
            replace(INVOICE, buyer=replace(MEMBER, iban="AT00")),
            "buyer.iban: 'AT00' is not a valid IBAN",
        ),
        (replace(INVOICE, buyer=replace(MEMBER, iban="AT48 3200 0000 1234 5864")), "written as"),
        (replace(SELF_BILLED, mandate=MANDATE), "direct debits are for invoices"),
        (replace(INVOICE, buyer=replace(MEMBER, name=" ")), "buyer.name: is empty"),
        (replace(INVOICE, buyer=replace(MEMBER, country="at")), "two capital letters"),
        (replace(INVOICE, buyer=replace(MEMBER, town="Li\x00nz")), "buyer.town: 'Li\\x00nz'"),
        (replace(INVOICE, buyer=replace(MEMBER, name="\U0010fffd")), "install a font"),
        (replace(INVOICE, buyer=replace(MEMBER, town="Li\ud800nz")), "cannot be printed"),
        (replace(INVOICE, notes=("Thank you", "\x07")), "notes.2: "),
        (replace(INVOICE, mandate=MANDATE, buyer=replace(MEMBER, iban="")), "collects from"),
        (replace(SELF_BILLED, seller=replace(MEMBER, tax_number="")), "seller.tax_number"),
        (
            taxed(replace(SELF_BILLED, seller=replace(MEMBER, tax_number="")), SMALL),
            "seller.tax_number",
        ),
        (taxed(INVOICE, vat_of("AT", "reverse_charge")), "buyer.vat_id"),
        (taxed(INVOICE, Vat("E")), "needs rate 0 and a reason"),
        (
            replace(
                INVOICE, lines=(*taxed(INVOICE, vat_of("AT", "private")).lines, *INVOICE.lines)
            ),
            "on a separate document",
        ),
        (
            replace(INVOICE, lines=lines(("Strom", 1000, "kWh", -1, SMALL))),
            "make the quantity negative",
        ),
    ],
)
def test_bad_input_is_named(document: Document, words: str) -> None:
    with pytest.raises(InputError) as caught:
        write_pdf(document)
    assert words in str(caught.value)
    assert "document R-2026-0017" in str(caught.value) or "G-2026-0004" in str(caught.value)


def test_unknown_status_names_the_known_ones() -> None:
    with pytest.raises(InputError, match="flat_rate_farmer in DE; use one of private"):
        vat_of("DE", "flat_rate_farmer")


FRENCH = r"""
msgid ""
msgstr "Plural-Forms: nplurals=2; plural=(n > 1);\n"

msgid "Invoice"
msgstr "Facture"

msgid "To pay by {day}"
msgstr "À payer avant le {day}"

msgid "{count} month"
msgid_plural "{count} months"
msgstr[0] "{count} mois"
msgstr[1] "{count} mois"
"""


def test_one_po_file_adds_a_language(tmp_path, monkeypatch) -> None:
    invoice = replace(INVOICE, language="fr", buyer=replace(MEMBER, vat_id="ATU99999999"))
    monkeypatch.setattr(translation, "LOCALE_FOLDER", tmp_path)
    with pytest.raises(InputError, match="language: There is no translation for the language 'fr'"):
        write_pdf(invoice)
    (tmp_path / "fr.po").write_text(FRENCH, encoding="utf-8")
    large = lines(
        ("Électricité", 10_000_000, "kWh", 120_000, SMALL), ("Cotisation", 2000, "month", 0, SMALL)
    )
    invoice = taxed(replace(invoice, lines=large), vat_of("AT", "reverse_charge", "fr"))
    text = text_of(write_pdf(invoice))
    for expected in ("Facture R-2026-0017", "avant le 24 décembre 2026", "1 200,00 €", "2 mois"):
        assert expected in text
    assert "How to pay" in text  # Messages without a translation stay English.
    assert b"Reverse charge" in write_xml(invoice)  # So does wording that the tax profile lacks.


def test_a_credit_note_without_vat_shows_the_sellers_vat_id():
    lines = tuple(replace(line, vat=vat_of("AT", "private")) for line in SELF_BILLED.lines)
    note = replace(SELF_BILLED, lines=lines, seller=replace(MEMBER, vat_id="ATU13585627"))
    assert "ATU13585627" in text_of(write_pdf(note))
