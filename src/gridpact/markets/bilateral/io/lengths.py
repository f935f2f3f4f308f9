"""The length of the contracts in a table, and aggregation of readings to that length.

Readings do not state their length, so it is derived from the gaps between their start times.
"""

from dataclasses import replace
from math import gcd
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.units import SECONDS_PER_MINUTE
from gridpact.markets.bilateral.io.contracts import END, LONGEST_S

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray
    from gridpact.markets.bilateral.io.contracts import ContractTable
    from gridpact.markets.sharing.io.energies import Energies


def aggregate_readings(
    table: ContractTable, metered: Energies, length_s: int | None, option: str
) -> tuple[Energies, int]:
    """Aggregate readings that are shorter than the contracts.

    Args:
        table: the contracts; not empty.
        metered: the members' readings.
        length_s: length of each contract, or None to take it from the table.
        option: name of the argument or flag that gives this length.

    Returns:
        The energies per contract interval, and the number of readings per interval. A member that
        lacks one of those readings counts as unmetered in the interval.

    Raises:
        InputError: the lengths are incompatible, or the contract length is ambiguous.
    """
    origin = option
    if table.length_s is not None:
        origin = f"column {END}"
        if length_s not in {None, table.length_s}:
            message = f"differs from the {_minutes(table.length_s)} minutes of {origin}; omit it"
            raise InputError([Problem(option, message)])
        length_s = table.length_s
    if len(metered.starts_s) < 2:
        return metered, 1  # a single reading does not reveal its interval length
    reading_s = find_step_s(metered.starts_s)
    reading = f"a reading of {_minutes(reading_s)} minutes"
    remedy = "correct the start time, or provide readings that are no longer than the contracts"
    _check_starts(table, int(metered.starts_s[0]), reading_s, reading, remedy)
    if length_s is None:
        _reject_ambiguous_length(table, reading_s, option)
        return metered, 1
    if length_s % reading_s:
        message = (
            f"{_minutes(length_s)} is not a multiple of {reading} in {metered.file}; correct it, "
            "or provide consecutive readings that are no longer than the contracts"
        )
        raise InputError([Problem(origin, message)])
    contract = f"a contract of {_minutes(length_s)} minutes"
    remedy = f"correct the start time or the value of {origin}"
    _check_starts(table, table.contracts[0].start_s, length_s, contract, remedy)
    readings = length_s // reading_s
    if readings == 1:
        return metered, 1
    return _sums(metered, table.contracts[0].start_s, length_s, readings), readings


def _reject_ambiguous_length(table: ContractTable, reading_s: int, option: str) -> None:
    """Raise an `InputError` unless the starts show that a contract spans only one reading.

    They never prove a longer one: a market of quarter hours may trade only at 11:00 and 12:00.
    """
    starts_s = np.unique(
        np.array([contract.start_s for contract in table.contracts], dtype=np.int64)
    )
    length_s = find_step_s(starts_s)
    if length_s == reading_s:
        return
    message = (
        f"the contract length is ambiguous: it could be {_minutes(reading_s)} minutes, like the "
        f"readings, or {_minutes(length_s)} minutes; state it with {option}, or in a "
        f"column {END}"
    )
    raise InputError([Problem(table.locate(table.contracts[0]), message)])


def find_step_s(starts_s: IntArray) -> int:
    """Return the greatest common divisor, in seconds, of an hour and the gaps between starts."""
    return gcd(LONGEST_S, *np.diff(starts_s).tolist())


def _check_starts(
    table: ContractTable, first_s: int, length_s: int, interval: str, remedy: str
) -> None:
    """Reject contracts whose start is not aligned to the intervals."""
    for contract in table.contracts:
        if (contract.start_s - first_s) % length_s:
            start = table.show_start(contract)
            message = f"starts at {start}, in the middle of {interval}; {remedy}"
            raise InputError([Problem(table.locate(contract), message)])


def _minutes(seconds: int) -> str:
    return f"{seconds / SECONDS_PER_MINUTE:g}"


def _sums(metered: Energies, start_s: int, length_s: int, readings: int) -> Energies:
    """Sum the readings into intervals of `length_s`, aligned so that one begins at `start_s`."""
    numbers = (metered.starts_s - start_s) // length_s
    _, first = np.unique(numbers, return_index=True)
    counts = np.add.reduceat(metered.present.astype(np.int64), first, axis=0)
    return replace(
        metered,
        starts_s=start_s + numbers[first] * length_s,
        labels=[metered.labels[row] for row in first.tolist()],
        amounts={
            name: np.add.reduceat(amounts, first, axis=0)
            for name, amounts in metered.amounts.items()
        },
        present=counts == readings,
    )
