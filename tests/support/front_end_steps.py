"""Steps for the users of `front_ends`: self-service, publishing and the monthly run."""

from contextlib import contextmanager
from datetime import date

from tests.support.sepa_office import BEN_IBAN

from gridpact.community.actions.backups.unrecorded import RecoverDocuments, ReverseEntries
from gridpact.community.actions.mail import circulars, news
from gridpact.community.actions.members import change_requests
from gridpact.community.actions.members.meter_names import NameMeters
from gridpact.community.actions.members.preferences import SavePreferences
from gridpact.community.actions.monthly_run.approval import ApproveRun, ContinueRun, FetchBankFile
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.payments.unexecuted import MarkNotExecuted
from gridpact.community.actions.settings import launch
from gridpact.community.banking import Batch, BatchItem
from gridpact.community.billing.run_log import read_runs
from gridpact.community.database.batches import insert_batch
from gridpact.community.database.connection import write_database
from gridpact.community.database.meter_names import read_meter_names
from gridpact.community.members.change_requests import list_own_requests
from gridpact.community.members.circulars import read_circulars
from gridpact.community.members.directory import read_people
from gridpact.community.members.preferences import read_all_preferences
from gridpact.community.office import Office
from gridpact.community.payments.balances import batches_of
from gridpact.community.views.launch import LegalDetails, is_dismissed, read_legal_details
from gridpact.community.views.mail.news import list_news
from gridpact.community.views.members.meters import list_meters

DETAILS, CHANGES = "/me/details", "/office/members/changes"
RUN_ACTIONS = {ApproveRun, ContinueRun, FetchBankFile}


@contextmanager
def defer_mail(server):
    """Let the mail server answer each message with a temporary error."""
    usual = server.interfere
    server.interfere = lambda command, _: "451 try later" if command == "." else None
    yield
    server.interfere = usual


def submit_as(person, page, path=None, **changes):
    """Return the step in which a member submits a form of its own pages."""

    def submit(pages):
        with pages.signed_in_as(person.id):
            pages.submit(page, path or page, **changes)

    return submit


def decide_unrecorded(user):
    """Recover and reverse where nothing is missing; `test_unrecorded.py` has real entries."""
    user.do(
        RecoverDocuments(),
        ["recover", "--json"],
        lambda pages: pages.post("/office/unrecorded/recover"),
    )
    user.do(
        ReverseEntries(["all"]),
        ["reverse", "all", "--json"],
        lambda pages: pages.submit(
            "/office/unrecorded/confirm/reverse?entry=all", "/office/unrecorded/reverse"
        ),
    )


def save_choices(user, person):
    """Let a member choose paper invoices, agree to the totals, and name a meter."""
    user.do(
        SavePreferences(person.id, invoices_by_email=False),
        page=submit_as(person, DETAILS, invoices_by_email=[]),
    )
    user.do(
        SavePreferences(person.id, agrees_to_totals=True),
        page=submit_as(person, "/", "/me/consent"),
    )
    point = list_meters(user.folder, person)[0].id
    user.do(
        NameMeters(person.id, {point: "Kitchen"}),
        page=submit_as(person, "/me/meters", **{f"name-{point}": "Kitchen"}),
    )


def request_changes(user, person, mail_server):
    """Let a member send three requests, which are approved, rejected and withdrawn."""

    def request(kind, **fields):
        user.do(
            change_requests.RequestChange(person.id, kind, fields),
            page=submit_as(person, f"{DETAILS}/{kind}", **fields),
        )

    with defer_mail(mail_server):
        request("bank", iban=BEN_IBAN)
    bank, address = f"{CHANGES}/1", f"{CHANGES}/2"
    user.do(
        change_requests.ReportChange(1), page=lambda pages: pages.submit(bank, f"{bank}/report")
    )
    user.do(change_requests.ApproveChange(1), page=lambda pages: pages.submit(bank, bank))
    request("address", street="Neuweg 7", postcode="4020", town="Linz", country="AT")
    user.do(
        change_requests.RejectChange(2, "No such street"),
        page=lambda pages: pages.submit(address, f"{address}/reject", reason="No such street"),
    )
    request("email", email="moser@example.org")
    user.do(
        change_requests.WithdrawChange(person.id, 3),
        page=submit_as(person, DETAILS, f"{DETAILS}/requests/3/withdraw"),
    )
    states = [item.state for item in list_own_requests(user.folder, person.id)]
    assert states == ["approved", "rejected", "withdrawn"]


def write_news(user):
    """Publish two items, and delete the first."""
    path = "/office/settings/news"

    def publish(day, text):
        user.do(
            news.SaveNews(day, text),
            page=lambda pages: pages.submit(path, path, day=str(day), text=text),
        )

    publish(date(2026, 12, 1), "Meeting on Friday")
    (first,) = list_news(user.folder)
    publish(date(2026, 12, 2), "The meeting is postponed.\nA new date will follow.")
    user.do(
        news.DeleteNews(first.id),
        page=lambda pages: pages.submit(f"{path}?edit={first.id}", f"{path}/delete"),
    )


def go_live(user):
    """Enter the legal details, dismiss the reminder, and send a letter to all members."""
    path = "/office/launch"
    details = {"representatives": "Ada Moser", "privacy_text": "First line.\nSecond line."}
    user.do(
        launch.SaveLegalDetails(LegalDetails(**details)),
        page=lambda pages: pages.submit(*[f"{path}/legal"] * 2, **details),
    )
    user.do(
        launch.SwitchLaunchReminder(is_on=False),
        page=lambda pages: pages.submit(path, f"{path}/reminder"),
    )
    letters, letter = f"{path}/letters", {"subject": "Meeting", "text": "Please come.\nThe board"}
    # The page records and sends the letter in one request.
    user.do(
        circulars.WriteCircular(**letter),
        page=lambda pages: pages.submit(pages.submit(letters, letters, **letter), letters),
    )
    user.do(circulars.SendCircular(1), page=lambda _: None)
    assert read_circulars(user.folder)[0].count_in("sent")


def mark_not_executed(user, reference, day):
    """Mark a direct debit of an earlier day, which no statement has, as not executed."""
    with write_database(user.folder) as db:
        insert_batch(db, Batch("DD-2", day, (BatchItem(reference, 31, "M-1"),)))
    path = f"/office/payments/items/{reference}/not-executed"
    user.do(
        MarkNotExecuted(reference),
        ["bank not-executed", reference, "--json"],
        lambda pages: pages.submit(path, path),
        accept=["not_executed"],
    )
    assert batches_of(Office.open(user.folder))[-1].unexecuted == (reference,)


def run_month(user, period, mail_server, *, accept):
    """Approve a period while e-mails are deferred, continue its run, and fetch a SEPA file."""
    folder, path = user.folder, f"/office/closing/{period}/run"
    command = ["run", period, "--json"]
    with defer_mail(mail_server):
        user.do(
            ApproveRun(period),
            command,
            lambda pages: pages.submit(path, path),
            exit_code=1,
            accept=accept,
        )
    assert read_runs(folder)[period].pending == ("send",)
    # The page hides this button while only deferred e-mails wait, so the route is used.
    user.do(ContinueRun(period), command, lambda pages: pages.post(f"{path}/continue"))
    if Office.open(folder).is_rehearsal:  # Its run writes no files.
        user.do(
            CreateBankFiles(),
            ["bank sepa", "--json"],
            lambda pages: pages.post("/office/payments/files"),
        )
    batch = batches_of(Office.open(folder))[-1]
    user.do(
        FetchBankFile(period, batch.id),
        page=lambda pages: pages.post(f"{path}/download", batch=batch.id),
    )
    run = read_runs(folder)[period]
    assert (run.pending, run.is_backed_up, run.downloaded) == ((), True, (batch.file,))


def read_step_records(folder):
    """Return the records that only these steps write."""
    return {
        "preferences": read_all_preferences(folder),
        "meter names": read_meter_names(folder),
        "change requests": [list_own_requests(folder, person.id) for person in read_people(folder)],
        "news": list_news(folder),
        "legal details": read_legal_details(folder),
        "launch reminder": is_dismissed(folder),
        "circulars": read_circulars(folder),
        "monthly runs": read_runs(folder),
    }
