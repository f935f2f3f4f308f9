"""The correspondence between the bills in the office's database and those closed on the ledger.

The ledger closes a member's bill name only once. If an entry that the office has reversed holds a
name, the office's own bill goes on the ledger under a substitute that is derived from it.
"""

from collections import defaultdict
from datetime import date
from functools import cached_property
from itertools import count
from typing import TYPE_CHECKING

from gridpact.community.database.cache import cache_query
from gridpact.community.database.decisions import read_reversed
from gridpact.community.database.versions import read_version
from gridpact.community.settings.billing_calendar import parse_first_day
from gridpact.core.codec import sha256
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.kernel.archive import archive_key
from gridpact.ledger.kernel.key_parts import BillKey
from gridpact.ledger.rules.terms import is_date
from gridpact.ledger.supply.bills import parse_seller, seller_bill

if TYPE_CHECKING:
    from pathlib import Path
    from sqlite3 import Connection

    from gridpact.community.ledger.state import LedgerState
    from gridpact.ledger.days.types import Issued


@cache_query
def _read_bills(db: Connection) -> dict[BillKey, tuple[int, list[int]]]:
    """Return each bill's first number and document totals, as the ledger stores them."""
    totals = defaultdict(list)
    for bill_id, cents in db.execute("SELECT bill_id, owed_cents FROM invoices ORDER BY sequence"):
        totals[bill_id].append(-cents * NANO_PER_CENT)  # on the ledger, + is a credit
    return {
        BillKey(row["member_id"], row["name"]): (row["first_number"], totals[row["id"]])
        for row in db.execute("SELECT id, member_id, name, first_number FROM bills")
    }


def _derive_name(prefix: str, name: str) -> str:
    # A name has at most 48 characters, and its seller selects the sequence of numbers.
    derived = f"{prefix}-{sha256(name.encode()).hex()[:8]}"
    return seller_bill(derived, seller) if (seller := parse_seller(name)) else derived


def name_substitute(key: BillKey) -> BillKey:
    """Return the key that a bill takes if its own is no longer free."""
    return BillKey(key.member, _derive_name(f"{key.period[:12]}.again", key.name))


def name_reversal(key: BillKey) -> BillKey:
    """Return the first choice of a key for the entry that takes another one back."""
    return BillKey(key.member, _derive_name("reversal", key.name))


class LedgerBills:
    """Looks up the office's bills on the ledger, and the ledger's in the office's database."""

    def __init__(self, folder: Path, entries: LedgerState) -> None:
        self._folder = folder
        self._entries = entries
        self._version = read_version(folder)  # Read first, so that no result is older than it.
        self.reversed = read_reversed(folder)

    def locate(self, member: str, name: str) -> BillKey:
        """Return the key under which a bill of the office is closed on the ledger, or will be."""
        key = BillKey(member, name)
        while key in self.reversed or (
            not self._entries.is_issued(key) and archive_key(key.name) in self._entries
        ):
            key = name_substitute(key)
        return key

    def is_closed(self, member: str, name: str) -> bool:
        """Return whether the ledger has closed a bill, and the office has not reversed that."""
        return self._entries.is_issued(self.locate(member, name))

    def list_unclosed(self) -> list[BillKey]:
        """Return the office's bills that the ledger lacks, including those of erased members."""
        return [key for key in _read_bills(self._folder) if not self.is_closed(*key)]

    def locate_reversal(self, key: BillKey) -> BillKey:
        """Return the key under which an entry's amount is taken back."""
        return self.locate(*name_reversal(key))

    def sum_posted(self, key: BillKey) -> int:
        """Return the nano-units that the reversal of an entry takes back; + is a credit."""
        if (issued := self._entries.issued.get(key)) is None:  # Its member was erased since.
            return 0
        if is_date(key.name):  # The lines of a daily bill are invoiced on a period's bill.
            return sum(charge.amount_nano for charge in issued.charges)
        return sum(document.total_nano for document in issued.documents)

    def list_pending_reversals(self) -> list[BillKey]:
        """Return the reversed entries whose amount the ledger has not taken back yet."""
        return [
            key
            for key in sorted(self.reversed)
            if self.sum_posted(key) and not self._entries.is_issued(self.locate_reversal(key))
        ]

    @cached_property
    def unrecorded(self) -> dict[BillKey, Issued]:
        """The ledger's closed bills that the office neither has nor has reversed, oldest first."""
        version = self._version
        cached_version, bills = self._entries.results.get("unrecorded", (None, {}))
        if version is None or version != cached_version:
            bills = self._find_unrecorded()
            self._entries.results["unrecorded"] = version, bills
        return dict(bills)

    def _find_unrecorded(self) -> dict[BillKey, Issued]:
        expected = {self.locate(*key): bill for key, bill in _read_bills(self._folder).items()}
        expected |= {self.locate_reversal(k): (1, [-self.sum_posted(k)]) for k in self.reversed}

        def is_expected(key: BillKey, issued: Issued) -> bool:
            first_number, totals = expected.get(key, (0, None))
            # A bill that waited for the ledger comes later if others took its numbers meanwhile.
            return issued.first_number >= first_number and totals == [
                document.total_nano for document in issued.documents
            ]

        unknown = sorted(
            (issued.first_number, len(issued.documents), key, issued)
            for key, issued in self._entries.stream_issued()
            if key not in self.reversed and not is_expected(key, issued)
        )
        return {key: issued for _, _, key, issued in unknown}

    def list_closed_names(self) -> set[str]:
        """Return the names of the office's closed bills, and of those that it may have lost."""
        last_day = max(self._entries.days, default=date.min)
        lost = (key.period for key in self.unrecorded)
        return {key.name for key in _read_bills(self._folder) if self.is_closed(*key)} | {
            name for name in lost if (parse_first_day(name) or date.max) <= last_day
        }


def choose_open_name(entries: LedgerState, period: str) -> str:
    """Return the name of the bills that take new lines of a period that the office has not closed.

    It is the period's own, unless somebody else has closed that for a member.
    """
    names = (f"{period}.open-{number}" if number else period for number in count())
    return next(name for name in names if name not in entries.issued_periods)
