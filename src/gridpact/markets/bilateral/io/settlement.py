"""Contracts and readings from files, settled as a ledger settles them, day after day."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, tzinfo
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.files import write_atomically
from gridpact.core.model import BillLine, Contract, LineKind, Quality, Reading, Side, SlotTariff
from gridpact.core.spreadsheets import cell_text
from gridpact.core.units import money_nano, split_by_largest_remainder
from gridpact.ledger.rules.scoring import NEW_MEMBER, aggregate_deals, evaluate_round
from gridpact.ledger.settlement import Registers, contract_lines, scores, trade_id
from gridpact.ledger.settlement.score_parts import ScoreParts
from gridpact.ledger.settlement.scores import PAPER_RULES, after_round
from gridpact.ledger.settlement.sharing import grid_lines
from gridpact.markets.bilateral.clearing import contract_of
from gridpact.markets.bilateral.defaults import defaults_in
from gridpact.markets.bilateral.delivery import Delivery, deliver
from gridpact.markets.bilateral.io.contracts import FileContract
from gridpact.markets.bilateral.pairs import scored
from gridpact.markets.bilateral.penalties import Noted, penalties
from gridpact.markets.bilateral.rules import BilateralRules
from gridpact.markets.sharing.io.allocations import EXPORT, IMPORT

if TYPE_CHECKING:
    from gridpact.markets.sharing.io.energies import Energies

MARKET = "file"
"""Stands for the market's id in references."""


@dataclass(slots=True)
class Settled:
    """What a file came to."""

    contracts: list[tuple[FileContract, Delivery]] = field(default_factory=list)
    """By start, then as in the file."""
    lines: dict[str, list[BillLine]] = field(default_factory=lambda: defaultdict(list))
    """By member."""
    scores: dict[str, ScoreParts] = field(default_factory=dict)
    """After the last day."""
    charges_nano: Counter[tuple[str, str, LineKind]] = field(default_factory=Counter)
    """Damages and fines by trade id and member; + is what it gets."""

    def sum_nano(self, member: str, *kinds: LineKind) -> int:
        """Add up a member's lines of some kinds, or all; + is what it gets."""
        return sum(
            line.amount_nano for line in self.lines[member] if not kinds or line.kind in kinds
        )


def settle(
    contracts: Sequence[FileContract],
    metered: Energies,
    tariff: SlotTariff,
    rules: BilateralRules,
    zone: tzinfo,
) -> Settled:
    """Settle all intervals that were metered, and penalties at the end of each local day.

    Args:
        metered: what each member's meters saw; everybody in a contract must be there.
        zone: whose days are settlement rounds. Everybody begins without credit.
    Raises:
        InputError: contracts of which a side was not metered.
    """
    places = {start_s: place for place, start_s in enumerate(metered.starts_s.tolist())}
    columns = {name: column for column, name in enumerate(metered.meters)}
    _check(contracts, metered, places, columns)
    by_start: dict[int, list[FileContract]] = defaultdict(list)
    for one in contracts:
        by_start[one.start_s].append(one)
    found = Settled(scores=dict.fromkeys(metered.meters, NEW_MEMBER))
    days: dict[str, list[int]] = defaultdict(list)
    for start_s in places:
        days[datetime.fromtimestamp(start_s, zone).date().isoformat()].append(start_s)
    for number, (day, starts) in enumerate(days.items(), start=1):
        round_ = Round(found, msgspec.structs.replace(tariff, billing_day=day), rules)
        for start_s in starts:
            seen = {
                name: Registers(
                    int(metered.amounts[EXPORT][places[start_s], column]),
                    int(metered.amounts[IMPORT][places[start_s], column]),
                )
                for name, column in columns.items()
            }
            round_.slot(start_s, by_start[start_s], seen)
        round_.end(number)
    return found


def _check(
    contracts: Sequence[FileContract],
    metered: Energies,
    places: Mapping[int, int],
    columns: Mapping[str, int],
) -> None:
    """Refuse contracts of which a side has no reading: nothing counts as zero."""
    complaints: dict[tuple[str, str], Problem] = {}
    """By member and what it lacks, each told of its first contract."""
    for one in contracts:
        for name, register, does in ((one.seller, EXPORT, "sells"), (one.buyer, IMPORT, "buys")):
            column = columns.get(name)
            if column is None:
                lacks = "all"
                hint = closest(name, columns) or f"; its members: {shown(', '.join(columns))}"
                message = f"no member is called {name!r} in {metered.file}{hint}"
            elif not metered.registers[register][column]:
                lacks = register
                message = f"{name} {does}, and has no {register} reading in {metered.file}; give "
                message += "what its meter saw, with 0 for nothing"
            elif one.start_s not in places or not metered.present[places[one.start_s], column]:
                lacks = "interval"
                message = f"{name} has no reading of all of the interval from {one.label} on in "
                message += f"{metered.file}; give what its meter saw"
            else:
                continue
            complaints.setdefault((name, lacks), Problem(one.where, message))
    if complaints:
        raise InputError(list(complaints.values()))


class Round:
    """One billing day, whose lines and scores go to `found`."""

    def __init__(self, found: Settled, tariff: SlotTariff, rules: BilateralRules) -> None:
        self._found, self._tariff, self._rules = found, tariff, rules
        self._deliveries: list[scores.Delivery] = []
        self._noted: dict[str, list[Noted]] = defaultdict(list)
        self._pairs_wh: dict[frozenset[str], int] = defaultdict(int)

    def slot(
        self, start_s: int, signed: Sequence[FileContract], seen: Mapping[str, Registers]
    ) -> None:
        """Settle one interval, given its contracts and what meters saw."""
        contracts: dict[str, list[Contract]] = defaultdict(list)
        fee = self._tariff.network_fee_micro_per_kwh
        for trade, one in enumerate(signed):
            price, bound_by = one.price_micro_per_kwh, "the grid" if one.curtailed_wh else ""
            sides = (one.seller, Side.OFFER, one.buyer), (one.buyer, Side.BID, one.seller)
            for owner, side, other in sides:
                copy = contract_of(trade, side, other, one.energy_wh, price, fee)
                contracts[owner].append(
                    msgspec.structs.replace(copy, curtailed_wh=one.curtailed_wh, bound_by=bound_by)
                )
            self._pairs_wh[frozenset((one.seller, one.buyer))] += one.energy_wh
        deliveries = deliver(self._rules.split, contracts, seen)
        self._found.contracts += zip(signed, deliveries, strict=True)
        for owner, registers in seen.items():
            lines = [
                line
                for one in contracts[owner]
                for line in contract_lines(
                    MARKET, start_s, one, deliveries[one.trade].counted_wh, self._tariff
                )
            ]
            reading = Reading(
                owner, owner, 1, Quality.MEASURED, registers.need_wh, registers.surplus_wh
            )
            self._found.lines[owner] += [
                *lines,
                *grid_lines(start_s, [reading], lines, self._tariff),
            ]
        for owner, defaults in defaults_in(deliveries, self._tariff).items():
            self._noted[owner] += [Noted(start_s, default) for default in defaults]
        self._deliveries += [each.for_scores() for each in deliveries]

    def end(self, number: int) -> None:
        """Move scores, and charge penalties; `number` counts rounds from 1."""
        most_wh = self._rules.scored_pair_wh
        dealt = aggregate_deals(
            scored(each, self._pairs_wh[frozenset((each.seller, each.buyer))], most_wh)
            for each in self._deliveries
        )
        ended = evaluate_round(self._tariff, self._found.scores, dealt, PAPER_RULES)
        for owner, lines in penalties(self._rules.penalties, MARKET, self._noted, ended).items():
            self._found.lines[owner] += lines
            self._charge(owner, lines)
        self._found.scores = after_round(
            ended.after, round_number=number, leader="", acknowledged=()
        )

    def _charge(self, owner: str, lines: Sequence[BillLine]) -> None:
        """Say which contracts a member's penalties are for; its fine of the day by their losses."""
        fine_nano = 0
        for line in lines:
            if line.kind is LineKind.DAMAGES or (line.kind is LineKind.FINE and line.energy_wh):
                self._found.charges_nano[line.reference, owner, line.kind] += line.amount_nano
            elif line.kind is LineKind.FINE:
                fine_nano -= line.amount_nano
        noted = self._noted.get(owner, ())
        parts = split_by_largest_remainder(fine_nano, [each.default.loss_nano for each in noted])
        for each, part_nano in zip(noted, parts, strict=True):
            trade = trade_id(MARKET, each.start_s, each.default.trade)
            self._found.charges_nano[trade, owner, LineKind.FINE] -= part_nano


def write_settled(path: Path, found: Settled) -> None:
    """Write a row for each contract.

    Raises:
        StoreError: the disk refused.
    """
    import polars as pl

    def charged(one: FileContract, delivery: Delivery, owner: str, kind: LineKind) -> int:
        trade = trade_id(MARKET, one.start_s, delivery.contract.trade)
        return found.charges_nano[trade, owner, kind]

    rows = [
        {
            "start": one.label,
            "seller": cell_text(one.seller),
            "buyer": cell_text(one.buyer),
            "number": cell_text(one.number),
            "contracted_wh": one.energy_wh,
            "curtailed_wh": one.curtailed_wh,
            "given_wh": delivery.given_wh,
            "taken_wh": delivery.taken_wh,
            "delivered_wh": delivery.counted_wh,
            "price_micro_per_kwh": one.price_micro_per_kwh,
            "paid_nano": money_nano(one.price_micro_per_kwh, delivery.counted_wh),
            "seller_damages_nano": charged(one, delivery, one.seller, LineKind.DAMAGES),
            "buyer_damages_nano": charged(one, delivery, one.buyer, LineKind.DAMAGES),
            "seller_fine_nano": charged(one, delivery, one.seller, LineKind.FINE),
            "buyer_fine_nano": charged(one, delivery, one.buyer, LineKind.FINE),
        }
        for one, delivery in found.contracts
    ]
    write_atomically(path, pl.DataFrame(rows).write_csv().encode())
