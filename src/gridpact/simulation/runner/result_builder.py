"""Builds the result of a finished run from its ledger."""

from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from gridpact.consensus.engines import ENGINES
from gridpact.core.model import (
    Bill,
    BillLine,
    BillResult,
    CarbonLine,
    CarbonMix,
    CarbonResult,
    CarbonStatement,
    CarbonStatementResult,
    CarbonStore,
    CertificateResult,
    CreditNote,
    CreditResult,
    Gains,
    LineKind,
    Origin,
    Profiles,
    RunResult,
    Scenario,
    SlotCarbon,
    SlotResult,
)
from gridpact.core.model.certificates import DailyUse, Device
from gridpact.core.model.preferences import NO_PREFERENCE, Preference, SellerChoice
from gridpact.core.registry import MARKETS, Feature
from gridpact.energy.metering.import_warnings import (
    list_collapse_warnings,
    list_network_warnings,
    list_uncertified_warnings,
)
from gridpact.ledger.certificates.keys import use_key
from gridpact.ledger.kernel import Account, owner_of
from gridpact.ledger.rules.keys import slot_carbon_key
from gridpact.ledger.rules.preferences import green_members
from gridpact.ledger.settlement.bills import NO_BILL
from gridpact.ledger.settlement.carbon import with_certificates
from gridpact.simulation.runner.allowances import read_allowance_results
from gridpact.simulation.runner.baseline import (
    Baseline,
    describe_netting,
    pair_with_baseline,
)
from gridpact.simulation.runner.certificate_results import summarize_certificates
from gridpact.simulation.runner.estimates import Estimates
from gridpact.simulation.runner.genesis import billing_day
from gridpact.simulation.runner.grid_charges import compute_charges, count_bought_wh
from gridpact.simulation.runner.market_agents import PairedEnergy
from gridpact.simulation.runner.origins import Origins
from gridpact.simulation.runner.scores import apply_simulated_votes
from gridpact.simulation.runner.stored_results import RunLedger
from gridpact.simulation.runner.trader import DayTrader
from gridpact.simulation.scenario.series_tables import list_series_warnings
from gridpact.simulation.scenario.setting_effects import (
    list_idle_settings,
    list_ineffective_settings,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.quantize import IntArray
    from gridpact.simulation.runner.carbon import CarbonRun


@dataclass
class ResultBuilder:
    """Aggregates a finished run and its ledger into a `RunResult`."""

    scenario: Scenario
    profiles: Profiles
    slots: list[SlotResult]
    trader: DayTrader
    engine: str
    store: RunLedger
    validators: int | None = None
    premiums_nano: int = 0
    """Total premiums paid for certified energy in the lines read so far."""

    def result(self) -> RunResult:
        """Return the complete result, as used by reports and other tools."""
        income: dict[bool, int] = {True: 0, False: 0}
        trader, outcome = self.trader, self.trader.players.outcome()
        nothing_wh = np.zeros_like(self._net)
        paired = outcome.paired or PairedEnergy(nothing_wh, self._net, nothing_wh)
        baseline = pair_with_baseline(
            self.scenario, self.profiles, trader.prices, self._net, outcome.homes, paired
        )
        bills, unbilled = self._bills(income, baseline)
        notes = self._credits(income)
        paid_nano, received_nano = (int(amounts.sum()) for amounts in baseline.without_market)
        system, money_residual = self._accounts()
        carbon = self._carbon()
        # The ledger counts an untraced slot as zero, so an overloaded grid would owe the least.
        has_allowances = trader.allowances is not None and carbon is not None and carbon.is_complete
        cycles, statements = read_allowance_results(self.store) if has_allowances else ((), ())
        scores, consensus = trader.scores, None
        if (voters := trader.outbox.voters) is None:
            ineffective = list_ineffective_settings(self.scenario, self.engine, self.validators)
        else:
            ineffective = [*voters.list_warnings(), *list_ineffective_settings(self.scenario)]
            consensus = voters.build_result()
            scores = apply_simulated_votes(scores, consensus)
        if not ENGINES[self.engine].weighted:  # The ledger's weights never reached the engine.
            scores = [replace(day, weights={}) for day in scores]
        result = RunResult(
            scenario=self.scenario,
            engine=self.engine,
            slots=tuple(
                replace(slot, net_without_market_wh=net_wh)
                for slot, net_wh in zip(self.slots, baseline.net_without_market_wh, strict=True)
            ),
            bills=tuple(bills),
            credits=tuple(notes),
            own=outcome.own,
            grid=trader.lines.result() if trader.lines is not None else None,
            homes=outcome.homes,
            home_series=trader.home_series,
            forecast=outcome.forecast,
            carbon=carbon,
            gains=Gains(income[True], received_nano, -income[False], -paid_nano),
            energy_residual_wh=sum(
                abs(slot.metered_net_wh - (slot.state.grid_export_wh - slot.state.grid_import_wh))
                for slot in self.slots
            ),
            money_residual_nano=money_residual,
            system_nano=system,
            ledger=self.store.summary(),
            receipts=dict(sorted(trader.outbox.verdicts.items())),
            sizes=self.store.sizes(),
            timings_s=dict(outcome.timings_s),
            sources=trader.sources,
            remarks=(*ineffective, *outcome.remarks, *self.profiles.remarks, *self._list_skipped()),
            estimated=self._estimates.of_bills,
            certificates=self._certificates(),
            allowances=cycles,
            allowance_statements=statements,
            scores=tuple(scores),
            origins=self._origins_of_members(),
            changed_members=baseline.changed_members,
            unbilled=tuple(unbilled),
            homes_without_market=outcome.paired.homes_without_market if outcome.paired else (),
            charges=compute_charges(
                self.scenario, self.profiles, self._bought, self._net, paired.net_without_market_wh
            ),
            netting_nano=baseline.netting_nano,
            energy_changes=baseline.energy_changes,
            consensus=consensus,
        )
        netting = describe_netting(baseline.netting_nano, self.scenario.currency)
        remarks = (netting, *list_idle_settings(result), *result.remarks)
        return replace(result, remarks=tuple(filter(None, remarks)))

    def _certificates(self) -> CertificateResult | None:
        policy = self.scenario.certificates
        run = self.trader.certificates
        if policy is None or run is None:
            return None
        values = ((key, entry.value) for key, entry in self.store.entries())
        return summarize_certificates(values, policy, self.premiums_nano, run.paid_nano)

    def _origins_of_members(self) -> tuple[Origin, ...]:
        if self._origins is None:
            return ()
        values = {key: entry.value for key, entry in self.store.entries()}
        green = green_members(
            (owner_of(key), value) for key, value in values.items() if isinstance(value, Device)
        )
        stated = {member.participant_id: member.preference for member in self.scenario.members}
        if Feature.PREFERENCES in MARKETS[self.scenario.mechanism].lacks:
            # The report must not pair members by wishes that the market ignored.
            stated = {name: Preference(wish.area, 0, 0) for name, wish in stated.items()}
        return self._origins.result(
            {name: SellerChoice(wish, name in green) for name, wish in stated.items()}
        )

    def _list_skipped(self) -> list[str]:
        """Return warnings about the parts that the run had to skip."""
        collapsed = [
            slot.slot.start_s
            for slot in self.slots
            if slot.grid is not None and slot.grid.vm_min_pu is None
        ]
        remarks = list_series_warnings(self.scenario)
        remarks.extend(list_collapse_warnings(len(collapsed)))
        policy = self.scenario.certificates
        if policy is not None:
            remarks.extend(list_uncertified_warnings(self.scenario.members, policy.scheme))
        if self.trader.carbon is not None:
            remarks.extend(self.trader.carbon.untraced)
        if self.trader.carbon_checks is not None:
            remarks.extend(self.trader.carbon_checks.warnings)
        if self.trader.lines is not None:
            grid = self.trader.lines.result()
            remarks.extend(list_network_warnings(grid.reference, grid.unsupported, grid.unsupplied))
        return remarks

    def _accounts(self) -> tuple[dict[str, int], int]:
        """Return balances of system accounts, and the sum over all accounts."""
        system: dict[str, int] = {}
        total = 0
        for key, entry in self.store.entries():
            if isinstance(entry.value, Account):
                balance = entry.value.available_nano + entry.value.escrow_nano
                total += balance
                if key.startswith("system/"):
                    system[key.removeprefix("system/")] = balance
        return system, total

    def _bills(
        self, income: dict[bool, int], baseline: Baseline
    ) -> tuple[list[BillResult], list[BillResult]]:
        """Return the bills by day and participant with their baselines, and the unbilled days.

        Adds their lines to `income`, by whether the participant injected in the slot.
        """
        figures = {
            (name, billing_day(self.scenario, day)): values
            for name, days in zip(
                self._row, baseline.stack_figures().transpose(1, 2, 0), strict=True
            )
            for day, values in enumerate(days.tolist())
        }
        bills: list[BillResult] = []
        for key, entry in self.store.entries():
            if isinstance(entry.value, Bill):
                _, participant, day = key.split("/")
                lines = self._lines(key, participant, day, income)
                compared = figures.pop((participant, day))
                bills.append(BillResult(participant, day, entry.value, lines, *compared))
        # A member that never imports or exports has no bill, but counts in every table and mean.
        billed = {bill.participant_id for bill in bills}
        unbilled = [
            BillResult(name, day, NO_BILL, (), *values)
            for (name, day), values in figures.items()
            if any(values) or name not in billed
        ]
        return sorted(bills, key=lambda bill: (bill.day, bill.participant_id)), unbilled

    def _credits(self, income: dict[bool, int]) -> list[CreditResult]:
        """Return credit notes by day and participant; add their lines to `income` too."""
        notes: list[CreditResult] = []
        for key, entry in self.store.entries():
            if isinstance(entry.value, CreditNote):
                _, participant, day = key.split("/")
                lines = self._lines(key, participant, day, income)
                notes.append(CreditResult(participant, day, entry.value, lines))
        return sorted(notes, key=lambda note: (note.day, note.participant_id))

    def _carbon(self) -> CarbonResult | None:
        """Return the carbon results of slots, statements and storages, and their residual."""
        run = self.trader.carbon
        if run is None:
            return None
        if not run.on_ledger:
            return self._summarize_unrecorded_carbon(run)
        entries = dict(self.store.entries())
        market = self.scenario.market_id
        slot_entries = [
            entries.get(slot_carbon_key(market, each.slot.start_s)) for each in self.slots
        ]
        slots = [
            entry.value if entry is not None and isinstance(entry.value, SlotCarbon) else None
            for entry in slot_entries
        ]
        statements, held_ug = [], {}
        for key, entry in entries.items():
            if isinstance(entry.value, CarbonStatement):
                _, participant, day = key.split("/")
                count = entry.value.lines
                lines = self.store.lines(key, count, CarbonLine)
                statement, use = entry.value, entries.get(use_key(participant, day))
                if use is not None and isinstance(use.value, DailyUse):
                    statement = with_certificates(statement, use.value, run.policy.rules)
                statements.append(CarbonStatementResult(participant, day, statement, lines))
            elif isinstance(entry.value, CarbonStore):
                held_ug[owner_of(key)] = entry.value.held_ug
        statements.sort(key=lambda each: (each.day, each.participant_id))
        traced = [slot for slot in slots if slot is not None]
        totals = [each.statement for each in statements]
        stored_ug = sum(slot.charged_ug - slot.discharged_ug for slot in traced)
        residual_ug = (
            sum(abs(slot.residual_ug) for slot in traced)
            + abs(sum(slot.load_ug for slot in traced) - sum(item.load_ug for item in totals))
            + abs(stored_ug - sum(item.charged_ug - item.discharged_ug for item in totals))
            + abs(stored_ug - sum(held_ug.values()))
        )
        return CarbonResult(
            tuple(slots),
            tuple(statements),
            held_ug,
            residual_ug,
            tuple(run.untraced),
            CarbonMix(run.import_share, run.storage_share, run.mixed),
        )

    def _summarize_unrecorded_carbon(self, run: CarbonRun) -> CarbonResult:
        """Return the traced carbon of a market whose ledger does not record carbon."""
        names = (member.participant_id for member in self.scenario.members)
        held_ug = dict(zip(names, run.held_ug, strict=True))
        return CarbonResult(
            tuple(run.slots),
            (),
            held_ug,
            run.compute_residual_ug(),
            tuple(run.untraced),
            CarbonMix(run.import_share, run.storage_share, run.mixed),
        )

    def _lines(
        self, series: str, participant: str, day: str, income: dict[bool, int]
    ) -> Sequence[BillLine]:
        """Add a bill's or credit note's lines to the totals and return them as a lazy view."""
        lines = self.store.read(series, BillLine)
        row = self._row[participant]
        for line in lines:
            index = self._slot_indices[line.slot_start_s]
            income[self._sells(row, index, line.kind)] += line.amount_nano
            if self.scenario.grid_charges is not None:
                self._bought[row, index] += count_bought_wh(line)
            if line.kind == LineKind.PREMIUM:
                self.premiums_nano += max(0, line.amount_nano)
            self._estimates.add(participant, row, index, day, line)
            if self._origins is not None:
                self._origins.add(participant, line)
        return self.store.lines(series, len(lines), BillLine)

    def _sells(self, row: int, index: int, kind: LineKind) -> bool:
        """Return whether a bill line counts towards the sellers' income, not the buyers' cost."""
        if self.scenario.members[row].registers:
            return kind in {LineKind.SALE, LineKind.GRID_EXPORT}
        return bool(self._net[row, index] > 0)

    @property
    def _net(self) -> IntArray:
        """Net energy through each connection, shape (members, slots)."""
        return self.trader.net_wh

    @cached_property
    def _bought(self) -> IntArray:
        """Net purchases from members in the lines read so far; counted only for grid charges."""
        return np.zeros_like(self._net)

    @cached_property
    def _origins(self) -> Origins | None:
        """Origin tracker, which holds all members' lines; None unless a preference is set."""
        has_preferences = any(
            member.preference != NO_PREFERENCE for member in self.scenario.members
        )
        return Origins() if has_preferences else None

    @cached_property
    def _estimates(self) -> Estimates:
        return Estimates(self.profiles, self.slots)

    @cached_property
    def _slot_indices(self) -> dict[int, int]:
        """Index of each slot in the run, by its start time."""
        return {slot.slot.start_s: index for index, slot in enumerate(self.slots)}

    @cached_property
    def _row(self) -> dict[str, int]:
        """Row of each member."""
        return {m.participant_id: row for row, m in enumerate(self.scenario.members)}
