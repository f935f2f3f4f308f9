"""Reader for power-grid-model's JSON format; it does not need power-grid-model.

Ids combine the component type and its number: node 3 is `bus-3` and line 7 is `line-7`.

Source: power-grid-model, user manual, "Components" and "Serialization format specification",
release 1.12.
"""

import json
import math
from typing import Any

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model.grid import (
    CONSTANT_POWER,
    BranchEnd,
    Bus,
    EquivalentCircuit,
    ExternalGrid,
    Line,
    Network,
    NominalLoad,
    Shunt,
    Switch,
    SwitchKind,
    Transformer,
    VoltageShares,
)
from gridpact.energy.grid.checks import check_network
from gridpact.energy.grid.rows import POSITIVE, Row, Source

FREQUENCY_HZ = 50.0
"""System frequency; the format does not store it, and 50 Hz is power-grid-model's default."""
SHORT_CIRCUIT_VA = 1e10
RX_RATIO = 0.1
"""Default short-circuit power and R/X ratio of a source, as in power-grid-model."""
VOLTAGE_SHARES = (CONSTANT_POWER, VoltageShares(impedance=1.0), VoltageShares(current=1.0))
"""ZIP shares, indexed by the `type` of a load or generator."""
TAP_ABSENT = -128
"""Value that power-grid-model writes for a missing tap position or limit."""
IGNORED_SUFFIXES = ("sensor", "fault", "regulator")
"""Name suffixes of components that do not affect a power flow with fixed taps."""
REMEDIES = {
    "three_winding_transformer": "replace it by transformers with two windings",
    "generic_branch": "replace it by a line or a transformer",
    "asym_line": "replace it by a line",
    "voltage_regulator": "remove it and give its load a reactive power",
}
SUPPORTED = frozenset(
    {
        "asym_gen",
        "asym_load",
        "line",
        "link",
        "node",
        "shunt",
        "source",
        "sym_gen",
        "sym_load",
        "transformer",
    }
)
Tables = dict[str, list[Row]]


def load_pgm_json(text: str, reference: str) -> Network:
    """Read a network from a power-grid-model input file.

    Raises:
        InputError: all problems in the file, by component and id, including unsupported components
            that are in service and would affect the power flow.
    """
    source = Source(reference)
    tables = _parse_tables(text, source)
    for name in sorted(tables):
        _check_supported(name, tables[name], source)
    lines, transformers = tables.get("line", []), tables.get("transformer", [])
    network = Network(
        reference=reference,
        frequency_hz=FREQUENCY_HZ,
        buses=tuple(_read_bus(row) for row in tables.get("node", [])),
        lines=tuple(_read_line(row) for row in lines),
        transformers=tuple(_read_transformer(row) for row in transformers),
        external_grids=tuple(_read_external_grid(row) for row in tables.get("source", [])),
        switches=(
            *(_read_link(row) for row in tables.get("link", [])),
            *_open_end_switches(lines, "line", SwitchKind.LINE),
            *_open_end_switches(transformers, "transformer", SwitchKind.TRANSFORMER),
        ),
        shunts=tuple(_read_shunt(row) for row in tables.get("shunt", [])),
        loads=tuple(_read_loads(tables)),
        unsupported=tuple(source.unsupported),
    )
    check_network(network, source)
    return network


def _parse_tables(text: str, source: Source) -> Tables:
    """Group rows by component type; a row is an object, or a list that follows `attributes`."""
    try:
        file = json.loads(text)
    except (ValueError, RecursionError) as error:
        message = f"is not JSON: {error}; write it with power-grid-model's json_serialize_to_file"
        raise InputError([Problem(source.reference, message)]) from error
    data = file.get("data") if isinstance(file, dict) else None
    kind = file.get("type") if isinstance(file, dict) else None
    if not isinstance(data, dict) or kind != "input" or file.get("is_batch"):
        message = (
            f"type = {shown(kind)}: is not an input file of power-grid-model; allowed: an object "
            'with type "input", is_batch false and data by component'
        )
        raise InputError([Problem(source.reference, message)])
    attributes = file.get("attributes")
    columns_of = attributes if isinstance(attributes, dict) else {}
    tables: Tables = {}
    for name, rows in data.items():
        if not isinstance(rows, list):
            source.add(f"{source.reference}: {name}", "is not a list of components; correct it")
            continue
        for number, row in enumerate(rows):
            values = _row_values(row, columns_of.get(name))
            if values is None:
                where = f"{source.reference}: {name}[{number}]"
                source.add(
                    where, f"{shown(row)} is neither an object nor a list that matches attributes"
                )
            else:
                where = f"{source.reference}: {name} {shown(values.get('id'))}"
                tables.setdefault(name, []).append(Row(source, where, values))
    return tables


def _row_values(row: object, columns: object) -> dict[str, Any] | None:
    if isinstance(row, dict):
        return row
    if isinstance(row, list) and isinstance(columns, list) and len(row) == len(columns):
        return dict(zip(map(str, columns), row, strict=True))
    return None


def _check_supported(name: str, rows: list[Row], source: Source) -> None:
    """Reject unsupported components that affect the power flow; list harmless ones as skipped."""
    if name in SUPPORTED:
        return
    if name.endswith(IGNORED_SUFFIXES) and name not in REMEDIES:
        effect = "; taps stay where the file has them" if name.endswith("regulator") else ""
        source.unsupported.append(f"{name}: {len(rows)}{effect}")
        return
    out_of_service = 0
    for row in rows:
        states = ("status", "from_status", "to_status", "status_1", "status_2", "status_3")
        status_columns = [state for state in states if row.has_value(state)]
        if status_columns and not any(row.flag(state) for state in status_columns):
            out_of_service += 1
        else:
            remedy = REMEDIES.get(name, "remove it")
            row.problem(
                f"{name} is in service, but not supported; {remedy}, or set its status to 0"
            )
    if out_of_service:
        source.unsupported.append(f"{name}: {out_of_service} out of service")


def _read_id(row: Row, kind: str, column: str = "id") -> str:
    return f"{kind}-{row.integer(column, low=0)}"


def _read_bus(row: Row) -> Bus:
    return Bus(
        _read_id(row, "bus"), "", row.number("u_rated", low=POSITIVE) / 1000, in_service=True
    )


def _is_connected(row: Row) -> bool:
    """Return whether a branch is connected at one end or both; an open end becomes a switch."""
    return row.flag("from_status") or row.flag("to_status")


def _read_line(row: Row) -> Line:
    """Read a line as 1 km long, as the format has no lengths; `tan1` is the ratio G / B."""
    c_nf = row.number("c1", 0, low=0) * 1e9
    omega = 2 * math.pi * FREQUENCY_HZ
    return Line(
        line_id=_read_id(row, "line"),
        from_bus=_read_id(row, "bus", "from_node"),
        to_bus=_read_id(row, "bus", "to_node"),
        length_km=1.0,
        r_ohm_per_km=row.number("r1", low=0),
        x_ohm_per_km=row.number("x1"),
        c_nf_per_km=c_nf,
        g_us_per_km=row.number("tan1", 0, low=0) * omega * c_nf * 1e-3,
        max_i_a=row.number("i_n", math.inf, low=POSITIVE, high=math.inf),
        parallel=1,
        in_service=_is_connected(row),
    )


def _read_transformer(row: Row) -> Transformer:
    sn_va = row.number("sn", low=POSITIVE)
    from_v, to_v = row.number("u1", low=POSITIVE), row.number("u2", low=POSITIVE)
    at_from = row.integer("tap_side", 0, low=0, high=1) == 0
    low = row.integer("tap_min", low=-127, high=127)
    high = row.integer("tap_max", low=-127, high=127)
    neutral = _read_tap(row, "tap_nom", 0)
    position = _read_tap(row, "tap_pos", neutral)
    if not min(low, high) <= position <= max(low, high):
        row.problem(f"tap_pos = {position}; allowed: {low} to {high}; correct it")
    step_v = row.number("tap_size", low=0) * (1 if high > low else -1)
    vk, pk = (
        _interpolate_at_tap(row, name, position, (low, neutral, high)) for name in ("uk", "pk")
    )
    return Transformer(
        transformer_id=_read_id(row, "transformer"),
        from_bus=_read_id(row, "bus", "from_node"),
        to_bus=_read_id(row, "bus", "to_node"),
        sn_mva=sn_va * 1e-6,
        from_kv=from_v / 1000,
        to_kv=to_v / 1000,
        vk_percent=100 * vk,
        vkr_percent=100 * pk / sn_va,
        pfe_kw=row.number("p0", low=0) / 1000,
        i0_percent=100 * row.number("i0", low=0),
        shift_degree=30.0 * row.integer("clock", low=-12, high=12),
        tap_end=BranchEnd.FROM if at_from else BranchEnd.TO,
        tap_position=position,
        tap_neutral=neutral,
        tap_step_percent=100 * step_v / (from_v if at_from else to_v),
        parallel=1,
        derating=1.0,
        circuit=EquivalentCircuit.PI,
        in_service=_is_connected(row),
    )


def _read_tap(row: Row, column: str, default: int) -> int:
    value = row.integer(column, TAP_ABSENT, low=-128, high=127)
    return default if value == TAP_ABSENT else value


def _interpolate_at_tap(row: Row, name: str, position: int, taps: tuple[int, int, int]) -> float:
    """Interpolate a nameplate value linearly between the neutral tap and the tap limit.

    Source: power-grid-model, user manual, "Transformer".
    """
    nominal = row.number(name, low=POSITIVE) if name == "uk" else row.number(name, low=0)
    low, neutral, high = taps
    if min(neutral, high) <= position <= max(neutral, high):
        end, at_end = high, row.number(f"{name}_max", nominal)
    else:
        end, at_end = low, row.number(f"{name}_min", nominal)
    if end == neutral:
        return nominal
    return nominal + (at_end - nominal) * (position - neutral) / (end - neutral)


def _read_external_grid(row: Row) -> ExternalGrid:
    return ExternalGrid(
        external_grid_id=_read_id(row, "source"),
        bus=_read_id(row, "bus", "node"),
        vm_pu=row.number("u_ref", low=POSITIVE),
        va_degree=math.degrees(row.number("u_ref_angle", 0)),
        short_circuit_mva=row.number("sk", SHORT_CIRCUIT_VA, low=POSITIVE, high=math.inf) * 1e-6,
        rx_ratio=row.number("rx_ratio", RX_RATIO, low=0),
        in_service=row.flag("status"),
    )


def _read_link(row: Row) -> Switch:
    return Switch(
        switch_id=_read_id(row, "link"),
        bus=_read_id(row, "bus", "from_node"),
        kind=SwitchKind.BUS,
        element=_read_id(row, "bus", "to_node"),
        closed=row.flag("from_status") and row.flag("to_status"),
    )


def _open_end_switches(rows: list[Row], name: str, kind: SwitchKind) -> list[Switch]:
    """Return an open switch for each branch that is connected at only one end."""
    switches = []
    for row in rows:
        if _is_connected(row):
            for end in ("from", "to"):
                if not row.flag(f"{end}_status"):
                    branch = _read_id(row, name)
                    bus = _read_id(row, "bus", f"{end}_node")
                    switches.append(Switch(f"{branch}-{end}", bus, kind, branch, closed=False))
    return switches


def _read_shunt(row: Row) -> Shunt:
    return Shunt(
        _read_id(row, "shunt"),
        _read_id(row, "bus", "node"),
        row.number("g1"),
        row.number("b1"),
        row.flag("status"),
    )


def _read_loads(tables: Tables) -> list[NominalLoad]:
    """Read the loads and generators in service, summing the phases of asymmetric ones."""
    loads = []
    for name, sign in (("sym_load", 1), ("sym_gen", -1), ("asym_load", 1), ("asym_gen", -1)):
        for row in tables.get(name, []):
            if row.flag("status"):
                shares = VOLTAGE_SHARES[row.integer("type", 0, low=0, high=len(VOLTAGE_SHARES) - 1)]
                loads.append(
                    NominalLoad(
                        _read_id(row, name.replace("_", "-")),
                        _read_id(row, "bus", "node"),
                        sign * row.total("p_specified"),
                        sign * row.total("q_specified"),
                        p_shares=shares,
                        q_shares=shares,
                    )
                )
    return loads
