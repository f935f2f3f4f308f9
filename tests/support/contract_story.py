"""One roof and three buyers, from the setup wizard to invoices that are checked offline.

Rosa feeds in 8 kW from 10 to 14 o'clock, and 2 kW in the two hours before and after. She charges
20 % VAT. In each interval a buyer gets its share or its consumption, whichever is less:

      share  price   draws   4 h at 2 kW: the share   4 h at 8 kW: the consumption   a day
Ada   50 %   10 ct   2 kW    4 x 1   = 4 kWh          4 x 2   = 8 kWh                12 kWh
Ben   25 %   15 ct   1 kW    4 x 0.5 = 2 kWh          4 x 1   = 4 kWh                 6 kWh
Cyd   20 %   gift    0.6 kW  4 x 0.4 = 1.6 kWh        4 x 0.6 = 2.4 kWh               4 kWh

The offers show savings on ten days of April, against 32 - 5 = 27 ct and with VAT: 120 kWh x 15 ct =
18.00 for Ada, 60 kWh x 9 ct = 5.40 for Ben, and 40 kWh x 27 ct = 10.80 for Cyd.

All contracts start on 1 May. On 16 May Ben gives 30 days' notice, so his last day is 15 June. After
May is invoiced, it turns out that Ada drew only 1 kW on its first five days: 8 kWh instead of 12.

      May                                  June
Ada   372 kWh = 37.20 + 7.44 = 44.64       360 - 20 kWh = 36.00 - 2.00 + 6.80 = 40.80
Ben   186 kWh = 27.90 + 5.58 = 33.48        90 kWh      = 13.50        + 2.70 = 16.20
Cyd   124 kWh                              120 kWh
Rosa  682 kWh = 65.10 + 13.02 = 78.12      550 kWh      = 47.50        + 9.50 = 57.00

Ada pays Rosa directly, and Ben pays through the organiser, whose fee is 1.50 a member and month.

The story runs through an HTTP client, and in a real browser without a mouse. At full size,
the browser leaves screenshots of all steps in pytest's temporary folder.
"""

import re
from collections.abc import Callable, Iterator
from csv import DictReader
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from itertools import product
from pathlib import Path
from typing import NamedTuple

import pytest
from pypdf import PdfReader
from tests.services.test_walkthrough import (
    MINUS,
    PASSPHRASE,
    PASSWORD,
    preview_readings,
    write_table,
)
from tests.support.clock import ClockDate
from tests.support.document_forgeries import Sent
from tests.support.document_rules import broken_rules
from tests.support.http_user import HttpUser
from tests.support.keyboard_user import KeyboardUser
from tests.support.served_site import HOSTS

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.app import make_app
from gridpact.apps.web.setup.app import SetupApp
from gridpact.apps.web.setup.wizard import Wizard

pytestmark = pytest.mark.usefixtures("quick_keys")
User = KeyboardUser | HttpUser
NAMES = ROSA, ADA, BEN, CYD = "Rosa Berger", "Ada Moser", "Ben Huber", "Cyd Lang"
POINTS = [f"AT{number:031}" for number in range(1, 5)]
APRIL, MAY, JUNE = (date(2026, month, 1) for month in (4, 5, 6))
ROSA_IBAN, ORGANISER_IBAN = "AT48 3200 0000 1234 5864", "AT61 1904 3002 3457 3201"
ALL_HOSTS = [*HOSTS, "testserver.local"]


class Invoice(NamedTuple):
    month: str
    number: str
    buyer: str
    total: str
    iban: str
    rows: list[str]


# fmt: off
INVOICES = [
    Invoice("May", "2026-m1-0001", ADA, "44.64", ROSA_IBAN,
            ["372 kWh | 10.00 ct/kWh | €37.20", "20% VAT on €37.20 €7.44"]),
    Invoice("May", "2026-m1-0002", BEN, "33.48", ORGANISER_IBAN,
            ["186 kWh | 15.00 ct/kWh | €27.90", "20% VAT on €27.90 €5.58"]),
    Invoice("May", "2026-m1-0003", CYD, "0.00", "", ["124 kWh | €0.00"]),
    Invoice("June", "2026-m1-0004", ADA, "40.80", ROSA_IBAN,
            ["360 kWh | 10.00 ct/kWh | €36.00", f"{MINUS}20 kWh | {MINUS}€2.00",
             "20% VAT on €34.00 €6.80"]),
    Invoice("June", "2026-m1-0005", BEN, "16.20", ORGANISER_IBAN,
            ["90 kWh | 15.00 ct/kWh | €13.50", "20% VAT on €13.50 €2.70"]),
    Invoice("June", "2026-m1-0006", CYD, "0.00", "", ["120 kWh | €0.00"]),
    *(
        Invoice(month, f"2026-000{number}", name, "1.50", ORGANISER_IBAN, ["1 month | €1.50"])
        for number, (month, name) in enumerate(product(("May", "June"), NAMES), 1)
    ),
]
# fmt: on
PREVIEW_TOTALS = {
    "May": "682.0 €65.10 €6.00 €13.02 €84.12",
    "June": f"570.0 €49.50 {MINUS}€2.00 €6.00 €9.50 €63.00",
}
"""Energy, its price, any correction, the fees, VAT and the total."""
SALES = {
    "May": ("558", "65.10", "13.02", "78.12"),
    "June": ("430", "47.50", "9.50", "57.00"),
    "2026": ("988", "112.60", "22.52", "135.12"),
}
"""Rosa's kWh without the gift, net amount, VAT and total."""
OWED = {ROSA: "3.00", ADA: "88.44", BEN: "19.20", CYD: "3.00"}
"""Each member's open amount with the fees, once Ben has paid for May."""


class Server:
    """The application of an empty folder, on a day that the test sets."""

    today = ClockDate()

    def __init__(self, home: Path) -> None:
        self.home, self.today = home, date(2026, 4, 20)
        self.wizard, self.sites = Wizard(home / "roof"), []
        self.app = SetupApp(self.wizard, ALL_HOSTS, self._open_app)

    def _open_app(self, key):
        self.sites.append(open_site(self.wizard.folder, key))
        return make_app(self.sites[0], ALL_HOSTS)


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    server = Server(tmp_path)
    yield server
    for site in server.sites:
        site.accounts.close()


def run_story(
    server: Server, address: str, open_user: Callable[[str], User]
) -> list[tuple[Path, str]]:
    """Return the PDF of each of `INVOICES` as its buyer downloaded it, with the check code."""
    office = open_user("office")
    create_market(office, address + server.wizard.link)
    invitations = add_members(office, server.home)
    users = {name: open_user(name.split()[0].lower()) for name in NAMES}
    for name, user in users.items():
        user.open(invitations[name], "Choose a password")
        user.type({"New password": PASSWORD})
        user.press("Save", name)
    import_readings(office, write_readings(server.home / "april.csv", APRIL + timedelta(9), 10))
    office.press("Finish setup", "Setup is complete")
    sign_contracts(users)

    server.today = date(2026, 5, 16)
    give_notice(users[BEN])

    server.today = date(2026, 6, 2)
    sign_in(office, "office", address)
    import_readings(office, write_readings(server.home / "may.csv", MAY, 31))
    codes = {"May": bill(office, "May")}

    server.today = date(2026, 7, 3)
    sign_in(office, "office", address)
    # 372 x 15 + 186 x 9 + 124 x 27 ct, and with VAT Rosa's 65.10 less 682 x 8 ct from the grid,
    # less four fees of 1.50
    assert "Members saved €112.67" in office.read()
    correction = write_readings(server.home / "correction.csv", MAY, 5, ada_kw=1)
    import_readings(office, correction, "Ada Moser Receives €2.00 plus VAT")
    import_readings(office, write_readings(server.home / "june.csv", JUNE, 30))
    codes["June"] = bill(office, "June")
    book_payment(office, server.home)

    for name, user in users.items():
        sign_in(user, name, address)
    files = [
        (download_invoice(users[invoice.buyer], invoice), codes[invoice.month])
        for invoice in INVOICES
    ]
    read_statements(users[ROSA])
    return files


def double_energy(path: Path, code: str) -> Path:
    """Write a copy with twice the energy. Its sums add up, so only the ledger's proof can tell."""
    sent = Sent.document(path.read_bytes(), code)
    figures = r"(<ram:(?:BilledQuantity|(?!Charge)\w+Amount)\b[^>]*>)([-\d.]+)"
    sent.xml = re.sub(figures, lambda match: f"{match[1]}{2 * Decimal(match[2])}", sent.xml)
    assert broken_rules(sent.xml.encode()) == []
    path.with_name("tampered.pdf").write_bytes(sent.file())
    return path.with_name("tampered.pdf")


def create_market(office: User, setup_link: str) -> None:
    office.open(setup_link, "Set up your energy community")
    office.type({"Name of the community": "Lindenweg", "Street": "Lindenweg 9", "Postcode": "4020"})
    office.type({"Town": "Linz", "Language": "English"})
    office.press("Continue", "Sharing, contracts or trading")
    office.choose("Contracts between neighbours")
    office.press("Continue", "The organiser's bank account")
    office.type({"IBAN": "AT61 1904 3002 3457 3201", "Tax number": "12 345/6789"})
    office.press("Continue", "Notice period")
    office.type({"Organiser's monthly fee": "1.50"})
    office.press("Continue", "The office's account")
    office.type({"Password": PASSWORD, "Password, repeated": PASSWORD})
    office.type({"Passphrase": PASSPHRASE, "Passphrase, repeated": PASSPHRASE})
    office.press("Continue", "Review your answers")
    office.press("Create community", "Write down the recovery code")
    office.tick("I have written it down")
    office.press("Continue", "Keep a copy in a second place")
    office.press("Skip for now", "Add the first members")


def add_members(office: User, folder: Path) -> dict[str, str]:
    """Return each member's invitation link."""
    seller = "generation;standard;ATU12345675;AT483200000012345864"
    table = write_table(
        folder / "members.csv",
        "name;street;postcode;town;metering point;direction;VAT status;VAT id;IBAN",
        *(
            f"{name};Lindenweg {number};4020;Linz;{point};"
            + (seller if name == ROSA else "consumption;;;")
            for number, (name, point) in enumerate(zip(NAMES, POINTS, strict=True), 1)
        ),
    )
    office.press("Upload table", "Add or change many members")
    office.attach("Member table", table)
    office.press("Show preview", "This is a preview")
    office.press("Import the table", ROSA)
    invitations = {}
    for name in NAMES:
        office.navigate("Members", name)
        office.press(name, "Member number")
        office.press("Create invitation link", "it is shown only once")
        invitations[name] = office.read("pre")
    return invitations


def sign_in(user: User, name: str, address: str) -> None:
    """Sign in again, since a session does not last for weeks."""
    user.open(f"{address}/sign-in", "Forgot your password?")
    user.type({"E-mail address or name": name, "Password": PASSWORD})
    user.press("Sign in", "Overview" if name == "office" else name)


def sign_contracts(users: dict[str, User]) -> None:
    rosa = users[ROSA]
    for buyer, share, price, saving in (
        (ADA, "50", "10", "€18.00 in 10 days"),
        (BEN, "25", "15", "€5.40 in 10 days"),
        (CYD, "20", "", "€10.80 in 10 days"),
    ):
        rosa.navigate("Contracts", "still free")
        rosa.press("Make an offer", "Share and price")
        rosa.type({"Share of your feed-in": share})
        if price:
            rosa.type({"Price without VAT": price})
        else:
            rosa.choose("As a gift")
        if buyer == BEN:
            rosa.choose("Through the organiser")
        if buyer != ADA:  # Ada takes an offer to anybody.
            rosa.type({"Only for this member": buyer})
        rosa.type({"First day": "05/01/2026"})
        rosa.press("Sign the offer", "Withdraw the offer")

        user = users[buyer]
        user.navigate("Contracts", "Offers from neighbours")
        user.press(f"From {ROSA}", f"You would have saved {saving}")
        user.tick("I have read the contract")
        user.press("Accept", "The contract is signed")
        contract = read_pdf(user.save("Download PDF"))
        assert f"Share {share} % of the plant's feed-in" in contract
        assert (f"Price {price}.00 ct/kWh plus 20 % VAT" if price else "Price Gift") in contract
    rosa.navigate("Contracts", "still free")
    assert "5% still free" in rosa.read()


def give_notice(ben: User) -> None:
    ben.navigate("Contracts", "Your contracts")
    ben.press(f"From {ROSA}", "End the contract")
    ben.expand("End the contract")
    ben.type({"Last day": "06/14/2026"})
    ben.press("Sign the ending", "the earliest last day is 15 June 2026")
    ben.type({"Last day": "06/15/2026"})
    ben.press("Sign the ending", "1 May 2026 to 15 June 2026")


def import_readings(office: User, path: Path, expected: str = "") -> None:
    office.navigate("Readings", "Files of the grid operator")
    preview_readings(office, path)
    assert expected in office.read()
    office.press("Import readings", "Readings imported")


def bill(office: User, month: str) -> str:
    """Issue a month's invoices, and return their check code."""
    invoices = [invoice for invoice in INVOICES if invoice.month == month]
    office.navigate("Billing", "Ready to bill")
    office.press("Preview invoices", f"Preview: {month} 2026")
    assert office.read_row("Total of 7 documents").endswith(PREVIEW_TOTALS[month])
    office.press("Issue 7 documents", "7 documents issued")
    for invoice in invoices:
        row = office.read_row(invoice.number)
        assert row.startswith(invoice.buyer)
        assert f" €{invoice.total} " in row
    assert f"Sellers receive €{SALES[month][-1]}" in office.read()
    assert "Organiser's fees €6.00" in office.read()
    return re.search(r"Check code ((?:\w{4} ){8})", office.read())[1].strip()


def book_payment(office: User, folder: Path) -> None:
    """Ben pays the organiser for May."""
    rows = "Buchungsdatum;Text;Betrag;Währung", "10.06.2026;Ben Huber 2026-m1-0002;+33,48;EUR"
    office.navigate("Payments", "Open amounts")
    office.press("Import", "Statements from your online banking")
    office.attach("Statements from your online banking", write_table(folder / "bank.csv", *rows))
    office.press("Show preview", "In total: €33.48")
    office.press("Book the statement", "booked up to")
    assert "Members owe €28.20" in office.read()  # Ben's June, and 8 fees
    assert re.match(f"{ROSA}.*Receives €33.48", office.read_row("Sales"))


def download_invoice(buyer: User, invoice: Invoice) -> Path:
    """Compare an invoice's page and its PDF with the calculation."""
    buyer.navigate("Invoices", "You owe")
    assert f"You owe €{OWED[invoice.buyer]}" in buyer.read()
    kind = "Gift statement" if invoice.total == "0.00" else "Invoice"
    buyer.press(f"{invoice.month} 2026 {kind} {invoice.number}", "Who vouches for it")
    path = buyer.save("Download PDF")
    for text in (buyer.read(), read_pdf(path)):
        # The page has the multiplication sign and the days between quantity and amount.
        for row in (*invoice.rows, f"Total €{invoice.total}"):
            assert re.search("[^€]*".join(map(re.escape, row.split(" | "))), text), (row, text)
        assert {iban for iban in (ROSA_IBAN, ORGANISER_IBAN) if iban in text} <= {invoice.iban}
    assert invoice.iban in read_pdf(path)
    assert broken_rules(PdfReader(path).attachments["factur-x.xml"][0]) == []
    return path


def read_statements(rosa: User) -> None:
    rosa.navigate("Contracts", "Your plant")
    rosa.press("Your sales", "Invoices in your name")
    rosa.press("May 2026", "The buyer pays you €44.64 directly")
    rosa.press("Mark as paid", "You marked €44.64 as paid")
    for period, (kwh, net, vat, total) in SALES.items():
        rosa.press(period, "Invoices in your name")
        assert f"Invoiced €{total} For {kwh}.0 kWh" in rosa.read()
        statement = read_pdf(rosa.save("Statement as PDF"))
        assert f"Total {kwh}.000 kWh €{net} €{vat} €{total}" in statement
    assert "Received €78.12 Buyers still owe €57.00 The organiser holds €33.48" in rosa.read()
    assert "Total 244.000 kWh" in statement  # the gift
    rows = DictReader(rosa.save("CSV").read_text("utf-8-sig").splitlines())
    assert {row["Document"]: row["Total"] for row in rows} == {
        invoice.number: invoice.total for invoice in INVOICES if "m1" in invoice.number
    }


def read_pdf(path: Path) -> str:
    return " ".join(" ".join(page.extract_text() for page in PdfReader(path).pages).split())


def write_readings(path: Path, first_day: date, days: int, ada_kw: int = 2) -> Path:
    """Write a grid operator's file, with kWh per quarter of an hour."""
    rows = []
    for index in range(days * 96):
        start = datetime.combine(first_day, time()) + timedelta(minutes=15 * index)
        rosa_kw = 8 if 10 <= start.hour < 14 else 2 if 8 <= start.hour < 16 else 0
        cells = (f"{kw / 4:.3f}".replace(".", ",") for kw in (rosa_kw, ada_kw, 1, 0.6))
        rows.append(";".join([f"{start:%d.%m.%Y %H:%M}", *cells]))
    return write_table(path, ";".join(["Zeit", *(f"{point} kWh" for point in POINTS)]), *rows)
