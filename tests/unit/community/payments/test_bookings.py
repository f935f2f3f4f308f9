"""`community bank` books each transaction once, asks when in doubt, and balances the books."""

import json
import re
import shlex
from collections import Counter
from datetime import UTC, datetime
from shutil import copytree

import pytest
from tests.support.clock import clock_at, move_clock
from tests.support.community_folder import (
    ADA,
    BEN,
    BOOKED,
    FIRST,
    SUN,
    TODAY,
    day_file,
    new_office,
    take,
)
from tests.support.questions import invoke

from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.payments.bookings import confirm_refunds
from gridpact.community.backups.restore import confirm_restore
from gridpact.community.banking import BankRow, Payment
from gridpact.community.database.bank import import_payments
from gridpact.community.database.connection import read_database, write_database
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office
from gridpact.community.payments.balances import account_items, dues, entries_of, payable_items
from gridpact.community.payments.batches import files_for_bank, prepare
from gridpact.community.payments.cash import record_cash_payment
from gridpact.community.payments.imports import undo_import
from gridpact.core.errors import InputError
from gridpact.ledger.kernel import Account, account_key
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock

ADAS, BENS, SUNS = "AT821904300234573211", "AT761904300234573222", "AT701904300234573233"
STRANGERS = "AT641904300234573244"
UNPAID = [96, 96, -160]
"""Open cents of Ada (2026-0001), Ben (2026-0002) and Sun (2026-0003)."""


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    table = (
        "Name;Zählpunkt;Richtung;von;IBAN;Mandatsdatum\n"
        f"Ada Moser;{ADA};Verbrauch;30.11.2026;{ADAS};01.10.2026\n"
        f"Ben Kern;{BEN};Verbrauch;30.11.2026;{BENS};01.10.2026\n"
        f"Sun GmbH;{SUN};Erzeugung;30.11.2026;{SUNS};\n"
    )
    with clock_at(BOOKED):
        folder = new_office(tmp_path_factory.mktemp("bookings"), table).folder
        settings = (folder / SETTINGS).read_text("utf-8")
        settings = settings.replace('creditor_id = ""', 'creditor_id = "AT61ZZZ01234567890"')
        (folder / SETTINGS).write_text(settings, "utf-8")
        office = Office.open(folder)
        take(office, day_file(folder.parent, FIRST.replace(day=30), ben=True))
        close(office, "2026-11", unlock(folder / KEY), TODAY)
    return folder


class Treasurer:
    def __init__(self, folder):
        self.folder = folder

    @property
    def office(self):
        return Office.open(self.folder)

    def write(self, name, *rows):
        """Write a table from rows of the form `day of December;IBAN;text;amount`."""
        lines = [row.replace(";", ".12.2026;", 1) for row in rows]
        path = self.folder.parent / name
        path.write_text("\n".join(["Buchungstag;IBAN;Verwendungszweck;Betrag", *lines]), "utf-8")

    def write_camt(self, name, *parts):
        """Write one entry of 17 December from pairs of cents and a transaction's XML."""

        def amount(cents):
            side = "CRDT" if cents > 0 else "DBIT"
            return f'<Amt Ccy="EUR">{abs(cents) / 100:.2f}</Amt><CdtDbtInd>{side}</CdtDbtInd>'

        details = "".join(f"<TxDtls>{amount(cents)}{xml}</TxDtls>" for cents, xml in parts)
        (self.folder.parent / name).write_text(
            '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"><BkToCstmrStmt><Stmt>'
            f"<Ntry>{amount(sum(cents for cents, _ in parts))}<Sts><Cd>BOOK</Cd></Sts>"
            f"<BookgDt><Dt>2026-12-17</Dt></BookgDt><NtryDtls>{details}</NtryDtls></Ntry>"
            "</Stmt></BkToCstmrStmt></Document>"
        )

    def bank(self, arguments):
        """Return the output of a command of `community bank`, or its error."""
        command, *rest = shlex.split(arguments)
        words = ["community", "bank", command, str(self.folder), *rest]
        result = invoke(words)
        return str(result.exception) if result.exit_code else result.output

    def count(self, arguments):
        report = json.loads(self.bank(f"import {arguments} --json"))
        assert sum(report["counts"].values()) == report["rows"]
        return {outcome: count for outcome, count in report["counts"].items() if count}

    def collect(self):
        prepare(self.office, datetime(2026, 12, 4, tzinfo=UTC))
        with read_database(self.folder) as db:
            return db.execute("SELECT batch_id FROM sepa_items WHERE cents > 0").fetchone()[0]

    def check(self, open_cents, **accounts):
        """Assert the open items, that journal and ledger agree with them, and other accounts."""
        office, journal = self.office, Counter()
        with read_database(self.folder) as db:
            for debit, credit, cents, reference in db.execute(
                "SELECT debit, credit, cents, reference FROM journal"
            ):
                journal[reference if debit == "members" else debit] += cents
                journal[reference if credit == "members" else credit] -= cents
        items = account_items(office)
        assert [item.open_cents for item in items] == open_cents
        assert [journal[item.reference] for item in items] == open_cents
        ledger = [office.value(account_key(member), Account) for member in ("m1", "m2", "m3")]
        assert [-account.available_nano // 10**7 for account in ledger] == open_cents
        assert {name: journal[name] for name in accounts} == accounts


@pytest.fixture
def treasurer(template, tmp_path, monkeypatch):
    move_clock(BOOKED)
    monkeypatch.chdir(tmp_path)
    return Treasurer(copytree(template, tmp_path / "c"))


def remit(text, reason=""):
    returned = reason and f"<RtrInf><Rsn><Cd>{reason}</Cd></Rsn></RtrInf>"
    return f"<RmtInf><Ustrd>{text}</Ustrd></RmtInf>{returned}"


def test_strangers_numbers_are_stored_as_unmatched_and_decided_without_the_file(treasurer):
    treasurer.write(
        "a.csv",
        f"10;{STRANGERS};Foerderung\x1b GZ 2026-0001;2500,00",
        f"10;{STRANGERS};Ihre Rechnung 2026-0003;-480,00",
        f"10;{BENS};RF31 2026 0001;0,96",
    )
    output = treasurer.bank("import a.csv")
    assert output.endswith("3 rows: 0 booked, 0 already known, 0 not executed, 3 unmatched\n")
    assert "\x1b" not in output
    assert treasurer.count("a.csv") == {"unmatched": 3}
    treasurer.check(UNPAID, bank=202_096, suspense=-202_096)
    listed = json.loads(treasurer.bank("list --unmatched --json"))["unmatched"]
    assert [entry["id"] for entry in listed] == ["E1", "E2", "E3"]
    assert {item["member"] for item in listed[2]["suggestions"]} == {"Ada Moser", "Ben Kern"}
    assert treasurer.bank("ignore E1 E2 --accept transfer_diverted").count("ignored") == 2
    assert "E3  €0.96 on 2026-12-10 (a.csv:4): booked on 2026-0001" in treasurer.bank(
        "assign E3=2026-0001 --accept transfer_diverted"
    )
    for decision in ("ignore E1 E2", "assign E3=2026-0001"):
        assert treasurer.bank(decision) == "Nothing was changed.\n"
    treasurer.check([0, 96, -160], suspense=0, other_income=-250_000, other_costs=48_000)
    assert treasurer.count("a.csv") == {"known": 3}


def test_equal_payments_count_twice_but_a_second_file_does_not(treasurer):
    for name in ("a.csv", "b.csv"):
        treasurer.write(name, *[f"10;{ADAS};2026-0001;0,40"] * 2)
    assert treasurer.count("a.csv b.csv a.csv") == {"booked": 2, "known": 4}
    treasurer.check([16, 96, -160], bank=80)


@pytest.mark.parametrize("files", [("total.csv", "parts.xml"), ("parts.xml", "total.csv")])
@pytest.mark.parametrize("is_own_batch", [True, False])
def test_a_total_and_its_parts_count_once(treasurer, files, is_own_batch):
    if is_own_batch:
        treasurer.collect()
    treasurer.write("total.csv", "17;;Sammeleinzug 2 Posten;1,92")
    treasurer.write_camt("parts.xml", (96, remit("2026-0001")), (96, remit("2026-0002")))
    counts = [treasurer.count(name) for name in files * 2]
    if is_own_batch:
        assert [list(count) for count in counts] == [["booked"], ["known"], ["known"], ["known"]]
    else:  # nothing proves that the total is made of these parts
        assert "possible duplicate" in treasurer.bank("list --unmatched")
        assert treasurer.count("total.csv --duplicate total.csv:2") == {"known": 1}
    treasurer.check([0, 0, -160], bank=192, suspense=0)


@pytest.mark.parametrize("day", ["05", "17"])
def test_a_batch_is_recognised_by_its_id_on_any_day(treasurer, day):
    treasurer.write("a.csv", f"{day};;{treasurer.collect()};1,92")
    assert treasurer.count("a.csv") == {"booked": 1}
    assert treasurer.count("a.csv --for 2026-0001 --for 2026-0002") == {"known": 1}
    assert [due.cents for due in dues(treasurer.office)] == [-160]
    assert "Undo that booking first" in treasurer.bank("assign E1=2026-0001")
    treasurer.bank("undo E1")
    treasurer.check(UNPAID, suspense=-192)
    treasurer.bank("assign 2026-0001 2026-0002")
    assert [due.cents for due in dues(treasurer.office)] == [-160]


def test_a_doubtful_duplicate_stays_out_of_the_books_until_it_is_decided(treasurer):
    treasurer.write("a.csv", f"10;{ADAS};2026-0001;0,96")
    treasurer.write("b.csv", "10;;Gutschrift;0,96")
    assert treasurer.count("a.csv b.csv") == {"booked": 1, "unmatched": 1}
    assert "compare with E1" in treasurer.bank("import b.csv")
    treasurer.check([0, 96, -160], bank=96, suspense=0)
    treasurer.bank("duplicate E2")
    assert treasurer.count("b.csv") == {"known": 1}
    treasurer.bank("assign E2=2026-0002")
    treasurer.check([0, 0, -160], bank=192)


def test_a_return_reopens_the_item_and_its_fee_is_the_communitys(treasurer):
    treasurer.write("a.csv", f"17;;{treasurer.collect()};1,92", f"17;{ADAS};Retour 2026-0001;-3,96")
    assert "with a bank charge of €3.00" in treasurer.bank("import a.csv")
    treasurer.write_camt("b.xml", (-396, remit("2026-0001", "AC04")))
    assert treasurer.count("b.xml") == {"known": 1}
    assert "returned with AC04" in treasurer.bank("list")
    treasurer.check([96, 0, -160], bank=-204, bank_charges=300)


def test_an_overpayment_is_refunded_only_as_confirmed(treasurer):
    def list_payable():
        return [item.open_cents for item in payable_items(treasurer.office)]

    assert "not overpaid" in treasurer.bank("refund 2026-0001")
    treasurer.write("a.csv", f"01;{ADAS};2026-0001;10,96")
    assert "is overpaid by €10.00" in treasurer.bank("import a.csv")
    assert list_payable() == [96, -160]
    held = json.loads(treasurer.bank("sepa --json"))
    assert held["unconfirmed_refunds"] == [{"reference": "RF3120260001", "cents": 1000}]
    assert held["files"][-1]["summary"].startswith("1 payout, 1.60")
    assert "refund confirmed: €10.00" in treasurer.bank("refund 2026-0001")
    assert list_payable() == [-1000, 96, -160]
    treasurer.write("b.csv", f"02;{ADAS};2026-0001;-10,00", f"12;{ADAS};2026-0001;10,00")
    assert treasurer.count("b.csv") == {"booked": 2}
    assert list_payable() == [96, -160]


def test_a_booking_and_a_write_off_are_undone(treasurer):
    treasurer.write("a.csv", f"10;{ADAS};RF3120260001;0,90")
    treasurer.bank("import a.csv")
    assert "E2  €0.06" in treasurer.bank("write-off RF3120260001")
    treasurer.check([0, 96, -160], write_offs=6)
    assert treasurer.bank("undo E1 E2").count("undone") == 2
    assert treasurer.bank("undo E1 E2") == "Nothing was left to undo.\n"
    assert treasurer.count("a.csv") == {"unmatched": 1}
    treasurer.check(UNPAID, bank=90, suspense=-90, write_offs=0)
    assert audit_ledger(treasurer.folder / LEDGER).ok


def test_entries_are_assigned_and_moved_by_file_and_line(treasurer):
    treasurer.write("a.csv", "10;;Strom;0,50")
    for arguments, open_cents in (
        ("--for a.csv:2=2026-0002", [96, 46, -160]),
        ("--for 2026-0001", [46, 96, -160]),
        ("--ignore a.csv:2", UNPAID),
    ):
        for _ in range(2):
            assert "1 row: " in treasurer.bank(f"import a.csv {arguments}")
        treasurer.check(open_cents, bank=50, suspense=0)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("import a.csv --for 2026-0001", 'such as --for "a.csv:2=RF3120260001"'),
        ("import a.csv --for 2026-0003", "None of these bank entries"),
        ("import a.csv --for 2026-0088", "2026-0088: No invoice"),
        ("import a.csv --ignore a.csv:9", "a.csv:9: This is neither"),
        ("import a.csv --ignore a.csv:2 --for a.csv:2=2026-0001", "more than one decision"),
        ("import a.csv --for a.csv:2=2026-0001 --for a.csv:2=2026-0002", "add up to"),
        ("import a.csv future.csv", "future.csv:2: The booking date 30"),
        ("undo E1", "No entry has this id"),
        ("write-off 2026-0001 2026-0088", "2026-0088: No invoice"),
    ],
)
def test_a_rejected_command_changes_nothing(treasurer, arguments, message):
    treasurer.write("a.csv", "10;;Ada Moser;0,90", "10;;Ada Moser;0,70")
    treasurer.write("future.csv", "30;;Strom;0,96")
    assert message in treasurer.bank(arguments)
    assert not entries_of(treasurer.office)
    treasurer.check(UNPAID, bank=0)


def test_the_next_command_completes_a_booking_that_missed_the_ledger(treasurer):
    treasurer.write("a.csv", "10;;2026-0001;0,96")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Office, "write", lambda *_: 1 / 0)
        assert "division by zero" in treasurer.bank("import a.csv")
    assert treasurer.count("a.csv") == {"known": 1}
    treasurer.check([0, 96, -160], bank=96)


def test_a_reference_names_the_invoice_to_cancel(treasurer):
    cancel(treasurer.office, "RF3120260001", unlock(treasurer.folder / KEY), TODAY)
    treasurer.check([0, 96, -160])


def test_a_payout_in_a_table_without_signs_is_not_booked_as_money_received(treasurer):
    treasurer.write("a.csv", f"17;{SUNS};Gutschrift 2026-0003;1,60")
    assert treasurer.count("a.csv") == {"unmatched": 1}
    treasurer.check(UNPAID)


def restore(treasurer):
    """Return the treasurer of a restored backup of the folder's present state."""
    copy, _ = back_up(treasurer.folder, treasurer.folder.parent, datetime(2026, 12, 3, tzinfo=UTC))
    confirm_restore(Office.open(copy))
    return Treasurer(copy)


def list_debits(treasurer):
    batches = files_for_bank(treasurer.office, datetime(2026, 12, 20, tzinfo=UTC)).batches
    return [(i.end_to_end_id, i.cents) for batch in batches for i in batch.items if i.cents > 0]


@pytest.mark.parametrize("is_itemised", [False, True])
def test_a_batch_sent_after_the_backup_is_adopted_with_its_returns(treasurer, is_itemised):
    restored, batch = restore(treasurer), f"<Refs><PmtInfId>{treasurer.collect()}</PmtInfId></Refs>"
    parts = [(96, batch + remit(number)) for number in ("2026-0001", "2026-0002")]
    restored.write_camt("a.xml", *(parts if is_itemised else [(192, batch)]))
    restored.write_camt("b.xml", (-396, remit("2026-0001", "AM04")))
    assert list(restored.count("b.xml a.xml")) == ["booked"]
    assert list(restored.count("b.xml a.xml")) == ["known"]
    restored.check([96, 0, -160], bank_charges=300, suspense=0)
    assert list_debits(restored) == [("RF3120260001-R2", 96)]


def test_a_lost_batch_is_adopted_after_the_transfer_that_preceded_it(treasurer):
    restored, transfer = restore(treasurer), f"02;{ADAS};2026-0001;0,96"
    treasurer.write("a.csv", transfer)
    treasurer.bank("import a.csv")
    restored.write("b.csv", transfer, f"17;;{treasurer.collect()};0,96")
    assert restored.count("b.csv") == {"booked": 2}
    restored.check([0, 0, -160], suspense=0)


def test_a_restored_folder_writes_no_file_while_new_entries_are_unmatched(treasurer):
    treasurer.write("old.csv", "01;;Spende;5,00")
    treasurer.bank("import old.csv")
    restored = restore(treasurer)
    restored.write("a.csv", f"17;;{treasurer.collect()};1,91")  # not the batch's total
    assert restored.count("a.csv") == {"unmatched": 1}
    assert "does not know: E2. List them" in restored.bank("sepa")
    assert not list(restored.folder.glob("payments/*"))
    (answer,) = re.findall(r"--accept file_maybe_sent:\w+", restored.bank("ignore E2"))
    restored.bank(f"ignore E2 {answer}")
    assert "send to the bank" in restored.bank("sepa --accept restored")
    restored.bank("undo E2")
    assert "2 unmatched bank rows" in restored.bank("sepa")


@pytest.mark.parametrize("reason", ["AM04", ""])
@pytest.mark.parametrize("is_batch_known", [False, True])
def test_a_return_needs_its_payment_and_never_exceeds_it(treasurer, reason, is_batch_known):
    if is_batch_known:
        treasurer.collect()
    treasurer.write("a.csv", "05;;Sammler;1,92")
    treasurer.write_camt("b.xml", (-396, remit("2026-0001", reason)))
    assert treasurer.count("a.csv b.xml") == {"unmatched": 2}
    assert "Book the direct debit or payment first" in treasurer.bank("assign E2=2026-0001")
    treasurer.bank("assign E2=2026-0001 E1=2026-0001 E1=2026-0002")
    assert "Undo that entry too" in treasurer.bank("undo E1")
    treasurer.check([96, 0, -160], bank_charges=300, suspense=0)
    treasurer.bank("undo E1 E2")
    treasurer.check(UNPAID, bank_charges=0)


def test_a_return_that_is_read_first_is_booked_with_its_debit(treasurer):
    treasurer.write("a.csv", f"16;;{treasurer.collect()};1,92")
    treasurer.write_camt("b.xml", (-396, remit("2026-0001", "AM04")))
    assert "E1=INVOICE" in treasurer.bank("import b.xml")
    assert "with a bank charge of €3.00" in treasurer.bank("import a.csv")
    treasurer.check([96, 0, -160], suspense=0)


def test_more_than_the_invoice_is_never_debited(treasurer):
    with write_database(treasurer.folder) as db:
        import_payments(db, [Payment(BankRow(BOOKED, -300, "Retour"), (("RF3120260001", -300),))])
    assert "More is open than was invoiced" in treasurer.bank("sepa")
    assert [due.cents for due in dues(treasurer.office) if due.sent] == [96, -160]


def test_undoing_the_parts_brings_back_a_total_that_was_confirmed_as_their_duplicate(treasurer):
    treasurer.write("total.csv", "17;;Sammeleinzug 2 Posten;1,92")
    treasurer.write_camt("parts.xml", (96, remit("2026-0001")), (96, remit("2026-0002")))
    for arguments in ("import total.csv", "import parts.xml", "duplicate E1"):
        treasurer.bank(arguments)
    assert undo_import(treasurer.office, range(2, 4), (), unlock(treasurer.folder / KEY)) == 2
    treasurer.check(UNPAID, bank=192, suspense=-192)


def test_a_return_waits_again_when_the_import_of_its_debit_is_undone(treasurer):
    treasurer.write("a.csv", f"16;;{treasurer.collect()};1,92")
    treasurer.write_camt("b.xml", (-396, remit("2026-0001", "AM04")))
    treasurer.bank("import b.xml")
    treasurer.bank("import a.csv")
    undo_import(treasurer.office, range(2, 3), [1], unlock(treasurer.folder / KEY))
    treasurer.check(UNPAID, bank=-396, bank_charges=0, suspense=396)
    assert list_debits(treasurer) == []  # the batch counts as under way again
    treasurer.bank("import a.csv")
    treasurer.check([96, 0, -160], bank=-204, bank_charges=300, suspense=0)


def test_cash_follows_the_open_amount_but_never_a_sepa_file(treasurer):
    key = unlock(treasurer.folder / KEY)
    record_cash_payment(treasurer.office, "2026-0003", 60, TODAY, "", key)
    treasurer.collect()
    with pytest.raises(InputError, match="in a bank file"):
        record_cash_payment(treasurer.office, "2026-0001", 96, TODAY, "", key)
    treasurer.check([96, 96, -100], cash=-60, bank=0)
    assert [due.cents for due in dues(treasurer.office) if due.sent] == [96, 96, -100]


def test_a_caller_cannot_change_the_cached_items(treasurer):
    account_items(treasurer.office).clear()
    treasurer.check(UNPAID)


def test_an_invoice_that_is_paid_exactly_gets_no_refund(treasurer):
    treasurer.write("a.csv", f"01;{ADAS};2026-0001;0,96")
    assert treasurer.count("a.csv") == {"booked": 1}
    with pytest.raises(InputError) as error:
        confirm_refunds(treasurer.office, ["2026-0001"])
    assert [problem.where for problem in error.value.problems] == ["2026-0001"]
