"""Reader for pandapower's networks, in memory or saved by `to_json`; it does not need pandapower.

The file is a JSON object with one nested JSON string per data frame, written by pandas with
`orient="split"`. Early 2.x releases also nest the whole network in such a string.
`pandapower_tables` maps the tables to network elements.
"""

import json
import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from gridpact.core.errors import InputError, Problem, shown
from gridpact.energy.grid.pandapower_tables import Frames, network_of_frames

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.core.model.grid import Network

OLDEST_MAJOR = 2
"""Oldest supported major version; version 1 had different columns, in kW."""
DEFAULT_HZ = 50.0
REMEDY = "save it again with pandapower.to_json(net, file) of pandapower 2 or 3"
_OTHER_RESULTS = re.compile(r"res_\w+_(sc|3ph|est)")
"""Results of short circuits, unbalanced flows and state estimation. They are never needed, and
have other layouts: `calc_sc` leaves tables without columns, or with an index of two levels."""


@dataclass(frozen=True, slots=True)
class PandapowerNet:
    """The content of a pandapower network."""

    reference: str
    """Name of the network in messages."""
    frames: Frames
    values: Mapping[str, Any]
    """All unconverted values by name, such as `f_hz` and `converged`."""

    @property
    def has_results(self) -> bool:
        """Whether the network holds a solved power flow or optimal power flow."""
        is_solved = self.values.get("converged") or self.values.get("OPF_converged")
        return bool(is_solved and self.frames.get("res_bus"))

    def build_network(self) -> Network:
        """Return the input of gridpact's power flow, or raise InputError with all problems."""
        hertz = self.values.get("f_hz", DEFAULT_HZ)
        if isinstance(hertz, bool) or not isinstance(hertz, int | float) or not 0 < hertz < 1000:
            message = f"{shown(hertz)} is not a frequency; allowed: a number from 0 to 1000"
            raise InputError([Problem(f"{self.reference}: f_hz", f"{message}; correct it")])
        return network_of_frames(self.frames, float(hertz), self.reference)


def convert_net(net: Mapping[str, Any], reference: str) -> PandapowerNet:
    """Convert a network in memory, with the cells that its file would have."""
    frames = {
        name: rows_of_frame(table.to_json(orient="split", double_precision=15, default_handler=str))
        for name, table in net.items()
        if hasattr(table, "columns") and len(table) and not _OTHER_RESULTS.fullmatch(name)
    }
    return PandapowerNet(reference, frames, net)


def load_pandapower_json(text: str, reference: str) -> Network:
    """Read a network from a pandapower 2 or 3 file.

    Raises:
        InputError: all problems in the file, by table and index.
    """
    return read_net(text, reference).build_network()


def read_net(text: str, reference: str) -> PandapowerNet:
    """Read the content of a pandapower file.

    Raises:
        InputError: the file or one of its tables is invalid.
    """
    net = _parse_net(text, reference)
    frames: Frames = {}
    problems = []
    for name, value in net.items():
        is_table = isinstance(value, dict) and value.get("_class") == "DataFrame"
        if not is_table or _OTHER_RESULTS.fullmatch(name):
            continue
        try:
            frames[name] = rows_of_frame(value.get("_object"), str(value.get("orient", "split")))
        except ValueError as error:
            message = f"is not a table of pandapower: {error}; {REMEDY}"
            problems.append(Problem(f"{reference}: {name}", message))
    if problems:
        raise InputError(problems)
    return PandapowerNet(reference, frames, net)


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
