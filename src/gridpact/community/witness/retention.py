"""The deletion of the witness's values, for days that have ended and for erased members."""

from typing import TYPE_CHECKING

import msgspec

from gridpact.community.member_types import key_of
from gridpact.community.office import MARKET
from gridpact.community.readings.formats import erase_points, load_formats
from gridpact.community.witness.points import PointMatcher
from gridpact.community.witness.statements import read_imported_day
from gridpact.core.files import write_atomically
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.days.types import midnight_s
from gridpact.node.membership.layout import WITNESS
from gridpact.node.privacy.eraser import ERASED, read_erased

if TYPE_CHECKING:
    from collections.abc import Collection
    from pathlib import Path

    from gridpact.community.witness.points import Labels
    from gridpact.community.witness.store import WitnessStore
    from gridpact.operations.view import LedgerView


def delete_ended_days(store: WitnessStore, view: LedgerView) -> None:
    """Delete the days that can no longer be corrected."""
    days = list(store.read_revisions())
    if ended := {day for day in days if has_day_ended(view, MARKET, day)}:
        # A day from before the first bill never ends, so it goes with the next one that does.
        earlier = [day for day in days if day < max(ended) and day not in ended]
        unused = [day for day in earlier if not read_imported_day(view, day)]
        first_open = min(set(earlier).difference(unused), default=max(ended))
        with store.transaction():
            store.delete_days([*ended, *unused], midnight_s(first_open))


def erase_members(
    folder: Path, store: WitnessStore, present: PointMatcher, members: Collection[str]
) -> None:
    """Delete some members' series and columns, and list the members for the confirmation.

    Args:
        present: finds the remaining members' metering points, which may have been handed over.
    """
    known = store.read_points()
    gone = PointMatcher(present.secret, set().union(*(known.get(name, ()) for name in members)))
    # If the witness cannot tell which series are theirs, any stranger's series may be.
    is_certain = present.secret is not None and all(name in known for name in members)

    def is_erased(labels: Labels) -> bool:
        return not present.match(labels) and (not is_certain or bool(gone.match(labels)))

    texts = {
        text
        for profile in load_formats(folder / WITNESS).values()
        for text in (
            *(profile.sender, *profile.recognise.columns, *profile.recognise.above),
            *(name for rule in profile.columns for name in (rule.name, rule.meter)),
        )
        if text
    }
    erase_points(folder / WITNESS, {key_of(text) for text in texts if is_erased((text,))})
    series = [number for number, labels in store.read_series().items() if is_erased(labels)]
    store.erase(members, series)
    erased = sorted(read_erased(folder / WITNESS).union(members))
    write_atomically(folder / WITNESS / ERASED, msgspec.json.encode(erased))
