"""Checks that the results of pandapower's elements still satisfy the elements' equations.

Rows have their results under the prefix `res_`. A file lacks the solver's options, so a result
passes if any choice of options explains it.
"""

import cmath
import math
from dataclasses import replace
from itertools import product
from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.model.grid import CONSTANT_POWER, EquivalentCircuit
from gridpact.core.units import W_PER_MW
from gridpact.energy.grid.admittances import line_parameters, transformer_parameters
from gridpact.energy.grid.loads import factor_at
from gridpact.energy.grid.pandapower_tables import read_line, read_loads, read_transformer
from gridpact.energy.grid.rows import Row, Source

if TYPE_CHECKING:
    from collections.abc import Mapping

_EQUAL_PU = 1e-7
"""Voltage error that rounding explains; older files have only ten decimals."""
_EQUAL_DROP = 1e-4
"""Error of a branch's voltage drop, as a share of it, that another solver's model explains."""


def fits_branch(
    table: str, cells: Mapping[str, Any], hertz: float, *buses: Row, is_ac: bool
) -> bool:
    """Return whether a branch's saved power causes the saved voltage drop between its buses.

    A branch that gridpact cannot model, such as one with a negative resistance, passes.
    """
    source = Source("")
    row = Row(source, "", cells)
    from_kv, to_kv = (bus.number("vn_kv") for bus in buses)
    if table == "line":
        line = read_line(row)
        heated = replace(line, r_ohm_per_km=row.number("res_r_ohm_per_km", line.r_ohm_per_km))
        models = [line_parameters(heated, hertz)]
        to_kv = from_kv  # pandapower's base of a line
    elif table == "trafo":
        unit = read_transformer(row, source)
        # Without `calculate_voltage_angles`, only the tap changer shifts the phase.
        shifts = unit.shift_degree, unit.shift_degree - row.number("shift_degree", 0)
        nominal_kv = {unit.from_bus: from_kv, unit.to_bus: to_kv}
        models = [
            transformer_parameters(replace(unit, circuit=circuit, shift_degree=shift), nominal_kv)
            for circuit, shift in product(EquivalentCircuit, shifts)
        ]
    elif table == "impedance":
        ohm = to_kv**2 / row.number("sn_mva")
        series = (row.number(f"{part}ft_pu") * ohm for part in "rx")
        models = [(*series, *(2 * row.number(f"{part}f_pu", 0) / ohm for part in "gb"), 1, 0)]
    else:
        return True
    side = "hv" if table == "trafo" else "from"
    power = complex(row.number(f"res_p_{side}_mw", 0), row.number(f"res_q_{side}_mvar", 0))
    if source.problems or source.unsupported:
        return True
    return any(_fits_model(model, power / to_kv**2, *buses, is_ac=is_ac) for model in models)


def _fits_model(model: tuple[float, ...], power: complex, *buses: Row, is_ac: bool) -> bool:
    """Check the pi model's equation at the from-end; `power` is in MVA per kV^2."""
    r_ohm, x_ohm, g_s, b_s, ratio, shift_radian = model[:6]
    from_radian, to_radian = (math.radians(bus.number("res_va_degree")) for bus in buses)
    angle = from_radian - shift_radian - to_radian
    drop: complex
    if is_ac:
        from_pu = buses[0].number("res_vm_pu", 1) / ratio
        drop = from_pu - cmath.rect(buses[1].number("res_vm_pu", 1), -angle)
        current = power.conjugate() / from_pu - complex(g_s, b_s) / 2 * from_pu
        expected = complex(r_ohm, x_ohm) * current
    else:
        drop = angle
        expected = x_ohm * ratio * power.real
    return cmath.isclose(drop, expected, rel_tol=_EQUAL_DROP, abs_tol=_EQUAL_PU)


def compute_powers(table: str, row: Row, bus: Row) -> tuple[complex, complex]:
    """Return a unit's power in MVA at 1 pu and at the saved voltage, signed as its result is."""
    vm_pu = bus.number("res_vm_pu", 1)
    if table == "shunt":
        power = complex(row.number("p_mw", 0), row.number("q_mvar", 0)) * row.number("step", 1)
        power *= (bus.number("vn_kv") / row.number("vn_kv", bus.number("vn_kv"))) ** 2
        return power, power * vm_pu**2
    if table == "ward":
        fixed, shunt = (complex(row.number(f"p{x}_mw"), row.number(f"q{x}_mvar")) for x in "sz")
        return fixed + shunt, fixed + shunt * vm_pu**2
    if table in {"gen", "ext_grid"}:  # The solver chooses their reactive power.
        p_mw = row.number("p_mw", 0) * row.number("scaling", 1)
        return (complex(p_mw, row.number("res_q_mvar", 0)),) * 2
    (load,) = read_loads({table: [row]})
    power = complex(load.p_w, load.q_var) / (-W_PER_MW if table.endswith("sgen") else W_PER_MW)
    if load.p_shares == load.q_shares == CONSTANT_POWER:
        return power, power
    p, q = (factor_at(part, np.array([vm_pu])).item() for part in (load.p_shares, load.q_shares))
    return power, complex(power.real * p, power.imag * q)
