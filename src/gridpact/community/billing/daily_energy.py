"""A member's energy by day for a document's chart, and the notes on the quality of its readings."""

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.community.billing.bill_items import get_day
from gridpact.community.billing.documents import sum_days
from gridpact.community.billing.drafts import note_estimates
from gridpact.community.invoicing.types import Day
from gridpact.community.ledger_days import energy_of, member_day, settled_day
from gridpact.community.office import MARKET
from gridpact.community.readings.quality import note_marks
from gridpact.core.model import LineKind
from gridpact.core.text.translation import Translator
from gridpact.ledger.days.trading import TradedDay, traded_key

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date

    from gridpact.community.invoicing.types import Document
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.core.model import BillLine
    from gridpact.core.text.translation import Message

_MARKS = ("estimated", "substitute", "provisional")


def read_days(
    office: Office,
    person: Person,
    kind: LineKind,
    period_days: Sequence[date],
    lines: Sequence[BillLine] = (),
    cancelled: Sequence[Document] = (),
) -> tuple[list[Day], list[Message]]:
    """Return the energy of each day, and notes on the readings that were not measured.

    The ledger's state has no readings of days that have ended, so a replacement takes those days
    from the documents that it replaces. If these are outdated, no days are returned, because a
    chart or a share of only some days would misdescribe the period.

    Args:
        lines: the lines that the document bills.
        cancelled: its predecessors, the oldest first.
    """
    days, counts = _read_open_days(office, person, kind, period_days)
    # Older versions wrote replacements without the ended days, so all predecessors are read.
    stated = {day.day: day for document in cancelled for day in document.days}
    ended = [
        day
        for day in period_days
        if (settled := settled_day(office, day)) and settled.ended
        if day in stated or any(h.first_day <= day <= h.last_day for h in person.member.holdings)
    ]
    total = len(days) + len(ended)
    if not ended:
        return days, _note_counts(counts, total)
    billed_wh, corrected = sum_days(lines), {get_day(line) for line in lines if line.correction}
    if any(
        day not in stated or (day in corrected and stated[day].community_wh != billed_wh[day])
        for day in ended
    ):
        return [], _note_counts(counts, total)
    # A day that has changed since may be one of those that were marked.
    source = max(reversed(cancelled), key=lambda document: len(document.days))
    days = sorted([*days, *(stated[day] for day in ended)], key=lambda day: day.day)
    changed = len(set(days) - set(source.days))
    for mark in ("estimated", "substitute"):  # Provisional values of ended days stay uncorrected.
        counts[mark] = max(counts[mark], _find_stated_count(source, mark) - changed)
    return days, _note_counts(counts, total)


def _read_open_days(
    office: Office, person: Person, kind: LineKind, period_days: Sequence[date]
) -> tuple[list[Day], Counter[str]]:
    """Return the days that have not ended, and the number of them with each mark."""
    days, taken = [], kind == LineKind.PURCHASE
    counts: Counter[str] = Counter()
    for day in period_days:
        # A day without points has only amounts, such as for allowances bought after leaving.
        if (settled := member_day(office, person.id, day)) is None or not settled.points:
            continue
        shared = sum(point.allocated_wh if taken else point.sold_wh for point in settled.points)
        total = sum(point.taken_wh if taken else point.given_wh for point in settled.points)
        days.append(Day(day, shared, total - shared))
        readings = energy_of(office, person.id, day)
        billed = {point.point for point in settled.points}
        points = [
            point
            for point in (readings.points if readings else ())
            if point.point in billed and (point.taken_wh if taken else point.given_wh)
        ]
        # A market estimates the slots of a silent meter itself, until daily readings replace them.
        traded = (
            None if readings else office.value(traded_key(person.id, MARKET, str(day)), TradedDay)
        )
        counts["estimated"] += any(part.estimated for part in (traded.slots if traded else points))
        counts["substitute"] += any(point.substitute for point in points)
        counts["provisional"] += any(point.provisional for point in points)
    return days, counts


def _note_counts(counts: Counter[str], total: int) -> list[Message]:
    estimated, substitute, provisional = (counts[mark] for mark in _MARKS)
    notes = [note_estimates(estimated, total)] if estimated else []
    return [*notes, *note_marks(substitute, provisional, total)]


def _find_stated_count(document: Document, mark: str) -> int:
    """Return the number of days with a mark, which a document stores only in a sentence."""
    translator = Translator(document.language, document.community.country, document.currency)
    total = len(document.days)
    for count in range(1, total + 1):
        (note,) = _note_counts(Counter({mark: count}), total)
        if translator.render(note) in document.notes:
            return count
    return 0
