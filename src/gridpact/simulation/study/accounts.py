"""Running sums of the members' bills in a study."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import Settlement
from gridpact.simulation.reports.totals import Account
from gridpact.simulation.study.settlement import Bills

if TYPE_CHECKING:
    from gridpact.core.model import Scenario
    from gridpact.simulation.study.loop import SlotRecord


class AccountSums:
    """Adds up bills slot by slot, as `ResultBuilder` and `accounts_of` do after a run."""

    def __init__(self, scenario: Scenario) -> None:
        self._names = [member.participant_id for member in scenario.members]
        self._is_firm = scenario.settlement is Settlement.FIRM
        self._has_registers = np.array([member.registers for member in scenario.members])
        members = len(self._names)
        self._sums = np.zeros((len(Bills._fields), members), np.int64)
        self._baseline_nano, self._day_baseline_nano = np.zeros((2, members), np.int64)
        self._is_billed, self._is_billed_today = np.zeros((2, members), np.bool_)
        self._exporting_nano = np.zeros(members, np.int64)
        """Amounts of the slots in which a member's net energy was an export."""

    def add_slot(self, record: SlotRecord, bills: Bills) -> None:
        """Add the corrected bills of a slot."""
        actual, tariff = record.actual, record.cleared.state.tariff
        self._sums += bills
        self._day_baseline_nano += tariff.feed_in_micro_per_kwh * actual.export_wh
        self._day_baseline_nano -= tariff.retail_micro_per_kwh * actual.import_wh
        self._exporting_nano += bills.total_nano * (actual.export_wh > actual.import_wh)
        if not self._is_billed_today.all():
            self._note_billed(record)

    def end_day(self) -> None:
        """Add the day's tariff-only baseline to the totals of the members that have a bill."""
        self._baseline_nano += self._day_baseline_nano * self._is_billed_today
        self._is_billed |= self._is_billed_today
        self._day_baseline_nano.fill(0)
        self._is_billed_today.fill(False)

    def list_accounts(self) -> list[Account]:
        """Return the account of each member that has a bill, by id."""
        columns = np.vstack((self._sums, self._baseline_nano)).T.tolist()
        accounts = []
        for row in sorted(self._is_billed.nonzero()[0].tolist(), key=self._names.__getitem__):
            *sums, total_nano, baseline_nano = columns[row]
            accounts.append(Account(self._names[row], *sums, 0, total_nano, 0, baseline_nano))  # type: ignore[call-arg]
        return accounts

    def split_by_side(self) -> tuple[int, int]:
        """Return the buyers' cost and the sellers' income, as `Gains` defines them."""
        sums = Bills(*self._sums)
        by_kind_nano = sums.sales_nano + sums.grid_export_nano
        income_nano = int(np.where(self._has_registers, by_kind_nano, self._exporting_nano).sum())
        return income_nano - int(sums.total_nano.sum()), income_nano

    def _note_billed(self, record: SlotRecord) -> None:
        """Mark the members that get a bill line in a slot, even if its amount is zero."""
        is_billed, trades = self._is_billed_today, record.cleared.trades
        for _, import_wh, export_wh in (record.in_time, record.actual):
            is_billed |= import_wh != export_wh if self._is_firm else import_wh + export_wh > 0
        # A metered contract that no meter confirms has a line only for its curtailment.
        listed = slice(None) if self._is_firm else [cut.trade for cut in record.carried.cuts]
        is_billed[trades.offer[listed]] = is_billed[trades.bid[listed]] = True
