"""Export of a member's data in the frozen ledgers of a community that has moved."""

from typing import TYPE_CHECKING

from gridpact.community.office import LEDGER
from gridpact.ledger.rules.keys import party_key
from gridpact.node.privacy.export import export_participant
from gridpact.node.storage.predecessors import list_predecessors
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from gridpact.community.office import Office


def export_from_predecessors(office: Office, member: str) -> list[dict[str, object]]:
    """Return `ledger export` of each frozen ledger that knows a member, the latest first."""
    return [export_participant(ledger, member) for ledger in _find_ledgers(office, member)]


def _find_ledgers(office: Office, member: str) -> Iterator[Path]:
    for ledger in list_predecessors(office.folder / LEDGER, office.genesis):
        with read_ledger(ledger) as view:
            is_known = view.value(party_key(member)) is not None
        if is_known:
            yield ledger
