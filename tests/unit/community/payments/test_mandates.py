"""Changes of the creditor, new mandates, announced dates, and returns for unknown reasons."""

from datetime import date, datetime, time

import pytest
from tests.support.questions import apply_as_person
from tests.support.sepa_office import (
    ADA_IBAN,
    BEN_IBAN,
    NEW_IBAN,
    TABLE,
    Run,
    book_entries,
    close_month,
    configure,
    edit_members,
)

from gridpact import Community
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.actions.payments.bank import BookPayments
from gridpact.community.actions.payments.returns import EnterReturnReason
from gridpact.community.actions.questions import LeaveAsItIs
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.connection import write_database
from gridpact.community.database.versions import read_version
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY
from gridpact.community.payments.balances import batches_of, entries_of
from gridpact.community.payments.batches import files_for_bank
from gridpact.community.payments.debit_history import DebitHistory
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock

OLD_ID, NEW_ID = "AT61ZZZ01234567890", "AT88ZZZ00000000001"
ORIGINAL_ID, ORIGINAL_NAME = "OrgnlCdtrSchmeId/Id/PrvtId/Othr/Id", "OrgnlCdtrSchmeId/Nm"
NEW_MANDATE = ("10.01.2026", "25.07.2026")


def collect_june(office):
    run = Run(office, 7, 3)
    book_entries(office, "2026-07-17", run.entries())
    return run


def collect_july(office):
    close_month(office, 7)
    return Run(office, 8, 3)


def get_adas_reference(office):
    return read_people(office.folder)[0].member.mandate.reference


@pytest.mark.parametrize(
    ("changes", "has_new_id", "has_new_name"),
    [
        ({"creditor_id": NEW_ID}, True, False),
        ({"name": "Sonnfeld eG"}, False, True),
        ({"creditor_id": NEW_ID, "name": "Sonnfeld eG"}, True, True),
        ({"creditor_id": "at61 abc 01234567890"}, False, False),  # only the business code
    ],
)
def test_a_changed_creditor_amends_the_mandates(june, changes, has_new_id, has_new_name):
    (name,) = collect_june(june).texts("Cdtr/Nm")
    july = collect_july(configure(june, **{key: f'"{text}"' for key, text in changes.items()}))
    assert july.texts("SeqTp") == ["RCUR"]
    assert july.texts(ORIGINAL_ID) == [OLD_ID] * 2 * has_new_id
    assert july.texts(ORIGINAL_NAME) == [name] * 2 * has_new_name
    assert july.texts("AmdmntInd") == ["true"] * 2 * (has_new_id or has_new_name)


def test_the_creditors_amendment_is_repeated_until_a_debit_succeeds(june):
    book_entries(june, "2026-07-20", collect_june(june).entries(), "AM04")
    office = configure(june, creditor_id=f'"{NEW_ID}"')
    retry = Run(office, 7, 21)
    assert retry.texts(ORIGINAL_ID) == [OLD_ID] * 2
    book_entries(office, "2026-07-27", retry.entries())
    book_entries(office, "2026-07-30", retry.entries()[:1], "MD06")
    july = collect_july(office)
    assert (july.texts("MndtId"), july.texts(ORIGINAL_ID)) == (["M-1", "M-3"], [OLD_ID])


@pytest.mark.parametrize(("has_file", "originals"), [(True, []), (False, [OLD_ID] * 2)])
def test_a_debit_of_version_0_2_has_the_creditor_of_its_file_or_invoice(june, has_file, originals):
    office = configure(june, creditor_id=f'"{NEW_ID}"')  # after June's invoices, before its file
    path = collect_june(office).paths["collection"]
    with write_database(office.folder) as db:
        db.execute("DELETE FROM sepa_creditors")
    if not has_file:
        path.unlink()
    assert collect_july(office).texts(ORIGINAL_ID) == originals


def test_a_new_mandate_gets_a_new_reference_once_the_old_one_was_debited(june):
    edit_members(june, ("M-1;10.01.2026", ";09.01.2026"))
    edit_members(june, ("M-1;10.01.2026", ";08.01.2026"))
    assert collect_june(june).texts("MndtId") == ["1", "M-3"]
    for _ in range(2):
        edit_members(june, ("M-1", ""), NEW_MANDATE)
        assert get_adas_reference(june) == "1-20260725"
    july = collect_july(june)
    assert (july.texts("SeqTp"), july.texts("MndtId")) == (["FRST", "RCUR"], ["1-20260725", "M-3"])
    assert not july.texts("AmdmntInd")
    assert issued_documents(june)[3].document.mandate.reference == "1-20260725"


def test_a_new_mandate_with_the_old_reference_is_not_debited(june, tmp_path):
    collect_june(june)
    (table := tmp_path / "new.csv").write_text(TABLE.replace(*NEW_MANDATE), "utf-8")
    receipt = Community(june.folder).apply(ImportMembers(table))
    assert "mandate_reference_reused" in {finding.code for finding in receipt.findings}
    assert collect_july(june).texts("MndtId") == ["M-3"]
    edit_members(june, ("M-1", "M-2"), NEW_MANDATE)
    assert Run(june, 8, 4).texts("MndtId") == ["M-2"]


def test_a_reference_that_version_0_2_has_reused_stays(june, monkeypatch):
    book_entries(june, "2026-07-20", collect_june(june).entries()[:1], "MD01")
    edit_members(june, NEW_MANDATE)
    with monkeypatch.context() as patch:
        patch.setattr("gridpact.community.payments.orders.reuses_reference", lambda *_: False)
        book_entries(june, "2026-08-03", Run(june, 7, 27).entries())
    edit_members(june, ("M-1", ""), NEW_MANDATE)
    july = collect_july(june)
    assert (july.texts("SeqTp"), july.texts("MndtId")) == (["RCUR"], ["M-1", "M-3"])


@pytest.mark.parametrize(("due_days", "debit", "payout"), [(14, 17, 17), (0, 7, 3)])
def test_documents_announce_the_days_of_the_files(june, due_days, debit, payout):
    collect_june(june)
    office = configure(june, due_days=due_days)
    close(office, "2026-07", unlock(office.folder / KEY), date(2026, 8, 1))  # a Saturday
    run = Run(office, 8, 1)
    announced = {row.document.kind: str(row.document.due) for row in issued_documents(office)}
    assert run.texts("ReqdColltnDt") == [announced["invoice"]] == [f"2026-08-{debit:02}"]
    assert run.texts("Dt", "payout") == [announced["self_billed"]] == [f"2026-08-{payout:02}"]


def return_adas_debit(office, reason):
    """Return the label of the entry that returns June's debit; CSV files have no reason."""
    entries = collect_june(office).entries()[:1]
    if reason:
        book_entries(office, "2026-07-20", entries, reason)
    else:
        path = office.folder.parent / "bank.csv"
        path.write_text(f"Buchungsdatum;Text;Betrag\n20.07.2026;{entries[0][1]};-0,96\n")
        Community(office.folder).apply(BookPayments([path]))
    return list(entries_of(office).values())[-1].label


@pytest.mark.parametrize(
    ("given", "answer", "debits"), [("999", "am04", 2), ("", "MD06", 1), ("NARR", "918", 0)]
)
def test_an_unknown_reason_holds_a_members_debits_until_it_is_entered(june, given, answer, debits):
    label = return_adas_debit(june, given)
    held = collect_july(june)
    assert (held.texts("DbtrAcct/Id/IBAN"), held.codes) == ([BEN_IBAN], ["return_reason_unknown"])
    for reason in ("AC04", answer):  # The first answer is a mistake.
        Community(june.folder).apply(EnterReturnReason(label, reason))
    run = Run(june, 8, 4)
    assert run.texts("DbtrAcct/Id/IBAN") == [ADA_IBAN] * debits
    assert "return_reason_unknown" not in run.codes


def test_a_new_account_needs_no_answer(june):
    return_adas_debit(june, "999")
    edit_members(june, (ADA_IBAN, NEW_IBAN))
    assert Run(june, 7, 21).texts("DbtrAcct/Id/IBAN") == [NEW_IBAN]


def test_a_later_successful_debit_needs_no_answer(june):
    first = collect_june(june)
    book_entries(june, "2026-08-17", collect_july(june).entries())
    book_entries(june, "2026-07-20", first.entries()[:1], "999")
    run = Run(june, 8, 18)
    assert (run.entries(), run.codes) == ([], [""])  # The returned amount is not tried again.


def test_a_debit_that_is_pending_returned_or_no_later_than_the_return_is_no_answer(june):
    def list_questions():
        files = files_for_bank(june, datetime.combine(date(2026, 8, 25), time()))
        return [
            (p.where, *(p.message_source.parameters[name] for name in ("entry", "day", "reason")))
            for p in files.left_out
            if p.code == "return_reason_unknown"
        ]

    first, second = collect_june(june).entries(), collect_july(june).entries()
    book_entries(june, "2026-07-20", first[:1], "999")
    book_entries(june, "2026-08-17", first[1:], "998")
    adas, bens = (
        ("Ada Moser", "E3", date(2026, 7, 20), "999"),
        ("Ben Kern", "E4", date(2026, 8, 17), "998"),
    )
    assert list_questions() == [adas, bens]
    book_entries(june, "2026-08-17", second)
    assert list_questions() == [bens]
    book_entries(june, "2026-08-20", second[:1], "AM04")
    assert list_questions() == [adas, bens]


def test_only_debits_with_an_unknown_reason_are_listed_for_an_answer(june):
    def list_unclear():
        unclear = DebitHistory(june, batches_of(june)).unclear
        return {label: (entry.row.reason, answer) for label, (entry, answer) in unclear.items()}

    run = Run(june, 7, 3)
    (adas, bens), (suns,) = run.entries(), run.entries("payout")
    book_entries(june, "2026-07-17", [adas, bens, suns])
    book_entries(june, "2026-07-20", [adas, suns], "999")
    book_entries(june, "2026-07-21", [bens], "AM04")
    assert list_unclear() == {"E4": ("999", "")}
    Community(june.folder).apply(EnterReturnReason("E4", "AC04"))
    assert list_unclear() == {"E4": ("999", "AC04")}


@pytest.mark.parametrize(
    ("given", "entry", "answer"), [("SL01", "", "AM04"), ("999", "", "998"), ("999", "E1", "AM04")]
)
def test_only_an_unknown_reason_is_replaced_and_only_by_a_known_one(june, given, entry, answer):
    label = return_adas_debit(june, given)
    before = read_version(june.folder)
    with pytest.raises(InputError):
        Community(june.folder).apply(EnterReturnReason(entry or label, answer))
    assert read_version(june.folder) == before


@pytest.mark.parametrize("is_valid", [True, False])
def test_a_mandate_that_an_old_table_brings_back_waits_for_the_answer(june, tmp_path, is_valid):
    def enter(table, *questions):
        path = tmp_path / "table.csv"
        path.write_text(table, "utf-8")
        apply_as_person(june.folder, ImportMembers(path), *questions)

    ended = TABLE.replace("M-1;10.01.2026", ";")
    enter(ended)
    enter(TABLE, "mandate_restored")
    run = Run(june, 7, 3)
    assert run.texts("DbtrAcct/Id/IBAN") == [BEN_IBAN]
    assert run.codes == ["mandate_unconfirmed"]
    assert run.entries("payout")
    if is_valid:
        Community(june.folder).apply(LeaveAsItIs("table:mandate:m1"))
    else:
        enter(ended)
    run = Run(june, 7, 4)
    assert (run.texts("DbtrAcct/Id/IBAN"), run.codes) == ([ADA_IBAN] if is_valid else [], [])
