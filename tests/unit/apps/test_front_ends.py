"""Commands, pages and the Python API give the same findings and records, in every mode."""

import inspect
import re
from dataclasses import replace
from datetime import UTC, date, datetime
from functools import cache
from pathlib import Path
from shutil import copytree
from unittest.mock import patch

import pytest
from tests.support import community_folder, front_end_steps, seller_invoices, trading_invoices
from tests.support.accountant_books import REVERSE_CHARGE_KEYS, compare_with_books
from tests.support.clock import freeze_clock
from tests.support.front_ends import open_front_end
from tests.support.mail_server import PASSWORD, USER
from tests.support.mailbox_cases import MemoryFolder, build_mail, set_eda
from tests.support.monthly_run import list_mails, serve_mail
from tests.support.searches import search, sized
from tests.support.sepa_office import ADA_IBAN, SUN_IBAN
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking

import gridpact.apps
from gridpact import Community
from gridpact.apps.web.office.billing.run_watcher import RunWatcher
from gridpact.apps.web.office.readings.watcher import InboxWatcher
from gridpact.community import clock
from gridpact.community.actions.backups.office_copy import ChooseTarget, ReleaseFiles, ReplaceCopy
from gridpact.community.actions.backups.schedule import Schedule, save_schedule
from gridpact.community.actions.billing import documents as billing
from gridpact.community.actions.books import account_balances, entries
from gridpact.community.actions.books.account_tables import SaveAccountTable
from gridpact.community.actions.contracts import steps as contract_steps
from gridpact.community.actions.contracts.signing import SignContractStep
from gridpact.community.actions.corrections import manual_rows, past_periods
from gridpact.community.actions.corrections.differences import AnswerDifferences
from gridpact.community.actions.corrections.timeline import SetFirstDay
from gridpact.community.actions.governance.elections import CastVote
from gridpact.community.actions.mail.mailbox import PASSWORD_VARIABLE, FetchMail
from gridpact.community.actions.members import edits as members
from gridpact.community.actions.members import supplier_prices
from gridpact.community.actions.payments import bank as payments
from gridpact.community.actions.payments import bank_files, opening_balances, reminders, returns
from gridpact.community.actions.payments.bank_files import CreateBankFiles, WithdrawBankFile
from gridpact.community.actions.payments.bookings import book as book_statements
from gridpact.community.actions.payments.shares import SetShares
from gridpact.community.actions.questions import LeaveAsItIs
from gridpact.community.actions.readings import meter_files as readings
from gridpact.community.actions.readings.device_replacement import ReplaceDeviceReadings
from gridpact.community.actions.readings.eda import SendEdaRequest
from gridpact.community.actions.settings import edits as settings
from gridpact.community.actions.settings.settings_file import edit_settings, read_settings_text
from gridpact.community.actions.trading import member_devices, terms
from gridpact.community.actions.trading.allowances import ChangeAllowances
from gridpact.community.actions.types import Action
from gridpact.community.banking import Batch, BatchItem
from gridpact.community.billing.design import Design, read_design
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.batches import insert_batch
from gridpact.community.database.connection import write_database
from gridpact.community.database.requests import select_requests
from gridpact.community.members.applications import list_pending, store_application
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import format_member
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.payments.balances import account_items, batches_of, entries_of
from gridpact.community.payments.batches import prepare
from gridpact.community.payments.debit_history import DebitHistory
from gridpact.community.payments.direct import read_direct_items
from gridpact.community.readings.formats import load_formats
from gridpact.community.readings.inbox import INBOX, list_held
from gridpact.community.trading.agents import read_instructions
from gridpact.community.views.books.entries import Category
from gridpact.community.views.books.records import read_records
from gridpact.community.views.corrections.pending import list_waiting_rows
from gridpact.community.views.summary.service import MoneyView
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock

PERIOD, DAY = "2026-11", date(2026, 12, 1)
NOON_S = datetime(2026, 12, 3, 11, tzinfo=UTC).timestamp()
PAYMENTS, CLOSING = "/office/payments", f"/office/closing/{PERIOD}"
SHARING_TABLE = (
    "Name;Zählpunkt;Richtung;IBAN\n"
    f"Ada Moser;{community_folder.ADA};Verbrauch;{ADA_IBAN}\n"
    f"Sun GmbH;{community_folder.SUN};Erzeugung;{SUN_IBAN}\n"
)
OF_ONE_MODE = {
    "trading": {
        member_devices.ReplaceInstructions,
        member_devices.IssueMeterKey,
        member_devices.RevokeMeterKey,
        terms.ChangeTerms,
        ChangeAllowances,
        LeaveAsItIs,
    },
    "contracts": {SignContractStep, payments.MarkDirectInvoice, payments.MarkForSellers},
}


def build_sharing(parent):
    office = community_folder.new_office(parent, SHARING_TABLE)
    community_folder.month(office)
    correction = community_folder.day_file(parent, date(2026, 11, 5), sun=0.5)
    return office.folder, correction, SHARING_TABLE.replace("Sun GmbH", "Sun AG")


def build_trading(parent):
    folder = trading_invoices.start(parent, "auction", "--carbon", 200)
    for number in (29, 30):
        trading_invoices.trade(folder, number + 1)
        trading_invoices.report(folder, number)
    trading_invoices.catch_up(folder, 32, 1)
    correction = trading_invoices.write_day(parent, 30, sun=0.75)
    return folder, correction, trading_invoices.TABLE.replace("Sun GmbH", "Sun AG")


def build_contracts(parent):
    office = seller_invoices.make_market(parent)
    correction = seller_invoices.write_readings(office, seller_invoices.FIRST_DAY, 1, Rosa=3)
    return office.folder, correction, seller_invoices.TABLE.replace("Cyd;", "Cy;")


def find_ada(folder):
    return next(item for item in read_people(folder) if item.member.name.startswith("Ada"))


def find_invoice(folder):
    """Return Ada's latest invoice that is paid to the office."""
    member = find_ada(folder).id
    documents = (
        row.document for row in issued_documents(Office.open(folder)) if row.member == member
    )
    return [item for item in documents if item.kind == "invoice" and not item.is_direct][-1]


def set_up(user, table):
    """Change the settings, the design and the members, so that Ada's invoice will be overdue."""
    folder, path = user.folder, "/office/settings/payments"
    old = read_settings_text(folder)
    user.do(
        settings.SaveSettings(old._replace(text=edit_settings(old.text, {("due_days",): 0}))),
        page=lambda pages: pages.submit(path, path, due_days="0"),
    )
    user.do(
        billing.SaveDesign(Design(mail_text="Thank you.")),
        page=lambda pages: pages.submit(*["/office/closing/design"] * 2, mail_text="Thank you."),
    )
    accounts = user.community.read_account_table("bmd").replace("2800", "2810")
    (file := folder.parent / "accounts.toml").write_text(accounts, "utf-8")
    user.do(
        SaveAccountTable("bmd", accounts),
        ["accountant table", "bmd", "--save", file],
        lambda pages: pages.submit(*["/office/reports/accountant/bmd"] * 2, text=accounts),
    )
    user.do(
        members.ImportMembers(table),
        ["members", table, "--json"],
        lambda pages: pages.submit(pages.upload("/office/members", table), "/office/members/.*"),
    )
    ada, changes = find_ada(folder), {"email": "ada@example.com", "signed": "", "mandate": ""}
    fields = format_member(ada.member, get_mode(Office.open(folder)).read_sites([ada])[ada.id])
    edit = f"/office/members/{ada.id}/edit"
    user.do(
        members.EditMember(fields | changes, ada.id),
        page=lambda pages: pages.submit(edit, edit, **changes, step="confirm"),
    )


def confirm_net_retail(user):
    """Answer the question that a market's first invoices with VAT raise.

    `accept` stores the answer and a confirmation on a page does not, so later findings differ.
    """
    user.do(
        LeaveAsItIs("retail-vat"),
        ["answer", "retail-vat", "leave", "--json"],
        lambda pages: pages.submit("/office", ".*/leave"),
    )


def bill_month(user, correction):
    """Close a month, correct its readings, replace an invoice, and deliver the documents."""

    def close():
        user.do(
            billing.ClosePeriod(PERIOD, DAY),
            ["close", PERIOD, "--date", DAY, "--json"],
            lambda pages: pages.submit(f"{CLOSING}/preview?date={DAY}", CLOSING, date=str(DAY)),
        )

    close()
    user.do(
        readings.ImportReadings([correction]),
        ["import", correction, "--json"],
        lambda pages: pages.submit(
            pages.upload("/office/readings", correction), "/office/readings/.*"
        ),
    )
    user.do(
        billing.SendDocuments(PERIOD),
        ["send", PERIOD, "--json"],
        lambda pages: pages.submit(CLOSING, f"{CLOSING}/letters"),
    )
    user.do(billing.MarkDelivered(PERIOD), page=lambda pages: pages.post(f"{CLOSING}/handed"))

    def remind(pages):
        # No statement is booked yet, so the page selects nobody.
        page = pages.open(f"{PAYMENTS}/reminders")
        letters = re.findall(r'name="letter" value="(\w+)"', page.text)
        pages.submit(page, f"{PAYMENTS}/reminders", send="on", letter=letters)

    # The command and the page write and send the reminders in one request.
    user.do(reminders.Remind(), ["remind", "--send", "--json"], remind)
    user.do(reminders.SendReminders(), ["status"], lambda _: None)
    number = find_invoice(user.folder).number
    cancel = f"/office/documents/{number}/cancel"
    user.do(
        billing.CancelDocument(number),
        ["cancel", number, "--json"],
        lambda pages: pages.submit(cancel, cancel),
    )
    user.do(
        billing.ClosePeriod(PERIOD),
        ["close", PERIOD, "--json"],
        lambda pages: pages.submit(f"{CLOSING}/preview", CLOSING),
    )


def correct_the_past(user):
    """Correct the month's fees twice, add and withdraw a manual row, and lock the year before."""
    old, path = read_settings_text(user.folder), "/office/corrections"
    text = edit_settings(old.text, {("prices", "fee_per_month"): 2})
    (user.folder / SETTINGS).write_text(text, "utf-8")
    user.do(
        past_periods.CorrectPeriod(PERIOD, ["fees"]),
        ["correct", PERIOD, "fees", "--json"],
        lambda pages: pages.submit(
            f"{path}/periods/{PERIOD}?fact=fees", f"{path}/periods/{PERIOD}"
        ),
    )
    text = edit_settings(text, {("prices", "fee_per_month"): 3})
    (user.folder / SETTINGS).write_text(text, "utf-8")
    user.do(
        SetFirstDay("prices.fee_per_month", date(2026, 11, 1)),
        ["answer", "first-day:prices.fee_per_month", "2026-11-01", "--json"],
        lambda pages: pages.submit(path, f"{path}/first-day", **{"day-0": "2026-11-01"}),
    )
    user.do(
        AnswerDifferences(is_billed=True, reason="Decided"),
        ["answer", "correction", "bill", "--reason", "Decided", "--json"],
        lambda pages: pages.submit(path, f"{path}/answer", answer="bill", reason="Decided"),
    )
    ada = find_ada(user.folder).id
    user.do(
        manual_rows.AddManualRow(ada, -150, "Refund", PERIOD),
        ["row add", ada, "Refund", "--amount", "-1.50", "--period", PERIOD, "--json"],
        lambda pages: pages.submit(
            path, f"{path}/rows", member=ada, text="Refund", amount="-1.50", row_period=PERIOD
        ),
        accept=["correction_pending"],
    )
    user.do(
        manual_rows.WithdrawManualRow(1),
        ["row withdraw", 1, "--json"],
        lambda pages: pages.submit(path, f"{path}/rows/1/withdraw"),
    )
    user.do(
        past_periods.LockYear(2025),
        ["lock", 2025, "--json"],
        lambda pages: pages.submit("/office/reports?year=2025", "/office/reports/2025/lock"),
    )


def collect_payments(user):
    """Book, undo and write off payments on Ada's invoice, and refund what she pays too much."""
    folder, invoice = user.folder, find_invoice(user.folder)
    reference, item = invoice.reference, f"{PAYMENTS}/items/{invoice.reference}"

    def book(amount):
        path = folder.parent / f"bank-{amount}.csv"
        path.write_text(
            f"Buchungsdatum;Text;Betrag;Währung\n02.12.2026;{reference};+{amount};EUR\n", "utf-8"
        )
        user.do(
            payments.BookPayments([path]),
            ["bank import", path, "--json"],
            lambda pages: pages.submit(
                pages.upload(f"{PAYMENTS}/statements", path), f"{PAYMENTS}/statements/.*"
            ),
        )
        return list(entries_of(Office.open(folder)).values())[-1]

    first = book("0,40").id
    user.do(
        payments.UndoImport(range(first, first + 1)),
        page=lambda pages: pages.post(f"{PAYMENTS}/imports/undo?first={first}&last={first}"),
    )
    label = book("0,50").label
    user.do(
        payments.UndoBookings([label]),
        ["bank undo", label, "--json"],
        lambda pages: pages.post(f"{PAYMENTS}/entries/{label}/undo"),
    )
    user.do(
        entries.CategorizeEntry(label, Category("Gifts")),
        ["entry categorize", label, "Gifts", "--json"],
        lambda pages: pages.post(f"{PAYMENTS}/entries/{label}/category", category="Gifts"),
        accept=["transfer_diverted"],
    )
    open_cents = {item.reference: item.open_cents for item in account_items(Office.open(folder))}
    cents = open_cents[reference] - 30
    user.do(
        payments.RecordCashPayment(reference, cents, DAY),
        page=lambda pages: pages.submit(
            item, f"{item}/cash", amount=f"{cents / 100}", day=str(DAY)
        ),
    )
    user.do(
        payments.WriteOff([reference]),
        ["bank write-off", reference, "--json"],
        lambda pages: pages.submit(item, f"{item}/write-off"),
    )
    extra = book("5,00").label
    user.do(
        payments.BookPayments(paid={extra: reference}),
        ["bank assign", f"{extra}={reference}", "--json"],
        lambda pages: pages.post(f"{PAYMENTS}/entries/{extra}/assign", target=reference),
    )
    user.do(
        payments.ConfirmRefunds([reference]),
        ["bank refund", reference, "--json"],
        lambda pages: pages.submit(item, f"{item}/refund"),
        accept=["paid_after_write_off"],
    )
    files = f"{PAYMENTS}/files"
    user.do(
        CreateBankFiles(),
        ["bank sepa", "--json"],
        lambda pages: (pages.open(files), pages.post(files)),
    )
    name = batches_of(Office.open(folder))[-1].file
    user.do(
        WithdrawBankFile(name),
        ["bank withdraw", name, "--json"],
        lambda pages: pages.submit(*[f"{files}/{name}/lost"] * 2),
        accept=["file_maybe_sent"],
    )
    text, opening = f"{find_ada(folder).id};3.50", f"{PAYMENTS}/opening"
    (balances := folder.parent / "balances.csv").write_text(text)
    action = opening_balances.SetOpeningBalances(text, DAY)
    digest = action.plan(Office.open(folder), DAY).digest
    user.do(
        action,
        ["opening", balances, "--date", DAY, "--json"],
        lambda pages: [
            pages.post(opening, text=text, day=str(DAY), preview=seen) for seen in ("", digest)
        ],
        accept=["opening_after_invoice"],
    )
    action = SetShares(text, DAY, "earlier")
    fields = {"text": text, "day": str(DAY), "kind": "earlier"}
    fields["preview"] = action.plan(Office.open(folder), DAY).digest
    user.do(
        action,
        ["opening", balances, "--date", DAY, "--shares", "earlier", "--json"],
        lambda pages: pages.post("/office/reports/shares", **fields),
    )
    balances.write_text("Cash;20")
    user.do(
        account_balances.SetAccountBalances({"cash": 2000}, DAY),
        ["opening", balances, "--date", DAY, "--json"],
        lambda pages: pages.post(opening, account="cash", on=str(DAY), amount="20"),
    )
    cash = f"{PAYMENTS}/cash"
    user.do(
        entries.AddCashEntry(DAY, -490, "", Category("Office")),
        ["entry add", "Office", "--cost", "4.90", "--date", DAY, "--json"],
        lambda pages: pages.submit(cash, cash, amount="4.90", day=str(DAY), category="Office"),
    )
    voucher = max(name for name in read_records(Office.open(folder)).entries if name[0] == "C")
    user.do(
        entries.ReverseEntry(voucher),
        ["entry reverse", voucher, "--json"],
        lambda pages: pages.post(f"{PAYMENTS}/entries/{voucher}/undo"),
    )


def explain_return(user):
    """Enter the reason of a direct debit that a statement returns without one."""
    folder, reference = user.folder, find_invoice(user.folder).reference
    with write_database(folder) as db:
        insert_batch(db, Batch("DD-1", DAY, (BatchItem(reference, 27, "M-1"),)))
    path = folder.parent / "return.csv"
    path.write_text(
        f"Buchungsdatum;Text;Betrag\n01.12.2026;{reference};+0,27\n02.12.2026;{reference};-0,27\n"
    )
    book_statements(Office.open(folder), [path], unlock(folder / KEY), date(2026, 12, 3))
    office = Office.open(folder)
    (label,) = DebitHistory(office, batches_of(office)).unclear
    page = f"{PAYMENTS}/entries/{label}"
    user.do(
        returns.EnterReturnReason(label, "MD06"),
        ["bank return-reason", f"{label}=MD06", "--json"],
        lambda pages: pages.submit(page, f"{page}/reason", reason="MD06"),
    )
    assert DebitHistory(office, batches_of(office)).unclear[label].answer == "MD06"


def manage_readings(user, correction):
    """Let the inbox import a file and hold a fetched one, forget the format, and fill a gap."""
    folder = user.folder
    user.do(
        FetchMail(), ["inbox", "--json"], lambda pages: pages.post("/office/settings/mailbox/fetch")
    )
    (folder / INBOX / "again.csv").write_text(correction.read_text("utf-8") + "\n", "utf-8")
    user.do(
        readings.ProcessInbox(0, 0),
        ["inbox", "--min-age", 0, "--json"],
        lambda pages: pages.post("/office/inbox"),
    )
    [held] = list_held(folder)
    user.do(
        readings.RejectInboxFile(held.name),
        page=lambda pages: pages.post(f"/office/inbox/{held.sha256}/reject"),
    )
    name = min(load_formats(folder))
    user.do(
        readings.ForgetFormat(name),
        ["formats", "--forget", name],
        lambda pages: pages.post(f"/office/formats/{name}/forget"),
    )
    estimates = "/office/readings/estimates"
    user.do(
        readings.FillGaps(DAY, DAY),
        page=lambda pages: pages.post(estimates, first=str(DAY), last=str(DAY)),
    )


def manage_members(user):
    """Reject one applicant, admit another, enter a supplier's price, and replace a key."""
    folder, path = user.folder, "/office/members/applications"
    user.do(
        members.SwitchApplicationForm(is_on=True), page=lambda pages: pages.post(path, is_on="on")
    )
    fields = {"name": "Eva Roth", "point-0": f"AT{9:031}", "direction-0": "consumption"}
    fields |= {"from-0": "2027-03-01", "country": "AT"}
    for email in ("eva@example.org", "roth@example.org"):
        store_application(
            folder, fields | {"email": email}, "", datetime.fromtimestamp(NOON_S, UTC)
        )
    first, second = list_pending(folder)
    user.do(
        members.RejectApplication(first.number),
        page=lambda pages: pages.post(f"{path}/{first.number}/reject"),
    )
    user.do(
        members.ApproveApplication(second.number, second.fields),
        page=lambda pages: pages.submit(*[f"{path}/{second.number}"] * 2, step="confirm"),
    )
    point, eda = fields["point-0"], f"/office/members/{read_people(folder)[-1].id}/eda"
    request = {"process": "register", "point": point, "first_day": "2027-01-01"}
    user.do(
        SendEdaRequest("register", point, date(2027, 1, 1)),
        ["eda register", point, "--from", "2027-01-01", "--yes", "--json"],
        lambda pages: pages.submit(pages.submit(eda, eda, **request), eda),
    )
    ada = find_ada(folder)
    keys, supplier = (f"/office/members/{ada.id}/{name}" for name in ("keys", "supplier"))
    user.do(
        supplier_prices.SetSupplierPrices(ada.id, 285_000),
        ["supplier", ada.id, "--retail", 28.5, "--json"],
        lambda pages: pages.submit(supplier, supplier, retail="28,5"),
    )
    user.do(
        member_devices.ReplaceMemberKey(ada),
        ["key", "--member", ada.id],
        lambda pages: pages.post(keys, holder="office"),
    )
    user.do(
        member_devices.CompleteMemberKey(ada), page=lambda pages: pages.post(f"{keys}/complete")
    )
    user.do(
        member_devices.SuspendMemberKey(ada),
        ["key", "--member", ada.id, "--suspend"],
        lambda pages: pages.post(f"{keys}/suspend"),
    )
    user.do(
        member_devices.ResumeMemberKey(ada),
        ["key", "--member", ada.id, "--resume"],
        lambda pages: pages.post(f"{keys}/resume"),
    )


def erase_and_restore(user):
    eva = read_people(user.folder)[-1]
    user.do(
        members.EraseMember(eva.id),
        ["forget", eva.id, "--json"],
        lambda pages: pages.submit(
            *[f"/office/members/{eva.id}/erase"] * 2, number=eva.member.party.id
        ),
        accept=["erasure_final"],
    )
    user.do(
        settings.ConfirmRestore("2026-0100"),
        ["confirm-restore", "--last-number", "2026-0100", "--json"],
    )
    user.do(
        settings.ReviewRestore(),
        page=lambda pages: pages.post("/office/settings/backups/restore-checked"),
    )


def run_market(user):
    """Change a member's instructions, its meter's key and the market's terms."""
    ada, device = find_ada(user.folder), user.folder.parent / "device.toml"
    member, server = f"/office/members/{ada.id}", "https://energy.example.org"
    user.do(
        member_devices.ReplaceInstructions(ada, {"buy_below": 21.0}),
        ["instruct", ada.id, "--set", "buy_below=21.0", "--json"],
        lambda pages: pages.submit(*[f"{member}/limits"] * 2, buy_below="21"),
    )
    user.do(
        member_devices.IssueMeterKey(ada, server, device),
        ["meter", ada.id, "--server", server, "--output", device],
        lambda pages: pages.post(f"{member}/meter-key"),
    )
    user.do(
        member_devices.RevokeMeterKey(ada),
        ["meter", ada.id, "--revoke"],
        lambda pages: pages.post(f"{member}/meter-key/revoke"),
    )
    first_day, path = date(2027, 1, 1), "/office/settings/market"
    user.do(
        terms.ChangeTerms({"retail": "31"}, first_day),
        ["terms", "retail=31", "--from", first_day, "--json"],
        lambda pages: pages.submit(path, path, retail="31", since=str(first_day)),
    )
    user.do(
        ChangeAllowances({"per_day": "2.5"}),
        ["allowances", "--set", "per_day=2.5", "--json"],
        lambda pages: pages.submit(*["/office/settings/allowances"] * 2, per_day="2,5"),
    )


def run_contracts(user):
    """Make an offer, and let the office and then the seller mark a direct invoice."""
    folder, first_day = user.folder, date(2027, 1, 1)
    rosa, path = read_people(folder)[0], "/office/contracts/new"
    values = {"share_ppm": 100_000, "price_micro_per_kwh": 110_000, "first_day": first_day}
    user.do(
        SignContractStep(
            lambda office, key: contract_steps.offer(
                office, rosa, key, clock.today(office), **values
            )
        ),
        [
            "contract offer",
            rosa.id,
            "--share",
            10,
            "--price",
            11,
            "--first-day",
            first_day,
            "--json",
        ],
        lambda pages: pages.submit(
            path, path, share="10", price="11", first_day=str(first_day), is_signed="on"
        ),
    )
    item = next(item for item in read_direct_items(Office.open(folder)).values() if item.open_cents)
    number, cents = item.document.number, item.open_cents
    user.do(payments.MarkForSellers([number], []), ["sales", PERIOD, "--paid", number])

    def reopen(pages):
        with pages.signed_in_as(rosa.id):
            pages.post(f"/me/sales/{number}/unpaid", cents=str(cents), period=PERIOD)

    user.do(payments.MarkDirectInvoice(rosa.id, number, cents, is_paid=False), page=reopen)


def read_state(folder, mail_server):
    office, people = Office.open(folder), read_people(folder)
    return {
        "documents": [replace(row.document, check_code="") for row in issued_documents(office)],
        "waiting rows": list_waiting_rows(office),
        "journal": read_records(office).journal,
        "batches": [(batch.day, batch.items) for batch in batches_of(office)],
        "direct invoices": [item.open_cents for item in read_direct_items(office).values()],
        "members": [person.member for person in people],
        "money": [MoneyView(office).summarize(person.id) for person in people],
        "instructions": [read_instructions(office, person) for person in people],
        "contracts": [item.terms for item in list_contracts(office)],
        "bills": {key: bill.total_nano for key, bill in office.entries.bills.items()},
        "days": office.entries.days,
        "terms": office.terms,
        "settings": office.settings,
        "design": read_design(folder),
        "account table": Community(folder).read_account_table("bmd"),
        "files": sorted(path.name for path in folder.glob("[dir]*/**/*.*")),
        "mails": [
            (mail["to"], mail["subject"].partition("MessageId=")[0])  # An EDA id is random.
            for mail in list_mails(mail_server)
        ],
        **front_end_steps.read_step_records(folder),
    }


def list_actions(base=Action):
    for kind in base.__subclasses__():
        yield from list_actions(kind)
        if not inspect.isabstract(kind) and kind.__module__.startswith("gridpact."):
            yield kind


@cache
def read_source_words(channel):
    folder = Path(gridpact.apps.__file__).with_name({"command": "cli", "web": "web"}[channel])
    texts = (path.read_text("utf-8") for path in folder.rglob("*.py"))
    return {word for text in texts for word in re.findall(r"\w+", text)}


def check_channels(user):
    """Check that a user fell back on Python only for actions that its front end does not have."""
    for action, used in user.steps:
        assert used == user.channel or type(action).__name__ not in read_source_words(user.channel)


def list_channels(omitted):
    """Return the front ends to compare. The full size omits none."""
    return [channel for channel in ("python", "command", "web") if channel != sized(omitted, None)]


def list_findings(row, folder):
    """Return a request's findings without the folder, which the commands in their texts name."""
    return [(item.code, item.level, str(item).replace(str(folder), "")) for item in row.findings]


def compare_results(results):
    for name, expected in results[0].items():
        assert [result[name] for result in results[1:]] == [expected] * (len(results) - 1), name


def prepare_real_files(office, now, **options):
    """Write SEPA files even for the trading community, whose stepped clock makes it a rehearsal."""
    with patch.object(Office, "is_rehearsal", new=False):
        return prepare(office, now, **options)


@pytest.fixture
def mail_server():
    with serve_mail() as server:
        yield server


@pytest.fixture(scope="module", params=["sharing", "trading", "contracts"])
def mode(request):
    return request.param


@pytest.fixture(scope="module")
def built(mode, tmp_path_factory):
    """A community with an unbilled November, a file of corrected readings, and a member table."""
    builders = {"sharing": build_sharing, "trading": build_trading, "contracts": build_contracts}
    return builders[mode](tmp_path_factory.mktemp(mode))


@pytest.fixture
def original(built, tmp_path, monkeypatch, mail_server):
    """The folder that each front end copies, with a mail server and a clock that stands still."""
    folder = copytree(built[0], tmp_path / "c")
    mail = {"server": "127.0.0.1", "port": mail_server.server_address[1], "sender": "a@example.org"}
    changes = {("mail", key): value for key, value in mail.items()}
    (folder / SETTINGS).write_text(edit_settings(read_settings_text(folder).text, changes), "utf-8")
    # The server would otherwise fetch e-mail before the user does, and write to the treasurer.
    monkeypatch.setattr(InboxWatcher, "fetch_mail", lambda *_: None)
    monkeypatch.setattr(RunWatcher, "poll", lambda *_: None)
    freeze_clock(NOON_S)
    monkeypatch.setattr(bank_files, "prepare", prepare_real_files)
    # Typesetting takes most of the time, and all front ends share it.
    for module in ("billing.pdf_files", "actions.payments.reminder_letters"):
        monkeypatch.setattr(f"gridpact.community.{module}.write_pdf", lambda *_, **__: b"%PDF")
    return folder


@search
def test_all_front_ends_give_equal_findings_and_records(
    mode, built, original, tmp_path, monkeypatch, mail_server
):
    _, correction, text = built
    (table := tmp_path / "renamed.csv").write_text(text, encoding="utf-8")
    set_eda(original, mail_server.server_address[1], USER)
    MemoryFolder(monkeypatch, build_mail(("broken.csv", b"no readings")))
    monkeypatch.setenv(PASSWORD_VARIABLE, PASSWORD)
    monkeypatch.setattr(
        "gridpact.community.actions.readings.imports.inbox.is_complete", lambda *_: True
    )
    others = set().union(*(kinds for name, kinds in OF_ONE_MODE.items() if name != mode))
    others |= front_end_steps.RUN_ACTIONS  # The next test requires exactly these.
    others |= {ReleaseFiles, ReplaceCopy}  # These need partners; see test_partner_copy.py.
    others |= {ChooseTarget}  # Each front end has its own place; see cli/office/test_copy.py.
    others |= {ReplaceDeviceReadings}  # This needs devices; see test_device_replacement.py.
    others |= {CastVote}  # This needs five validators; see test_member_votes.py.
    earlier, results = len(select_requests(original)), []
    # Sharing has no actions of its own, and most tests of the pages use it.
    for channel in list_channels(omitted={"sharing": "web"}.get(mode)):
        folder, mail_server.taken = copytree(original, tmp_path / channel / "c"), []
        with open_front_end(channel, folder) as user:
            set_up(user, table)
            if mode == "trading":
                confirm_net_retail(user)
            bill_month(user, correction)
            collect_payments(user)
            explain_return(user)
            front_end_steps.mark_not_executed(user, find_invoice(folder).reference, DAY)
            correct_the_past(user)
            manage_readings(user, correction)
            {"trading": run_market, "contracts": run_contracts}.get(mode, id)(user)
            manage_members(user)
            front_end_steps.save_choices(user, find_ada(folder))
            front_end_steps.request_changes(user, find_ada(folder), mail_server)
            front_end_steps.write_news(user)
            front_end_steps.decide_unrecorded(user)
            front_end_steps.go_live(user)
            rows = select_requests(folder)[::-1][earlier:]  # An erasure removes their findings.
            erase_and_restore(user)
        assert {type(action) for action, _ in user.steps} == set(list_actions()) - others
        check_channels(user)
        rows += select_requests(folder)[::-1][earlier + len(rows) :]
        expected = [(action.name, used, "done") for action, used in user.steps]
        assert [(row.action, row.channel, row.state) for row in rows] == expected
        stored = {(step, finding.code) for step, row in enumerate(rows) for finding in row.findings}
        assert {"correction", "member_renamed"} <= {code for _, code in stored}
        assert stored <= user.shown  # The page after a step also shows the next one's findings.
        history = [(row.member, row.summary, list_findings(row, folder)) for row in rows]
        results.append(read_state(folder, mail_server) | {"history": history})
    compare_results(results)
    # Every action has run, so a new kind of journal entry that the export lacks is found here.
    compare_with_books(folder, "ekr", 2026, REVERSE_CHARGE_KEYS)


@search
def test_all_front_ends_give_an_equal_monthly_run(mode, original, tmp_path, mail_server):
    community_folder.set_email(original, find_ada(original).id, "ada@example.com")
    earlier, results = len(select_requests(original)), []
    for channel in list_channels(omitted={"trading": "command", "contracts": "web"}.get(mode)):
        folder, mail_server.taken = copytree(original, tmp_path / channel / "c"), []
        save_schedule(folder, Schedule(str(folder.with_name("backups"))))
        with open_front_end(channel, folder) as user:
            accept = ["retail_without_vat"] if mode == "trading" else []
            front_end_steps.run_month(user, PERIOD, mail_server, accept=accept)
        kinds = {type(action) for action, _ in user.steps}
        assert kinds - {CreateBankFiles} == front_end_steps.RUN_ACTIONS
        check_channels(user)
        rows = select_requests(folder)[::-1][earlier:]
        own = [row for row in rows if row.channel != "inbox"]  # The run's steps log the others.
        expected = [(action.name, used, "done") for action, used in user.steps]
        assert [(row.action, row.channel, row.state) for row in own] == expected
        stored = {(step, finding.code) for step, row in enumerate(own) for finding in row.findings}
        assert (0, "mail_deferred") in stored
        assert stored <= user.shown
        history = [(row.action, row.state, row.summary, list_findings(row, folder)) for row in rows]
        results.append(read_state(folder, mail_server) | {"history": history})
    assert results[0]["mails"]
    compare_results(results)


def test_a_check_that_stops_an_action_has_its_code_in_every_front_end(tmp_path):
    office = community_folder.new_office(tmp_path)
    community_folder.take(office, community_folder.day_file(tmp_path, community_folder.FIRST))
    with pytest.raises(InputError) as error:
        Community(office.folder).plan(billing.ClosePeriod(PERIOD))
    assert {problem.code for problem in error.value.problems} == {"readings_missing"}
    result = call("community", "close", office.folder, PERIOD, "--json")
    assert (result.code, result.out, "[readings_missing]" in result.err) == (2, "", True)
    with clicking(office.folder) as client:
        assert 'data-finding="readings_missing"' in client.get(f"{CLOSING}/preview").text
