"""A community's first months, after one command, in a real browser and without a mouse.

The community shares May and June by key, and rehearses its market from 6 July. Sun feeds in 2 kW
from 8 to 16 o'clock, and Ada and Ben each draw 1 kW, so each gets 8 kWh a day. Shared energy costs
the middle between the feed-in tariff (8 ct) and the retail price less the network fee (32 - 5 ct),
which is 17.5 ct/kWh. A late file halves the feed-in of 1 May.

             Ada and Ben, each          Sun
May          248 kWh = 43.40            496 kWh = 86.80
June         240 kWh = 42.00            480 kWh = 84.00
Correction    -4 kWh = -0.70             -8 kWh = -1.40

At full size, screenshots of all steps are left in pytest's temporary folder.
"""

import re
import socket
import subprocess
import sys
import threading
from collections.abc import Iterator
from csv import DictReader
from datetime import date, datetime, time, timedelta
from email import message_from_bytes, policy
from pathlib import Path
from zipfile import ZipFile

import pytest
from playwright.sync_api import Browser
from tests.support.community_folder import ADA, BEN, SUN, SUNNY
from tests.support.keyboard_user import KeyboardUser
from tests.support.mail_server import MailServer
from tests.support.searches import search
from tests.support.waiting import HANG_S

from gridpact.node.runtime.ports import free_ports

PASSWORD, PASSPHRASE = "sonnenblume 17", "a long passphrase"
MAY, JUNE = date(2026, 5, 1), date(2026, 6, 1)
MINUS = "\N{MINUS SIGN}"


@pytest.fixture
def setup_link(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    """Run the only command, and return the link that it prints."""
    monkeypatch.delenv("GRIDPACT_PASSPHRASE", raising=False)
    (port,) = free_ports("127.0.0.1", 1)
    command = [sys.executable, "-m", "gridpact", "serve", "sonnfeld", "--port", str(port)]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE, text=True) as server:
        try:
            link = next(line.strip() for line in server.stdout if line.startswith("http"))
            while not is_listening(port):
                with pytest.raises(subprocess.TimeoutExpired):  # The server must not exit.
                    server.wait(0.1)
            yield link
        finally:
            server.terminate()
            server.wait(HANG_S)


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@pytest.fixture
def mail() -> Iterator[MailServer]:
    with MailServer() as server:
        threading.Thread(target=server.serve_forever).start()
        yield server
        server.shutdown()


@search
def test_a_volunteer_runs_a_community_and_a_member_trades(
    tmp_path: Path, browser: Browser, setup_link: str, mail: MailServer
) -> None:
    desk = browser.new_page(locale="en-US", viewport={"width": 1280, "height": 844})
    phone = browser.new_page(locale="en-US", viewport={"width": 390, "height": 844})
    office, ada = KeyboardUser(desk, tmp_path / "office"), KeyboardUser(phone, tmp_path / "ada")

    (tmp_path / "usb").mkdir()
    create_community(office, setup_link, tmp_path / "usb")
    add_members_by_table(office, tmp_path)
    admit_applicant(office, KeyboardUser(phone, tmp_path / "ben"))
    finish_setup_with_readings(office, tmp_path)
    bill_may(office)
    bill_june_with_a_correction(office, tmp_path)
    import_statement(office, tmp_path)
    undo_booking(office)
    send_reminder(office, mail)
    download_books(office)
    check_code = read_check_code(office)

    sign_in(ada, invite_ada(office))
    set_limit_and_see_it_trade(ada)
    check_invoice(ada, check_code)


def create_community(office: KeyboardUser, setup_link: str, target: Path) -> None:
    office.open(setup_link, "Set up your energy community")
    office.type({"Name of the community": "Sonnfeld", "Street": "Hauptplatz 1", "Postcode": "4020"})
    office.type({"Town": "Linz", "E-mail address": "office@example.org"})
    office.press("Continue", "Sharing, contracts or trading")
    office.choose("Trading in a market")
    office.press("Continue", "Bank account and tax")
    office.type({"IBAN": "AT61 1904 3002 3457 3201", "Tax number": "12 345/6789"})
    office.press("Continue", "Prices outside the market")
    office.type({"Clock": "Rehearsal, ten", "First trading day": "07/06/2026"})
    office.type({"Share energy from": "05/01/2026"})
    office.press("Continue", "The office's account")
    office.type({"Password": PASSWORD, "Password, repeated": PASSWORD})
    office.type({"Passphrase": PASSPHRASE, "Passphrase, repeated": PASSPHRASE})
    office.press("Continue", "Review your answers")
    office.press("Create community", "Write down the recovery code")
    office.tick("I have written it down")
    office.press("Continue", "Keep a copy in a second place")
    office.type({"Folder or WebDAV address": str(target)})
    office.press("Test and save", "The community is now copied to")
    office.press("Continue", "Add the first members")


def add_members_by_table(office: KeyboardUser, folder: Path) -> None:
    """The first trading day opens with these members, so Ada need not wait for the second."""
    table = write_table(
        folder / "members.csv",
        "name;street;postcode;town;metering point;direction;plant (kW);e-mail",
        f"Ada Moser;Lindenweg 4;4020;Linz;{ADA};consumption;;ada@example.org",
        f"Sun Farm;Feldweg 1;4020;Linz;{SUN};generation;10;",
    )
    office.press("Upload table", "Add or change many members")
    office.attach("Member table", table)
    office.press("Show preview", "This is a preview")
    office.press("Import the table", "Ada Moser")
    office.press("Back to the setup", "The community has 2 members")


def admit_applicant(office: KeyboardUser, ben: KeyboardUser) -> None:
    office.press("Switch on the form", "This address works only on this computer")
    ben.open(office.page.inner_text("pre"), "Become a member")
    ben.type({"Name": "Ben Huber", "Street": "Lindenweg 2", "Postcode": "4020", "Town": "Linz"})
    ben.type({"E-mail address": "ben@example.org", "Metering point for consumption": BEN})
    ben.press("Send application", "Your application was received")

    office.open(office.page.url, "Ben Huber")
    office.press("Review", "Check the data, and set the first day")
    office.type({"First day": "05/01/2026"})
    office.press("Check and approve", "This is a preview")
    office.press("Approve", "Ben Huber is member")
    office.press("Back to the setup", "The community has 3 members")


def finish_setup_with_readings(office: KeyboardUser, folder: Path) -> None:
    office.press("Continue", "Upload the first readings")
    office.press("Upload readings", "Files of the grid operator")
    preview_readings(office, write_readings(folder / "may.csv", MAY, days=31))
    office.press("Import readings", "Readings imported")
    office.press("Back to the setup", "31 days have readings")
    office.press("Finish setup", "Setup is complete")


def bill_may(office: KeyboardUser) -> None:
    office.navigate("Billing", "Ready to bill")
    office.press("Preview invoices", "Drafts")
    office.type({"Issue date": "06/02/2026"})  # so that they are overdue in July
    office.press("Update preview", "Drafts")
    office.press("Issue 3 documents", "3 documents issued")
    assert "248.0 €43.40" in office.read_row("Ada Moser")
    assert "248.0 €43.40" in office.read_row("Ben Huber")
    assert f"{MINUS}496.0 {MINUS}€86.80" in office.read_row("Sun Farm")


def bill_june_with_a_correction(office: KeyboardUser, folder: Path) -> None:
    office.navigate("Readings", "Files of the grid operator")
    preview_readings(office, write_readings(folder / "correction.csv", MAY, days=1, sun_kw=1))
    assert "Receives €0.70" in office.read_row("Ada Moser")
    assert "Pays €1.40" in office.read_row("Sun Farm")
    office.press("Import readings", "Readings imported")
    preview_readings(office, write_readings(folder / "june.csv", JUNE, days=30))
    office.press("Import readings", "Readings imported")

    office.navigate("Billing", "Ready to bill")
    office.press("Preview invoices", "Drafts")
    office.press("Issue 3 documents", "3 documents issued")
    assert "€41.30" in office.read_row("Ada Moser")
    assert f"{MINUS}€82.60" in office.read_row("Sun Farm")


def import_statement(office: KeyboardUser, folder: Path) -> None:
    """Ben pays for May, and a stranger's donation happens to look like Ada's payment."""
    statement = write_table(
        folder / "statement.csv",
        "Buchungsdatum;Text;Betrag;Währung",
        "10.06.2026;Ben Huber 2026-0003;+43,40;EUR",
        "11.06.2026;Donation 2026-0001;+43,40;EUR",
    )
    office.navigate("Payments", "Open amounts")
    office.press("Import", "Statements from your online banking")
    office.attach("Statements from your online banking", statement)
    office.press("Show preview", "In total: €86.80")
    office.press("Book the statement", "booked up to")


def undo_booking(office: KeyboardUser) -> None:
    office.press("All entries", "Donation")
    assert "Ada Moser" in office.read_row("Donation")
    donation = office.page.locator("tr", has_text="Donation")
    office.press("Undo", "Choose invoices", donation)
    assert "Owes €43.40" in office.read_row("2026-0001")
    office.type({"Category": "Donations"})
    # The entry names Ada's invoice, which is open again.
    office.press("Book as other income", "Continue anyway")
    office.press("Continue anyway", "Bank entries are booked")
    office.navigate("Overview", "A member may have paid already")
    office.press("Leave it as it is", "Answered")


def send_reminder(office: KeyboardUser, mail: MailServer) -> None:
    office.navigate("Settings", "Name of the community")
    office.press("E-mail", "Mail server")
    office.type({"Mail server": "127.0.0.1", "Port": str(mail.server_address[1])})
    office.press("Save", "Test message")
    office.navigate("Payments", "Open amounts")
    office.press("Reminders", "Reminders that are due")
    office.tick("Ada Moser")  # The statement ends before the due date, so nobody is selected.
    office.press("Send by e-mail", "E-mailed")
    (letter,) = (message_from_bytes(text, policy=policy.default) for text in mail.taken)
    assert "ada@example.org" in letter["To"]
    assert "43.40" in letter.get_body().get_content()


def download_books(office: KeyboardUser) -> None:
    office.navigate("Reports", "Reports 2026")
    with ZipFile(office.download("Download the books of 2026")) as books:
        (name,) = (name for name in books.namelist() if name.endswith("invoices.csv"))
        invoices = list(DictReader(books.read(name).decode("utf-8-sig").splitlines()))
    assert [(row["Member"], row["Total"], row["Open"]) for row in invoices] == [
        ("Ada Moser", "43.40", "43.40"),
        ("Sun Farm", "-86.80", "-86.80"),
        ("Ben Huber", "43.40", "0.00"),
        ("Ada Moser", "41.30", "41.30"),
        ("Sun Farm", "-82.60", "-82.60"),
        ("Ben Huber", "41.30", "41.30"),
    ]


def read_check_code(office: KeyboardUser) -> str:
    office.navigate("Billing", "Billing periods")
    office.press("June 2026", "Check code")
    return re.search(r"Check code (.+)", office.page.inner_text("main"))[1]


def invite_ada(office: KeyboardUser) -> str:
    """Return the link of Ada's invitation."""
    office.navigate("Members", "Ada Moser")
    office.press("Ada Moser", "Member number")
    office.press("Create invitation link", "it is shown only once")
    return office.page.inner_text("pre")


def sign_in(ada: KeyboardUser, invitation: str) -> None:
    ada.open(invitation, "Choose a password")
    ada.type({"New password": PASSWORD})
    ada.press("Save", "Your trading")
    ada.navigate("Account", "Sign out")
    ada.press("Sign out", "Sign in")
    ada.press("Sign in", "Forgot your password?")
    ada.type({"E-mail address or name": "ada@example.org", "Password": PASSWORD})
    ada.press("Sign in", "Your trading")


def set_limit_and_see_it_trade(ada: KeyboardUser) -> None:
    ada.press("Your trading", "Never pay more than")
    ada.expand("Price limits for orders")
    ada.expand("Choose your own quote")
    ada.type({"Bid up to": "26.5", "Own bid": "25.5"})  # with a network fee of 5 ct
    ada.press("Save price limits", "Your price limits are saved")
    ada.expand("Orders and trades")
    # The page refreshes itself. A night without sun lasts about 100 seconds.
    trade = ada.page.locator("#trades li", has_text=re.compile(r"Bought.*up to 26\.5", re.DOTALL))
    # The price is the middle between that bid and Sun's default offer of 17.5 ct plus the fee.
    assert trade.first.locator("b.num").inner_text().split() == ["24.0", "ct/kWh"]
    ada.see("Open orders")


def check_invoice(ada: KeyboardUser, check_code: str) -> None:
    ada.navigate("Invoices", "€84.70")  # 43.40 for May and 41.30 for June
    ada.press("June 2026", "€41.30")
    ada.expand("Check it yourself")
    ada.press("Open the checker", "Check code")
    ada.page.locator("#drop.filled").wait_for()
    ada.type({"2. A neighbour's check code": check_code})
    ada.page.keyboard.press("Enter")
    ada.see("Confirmed by")


def preview_readings(office: KeyboardUser, path: Path) -> None:
    office.attach("Files of the grid operator", path)
    office.press("Show preview", "Preview of the import")


def write_readings(path: Path, first_day: date, days: int, sun_kw: int = 2) -> Path:
    """Write a grid operator's file, with kWh per quarter of an hour."""
    midnight = datetime.combine(first_day, time())
    starts = (midnight + timedelta(minutes=15 * index) for index in range(days * 96))
    sun_kwh = str(sun_kw / 4).replace(".", ",")
    rows = (
        f"{start:%d.%m.%Y %H:%M};0,25;0,25;{sun_kwh if start.hour in SUNNY else 0}"
        for start in starts
    )
    return write_table(path, f"Zeit;{ADA} kWh;{BEN} kWh;{SUN} kWh", *rows)


def write_table(path: Path, *rows: str) -> Path:
    path.write_text("\n".join(rows) + "\n", encoding="utf-8")
    return path
