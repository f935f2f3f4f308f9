"""The warning for a consortium whose rules do not separate duties from money yet."""

import shlex
from pathlib import Path
from typing import NamedTuple

from gridpact.core.model import Role
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.rules.interfaces import rules_version
from gridpact.ledger.rules.seats import GOVERNANCE_SINCE, SEPARATION_SINCE, get_seats
from gridpact.operations.view import LedgerView


class Exposure(NamedTuple):
    """The validators whose duty keys can move money under rules 6."""

    validators: list[str]

    @property
    def risk(self) -> str:
        """The description of one key's powers."""
        return (
            f"Under rules version {GOVERNANCE_SINCE}, one key can book any amount, issue documents "
            "and report any reading. That is true of the office's key, and of the unencrypted duty "
            f"key of each of these validators: {', '.join(self.validators)}."
        )

    def describe_remedy(self, folder: Path) -> str:
        """Return the steps of the upgrade, for the validator in a folder."""
        command = (
            f"gridpact validator proposal new {shlex.quote(str(folder))} --rules {SEPARATION_SINCE}"
        )
        return f"Upgrade gridpact on every validator, run `{command}`, and have the others approve."

    def describe(self, folder: Path) -> str:
        """Return the risk with its remedy."""
        return f"{self.risk} {self.describe_remedy(folder)}"


def find_exposure(view: LedgerView) -> Exposure | None:
    """Return the exposed duty keys of a ledger with several validators under rules 6, or None."""
    seats = get_seats(view.genesis, view)
    if len(seats.active) < 2 or rules_version(rules_of(view.genesis), view) != GOVERNANCE_SINCE:
        return None
    names = [
        name
        for name in seats.list_connected()
        if (party := view.party(name)) is not None and party.roles & Role.OPERATOR
    ]
    return Exposure(names) if names else None
