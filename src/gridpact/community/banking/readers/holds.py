"""Pending rows of a table and the completed rows that release them.

PayPal keeps a hold as pending for ever, but lists its release as completed. On its own, the
release would be money that the community has never received.
"""

from collections.abc import Sequence

from gridpact.community.banking.readers import vocabulary
from gridpact.community.banking.readers.cells import Row
from gridpact.community.banking.readers.layout import Layout
from gridpact.community.banking.readers.vocabulary import normalize_word


def pair_releases(layout: Layout, pending: Sequence[Row], completed: Sequence[Row]) -> list[Row]:
    """Return the pending rows that completed ones release, each followed by its release.

    Opposite amounts alone prove nothing. The release must also name the pending row's id, or the
    bank must call the rows a hold and a release.
    """
    own_id, related_id = map(layout.find, (vocabulary.TRANSACTION_ID, vocabulary.RELATED_ID))
    kind_columns = [*layout.other_columns, *layout.columns("text")]

    def is_linked(hold: Row, release: Row) -> bool:
        return hold.cell(own_id) == release.cell(related_id) != ""

    def has_kind(row: Row, kinds: set[str]) -> bool:
        return any(normalize_word(row.cell(column)) in kinds for column in kind_columns)

    def is_named(hold: Row, release: Row) -> bool:
        return has_kind(hold, vocabulary.HOLDS) and has_kind(release, vocabulary.RELEASES)

    by_amount: dict[int, list[Row]] = {}
    for row in completed if pending else ():
        if cents := layout.read_written_cents(row):
            by_amount.setdefault(cents, []).append(row)
    pairs: dict[Row, Row] = {}
    for belong_together in (is_linked, is_named):
        for hold in (row for row in pending if row not in pairs):
            candidates = by_amount.get(-layout.read_written_cents(hold), [])
            if release := next((row for row in candidates if belong_together(hold, row)), None):
                candidates.remove(release)
                pairs[hold] = release
    return [row for pair in pairs.items() for row in pair]
