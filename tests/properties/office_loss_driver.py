"""Random sequences in which the community's folder is destroyed, and restored from its target.

While a loss takes nothing but the interrupted command, the sequence goes on and is checked against
its model. The last loss may also take changes that an unplugged target never got. The next month
is then compared with that of a twin: a plain copy of the folder from the moment at which the
target got its last head, which has no target and is never restored.

`python -m tests.properties.office_loss_driver 0 300` runs a range of seeds, the modes in turn.
"""

import re
import shutil
from collections import Counter
from concurrent.futures import Executor, Future
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import UTC, date, datetime, time, timedelta
from unittest.mock import patch

from nacl.pwhash import argon2id
from tests.properties import office_contract_model as contract_model
from tests.properties import office_model as model
from tests.properties.office_contract_driver import MarketSequence
from tests.properties.office_driver import Sequence, fake_pdf, run_seeds
from tests.properties.office_trading_driver import TradingSequence
from tests.support.clock import freeze_clock, restore_clock
from tests.support.questions import AnsweringCommunity
from tests.support.rehearsal_dates import date_rehearsals_by_wall_clock

from gridpact.community.actions.backups.copier import finish_copy
from gridpact.community.actions.backups.office_copy import ChooseTarget
from gridpact.community.actions.backups.office_key import new_code
from gridpact.community.actions.backups.restoration import stage_copy
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.members.registration.update import apply_update, update_of
from gridpact.community.actions.payments import bookings, reminder_letters
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.payments.reminders import Remind
from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.backups.origin import ORIGIN
from gridpact.community.backups.restore import is_restored
from gridpact.community.backups.targets import local_state, store
from gridpact.community.backups.targets.folder import FolderStorage
from gridpact.community.backups.targets.types import Target
from gridpact.community.billing.issue_log import is_on_ledger, issued_documents, read_closed_bills
from gridpact.community.database.connection import read_database
from gridpact.community.database.reminders import select_reminders
from gridpact.community.findings import list_stops
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office
from gridpact.community.payments.balances import account_items
from gridpact.community.payments.held_files import locate_file
from gridpact.community.views.backups.office_copy import UNCONFIRMED, list_held_back, list_outgoing
from gridpact.community.views.payments.reminders import name_letter
from gridpact.core.errors import InputError
from gridpact.node import audit_ledger
from gridpact.node.signer import keyfile

CHEAP = keyfile.Effort(argon2id.OPSLIMIT_MIN, argon2id.MEMLIMIT_MIN)


class Interrupted(BaseException):
    """Ends a command in the middle of a write to the target, or just after it."""


class Lost(BaseException):
    """Ends the last events, because the computer is gone."""


class InlineExecutor(Executor):
    """Makes transfers at once, so that a seed decides which of them a kill interrupts."""

    def __init__(self, _workers):
        pass

    def submit(self, function, /, *arguments):
        future = Future()
        future.set_result(function(*arguments))
        return future


def read_records(folder):
    """Return the settings, every row of the database and the ledger's state."""
    with read_database(folder) as db:
        rows = list(db.iterdump())
    return (folder / SETTINGS).read_bytes(), rows, dict(Office.open(folder).entries)


def read_free_files(folder):
    """Return the content of the files that the product lets go, by their final names."""
    paths = list_outgoing(folder)
    # A SEPA file with its final name is free for anybody who looks into the folder.
    free = {*paths} - {*list_held_back(folder, paths)} | {*folder.glob("payments/[!.]*.xml")}
    files = {path.relative_to(folder).as_posix(): locate_file(path).read_bytes() for path in free}
    with read_database(folder) as db:
        letters = set(map(name_letter, select_reminders(db)))
    # Nothing hands out a letter that a killed command has written but not recorded.
    return {name: files[name] for name in files if name in letters or "reminders/" not in name}


class Loss:
    """Adds a target, kills of the copier and the loss of the folder to a kind of sequence."""

    steps = 3
    days = model.DAYS
    target = None

    def set_up(self):
        super().set_up()
        self.log, self.program = [], AnsweringCommunity(self.folder)
        self.disk, self.unplugged = self.home / "disk", self.home / "unplugged"
        self.disk.mkdir()
        self.left = {}
        """The content of each file that has left the office, by its name."""
        self.meanings = {}
        """The file of each document number, message id and end-to-end id that has left."""
        self.twin = self.home / "twin"
        self.fault, self.is_ending = None, False
        with patch.object(keyfile, "Effort", lambda: CHEAP):
            self.code = new_code(self.folder / KEY, None)
        self.target = Target(str(self.disk))
        self.apply(ChooseTarget(self.target))

    # Commands

    @contextmanager
    def simulate(self, today=None):
        """Set the date, watch the writes to the target, and spare the typesetting of reminders."""
        write = FolderStorage.write

        with (
            restore_clock(),
            date_rehearsals_by_wall_clock(),
            patch.object(reminder_letters, "write_pdf", lambda _, letter: fake_pdf(letter)),
            patch.object(store, "ThreadPoolExecutor", InlineExecutor),
            patch.object(FolderStorage, "write", lambda *call: self.write_to_target(write, *call)),
        ):
            # SEPA files state their time, and those of two folders are compared.
            freeze_clock(datetime.combine(today or self.today, time(8), UTC).timestamp())
            yield

    def write_to_target(self, write, storage, path, data):
        kind = "head" if "/heads/" in path else "part"
        if self.fault == f"within a {kind}":
            write(storage, path, data[: len(data) // 2])
            raise Interrupted
        if kind == "head":
            shutil.rmtree(self.twin, ignore_errors=True)
            shutil.copytree(self.folder, self.twin, ignore=lambda *_: [local_state.FOLDER, ORIGIN])
        write(storage, path, data)
        if self.fault == f"after a {kind}":
            raise Interrupted

    def apply(self, action, today=None, folder=None, accept=()):
        """Apply an action, and return its result; None if its files are held back."""
        with self.simulate(today):
            try:
                program = AnsweringCommunity(folder) if folder else self.program
                return program.apply(action, accept=accept).result
            except InputError as error:
                if {stop.code for stop in list_stops(error)} != {UNCONFIRMED}:
                    raise
                assert self.unplugged.exists(), "files are held back although the target is there"
                self.counts["held back"] += 1
                return None

    def copy(self):
        """Copy as the end of a command or a server's thread does."""
        with self.simulate():
            codes = [finding.code for finding in finish_copy(self.folder)]
        assert codes in ([], ["copy_behind"] * self.unplugged.exists()), f"false alarm: {codes}"
        self.observe()

    def request(self, command, action, today=None, accept=()):
        if command is None or (self.target and action and self.rng.random() < 0.5):
            return self.apply(action, today, accept=accept)
        result = command(Office.open(self.folder))
        if self.target:
            self.copy()
        return result

    def run(self, command, action=None, today=None, accept=()):
        def step(_office=None):
            return self.request(command, action, today, accept)

        if self.target is not None and self.rng.random() < (0.5 if self.is_ending else 0.25):
            self.crash(step)
        return step()

    def crash(self, step):
        """Kill a command, and sometimes lose the folder too."""
        rng = self.rng
        self.copy()
        self.fault = rng.choice(
            [*[None] * 6, "within a part", "after a part", "within a head", *["after a head"] * 2]
        )
        after_writes = 10**6 if self.fault else rng.randrange(rng.choice([4, 12, 50]))
        self.log.append(f"kill {self.fault or after_writes}")
        try:
            self.kill(step, after_writes)
        except Interrupted:
            self.counts[f"kills {self.fault}"] += 1
        finally:
            self.fault = None
        self.observe()
        if rng.random() < 0.4:  # A server that goes on running copies the unfinished state.
            self.copy()
        if self.is_ending:
            raise Lost
        if not self.unplugged.exists() and rng.random() < 0.5:
            self.lose_folder()

    def prepare_sepa_files(self):
        self.run(None, CreateBankFiles())
        if any(self.folder.glob("payments/*.held")):
            self.observe()
            if self.is_ending:
                raise Lost
            self.plug_in()
            self.apply(CreateBankFiles())

    # Events

    def remind(self):
        self.today += timedelta(days=self.rng.choice([1, 20, 20]))
        self.run(None, Remind())

    def unplug(self):
        """Take the disk away, which leaves its mount point."""
        if not self.unplugged.exists():
            self.log.append("unplug")
            self.disk.rename(self.unplugged)
            self.disk.mkdir()

    def plug_in(self):
        if self.unplugged.exists():
            self.log.append("plug in")
            self.disk.rmdir()  # This fails if anything was written to the mount point.
            self.unplugged.rename(self.disk)

    def lose_folder(self):
        """Destroy the folder, restore it, and check it against the twin and all that has left."""
        self.log.append("loss")
        shutil.rmtree(self.folder)
        self.plug_in()
        expected = read_records(self.twin)
        shutil.rmtree(former := self.home / "former twin", ignore_errors=True)
        self.twin.rename(former)  # The restore makes a copy, and thereby a new twin.
        restoration = stage_copy(self.folder, self.target, self.code)
        with self.simulate():
            codes = {finding.code for finding in restoration.install(is_complete=True)}
        if not restoration.is_newest:  # Half a head looks like a later generation that has rotted.
            assert "kill within a head" in self.log, "the newest generation was skipped"
            codes.remove("repeat_decisions")
        assert not codes
        for name, content in self.left.items():
            path = locate_file(self.folder / name)
            assert path.is_file(), f"{name} has left, but is not restored"
            assert path.read_bytes() == content, f"{name} has left with other bytes"
        assert read_records(self.folder) == expected, "the records differ from the twin's"
        assert not list_held_back(self.folder)
        self.observe()
        self.counts["restores"] += 1
        return former

    # Observations and invariants

    def observe(self):
        """Note what may have left by now. No name, number or id ever gets a second meaning."""
        for name, content in read_free_files(self.folder).items():
            if name not in self.left:
                self.counts[f"files that left {name.partition('/')[0]}"] += 1
                self.note_ids(name, content)
            assert self.left.setdefault(name, content) == content, f"{name} is used twice"

    def note_ids(self, name, content):
        ids = [name.rpartition("/")[2]]
        if name.endswith(".xml"):
            ids += re.findall(r"<(?:MsgId|PmtInfId|EndToEndId)>[^<]+", content.decode())
        for text in ids:
            assert text not in self.meanings, f"{text} is used twice"
            self.meanings[text] = name

    def check_step(self):
        super().check_step()
        self.copy()
        if self.unplugged.exists():
            if self.rng.random() < 0.5:
                self.plug_in()
        elif (chance := self.rng.random()) < 0.25:
            self.unplug()
        elif chance < 0.4:
            records = read_records(self.folder)
            self.lose_folder()
            assert read_records(self.folder) == records, "a finished action is lost"

    def list_events(self):
        events = super().list_events()
        if not self.closed_months:
            return [self.rng.choice(events), *[self.close_next_month] * 5]
        leaving = [self.write_sepa_files, self.write_sepa_files, self.remind, self.cancel_document]
        leaving += [self.close_next_month] * (self.closed_months < 2)
        return [*(self.rng.choice(events) for _ in range(5)), *leaving]

    def finish(self):
        """Lose the folder during or after the last events, and bill the next month twice."""
        self.is_ending = True
        if self.rng.random() < 0.4:
            self.unplug()
        with suppress(Lost):
            for _ in range(self.rng.randint(1, 2)):
                event = self.rng.choice(self.list_events())
                self.log.append(f"last event {event.__name__}")
                self.pass_time()
                event()
                self.copy()
        self.counts["losses without the target"] += self.unplugged.exists()
        twin = self.lose_folder()
        self.accounts.rows.clear()  # The rows that were not copied are gone.
        month = self.closed_months + 1
        self.today = max(self.today + timedelta(days=20), date(2026, month + 1, 1))
        self.change_reading()
        entries = sorted((e for e in self.entries if e.day <= self.today), key=lambda e: e.day)
        inputs = (
            self.write_file("members.csv", self.community.write_table(self.with_numbers, self.rng)),
            self.write_file("readings.csv", self.community.write_readings(self.days)),
            self.write_file("a.xml", model.write_camt(entries, itemised=True)) if entries else None,
        )
        outcomes = [self.run_next_month(folder, month, *inputs) for folder in (self.folder, twin)]
        assert outcomes[0] == outcomes[1], "the next month differs"
        assert not is_restored(self.folder) or "kill within a head" in self.log
        self.observe()
        if self.rng.random() < 0.25:  # A restored folder's own copy must be as good as the first.
            self.lose_folder()
        assert audit_ledger(self.folder / LEDGER).violations == []

    def run_next_month(self, folder, month, table, readings, statement):
        """Bill a month; return the documents, files for the bank, reminders and balances."""
        office, key = Office.open(folder), self.key
        office.finish(key)
        for period, bills in read_closed_bills(office).items():
            number = bills[-1].bill.partition(".cancelled-")[2]
            if number and not is_on_ledger(office, period, bills):  # That command was killed.
                cancel(office, number, key, self.today)
        apply_update(office, update_of(office, table), key)
        office.write(import_of(office, [readings], {}, estimates=False).tasks, key)
        # Closing a month again completes a killed command, and replaces cancelled documents.
        periods = [f"2026-{number:02}" for number in range(1, month + 1)]
        for period in periods:
            try:
                close(office, period, key, self.today)
            except InputError:  # The killed command was closing the following month.
                close(office, periods[periods.index(period) + 1], key, self.today)
                close(office, period, key, self.today)
        if statement is not None:
            bookings.book(office, [statement], key, self.today)
        self.apply(CreateBankFiles(), folder=folder)
        self.apply(Remind(), folder=folder)
        office = Office.open(folder)
        # The check code is a block's hash, which depends on the time and on random salts.
        documents = [replace(item, check_code="") for *_, item in issued_documents(office)]
        paths = [path for path in list_outgoing(folder) if path.parent.parent.name != "documents"]
        files = {path.name: locate_file(path).read_bytes() for path in paths}
        amounts = {item.reference: item.open_cents for item in account_items(office)}
        accounts = {key: item.value for key, item in office.entries.items() if "account/" in key}
        return documents, files, amounts, accounts

    def change_reading(self):
        """Correct a reading, so that the next month has something to bill in any case."""
        self.community.hourly_wh[self.rng.choice(model.CONSUMERS), self.days[0]] += 500


class SharingLoss(Loss, Sequence):
    pass


class TradingLoss(Loss, TradingSequence):
    def apply(self, action, today=None, folder=None, accept=()):
        # The market ran on a rehearsal's clock, and a rehearsal writes no files for the bank.
        with patch.object(Office, "is_rehearsal", new=action.name != CreateBankFiles.name):
            return super().apply(action, today, folder, accept)

    def change_price(self):
        self.correct_readings()  # The market has set the prices.

    def check_energy(self, last_day):
        """Each member is billed what the trades give, within half a cent per row."""
        rest_cents, rows = Counter(), Counter()
        for day in (day for day in self.days if day <= last_day):
            for cents in self.sum_energy_cents(day):
                rest_cents.update(cents)
        for document in self.documents.values():
            rest_cents[self.find_member(document).number] -= self.sum_owed(document)
            rows[self.find_member(document).number] += len(document["lines"])
        assert all(2 * abs(rest_cents[n]) <= rows[n] for n in rest_cents), "billed energy differs"


class ContractLoss(Loss, MarketSequence):
    days = contract_model.DAYS

    def set_up(self):
        super().set_up()
        self.today = self.days[-1] + contract_model.DAY
        self.send_all_readings()

    def change_reading(self):
        for point in contract_model.HOLDERS:
            self.community.energy_wh[point, self.days[0], contract_model.HOURS[0]] += 500


KINDS = SharingLoss, TradingLoss, ContractLoss

if __name__ == "__main__":
    run_seeds(*KINDS)
