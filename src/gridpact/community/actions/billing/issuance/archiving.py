"""Archiving of the closed periods whose days have all ended."""

from collections.abc import Collection, Iterator
from itertools import batched
from typing import TYPE_CHECKING

from gridpact.community.office import MARKET, Task
from gridpact.community.readings.staleness import simulate
from gridpact.core.model import Verdict
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.archive.handlers import check_day, check_period
from gridpact.ledger.archive.types import ArchiveDay, ArchivePeriod
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey

PIECES_PER_BLOCK = 32
"""Archive transactions per block, enough for a month. Gates can close between the blocks."""


def archive_periods(office: Office, key: SigningKey, periods: Collection[str]) -> None:
    """Move closed periods and their ended days out of the live state."""
    tasks = list(_plan(office, periods))
    for batch in batched(tasks, PIECES_PER_BLOCK):
        office.write(batch, key)


def _plan(office: Office, periods: Collection[str]) -> Iterator[Task]:
    days_of = office.settings.days_of
    if not periods:
        return
    rules, draft = rules_of(office.genesis), simulate(office, ())[0].draft(0)
    for period in sorted(periods, key=days_of):
        verdict = check_period(draft, period)
        if verdict == Verdict.ACCEPTED:
            body = ArchivePeriod(MARKET, period, 0)
            yield Task(Kind.ARCHIVE_PERIOD, body, None, f"archive of {period}")
        elif verdict != Verdict.ALREADY_ARCHIVED:
            continue
        # Days with certificates follow their period only when these have expired.
        for day in map(str, days_between(*days_of(period))):
            if check_day(rules, draft, MARKET, day) == Verdict.ACCEPTED:
                what = f"archive of {day}"
                yield Task(Kind.ARCHIVE_DAY, ArchiveDay(MARKET, day, period, 0), None, what)
