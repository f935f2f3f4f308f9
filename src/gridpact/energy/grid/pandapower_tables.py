"""Conversion of pandapower's tables to a network, with checks for unsupported elements.

Ids combine the element type and pandapower's index, such as `bus-12`, because names may be missing
or repeated.

Source: pandapower's documentation of its elements and its branch model, release 3.5.
"""

import math
from dataclasses import replace
from typing import Any

from gridpact.core.errors import shown
from gridpact.core.model.grid import (
    Bus,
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
from gridpact.energy.grid.csv_folder import TAP_ENDS, Tap, external_grid_of, line_of, transformer_of
from gridpact.energy.grid.rows import POSITIVE, Row, Source

Frames = dict[str, list[dict[str, Any]]]
"""The rows of each table, as dictionaries by column name."""

SUPPORTED = frozenset(
    {
        "asymmetric_load",
        "asymmetric_sgen",
        "bus",
        "ext_grid",
        "gen",
        "line",
        "load",
        "motor",
        "sgen",
        "shunt",
        "storage",
        "switch",
        "trafo",
    }
)
"""Tables that become part of the network."""
METADATA = frozenset({"bus_geodata", "dtypes", "line_geodata", "parameters"})
"""Tables that hold only metadata."""
IGNORED = frozenset({"bus_dc", "controller", "group", "measurement", "poly_cost", "pwl_cost"})
"""Elements that do not affect a power flow, even when in service."""
REMEDIES = {
    "dcline": "replace it by a load and a static generator",
    "impedance": "replace it by a line with the same impedance",
    "svc": "replace it by a shunt",
    "tcsc": "replace it by a line",
    "trafo3w": "replace it by transformers with two windings",
    "ward": "replace it by a load and a shunt",
    "xward": "replace it by a load and a shunt",
}
UNSUPPORTED = "unsupported_element"
"""Code of the problems that only gridpact's own power flow has."""
SWITCH_KINDS = {"b": SwitchKind.BUS, "l": SwitchKind.LINE, "t": SwitchKind.TRANSFORMER}
ELEMENT_IDS = {"b": "bus", "l": "line", "t": "transformer"}
EQUAL_LEAKAGE = 0.5
"""Default share of the series impedance on the high-voltage side."""


def network_of_frames(frames: Frames, frequency_hz: float, reference: str) -> Network:
    """Build a network from pandapower's tables.

    Raises:
        InputError: all problems in the tables, including unsupported elements that are in service
            and would affect the power flow.
    """
    source = Source(reference)
    tables = {
        name: [Row(source, f"{reference}: {name} {shown(row['index'])}", row) for row in rows]
        for name, rows in frames.items()
    }
    for name in sorted(tables):
        _check_supported(name, tables[name], frames[name], source)
    controlled = [row for row in tables.get("gen", []) if row.flag("in_service", default=True)]
    slack = [row for row in controlled if row.flag("slack", default=False)]
    network = Network(
        reference=reference,
        frequency_hz=frequency_hz,
        buses=tuple(_read_bus(row) for row in tables.get("bus", [])),
        lines=tuple(read_line(row) for row in tables.get("line", [])),
        transformers=tuple(read_transformer(row, source) for row in tables.get("trafo", [])),
        external_grids=(
            *(
                external_grid_of(row, _read_id(row, "external-grid"), _read_id(row, "bus", "bus"))
                for row in tables.get("ext_grid", [])
            ),
            *(
                replace(
                    external_grid_of(row, _read_id(row, "gen"), _read_id(row, "bus", "bus")),
                    is_generator=True,
                )
                for row in slack
            ),
        ),
        switches=tuple(
            _read_switch(row) for row in tables.get("switch", []) if row.text("et", "") != "t3"
        ),
        shunts=tuple(_read_shunt(row) for row in tables.get("shunt", [])),
        loads=tuple(read_loads(tables)),
        unsupported=tuple(source.unsupported),
    )
    check_network(network, source)
    return network


def _check_supported(
    name: str, rows: list[Row], frame: list[dict[str, Any]], source: Source
) -> None:
    """Reject unsupported elements that affect the power flow; list harmless ones as skipped."""
    if not rows or name in METADATA or name.startswith(("res_", "_")):
        return
    if name in IGNORED or (name not in SUPPORTED and "in_service" not in frame[0]):
        effect = "; taps and powers stay as the file has them" if name == "controller" else ""
        source.unsupported.append(f"{name}: {len(rows)}{effect}")
        return
    if name in SUPPORTED and name not in {"gen", "switch"}:
        return
    skipped = 0
    for row in rows:
        if name == "switch":
            skipped += row.text("et", "") == "t3"
        elif not row.flag("in_service", default=True):
            skipped += 1
        elif name != "gen":
            remedy = REMEDIES.get(name, "remove it")
            row.problem(
                f"{name} is in service, but not supported; {remedy}, or set it out of service",
                UNSUPPORTED,
            )
        elif not row.flag("slack", default=False):
            row.problem(
                "a generator that controls its voltage is in service, but not supported; replace "
                "it by a static generator, or set it out of service",
                UNSUPPORTED,
            )
    if skipped:
        reason = "of transformers with three windings" if name == "switch" else "out of service"
        source.unsupported.append(f"{name}: {skipped} {reason}")


def _read_id(row: Row, kind: str, column: str = "index") -> str:
    return f"{kind}-{row.integer(column, low=0)}"


def _read_bus(row: Row) -> Bus:
    return Bus(
        _read_id(row, "bus"),
        row.text("name", ""),
        row.number("vn_kv", low=POSITIVE),
        row.flag("in_service", default=True),
    )


def read_line(row: Row) -> Line:
    """Read a row of the table `line`."""
    return line_of(
        row, _read_id(row, "line"), _read_id(row, "bus", "from_bus"), _read_id(row, "bus", "to_bus")
    )


def read_transformer(row: Row, source: Source) -> Transformer:
    """Read a row of the table `trafo`; `source` collects what the model leaves out."""
    in_service = row.flag("in_service", default=True)
    tap = _read_tap(row, source) if in_service else Tap(0.0, 0.0)
    if in_service:
        _reject_unsupported_taps(row)
        _note_leakage(row, source)
    ids = (
        _read_id(row, "transformer"),
        _read_id(row, "bus", "hv_bus"),
        _read_id(row, "bus", "lv_bus"),
    )
    return transformer_of(row, *ids, tap)


def _read_tap(row: Row, source: Source) -> Tap:
    """Read the tap changer; its step is 0 if pandapower would ignore it.

    Release 3 needs `tap_changer_type`; release 2 has the boolean `tap_phase_shifter` instead.
    """
    neutral = row.number("tap_neutral", 0)
    position = row.number("tap_pos", neutral)
    step_percent = row.number("tap_step_percent", 0)
    step_degree = row.number("tap_step_degree", 0)
    if position == neutral:
        return Tap(position, neutral, step_percent, step_degree)
    if row.has("tap_changer_type"):
        kind = row.text("tap_changer_type", "")
    else:
        kind = "Ideal" if row.flag("tap_phase_shifter", default=False) else "Ratio"
    if kind not in {"Ratio", "Symmetrical", "Ideal"} or not row.has_value("tap_side"):
        source.unsupported.append(
            f"{source.short(row.where)}: tap_pos = {position:g} has no effect, as tap_changer_type "
            "or tap_side does not define the tap changer"
        )
        return Tap(position, neutral)
    low, high = row.number("tap_min", -math.inf), row.number("tap_max", math.inf)
    if not low <= position <= high:
        row.problem(f"tap_pos = {position:g}; allowed: {low:g} to {high:g}; correct it")
    if kind != "Ideal":
        return Tap(position, neutral, step_percent, step_degree)
    shift = _ideal_shift(row, position - neutral, step_percent, step_degree)
    at_hv = row.choice("tap_side", TAP_ENDS, "hv") == "hv"
    return Tap(position, neutral, shift_degree=shift if at_hv else -shift)


def _ideal_shift(row: Row, steps: float, step_percent: float, step_degree: float) -> float:
    """Return the angle in degrees by which an ideal phase shifter rotates the voltage.

    A step in percent is the chord of that angle on the unit circle; the magnitude is unchanged.
    """
    if step_percent and step_degree:
        row.problem(
            f"tap_step_percent = {step_percent:g} and tap_step_degree = {step_degree:g} both give "
            "the step of an ideal phase shifter; leave one of them empty"
        )
    half_chord = steps * step_percent / 200
    if abs(half_chord) > 1:
        row.problem(
            f"tap_step_percent = {step_percent:g} over {steps:g} steps shifts the phase by more "
            "than 180 degrees; correct tap_pos or the step"
        )
        return 0.0
    return steps * step_degree + 2 * math.degrees(math.asin(half_chord))


def _reject_unsupported_taps(row: Row) -> None:
    """Reject tap-dependent impedances and a second tap changer."""
    for column in ("tap_dependency_table", "tap_dependent_impedance"):
        if row.has_value(column) and row.flag(column):
            row.problem(
                f"{column} is true, and impedances that depend on the tap are not supported; "
                "write the values at the present tap into the transformer and set it to false",
                UNSUPPORTED,
            )
    if row.has_value("tap2_pos") and row.number("tap2_pos") != row.number("tap2_neutral", 0):
        row.problem(
            "a second tap changer is not supported; put tap2_pos into its neutral position",
            UNSUPPORTED,
        )


def _note_leakage(row: Row, source: Source) -> None:
    """Report the voltage error from modelling an unequal leakage split as equal halves.

    The error arises because the no-load current passes through a different share of the impedance.
    """
    for column in ("leakage_resistance_ratio_hv", "leakage_reactance_ratio_hv"):
        ratio = row.number(column, EQUAL_LEAKAGE)
        if ratio != EQUAL_LEAKAGE:
            drop_pu = row.number("vk_percent") * row.number("i0_percent", 0) * 1e-4
            moved_pu = abs(ratio - EQUAL_LEAKAGE) * drop_pu
            source.unsupported.append(
                f"{source.short(row.where)}: {column} = {ratio:g} is taken as {EQUAL_LEAKAGE:g}, "
                f"which moves the voltage behind it by up to {moved_pu:.1g} pu"
            )


def _read_switch(row: Row) -> Switch:
    et = row.choice("et", SWITCH_KINDS)
    closed = row.flag("closed", default=True)
    if et == "b" and closed and row.number("z_ohm", 0, low=0) > 0:
        row.problem(
            f"z_ohm = {row.number('z_ohm'):g}: closed switches with an impedance are not "
            "supported; set it to 0, or replace the switch by a line",
            UNSUPPORTED,
        )
    return Switch(
        switch_id=_read_id(row, "switch"),
        bus=_read_id(row, "bus", "bus"),
        kind=SWITCH_KINDS[et],
        element=_read_id(row, ELEMENT_IDS[et], "element"),
        closed=closed,
    )


def _read_shunt(row: Row) -> Shunt:
    """Read a shunt; its power is per step at its own rated voltage, and MW / kV^2 gives S."""
    voltage_squared = row.number("vn_kv", low=POSITIVE) ** 2
    if row.has_value("step_dependency_table") and row.flag("step_dependency_table"):
        row.problem(
            "step_dependency_table is true, which is not supported; write p_mw and q_mvar",
            UNSUPPORTED,
        )
    step = row.number("step", 1, low=0)
    return Shunt(
        shunt_id=_read_id(row, "shunt"),
        bus=_read_id(row, "bus", "bus"),
        conductance_s=step * row.number("p_mw", 0) / voltage_squared,
        susceptance_s=-step * row.number("q_mvar", 0) / voltage_squared,
        in_service=row.flag("in_service", default=True),
    )


def read_loads(tables: dict[str, list[Row]]) -> list[NominalLoad]:
    """Read all in-service elements with a specified power, summing the three phases."""
    loads = []
    one_phase = [f"_{phase}_" for phase in "abc"]
    for table, sign, parts in (
        ("load", 1, ["_"]),
        ("sgen", -1, ["_"]),
        ("storage", 1, ["_"]),
        ("asymmetric_load", 1, one_phase),
        ("asymmetric_sgen", -1, one_phase),
        ("motor", 1, []),
    ):
        for row in tables.get(table, []):
            if not row.flag("in_service", default=True):
                continue
            scale = sign * row.number("scaling", 1) * 1e6
            p_mw = sum(row.number(f"p{part}mw", 0) for part in parts)
            q_mvar = sum(row.number(f"q{part}mvar", 0) for part in parts)
            if table == "motor":
                p_mw, q_mvar = _motor_power(row)
            loads.append(
                NominalLoad(
                    _read_id(row, table.replace("_", "-")),
                    _read_id(row, "bus", "bus"),
                    scale * p_mw,
                    scale * q_mvar,
                    p_shares=_voltage_shares(row, "p"),
                    q_shares=_voltage_shares(row, "q"),
                )
            )
    return loads


def _voltage_shares(row: Row, power: str) -> VoltageShares:
    """Read a load's ZIP shares for `p` or `q`; release 2 has one column for both."""
    impedance, current = (
        row.number(f"const_{part}_{power}_percent", row.number(f"const_{part}_percent", 0), low=0)
        for part in ("z", "i")
    )
    if impedance + current > 100:
        row.problem(
            f"const_z and const_i of {power} are {impedance:g} % and {current:g} %; allowed: up to "
            "100 % together; correct one of them"
        )
    return VoltageShares(impedance / 100, current / 100)


def _motor_power(row: Row) -> tuple[float, float]:
    """Return a motor's electrical power in MW and Mvar, computed from its mechanical power."""
    efficiency = row.number("efficiency_percent", 100, low=POSITIVE)
    p_mw = row.number("pn_mech_mw") / efficiency * row.number("loading_percent", 100)
    cos_phi = min(1.0, row.number("cos_phi", 1, low=POSITIVE))
    return p_mw, p_mw * math.tan(math.acos(cos_phi))
