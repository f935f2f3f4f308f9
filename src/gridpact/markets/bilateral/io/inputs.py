"""Contracts and meter readings, read together and checked against each other."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import tzinfo

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.energy.tables.column_values import choose_zone
from gridpact.markets.bilateral.io.contracts import ContractTable, open_contracts, read_contracts
from gridpact.markets.bilateral.io.lengths import aggregate_readings
from gridpact.markets.bilateral.io.options import FileOptions
from gridpact.markets.sharing.io.allocations import EXPORT, IMPORT, open_metered, read_metered
from gridpact.markets.sharing.io.energies import Energies


@dataclass(frozen=True, slots=True, eq=False)
class Inputs:
    """Contracts, and readings that cover all their parties."""

    table: ContractTable
    metered: Energies
    """The members' energies in intervals as long as the contracts."""
    readings_per_contract: int
    """Number of readings that were added up for each interval."""
    zone: tzinfo
    """Time zone whose days are the settlement rounds."""


def read_inputs(contracts: object, readings: object, options: FileOptions) -> Inputs:
    """Read contracts and meter readings, each from a file or a data frame.

    Raises:
        InputError: all problems of both tables, or the readings do not cover the contracts.
    """
    problems: list[Problem] = []
    opened = {}
    for name, open_table, data in (
        ("contracts", open_contracts, contracts),
        ("readings", open_metered, readings),
    ):
        with _collect(problems):
            opened[name] = open_table(data)
    zone = choose_zone(options.spell("time_zone"), options.time_zone, *opened.values())
    table = metered = None
    if "contracts" in opened:
        with _collect(problems):
            table = read_contracts(opened["contracts"], options.tariff, zone)
    if "readings" in opened:
        with _collect(problems):
            metered = read_metered(opened["readings"], zone)
    if table is None or metered is None:
        raise InputError(problems)
    option = options.spell("contract_minutes")
    metered, readings_per_contract = aggregate_readings(table, metered, options.length_s, option)
    _check_coverage(table, metered)
    return Inputs(table, metered, readings_per_contract, zone)


@contextmanager
def _collect(problems: list[Problem]) -> Iterator[None]:
    try:
        yield
    except InputError as error:
        problems += error.problems


def _check_coverage(table: ContractTable, metered: Energies) -> None:
    """Reject contracts of a party without a reading; a missing reading never counts as zero."""
    rows = {start_s: row for row, start_s in enumerate(metered.starts_s.tolist())}
    columns = {name: column for column, name in enumerate(metered.meters)}
    problems: dict[tuple[str, str], Problem] = {}
    """One problem per member and kind of missing reading, located at the first contract."""
    for contract in table.contracts:
        for name, register, verb in (
            (contract.seller, EXPORT, "sells"),
            (contract.buyer, IMPORT, "buys"),
        ):
            column = columns.get(name)
            if column is None:
                if (name, "all") in problems:  # The search for a similar name is slow.
                    continue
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
                    f"{table.show_start(contract)} in {metered.file}; add the missing readings"
                )
            else:
                continue
            problems.setdefault((name, missing), Problem(table.locate(contract), message))
    if problems:
        raise InputError(list(problems.values()))
