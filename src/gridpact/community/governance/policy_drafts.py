"""The options of a proposal on the office's policy, as people write them."""

import re
from dataclasses import dataclass
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.billing.agreed_fees import build_fee_table, is_same_table
from gridpact.community.governance.allowance_terms import build_allowance_terms
from gridpact.community.governance.fee_checks import find_table_problem
from gridpact.community.members.keys import parse_public_key
from gridpact.community.office import SETTINGS
from gridpact.community.settings import Settings, read_settings
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.governance.policy_checks import find_policy_obstacle
from gridpact.ledger.policy.office import (
    Deputy,
    FeeTable,
    OfficePolicy,
    PolicyChanges,
    get_deputy,
    get_fees,
    list_office_validators,
)
from gridpact.ledger.rules.interfaces import rules_version
from gridpact.ledger.rules.seats import SEPARATION_SINCE, separates_duties

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from gridpact.operations.view import StoreView


@dataclass(frozen=True, slots=True, kw_only=True)
class PolicyDraft:
    """The choices of a proposal on fees, limit, deputy and allowances."""

    fees_of: Path | None = None
    """The community's folder whose configured fees are proposed."""
    limit: str | None = None
    """An amount in the community's currency."""
    deputy: tuple[str, str] | None = None
    """A validator's name and its deputy key in hexadecimal."""
    removes_deputy: bool = False
    allowances: Mapping[str, str] | None = None
    """Terms of carbon allowances that change, by the names in `allowance_terms.KEYS`."""

    def build(self, view: StoreView) -> PolicyChanges:
        """Return the changes; raise InputError if one is wrong or the ledger would reject it."""
        if self != PolicyDraft(allowances=self.allowances):  # One validator can choose allowances.
            require_policy(view)
        if self.removes_deputy and get_deputy(view.genesis, view) is None:
            raise InputError([Problem("--no-deputy", Message("No deputy is named"))])
        values = OfficePolicy(
            [_read_fees(view, self.fees_of)] if self.fees_of else [],
            [] if self.limit is None else [_parse_limit(self.limit)],
            [_parse_deputy(view, *self.deputy)] if self.deputy else [],
        )
        terms = [build_allowance_terms(view, self.allowances)] if self.allowances else []
        changes = PolicyChanges(values, int(self.removes_deputy), terms)
        if obstacle := find_policy_obstacle(view.genesis, view, changes):
            raise InputError([Problem("proposal", obstacle.text)])
        return changes


def require_policy(view: StoreView) -> None:
    """Raise InputError unless the validators decide on the office's policy."""
    rules = rules_of(view.genesis)
    if (version := rules_version(rules, view)) < SEPARATION_SINCE:
        text = (
            f"fees, approval threshold and deputy need rules version {SEPARATION_SINCE}, and the "
            f"ledger has version {version}; first propose --rules {version + 1}"
        )
        raise InputError([Problem("proposal", text)])
    if not separates_duties(rules, view):
        text = "with one validator, the office decides alone; change its settings instead"
        raise InputError([Problem("proposal", text)])


def read_office_settings(folder: Path, option: str, subject: str) -> Settings:
    """Return the settings from which an option proposes; raise InputError in a partner's folder."""
    if not (folder / SETTINGS).is_file():
        text = f"proposes the {subject} of {SETTINGS}, which only the office's folder has"
        raise InputError([Problem(option, f"{text}; ask the office")])
    return read_settings(folder / SETTINGS)


def _read_fees(view: StoreView, folder: Path) -> FeeTable:
    table = build_fee_table(read_office_settings(folder, "--fees", "fees"))
    if problem := find_table_problem(view, table):
        raise InputError([Problem("--fees", problem)])
    if (agreed := get_fees(view)) is not None and is_same_table(agreed, table):
        message = Message("The settings have the agreed fees. Change them there first.")
        raise InputError([Problem("--fees", message)])
    return table


def _parse_limit(text: str) -> int:
    # Three decimals are rejected, because 1.250 can also mean 1250.
    if not re.fullmatch(r"[0-9]{1,9}([.,][0-9]{1,2})?", text):
        message = Message("{text} is not an amount. Write it like 250 or 99.50.", text=repr(text))
        raise InputError([Problem("--limit", message)])
    return int(Decimal(text.replace(",", ".")).scaleb(2)) * NANO_PER_CENT


def _parse_deputy(view: StoreView, name: str, text: str) -> Deputy:
    if (key := parse_public_key(text)) is None:
        message = Message("Enter the 64 hexadecimal digits of the deputy's public key.")
        raise InputError([Problem("--deputy", message)])
    if [name] == list_office_validators(view.genesis, view)[-1:]:
        message = Message("{name} runs the office. Choose another validator.", name=name)
        raise InputError([Problem("--deputy", message)])
    return Deputy(name, key)
