"""Parser for the files that pandapower's `to_json` writes; it does not need pandapower.

The file is a JSON object with one nested JSON string per data frame, written by pandas with
`orient="split"`. Early 2.x releases also nest the whole network in such a string.
`pandapower_tables` maps the tables to network elements.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from gridpact.core.errors import InputError, Problem, shown
from gridpact.energy.grid.pandapower_tables import Frames, network_of_frames

if TYPE_CHECKING:
    from gridpact.core.model.grid import Network

OLDEST_MAJOR = 2
"""Oldest supported major version; version 1 had different columns, in kW."""
DEFAULT_HZ = 50.0
REMEDY = "save it again with pandapower.to_json(net, file) of pandapower 2 or 3"


def load_pandapower_json(text: str, reference: str) -> Network:
    """Read a network from a pandapower 2 or 3 file.

    Raises:
        InputError: all problems in the file, by table and index.
    """
    frames, values = read_frames(text, reference)
    return network_of_frames(frames, float(values.get("f_hz", DEFAULT_HZ)), reference)


def read_frames(text: str, reference: str) -> tuple[Frames, dict[str, Any]]:
    """Return the tables of a pandapower file, and all its unconverted values by name.

    Raises:
        InputError: the file, one of its tables or its frequency is invalid.
    """
    net = _parse_net(text, reference)
    frames: Frames = {}
    problems = []
    for name, value in net.items():
        if not isinstance(value, dict) or value.get("_class") != "DataFrame":
            continue
        try:
            frames[name] = rows_of_frame(value.get("_object"), str(value.get("orient", "split")))
        except ValueError as error:
            message = f"is not a table of pandapower: {error}; {REMEDY}"
            problems.append(Problem(f"{reference}: {name}", message))
    hertz = net.get("f_hz", DEFAULT_HZ)
    if isinstance(hertz, bool) or not isinstance(hertz, int | float) or not 0 < hertz < 1000:
        message = f"{shown(hertz)} is not a frequency; allowed: a number from 0 to 1000; correct it"
        problems.append(Problem(f"{reference}: f_hz", message))
    if problems:
        raise InputError(problems)
    return frames, net


def rows_of_frame(frame: object, orient: str = "split") -> list[dict[str, Any]]:
    """Return the rows of one table as dictionaries by column name, each including its `index`.

    Args:
        frame: a data frame as pandas writes it, as JSON text or already parsed.
        orient: the `orient` argument with which pandas wrote it.

    Raises:
        ValueError: `frame` does not have that format.

    >>> rows_of_frame('{"columns":["vn_kv"],"index":[7],"data":[[0.4]]}')
    [{'index': 7, 'vn_kv': 0.4}]
    """
    if isinstance(frame, str):
        try:
            frame = json.loads(frame)
        except RecursionError as error:
            raise ValueError("its JSON is nested too deeply") from error
    parts = frame if isinstance(frame, dict) else {}
    if orient == "split":
        columns, index, data = (parts.get(key) for key in ("columns", "index", "data"))
        if not (isinstance(columns, list) and isinstance(index, list) and isinstance(data, list)):
            raise ValueError("columns, index and data must be lists")
        if len(index) != len(data):
            raise ValueError(f"its index has {len(index)} entries, but it has {len(data)} rows")
        rows = []
        for number, cells in zip(index, data, strict=True):
            if not isinstance(cells, list) or len(cells) != len(columns):
                raise ValueError(f"row {shown(number)} does not have {len(columns)} values")
            rows.append({"index": number, **dict(zip(map(str, columns), cells, strict=True))})
        return rows
    if orient == "index":
        if parts is not frame or not all(isinstance(cells, dict) for cells in parts.values()):
            raise ValueError("it must be an object of rows, each an object")
        return [{"index": number, **cells} for number, cells in parts.items()]
    raise ValueError(f'orient is {orient!r}; allowed: "split", "index"')


def _parse_net(text: str, reference: str) -> dict[str, Any]:
    """Check the file's type and version, and return its tables and scalar values."""
    try:
        file = json.loads(text)
        net = file.get("_object") if isinstance(file, dict) else None
        if isinstance(net, str):
            net = json.loads(net)
    except (ValueError, RecursionError) as error:
        message = f"is not JSON: {error}; {REMEDY}, without an encryption key"
        raise InputError([Problem(reference, message)]) from error
    if not isinstance(net, dict) or file.get("_class") != "pandapowerNet":
        message = f"is not a network of pandapower 2 or 3; {REMEDY}"
        raise InputError([Problem(reference, message)])
    version = str(net.get("format_version", net.get("version", "")))
    major = version.partition(".")[0]
    if not major.isdecimal() or int(major) < OLDEST_MAJOR:
        message = f"format_version is {shown(version)}; allowed: {OLDEST_MAJOR} or later; {REMEDY}"
        raise InputError([Problem(reference, message)])
    return net
