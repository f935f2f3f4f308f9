"""Contracts and meter readings, read together and checked against each other."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime, tzinfo
from itertools import pairwise

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.energy.tables.column_values import choose_zone
from gridpact.markets.bilateral.io.contracts import ContractTable, open_contracts, read_contracts
from gridpact.markets.bilateral.io.lengths import aggregate_readings, find_step_s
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
    coverage: list[dict[str, str]]
    """Starts of the `first` and `last` reading of each series without a gap, in ISO 8601."""


def read_inputs(contracts: object, readings: object, options: FileOptions) -> Inputs:
    """Read contracts and meter readings, each from a file or a data frame.

    Raises:
        InputError: all problems of both tables, or a reading is missing.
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
    summed, readings_per_contract = aggregate_readings(table, metered, options.length_s, option)
    _check_coverage(table, summed)
    coverage = _find_coverage(table, metered, readings_per_contract, zone)
    return Inputs(table, summed, readings_per_contract, zone, coverage)


@contextmanager
def _collect(problems: list[Problem]) -> Iterator[None]:
    try:
        yield
    except InputError as error:
        problems += error.problems


def _find_coverage(
    table: ContractTable, metered: Energies, readings_per_contract: int, zone: tzinfo
) -> list[dict[str, str]]:
    """Return the series of consecutive readings, and reject readings that are missing."""
    missing = [
        f"{name} has no row for {metered.labels[int(present.argmin())]}"
        for name, present in zip(metered.meters, metered.present.T, strict=True)
        if not present.all()
    ]
    step_s = find_step_s(metered.starts_s)
    starts_s = {contract.start_s for contract in table.contracts}
    ends_s = {start_s + step_s * readings_per_contract for start_s in starts_s}
    first = datetime.fromtimestamp(int(metered.starts_s[0]), zone)
    coverage = [{"first": first, "last": first}]
    for before_s, start_s in pairwise(metered.starts_s.tolist()):
        start = datetime.fromtimestamp(start_s, zone)
        if (gap_s := before_s + step_s) < start_s:
            # A table may have only the hours around each day's contracts, or only the contracts'.
            is_between_contracts = gap_s in ends_s and start_s in starts_s
            if coverage[-1]["last"].date() == start.date() and not is_between_contracts:
                gap = datetime.fromtimestamp(gap_s, zone).isoformat(" ", "minutes")
                missing.append(f"no meter ({shown(', '.join(metered.meters))}) has a row for {gap}")
            coverage.append({"first": start})
        coverage[-1]["last"] = start
    if missing:
        raise InputError([Problem(metered.file, f"{fault}; add it") for fault in missing])
    return [{key: time.isoformat(" ", "minutes") for key, time in row.items()} for row in coverage]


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
