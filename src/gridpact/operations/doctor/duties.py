"""Checks that a standby node can run the market, and that none of its duties is overdue."""

from collections.abc import Iterator
from pathlib import Path

from gridpact.ledger.anchoring.communities import is_parent_chain
from gridpact.ledger.rules.seats import get_seats
from gridpact.node.membership.layout import LEDGER
from gridpact.operations.doctor.findings import Finding
from gridpact.operations.governance import STANDBY_OPTIONS, list_market_runners
from gridpact.operations.overdue import read_overdue_work
from gridpact.operations.view import read_ledger

_OVERDUE_SHOWN = 5


def check_duties(folder: Path, *, is_running: bool) -> Iterator[Finding]:
    """Report a missing standby, and the overdue work that a running node sees."""
    with read_ledger(folder / LEDGER) as view:
        runners, seats = list_market_runners(view), get_seats(view.genesis, view)
    if len(runners) > 1:
        yield Finding(
            "standby", "ok", f"The market operator's duties can be done by {', '.join(runners)}."
        )
    elif len(seats.active) > 1 and not is_parent_chain(view.genesis):
        message = "There is no standby: the market operator's duties stop if one node fails."
        remedy = f"Appoint one with `gridpact validator proposal new FOLDER {STANDBY_OPTIONS}`."
        yield Finding("standby", "warning", message, remedy)
    for item in read_overdue_work(folder)[:_OVERDUE_SHOWN] if is_running else ():
        remedy = f"Responsible: {item.responsible}; see `gridpact manual serving`."
        yield Finding("overdue", "warning", f"Overdue: {item.what}.", remedy)
