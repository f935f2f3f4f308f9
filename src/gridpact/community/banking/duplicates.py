"""Detection of bank rows that were read before, also from another format or as part of a batch.

Rows of one file are never duplicates of each other, and an earlier row accounts for at most one
row of a file. Two equal payments on one day therefore count twice.
"""

import re
from collections import defaultdict
from datetime import timedelta
from enum import Enum, auto
from itertools import accumulate, pairwise
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.banking.mentions import compact, split_words

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence

    from gridpact.community.banking.items import BankRow, Batch, BatchItem, Payment
    from gridpact.community.banking.mentions import Scanner

DATE_SHIFT_MAX = timedelta(days=4)
"""Largest gap between the booking date and the value date, either of which a file may give."""
_WINDOW = timedelta(days=40)
"""Rows further apart than this are compared only if they belong to the same batch."""
_REPETITION = re.compile(r".+-R\d+")
"""Pattern of the end-to-end id of a payment that the office has sent again."""


class Likeness(Enum):
    """The way in which a new bank row duplicates, or may duplicate, a row imported earlier."""

    SAME = auto()
    """Both are the same transaction."""
    COVERED = auto()
    """The money was imported before, as a batch's total or as its single transactions."""
    ANONYMOUS = auto()
    """Day and amount are equal, but nothing proves that the rows are one transaction."""
    POSSIBLE = auto()
    """The rows may be the same money, but the files do not prove it."""
    POSSIBLE_PART = auto()
    """The row and other new rows add up to an earlier row that names no reference or member."""
    PART = auto()
    """As `POSSIBLE_PART`, and the bank's id proves that the rows are the earlier row's details."""


class Duplicate(NamedTuple):
    """A certain or possible duplicate; `original` is the key of the bank row imported earlier."""

    likeness: Likeness
    original: int

    @property
    def is_certain(self) -> bool:
        """Whether the row's money has been counted already."""
        return self.likeness in {Likeness.SAME, Likeness.COVERED}


def find_duplicates(
    rows: Sequence[BankRow], earlier: Mapping[int, Payment], scanner: Scanner
) -> dict[int, Duplicate]:
    """Compare the rows of one file with earlier rows, and return the findings by row index."""
    if not rows:
        return {}
    search = _Search(rows, earlier, scanner)
    search.pair_collective_entries()
    search.pair_certain_rows()
    search.pair_batches()
    search.pair_doubtful_rows()
    search.pair_sums()
    search.doubt_partial_days(rows)
    return search.findings


class _Search:
    """State of a search for duplicates: the new and the earlier bank rows not paired yet."""

    def __init__(
        self, rows: Sequence[BankRow], earlier: Mapping[int, Payment], scanner: Scanner
    ) -> None:
        self.scanner, self.scan, self.payments = scanner, scanner.scan, earlier
        self.findings: dict[int, Duplicate] = {}
        self.new = dict(enumerate(rows))
        first, last = min(row.day for row in rows), max(row.day for row in rows)
        batches = {batch for row in rows for batch in self.scan(row).batches}
        self.old = {
            key: payment.row
            for key, payment in earlier.items()
            if max(first - payment.row.day, payment.row.day - last) <= _WINDOW
            or not batches.isdisjoint((payment.batch, payment.row.batch_id))
        }

    def pair_collective_entries(self) -> None:
        """Match a total in CAMT.053 with its details in CAMT.054, as Swiss banks send them."""
        old_groups, new_groups = _group_by_batch(self.old), _group_by_batch(self.new)
        for key, total in list(self.old.items()):
            link = total.day, total.bank_id
            parts = new_groups.get(link, {})
            # Other rows of the same entry mean that its details were read before.
            if old_groups.get(link, {}).keys() <= {key} and self._itemizes(parts, total):
                del self.old[key], new_groups[link]
                for index in parts:
                    self.findings[index] = Duplicate(Likeness.PART, key)
                    del self.new[index]
        for index, total in list(self.new.items()):
            link = total.day, total.bank_id
            if self._itemizes(parts := old_groups.get(link, {}), total):
                self._record(index, min(old_groups.pop(link)), is_certain=True)
                self.old = {key: old for key, old in self.old.items() if key not in parts}

    def _itemizes(self, parts: Mapping[int, BankRow], total: BankRow) -> bool:
        """Return whether rows add up to an anonymous total, and are not just that total again."""
        if sum(row.cents for row in parts.values()) != total.cents:
            return False
        is_anonymous = self.scanner.is_anonymous
        return is_anonymous(total) and any(
            (row.bank_id, row.cents) != (total.bank_id, total.cents) or not is_anonymous(row)
            for row in parts.values()
        )

    def pair_certain_rows(self) -> None:
        identities: tuple[Callable[[BankRow], object], ...] = (
            lambda row: (row.text, row.bank_id),
            lambda row: (row.text,),
            lambda row: self.scan(row).references,
            lambda row: row.bank_id,
            lambda row: self.scan(row).members,
            lambda _: True,
        )
        for identify in identities:  # the best evidence comes first
            self._pair(identify, self._compare_certain)

    def pair_doubtful_rows(self) -> None:
        self._pair(lambda _: True, self._compare_same_day)
        self._pair(
            lambda row: self.scan(row).references or self.scan(row).members or row.iban,
            self._compare_near_days,
            by_day=False,
        )
        self._pair(self.scanner.is_anonymous, self._compare_near_words, by_day=False)

    def pair_batches(self) -> None:
        """Find SEPA batches that were read twice, as one total or as single transactions."""
        old_totals: dict[str, int] = {}
        groups = self.scanner.groups
        for key, row in self.old.items():
            payment = self.payments[key]
            if payment.batch in self.scanner.batches:
                old_totals |= dict.fromkeys(groups.list_settled(payment), key)
            elif not payment.parts and (batches := self.scanner.find_batches(row)):
                for batch_id in (batches[0].id, *sorted(groups.list_ids(batches[0]))):
                    old_totals.setdefault(batch_id, key)
        old_parts = self._index_parts(self.old)
        for index, row in list(self.new.items()):
            batches = self.scanner.find_batches(row)
            if unseen := [batch for batch in batches if batch.id not in old_totals]:
                parts = dict(self._find_parts(unseen[0], row, old_parts))
                if parts:
                    is_covered = sum(parts.values()) == len(unseen[0].items)
                    self._record(index, min(parts), is_covered)
                    self.old = {key: old for key, old in self.old.items() if key not in parts}
            elif batches:
                total = self.payments[key := old_totals[batches[0].id]].row
                if not self._are_two_totals(batches[0], total, row):
                    # A file's total is not covered by the totals of only some of its batches.
                    keys = [old_totals.pop(name, None) for name in groups.list_ids(batches[0])]
                    is_same = None not in keys and self._is_same_total(batches[0], total, row)
                    self.old = {other: old for other, old in self.old.items() if other not in keys}
                    self._record(index, key, is_same)
        new_parts = self._index_parts(self.new)
        for batch_id, key in old_totals.items():
            batch, total = self.scanner.batches[batch_id], self.payments[key].row
            # The total may lack the items that were not executed, which are then no parts of it.
            totals = self.scanner.list_batches(total.net_cents)
            batch = next((other for other in totals if other.id == batch_id), batch)
            for index, is_certain in self._find_parts(batch, total, new_parts):
                self._record(index, key, is_certain)
                self.old.pop(key, None)

    def _are_two_totals(self, batch: Batch, old: BankRow, new: BankRow) -> bool:
        """Return whether two rows that both fit a batch are certainly different money."""
        names = self.scan(old).batches, self.scan(new).batches
        if all(names) and names[0].isdisjoint(names[1]):
            # The old one is on the wrong batch, unless it is the total of the new one's file.
            return old.net_cents == new.net_cents or self.scanner.is_from_other_file(new, old)
        # A payment that was left out may follow later as a total of its own.
        is_split = batch is not self.scanner.batches[batch.id] and old.net_cents == new.net_cents
        has_other_id = bool(old.bank_id and new.bank_id) and old.bank_id != new.bank_id
        return is_split and has_other_id and abs(old.day - new.day) > DATE_SHIFT_MAX

    def _is_same_total(self, batch: Batch, old: BankRow, new: BankRow) -> bool:
        """Return whether two rows that both fit a batch are certainly the same money."""
        is_named = bool(self.scan(new).batches)
        if not (is_named and self.scan(old).batches) and self.scanner.has_rival(new, batch):
            return False
        if batch.is_withdrawn or not batch.unexecuted:
            return old.day == new.day or is_named
        return old.day == new.day and len({old.bank_id, new.bank_id} - {""}) < 2

    def pair_sums(self) -> None:
        """Match totals that the bank formed itself with the single rows that add up to them."""
        sums = _sum_groups(self.old)
        for index, row in list(self.new.items()):
            keys = sums.get((row.day, row.cents))
            if keys and self._may_be_total(row, self.old[keys[0]]):
                self._record(index, sums.pop((row.day, row.cents))[0], is_certain=False)
        sums = _sum_groups(self.new)
        for key, row in self.old.items():
            keys = sums.get((row.day, row.cents))
            if keys and self._may_be_total(row, self.new[keys[0]]):
                for index in sums.pop((row.day, row.cents)):
                    self.findings[index] = Duplicate(Likeness.POSSIBLE_PART, key)

    def doubt_partial_days(self, rows: Sequence[BankRow]) -> None:
        """Flag known rows that may be a second payment, because the file has part of their day."""
        first, last = min(row.day for row in rows), max(row.day for row in rows)
        # An older download that ends within a known day adds nothing to that day.
        days = {first, last} if any(row.day == last for row in self.new.values()) else {first}
        files = _number_files(self.payments)
        missing = (key for key, old in self.old.items() if old.day in days and old not in rows)
        partial = {(files[key], self.old[key].day) for key in missing}
        for index, (likeness, key) in self.findings.items():
            old, new = self.payments[key].row, rows[index]
            # A bank's notice, such as that of a return, is never a whole day.
            has_id = old.bank_id or new.bank_id or new.reason or self.scan(new).batches
            if likeness is Likeness.SAME and not has_id and (files[key], new.day) in partial:
                # A file that is imported again lacks no row of the file that had its equal.
                equals = (other for other, payment in self.payments.items() if payment.row == new)
                if all((files[other], new.day) in partial for other in equals):
                    self.findings[index] = Duplicate(Likeness.ANONYMOUS, key)

    def _may_be_total(self, total: BankRow, part: BankRow) -> bool:
        return self.scanner.is_anonymous(total) and not self.scanner.is_from_other_file(part, total)

    def _record(self, index: int, key: int, is_certain: bool) -> None:
        self.findings[index] = Duplicate(Likeness.COVERED if is_certain else Likeness.POSSIBLE, key)
        del self.new[index]

    def _pair(
        self,
        identify: Callable[[BankRow], object],
        compare: Callable[[BankRow, BankRow], Likeness | None],
        *,
        by_day: bool = True,
    ) -> None:
        """Pair new and earlier rows with equal amount and `identify` key, if `compare` agrees."""
        buckets: dict[Hashable, list[int]] = defaultdict(list)
        for key, row in self.old.items():
            if identity := identify(row):
                buckets[by_day and row.day, row.cents, identity].append(key)
        for index, row in list(self.new.items()):
            bucket = buckets.get((by_day and row.day, row.cents, identify(row)), [])
            for key in bucket:
                if likeness := compare(self.old[key], row):
                    self.findings[index] = Duplicate(likeness, key)
                    del self.new[index], self.old[key]
                    bucket.remove(key)
                    break

    def _compare_certain(self, old: BankRow, new: BankRow) -> Likeness | None:
        if self._contradict(old, new):
            return None
        old_mentions, new_mentions = self.scan(old), self.scan(new)
        same_references = old_mentions.references == new_mentions.references
        if old.bank_id and new.bank_id:
            # A batch has one part per reference, whichever ids two formats give to that part.
            is_same_part = same_references and old_mentions.batches & new_mentions.batches
            return Likeness.SAME if old.bank_id == new.bank_id or is_same_part else None
        if _has_other_balance(old, new):
            return None
        fewer, more = sorted((split_words(old.text), split_words(new.text)), key=len)
        remittances = {compact(row.remittance) for row in (old, new)} - {""}
        same_payer = (old_mentions.members & new_mentions.members) or old.iban == new.iban != ""
        is_same = old.text == new.text or (
            same_references
            and (
                new_mentions.references
                or (fewer and fewer <= more)
                or (same_payer and len(remittances) < 2)
            )
        )
        return Likeness.SAME if is_same else None

    def _compare_same_day(self, old: BankRow, new: BankRow) -> Likeness | None:
        if self._contradict(old, new):
            return None
        if old.bank_id and new.bank_id:
            # Different ids prove two transactions only within one format.
            return None if _has_same_text(old, new) else Likeness.POSSIBLE
        is_anonymous = self.scanner.is_anonymous(old) and self.scanner.is_anonymous(new)
        is_alike = is_anonymous and not _has_other_balance(old, new)
        return Likeness.ANONYMOUS if is_alike else Likeness.POSSIBLE

    def _compare_near_days(self, old: BankRow, new: BankRow) -> Likeness | None:
        if abs(old.day - new.day) > DATE_SHIFT_MAX or self._contradict(old, new):
            return None
        if old.bank_id and new.bank_id:
            return Likeness.POSSIBLE if old.bank_id == new.bank_id else None
        # One format gives a transaction only one date.
        return None if _has_same_text(old, new) else Likeness.POSSIBLE

    def _compare_near_words(self, old: BankRow, new: BankRow) -> Likeness | None:
        """Compare rows that name no reference or member, so that only their words link them."""
        if not (likeness := self._compare_near_days(old, new)):
            return None
        fewer, more = sorted((split_words(old.text), split_words(new.text)), key=len)
        return likeness if fewer and fewer <= more else None

    def _contradict(self, old: BankRow, new: BankRow) -> bool:
        """Return whether two rows name different references, members, batches or accounts."""
        if old.iban and new.iban and old.iban != new.iban:
            return True
        # A payment that the bank books late may arrive together with its repetition.
        if len({old.end_to_end_id, new.end_to_end_id} & self.scanner.end_to_end_ids) > 1:
            return True
        return any(
            first and second and set(first).isdisjoint(second)
            for first, second in zip(self.scan(old), self.scan(new), strict=True)
        )

    def _index_parts(self, rows: Mapping[int, BankRow]) -> _Parts:
        parts: _Parts = defaultdict(dict)
        for key, row in rows.items():
            if len(references := self.scan(row).references) == 1:
                parts[references[0], row.net_cents][key] = row
        return parts

    def _find_parts(
        self, batch: Batch, total: BankRow, parts: _Parts
    ) -> Iterator[tuple[int, bool]]:
        """Remove the rows that may be a batch's single transactions from `parts`.

        Yield the key of each row, and whether it certainly belongs to the batch.
        """

        def rank(row: BankRow, item: BatchItem) -> tuple[bool, timedelta] | None:
            named, gap = self.scan(row).batches, abs(row.day - total.day)
            ids = batch.id, self.scanner.groups.locate(batch.id, item.reference)
            if named.isdisjoint(ids) and (named or gap > DATE_SHIFT_MAX):
                return None
            is_identified = row.end_to_end_id in self.scanner.end_to_end_ids
            # A restored office may not know the file of a repetition.
            has_own_id = is_identified or _REPETITION.fullmatch(row.end_to_end_id)
            if has_own_id and item.end_to_end_id not in {"", row.end_to_end_id}:
                return None
            if self.scanner.is_repeated(batch, item):  # The other has the same mandate and amount.
                return bool(named) or is_identified, -gap
            return bool(named) or row.mandate_id == item.route, -gap

        candidates = []
        for item in batch.items:
            rows = parts.get((item.reference, item.cents), {})
            if ranked := [(by, key) for key, row in rows.items() if (by := rank(row, item))]:
                candidates.append((*max(ranked), rows, item))
        is_complete = len(candidates) == len(batch.items)
        for (is_proven, gap), key, rows, item in candidates:
            # A lone row without the batch's id may be the member's own transfer.
            if is_proven or is_complete or not gap:
                del rows[key]
                is_likely = is_complete and (len(candidates) > 1 or not gap)
                yield key, is_proven or (is_likely and not self.scanner.is_repeated(batch, item))


_Parts = dict[tuple[str, int], dict[int, "BankRow"]]
"""Index of the rows that name a single payment reference: (reference, cents) -> key -> row."""


def _number_files(payments: Mapping[int, Payment]) -> dict[int, int]:
    """Tell the rows' files apart by FILE:LINE. Many banks give every download the same name."""
    places = (payment.row.place.rpartition(":") for payment in payments.values())
    lines = [(name, [*map(int, re.findall(r"\d+", line))]) for name, _, line in places]
    starts = (new[0] != old[0] or new[1] <= old[1] for old, new in pairwise(lines))
    return dict(zip(payments, accumulate(starts, initial=0), strict=False))


def _has_other_balance(old: BankRow, new: BankRow) -> bool:
    """Return whether two balances differ. That proves nothing, since a bank may reorder a day."""
    return len({old.balance_cents, new.balance_cents} - {None}) > 1


def _has_same_text(old: BankRow, new: BankRow) -> bool:
    """Return whether two texts are equal, apart from the bank's ids that they may contain."""
    return new.text in {old.text, old.text.replace(old.bank_id or "\0", new.bank_id)}


def _group_by_batch(rows: Mapping[int, BankRow]) -> dict[Hashable, dict[int, BankRow]]:
    """Return the rows that have a batch id, by their day and that id."""
    groups: dict[Hashable, dict[int, BankRow]] = defaultdict(dict)
    for key, row in rows.items():
        if row.batch_id:
            groups[row.day, row.batch_id][key] = row
    return groups


def _sum_groups(rows: Mapping[int, BankRow]) -> dict[Hashable, list[int]]:
    """Return the groups of rows that a bank may book as one, by their day and total."""
    groups: dict[Hashable, list[int]] = defaultdict(list)
    for key, row in rows.items():
        line = re.sub(r"\.\d+$", "", row.place)  # the parts of an entry are 7, 7.2, 7.3
        for link in {row.batch_id, row.bank_id, line, row.cents > 0} - {""}:
            groups[row.day, link].append(key)
    return {
        (rows[keys[0]].day, sum(rows[key].cents for key in keys)): keys
        for keys in groups.values()
        if len(keys) > 1
    }
