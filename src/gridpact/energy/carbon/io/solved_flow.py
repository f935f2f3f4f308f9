"""Reader for one solved flow in a JSON file or a dictionary; see `docs/reference/carbon.md`."""

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from gridpact.core.model.carbon import FlowToTrace
from gridpact.energy.carbon import Store, check_flow
from gridpact.energy.carbon.emissions import CoalUnit
from gridpact.energy.carbon.io.solved_flow_elements import (
    INTENSITY_KEYS,
    build_flow,
    read_elements,
    read_object,
)
from gridpact.energy.tables.columns import resembles
from gridpact.energy.tables.data_frames import is_frame
from gridpact.energy.tables.header import compact_name
from gridpact.energy.tables.toml_table import Findings, TableReader

FORMAT = "gridpact-solved-flow-1"
_COLUMNS = {
    "buses": ("id", "load_mw"),
    "sources": ("id", "bus", "p_mw", "kind", "behind_meter", "store", *INTENSITY_KEYS),
    "branches": ("id", "from_bus", "to_bus", "p_from_mw", "p_to_mw"),
}
_ID_COLUMNS = frozenset({"id", "bus", "from_bus", "to_bus"})


Snapshot = tuple[FlowToTrace, tuple[Store, ...], Mapping[str, CoalUnit]]
"""A flow, the stores whose carbon is tracked, and the running sources with a coal curve by id."""


def read_solved_flow(path: Path) -> FlowToTrace:
    """Read a solved-flow file; `read_snapshot` also returns its stores and coal curves.

    Raises:
        InputError: all problems in the file, by key; otherwise any bus whose power does not
            balance, with the mismatch.
    """
    return read_snapshot(path)[0]


def read_snapshot(path: Path) -> Snapshot:
    """Read a solved-flow file with its stores and coal curves.

    Raises:
        InputError: as `read_solved_flow`.
    """
    return _decode(read_object(path), path.name)


def decode_tables(tables: Mapping[str, Any], name: str) -> Snapshot:
    """Decode a dictionary with a file's keys, whose tables may be frames, as `read_snapshot`."""
    values = {
        str(key): _list_rows(value, _COLUMNS.get(key, ()))
        if is_frame(value)
        else _convert_value(value)
        for key, value in tables.items()
    }
    return _decode({"format": FORMAT} | values, name)


def _list_rows(frame: Any, known: Sequence[str]) -> list[dict[str, Any]]:
    """Return a frame's rows, with numbered elements as texts. A cell may hold a dictionary."""
    if hasattr(frame, "to_dicts"):
        rows = frame.to_dicts()
    else:
        is_unnamed = not any(frame.index.names) or frame.index.name in frame.columns
        rows = frame.reset_index(drop=is_unnamed).to_dict("records")
    keys = _match_columns(list(rows[0]) if rows else [], known)
    rows = [_convert_value({key: row[name] for name, key in keys.items()}) for row in rows]
    return [
        {key: str(cell) if key in _ID_COLUMNS else cell for key, cell in row.items()}
        for row in rows
    ]


def _match_columns(names: Sequence[Any], known: Sequence[str]) -> dict[Any, str]:
    """Return the key of each column, in any case, except of helper columns.

    A column that may mean an absent one keeps its name, so that the decoder rejects it.
    """
    spelt = {compact_name(key): key for key in known}
    keys = {name: spelt.get(compact_name(str(name)), str(name)) for name in names}
    counts = Counter(keys.values())
    absent = [key for key in known if key not in counts]
    return {
        # Of `id` and `ID`, neither may silently replace the other.
        name: key if counts[key] == 1 else str(name)
        for name, key in keys.items()
        if key in known or any(resembles(key, other, [other]) for other in absent)
    }


def _convert_value(value: Any) -> Any:
    """Return a value in JSON's types, without the keys that have None or NaN."""
    if isinstance(value, str | float):
        return value
    if isinstance(value, Mapping):
        return {
            str(key): _convert_value(cell)
            for key, cell in value.items()
            if cell is not None and not (isinstance(cell, float) and math.isnan(cell))
        }
    if isinstance(value, list | tuple):
        return list(map(_convert_value, value))
    return value.tolist() if hasattr(value, "tolist") else value


def _decode(values: Mapping[str, Any], name: str) -> Snapshot:
    findings = Findings(name)
    reader = TableReader(values, findings)
    reader.choice("format", {FORMAT: FORMAT})
    if not reader.boolean("converged", default=True):
        reader.problem(
            "converged", "is false, so there is no flow to trace; solve the power flow first"
        )
    elements, powers = read_elements(findings, reader, TableReader.real)
    traceable = build_flow(elements, powers)
    check_flow(traceable.flow, locate=lambda _: name)
    coal_units = {
        source.source_id: (source.curve, p_mw)
        for source, p_mw in zip(elements.sources, powers.source_mw[0].tolist(), strict=True)
        if source.curve is not None and p_mw > 0.0
    }
    return traceable, elements.stores, coal_units
