"""Consortia that have issued honest documents of every kind, some of which are cancelled."""

from datetime import date, timedelta

from tests.support import community_folder, contract_market
from tests.support.community_folder import ADA, BEN, SUN, SUNNY
from tests.support.sepa_office import configure
from tests.support.sharing_consortium import found_sharing
from tests.support.trading_community import run

from gridpact.community.billing.issue_log import read_closed_bills
from gridpact.community.database.connection import write_database
from gridpact.community.database.invoices import reserve_serial
from gridpact.community.settings import CONTRACTS, example

ACCOUNT, OTHER_ACCOUNT = "AT611904300234573201", "DE02120300000000202051"
"""The community's IBAN, and one that nobody in the community has."""
FIRST_DAY, PERIOD = date(2026, 10, 31), "2026-11"
_TABLE = "Mitgliedsnummer;Name;Zählpunkt;Richtung;von;Straße;PLZ;Ort;IBAN\n" + "".join(
    f"{number};{name};{point};{direction};{FIRST_DAY};Weg {number};4020;Linz;{iban}\n"
    for number, name, point, direction, iban in (
        (1, "Ada Moser", ADA, "Verbrauch", "AT026000000001349870"),
        (2, "Sun GmbH", SUN, "Erzeugung", "AT483200000012345864"),
        (2, "Sun GmbH", BEN, "Verbrauch", "AT483200000012345864"),
    )
)


def list_issued(consortium):
    """Return each document with its PDF, in the order of issue."""
    return [
        (document, consortium.office / "documents" / period / f"{document.number}.pdf")
        for period, bills in read_closed_bills(consortium.open()).items()
        for bill in bills
        for document in bill.documents
    ]


def _import_days(consortium, first_day, count):
    rows = [f"Zeit;{ADA};{SUN};{BEN}"]
    for day in (first_day + timedelta(number) for number in range(count)):
        rows += [f"{day:%d.%m.%Y} {hour:02}:00;1;{2 * (hour in SUNNY)};0,5" for hour in range(24)]
    path = consortium.office.parent / "readings.csv"
    path.write_text("\n".join(rows) + "\n", encoding="utf-8")
    community_folder.take(consortium.open(), path)


def found_with_a_day(parent):
    """Found a sharing consortium with a monthly fee, whose October is ready to be billed."""
    settings = example("Sonnfeld", "Europe/Vienna", "en")
    settings = settings.replace("fee_per_month = 0", "fee_per_month = 2")
    consortium = found_sharing(parent, settings=settings, table=_TABLE, witness="")
    configure(consortium.open(), minimum_amount=5, netting="true")
    _import_days(consortium, FIRST_DAY, 1)
    return consortium


def issue_by_sharing(parent):
    """Bill two months, with set-offs, amounts brought forward, skipped numbers and replacements."""
    consortium = found_with_a_day(parent)
    run("community", "close", consortium.office, "2026-10")
    with write_database(consortium.office) as db:  # as `confirm-restore --last-number` does
        reserve_serial(db, "", 40)
    _import_days(consortium, FIRST_DAY + timedelta(1), 30)
    run("community", "close", consortium.office, PERIOD)
    ada, *_, sun = (item for item, pdf in list_issued(consortium) if pdf.parent.name == PERIOD)
    for document in ada, sun:
        run("community", "cancel", consortium.office, document.number)
    run("community", "close", consortium.office, PERIOD)
    return consortium


def issue_by_contracts(parent):
    """Bill one buyer for a seller's account and one for the organiser's, and replace the first."""
    consortium = found_sharing(parent, CONTRACTS, witness="")
    contract_market.sign_contract(consortium.open(), "Ada", 30, 11)
    contract_market.sign_contract(consortium.open(), "Ben", 30, 11, through_organiser=True)
    contract_market.import_days(consortium.open())
    with write_database(consortium.office) as db:
        reserve_serial(db, "m1", 40)
    run("community", "close", consortium.office, PERIOD)
    run("community", "cancel", consortium.office, list_issued(consortium)[0][0].number)
    run("community", "close", consortium.office, PERIOD)
    return consortium
