"""Daily settlement of contracts and readings from tables, by the same rules as the ledger."""

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime
from typing import TYPE_CHECKING

import msgspec

from gridpact.core.model import BillLine, Contract, LineKind, Quality, Reading, Side, SlotTariff
from gridpact.core.units import split_by_largest_remainder
from gridpact.ledger.rules.interfaces import SIMULATION_RULES
from gridpact.ledger.scores.scoring import NEW_MEMBER, aggregate_deals, evaluate_round
from gridpact.ledger.settlement import Registers, contract_lines, scores, trade_id
from gridpact.ledger.settlement.score_parts import ScoreParts
from gridpact.ledger.settlement.scores import PAPER_RULES, ScoreRules, after_round
from gridpact.ledger.settlement.sharing import grid_lines
from gridpact.markets.bilateral.clearing import build_contract
from gridpact.markets.bilateral.defaults import find_defaults
from gridpact.markets.bilateral.delivery import Delivery, deliver
from gridpact.markets.bilateral.io.contracts import FileContract
from gridpact.markets.bilateral.pairs import cap_for_scores
from gridpact.markets.bilateral.penalties import SlotDefault, penalties
from gridpact.markets.bilateral.rules import BilateralRules
from gridpact.markets.sharing.io.allocations import EXPORT, IMPORT

if TYPE_CHECKING:
    from gridpact.markets.bilateral.io.inputs import Inputs
    from gridpact.markets.bilateral.io.options import FileOptions

MARKET = "file"
"""Placeholder for the market id in references."""


@dataclass(slots=True)
class FileSettlement:
    """Settlement result of a contract file."""

    contracts: list[FileContract] = field(default_factory=list)
    """Contracts, sorted by start and then in file order."""
    deliveries: list[Delivery] = field(default_factory=list)
    """The delivery of each of them."""
    lines: dict[str, list[BillLine]] = field(default_factory=lambda: defaultdict(list))
    """Bill lines by member."""
    scores: dict[str, ScoreParts] = field(default_factory=dict)
    """Scores by member after the last day."""
    charges_nano: Counter[tuple[str, str, LineKind]] = field(default_factory=Counter)
    """Damages and fines by trade id, member and kind; + is received by the member."""
    daily_scores: dict[date, dict[str, ScoreParts]] = field(default_factory=dict)
    """Scores by member at the end of each day."""

    def sum_nano(self, member: str, *kinds: LineKind) -> int:
        """Sum a member's lines of the given kinds, or of all kinds; + is received."""
        return sum(
            line.amount_nano for line in self.lines[member] if not kinds or line.kind in kinds
        )


def settle(inputs: Inputs, options: FileOptions) -> FileSettlement:
    """Settle every metered interval, and charge penalties at the end of each local day.

    All members start without credit.
    """
    metered = inputs.metered
    by_start: dict[int, list[FileContract]] = defaultdict(list)
    for contract in inputs.table.contracts:
        by_start[contract.start_s].append(contract)
    starts_s = metered.starts_s.tolist()
    days: dict[date, list[int]] = defaultdict(list)
    for row, start_s in enumerate(starts_s):
        days[datetime.fromtimestamp(start_s, inputs.zone).date()].append(row)
    columns = {name: column for column, name in enumerate(metered.meters)}
    exports_wh = metered.amounts[EXPORT]
    imports_wh = metered.amounts[IMPORT]
    result = FileSettlement(scores=dict.fromkeys(metered.meters, NEW_MEMBER))
    for number, (day, rows) in enumerate(days.items(), start=1):
        tariff = msgspec.structs.replace(options.tariff, billing_day=day.isoformat())
        round_ = Round(result, tariff, options.rules, options.scoring, options.version)
        for row in rows:
            if signed := by_start.get(starts_s[row]):
                parties = {name for deal in signed for name in (deal.seller, deal.buyer)}
                given_wh = exports_wh[row].tolist()
                taken_wh = imports_wh[row].tolist()
                registers = {
                    name: Registers(given_wh[columns[name]], taken_wh[columns[name]])
                    for name in parties
                }
                round_.slot(starts_s[row], signed, registers)
        totals = map(
            Registers,
            *(wh[rows].sum(axis=0).tolist() for wh in (exports_wh, imports_wh)),
            strict=True,
        )
        round_.end(number, starts_s[rows[0]], dict(zip(metered.meters, totals, strict=True)))
        result.daily_scores[day] = result.scores
    return result


class Round:
    """Settlement round of one billing day, which adds its lines and scores to `result`."""

    def __init__(
        self,
        result: FileSettlement,
        tariff: SlotTariff,
        rules: BilateralRules,
        scoring: ScoreRules = PAPER_RULES,
        version: int = SIMULATION_RULES,
    ) -> None:
        self._result, self._tariff, self._rules = result, tariff, rules
        self._scoring = scoring
        self._version = version
        self._lines: dict[str, list[BillLine]] = defaultdict(list)
        self._deliveries: list[scores.Delivery] = []
        self._defaults: dict[str, list[SlotDefault]] = defaultdict(list)
        self._pairs_wh: dict[frozenset[str], int] = defaultdict(int)

    def slot(
        self, start_s: int, signed: Sequence[FileContract], metered: Mapping[str, Registers]
    ) -> None:
        """Settle one interval's contracts from the meter registers of their parties."""
        contracts: dict[str, list[Contract]] = defaultdict(list)
        fee = self._tariff.network_fee_micro_per_kwh
        for trade, contract in enumerate(signed):
            price = contract.price_micro_per_kwh
            sides = (
                (contract.seller, Side.OFFER, contract.buyer),
                (contract.buyer, Side.BID, contract.seller),
            )
            for owner, side, other in sides:
                copy = build_contract(trade, side, other, contract.energy_wh, price, fee)
                if contract.curtailed_wh:
                    copy = msgspec.structs.replace(
                        copy, curtailed_wh=contract.curtailed_wh, bound_by="the grid"
                    )
                contracts[owner].append(copy)
            self._pairs_wh[frozenset((contract.seller, contract.buyer))] += contract.energy_wh
        deliveries = deliver(self._rules.split, contracts, metered)
        self._result.contracts += signed
        self._result.deliveries += deliveries
        counted_wh = [delivery.counted_wh for delivery in deliveries]
        for owner, copies in contracts.items():
            lines = self._lines[owner]
            for copy in copies:
                lines += contract_lines(MARKET, start_s, copy, counted_wh[copy.trade], self._tariff)
        by_owner = find_defaults(deliveries, self._tariff, self._rules.penalties, self._version)
        for owner, defaults in by_owner.items():
            self._defaults[owner] += [SlotDefault(start_s, default) for default in defaults]
        self._deliveries += [delivery.for_scores() for delivery in deliveries]

    def end(self, number: int, start_s: int, totals: Mapping[str, Registers]) -> None:
        """Bill the grid's energy, update the scores and charge penalties.

        Args:
            number: counts rounds from 1.
            start_s: start of the round.
            totals: each member's registers over the round. The tariff is constant and amounts
                are exact, so one grid line equals the sum of those of all intervals.
        """
        for owner, total in totals.items():
            lines = self._lines[owner]
            reading = Reading(owner, owner, 1, Quality.MEASURED, total.need_wh, total.surplus_wh)
            self._result.lines[owner] += lines + grid_lines(start_s, [reading], lines, self._tariff)
        cap_wh = self._rules.scored_pair_wh
        dealt = aggregate_deals(
            cap_for_scores(
                delivery, self._pairs_wh[frozenset((delivery.seller, delivery.buyer))], cap_wh
            )
            for delivery in self._deliveries
        )
        ended = evaluate_round(self._tariff, self._result.scores, dealt, self._scoring)
        by_owner = penalties(self._rules.penalties, MARKET, self._defaults, ended, self._version)
        for owner, lines in by_owner.items():
            self._result.lines[owner] += lines
            self._charge(owner, lines)
        self._result.scores = after_round(
            ended.after, round_number=number, leader="", acknowledged=()
        )

    def _charge(self, owner: str, lines: Sequence[BillLine]) -> None:
        """Attribute a member's penalties to contracts; the daily fine is split pro rata by loss."""
        fine_nano = 0
        for line in lines:
            if line.kind is LineKind.DAMAGES or (line.kind is LineKind.FINE and line.energy_wh):
                self._result.charges_nano[line.reference, owner, line.kind] += line.amount_nano
            elif line.kind is LineKind.FINE:
                fine_nano -= line.amount_nano
        records = self._defaults.get(owner, ())
        parts = split_by_largest_remainder(
            fine_nano, [record.default.loss_nano for record in records]
        )
        for record, part_nano in zip(records, parts, strict=True):
            trade = trade_id(MARKET, record.start_s, record.default.trade)
            self._result.charges_nano[trade, owner, LineKind.FINE] -= part_nano
