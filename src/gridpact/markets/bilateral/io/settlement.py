"""Daily settlement of contracts and readings from files, by the same rules as the ledger."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime, tzinfo
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.model import BillLine, Contract, LineKind, Quality, Reading, Side, SlotTariff
from gridpact.core.units import split_by_largest_remainder
from gridpact.ledger.scores.scoring import NEW_MEMBER, aggregate_deals, evaluate_round
from gridpact.ledger.settlement import Registers, contract_lines, scores, trade_id
from gridpact.ledger.settlement.score_parts import ScoreParts
from gridpact.ledger.settlement.scores import PAPER_RULES, after_round
from gridpact.ledger.settlement.sharing import grid_lines
from gridpact.markets.bilateral.clearing import build_contract
from gridpact.markets.bilateral.defaults import find_defaults
from gridpact.markets.bilateral.delivery import Delivery, deliver
from gridpact.markets.bilateral.io.contracts import FileContract, read_contracts
from gridpact.markets.bilateral.io.lengths import aggregate_readings
from gridpact.markets.bilateral.pairs import cap_for_scores
from gridpact.markets.bilateral.penalties import SlotDefault, penalties
from gridpact.markets.bilateral.rules import BilateralRules
from gridpact.markets.sharing.io.allocations import EXPORT, IMPORT, read_metered

if TYPE_CHECKING:
    from gridpact.markets.bilateral.io.options import FileOptions
    from gridpact.markets.sharing.io.energies import Energies

MARKET = "file"
"""Placeholder for the market id in references."""


@dataclass(slots=True)
class FileSettlement:
    """Settlement result of a contract file."""

    contracts: list[tuple[FileContract, Delivery]] = field(default_factory=list)
    """Contracts with their deliveries, sorted by start and then in file order."""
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


def settle_files(file: Path, readings: Path, options: FileOptions) -> tuple[FileSettlement, int]:
    """Settle a file of contracts against a file of meter readings.

    Returns:
        The settlement, and the number of readings that were added up for each contract.

    Raises:
        InputError: all problems of both files, or the readings do not cover the contracts.
    """
    problems: list[Problem] = []
    contracts: Sequence[FileContract] = ()
    try:
        contracts = read_contracts(file, options.tariff, options.zone)
    except InputError as error:
        problems += error.problems
    try:
        metered = read_metered(readings, options.zone)
    except InputError as error:
        raise InputError([*problems, *error.problems]) from None
    if problems:
        raise InputError(problems)
    metered, readings_per_contract = aggregate_readings(contracts, metered, options.length_s)
    settlement = settle(contracts, metered, options.tariff, options.rules, options.zone)
    return settlement, readings_per_contract


def settle(
    contracts: Sequence[FileContract],
    metered: Energies,
    tariff: SlotTariff,
    rules: BilateralRules,
    zone: tzinfo,
) -> FileSettlement:
    """Settle every metered interval, and charge penalties at the end of each local day.

    Args:
        metered: the members' readings, which must cover every party to a contract.
        zone: time zone whose days are the settlement rounds. All members start without credit.

    Raises:
        InputError: a party to a contract has no reading.
    """
    rows = {start_s: row for row, start_s in enumerate(metered.starts_s.tolist())}
    columns = {name: column for column, name in enumerate(metered.meters)}
    _check(contracts, metered, rows, columns)
    by_start: dict[int, list[FileContract]] = defaultdict(list)
    for contract in contracts:
        by_start[contract.start_s].append(contract)
    result = FileSettlement(scores=dict.fromkeys(metered.meters, NEW_MEMBER))
    days: dict[date, list[int]] = defaultdict(list)
    for start_s in rows:
        days[datetime.fromtimestamp(start_s, zone).date()].append(start_s)
    for number, (day, starts) in enumerate(days.items(), start=1):
        round_ = Round(result, msgspec.structs.replace(tariff, billing_day=day.isoformat()), rules)
        for start_s in starts:
            registers = {
                name: Registers(
                    int(metered.amounts[EXPORT][rows[start_s], column]),
                    int(metered.amounts[IMPORT][rows[start_s], column]),
                )
                for name, column in columns.items()
            }
            round_.slot(start_s, by_start[start_s], registers)
        round_.end(number)
        result.daily_scores[day] = result.scores
    return result


def _check(
    contracts: Sequence[FileContract],
    metered: Energies,
    rows: Mapping[int, int],
    columns: Mapping[str, int],
) -> None:
    """Reject contracts of a party without a reading; a missing reading never counts as zero."""
    problems: dict[tuple[str, str], Problem] = {}
    """One problem per member and kind of missing reading, located at the first contract."""
    for contract in contracts:
        for name, register, verb in (
            (contract.seller, EXPORT, "sells"),
            (contract.buyer, IMPORT, "buys"),
        ):
            column = columns.get(name)
            if column is None:
                missing = "all"
                hint = closest(name, columns) or f"; its members: {shown(', '.join(columns))}"
                message = f"no member is called {name!r} in {metered.file}{hint}"
            elif not metered.registers[register][column]:
                missing = register
                message = f"{name} {verb}, and has no {register} reading in {metered.file}; give "
                message += "its meter readings, with 0 for no energy"
            elif (
                contract.start_s not in rows or not metered.present[rows[contract.start_s], column]
            ):
                missing = "interval"
                message = (
                    f"{name} lacks readings for part of the interval starting at "
                    f"{contract.label} in "
                )
                message += f"{metered.file}; add the missing readings"
            else:
                continue
            problems.setdefault((name, missing), Problem(contract.where, message))
    if problems:
        raise InputError(list(problems.values()))


class Round:
    """Settlement round of one billing day, which adds its lines and scores to `result`."""

    def __init__(self, result: FileSettlement, tariff: SlotTariff, rules: BilateralRules) -> None:
        self._result, self._tariff, self._rules = result, tariff, rules
        self._deliveries: list[scores.Delivery] = []
        self._defaults: dict[str, list[SlotDefault]] = defaultdict(list)
        self._pairs_wh: dict[frozenset[str], int] = defaultdict(int)

    def slot(
        self, start_s: int, signed: Sequence[FileContract], metered: Mapping[str, Registers]
    ) -> None:
        """Settle one interval from its contracts and meter registers."""
        contracts: dict[str, list[Contract]] = defaultdict(list)
        fee = self._tariff.network_fee_micro_per_kwh
        for trade, contract in enumerate(signed):
            price, bound_by = (
                contract.price_micro_per_kwh,
                "the grid" if contract.curtailed_wh else "",
            )
            sides = (
                (contract.seller, Side.OFFER, contract.buyer),
                (contract.buyer, Side.BID, contract.seller),
            )
            for owner, side, other in sides:
                copy = build_contract(trade, side, other, contract.energy_wh, price, fee)
                contracts[owner].append(
                    msgspec.structs.replace(
                        copy, curtailed_wh=contract.curtailed_wh, bound_by=bound_by
                    )
                )
            self._pairs_wh[frozenset((contract.seller, contract.buyer))] += contract.energy_wh
        deliveries = deliver(self._rules.split, contracts, metered)
        self._result.contracts += zip(signed, deliveries, strict=True)
        for owner, registers in metered.items():
            lines = [
                line
                for contract in contracts[owner]
                for line in contract_lines(
                    MARKET, start_s, contract, deliveries[contract.trade].counted_wh, self._tariff
                )
            ]
            reading = Reading(
                owner, owner, 1, Quality.MEASURED, registers.need_wh, registers.surplus_wh
            )
            self._result.lines[owner] += [
                *lines,
                *grid_lines(start_s, [reading], lines, self._tariff),
            ]
        for owner, defaults in find_defaults(deliveries, self._tariff).items():
            self._defaults[owner] += [SlotDefault(start_s, default) for default in defaults]
        self._deliveries += [delivery.for_scores() for delivery in deliveries]

    def end(self, number: int) -> None:
        """Update the scores and charge penalties; `number` counts rounds from 1."""
        cap_wh = self._rules.scored_pair_wh
        dealt = aggregate_deals(
            cap_for_scores(
                delivery, self._pairs_wh[frozenset((delivery.seller, delivery.buyer))], cap_wh
            )
            for delivery in self._deliveries
        )
        ended = evaluate_round(self._tariff, self._result.scores, dealt, PAPER_RULES)
        for owner, lines in penalties(self._rules.penalties, MARKET, self._defaults, ended).items():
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
