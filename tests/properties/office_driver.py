"""Random sequences of events in a community's office, checked against `office_model`.

`python -m tests.properties.office_driver 0 2000` runs a range of seeds.
"""

import copy
import json
import os
import re
import shutil
import sys
import tempfile
import traceback
from collections import Counter, defaultdict
from contextlib import ExitStack
from dataclasses import replace
from datetime import UTC, date, datetime, time, timedelta
from functools import cached_property
from itertools import pairwise
from pathlib import Path
from random import Random
from unittest.mock import patch

from tests.properties import office_model as model
from tests.properties.account_invariants import AccountChecker
from tests.properties.office_model import CONSUMERS, DAYS, PLANT, POINTS, Entry, Transaction
from tests.properties.office_requests import Clients

from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.actions.members.registration.editing import plan_edit
from gridpact.community.actions.members.registration.update import apply_update, update_of
from gridpact.community.actions.payments import bookings
from gridpact.community.actions.payments.bank import BookPayments, RecordCashPayment, WriteOff
from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.actions.settings.settings_file import (
    SettingsText,
    read_settings_text,
    save_settings,
)
from gridpact.community.backups.origin import ORIGIN
from gridpact.community.database.connection import read_database
from gridpact.community.ledger import cache as ledger_cache
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import format_member
from gridpact.community.members.sites import Site
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office
from gridpact.community.payments import write_offs
from gridpact.community.payments.balances import (
    account_items,
    dues,
    entries_of,
    unconfirmed_refunds,
)
from gridpact.community.payments.batches import prepare
from gridpact.community.payments.cash import record_cash_payment
from gridpact.community.payments.imports import undo_import
from gridpact.community.views.billing.checks import check_statements
from gridpact.core.errors import InputError
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock

NAMES = ["Ada Moser", "Ben Kern", "Cleo Lang", "Dora Fink", "Eva Roth", "Finn Wolf", "Gus Berg"]
OPTIONS = ["", "", "netting = true", "payout_after_collection = true"]
SETTINGS_TEXT = """
name = "Model"
correction_days = 1000
{options}
[prices]
shared = {{{prices}}}
delivered = {delivered}
retail = 32
feed_in = 5
[sender]
street = "Platz 1"
post_code = "4020"
town = "Linz"
tax_number = "12 345/6789"
iban = "AT611904300234573201"
creditor_id = "AT61ZZZ01234567890"
"""


def draw_community(rng):
    return model.Community(
        members=[model.Member(n, NAMES[n], rng.random() < 0.7) for n in range(1, 5)],
        holders={(point, day): n for n, point in enumerate(POINTS, 1) for day in DAYS},
        hourly_wh={
            (point, day): 9000 if point == PLANT else rng.randrange(100, 2000)
            for point in POINTS
            for day in DAYS
        },
        price_cents={date(2026, 1, 1): 12},
    )


class Killed(BaseException):
    """Ends a command at the point where the process is taken to have been killed."""


class Sequence:
    """One community, its model, and a treasurer who follows the messages."""

    steps = 14
    own = ()
    """The numbers of the members that are the community itself."""
    log = ()
    """The details of the steps, which are printed after a fault."""

    def __init__(self, seed, home, counts):
        self.rng = rng = Random(seed)
        self.home, self.folder, self.counts = home, home / "community", counts
        self.uses_forms = seed % 2 == 1
        """Whether the treasurer also takes the steps that only the web app offers."""
        self.with_numbers = rng.random() < 0.6
        self.closed_months = 0
        self.documents = {}
        self.entries = []
        """The bank account, including batches that it will execute on a later day."""
        self.read_until = date.min
        self.cash = Counter()
        """Cents that members paid in cash, by reference."""
        self.written_off = Counter()
        """Cents that were written off, by reference."""
        self.moved = Counter()
        """Cents that corrections have moved from written-off references to their own."""
        self.released = set()
        """The references whose payout the treasurer has confirmed at some time."""
        self.uploaded_files, self.mandates, self.returned = set(), {}, []
        self.seed, self.accounts = seed, AccountChecker(self.folder)
        self.set_up()

    def set_up(self):
        rng, self.today = self.rng, date(2026, 2, 4)
        self.options = rng.choice(OPTIONS)
        self.community = draw_community(rng)
        for number in self.own:
            self.community.find_member(number).is_own = True
        self.create("sharing")
        self.key = unlock(self.folder / KEY)
        self.send_table()
        self.send_readings(DAYS[: rng.randint(1, len(DAYS))])

    def create(self, market):
        create_community(self.folder, self.write_settings(), Founding(mechanism=market), None)

    # Commands

    @cached_property
    def clients(self):
        return Clients(self.folder, self.seed, self.counts)

    def run(self, command, action=None, today=None, accept=()):
        """Run a command on a freshly opened office. One in five is killed and run again.

        Args:
            action: the same step as a request, which is sometimes sent instead of the command.
        """
        if self.rng.random() < 0.2:
            self.kill(command, after_writes=self.rng.randrange(8))
        return self.request(command, action, today, accept)

    def request(self, command, action, today=None, accept=()):
        if action is None or self.clients.rng.random() < 0.5:
            return command(Office.open(self.folder))
        return self.clients.send(action, today or self.today, accept)

    def kill(self, command, after_writes):
        """Keep the folder as it is after some durable writes, so that no cleanup code counts."""
        snapshot, remaining = self.home / "snapshot", iter(range(after_writes))

        def interrupt_after(function):
            def wrapper(*arguments, **options):
                result = function(*arguments, **options)
                if not snapshot.exists() and next(remaining, None) is None:
                    shutil.copytree(self.folder, snapshot, ignore=shutil.ignore_patterns(ORIGIN))
                    raise Killed
                return result

            return wrapper

        try:
            with (
                # A copy stands for a kill only if no other thread writes meanwhile.
                patch("gridpact.community.billing.pdf_files._THREADS", 1),
                patch.object(os, "fsync", interrupt_after(os.fsync)),
                patch.object(ledger_cache, "send", interrupt_after(ledger_cache.send)),
            ):
                command(Office.open(self.folder))
        except Killed:
            shutil.rmtree(self.folder)
            snapshot.rename(self.folder)
            self.counts["crashes"] += 1

    def write_file(self, name, text):
        (self.home / name).write_text(text, "utf-8")
        return self.home / name

    def write_settings(self):
        prices = ", ".join(f"{day} = {ct}" for day, ct in self.community.price_cents.items())
        delivered = model.FEED_IN_CENTS
        return SETTINGS_TEXT.format(options=self.options, prices=prices, delivered=delivered)

    def write_member_table(self):
        return self.community.write_table(self.with_numbers, self.rng)

    def send_table(self):
        path = self.write_file("members.csv", self.write_member_table())
        self.run(lambda office: apply_update(office, update_of(office, path), self.key))

    def send_readings(self, days):
        path = self.write_file("readings.csv", self.community.write_readings(days))

        def import_readings(office):
            office.write(import_of(office, [path], {}, estimates=False).tasks, self.key)

        # The model draws a member's consumption and feed-in independently of each other.
        self.run(
            import_readings, ImportReadings([path]), max(self.today, DAYS[-1]), ["gross_values"]
        )

    def send_all_readings(self):
        self.send_readings(DAYS)

    def send_close(self, month, attempts=4, accept=()):
        def close_month(office):
            close(office, f"2026-{month:02}", self.key, self.today)

        try:
            self.run(close_month, ClosePeriod(f"2026-{month:02}"), accept=accept)
        except InputError as error:
            self.counts["closes refused"] += 1
            if "Close it first" in str(error):
                self.send_close(int(error.problems[0].where[5:]))
            else:  # readings are missing or days are stale
                self.send_table()
                self.send_all_readings()
            if attempts == 1:
                raise
            self.send_close(month, attempts - 1, accept)
        self.read_documents()

    # Events

    def change_members(self):
        """Let a member join, leave, take over a metering point or change its name."""
        rng, community, before = self.rng, self.community, copy.deepcopy(self.community)
        kind = rng.choice(["join", "leave", "handover", "rename", "sort"])
        point, days = rng.choice(POINTS), DAYS[rng.randrange(1, len(DAYS)) :]
        number = rng.choice(community.members).number
        if kind == "join":
            number = len(community.members) + 1
            community.members.append(model.Member(number, self.draw_name(), rng.random() < 0.7))
        if kind == "rename":
            community.find_member(number).name = self.draw_name()
        elif kind == "leave":
            community.holders |= {(rng.choice(CONSUMERS), day): None for day in days}
        elif kind != "sort":
            community.holders |= {(point, day): number for day in days}
        if {member.number for member in community.members} - set(community.holders.values()):
            self.community = before  # every member keeps a row in the table
            return
        try:
            self.send_table()
        except InputError:
            # Only a table without member numbers can be ambiguous. It must change nothing.
            assert not self.with_numbers
            self.community, kind = before, "ambiguous tables"
        self.counts[kind] += 1

    def edit_member(self):
        """End a consumption point early in the form for one member, or give it back those days."""
        rng, holders = self.rng, self.community.holders
        point = rng.choice(CONSUMERS)
        last = max((day for day in DAYS if holders[point, day]), default=None)
        if last is None:
            return
        number = holders[point, last]
        email = self.community.find_member(number).email
        person = next(p for p in read_people(self.folder) if p.member.party.email == email)
        fields = format_member(person.member, Site())
        index, holding = next(
            (index, holding)
            for index, holding in enumerate(person.member.points)
            if (holding.point, holding.last_day) == (point, last)
        )
        new_last = rng.choice([day for day in DAYS if day >= holding.first_day])
        fields[f"to-{index}"] = str(new_last)
        for day in DAYS[DAYS.index(holding.first_day) :]:
            holders[point, day] = number if day <= new_last else None

        def save(office):
            apply_update(office, plan_edit(office, fields, person.id).update, self.key)

        self.run(save)
        self.counts["edits"] += 1

    def draw_name(self):
        """Return a name, which may be a namesake's if the table has member numbers."""
        name = self.rng.choice(NAMES)
        return name if self.with_numbers else f"{name} {self.rng.randrange(10**6)}"

    def correct_readings(self):
        days = DAYS[(first := self.rng.randrange(len(DAYS))) : first + self.rng.randrange(1, 3)]
        for day in days:
            self.community.hourly_wh[self.rng.choice(CONSUMERS), day] = self.rng.randrange(2000)
        self.send_readings(days)

    def change_price(self):
        if days := [day for day in DAYS if day.month > self.closed_months]:
            self.community.price_cents[self.rng.choice(days)] = self.rng.randrange(8, 20)
            if self.uses_forms:
                self.run(self.save_settings)
                return
            (self.folder / SETTINGS).write_text(self.write_settings(), "utf-8")
            if self.rng.random() < 0.5:  # or else `close` has to notice
                self.send_table()

    def save_settings(self, office):
        new = SettingsText(self.write_settings(), read_settings_text(self.folder).version)
        save_settings(office, new, self.key, lambda *_: None)

    def replace_cancelled(self):
        for month in sorted({int(document["period"][5:]) for document in self.find_unreplaced()}):
            self.send_close(month)

    def close_next_month(self):
        self.replace_cancelled()
        self.closed_months += 1
        first_open_day = date(2026, self.closed_months + 1, 1)
        self.today = max(self.today, first_open_day)
        self.send_close(self.closed_months)
        self.check_energy(first_open_day - timedelta(days=1))

    def cancel_document(self):
        cancelled = {document["cancels"] for document in self.documents.values()}
        numbers = [n for n, document in self.documents.items() if not document["cancels"]]
        if numbers := [number for number in numbers if number not in cancelled]:
            number = self.rng.choice(numbers)
            self.run(
                lambda office: cancel(office, number, self.key, self.today), CancelDocument(number)
            )
            self.read_documents()
            self.counts["cancellations"] += 1
            if self.rng.random() < 0.6:
                self.send_close(int(self.documents[number]["period"][5:]))

    def write_sepa_files(self):
        if self.rng.random() < 0.5:
            refunds = list(unconfirmed_refunds(Office.open(self.folder)))
            if self.rng.random() < 0.3:
                amounts = account_items(Office.open(self.folder))
                refunds = [item.reference for item in amounts if item.open_cents < 0]
            self.run(lambda office: bookings.confirm_refunds(office, refunds))
            self.released.update(refunds)
        self.prepare_sepa_files()
        known = len(self.entries)
        for path in sorted(set(self.folder.glob("payments/*.xml")) - self.uploaded_files):
            self.uploaded_files.add(path)
            for batch in model.read_sepa_file(path.read_bytes()):
                assert all(entry.batch != batch.batch for entry in self.entries), "id used twice"
                for transaction in batch.transactions:
                    self.check_order(transaction)
                # The bank executes nothing in the past, which a statement may have covered.
                self.entries.append(replace(batch, day=max(batch.day, self.today + timedelta(1))))
        for entry in self.entries[known:]:
            for transaction in entry.transactions:
                if transaction.cents < 0 and self.released.isdisjoint(transaction.parts):
                    self.check_no_arrears(transaction.iban)
        self.today += timedelta(days=self.rng.choice([1, 16]))

    def prepare_sepa_files(self):
        self.run(lambda office: prepare(office, datetime.combine(self.today, time(9), UTC)))

    def transfer(self):
        """Let a member pay an invoice: exactly, in part, too much, twice or by a wrong name."""
        if invoices := [doc for doc in self.list_booked() if self.sum_owed(doc) > 0]:
            invoice = self.rng.choice(invoices)
            cents = max(1, self.sum_owed(invoice) + self.rng.choice([0, 0, -50, 70]))
            if self.rng.random() < 0.4:
                member = self.find_member(invoice)
                named = self.rng.choice([d for d in invoices if self.find_member(d) == member])
                self.counts["wrong references"] += named["reference"] != invoice["reference"]
                invoice = named
            reference, iban = invoice["reference"], self.find_member(invoice).iban
            text = self.rng.choice([reference, f"Rechnung {invoice['number']}"])
            payment = Transaction(cents, iban, text, parts={reference: cents})
            self.entries.append(Entry(self.today, [payment]))
            self.counts["transfers"] += 1

    def pay_cash(self):
        """Settle an open amount in cash, wholly or by half, and sometimes undo that."""
        office = Office.open(self.folder)
        amounts = list(dues(office))
        held = {due.item.reference for due in amounts if due.sent or due.waits_for}
        if free := [due for due in amounts if due.item.reference not in held]:
            due = self.rng.choice(free)
            reference, cents = due.item.reference, -(-abs(due.cents) // self.rng.choice([1, 2]))
            entry = self.request(
                lambda office: record_cash_payment(
                    office, reference, cents, self.today, "", self.key
                ),
                RecordCashPayment(reference, cents, self.today),
            )
            if self.rng.random() < 0.3:
                self.run(lambda office: bookings.undo(office, [entry.label], self.key, self.today))
            else:
                self.cash[reference] += cents if due.cents > 0 else -cents
            self.counts["cash payments"] += 1

    def write_off(self):
        """Give up what is open on a document, and sometimes undo that."""
        amounts = list(dues(Office.open(self.folder)))
        held = {due.item.reference for due in amounts if due.sent or due.waits_for}
        free = [due for due in amounts if due.item.reference not in held]
        if free := [due for due in free if not due.item.is_sales_account]:
            due = self.rng.choice(free)
            reference = due.item.reference
            [entry] = self.request(
                lambda office: write_offs.write_off(office, [reference], self.key, self.today),
                WriteOff([reference]),
                accept=["large_write_off"],
            )
            open_cents = self.sum_open(lambda entry: entry.day <= self.read_until)[reference]
            assert 0 < entry.row.cents / open_cents <= 1, "more was written off than is open"
            if self.rng.random() < 0.3:
                self.run(lambda office: bookings.undo(office, [entry.label], self.key, self.today))
            else:
                self.written_off[reference] += entry.row.cents
            self.counts["write-offs"] += 1

    def return_debit(self):
        executed = [entry for entry in self.entries if entry.batch and entry.day < self.today]
        debits = [item for entry in executed for item in entry.transactions if item.cents > 0]
        if debits := [item for item in debits if all(item is not old for old in self.returned)]:
            self.returned.append(debit := self.rng.choice(debits))
            reversal = replace(
                debit,
                cents=-debit.cents,
                text=f"Rücklastschrift {debit.text}",
                reason=self.rng.choice(["AM04", "AM04", "MD01"]),
                parts={reference: -cents for reference, cents in debit.parts.items()},
            )
            self.entries.append(Entry(self.today, [reversal]))
            self.counts["returns"] += 1

    def read_statement(self):
        """Read all new entries, and often old ones again in another format or grouping."""
        since = self.rng.choice([date.min, self.read_until + timedelta(days=1)])
        entries = [entry for entry in self.entries if since <= entry.day <= self.today]
        if not entries:
            return
        entries.sort(key=lambda entry: entry.day)
        name, write = self.rng.choice([("a.csv", model.write_csv), ("a.xml", model.write_camt)])
        path = self.write_file(name, write(entries, itemised=self.rng.random() < 0.5))
        if self.uses_forms and self.rng.random() < 0.5:
            self.import_and_undo(self.write_file("b.xml", model.write_camt(entries, itemised=True)))
        self.run(
            lambda office: bookings.book(office, [path], self.key, self.today),
            BookPayments([path]),
            accept=["cash_repeated"],  # A member may pay in cash while its transfer is under way.
        )
        self.counts["repeated entries"] += sum(entry.day <= self.read_until for entry in entries)
        self.read_until = self.today
        self.answer_questions()
        self.check_books()

    def skip_statement(self):
        """Import two statements without the one between them, which must be noticed."""
        days = {entry.day for entry in self.entries if self.read_until < entry.day < self.today}
        if not days or self.read_until == date.min:
            return self.read_statement()
        ends = [date(2026, 1, 1), self.read_until, self.rng.choice(sorted(days)), self.today]
        first, skipped, last = (
            self.write_file(f"{n}.xml", model.write_statement(self.entries, *span))
            for n, span in enumerate(pairwise(ends))
        )
        self.run(lambda office: bookings.book(office, [first, last], self.key, self.today))
        has_gap = bool(sum(entry.cents for entry in self.entries if ends[1] < entry.day <= ends[2]))
        codes = [finding.code for finding in check_statements(Office.open(self.folder))]
        assert ("statement_gap" in codes) == has_gap, "a skipped statement is not noticed"
        self.run(lambda office: bookings.book(office, [skipped], self.key, self.today))
        self.read_until = self.today
        self.answer_questions()
        self.check_books()
        assert check_statements(Office.open(self.folder)) == [], "complete statements are doubted"
        self.counts["skipped statements"] += has_gap
        return None

    def import_and_undo(self, path):
        """An import that is undone leaves the books as they were."""
        first = len(entries_of(office := Office.open(self.folder))) + 1
        report = bookings.book(office, [path], self.key, self.today)
        added = range(first, len(entries_of(office)) + 1)
        matched = [old.id for old, _ in report.changes if old]
        self.run(lambda office: undo_import(office, added, matched, self.key))
        self.counts["undone entries"] += len(added)
        self.check_books()

    def answer_questions(self):
        """Book the entries that the office was not sure about, as the bank would explain them.

        The answer is never "duplicate": every row names its reference or its batch, so the office
        has to recognise repeated entries by itself.
        """
        office = Office.open(self.folder)
        stored = (entry for entry in entries_of(office).values() if entry.is_from_bank)
        stored_cents = sum(entry.row.cents for entry in stored)
        true_cents = sum(entry.cents for entry in self.entries if entry.day <= self.read_until)
        assert stored_cents == true_cents, "bank balance differs"
        for question in bookings.list_unmatched(office):
            row = question.entry.row
            entries = [entry for entry in self.entries if entry.day == row.day]
            targets = [
                ",".join(item.parts)
                for entry in entries
                for item in entry.transactions
                if (item.cents, item.iban) == (row.cents, row.iban) and item.text in row.text
            ] or [entry.batch for entry in entries if entry.cents == row.cents]
            answer = {f"E{question.entry.id}": targets[0]}
            bookings.book(Office.open(self.folder), [], self.key, self.today, paid=answer)
            self.counts["questions"] += 1

    # Observations and invariants

    def find_member(self, document):
        email = document["buyer" if document["kind"] == "invoice" else "seller"]["email"]
        return next(member for member in self.community.members if member.email == email)

    def find_number_prefix(self, _document):
        return "2026"

    def list_booked(self):
        """Return the documents that are paid to or by the office."""
        return list(self.documents.values())

    def find_unreplaced(self):
        replaced = {document["replaces"] for document in self.documents.values()}
        documents = self.documents.values()
        return [doc for doc in documents if doc["cancels"] and doc["cancels"] not in replaced]

    def sum_owed(self, document):
        sign = 1 if (document["kind"] == "invoice") != bool(document["cancels"]) else -1
        net_cents = Counter()
        for line in document["lines"]:
            net_cents[line["vat"]["rate_permille"]] += line["net_cents"]
        return sign * sum(cents + (cents * rate + 500) // 1000 for rate, cents in net_cents.items())

    def sum_open(self, is_counted):
        """Return the open cents by reference, after the entries that count."""
        amounts = Counter()
        for document in self.list_booked():
            amounts[document["reference"]] += self.sum_owed(document)
            # Netting moves an amount between two references, and a replacement keeps that.
            if document.get("set_off") and not (document["cancels"] or document["replaces"]):
                sign = 1 if document["kind"] == "invoice" else -1
                amounts[document["reference"]] -= sign * document["set_off"]["cents"]
        for entry in filter(is_counted, self.entries):
            for transaction in entry.transactions:
                amounts.subtract(transaction.parts)
        amounts.subtract(self.cash)
        amounts.subtract(self.written_off)
        amounts.update(self.moved)
        return amounts

    def read_documents(self):
        """No number is used twice or skipped, and no issued document ever changes."""
        documents = [
            document | {"period": path.parent.name}
            for path in self.folder.glob("documents/*/issued.json")
            for bill in json.loads(path.read_bytes())
            for document in bill["documents"]
        ]
        by_number = dict(sorted((document["number"], document) for document in documents))
        counts = Counter(map(self.find_number_prefix, documents))
        numbers = [f"{prefix}-{n + 1:04}" for prefix, count in counts.items() for n in range(count)]
        assert list(by_number) == sorted(numbers), "numbers have a gap"
        assert {number: by_number[number] for number in self.documents} == self.documents
        assert {path.stem for path in self.folder.glob("documents/*/*.pdf")} == set(by_number)
        for number in sorted(by_number.keys() - self.documents.keys()):
            if by_number[number]["cancels"]:  # A cancellation undoes a write-off.
                self.written_off.pop(by_number[number]["reference"], None)
            self.lower_write_offs(by_number[number])
        self.documents = by_number

    def lower_write_offs(self, document):
        """A correction withholds no more than is written off, and its cancellation restores it."""
        sign = 1 if document["kind"] == "invoice" else -1
        for item in document.get("write_off_reductions", ()):
            reference, cents = item["reference"], sign * item["cents"]
            if document["cancels"]:
                cents = -cents
            else:
                assert 0 < cents / (self.written_off[reference] or -cents) <= 1, "not written off"
            self.moved.update({document["reference"]: cents, reference: -cents})
            if reference in self.written_off:
                self.written_off[reference] -= cents
            self.counts["lowered write-offs"] += 1

    def check_energy(self, last_day):
        """Every Wh is billed exactly once, to its member and at the price of its day."""
        billed = Counter()
        for document in self.documents.values():
            exact_nano = sum(
                line["quantity_milli"] * line["price_micro"] for line in document["lines"]
            )
            cents = sum(line["net_cents"] for line in document["lines"])
            assert abs(cents * 10**7 - exact_nano) <= 10**7 // 2
            for line in document["lines"]:
                key = (
                    self.find_member(document).email,
                    document["kind"],
                    line["price_micro"] // 10**4,
                )
                billed[key] += (
                    -line["quantity_milli"] if document["cancels"] else line["quantity_milli"]
                )
        assert billed == self.community.sum_energy(last_day), "billed energy differs"

    def check_order(self, transaction):
        """Nobody is debited or paid more than is open, or under another member's mandate."""
        named = set(re.split(r"[\s,]+", transaction.text)) | {transaction.end_to_end_id}
        documents = [
            doc for doc in self.documents.values() if {doc["number"], doc["reference"]} & named
        ]
        [iban] = {self.find_member(document).iban for document in documents}
        assert transaction.iban == iban, "another member's account"
        if transaction.mandate:
            assert self.mandates.setdefault(transaction.mandate, iban) == iban, "another's mandate"
        # The office knows its own batches, but of other entries only those that it has read.
        amounts = self.sum_open(lambda entry: entry.batch or entry.day <= self.read_until)
        parts = {document["reference"]: amounts[document["reference"]] for document in documents}
        assert 0 < transaction.cents / (sum(parts.values()) or -transaction.cents) <= 1, "not open"
        transaction.parts = parts if len(parts) > 1 else dict.fromkeys(parts, transaction.cents)
        self.counts["debits" if transaction.cents > 0 else "payouts"] += 1

    def check_no_arrears(self, iban):
        """A member who is paid keeps enough credit to cover all that is overdue or returned."""
        booked = self.sum_open(lambda entry: entry.day <= self.read_until)
        sent = self.sum_open(lambda entry: entry.batch or entry.day <= self.read_until)
        read = (entry for entry in self.entries if entry.day <= self.read_until)
        returned = {name for e in read for t in e.transactions if t.reason for name in t.parts}
        cancelled = {document["reference"] for document in self.find_unreplaced()}
        due_days = {
            document["reference"]: date.fromisoformat(document["due"])
            for document in sorted(self.list_booked(), key=lambda document: document["due"])
            if self.find_member(document).iban == iban and document["reference"] not in cancelled
        }
        arrears_cents = sum(
            max(0, booked[name] if name in returned else min(booked[name], sent[name]))
            for name, due in due_days.items()
            if name in returned or due < self.today
        )
        credit_cents = sum(max(0, -sent[name]) for name in due_days)
        assert arrears_cents <= credit_cents, "a member in arrears is paid"

    def check_accounts(self):
        """Set-offs change no account's total, and leave no overpayment beside an unpaid invoice."""
        booked = self.sum_open(lambda entry: entry.day <= self.read_until)
        shown = {i.reference: i.open_cents for i in account_items(Office.open(self.folder))}
        kinds = {document["reference"]: document["kind"] for document in self.list_booked()}
        for references in self.group_by_account().values():
            amounts = [shown[name] for name in references]
            assert sum(amounts) == sum(booked[name] for name in references), "totals differ"
            assert all(0 <= shown[name] * booked[name] <= booked[name] ** 2 for name in references)
            if self.is_at_rest(references):
                invoiced = [shown[name] for name in references if kinds[name] == "invoice"] or [0]
                assert not min(invoiced) < 0 < max(invoiced), "unpaid and overpaid at once"
            self.counts["set-offs"] += any(shown[name] != booked[name] for name in references)

    def group_by_account(self):
        """Return the references by member's number and by the sequence of their issuer."""
        accounts = defaultdict(set)
        for document in self.list_booked():
            key = self.find_member(document).number, self.find_number_prefix(document)
            accounts[key].add(document["reference"])
        return accounts

    def is_at_rest(self, references):
        """Return whether none of these is at the bank, written off or without its replacement."""
        unread = (entry for entry in self.entries if entry.batch and entry.day > self.read_until)
        moving = {name for entry in unread for item in entry.transactions for name in item.parts}
        cancelled = {document["reference"] for document in self.find_unreplaced()}
        return references.isdisjoint({*moving, *cancelled, *self.written_off})

    def check_books(self):
        """The journal has the bank's balance, each member's true balance, and nothing else."""
        accounts, members = Counter(), Counter()
        owners = {doc["reference"]: self.find_member(doc).email for doc in self.documents.values()}
        with read_database(self.folder) as db:
            for row in db.execute("SELECT * FROM journal"):
                accounts[row["debit"]] += row["cents"]
                accounts[row["credit"]] -= row["cents"]
                if row["reference"]:
                    sign = 1 if row["debit"] == "members" else -1
                    members[owners[row["reference"]]] += sign * row["cents"]
        expected = Counter()
        for reference, cents in self.sum_open(lambda entry: entry.day <= self.read_until).items():
            expected[owners[reference]] += cents
        balance = sum(entry.cents for entry in self.entries if entry.day <= self.read_until)
        result = sum(map(self.sum_owed, self.documents.values()))
        assert accounts["bank"] == balance, "bank balance differs"
        assert members == expected, "members' balances differ"
        assert accounts["cash"] == self.cash.total(), "cash balance differs"
        assets = accounts["bank"] + accounts["cash"] + accounts["members"]
        assert assets + self.written_off.total() == result, "the journal does not balance"
        self.check_income(accounts, result)
        self.check_accounts()
        return expected

    def check_income(self, accounts, result):
        assert accounts["energy_sales"] + accounts["energy_purchases"] == -result
        assert accounts["write_offs"] == self.written_off.total(), "write-offs differ"

    def finish(self):
        """Bill all that is left, and compare the ledger with the model too."""
        self.close_next_month()
        while self.closed_months < 2:
            self.close_next_month()
        self.today += timedelta(days=30)
        self.read_statement()
        expected, office = self.check_books(), Office.open(self.folder)
        for person in read_people(self.folder):
            balance_nano = office.entries[f"account/{person.id}"].value.available_nano
            assert balance_nano == -expected[person.member.party.email] * 10**7
        assert audit_ledger(self.folder / LEDGER).violations == []

    def check_step(self):
        """Check what must hold after every event, apart from the members' accounts."""

    def pass_time(self):
        self.today += timedelta(days=1)

    def list_events(self):
        """Return the possible events; those listed several times are more likely."""
        energy = [self.change_members] * 3 + [self.correct_readings, self.change_price]
        energy += [self.edit_member] * 2 if self.uses_forms else []
        if not self.closed_months:
            return energy + [self.close_next_month] * 2
        money = [self.write_sepa_files, self.read_statement] * 3 + [self.return_debit] * 2
        money += [self.pay_cash] * 2 if self.uses_forms else []
        closing = [self.close_next_month] if self.closed_months < 3 else []
        money += [self.write_off, self.transfer, self.transfer]
        return [*energy, *money, *closing, self.cancel_document]


def fake_pdf(document, *_, **__):
    """Return bytes that differ for every document, as its PDF would."""
    return b"%PDF " + repr(document).encode()


def run_sequence(seed, counts, kind=Sequence, *, render=False):
    """Run one seed, add its events to `counts`, and return the finished sequence.

    Args:
        render: whether to typeset the PDFs, which takes most of the time and decides no amount.
    """
    with tempfile.TemporaryDirectory() as home, ExitStack() as stack:
        if not render:
            stack.enter_context(patch("gridpact.community.billing.pdf_files.write_pdf", fake_pdf))
        sequence, history = kind(seed, Path(home), counts), []
        accounts = getattr(sequence, "accounts", None) or AccountChecker(sequence.folder)
        try:
            for _ in range(kind.steps):
                event = sequence.rng.choice(sequence.list_events())
                history.append(event.__name__)
                sequence.pass_time()
                event()
                sequence.check_step()
                accounts.check()
            sequence.finish()
            accounts.check()
        except Exception as error:
            error.add_note(f"seed {seed}, after: {', '.join(history)}")
            for line in sequence.log:
                error.add_note(line)
            raise
    return sequence


def run_seeds(*kinds):
    """Run the range of seeds on the command line with each kind in turn; exit with 1 on a fault."""
    totals = Counter()
    for number in range(int(sys.argv[1]), int(sys.argv[2])):
        kind = kinds[number % len(kinds)]
        totals[f"sequences of {kind.__name__}"] += 1
        try:
            run_sequence(number, totals, kind)
        except Exception:  # noqa: BLE001 - report it, and go on with the next seed
            traceback.print_exc(limit=-4)
            totals["FAILED"] += 1
    sys.stdout.write(f"{dict(sorted(totals.items()))}\n")
    sys.exit(totals["FAILED"] > 0)


if __name__ == "__main__":
    run_seeds(Sequence)
