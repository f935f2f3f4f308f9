"""Three months of twenty members in a browser, with Exim, Dovecot and Caddy as real servers."""

import os
import re
import smtplib
import sys
import time
from calendar import monthrange
from collections import Counter
from contextlib import ExitStack
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from email import message_from_bytes
from email.policy import SMTP
from pathlib import Path

import pytest
from tests.support.clock import START
from tests.support.community_folder import new_office
from tests.support.daemons import DOMAIN, find_free_port, run_daemon, run_proxy, run_smtp_server
from tests.support.imap_server import HOST, PASSWORD, run_imap_server
from tests.support.keyboard_user import list_barriers
from tests.support.mailbox_cases import OPERATOR, build_mail, set_mailbox, set_table
from tests.support.operator_messages import ZONE, invent_day, mscons
from tests.support.sepa_office import NEW_IBAN, configure
from tests.unit.apps.cli.small_run import call
from tests.unit.community.banking.test_sepa import checked

from gridpact.community.actions.backups.schedule import Schedule, save_schedule
from gridpact.community.actions.mail.mailbox import PASSWORD_VARIABLE
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import Office
from gridpact.community.payments.balances import dues

YEAR = START.year + 2
"""The story lies ahead, because a ledger's time never runs backwards.

In 2028, Easter would move April's debits beyond the 14 days that banks accept.
"""
MEMBERS = [f"member{number}" for number in range(1, 21)]
POINTS = {f"AT{number:031}": number > 17 for number in range(1, 21)}
"""Whether each member's metering point feeds in."""
USERS, LOGIN_PASSWORD = ["treasurer", "readings", *MEMBERS], "sonnenblume 17"
CLICKS_MAX = 8


def make_iban(number):
    account = f"12000{number:011}"
    return f"AT{98 - int(account + '102900') % 97:02}{account}"


TABLE = "Name;E-Mail;Zählpunkt;Richtung;von;IBAN;Mandatsreferenz;Mandatsdatum\n" + "".join(
    f"Member {number};member{number}@{DOMAIN};{point};{'Erzeugung' if feeds_in else 'Verbrauch'};"
    f"01.01.{YEAR};{make_iban(number)};{';' if feeds_in else f'M-{number};01.01.{YEAR - 1}'}\n"
    for number, (point, feeds_in) in enumerate(POINTS.items(), 1)
)


class Community:
    """A community's folder, its servers and their clock."""

    def __init__(self, parent, stack):
        self.parent, port = parent, find_free_port()
        self.imap = stack.enter_context(run_imap_server(*USERS))
        self.smtp_port = stack.enter_context(run_smtp_server(self.imap, USERS))
        self.address = stack.enter_context(run_proxy(parent / "caddy", self.imap.certificate, port))
        self.folder = configure(
            new_office(parent, TABLE),
            creditor_id='"AT61ZZZ01234567890"',
            payout_after_collection="true",
        ).folder
        set_table(self.folder, "mail", server=HOST, port=self.smtp_port, sender=f"office@{DOMAIN}")
        set_mailbox(self.folder, port=self.imap.port, user="readings")
        save_schedule(self.folder, Schedule(str(parent / "backups"), thin=False))
        name = f"treasurer@{DOMAIN}"
        invited = call("community", "invite", self.folder, name, "--role", "office")
        self.invitation = self.address + re.search(r"/invitation/\S+", invited.out)[0]
        (parent / "lead").write_text("0")
        script = Path(__file__).with_name("shifted_server.py")
        options = ["--port", port, "--url", self.address, "--proxy", HOST]
        secrets = {"SSL_CERT_FILE": str(self.imap.certificate), PASSWORD_VARIABLE: PASSWORD}
        command = [sys.executable, script, parent / "lead", self.folder, *options]
        stack.enter_context(run_daemon(command, port, env=os.environ | secrets))

    def set_date(self, month, day):
        lead_s = datetime(YEAR, month, day, 10, tzinfo=ZONE).timestamp() - time.time()
        (self.parent / "next-lead").write_text(str(lead_s))
        (self.parent / "next-lead").replace(self.parent / "lead")

    def send_readings(self, month):
        days = [date(YEAR, month, day + 1) for day in range(monthrange(YEAR, month)[1])]
        created, files = datetime(YEAR, month + 1, 2, tzinfo=UTC), []
        for point, feeds_in in POINTS.items():
            by_day = (invent_day(point, day, feeds_in=feeds_in) for day in days)
            values = {start: wh for readings in by_day for start, wh in readings.items()}
            files.append((f"{point}.edi", mscons(point, values, created, feeds_in=feeds_in)))
        with smtplib.SMTP(HOST, self.smtp_port, "netz.example") as server:
            server.sendmail(OPERATOR, [f"readings@{DOMAIN}"], build_mail(*files, sent=created))
        with self.imap.watch("readings") as wait_for_change:
            while len(self.read_mails("readings")) < month:
                wait_for_change()

    def read_mails(self, user):
        with self.imap.sign_in(user) as client:
            if client.select()[1] == [b"0"]:
                return []
            parts = client.fetch("1:*", "(RFC822)")[1]
        return [message_from_bytes(part[1], policy=SMTP) for part in parts if len(part) == 2]

    def wait_for_text(self, user, pattern):
        """Return the first match in a user's e-mails, as soon as there is one."""
        with self.imap.watch(user) as wait_for_change:
            while True:
                for mail in self.read_mails(user):
                    if match := re.search(pattern, mail.get_body().get_content()):
                        return match[0]
                wait_for_change()


class Bank:
    """Executes SEPA files, and writes statements whose balances follow each other."""

    def __init__(self, path):
        self._path, self._cents, self._entries = path, 0, []

    def execute(self, path):
        """Validate a file, and return its transactions by end-to-end id."""
        root = checked(path.read_bytes())
        items = [*root.iterfind(".//{*}DrctDbtTxInf"), *root.iterfind(".//{*}CdtTrfTxInf")]
        self._entries += items
        return {item.findtext(".//{*}EndToEndId"): item for item in items}

    def write_statement(self, day):
        opening, entries = self._write_balance("OPBD", day), ""
        for item in self._entries:
            amount, is_debit = item.findtext(".//{*}InstdAmt"), "DrctDbt" in item.tag
            self._cents += int(Decimal(amount) * (100 if is_debit else -100))
            entries += (
                f'<Ntry><Amt Ccy="EUR">{amount}</Amt><CdtDbtInd>{"CRDT" if is_debit else "DBIT"}'
                f"</CdtDbtInd><Sts><Cd>BOOK</Cd></Sts><BookgDt><Dt>{day}</Dt></BookgDt><NtryDtls>"
                f"<TxDtls><Refs><EndToEndId>{item.findtext('.//{*}EndToEndId')}</EndToEndId>"
                "</Refs></TxDtls></NtryDtls></Ntry>"
            )
        self._entries = []
        self._path.write_text(
            '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"><BkToCstmrStmt><Stmt>'
            f"<Acct><Id><IBAN>AT611904300234573201</IBAN></Id></Acct>{opening}"
            f"{self._write_balance('CLBD', day)}{entries}</Stmt></BkToCstmrStmt></Document>"
        )
        return self._path

    def _write_balance(self, kind, day):
        return (
            f'<Bal><Tp><CdOrPrtry><Cd>{kind}</Cd></CdOrPrtry></Tp><Amt Ccy="EUR">'
            f"{Decimal(self._cents) / 100:.2f}</Amt><CdtDbtInd>CRDT</CdtDbtInd>"
            f"<Dt><Dt>{day}</Dt></Dt></Bal>"
        )


class User:
    """A person at a browser, whose clicks and uploads are counted."""

    def __init__(self, browser, name, width):
        # Chromium does not know the test's certificate. The server's own test verifies it.
        options = {"locale": "en-GB", "ignore_https_errors": True}
        self.page = browser.new_page(viewport={"width": width, "height": 844}, **options)
        self.name, self.counts, self._checked = f"{name}@{DOMAIN}", Counter(), set()

    def open_link(self, address):
        self.counts["clicks"] += 1
        self.page.goto(address)
        if "/sign-in" in self.page.url:
            self.sign_in()

    def sign_in(self):
        self.page.get_by_label("E-mail address or name").fill(self.name)
        self.page.get_by_label("Password").fill(LOGIN_PASSWORD)
        self.click("Sign in")

    def accept_invitation(self, address):
        self.page.goto(address)
        self.page.get_by_label("New password").fill(LOGIN_PASSWORD)
        self.click("Save")

    def click(self, name):
        control = self._find(name)
        with self.page.expect_navigation():
            control.click()

    def download(self, name):
        control = self._find(name)
        with self.page.expect_download() as download:
            control.click()
        return download.value.path()

    def upload(self, label, path):
        self.counts.update(("clicks", "uploads"))
        self.page.get_by_label(label).set_input_files(path)

    def _find(self, name):
        """Wait for a control, and check its page the first time."""
        main, start = self.page.locator("main"), re.compile(rf"^{re.escape(name)}(?! with)")
        control = main.get_by_role("button", name=start).or_(main.get_by_role("link", name=start))
        control.first.wait_for()
        self.page.wait_for_load_state()
        if name not in self._checked:
            self._checked.add(name)
            assert list_barriers(self.page) == [], self.page.url
            assert self.page.evaluate("document.documentElement.scrollWidth <= innerWidth")
        self.counts["clicks"] += 1
        return control.first


@pytest.fixture(scope="module")
def community(tmp_path_factory):
    with ExitStack() as stack, pytest.MonkeyPatch.context() as patch:
        patch.setenv("GRIDPACT_PASSPHRASE", "a passphrase of the office")
        # Hourly values take a quarter of the time to send and to read.
        patch.setattr("tests.support.operator_messages.STEP", timedelta(hours=1))
        yield Community(tmp_path_factory.mktemp("months"), stack)


def run_month(community, treasurer, bank, month):
    """Do an ordinary month, and return its debits."""
    treasurer.counts.clear()
    community.send_readings(month)
    community.set_date(month + 1, 3)  # The server's next fetch is then due.
    link = community.wait_for_text("treasurer", rf"https://\S+{YEAR}-{month:02}/run")
    treasurer.open_link(link)
    treasurer.click("Approve and send")
    debits = bank.execute(treasurer.download("Download debit file"))
    community.set_date(month + 1, 22)
    treasurer.open_link(link)
    treasurer.upload("Bank statement", bank.write_statement(date(YEAR, month + 1, 21)))
    treasurer.click("Upload and book")
    payouts = bank.execute(treasurer.download("Download payout file"))
    assert (len(debits), len(payouts)) == (17, 3)
    assert treasurer.counts["clicks"] <= CLICKS_MAX
    assert treasurer.counts["uploads"] == 1
    return debits


def go_live(community, treasurer):
    treasurer.page.goto(f"{community.address}/office/launch")
    treasurer.click("Test the address")
    assert treasurer.page.locator("[data-step=address][data-done=true]").count() == 1
    treasurer.page.goto(f"{community.address}/office/launch/invitations")
    treasurer.click("Send invitations")
    treasurer.page.locator("[data-login=invited]").nth(len(MEMBERS) - 1).wait_for()


def change_iban(community, member, treasurer):
    member.open_link(f"{community.address}/me")
    member.click("Your details")
    member.click("Change bank account")
    member.sign_in()  # The session is days old.
    member.page.get_by_label("IBAN").fill(NEW_IBAN)
    member.page.get_by_label("I may use this account").check()
    member.click("Send request")
    community.wait_for_text(MEMBERS[0], NEW_IBAN[-4:])
    treasurer.open_link(f"{community.address}/office/members/applications")
    treasurer.click("Review")
    treasurer.click("Approve")
    treasurer.sign_in()  # A new bank account needs a recent sign-in.
    treasurer.click("Approve")


def list_amendments(debits):
    return [
        (item.findtext(".//{*}MndtId"), item.findtext(".//{*}DbtrAcct//{*}IBAN"))
        for item in debits.values()
        if item.findtext(".//{*}AmdmntInd") == "true"
    ]


def test_each_month_takes_eight_clicks_and_a_new_iban_amends_the_next_debit(community, browser):
    treasurer, member = User(browser, "treasurer", 1280), User(browser, MEMBERS[0], 390)
    bank = Bank(community.parent / "statement.xml")
    treasurer.accept_invitation(community.invitation)
    months = [run_month(community, treasurer, bank, 1)]
    go_live(community, treasurer)
    member.accept_invitation(community.wait_for_text(MEMBERS[0], r"https://\S+/invitation/\S+"))
    community.set_date(2, 26)
    change_iban(community, member, treasurer)
    months += [run_month(community, treasurer, bank, month) for month in (2, 3)]

    assert [*map(list_amendments, months)] == [[], [("M-1", NEW_IBAN)], []]
    office = Office.open(community.folder)
    documents = [row.document for row in issued_documents(office)]
    debited = [item.findtext(".//{*}InstdAmt") for debits in months for item in debits.values()]
    invoiced = [item.total_cents for item in documents if item.kind == "invoice"]
    assert sorted(Decimal(amount) * 100 for amount in debited) == sorted(invoiced)
    # Only the last payouts are on no statement yet.
    assert [due.cents < 0 for due in dues(office) if due.cents] == [True] * 3
    mails = [mail for user in MEMBERS for mail in community.read_mails(user)]
    attached = [part.get_filename() for mail in mails for part in mail.iter_attachments()]
    assert sorted(attached) == sorted(f"{item.number}.pdf" for item in documents)
    assert len(attached) == 3 * len(MEMBERS)
    assert len(list((community.parent / "backups").iterdir())) == 3
