"""Recognition of references, members' IBANs and SEPA batch ids in the text of a bank row."""

import re
from collections import defaultdict
from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING, NamedTuple

from anyascii import anyascii

from gridpact.community.banking.batch_groups import BatchGroups
from gridpact.community.banking.early_debits import is_early_total

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from gridpact.community.banking.items import BankRow, Batch, BatchItem, OpenItem

REFERENCE_LENGTH_MIN = 4
"""Minimum length of a reference that is searched for; a short one such as 17 is in many texts."""
BATCH_DELAY_MAX = timedelta(days=5)
"""Longest delay between a batch's date and its booking, as over Easter and Christmas."""
_GAP_MAX = 3
"""Maximum number of separators between two characters of a reference."""
_YEAR, _MONTH, _DAY = r"(?:19|20)\d\d", r"(?:0[1-9]|1[0-2])", r"(?:0[1-9]|[12]\d|3[01])"
_LOOKALIKE = re.compile(
    rf"(?<!\d)(?:{_YEAR}([-./]?){_MONTH}\1{_DAY}|\d\d?([-./])\d\d?\2{_YEAR})(?!\d)"
    r"|(?<=\bRF\d\d)\W{1,3}\d"
)
"""Pattern of dates and creditor references, whose digits could be mistaken for a reference."""
_OWN_BATCH_ID = re.compile(r"\b(?:DD|CT)-(?=\d*[A-F])[0-9A-F]{20}\b")
"""Pattern of the ids that the office gives its batches. A restored backup does not know all."""


class Mentions(NamedTuple):
    """The known references, members and batches that a bank row names."""

    references: tuple[str, ...]
    members: frozenset[str]
    """Ids of the members with the row's IBAN; members may share an account."""
    batches: frozenset[str]
    """Ids of batches, which may be unknown if they are newer than a restored backup."""


class _Lexicon:
    """A dictionary of compacted strings that searches a text in time independent of its size."""

    def __init__(self, pairs: Iterable[tuple[str, str]]) -> None:
        self.meanings: dict[str, set[str]] = defaultdict(set)
        for text, meaning in pairs:
            if key := compact(text):
                self.meanings[key].add(meaning)
        self._lengths = {len(key) for key in self.meanings}

    def find(self, text: str) -> Iterator[tuple[int, int, set[str]]]:
        for length in self._lengths:
            for start in range(len(text) - length + 1):
                if meanings := self.meanings.get(text[start : start + length]):
                    yield start, start + length, meanings

    def find_meanings(self, text: str) -> frozenset[str]:
        return frozenset(meaning for *_, meanings in self.find(text) for meaning in meanings)


class Scanner:
    """An index of everything that a community's bank rows can name."""

    def __init__(
        self,
        items: Mapping[str, OpenItem],
        batches: Sequence[Batch],
        ibans: Iterable[tuple[str, str]],
        own_iban: str,
        aliases: Mapping[str, str] | None = None,
    ) -> None:
        """Build the index; `ibans` are pairs of an IBAN and a member's id.

        `aliases` has a second form of some references, by reference.
        """
        aliases = aliases or {}
        names = [
            (name.upper(), reference)
            for reference, item in items.items()
            for name in (reference, aliases.get(reference, ""), *item.documents)
            if len(compact(name)) >= REFERENCE_LENGTH_MIN
        ]
        self.batches = {batch.id: batch for batch in batches}
        self.groups = BatchGroups(batches)
        self.sums = [*batches, *self.groups.join()]
        """The batches and the groups of them that a bank may book as one row."""
        self._files = {item.end_to_end_id: batch.file for batch in batches for item in batch.items}
        self.end_to_end_ids = self._files.keys() - {""}
        self._spellings = {name for name, _ in names}
        self._references = _Lexicon(names)
        self._ibans = _Lexicon(ibans)
        self._own_iban = compact(own_iban)
        self._batch_ids = _Lexicon((batch.id, batch.id) for batch in batches)
        self._batches_by_total: dict[int, list[Batch]] = defaultdict(list)
        self._unexecuted: dict[tuple[str, int], set[str]] = defaultdict(set)
        """The ids of the batches in which a payment is withdrawn or marked as not executed."""
        for batch in batches:
            for item in batch.items:
                if item.reference in batch.unexecuted:
                    self._unexecuted[item.reference, item.cents].add(batch.id)
        for batch in self.sums:
            self._batches_by_total[batch.cents].append(batch)
            rest = tuple(item for item in batch.items if item.reference not in batch.unexecuted)
            if batch.unexecuted and rest:
                executed = replace(batch, items=rest)
                self._batches_by_total[executed.cents].append(executed)
        self._cache: dict[tuple[str, str], Mentions] = {}

    def scan(self, row: BankRow) -> Mentions:
        """Return the references, members and batches that a row names."""
        fields = row.text, row.remittance, row.end_to_end_id, row.batch_id
        text = " \N{MIDDLE DOT}\N{MIDDLE DOT} ".join(fields).upper()  # wider than _GAP_MAX
        if (text, row.iban) not in self._cache:
            # Many tables repeat the community's own IBAN in every row.
            accounts = compact(row.iban or text).replace(self._own_iban or "-", "-")
            self._cache[text, row.iban] = Mentions(
                self._find_references(text),
                self._ibans.find_meanings(accounts),
                self._batch_ids.find_meanings(compact(text))
                or frozenset(_OWN_BATCH_ID.findall(text)),
            )
        return self._cache[text, row.iban]

    def is_anonymous(self, row: BankRow) -> bool:
        """Return whether a row names neither a reference nor a member."""
        mentions = self.scan(row)
        return not (mentions.references or mentions.members)

    def has_one_account(self, members: frozenset[str]) -> bool:
        """Return whether members share an IBAN; a row's text may also name several accounts."""
        return any(members <= holders for holders in self._ibans.meanings.values())

    def list_batches(self, total_cents: int) -> Sequence[Batch]:
        """Return the batches and groups with a total, with or without their unexecuted items."""
        return self._batches_by_total.get(total_cents, ())

    def find_batches(self, row: BankRow) -> list[Batch]:
        """Return the batches that a row can be the total of: by id, or else by amount and date.

        A withdrawn batch is found only by its id.
        """
        batches = self.list_batches(row.net_cents)
        if not self.is_anonymous(row):  # A late single payment may have the amount of the rest.
            batches = [batch for batch in batches if batch is self.batches[batch.id]]
        if named := self.scan(row).batches:
            return [batch for batch in batches if batch.id in named]
        if row.reason or row.iban not in {"", self._own_iban} or not self.is_anonymous(row):
            return []
        return [
            batch
            for batch in batches
            if not batch.is_withdrawn
            and (batch.day <= row.day <= batch.day + BATCH_DELAY_MAX or is_early_total(row, batch))
        ]

    def is_from_other_file(self, row: BankRow, total: BankRow) -> bool:
        """Return whether a row's ids show that it is not in the SEPA file that a total names."""
        files = self._list_files(row)
        if not files and row.end_to_end_id in self.end_to_end_ids:
            files = {self._files[row.end_to_end_id]}
        named = self._list_files(total)
        return bool(files and named) and files.isdisjoint(named)

    def _list_files(self, row: BankRow) -> set[str]:
        return {self.batches[name].file for name in self.scan(row).batches if name in self.batches}

    def is_repeated(self, batch: Batch, item: BatchItem) -> bool:
        """Return whether a payment was withdrawn, or repeats one that was withdrawn or marked."""
        own_id = self.groups.locate(batch.id, item.reference)
        others = self._unexecuted.get((item.reference, item.cents), set()) - {own_id}
        return batch.is_withdrawn or bool(others)

    def has_rival(self, row: BankRow, batch: Batch) -> bool:
        """Return whether a batch's total may also be money that was withdrawn or marked before."""
        references = {item.reference for item in batch.items}
        ids = self.groups.list_ids(batch)
        return any(
            other.id not in ids
            and other.day <= row.day
            and sum(i.cents for i in other.items if i.reference in other.unexecuted)
            == row.net_cents
            and not references.isdisjoint(other.unexecuted)
            for other in self.sums
            if other.unexecuted
        )

    def _find_references(self, text: str) -> tuple[str, ...]:
        offsets = [match.start() for match in re.finditer(r"[^\W_]", text)]
        lookalikes = [range(*match.span()) for match in _LOOKALIKE.finditer(text)]
        spans = []
        for first, after, references in self._references.find(compact(text)):
            start, end = offsets[first], offsets[after - 1] + 1
            if (
                len(references) == 1  # 1-12 and 11-2 cannot be told apart
                and _is_delimited(text, start, end)
                and not re.search(rf"[\W_]{{{_GAP_MAX + 1}}}", text[start:end])
                and (
                    not any(start in span for span in lookalikes)
                    or text[start:end] in self._spellings
                )
            ):
                spans.append((start, end, min(references)))
        # Of two overlapping references the longer one is meant: GR-7 is not R-7.
        kept: list[tuple[int, int, str]] = []
        for start, end, reference in sorted(spans, key=lambda span: (span[0] - span[1], span[0])):
            if all(end <= other[0] or other[1] <= start for other in kept):
                kept.append((start, end, reference))
        return tuple(dict.fromkeys(reference for _, _, reference in sorted(kept)))


def _is_delimited(text: str, start: int, end: int) -> bool:
    """Return whether a span is not part of a longer number or word: 2026-1 is not in 2026-12."""
    edges = (text[start], text[start - 1 : start]), (text[end - 1], text[end : end + 1])
    return not any(
        outside.isdecimal() if inside.isdecimal() else "A" <= outside <= "Z"
        for inside, outside in edges
    )


def compact(text: str) -> str:
    """Reduce a text to its letters and digits, in capitals."""
    return re.sub(r"[\W_]", "", text.upper())


def split_words(text: str) -> set[str]:
    """Return the words and numbers of a text that have at least three characters."""
    return set(re.findall(r"\w{3,}", text.casefold()))


def split_names(text: str) -> set[str]:
    """Return the words of a text in a spelling in which Müller, MUELLER and Muller are equal."""
    return {re.sub("(?<=[aou])e", "", word) for word in split_words(anyascii(text))}
