"""Each action that shows an amount beforehand has exactly that effect.

Ada and Ben take 0.96 EUR of energy a day and Sun earns 1.60 EUR, from 29 June to 1 July. All pay
2 EUR a month. June is invoiced, so July's documents bill its corrections.
"""

import importlib
import pkgutil
import re
import shutil
from collections import Counter
from datetime import date

import pytest
from lxml import etree
from tests.support import billed_devices, restored_office, trading_invoices
from tests.support.community_folder import ADA, BEN, day_file, new_office, statement, take
from tests.support.monthly_run import noon, open_session
from tests.support.sepa_office import TABLE, close_month, configure

from gridpact.community import actions
from gridpact.community.actions.backups.unrecorded import RecoverDocuments, ReverseEntries
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.corrections.differences import AnswerDifferences
from gridpact.community.actions.corrections.manual_rows import AddManualRow, WithdrawManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.corrections.timeline import SetFirstDay
from gridpact.community.actions.execution import Request, apply_plan, make_plan
from gridpact.community.actions.members.change_requests import ApproveChange, RequestChange
from gridpact.community.actions.members.edits import ApproveApplication, EditMember, ImportMembers
from gridpact.community.actions.monthly_run.approval import ApproveRun
from gridpact.community.actions.payments.bank import (
    BookPayments,
    ConfirmRefunds,
    RecordCashPayment,
    WriteOff,
)
from gridpact.community.actions.payments.bank_files import CreateBankFiles, WithdrawBankFile
from gridpact.community.actions.payments.opening_balances import SetOpeningBalances
from gridpact.community.actions.payments.reminders import Remind
from gridpact.community.actions.payments.shares import SetShares
from gridpact.community.actions.payments.unexecuted import MarkNotExecuted
from gridpact.community.actions.readings.device_replacement import ReplaceDeviceReadings
from gridpact.community.actions.readings.meter_files import FillGaps, ImportReadings
from gridpact.community.actions.types import Action, DirectAction
from gridpact.community.billing.issue_log import read_bills
from gridpact.community.members.applications import store_application
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import format_member
from gridpact.community.members.sites import Site
from gridpact.community.office import Office
from gridpact.community.payments.balances import batches_of, dues
from gridpact.community.views.payments.finances import Finances
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.kernel import Account, account_key

WITHOUT_AMOUNT = {
    # These show no money.
    *("CastVote", "CategorizeEntry", "ChooseTarget", "CompleteMemberKey", "DeleteNews"),
    *("EnterReturnReason", "IssueMeterKey", "LeaveAsItIs", "LockYear", "NameMeters"),
    *("RejectChange", "ReleaseFiles", "ReplaceCopy", "ReplaceMemberKey", "ReportChange"),
    *("RequestChange", "ResumeMemberKey", "RevokeMeterKey", "SaveAccountTable", "SaveNews"),
    *("SavePreferences", "SendCircular", "SendEdaRequest", "SuspendMemberKey", "WithdrawChange"),
    "WriteCircular",
    # These store a typed price or amount, and calculate none.
    *("AddCashEntry", "ChangeAllowances", "ChangeTerms", "MarkDirectInvoice"),
    *("ReplaceInstructions", "SaveSettings", "SetAccountBalances", "SetSupplierPrices"),
    "SignContractStep",
    # These change no amount: they pass on, or warn of, those that another action has fixed.
    *("ContinueRun", "EraseMember", "FetchBankFile", "SendDocuments"),
}
DAYS = date(2026, 6, 29), date(2026, 6, 30), date(2026, 7, 1)
TODAY = date(2026, 8, 3)
MEMBERS = TABLE.replace("30.06.2026", "29.06.2026").replace("M-3;11.01.2026", ";")
"""Ben pays by transfer."""
EVA = {"name": "Eva Lang", "country": "AT", "direction-0": "consumption", "to-0": "2026-07-01"}
CASES = []


def covers(action, rounding_cents=0):
    """Register a function that returns the amounts of an action's preview and of its outcome."""

    def register(case):
        CASES.append(pytest.param(action, case, rounding_cents, id=case.__name__))
        return case

    return register


class Books:
    """A community, with the actions that were applied to it."""

    def __init__(self, folder):
        self.folder, self.applied = folder, set()
        self.today, self.period = TODAY, "2026-07"

    @property
    def office(self):
        return Office.open(self.folder)

    def do(self, action):
        """Apply an action, and return the plan that was shown."""
        session = open_session(self.folder, self.today)
        plan = make_plan(action, session)
        apply_plan(action, plan, session, Request("python", "test"), plan.answers)
        self.applied.add(type(action))
        return plan

    def measure(self, action, read):
        """Return an action's plan, and the changes that it makes to some sums."""
        before = read(self)
        plan = self.do(action)
        changes = read(self)
        changes.subtract(before)
        return plan, changes

    def write_table(self, table):
        path = self.folder.parent / "members.csv"
        path.write_text(table, "utf-8")
        return path


def add_up(pairs):
    sums = Counter()
    for name, cents in pairs:
        sums[name] += cents
    return sums


def read_corrections(books):
    """Return the net cents that the next documents charge for earlier periods, by member."""
    bills = ClosePeriod(books.period).plan(books.office, books.today).preview
    return add_up(
        (document.member.name, document.sign * line.net_cents)
        for bill in bills
        for document in bill.documents
        for line in document.lines
        if document.is_correction(line)
    )


def read_open(books):
    return add_up((due.item.member.name, due.cents) for due in dues(books.office))


def read_sent(books):
    return add_up((due.item.member.name, due.cents) for due in dues(books.office) if due.sent)


def read_files(books):
    """Return the cents in the written SEPA files, whichever way they go."""
    roots = map(etree.parse, books.folder.glob("payments/*.xml"))
    amounts = (item.text for root in roots for item in root.iterfind(".//{*}InstdAmt"))
    return Counter(total=sum(int(text.replace(".", "")) for text in amounts))


def find_cents(plan, code):
    (finding,) = (item for item in plan.findings if item.code == code)
    (amount,) = re.findall(r"\b\d+\.\d\d\b", str(finding))
    return int(amount.replace(".", ""))


def sum_changes(changes):
    return add_up((item.member, round(-item.amount_nano / NANO_PER_CENT)) for item in changes)


def compare_changes(books, action, select=lambda preview: preview):
    plan, billed = books.measure(action, read_corrections)
    return sum_changes(select(plan.preview).changes), billed


def edit(books, name, **changes):
    (person,) = (item for item in read_people(books.folder) if item.member.name == name)
    return EditMember(format_member(person.member, Site()) | changes, person.id)


def hand_over_first_day(books):
    """Let Ben begin in July, and return the fields of a member who had his meter in June."""
    books.do(edit(books, "Ben Kern", **{"from-0": "2026-07-01"}))
    return EVA | {"point-0": BEN, "from-0": "2026-06-29", "to-0": "2026-06-30"}


@covers(EditMember)
def shorten_membership(books):
    action = edit(books, "Ben Kern", **{"from-0": "2026-07-01"})
    shown, billed = compare_changes(books, action, lambda edit: edit.update)
    assert billed["Ben Kern"] == -2 * 96 - 200
    return shown, billed


@covers(EditMember)
def add_tenant(books):
    return compare_changes(books, EditMember(hand_over_first_day(books)), lambda edit: edit.update)


@covers(EditMember)
def add_member_without_first_day(books):
    plan = books.do(EditMember(EVA | {"point-0": ADA.replace("1", "9")}))
    # July cannot be drafted while Eva's readings are missing, so she gets an empty series.
    for day in DAYS:
        path = day_file(books.folder.parent, day, ben=True)
        header, *rows = path.read_text("utf-8").splitlines()
        lines = [f"{header};{ADA.replace('1', '9')}", *(f"{row};0,000" for row in rows)]
        path.write_text("\n".join(lines), "utf-8")
        take(books.office, path)
    return sum_changes(plan.preview.update.changes), read_corrections(books)


@covers(ApproveApplication)
def approve_tenant(books):
    fields = hand_over_first_day(books)
    number = store_application(books.folder, fields, "", noon(TODAY))
    return compare_changes(books, ApproveApplication(number, fields), lambda edit: edit.update)


@covers(ApproveChange)
def approve_notice(books):
    books.today = date(2026, 6, 28)
    books.do(RequestChange("m3", "notice", {"to": "2026-06-29"}))
    books.today = TODAY
    return compare_changes(books, ApproveChange(1), lambda approval: approval.edit.update)


@covers(ImportMembers)
def import_later_start(books):
    table = MEMBERS.replace(f"{ADA};Verbrauch;29.06.", f"{ADA};Verbrauch;01.07.")
    return compare_changes(books, ImportMembers(books.write_table(table)))


@covers(SetFirstDay)
def date_own_price(books):
    header, ada, *others = MEMBERS.splitlines()
    rows = [f"{header};Preis ct/kWh", f"{ada};20", *(f"{row};" for row in others)]
    books.do(ImportMembers(books.write_table("\n".join(rows))))
    before = sum_changes(books.do(SetFirstDay("members.price", DAYS[1])).preview.update.changes)
    # The table had charged the 8 cents more for the 8 kWh of both days.
    return before, Counter({"Ada Moser": read_corrections(books)["Ada Moser"] - 2 * 64})


@covers(ImportReadings)
def correct_readings(books):
    return compare_changes(books, ImportReadings([day_file(books.folder.parent, DAYS[0], sun=1)]))


@covers(FillGaps, rounding_cents=1)  # Two previews are rounded, but only one invoice.
def fill_gaps(books):
    point = ADA.replace("1", "9")
    books.do(EditMember(EVA | {"point-0": point, "from-0": "2026-06-29"}))
    path = books.folder.parent / "eva.csv"
    rows = (f"29.06.2026 {hour:02}:00;2,5" for hour in range(24))
    path.write_text("\n".join([f"Zeit;{point}", *rows]), "utf-8")
    first = sum_changes(books.do(ImportReadings([path])).preview.changes)
    shown = sum_changes(books.do(FillGaps(DAYS[1], DAYS[2])).preview.changes)
    billed = read_corrections(books)
    billed.subtract(first)
    billed["Eva Lang"] -= 200  # the fee, which was shown when she was added
    return shown, billed


@covers(ReplaceDeviceReadings, rounding_cents=1)  # A market's rows are rounded one by one.
def replace_device_readings(books):
    parent = books.folder.parent / "market"
    parent.mkdir()
    folder = books.folder = trading_invoices.start(parent, "auction", *billed_devices.DEVICES)
    books.today, books.period = trading_invoices.JANUARY, "2026-12"
    trading_invoices.catch_up(folder, 29)
    billed_devices.connect_devices(folder)
    for number in (29, 30):
        trading_invoices.catch_up(folder, number + 1)
        billed_devices.measure(folder, number)
    books.do(ImportReadings([trading_invoices.write_day(parent, number) for number in (29, 30)]))
    trading_invoices.catch_up(folder, 32, 1)
    billed_devices.measure(folder, 31, {"m1": billed_devices.list_hours()})
    books.do(ClosePeriod("2026-11"))
    plan = books.do(ReplaceDeviceReadings("device-readings:2026-11:m1"))
    trading_invoices.catch_up(folder, 33, 1)
    trading_invoices.close_december(folder)
    # Other rows, such as network fees, are announced by `further_corrections`.
    return sum_changes(plan.preview.changes), add_up(
        (document.member.name, document.sign * line.net_cents)
        for bill in read_bills(books.office, "2026-12")
        for document in bill.documents
        for line in document.lines
        if document.is_correction(line) and line.type in {"energy", "grid-energy"}
    )


def compare_amounts(books, action):
    plan = books.do(action)
    signs = {"invoice": 1, "self_billed": -1}
    shown = add_up((item.name, signs[item.kind] * item.cents) for item in plan.preview.amounts)
    return shown, read_corrections(books)


@covers(CorrectPeriod)
def correct_fees(books):
    configure(books.office, fee_per_month=3)
    return compare_amounts(books, CorrectPeriod("2026-06", ["fees"]))


@covers(AnswerDifferences)
def bill_differences(books):
    books.do(CreateBankFiles())  # Any action accepts the present values.
    configure(books.office, fee_per_month="{ 2026-01-01 = 3 }")
    return compare_amounts(books, AnswerDifferences(is_billed=True))


@covers(AddManualRow)
def add_row(books):
    plan, billed = books.measure(AddManualRow("m1", 150, "Key", "2026-06"), read_corrections)
    return {"Ada Moser": plan.preview.cents}, billed


@covers(WithdrawManualRow)
def withdraw_row(books):
    add_row(books)
    plan, billed = books.measure(WithdrawManualRow(1), read_corrections)
    return {"Ada Moser": -plan.preview.cents}, billed


def sum_documents(bills):
    documents = (document for bill in bills for document in bill.documents)
    return add_up((item.member.name, item.sign * item.total_cents) for item in documents)


@covers(ClosePeriod)
def close_july(books):
    plan, opened = books.measure(ClosePeriod("2026-07"), read_open)
    return sum_documents(plan.preview), opened


@covers(ApproveRun)
def approve_july(books):
    plan, opened = books.measure(ApproveRun("2026-07"), read_open)
    return sum_documents(plan.preview.closing.preview), opened


@covers(CreateBankFiles)
def create_files(books):
    plan, written = books.measure(CreateBankFiles(), read_files)
    items = (item for batch in plan.preview.batches for item in batch.items)
    return {"total": sum(abs(item.cents) for item in items)}, written


def send_debit(books):
    books.today = date(2026, 7, 6)
    books.do(CreateBankFiles())
    books.today = TODAY
    return next(batch.file for batch in batches_of(books.office) if batch.cents > 0)


@covers(CancelDocument)
def cancel_invoice(books):
    send_debit(books)
    plan, opened = books.measure(CancelDocument("2026-0001"), read_open)
    return {"Ada Moser": -find_cents(plan, "in_bank_file")}, opened


@covers(WithdrawBankFile)
def withdraw_file(books):
    plan, sent = books.measure(WithdrawBankFile(send_debit(books)), read_sent)
    return {"Ada Moser": -find_cents(plan, "file_maybe_sent")}, sent


@covers(MarkNotExecuted)
def mark_not_executed(books):
    send_debit(books)
    plan, sent = books.measure(MarkNotExecuted("2026-0001"), read_sent)
    return {"Ada Moser": -find_cents(plan, "not_executed")}, sent


def find_invoice(books):
    return next(d.item.reference for d in dues(books.office) if d.item.member.name == "Ben Kern")


def pay(books, amount):
    books.today = date(2026, 12, 17)
    reference = find_invoice(books)
    path = statement(books.folder.parent, (reference, amount))
    return BookPayments([path], references=[reference])


@covers(BookPayments)
def book_statement(books):
    action = pay(books, "1,50")
    report = action.plan(books.office, books.today).preview.preview()
    paid_cents = sum(cents for _, entry in report.changes for _, cents in entry.payment.parts)
    return {"Ben Kern": -paid_cents}, books.measure(action, read_open)[1]


@covers(RecordCashPayment)
def pay_open_amount_in_cash(books):
    reference = find_invoice(books)
    (item,) = RecordCashPayment(reference, 1, TODAY).plan(books.office, TODAY).preview
    books.do(RecordCashPayment(reference, item.open_cents, TODAY))
    assert not read_open(books)["Ben Kern"]
    booked = Finances(books.office, TODAY, None).entries.values()
    return {"Ben Kern": item.open_cents}, {"Ben Kern": sum(entry.row.cents for entry in booked)}


@covers(WriteOff)
def write_off(books):
    plan, opened = books.measure(WriteOff([find_invoice(books)]), read_open)
    return {item.member.name: -item.open_cents for item in plan.preview}, opened


@covers(ConfirmRefunds)
def refund(books):
    books.do(pay(books, "9,00"))
    plan = books.do(ConfirmRefunds([find_invoice(books)]))
    books.do(CreateBankFiles())
    return {"Ben Kern": plan.preview[0].open_cents}, {"Ben Kern": read_sent(books)["Ben Kern"]}


@covers(Remind)
def remind(books):
    books.do(pay(books, "1,50"))
    plan = books.do(Remind())
    letters = Finances(books.office, books.today, None).reminders
    written = {letter.member: letter.cents for letter in letters}
    assert written["m3"] == read_open(books)["Ben Kern"]
    return {letter.member: letter.cents for letter in plan.preview.letters}, written


def compare_balances(books, action):
    plan, opened = books.measure(action, read_open)
    return {item.name: item.cents - item.old_cents for item in plan.preview}, opened


@covers(SetOpeningBalances)
def set_opening_balances(books):
    return compare_balances(books, SetOpeningBalances("m1;12\nm3;-1", DAYS[0]))


@covers(SetShares)
def set_shares(books):
    return compare_balances(books, SetShares("m1;50", DAYS[0]))


def use_consortium(books):
    parent = books.folder.parent / "consortium"
    parent.mkdir()
    books.folder, books.today = restored_office.build_consortium(parent), date(2026, 8, 4)


@covers(RecoverDocuments)
def recover_documents(books):
    use_consortium(books)
    backup = restored_office.back_up(books.folder)
    books.do(ClosePeriod("2026-06"))
    books.folder = restored_office.restore(backup, books.folder)
    plan, opened = books.measure(RecoverDocuments(accepted=["all"]), read_open)
    return add_up((e.name, e.owed_nano // NANO_PER_CENT) for e in plan.preview[1]), opened


@covers(ReverseEntries)
def reverse_forged_document(books):
    def read_debt(books):
        balance_nano = books.office.value(account_key("m1"), Account).available_nano
        return Counter(m1=-balance_nano // NANO_PER_CENT)

    use_consortium(books)
    restored_office.forge_document(books.folder, "m1", "2026-05", -500 * NANO_PER_CENT)
    plan, debt = books.measure(ReverseEntries(["all"]), read_debt)
    return {entry.member: -entry.owed_nano // NANO_PER_CENT for entry in plan.preview}, debt


@pytest.fixture(scope="module")
def june(tmp_path_factory):
    parent = tmp_path_factory.mktemp("june")
    settings = {"creditor_id": '"AT61ZZZ01234567890"', "fee_per_month": 2}
    office = configure(new_office(parent, MEMBERS), **settings)
    take(office, *(day_file(parent, day, ben=True) for day in DAYS))
    close_month(office, 6)
    return office.folder


@pytest.mark.parametrize(("action", "case", "rounding"), CASES)
def test_the_preview_has_the_amounts_of_the_outcome(
    june, tmp_path, monkeypatch, action, case, rounding
):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    books = Books(shutil.copytree(june, tmp_path / "c"))
    shown, happened = ({k: cents for k, cents in sums.items() if cents} for sums in case(books))
    assert action in books.applied
    assert shown, "the case must show an amount"
    assert shown == pytest.approx(happened, abs=rounding, rel=0)


def list_subclasses(base):
    return {kind for child in base.__subclasses__() for kind in (child, *list_subclasses(child))}


def test_each_action_with_a_plan_is_compared_or_shows_no_amount():
    for module in pkgutil.walk_packages(actions.__path__, f"{actions.__name__}."):
        importlib.import_module(module.name)
    planned = {
        kind.__name__
        for kind in list_subclasses(Action)
        if kind.__module__.startswith(actions.__name__) and not kind.__name__.startswith("_")
        if kind.plan is not DirectAction.plan
    }
    compared = {case.values[0].__name__ for case in CASES}
    assert compared.isdisjoint(WITHOUT_AMOUNT)
    assert planned == compared | WITHOUT_AMOUNT
