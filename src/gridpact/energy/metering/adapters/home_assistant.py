"""Home Assistant's two downloads, rearranged into one column per entity."""

import csv
import re
from bisect import bisect_right
from collections import defaultdict
from datetime import UTC, datetime
from itertools import pairwise
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message, Plain
from gridpact.core.units import SECONDS_PER_HOUR

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

ENERGY_SIGNATURE = re.compile(rb"entity_id,type,unit,\d{4}-")
HISTORY_SIGNATURE = re.compile(rb"entity_id,state,last_changed\r?\n[^\n]*T[\d:]+\.\d{3}Z")
_NUMBER = re.compile(r"-?\d+(\.\d+)?([eE][+-]?\d+)?")
_NO_STATE = {"unavailable", "unknown"}
_QUARTER_S = 900


def read_energy_rows(path: Path) -> Iterator[list[str]]:
    """Transpose the energy dashboard's file, which has one column per interval.

    Raises:
        InputError: the rows differ in length.
    """
    (_, header), *records = _read_records(path)
    yield ["start", *(f"{row[1]}: {row[0] or 'total'} ({row[2]})" for _, row in records)]
    for index in range(3, len(header)):
        yield [header[index], *(row[index] for _, row in records)]


def read_history_rows(path: Path) -> Iterator[list[str]]:
    """Yield each register's state at every quarter-hour that the history covers.

    Home Assistant records a state only when it changes, so a state holds until the next one. Older
    history has only hourly statistics; a file with those is sampled at full hours instead.

    Raises:
        InputError: a timestamp is malformed, or an entity is not a register.
    """
    histories = _read_histories(path)
    times = [[time_s for time_s, _ in history] for history in histories.values()]
    has_statistics = any(
        earlier % SECONDS_PER_HOUR == 0 and later - earlier == SECONDS_PER_HOUR
        for entity_times in times
        for earlier, later in pairwise(entity_times)
    )
    step_s = SECONDS_PER_HOUR if has_statistics else _QUARTER_S
    first_s, last_s = min(map(min, times)), max(map(max, times))
    yield ["last_changed", *histories]
    for time_s in range(int(-(-first_s // step_s)) * step_s, int(last_s) + 1, step_s):
        row = [datetime.fromtimestamp(time_s, UTC).isoformat()]
        for history, entity_times in zip(histories.values(), times, strict=True):
            count = bisect_right(entity_times, time_s)
            row.append(history[count - 1][1] if count else "")
        yield row


def _read_histories(path: Path) -> dict[str, list[tuple[float, str]]]:
    """Return each entity's states by time; the state is empty while the entity is unavailable."""
    histories = defaultdict(list)
    for line, (entity, state, changed) in _read_records(path)[1:]:
        try:
            time = datetime.fromisoformat(changed)
        except ValueError:
            time = None
        if not (time and time.tzinfo):
            message = Message(
                "{text} is not a time such as 2024-06-13T08:00:00.000Z; correct it",
                text=shown(changed),
            )
            raise InputError([Problem(f"{path.name}:{line}", message)])
        histories[entity].append((time.timestamp(), "" if state in _NO_STATE else state))
    for entity, history in histories.items():
        history.sort(key=lambda change: change[0])
        states = [state for _, state in history if state]
        # Sampling a power sensor or a counter that is reset would lose energy.
        if not all(map(_NUMBER.fullmatch, states)) or any(
            float(later) < float(earlier) for earlier, later in pairwise(states)
        ):
            message = Message(
                "the state of {entity} is not a meter reading that only rises; download only "
                "energy totals, or use the download of the energy dashboard",
                entity=shown(entity),
            )
            raise InputError([Problem(path.name, message)])
    return histories


def _read_records(path: Path) -> list[tuple[int, list[str]]]:
    """Return the non-empty rows with their line numbers, after checking their lengths."""
    with path.open(encoding="utf-8-sig", errors="replace", newline="") as stream:
        reader = csv.reader(stream)
        try:
            records = [(reader.line_num, row) for row in reader if row]
        except csv.Error as error:
            message = Message(
                "is not readable as CSV: {error}; download the file again", error=str(error)
            )
            raise InputError([Problem(f"{path.name}:{reader.line_num}", message)]) from error
    width = len(records[0][1])
    for line, row in records:
        if len(row) != width:
            message = Message(
                "has {fields} fields, the header has {expected}; download the file again",
                fields=Plain(len(row)),
                expected=Plain(width),
            )
            raise InputError([Problem(f"{path.name}:{line}", message)])
    return records
