"""Commands, pages and the Python API give the same findings and records, in every mode."""

from __future__ import annotations

import json
import re
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, date, datetime
from shutil import copytree

import pytest
from tests.support import community_folder, seller_invoices, trading_invoices
from tests.support.trading_community import run
from tests.support.web_forms import submit
from tests.unit.apps.web.office_client import clicking, ended, press, send_files

from gridpact import Community
from gridpact.community import clock
from gridpact.community.actions.billing import CancelDocument, ClosePeriod
from gridpact.community.actions.entries import AddCashEntry, ReverseEntry
from gridpact.community.actions.members import ImportMembers
from gridpact.community.actions.payments import BookPayments, UndoBookings
from gridpact.community.actions.readings import ImportReadings
from gridpact.community.database.requests import select_requests
from gridpact.community.membership.directory import read_people
from gridpact.community.office import Office
from gridpact.community.periods.issue_log import issued_documents
from gridpact.community.views.books.entries import Category
from gridpact.community.views.books.records import read_records

PERIOD, DAY = "2026-11", date(2026, 12, 1)
NOON_S = datetime(2026, 12, 3, 11, tzinfo=UTC).timestamp()


def build_sharing(parent):
    office = community_folder.new_office(parent)
    community_folder.month(office)
    readings = community_folder.day_file(parent, date(2026, 11, 5), sun=0.5)
    return office.folder, readings, community_folder.TABLE.replace("Ada Moser", "Ada Lang")


def build_trading(parent):
    folder = trading_invoices.start(parent)
    for number in (29, 30):
        trading_invoices.trade(folder, number + 1)
        trading_invoices.report(folder, number)
    trading_invoices.trade(folder, 32, 1)
    readings = trading_invoices.write_day(parent, 30, sun=0.75)
    return folder, readings, trading_invoices.TABLE.replace("Ada Moser", "Ada Lang")


def build_contracts(parent):
    office = seller_invoices.make_market(parent)
    readings = seller_invoices.write_readings(office, seller_invoices.FIRST_DAY, 1, Rosa=3)
    return office.folder, readings, seller_invoices.TABLE.replace("Cyd;", "Cy;")


class Commands:
    def __init__(self, folder):
        self.folder, self.shown = folder, []

    def run(self, *words):
        *name, arguments = words
        output = run("community", *name, self.folder, *arguments, "--json")
        printed = json.loads(output[output.index("{\n") :])
        self.shown += [finding["code"] for finding in printed.get("findings", ())]

    def close(self):
        self.run("close", [PERIOD])

    def import_readings(self, path):
        self.run("import", [path])

    def import_members(self, path):
        self.run("members", [path])

    def cancel(self, number):
        self.run("cancel", [number])

    def book(self, path):
        self.run("pay", [path])

    def undo(self, entry):
        self.run("pay", ["--undo", entry])

    def add_cost(self):
        self.run("entry", "add", ["Office", "--cost", "4.90", "--date", DAY])

    def reverse(self, voucher):
        self.run("entry", "reverse", [voucher])


class Pages:
    def __init__(self, client):
        self.client, self.shown = client, []

    def confirm(self, page, button):
        self.shown += re.findall(r'data-finding="(\w+)"', page.text)
        press(self.client, page, re.search(rf">({button})</button>", page.text)[1])

    def close(self):
        page = self.client.get(f"/office/closing/{PERIOD}/preview")
        self.confirm(page, r"Issue \d+ documents?")

    def import_readings(self, path):
        self.confirm(send_files(self.client, "/office/readings", path), "Import readings")

    def import_members(self, path):
        self.confirm(send_files(self.client, "/office/members", path), "Import the table")

    def cancel(self, number):
        self.confirm(self.client.get(f"/office/documents/{number}/cancel"), "Cancel the document")

    def book(self, path):
        page = send_files(self.client, "/office/payments/statements", path)
        self.confirm(page, "Book the statement")

    def undo(self, entry):
        ended(self.client, self.client.post(f"/office/payments/entries/{entry}/undo"))

    def add_cost(self):
        page = self.client.get("/office/payments/cash")
        button = re.search(r'(?s)action="/office/payments/cash".*?>([^<>]+)</button>', page.text)[1]
        submit(self.client, page, button, amount="4.90", day=str(DAY), category="Office")

    reverse = undo


class Program:
    def __init__(self, folder):
        self.community, self.shown = Community(folder), []

    def apply(self, action):
        receipt = self.community.apply(action, self.community.plan(action))
        self.shown += [finding.code for finding in receipt.findings]

    def close(self):
        self.apply(ClosePeriod(PERIOD))

    def import_readings(self, path):
        self.apply(ImportReadings([path]))

    def import_members(self, path):
        self.apply(ImportMembers(path))

    def cancel(self, number):
        self.apply(CancelDocument(number))

    def book(self, path):
        self.apply(BookPayments([path]))

    def undo(self, entry):
        self.apply(UndoBookings([entry]))

    def add_cost(self):
        self.apply(AddCashEntry(DAY, -490, "", Category("Office")))

    def reverse(self, voucher):
        self.apply(ReverseEntry(voucher))


@contextmanager
def open_front_end(name, folder):
    if name == "web":
        with clicking(folder) as client:
            yield Pages(client)
    else:
        yield {"command": Commands, "python": Program}[name](folder)


def do_month(user, folder, readings, table):
    """Bill a month, correct it, replace an invoice, and book and undo its payment."""
    user.close()
    user.import_readings(readings)
    user.import_members(table)
    documents = (row.document for row in issued_documents(Office.open(folder)))
    invoice = next(item for item in documents if item.kind == "invoice" and not item.is_direct)
    user.cancel(invoice.number)
    user.close()
    statement = table.with_name("bank.csv")
    statement.write_text(
        f"Buchungsdatum;Text;Betrag;Währung\n02.12.2026;{invoice.reference};+0,50;EUR\n", "utf-8"
    )
    user.book(statement)
    user.undo("E1")
    user.add_cost()
    user.reverse("C1")


def read_state(folder):
    office = Office.open(folder)
    return {
        "documents": [replace(row.document, check_code="") for row in issued_documents(office)],
        "journal": read_records(office).journal,
        "members": [person.member for person in read_people(folder)],
    }


@pytest.mark.parametrize("build", [build_sharing, build_trading, build_contracts])
def test_all_front_ends_give_equal_findings_and_records(build, tmp_path, monkeypatch):
    original, readings, text = build(tmp_path)
    (table := tmp_path / "renamed.csv").write_text(text, encoding="utf-8")
    read_time = clock.now
    monkeypatch.setattr(clock, "now", lambda office, _=None: read_time(office, NOON_S))
    earlier, results = len(select_requests(original)), []
    for name in ("command", "web", "python"):
        folder = copytree(original, tmp_path / name / "c")
        with open_front_end(name, folder) as user:
            do_month(user, folder, readings, table)
        rows = select_requests(folder)[::-1][earlier:]
        assert [(row.channel, row.state) for row in rows] == [(name, "done")] * 9
        history = [(row.action, row.member, row.summary, list(row.findings)) for row in rows]
        codes = {finding.code for row in rows for finding in row.findings}
        assert {"correction", "member_renamed"} <= codes
        # Previews tabulate corrections and unusual amounts, and duties follow the import.
        tabulated = {"correction", "unusual_amount", "supplier_duties"} if name == "web" else set()
        assert set(user.shown) == codes - tabulated
        results.append(read_state(folder) | {"history": history})
    assert results[0] == results[1] == results[2]
