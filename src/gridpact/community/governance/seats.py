"""The seat of a folder's validator, and the proposals that wait for its vote."""

from pathlib import Path

from gridpact.community.governance.summaries import ProposalSummary, summarize_proposals
from gridpact.ledger.rules.seats import get_seats
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.membership.layout import LEDGER
from gridpact.node.signer.keyfile import public_key as read_public_key
from gridpact.operations.view import StoreView, read_ledger


def find_seat(view: StoreView, public_key: bytes) -> str | None:
    """Return the active validator that has this key, or None."""
    for name in get_seats(view.genesis, view).list_active():
        if (party := view.party(name)) is not None and party.public_key == public_key:
            return name
    return None


def find_own_seat(folder: Path, view: StoreView) -> str | None:
    """Return the active validator whose duty key a folder holds, or None."""
    path = folder / DUTY_KEY
    return find_seat(view, read_public_key(path)) if path.is_file() else None


def list_awaiting_vote(folder: Path) -> list[ProposalSummary]:
    """Return the proposals that need approvals, and on which a folder's validator has not voted."""
    with read_ledger(folder / LEDGER) as view:
        if not (summaries := [item for item in summarize_proposals(view) if item.state == "open"]):
            return []
        voter = find_own_seat(folder, view)
    return [item for item in summaries if voter in item.undecided]
