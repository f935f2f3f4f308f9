"""The effect that removing a validator has on the members' election."""

from typing import TYPE_CHECKING

from gridpact.core.text.translation import Message, join_messages
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.governance.validation import change_seats
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.scores.elections import holds_elections, keeps_voters

if TYPE_CHECKING:
    from gridpact.ledger.governance.types import Changes
    from gridpact.operations.view import LedgerView


def warn_of_lost_votes(view: LedgerView, changes: Changes) -> Message | None:
    """Return a warning if the changes remove a validator that members can vote for."""
    rules, seats = rules_of(view.genesis), get_seats(view.genesis, view)
    names = [name for name in changes.remove if name in seats.list_active()]
    if not (names and holds_elections(rules, view)):
        return None
    lost = Message(
        "Members' votes for {names} will stop counting, so these members should choose again.",
        names=", ".join(names),
    )
    if keeps_voters(rules, view, seats, change_seats(seats, changes)):
        return lost
    reset = Message(
        "All remaining validators will vote equally until the next count, so keep them running."
    )
    return join_messages(" ", lost, reset)
