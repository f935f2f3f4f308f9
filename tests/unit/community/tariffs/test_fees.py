"""Fees and comparison prices apply from their dates, and one-off fees are billed exactly once."""

from dataclasses import replace
from datetime import date

import msgspec
import pytest
from tests.support.community_folder import ADA, BEN, TODAY, day_file, month, take
from tests.support.tariff_settings import close_period, edit_settings

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.member_documents import documents_of
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.member_types import Holding
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY
from gridpact.core.errors import InputError
from gridpact.core.model import BillLine, LineKind
from gridpact.ledger.days.types import midnight_s
from gridpact.node.signer.keyfile import unlock


def fee(key, per, amount):
    return f'[fees.{key}]\ntext = "{key}"\nper = "{per}"\namount = {{{amount}}}\n'


def draft(office, period, holdings=None, lines=()):
    ada = read_people(office.folder)[0]
    if holdings:
        ada = msgspec.structs.replace(ada, member=replace(ada.member, holdings=holdings))
    return documents_of(office, ada, period, lines, date(2027, 6, 1))


def amounts(documents):
    return [(line.what, line.net_cents) for document in documents for line in document.lines]


def test_a_fee_raised_from_january_is_not_billed_for_november(office):
    office = edit_settings(office, fee_per_month="{2026-11-01 = 1, 2027-01-01 = 3}")
    periods = ("2026-10", "2026-11", "2027-01")
    totals = [sum(cents for _, cents in amounts(draft(office, period))) for period in periods]
    assert totals == [0, 100, 300]


def test_a_quarter_bills_each_month_at_its_own_fee(office):
    office = edit_settings(
        office, billing='"quarter"', fee_per_month="{2026-01-01 = 1, 2026-12-01 = 3}"
    )
    (invoice,) = draft(office, "2026-q4")
    assert [(line.quantity_milli, line.net_cents, line.last_day) for line in invoice.lines] == [
        (2000, 200, date(2026, 11, 30)),
        (1000, 300, date(2026, 12, 31)),
    ]


def test_monthly_fees_are_prorated_by_days_except_the_released_one(office):
    fees = fee("meter", "meter-month", "2026-01-01 = 3")
    fees += fee("service", "member-month", "2026-01-01 = 6, 2026-11-16 = 12")
    office = edit_settings(office, fees, fee_per_month=1, language='"en"')
    holdings = (
        Holding(point=ADA, first_day=date(2026, 11, 7)),
        Holding(point=BEN, first_day=date(2026, 11, 10), last_day=date(2026, 11, 15)),
    )
    assert amounts(draft(office, "2026-11", holdings)) == [
        ("Membership fee", 100),
        (f"meter, {ADA}", 240),  # 24 of 30 days
        (f"meter, {BEN}", 60),
        ("service", 180),  # 9 days
        ("service", 600),
    ]


@pytest.mark.parametrize(
    ("joined", "cents"),
    [("2026-09-30", []), ("2026-10-05", [2000]), ("2026-11-20", [2500]), ("2026-12-01", [])],
)
def test_a_joining_fee_has_the_amount_of_the_first_day(office, joined, cents):
    office = edit_settings(office, fee("entry", "joining", "2026-10-01 = 20, 2026-11-15 = 25"))
    holdings = (Holding(point=ADA, first_day=date.fromisoformat(joined)),)
    assert amounts(draft(office, "2026-11", holdings)) == [("entry", n) for n in cents]


@pytest.mark.parametrize("order", [("2026-11", "2026-12"), ("2026-12", "2026-11")])
def test_a_one_off_fee_is_billed_once_across_cancellation_and_replacement(office, order):
    office = edit_settings(office, fee("levy", "once", "2026-11-15 = 10"))
    month(office)
    documents = close_period(office, "2026-11")
    cancelled = documents.pop(0)
    assert ("levy", 1000) in amounts([cancelled])
    cancel(office, cancelled.number, unlock(office.folder / KEY), TODAY)
    days = [day_file(office.folder.parent, date(2026, 12, n)) for n in range(1, 32)]
    rows = [row for path in days for row in path.read_text().splitlines()[1:]]
    days[0].write_text("\n".join([days[0].read_text().splitlines()[0], *rows]))
    take(office, days[0])
    for period in order:
        documents += close_period(office, period)
    payers = [doc.buyer.name for doc in documents for line in doc.lines if line.what == "levy"]
    assert sorted(payers) == ["Ada Moser", "Sun GmbH"]


def test_the_comparison_uses_each_days_price_and_includes_fees(office):
    retail = "{2026-01-01 = 32, 2026-11-16 = 25, 2027-01-01 = 90}"
    office = edit_settings(office, retail=retail, fee_per_month=50, language='"en"')
    lines = [
        BillLine(midnight_s(day), LineKind.PURCHASE, 0, "", 100_000, 240_000, 0)
        for day in ("2026-11-01", "2026-11-16")
    ]
    (invoice,) = draft(office, "2026-11", lines=lines)
    assert (invoice.elsewhere_cents, invoice.total_cents) == (2700 + 2000, 2400 + 5000)
    assert invoice.saved_cents == -2700
    assert "€27.00" in "".join(page_of(invoice)["sentences"][0])
    assert "28.50" in invoice.notes[-1]  # the mean of 32 and 25 cents


def test_the_comparison_has_vat_on_both_sides_and_says_so(office):
    office = edit_settings(office, vat='"standard"', language='"en"')
    line = BillLine(midnight_s("2026-11-01"), LineKind.PURCHASE, 0, "", 100_000, 240_000, 0)
    (invoice,) = draft(office, "2026-11", lines=[line])
    assert (invoice.elsewhere_cents, invoice.energy_cents) == (3200 - 500, 1200 + 240)
    assert invoice.notes[-1].endswith("include VAT and are compared with our prices plus VAT.")


@pytest.mark.parametrize(
    ("text", "error"),
    [
        (
            fee("levy", "once", "2026-11-15 = 10, 2027-11-15 = 10"),
            "fees.levy: a one-off fee",
        ),
        (fee("levy", "joining", "2026-11-15 = 1001"), "1001 is too high; the limit is 1000"),
        (
            '[fees.meter]\ntext = "Meter"\nper = "meter-month"\namount = 0.6',
            r"fees.meter: amount = 0.6 needs .* write amount = \{YYYY-MM-DD = 0.6\}",
        ),
        (
            '[time_of_day.noon]\nhours = "11:00-14:00"\nshared = 9\ndelivered = 7',
            r"time_of_day.noon: .* write shared = \{YYYY-MM-DD = 9\}",
        ),
        (fee("levy", "year", "2026-11-15 = 1"), "'year'"),
        (fee("levy", "once", "2026-11-15 = nan"), "fees"),
    ],
)
def test_a_wrong_fee_is_rejected(office, text, error):
    with pytest.raises(InputError, match=error):
        edit_settings(office, text)
