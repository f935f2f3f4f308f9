"""The office bills a month and collects the money on the calendar's awkward nights."""

from datetime import date, datetime, timedelta

from lxml import etree
from tests.support.clock import move_clock
from tests.support.community_folder import day_file, new_office
from tests.support.searches import cases
from tests.support.sepa_office import DAYS, TABLE, configure
from tests.unit.apps.cli.small_run import call

from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import LEDGER, Office
from gridpact.community.payments.balances import account_items

NIGHTS = {
    # The invoices are issued while it is still the old year in UTC.
    "new year": ("2027-12-31T23:30+01", "2028-01-01T00:10+01", "2028-01-01T01:10+01", "2028-01-17"),
    "easter": ("2028-04-13T23:30+02", "2028-04-14T00:10+02", "2028-04-16T09:00+02", "2028-04-28"),
    "spring": ("2028-03-25T23:30+01", "2028-03-26T01:50+01", "2028-03-26T03:10+02", "2028-04-10"),
    "autumn": ("2028-10-28T23:30+02", "2028-10-29T02:50+02", "2028-10-29T02:10+01", "2028-11-13"),
}
"""The times in Vienna of the founding, the invoices and the SEPA file, and the collection date."""


def run(*arguments):
    outcome = call(*arguments)
    assert outcome.code == 0, outcome.out + outcome.err


@cases("night", ["new year"], ["easter", "spring", "autumn"])
def test_a_month_is_billed_and_paid(tmp_path, night):
    founding, closing, ordering = map(datetime.fromisoformat, NIGHTS[night][:3])
    collection = date.fromisoformat(NIGHTS[night][3])
    last_day = closing.date().replace(day=1) - timedelta(1)

    move_clock(founding)
    office = new_office(tmp_path, TABLE.replace(DAYS, f"{last_day:%d.%m.%Y};"))
    folder = configure(office, creditor_id='"AT61ZZZ01234567890"').folder

    move_clock(closing)
    run("community", "import", folder, day_file(tmp_path, last_day, ben=True))
    run("community", "close", folder, f"{last_day:%Y-%m}")
    ada, sun, ben = (entry.document for entry in issued_documents(Office.open(folder)))
    assert [invoice.number for invoice in (ada, sun, ben)] == [f"2028-000{n}" for n in (1, 2, 3)]
    assert {invoice.issued for invoice in (ada, sun, ben)} == {closing.date()}

    move_clock(ordering)
    run("community", "bank", "sepa", folder)
    (path,) = folder.rglob("*collection*.xml")
    debits = etree.parse(path)
    assert debits.findtext(".//{*}ReqdColltnDt") == collection.isoformat()
    assert debits.findtext(".//{*}CtrlSum") == "1.92"

    move_clock(collection)
    payments = {ada.reference: "0,96", sun.reference: "-1,60", ben.reference: "0,96"}
    rows = [f"{collection:%d.%m.%Y};{reference};{amount}" for reference, amount in payments.items()]
    statement = tmp_path / "bank.csv"
    statement.write_text("\n".join(["Buchungstag;Verwendungszweck;Betrag", *rows]), "utf-8")
    run("community", "bank", "import", folder, statement)
    assert [item.open_cents for item in account_items(Office.open(folder))] == [0, 0, 0]
    run("ledger", "audit", folder / LEDGER)
