"""In-memory snapshot of a community, reloaded when one of its files changes."""

import os
from collections.abc import Callable, Mapping
from copy import copy
from dataclasses import dataclass, replace
from datetime import date
from functools import cached_property, lru_cache, partial
from threading import Lock
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.billing.issue_log import DOCUMENTS, read_closed_bills, read_member_bills
from gridpact.community.database.bank import PENDING, Entry
from gridpact.community.database.filters import filter_folder
from gridpact.community.database.versions import DATABASE as OFFICE_DATABASE
from gridpact.community.database.versions import REVISION
from gridpact.community.invoicing.types import Document
from gridpact.community.ledger.cache import (
    LedgerCache,
    has_office_claims,
    has_only_trading_since,
    read_block,
    read_stamp,
)
from gridpact.community.ledger.state import Block
from gridpact.community.ledger_days import unsettled_days
from gridpact.community.members.directory import read_people
from gridpact.community.office import LEDGER, SETTINGS, Office
from gridpact.community.payments.balances import FOLDER, booked_until, dues, entries_of, read_owners
from gridpact.community.payments.direct import DirectItem, read_direct_items
from gridpact.community.payments.holds import find_suggested_members
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.payments.returned_debits import read_returned_debits
from gridpact.community.readings.checks.day_totals import sum_ledger
from gridpact.community.views.backups.held_documents import find_hidden
from gridpact.community.views.energy.reader import read_office_terms
from gridpact.community.views.energy.totals import OfficeTerms
from gridpact.community.views.proofs.comparison import Comparison
from gridpact.community.views.proofs.verification import verify_document
from gridpact.community.views.summary.service import MoneyView
from gridpact.core.codec import sha256
from gridpact.node.duty_key import has_duties
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.member_types import Person
    from gridpact.community.payments.balances import Due
    from gridpact.community.payments.blocked_debits import ReturnedDebit

Marks = tuple[tuple[int, int, int] | None, ...]


@dataclass(frozen=True)
class Snapshot:
    """Snapshot of a community's files."""

    office: Office
    people: dict[str, Person]
    """People by member id."""
    office_marks: Marks
    """File metadata that changes with the office's files, but not with a market's blocks."""
    block: Block

    @property
    def marks(self) -> tuple[Marks, Block]:
        """A version that changes whenever a file changes or a block is added."""
        return self.office_marks, self.block

    @cached_property
    def members(self) -> list[Person]:
        """Members whose data has not been erased."""
        return [person for person in self.people.values() if not person.is_forgotten]

    @cached_property
    def terms(self) -> OfficeTerms:
        """The records, besides the ledger, from which members' totals are computed."""
        return read_office_terms(self.office, self.people.values())

    @cached_property
    def money(self) -> MoneyView:
        """The amounts that members owe, have paid and have saved."""
        return MoneyView(self.office)

    @cached_property
    def closed_bills(self) -> Mapping[str, list[ClosedBill]]:
        """Bills recorded for issuing, by billing period."""
        return read_closed_bills(self.office)

    @cached_property
    def dues(self) -> list[Due]:
        """Open amounts between the members and the community."""
        return dues(self.office)

    @cached_property
    def direct_items(self) -> dict[str, DirectItem]:
        """Invoices that buyers pay to the seller itself, by payment reference."""
        return read_direct_items(self.office)

    @cached_property
    def entries_by_reference(self) -> dict[str, list[tuple[Entry, int]]]:
        """The entries by payment reference, each with the cents that it pays."""
        by_reference: dict[str, list[tuple[Entry, int]]] = {}
        for entry in entries_of(self.office).values():
            for reference, cents in entry.payment.parts:
                by_reference.setdefault(reference, []).append((entry, cents))
        return by_reference

    @cached_property
    def booked_until(self) -> date | None:
        """Day up to which payments are known; None without any."""
        return booked_until(self.office)

    @cached_property
    def possible_payers(self) -> frozenset[str]:
        """The members to whom an unmatched bank entry may belong."""
        if not any(entry.state in PENDING for entry in entries_of(self.office).values()):
            return frozenset()
        return frozenset(find_suggested_members(Reconciliation(self.office)))

    @cached_property
    def returned_debits(self) -> dict[str, ReturnedDebit]:
        """The debts that a returned direct debit affects, by payment reference."""
        return read_returned_debits(self.office)

    def list_dues(self, member: str) -> list[Due]:
        """Return the open amounts between a member and the community."""
        owners = read_owners(self.office)
        return [due for due in self.dues if owners[due.item.reference] == member]

    def list_bills(self, member: str) -> list[tuple[str, ClosedBill]]:
        """Return a member's closed bills with their billing periods, the latest first."""
        return self._read_member_bills(member)

    def verify(self, bill: ClosedBill, document: Document) -> Comparison:
        """Check an issued document against the ledger; raises like `verify_document`."""
        key = sha256(msgspec.json.encode((bill, document)))
        if (comparison := self._comparisons.get(key)) is None:
            with self.office.ledger() as store:
                comparison = verify_document(store, bill, document)
            self._comparisons[key] = comparison
        return comparison

    @cached_property
    def _comparisons(self) -> dict[bytes, Comparison]:
        return {}

    @cached_property
    def _read_member_bills(self) -> Callable[[str], list[tuple[str, ClosedBill]]]:
        return lru_cache(maxsize=64)(partial(read_member_bills, self.office))


_OFFICE_PROPERTIES = (
    "members",
    "terms",
    "money",
    "closed_bills",
    "dues",
    "entries_by_reference",
    "booked_until",
    "possible_payers",
    "returned_debits",
    "_read_member_bills",
    "_comparisons",
)
"""Cached properties of a snapshot that trading cannot change."""


class CommunitySource:
    """Provides the latest snapshot of a community folder."""

    def __init__(self, folder: Path) -> None:
        self.folder, self._cache = folder, LedgerCache()
        self._snapshot: Snapshot | None = None
        self._has_claims = False
        self._checked: object = None
        """A stamp of the ledger's files, with the last block that they had then."""
        self._reading = Lock()
        self._free_marks: Marks = ()
        """The latest version of the office's files in which no document waited for the copy."""
        self._filtered: tuple[object, Snapshot] | None = None

    def read(self) -> Snapshot:
        """Return the snapshot, reloading what a command or the market has changed.

        Raises:
            InputError: the settings or members cannot be read.
            StoreError: a disk operation failed.
        """
        with self._reading:
            self._snapshot = self._follow_market() or self._reload()
            return self._snapshot

    def read_for_members(self) -> Snapshot:
        """Return the snapshot without the documents that wait for the copy; raises as `read`."""
        snapshot = self.read()
        if snapshot.office_marks == self._free_marks or not (hidden := find_hidden(self.folder)):
            self._free_marks = snapshot.office_marks
            self._filtered = None
            return snapshot
        version = snapshot.marks, hidden
        filtered = self._filtered
        if filtered is None or filtered[0] != version:
            office = copy(snapshot.office)
            office.folder = filter_folder(self.folder, hidden)
            filtered = self._filtered = version, replace(snapshot, office=office)
        return filtered[1]

    def open_office(self) -> Office:
        """Return a current `Office` that the caller may write to; raises as `read`."""
        return Office.open(self.folder, cache=self._cache)

    def prepare_writing(self) -> None:
        """Do in advance what would make the first write to the ledger slow."""
        # A market is written by its node, which may still be loading the same state.
        if not has_duties(self.folder):
            with read_ledger(self.folder / LEDGER) as view:
                self._cache.prepare_writing(view.store)
        # Every import consults these summaries of the stored days, which the state then keeps.
        office = self.read().office
        sum_ledger(office)
        unsettled_days(office)

    def _follow_market(self) -> Snapshot | None:
        """Advance the cached snapshot to the latest block; None if it must be fully reloaded."""
        old = self._snapshot
        if old is None or old.office_marks != self._read_marks():
            return None
        stamp = read_stamp(self.folder / LEDGER)
        if stamp is not None and self._checked == (stamp, old.block):
            return old
        with read_ledger(self.folder / LEDGER) as view:
            block = read_block(view.store)
            self._checked = stamp, block
            if block == old.block:
                return old
            if self._has_claims or not has_only_trading_since(view.store, old.block):
                return None
            office = old.office.follow_trading(view.store.record(block[0]).time_s)
        new = Snapshot(office, old.people, old.office_marks, block)
        cached = vars(old).copy()  # another thread may be adding to it
        vars(new).update({name: cached[name] for name in _OFFICE_PROPERTIES if name in cached})
        return new

    def _reload(self) -> Snapshot:
        # The marks are read first, so that a concurrent change triggers another reload.
        marks = self._read_marks()
        office = self.open_office()
        people = {person.id: person for person in read_people(self.folder)}
        self._has_claims = has_office_claims(office.entries)
        return Snapshot(office, people, marks, office.entries.block)

    def _read_marks(self) -> Marks:
        """Return the inode, size and modification time of each file, to detect changes."""
        # A page checks these many times, and `Path` objects would cost more than the system calls.
        periods = _list_paths(f"{self.folder}/{DOCUMENTS}")  # deliveries are recorded there
        files = (f"{self.folder}/{name}" for name in FILES)
        profiles = _list_paths(str(self.folder), ".toml")
        return tuple(_file_signature(path) for path in (*files, *profiles, *periods))


FILES = (SETTINGS, OFFICE_DATABASE, REVISION, DOCUMENTS, FOLDER)


def _list_paths(folder: str, suffix: str = "") -> list[str]:
    try:
        names = os.listdir(folder)  # noqa: PTH208
    except OSError:
        return []
    return [f"{folder}/{name}" for name in sorted(names) if name.endswith(suffix)]


def _file_signature(path: str) -> tuple[int, int, int] | None:
    try:
        status = os.stat(path)  # noqa: PTH116
    except FileNotFoundError:
        return None
    return status.st_ino, status.st_size, status.st_mtime_ns
