"""What the office collects and pays: current accounts, mandate histories, returns and timing."""

from dataclasses import replace
from datetime import UTC, date, datetime
from pathlib import Path

import pytest
from msgspec.structs import replace as replace_field
from tests.released.recordings import copy_private, unpack_recording
from tests.support.community_folder import join
from tests.support.sepa_office import (
    ADA_IBAN,
    BEN_IBAN,
    HEADER,
    NEW_IBAN,
    ROWS,
    SUN_IBAN,
    Run,
    book_entries,
    build_office,
    close_month,
    configure,
    edit_members,
)

from gridpact.community.actions.billing.issuance.close import end_days
from gridpact.community.actions.members.erasure import forget
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.database.batches import select_batches
from gridpact.community.database.connection import read_database
from gridpact.community.database.mandates import select_mandate_versions
from gridpact.community.invoicing import Mandate
from gridpact.community.members.directory import read_people, write_people
from gridpact.community.office import KEY
from gridpact.community.payments.balances import account_items, batches_of
from gridpact.community.payments.batches import files_for_bank
from gridpact.core.text.translation import Money
from gridpact.core.units import NANO_PER_CENT
from gridpact.node.signer.keyfile import unlock

SWISS_PROFILE = Path(__file__).parents[4] / "examples/tax-profiles/switzerland.toml"
TURKISH_IBAN = "TR330006100519786457841326"


def change_ada(office, **changes):
    ada, *others = read_people(office.folder)
    write_people(
        office.folder, [replace_field(ada, member=replace(ada.member, **changes)), *others]
    )


def collect_june(office, reason=""):
    """Book June's debits and payout, and with a reason the return of Ada's debit."""
    run = Run(office, 7, 3)
    book_entries(office, "2026-07-17", run.entries() + run.entries("payout"))
    if reason:
        book_entries(office, "2026-07-20", run.entries()[:1], reason)
    return run


def test_files_have_the_current_name_account_and_mandate(june):
    edit_members(june, ("Sun GmbH", "Sonne AG"), (SUN_IBAN, NEW_IBAN), ("M-3;11.01.2026", ";"))
    change_ada(june, account_holder="Josef Brandl")
    run = Run(june, 7, 3)
    assert (run.texts("Dbtr/Nm"), run.texts("MndtId")) == (["Josef Brandl"], ["M-1"])
    assert run.texts("Cdtr/Nm", "payout") == ["Sonne AG"]
    assert run.texts("CdtrAcct/Id/IBAN", "payout") == [NEW_IBAN]


def test_an_invoice_that_asks_for_a_transfer_is_not_debited(june):
    collect_june(june)
    edit_members(june, ("M-3;11.01.2026", ";"))
    close_month(june, 7)
    edit_members(june, ("M-3;11.01.2026", "M-4;03.08.2026"))
    assert Run(june, 8, 3).texts("DbtrAcct/Id/IBAN") == [ADA_IBAN]


def test_sorting_the_table_changes_no_mandate(june):
    Run(june, 7, 3)
    join(june, "\n".join([HEADER, *reversed(ROWS)]))
    close_month(june, 7)
    run = Run(june, 8, 3)
    debits = zip(run.texts("MndtId"), run.texts("DbtrAcct/Id/IBAN"), strict=True)
    assert dict(debits) == {"M-1": ADA_IBAN, "M-3": BEN_IBAN}
    assert (run.texts("SeqTp"), run.texts("AmdmntInd")) == (["RCUR"], [])


def test_another_members_mandate_reference_is_not_used(june):
    collect_june(june)
    edit_members(june, ("M-1", "M-9"), ("M-3", "M-1"))
    close_month(june, 7)
    run = Run(june, 8, 3)
    assert run.texts("DbtrAcct/Id/IBAN") == [ADA_IBAN]
    assert "M-1 was used for another member's account" in run.problems


@pytest.mark.parametrize(
    ("change", "path", "original"),
    [
        ((ADA_IBAN, NEW_IBAN), "OrgnlDbtrAcct/Id/Othr/Id", "SMNDA"),
        (("M-1", "M-9"), "OrgnlMndtId", "M-1"),
    ],
)
def test_an_amendment_is_repeated_until_the_bank_accepts_it(june, change, path, original):
    first = Run(june, 7, 3)
    book_entries(june, "2026-07-17", first.entries())
    book_entries(june, "2026-07-20", first.entries()[:1], "AM04")
    edit_members(june, change)
    for day in (21, 29):
        retry = Run(june, 7, day)
        assert (retry.texts("AmdmntInd"), retry.texts(path)) == (["true"], [original])
        assert retry.texts("SeqTp") == ["RCUR"]
        book_entries(june, retry.texts("ReqdColltnDt")[0], retry.entries())
        if day == 21:
            book_entries(june, "2026-07-28", retry.entries(), "AM04")
    close_month(june, 7)
    july = Run(june, 8, 5)
    assert (len(july.entries()), july.texts("AmdmntInd")) == (2, [])
    with read_database(june.folder) as db:
        assert len(select_mandate_versions(db)["m1"]) == 2


def test_a_mandate_of_another_program_lives_on_from_its_last_use(june):
    edit_members(june, ("10.01.2026", "10.01.2020"))
    assert "mandate has expired" in Run(june, 7, 3).problems
    edit_members(june, ("10.01.2026", "10.01.2020"), (ADA_IBAN, NEW_IBAN))
    change_ada(june, mandate_last_used=account_items(june)[0].due.replace(year=2025))
    run = Run(june, 7, 4)
    assert (run.texts("SeqTp"), run.texts("OrgnlDbtrAcct/Id/Othr/Id")) == (["RCUR"], ["SMNDA"])


@pytest.mark.parametrize(
    ("reason", "change", "sequences"),
    [
        ("MD01", ("M-1;10.01.2026", "M-2;25.07.2026"), ["FRST"]),
        ("AC04", (ADA_IBAN, NEW_IBAN), ["RCUR"]),
    ],
)
def test_a_new_signature_or_account_revives_an_ended_mandate(june, reason, change, sequences):
    collect_june(june, reason)
    edit_members(june, ("M-1", "M-9"))  # a new reference alone is no new consent
    close_month(june, 7)
    stopped = Run(june, 8, 3)
    assert stopped.texts("DbtrAcct/Id/IBAN") == [BEN_IBAN]
    # July's invoice asks for a transfer, so only June's amount waits for the mandate.
    assert stopped.problems.count(f"returned on 20 July 2026 ({reason})") == 1
    edit_members(june, change)
    revived = Run(june, 8, 4)
    assert (revived.texts("SeqTp"), revived.problems) == (sequences, "")


@pytest.mark.parametrize(("reason", "retries"), [("AM04", 2), ("MS03", 1), ("MD06", 0)])
def test_the_reason_of_a_return_limits_the_retries(june, reason, retries):
    ids = collect_june(june, reason).ids
    for month in range(8, 8 + retries):
        retry = Run(june, month, 1)
        assert retry.texts("InstdAmt") == ["0.96"]
        assert retry.texts("EndToEndId") == [f"RF3120260001-R{month - 6}"]
        assert not set(ids) & set(retry.ids)
        ids += retry.ids
        book_entries(june, f"2026-{month:02}-07", retry.entries())
        book_entries(june, f"2026-{month:02}-09", retry.entries(), reason)
    last = Run(june, 11, 1)
    assert not last.written
    assert "Ask the member to transfer" in last.problems


def test_a_returned_payout_waits_for_another_account(june):
    book_entries(june, "2026-07-20", collect_june(june).entries("payout"), "AC04")
    close_month(june, 7)
    assert not Run(june, 8, 3).entries("payout")
    edit_members(june, (SUN_IBAN, NEW_IBAN))
    assert Run(june, 8, 4).texts("CdtrAcct/Id/IBAN", "payout") == [NEW_IBAN] * 2


def test_a_released_folder_continues_its_mandates(tmp_path):
    folder = copy_private(unpack_recording("0.1.0/community"), tmp_path / "c")
    with read_database(folder / "sonnfeld") as db:
        (debit,) = select_batches(db)[0].items
        assert (Mandate(debit.route, debit.signed), debit.iban) in select_mandate_versions(db)["m1"]


def test_erasing_a_member_removes_the_mandates_but_not_the_batches(june):
    collect_june(june)
    close_month(june, 7)
    july = Run(june, 8, 3)
    book_entries(june, "2026-08-17", july.entries() + july.entries("payout"))
    key, before = unlock(june.folder / KEY), batches_of(june)
    end_days(june, key, date(2026, 12, 1))
    forget(june, "Ada Moser", key)
    with read_database(june.folder) as db:
        assert list(select_mandate_versions(db)) == ["m3"]
    assert [batch.cents for batch in batches_of(june)] == [batch.cents for batch in before]
    assert not Run(june, 12, 1).problems
    book_entries(june, "2026-11-30", july.entries(), "AM04")
    files = files_for_bank(june, datetime(2026, 12, 1, tzinfo=UTC))
    assert [item.iban for batch in files.batches for item in batch.items] == [BEN_IBAN]
    (problem,) = files.left_out
    assert problem.where.endswith(july.entries()[0][1])
    assert (problem.code, problem.message_source.parameters) == (
        "member_erased",
        {"amount": Money(96 * NANO_PER_CENT, "EUR")},
    )


def test_no_debit_is_written_more_than_14_days_ahead(june):
    early = Run(june, 7, 2)
    assert list(early.roots) == ["payout"]
    assert "2 direct debits are held back" in early.problems
    assert "again from 3 July 2026" in early.problems
    assert Run(june, 7, 3).texts("ReqdColltnDt") == ["2026-07-17"]


def test_an_account_outside_sepa_stops_nobody_else(june):
    edit_members(june, (ADA_IBAN, TURKISH_IBAN))
    run = Run(june, 7, 3)
    assert run.texts("DbtrAcct/Id/IBAN") == [BEN_IBAN]
    assert f"{TURKISH_IBAN} is outside the SEPA area" in run.problems


@pytest.mark.parametrize(
    ("profile", "account", "amount"), [(SWISS_PROFILE, NEW_IBAN, "CHF"), (None, TURKISH_IBAN, "€")]
)
def test_a_community_without_sepa_gets_a_list_to_pay_by_hand(tmp_path, profile, account, amount):
    office = configure(build_office(tmp_path, profile=profile), iban=f'"{account}"')
    close_month(office, 6)
    run = Run(office, 7, 3)
    assert not run.written
    assert not batches_of(office)
    assert "Make the following payments by hand" in run.problems
    assert ("CHF" in run.problems.splitlines()[0]) == bool(profile)
    (line,) = [line for line in run.problems.splitlines() if line.startswith("Sun GmbH")]
    assert all(text in line for text in (amount, "1.60", SUN_IBAN))


def test_payouts_can_wait_for_the_debits_of_their_period(june):
    office = configure(june, payout_after_collection="true")
    assert not Run(office, 7, 2).written  # the debits are too early, and are awaited all the same
    debits = Run(office, 7, 3)
    assert list(debits.roots) == ["collection"]
    book_entries(office, "2026-07-17", debits.entries()[:1])
    assert "1 payout waits for direct debits" in Run(office, 7, 18).problems
    findings = CreateBankFiles().plan(office, date(2026, 7, 18)).findings
    assert [(item.code, item.level) for item in findings] == [("payment_left_out", "note")]
    book_entries(office, "2026-07-18", debits.entries()[1:])
    book_entries(office, "2026-07-20", debits.entries()[1:], "AM04")
    close_month(office, 7)
    # Neither Ben's retry nor July's debits delay June's payout.
    (text,) = Run(office, 8, 3).texts("Ustrd", "payout")
    assert text.endswith("2026-0002")
    assert "1 payout waits" in Run(office, 8, 4).problems
