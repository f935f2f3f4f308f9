"""The options of a proposal on the witness or the VAT status, as people write them."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.community.billing.agreed_vat import build_vat_table
from gridpact.community.governance.policy_drafts import read_office_settings, require_policy
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.governance.oversight import find_oversight_obstacle
from gridpact.ledger.policy.oversight import OversightChanges, VatTable, get_vat
from gridpact.ledger.rules.interfaces import rules_version
from gridpact.ledger.rules.witness import OVERSIGHT_SINCE, get_witness
from gridpact.operations.overdue import read_market_time_s

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.operations.view import StoreView


@dataclass(frozen=True, slots=True, kw_only=True)
class OversightDraft:
    """The choices of a proposal on the witness and the community's VAT status."""

    witness: str = ""
    """The partner that is to confirm the readings."""
    removes_witness: bool = False
    vat_of: Path | None = None
    """The community's folder whose configured VAT statuses are proposed."""

    def build(self, view: StoreView) -> OversightChanges:
        """Return the changes; raise InputError if one is wrong or the ledger would reject it."""
        if (version := rules_version(rules_of(view.genesis), view)) < OVERSIGHT_SINCE:
            text = (
                f"a witness and an agreed VAT status need rules version {OVERSIGHT_SINCE}, and the "
                f"ledger has version {version}; first propose --rules {version + 1}"
            )
            raise InputError([Problem("proposal", text)])
        if self.vat_of:
            require_policy(view)
        if self.removes_witness and not get_witness(view):
            raise InputError([Problem("--no-witness", Message("No witness is named"))])
        if self.witness and self.witness == get_witness(view) and not self.removes_witness:
            message = Message("{name} is the witness already.", name=self.witness)
            raise InputError([Problem("--witness", message)])
        changes = OversightChanges(
            [self.witness] if self.witness else [],
            int(self.removes_witness),
            [_read_vat(view, self.vat_of)] if self.vat_of else [],
        )
        now_s = read_market_time_s(view)
        if obstacle := find_oversight_obstacle(view.genesis, view, changes, now_s):
            raise InputError([Problem("proposal", obstacle.text)])
        return changes


def _read_vat(view: StoreView, folder: Path) -> VatTable:
    table = build_vat_table(read_office_settings(folder, "--vat", "VAT status"))
    if table == get_vat(view):
        message = Message("The settings have the agreed VAT status. Change it there first.")
        raise InputError([Problem("--vat", message)])
    return table
