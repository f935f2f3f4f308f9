"""Writer of random community folders. `migration.py` runs it on 0.7.0 or a later commit.

A community begins as a sequence of the stateful tests. It then gets two runs of payments, with the
events that those tests lack, and is copied after each of them, while amounts are still open.
"""

import json
import shutil
import sys
import tempfile
from collections import Counter
from contextlib import suppress
from datetime import UTC, date, datetime, time, timedelta
from pathlib import Path
from unittest.mock import patch

from tests.properties.office_contract_driver import MarketSequence
from tests.properties.office_correction_driver import KINDS as MISTAKES
from tests.properties.office_driver import Sequence
from tests.released.accounts import read_accounts
from tests.support.questions import perform

from gridpact.community.actions.payments import UndoBookings, WithdrawBankFile
from gridpact.community.actions.payments.opening_balances import SetOpeningBalances
from gridpact.community.actions.payments.unexecuted import MarkNotExecuted
from gridpact.community.actions.requests import Request
from gridpact.community.actions.types import Session
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.members.directory import read_people
from gridpact.community.office import SETTINGS, Office
from gridpact.community.payments import balances
from gridpact.community.payments.batches import prepare
from gridpact.core.errors import InputError

KINDS = (*[Sequence] * 5, *MISTAKES, MarketSequence, MISTAKES[0])
PAYMENT_STEPS = 10
DAY = timedelta(days=1)


class Payments:
    """Further events for any sequence. Its model does not know them, so the checks are off."""

    minimum_amount = 0

    def skip_check(self, *_):
        pass

    check_books = check_energy = check_contracts = check_no_arrears = lower_write_offs = skip_check

    def run(self, command, *_):
        """Run a command once, without the kills and repeated requests, which cost most time."""
        return command(Office.open(self.folder))

    request = run

    def check_order(self, transaction):
        transaction.parts = {
            item.reference: item.cents
            for batch in balances.batches_of(Office.open(self.folder))
            for item in batch.items
            if item.end_to_end_id == transaction.end_to_end_id
        }

    def write_settings(self):
        return f"minimum_amount = {self.minimum_amount}\n{super().write_settings()}"

    def perform(self, action):
        now = datetime.combine(self.today, time(9), UTC)
        session = Session(Office.open(self.folder), self.today, now, lambda: self.key)
        perform(action, session, Request("command", "treasurer"))

    def list_unread_batches(self):
        batches = {batch.id: batch for batch in balances.batches_of(Office.open(self.folder))}
        unread = (entry for entry in self.entries if entry.day > self.read_until)
        return [(batches[entry.batch], entry) for entry in unread if entry.batch in batches]

    def withdraw_file(self):
        """Withdraw a file, which the bank sometimes executes nevertheless."""
        self.write_sepa_files()
        if unread := self.list_unread_batches():
            file = self.rng.choice(unread)[0].file
            self.perform(WithdrawBankFile(file))
            if self.rng.random() < 0.7:
                withdrawn = {batch.id for batch, _ in unread if batch.file == file}
                self.entries = [entry for entry in self.entries if entry.batch not in withdrawn]

    def mark_not_executed(self):
        """Mark an order as not executed, which is sometimes a mistake."""
        self.write_sepa_files()
        if unread := self.list_unread_batches():
            batch, entry = self.rng.choice(unread)
            order, self.today = (
                self.rng.choice(entry.transactions),
                max(self.today, entry.day + DAY),
            )
            self.perform(MarkNotExecuted(min(order.parts), batch.file))
            if self.rng.random() < 0.7:
                entry.transactions.remove(order)
                self.entries = [entry for entry in self.entries if entry.transactions]

    def set_opening_balance(self):
        member, cents = self.rng.choice(read_people(self.folder)).id, self.rng.randint(-1500, 1500)
        self.perform(SetOpeningBalances(f"{member};{cents / 100:.2f}", date(2026, 1, 1)))

    def undo_booking(self):
        if entries := list(balances.entries_of(Office.open(self.folder)).values()):
            self.perform(UndoBookings([self.rng.choice(entries).label]))

    def skip_to_december(self):
        self.today = max(self.today, date(2026, 12, 27))

    def kill_while_writing_files(self):
        now = datetime.combine(self.today, time(10), UTC)
        with patch.object(Office, "is_rehearsal", new=False):
            self.kill(lambda office: prepare(office, now), after_writes=self.rng.randrange(4))

    def list_payment_events(self):
        events = [self.write_sepa_files, self.read_statement, self.transfer, self.return_debit] * 3
        events += [self.withdraw_file, self.mark_not_executed, self.set_opening_balance]
        events += [self.pay_cash, self.write_off, self.undo_booking, self.cancel_document]
        closing = [self.close_next_month] * 3 if self.closed_months < 3 else []
        return [*events, *closing, self.correct_readings, self.skip_to_december]

    def play_own_events(self):
        for _ in range(self.steps):
            event = self.rng.choice(self.list_events())
            self.pass_time()
            event()
        if self.rng.random() < 0.3:
            self.minimum_amount = 8
            (self.folder / SETTINGS).write_text(self.write_settings(), "utf-8")
        if not self.closed_months:
            self.close_next_month()

    def play_payments(self):
        for _ in range(PAYMENT_STEPS):
            self.today += DAY
            # The office may refuse an event, and the model fails on amounts that it does not know.
            with suppress(InputError, AssertionError, ZeroDivisionError):
                self.rng.choice(self.list_payment_events())()
        if self.rng.random() < 0.2:
            self.kill_while_writing_files()


def list_features(office: Office, accounts: dict) -> list[str]:
    """Return the kinds of record that a folder has."""
    entries, batches = balances.entries_of(office).values(), balances.read_all_batches(office)
    features = {
        "set-offs": accounts["set_offs"],
        "write-offs": any(entry.state == "write_off" for entry in entries),
        "returns": any("Rücklastschrift" in entry.row.text for entry in entries),
        "withdrawn files": any(batch.is_withdrawn for batch in batches),
        "unexecuted orders": any(batch.unexecuted and not batch.is_withdrawn for batch in batches),
        "cash": any(entry.row.place == "cash" for entry in entries),
        "opening balances": any("OPENING" in reference for reference in accounts["open"]),
        "sellers": any(item.is_sales_account for item in balances.account_items(office)),
        "carried amounts": any(item.document.brought_forward for item in issued_documents(office)),
        "undone entries": any(entry.state in {"undone", "void"} for entry in entries),
        "unconfirmed refunds": accounts["unconfirmed_refunds"],
        "two years": any(entry.row.day.year > 2026 for entry in entries),
        "a next SEPA file": accounts["collection"] or accounts["payout"],
    }
    return list(filter(features.get, features))


def write_offices(targets: list[Path], seed: int) -> None:
    """Write copies of one community, and beside each its accounts and its kinds of record."""
    kind = KINDS[seed % len(KINDS)]
    with tempfile.TemporaryDirectory(dir=targets[0].parent) as home:
        sequence = type(kind.__name__, (Payments, kind), {})(seed, Path(home), Counter())
        sequence.play_own_events()
        for target in targets:
            sequence.play_payments()
            shutil.rmtree(target, ignore_errors=True)
            shutil.copytree(sequence.folder, target / "sonnfeld")
            accounts = read_accounts(sequence.folder, f"{sequence.today + 20 * DAY}T09:00+00:00")
            features = list_features(Office.open(sequence.folder), accounts)
            expected = json.dumps({"features": features, "accounts": accounts}, indent=1)
            (target / "expected.json").write_text(expected)


if __name__ == "__main__":
    # Typesetting takes most of the time and decides no amount.
    with patch("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF"):
        for number in range(0, int(sys.argv[2]), 2):
            folders = [Path(sys.argv[1], f"{number + offset:03}") for offset in (0, 1)]
            if not (folders[-1] / "expected.json").exists():
                write_offices(folders, number // 2)
