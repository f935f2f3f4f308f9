"""The validators that accepted the readings of a document's days, by the ledger's entries.

The office and the checkers count the same days: those of the bills' lines for the document.
"""

from dataclasses import replace
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.billing.bill_items import get_day, get_purpose
from gridpact.community.invoicing.readings_claim import ReadingsClaim
from gridpact.community.settings.billing_calendar import parse_first_day
from gridpact.ledger.days.overrides import OVERRIDE
from gridpact.ledger.kernel.key_parts import parse_namespace
from gridpact.ledger.kernel.proofs import read_proof
from gridpact.ledger.oversight.types import PROVENANCE, DayProvenance, Provenance, provenance_key
from gridpact.ledger.rules.terms import ReadingSource

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from gridpact.community.invoicing.types import Document
    from gridpact.community.office import Office
    from gridpact.core.model import BillLine

Days = dict[str, DayProvenance]
"""The provenance of days, by their ISO dates."""


def is_provenance_proof(proof: bytes) -> bool:
    """Return whether one of a bill's further proofs is of a provenance entry, and not of a bill."""
    state = read_proof(proof).state
    return state is not None and parse_namespace(state.key) == PROVENANCE


def _locate_entry(bill_name: str) -> str:
    """Return the key of a bill's provenance. The bills of all sellers share that of the period."""
    return provenance_key(bill_name.partition(".from-")[0])


def read_entries(office: Office, names: Iterable[str]) -> dict[str, Provenance]:
    """Return the provenance entries that the ledger has for bills of these names, by their keys."""
    keys = map(_locate_entry, names)
    return {key: entry for key in keys if (entry := office.value(key, Provenance)) is not None}


def rate_days(
    billed: Iterable[tuple[str, date]], entries: Mapping[str, Provenance], own_name: str
) -> Days:
    """Return the provenance of billed days. A day on several bills counts as on the weakest.

    Args:
        billed: a bill's name and a day, for each line.
        entries: the provenance entries by their keys.
        own_name: the document's own bill, all of whose recorded days count if nothing is billed.
    """
    recorded = {(key, item.day): item for key, entry in entries.items() for item in entry.days}
    wanted = {(_locate_entry(name), day.isoformat()) for name, day in billed}
    wanted = wanted or {pair for pair in recorded if pair[0] == _locate_entry(own_name)}
    return merge_days(
        recorded.get(pair) or DayProvenance(pair[1], [], []) for pair in sorted(wanted)
    )


def merge_days(items: Iterable[DayProvenance]) -> Days:
    """Return the weakest provenance of each day, and of equally weak ones the first."""
    days: Days = {}
    for item in sorted(items, key=lambda item: (is_confirmed(item), bool(item.releasers))):
        days.setdefault(item.day, item)
    return days


def is_confirmed(day: DayProvenance) -> bool:
    """Return whether the witness confirmed all members' readings of a day."""
    return bool(day.witnesses) and not day.releasers


def count_days(days: Days) -> ReadingsClaim:
    """Return the claim that the provenance of some days supports."""
    confirmed = list(filter(is_confirmed, days.values()))
    released = sum(bool(item.releasers) for item in days.values())
    witnesses = tuple(sorted({name for item in confirmed for name in item.witnesses}))
    return ReadingsClaim(len(confirmed), released, len(days) - len(confirmed) - released, witnesses)


def list_billed_days(
    document: Document, bills: Mapping[str, Sequence[BillLine]]
) -> list[tuple[str, date]]:
    """Return the bill's name and the day of each line that checkers compare with a document."""
    return [
        (name, day)
        for name, lines in bills.items()
        for day in (get_day(line) for line in lines if get_purpose(line) == document.purpose)
        if day <= document.last_day
        # The earlier days of an earlier bill are no corrections; they were on other documents.
        and max(day, parse_first_day(name) or date.min) >= document.first_day
    ]


def add_claim(office: Office, document: Document, days: Days) -> Document:
    """Return a draft that says who confirmed its readings, unless it has none."""
    if not (days or document.days):  # such as an organiser's invoice for its fee
        return document
    unconfirmed = (item.day for item in days.values() if not (item.witnesses or item.releasers))
    has_devices = any(
        not office.is_shared(date.fromisoformat(day))
        and office.terms.on(day).readings == ReadingSource.DEVICES
        and not _are_all_replaced(office, date.fromisoformat(day))
        for day in (unconfirmed if days else (str(item.day) for item in document.days))
    )
    return replace(document, readings=replace(count_days(days), has_devices=has_devices))


def _are_all_replaced(office: Office, day: date) -> bool:
    """Return whether imported readings replace the devices of all members on a billed day."""
    replaced = office.entries.summarize_day(OVERRIDE, day, frozenset)
    return bool(replaced) and replaced >= office.entries.summarize_day("member-day", day, frozenset)
