"""What a community writes to its members keeps the rules of EN 16931, whatever their VAT is."""

import dataclasses
from datetime import date
from itertools import product

import msgspec
import pytest
from tests.support.community_folder import ADA, FIRST, TODAY, day_file, join, take
from tests.support.document_cases import COMMUNITY, MANDATE, MEMBER
from tests.support.document_rules import broken_rules

from gridpact.community.actions.billing.issuance.member_documents import documents_of
from gridpact.community.billing.compared_energy import ComparedEnergy
from gridpact.community.billing.daily_energy import read_days
from gridpact.community.billing.documents import make_writer
from gridpact.community.billing.drafts import Row, Writer
from gridpact.community.billing.shared_rows import sum_shared_rows
from gridpact.community.invoicing import Document
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.types import Day, Vat
from gridpact.community.member_types import Holding, Member
from gridpact.community.members.directory import read_people
from gridpact.community.office import Office
from gridpact.community.tariffs.prices import Comparison
from gridpact.core.errors import InputError
from gridpact.core.model import BillLine, LineKind
from gridpact.core.text.translation import Translator
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.days.types import midnight_s

IBAN = "AT483200000012345864"


def lines() -> list[BillLine]:
    """A month at two prices, and a day of the month before that was corrected."""
    rows = [("2026-11-01", 0, 41_234, 12), ("2026-11-16", 0, 20_001, 14)]
    rows += [("2026-10-09", -1, 8_000, 12), ("2026-10-09", 1, 2_000, 12)]
    return [
        BillLine(midnight_s(day), kind, correction, "", wh, 20_000 * cents, 0)
        for kind in (LineKind.PURCHASE, LineKind.SALE)
        for day, correction, wh, cents in rows
    ]


@pytest.mark.parametrize("vat", ["small_business", "standard"])
@pytest.mark.parametrize("country", ["AT", "DE"])
def test_documents_of_every_vat_status_keep_the_rules(
    office: Office, country: str, vat: str
) -> None:
    """Invoice with fee and correction, credit note, and both taken back and replaced."""
    rows = f"Name;Zählpunkt;IBAN;Mandat-Dat.\nAda Moser;{ADA};{IBAN};01.10.2026\n"
    join(office, rows + "Sun GmbH;AT2;;\n")
    prices = msgspec.structs.replace(office.settings.prices, fee_per_month=1.5)
    sender = msgspec.structs.replace(
        office.settings.sender, creditor_id="AT61ZZZ01234567890", vat_id="ATU12345675"
    )
    office.settings = msgspec.structs.replace(
        office.settings, country=country, vat=vat, prices=prices, sender=sender
    )
    ada = read_people(office.folder)[0]
    written = []
    for status in office.settings.tax.vat:
        party = dataclasses.replace(
            ada.member.party, tax_number="12 345/6789", street="Weg 1", town="Linz", country=country
        )
        member = dataclasses.replace(ada.member, vat=status, party=party)
        person = msgspec.structs.replace(ada, member=member)
        written += documents_of(office, person, "2026-11", lines(), TODAY)
    kinds = product(written, ({"replaces": "1"}, {"cancels": "1", "issued": date(2026, 12, 9)}))
    found: dict[str, list[str]] = {}
    for n, (document, fields) in enumerate([*((one, {}) for one in written), *kinds], start=1):
        paper: Document = dataclasses.replace(document, number=f"{n}", reference="1", **fields)
        if broken := broken_rules(write_xml(paper)):
            found[f"{paper.kind} {paper.lines[0].vat.category} {fields}"] = broken
    assert found == {}
    assert {one.kind for one in written} == {"invoice", "self_billed"}


def test_whoever_has_to_mend_something_is_told_where(office: Office) -> None:
    """The community has no address, and Ada is a business without a tax number."""
    sender = msgspec.structs.replace(office.settings.sender, street="", town="")
    office.settings = msgspec.structs.replace(office.settings, sender=sender)
    ada = read_people(office.folder)[0]
    with pytest.raises(InputError) as invoice:
        documents_of(office, ada, "2026-11", lines()[:1], TODAY)
    business = msgspec.structs.replace(ada, member=dataclasses.replace(ada.member, vat="standard"))
    with pytest.raises(InputError) as credit_note:
        documents_of(office, business, "2026-11", lines()[-1:], TODAY)
    assert [[one.where for one in each.value.problems] for each in (invoice, credit_note)] == [
        ["community.toml, [sender] street"],
        ["document Ada Moser, seller.tax_number", "document Ada Moser, seller.street"],
    ]
    places = [error.value.problems[0].where_source for error in (invoice, credit_note)]
    assert [str(place.browser_variant) for place in places] == [
        "Settings, Street and number",
        "Member Ada Moser, Tax number",
    ]


def test_the_grid_pays_a_farmer_the_same_vat(office: Office) -> None:
    """41.234 kWh at 12 cents, and at 8 from the grid, both with 13 %."""
    ada = read_people(office.folder)[0]
    party = dataclasses.replace(ada.member.party, tax_number="1", street="Weg 1", town="Linz")
    member = dataclasses.replace(ada.member, vat="flat_rate_farmer", party=party)
    person = msgspec.structs.replace(ada, member=member)
    (paper,) = documents_of(office, person, "2026-11", lines()[4:5], TODAY)
    assert (paper.total_cents, paper.elsewhere_cents) == (559, 373)


def test_energy_that_is_taken_back_lowers_the_saving(office: Office) -> None:
    """A month has only a correction: Ada took 6 kWh less."""
    (paper,) = documents_of(office, read_people(office.folder)[0], "2026-11", lines()[2:4], TODAY)
    assert (paper.total_cents, paper.saved_cents) == (-72, -6 * (32 - 5 - 12))
    assert any("Verglichen" in note for note in paper.notes)


@pytest.mark.parametrize(("energy_wh", "has_note"), [(1000, False), (1034, True)])
def test_a_note_explains_a_row_that_rounding_has_moved(office, energy_wh, has_note) -> None:
    """Two rows of 12.408 cents add up to 25 cents."""
    rows = [
        BillLine(midnight_s(day), LineKind.PURCHASE, correction, "", energy_wh, 240_000, 0)
        for day, correction in (("2026-11-01", 0), ("2026-10-09", 1))
    ]
    (invoice,) = documents_of(office, read_people(office.folder)[0], "2026-11", rows, TODAY)
    assert any("nur die Summe" in note for note in invoice.notes) == has_note


def describe(document):
    return [
        (line.quantity_milli, line.price_micro, line.net_cents, line.first_day, line.last_day)
        for line in document.lines
    ]


def test_a_month_has_one_row_for_each_price_and_each_corrected_day(office):
    another_day = BillLine(midnight_s("2026-11-02"), LineKind.PURCHASE, 0, "", 766, 240_000, 0)
    ada = read_people(office.folder)[0]
    (invoice,) = documents_of(office, ada, "2026-11", [*lines()[:4], another_day], TODAY)
    november, corrected = (date(2026, 11, 1), date(2026, 11, 30)), (date(2026, 10, 9),) * 2
    assert describe(invoice) == [
        (20_001, 140_000, 280, date(2026, 11, 16), date(2026, 11, 16)),
        (42_000, 120_000, 504, date(2026, 11, 1), date(2026, 11, 2)),
        (-6_000, 120_000, -72, *corrected),
    ]
    assert [line.what.startswith("Korrektur") for line in invoice.lines] == [False, False, True]
    assert (invoice.first_day, invoice.last_day, invoice.total_cents) == (*november, 712)
    assert (invoice.issued, (invoice.due - TODAY).days) == (TODAY, office.settings.due_days)


def test_a_change_of_the_vat_rate_splits_the_rows_of_shared_energy():
    days = list(days_between(date(2026, 11, 1), date(2026, 11, 30)))
    before, after = Vat("S", 190), Vat("S", 160)
    daily = [
        BillLine(midnight_s(str(day)), LineKind.PURCHASE, 0, "", 1000, 240_000, 0) for day in days
    ]
    rows = sum_shared_rows(
        daily, "invoice", Translator("en"), days, lambda day: before if day.day < 11 else after, {}
    )
    assert [(row.first_day.day, row.last_day.day, row.vat) for row in rows] == [
        (11, 30, after),
        (1, 10, before),
    ]
    assert [row.quantity_milli for row in rows] == [20_000, 10_000]


def test_each_day_is_divided_between_the_community_and_the_grid(office):
    """Ada takes 24 kWh and Sun feeds in 16, of which they share 8."""
    take(office, day_file(office.folder.parent, FIRST))
    ada, sun = read_people(office.folder)
    days = [FIRST, FIRST.replace(day=2)]
    assert read_days(office, ada, LineKind.PURCHASE, days) == ([Day(FIRST, 8_000, 16_000)], [])
    assert read_days(office, sun, LineKind.SALE, days) == ([Day(FIRST, 8_000, 8_000)], [])
    assert read_days(office, sun, LineKind.PURCHASE, days) == ([Day(FIRST, 0, 0)], [])


def test_documents_use_the_notation_of_the_communitys_country(office):
    assert make_writer(office, "2026-11", TODAY).translator == Translator("de", "AT", "EUR")


LAST = date(2026, 11, 30)
WRITER = Writer(
    community=COMMUNITY,
    translator=Translator("en"),
    first_day=FIRST,
    last_day=LAST,
    issued=TODAY,
    due=TODAY,
)
FEE = Row("Fee", 1000, 1_000_000, unit="month")


@pytest.mark.parametrize(
    ("kind", "points"), [("invoice", "ends takes"), ("self_billed", "ends gives")]
)
def test_a_document_names_the_points_of_its_direction_that_take_part_in_its_period(kind, points):
    holdings = (
        Holding(point="before", last_day=date(2026, 10, 31)),
        Holding(point="ends", last_day=FIRST),
        Holding(point="takes", gives=False, first_day=LAST),
        Holding(point="gives", takes=False, first_day=LAST),
        Holding(point="after", first_day=date(2026, 12, 1)),
    )
    document = WRITER.write(Member(MEMBER, holdings), kind, [FEE], (), ())
    assert document.metering_points == tuple(points.split())


@pytest.mark.parametrize(
    ("kind", "changes", "mandate"),
    [
        ("invoice", {}, MANDATE),
        ("self_billed", {}, None),
        ("invoice", {"sepa": False}, None),
        ("invoice", {"community": dataclasses.replace(COMMUNITY, creditor_id="")}, None),
    ],
)
def test_only_an_invoice_of_a_sepa_creditor_uses_the_mandate(kind, changes, mandate):
    writer = dataclasses.replace(WRITER, **changes)
    assert writer.write(Member(MEMBER, (), MANDATE), kind, [FEE], (), ()).mandate == mandate


@pytest.mark.parametrize(("energy_wh", "cents", "notes"), [(-1, None, 0), (0, None, 0), (1, 3, 1)])
def test_any_billed_energy_is_compared_at_the_prices_of_its_days(energy_wh, cents, notes):
    compared = [
        ComparedEnergy(LAST, 50, Comparison(450_000, 0, 50_000)),
        ComparedEnergy(FIRST, 50, Comparison(250_000, 0, 50_000)),
    ]
    rows, days = [Row("Energy", energy_wh, 120_000)], (Day(FIRST, 1, 0),)
    document = WRITER.write(Member(MEMBER, ()), "invoice", rows, days, compared)
    assert (document.elsewhere_cents, len(document.notes)) == (cents, notes)
    assert all("35.00" in note for note in document.notes)
    assert document.days == (days if energy_wh else ())


PRIVATE, DAMAGES, EXEMPT = Vat("O", 0, "Private."), Vat("O", 0, "Damages."), Vat("E", 0, "Small.")


@pytest.mark.parametrize(
    ("vats", "expected"),
    [
        ([PRIVATE, DAMAGES], [Vat("O", 0, "Private. Damages.")] * 2),
        ([EXEMPT, DAMAGES], [Vat("E", 0, "Small. Damages.")] * 2),
        ([Vat("S", 200), DAMAGES], [Vat("S", 200), Vat("E", 0, "Damages.")]),
        ([EXEMPT, Vat("E", 0, "Small. Damages.")], [Vat("E", 0, "Small. Damages.")] * 2),
    ],
)
def test_rows_without_vat_share_one_category_and_name_each_reason_once(vats, expected):
    rows = [FEE._replace(vat=vat) for vat in vats]
    document = WRITER.write(Member(MEMBER, ()), "invoice", rows, (), ())
    assert [line.vat for line in document.lines] == expected
