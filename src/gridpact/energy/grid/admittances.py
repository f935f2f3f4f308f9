"""Common pi model of lines and transformers: series impedance, shunt, ratio and phase shift.

Impedances and admittances are referred to the to-side. They are computed here, not by the solver,
so that every file format gives the same branch: power-grid-model has only the pi model of a
transformer, and pandapower's T model changes voltages by up to 3e-6 pu.
"""

import cmath
import math
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.grid import BranchEnd, EquivalentCircuit

if TYPE_CHECKING:
    from gridpact.core.model.grid import FloatArray, Line, Network, Transformer

KV_A_PER_MVA = 1000 / math.sqrt(3)
"""Three-phase current of 1 MVA at 1 kV, in A."""


@dataclass(frozen=True, slots=True)
class Branches:
    """Electrical parameters of L branches, lines before transformers; each has shape (L,)."""

    r_ohm: FloatArray
    x_ohm: FloatArray
    g_s: FloatArray
    """Total shunt conductance of both ends, in S."""
    b_s: FloatArray
    """Total shunt susceptance of both ends, in S."""
    ratio: FloatArray
    """Off-nominal turns ratio: the winding voltage ratio divided by the nominal voltage ratio."""
    shift_radian: FloatArray
    """Angle by which the to-side lags the from-side."""
    from_max_a: FloatArray
    """Continuous current rating at the from-end; infinite if unknown."""
    to_max_a: FloatArray


def build_branches(network: Network) -> Branches:
    """Compute the electrical parameters of all lines and transformers."""
    nominal_kv = {bus.bus_id: bus.nominal_kv for bus in network.buses}
    rows = [
        *(line_parameters(line, network.frequency_hz) for line in network.lines),
        *(transformer_parameters(transformer, nominal_kv) for transformer in network.transformers),
    ]
    table = np.array(rows, dtype=np.float64).reshape(-1, 8).T
    return Branches(*(np.ascontiguousarray(column) for column in table))


def line_parameters(line: Line, frequency_hz: float) -> tuple[float, ...]:
    """Return a line's values of the fields of `Branches`."""
    series = line.length_km / line.parallel
    shunt = line.length_km * line.parallel
    max_a = line.max_i_a * line.parallel
    return (
        line.r_ohm_per_km * series,
        line.x_ohm_per_km * series,
        line.g_us_per_km * shunt * 1e-6,
        2 * math.pi * frequency_hz * line.c_nf_per_km * shunt * 1e-9,
        1.0,
        0.0,
        max_a,
        max_a,
    )


def transformer_parameters(
    transformer: Transformer, nominal_kv: dict[str, float]
) -> tuple[float, ...]:
    """Convert a transformer's nameplate data to pi-model parameters.

    The tap changer adds a voltage to the rated voltage of its winding, at an angle if it also
    shifts the phase; percentage values refer to the tapped voltage. The T model has the admittance
    y between two halves of the series impedance z. Its pi equivalent has the impedance z (1 + z y /
    4) and the admittance y / (1 + z y / 4).

    Source: pandapower, documentation of the transformer model, release 3.5.
    """
    tap_pu = (
        (transformer.tap_position - transformer.tap_neutral) * transformer.tap_step_percent / 100
    )
    factor = 1 + cmath.rect(tap_pu, math.radians(transformer.tap_step_degree))
    from_kv = transformer.from_kv * (abs(factor) if transformer.tap_end == BranchEnd.FROM else 1)
    to_kv = transformer.to_kv * (abs(factor) if transformer.tap_end == BranchEnd.TO else 1)
    lag = cmath.phase(factor) * (1 if transformer.tap_end == BranchEnd.FROM else -1)
    base_ohm = to_kv**2 / transformer.sn_mva
    z_pu, r_pu = transformer.vk_percent / 100, transformer.vkr_percent / 100
    series = complex(r_pu, math.sqrt(max(0.0, z_pu**2 - r_pu**2))) * base_ohm
    no_load_pu, iron_loss_pu = (
        transformer.i0_percent / 100,
        transformer.pfe_kw / 1000 / transformer.sn_mva,
    )
    shunt = complex(iron_loss_pu, -math.sqrt(max(0.0, no_load_pu**2 - iron_loss_pu**2))) / base_ohm
    if transformer.circuit == EquivalentCircuit.T:
        t_to_pi = 1 + series * shunt / 4
        series, shunt = series * t_to_pi, shunt / t_to_pi
    series, shunt = series / transformer.parallel, shunt * transformer.parallel
    nominal_ratio = nominal_kv[transformer.from_bus] / nominal_kv[transformer.to_bus]
    max_ka_kv = transformer.sn_mva * transformer.parallel * transformer.derating * KV_A_PER_MVA
    return (
        series.real,
        series.imag,
        shunt.real,
        shunt.imag,
        from_kv / to_kv / nominal_ratio,
        math.radians(transformer.shift_degree) + lag,
        max_ka_kv / transformer.from_kv,
        max_ka_kv / transformer.to_kv,
    )
