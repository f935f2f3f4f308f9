"""Running sums of the members' bills in a study."""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.simulation.reports.totals import Account
from gridpact.simulation.study.settlement import Bills

if TYPE_CHECKING:
    from gridpact.core.model import Scenario
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.runner.baseline import Baseline
    from gridpact.simulation.study.loop import SlotRecord


class AccountSums:
    """Adds up bills slot by slot, as `ResultBuilder` and `accounts_of` do after a run."""

    def __init__(self, scenario: Scenario) -> None:
        self._names = [member.participant_id for member in scenario.members]
        self._has_registers = np.array([member.registers for member in scenario.members])
        members = len(self._names)
        self._sums = np.zeros((len(Bills._fields), members), np.int64)
        self._exporting_nano = np.zeros(members, np.int64)
        """Amounts of the slots in which a member's net energy was an export."""
        self._has_charges = scenario.grid_charges is not None
        self.bought_wh: list[IntArray] = []
        """Each slot's net purchases from members, which are kept only for grid charges."""

    def add_slot(self, record: SlotRecord, bills: Bills) -> None:
        """Add the corrected bills of a slot."""
        actual = record.actual
        self._sums += np.concatenate(bills).reshape(self._sums.shape)  # faster than stacking
        if self._has_charges:
            self.bought_wh.append(bills.bought_wh - bills.sold_wh)
        self._exporting_nano += bills.total_nano * (actual.export_wh > actual.import_wh)

    def list_accounts(self, baseline: Baseline) -> list[Account]:
        """Return the account of each member, by id."""
        figures = baseline.stack_figures()
        columns, compared = self._sums.T.tolist(), figures.sum(axis=2).T.tolist()
        accounts = []
        for row in sorted(range(len(self._names)), key=self._names.__getitem__):
            *sums, total_nano = columns[row]
            accounts.append(Account(self._names[row], *sums, 0, total_nano, 0, *compared[row]))  # type: ignore[call-arg]
        return accounts

    def split_by_side(self) -> tuple[int, int]:
        """Return the buyers' cost and the sellers' income, as `Gains` defines them."""
        sums = Bills(*self._sums)
        by_kind_nano = sums.sales_nano + sums.grid_export_nano
        income_nano = int(np.where(self._has_registers, by_kind_nano, self._exporting_nano).sum())
        return income_nano - int(sums.total_nano.sum()), income_nano
