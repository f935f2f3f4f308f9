"""Batch AC power flow with the Newton-Raphson solver of power-grid-model."""

import math
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.errors import InputError, Problem, invariant
from gridpact.core.model.grid import PowerFlow
from gridpact.core.units import W_PER_MW
from gridpact.energy.grid.admittances import build_branches
from gridpact.energy.grid.loads import factor_at
from gridpact.energy.grid.pgm_arrays import build_solver
from gridpact.energy.grid.topology import topology_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.grid import (
        BoolArray,
        FloatArray,
        IntArray,
        Network,
        NominalLoad,
    )

TOLERANCE_PU = 1e-10
"""Convergence tolerance: the largest voltage change in the last iteration.

The remaining error is far smaller, because Newton-Raphson converges quadratically.
"""
ITERATIONS_MAX = 20
"""Iteration limit; convergence takes 3 to 6 iterations, or about 10 near voltage collapse."""
CHUNK_VALUES = 2**17
"""Approximate number of bus values per batch of snapshots.

Intermediate arrays of this size fit in the CPU cache, so the results dominate memory use.
"""
BRANCH_ENDS = ("p_from", "p_to", "q_from", "q_to", "i_from", "i_to")
"""Branch attributes that are read from the solver's output."""
BRANCH_RESULTS = (
    "p_from_mw",
    "p_to_mw",
    "q_from_mvar",
    "q_to_mvar",
    "current_a",
    "loading_percent",
)
PROBLEMS_MAX = 20
"""Maximum number of non-finite loads that one error lists."""


def with_ideal_sources(network: Network) -> Network:
    """Return the network with each external grid as an ideal slack source at its bus.

    This is pandapower's model; power-grid-model places a source impedance in between.
    """
    grids = tuple(replace(grid, short_circuit_mva=math.inf) for grid in network.external_grids)
    return replace(network, external_grids=grids)


class GridModel:
    """A network prepared for power flow calculations."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self.topology = topology_of(network)
        self._branches = build_branches(network)
        busbars, node_index = np.unique(self.topology.busbar, return_inverse=True)
        self._busbar_count = len(busbars)
        self._node_index: IntArray = node_index.astype(np.int64)
        """Solver node index of each bus's busbar, shape (B,)."""
        self._sorted_buses = np.argsort(self._node_index, kind="stable")
        self._busbar_starts = np.searchsorted(
            self._node_index[self._sorted_buses], np.arange(self._busbar_count)
        )
        closed = self.topology.from_closed & self.topology.to_closed
        busbar = self.topology.busbar
        loop = busbar[self.topology.from_bus] == busbar[self.topology.to_bus]
        self._bypassed = closed & loop
        """Mask, shape (L,), of lines bypassed by closed switches; only their shunts remain."""
        self._bus_ids = tuple(bus.bus_id for bus in network.buses)
        self.position = {name: index for index, name in enumerate(self._bus_ids)}
        """Index of each bus in the network, by id."""
        self.branch_ids = (
            *(line.line_id for line in network.lines),
            *(transformer.transformer_id for transformer in network.transformers),
        )
        self._nominal_v = 1000 * np.array([bus.nominal_kv for bus in network.buses])
        self.solver: Any = self._build_solver(())
        """The `PowerGridModel` of power-grid-model, with one `sym_load` per busbar."""

    def flow(
        self,
        p_w: FloatArray | IntArray,
        q_var: FloatArray | IntArray | None = None,
        following: Sequence[NominalLoad] = (),
        *,
        threads: int = 1,
    ) -> PowerFlow:
        """Solve the power flow of each snapshot, independently of the others.

        Args:
            p_w: shape (S, B), net load in W in bus order; positive = consumption.
            q_var: shape (S, B), reactive load in var; positive = inductive. Defaults to zero.
            following: additional voltage-dependent loads, the same in every snapshot.
            threads: number of solver threads that share the snapshots.

        Returns:
            S snapshots, each with a convergence flag.

        Raises:
            InputError: a shape is wrong, or a load is not finite.
        """
        invariant(threads >= 1, f"{threads} threads")
        p_load = self._validate_load(p_w, "p_w", None)
        q_load = (
            np.zeros_like(p_load)
            if q_var is None
            else self._validate_load(q_var, "q_var", p_load.shape)
        )
        count = len(p_load)
        solved: dict[str, FloatArray] = {
            name: np.empty((count, columns))
            for name, columns in (
                *((name, len(self.network.buses)) for name in ("vm_pu", "va_degree")),
                *((name, len(self._bypassed)) for name in BRANCH_RESULTS),
                ("p_external_mw", len(self.network.external_grids)),
            )
        }
        losses_w = np.empty(count)
        converged = np.zeros(count, dtype=np.bool_)
        solver = self._build_solver(following) if following else self.solver
        chunk = max(1, CHUNK_VALUES // len(self.network.buses))
        for first in range(0, count, chunk):
            rows = slice(first, first + chunk)
            results, chunk_converged = self._solve(solver, p_load[rows], q_load[rows], threads)
            converged[rows] = chunk_converged
            losses_w[rows] = results.pop("losses_w")
            for name, values in results.items():
                solved[name][rows] = values
        for values in (losses_w, *solved.values()):
            values[~converged] = np.nan
        self._add_voltage_dependent_loads(following, solved["vm_pu"], p_load, q_load)
        return PowerFlow(
            bus_ids=self._bus_ids,
            branch_ids=self.branch_ids,
            external_grid_ids=tuple(grid.external_grid_id for grid in self.network.external_grids),
            from_bus=self.topology.from_bus,
            to_bus=self.topology.to_bus,
            busbar=self.topology.busbar,
            supplied=self.topology.supplied,
            p_load_w=p_load,
            q_load_var=q_load,
            losses_w=losses_w,
            converged=converged,
            **solved,
        )

    def _validate_load(
        self, values: FloatArray | IntArray, name: str, shape: tuple[int, ...] | None
    ) -> FloatArray:
        """Validate a load array and return it as floats, with 0 at de-energised buses."""
        load = np.array(values, dtype=np.float64)
        buses = len(self.network.buses)
        if load.ndim != 2 or load.shape[1] != buses or (shape is not None and load.shape != shape):
            allowed = f"(snapshots, {buses})" if shape is None else f"{shape}, as p_w"
            message = f"has shape {np.shape(values)}; allowed: {allowed}; correct it"
            raise InputError([Problem(name, message)])
        non_finite = np.argwhere(~np.isfinite(load))
        if len(non_finite):
            problems = [
                Problem(
                    f"{name}: snapshot {snapshot}, bus {self.network.buses[bus].bus_id}",
                    f"{load[snapshot, bus]:g} is not a number; give the load in W or var",
                )
                for snapshot, bus in non_finite[:PROBLEMS_MAX]
            ]
            raise InputError(problems)
        load[:, ~self.topology.supplied] = 0.0
        return load

    def _busbar_sum(self, load: FloatArray) -> FloatArray:
        if self._busbar_count == load.shape[1]:
            return load
        ordered = load[:, self._sorted_buses]
        return np.ascontiguousarray(np.add.reduceat(ordered, self._busbar_starts, axis=1))

    def _build_solver(self, following: Sequence[NominalLoad]) -> Any:
        return build_solver(
            self.network, self.topology, self._branches, self._node_index, self._bypassed, following
        )

    def _add_voltage_dependent_loads(
        self,
        following: Sequence[NominalLoad],
        vm_pu: FloatArray,
        p_load: FloatArray,
        q_load: FloatArray,
    ) -> None:
        """Add the voltage-dependent loads to the load arrays, in snapshots that converged."""
        for load in following:
            bus = self.position[load.bus]
            voltage = vm_pu[:, bus]
            p_load[:, bus] += np.nan_to_num(load.p_w * factor_at(load.p_shares, voltage))
            q_load[:, bus] += np.nan_to_num(load.q_var * factor_at(load.q_shares, voltage))

    def _solve(
        self, solver: Any, p_load: FloatArray, q_load: FloatArray, threads: int
    ) -> tuple[dict[str, FloatArray], BoolArray]:
        """Return result arrays by quantity, and a mask of the converged (valid) snapshots."""
        output = solver.calculate_power_flow(
            error_tolerance=TOLERANCE_PU,
            max_iterations=ITERATIONS_MAX,
            update_data={
                "sym_load": {
                    "p_specified": self._busbar_sum(p_load),
                    "q_specified": self._busbar_sum(q_load),
                }
            },
            threading=-1 if threads == 1 else threads,
            output_component_types=["node", "generic_branch", "source"],
            continue_on_batch_error=True,
        )
        converged = np.ones(len(p_load), dtype=np.bool_)
        if solver.batch_error is not None:
            converged[solver.batch_error.failed_scenarios] = False
        with np.errstate(all="ignore"):  # Rows of failed snapshots contain arbitrary values.
            results = self._convert_results(output)
        supplied = self.topology.supplied
        converged &= np.isfinite(results["vm_pu"][:, supplied]).all(axis=1)
        return results, converged

    def _convert_results(self, output: dict[str, dict[str, FloatArray]]) -> dict[str, FloatArray]:
        """Convert the solver's output to the units, order and shapes of `PowerFlow`."""
        supplied = self.topology.supplied
        voltage = output["node"]["u_pu"][:, self._node_index]
        voltage[:, ~supplied] = np.nan
        angle = np.degrees(output["node"]["u_angle"][:, self._node_index])
        angle[:, ~supplied] = np.nan
        count = len(voltage), len(self._bypassed)
        ends = {name: np.zeros(count) for name in BRANCH_ENDS}
        if "generic_branch" in output:
            for name, values in ends.items():
                values[:, ~self._bypassed] = output["generic_branch"][name]
        if self._bypassed.any():
            self._add_bypassed(ends, voltage)
        from_max, to_max = self._branches.from_max_a, self._branches.to_max_a
        from_share = ends["i_from"] / np.where(np.isfinite(from_max), from_max, 1.0)
        to_share = ends["i_to"] / np.where(np.isfinite(to_max), to_max, 1.0)
        loading = 100 * np.maximum(from_share, to_share)
        loading[:, ~np.isfinite(from_max)] = np.nan
        shunts_w = self._shunts_w(voltage)
        return {
            "vm_pu": voltage,
            "va_degree": angle,
            "p_from_mw": ends["p_from"] / W_PER_MW,
            "p_to_mw": ends["p_to"] / W_PER_MW,
            "q_from_mvar": ends["q_from"] / W_PER_MW,
            "q_to_mvar": ends["q_to"] / W_PER_MW,
            "current_a": np.where(from_share >= to_share, ends["i_from"], ends["i_to"]),
            "loading_percent": loading,
            "p_external_mw": output["source"]["p"] / W_PER_MW,
            "losses_w": (ends["p_from"] + ends["p_to"]).sum(axis=1) + shunts_w,
        }

    def _add_bypassed(self, ends: dict[str, FloatArray], voltage: FloatArray) -> None:
        """Set the flows of lines within one busbar: each end feeds half the shunt admittance."""
        lines = np.flatnonzero(self._bypassed)
        bus = self.topology.from_bus[lines]
        volts = np.nan_to_num(voltage[:, bus]) * self._nominal_v[bus]
        g_s, b_s = self._branches.g_s[lines] / 2, self._branches.b_s[lines] / 2
        for end in ("from", "to"):
            ends[f"p_{end}"][:, lines] = g_s * volts**2
            ends[f"q_{end}"][:, lines] = -b_s * volts**2
            ends[f"i_{end}"][:, lines] = np.hypot(g_s, b_s) * volts / math.sqrt(3)

    def _shunts_w(self, voltage: FloatArray) -> FloatArray:
        """Return the total active power of the network's shunts, shape (S,)."""
        total = np.zeros(len(voltage))
        for shunt in self.network.shunts:
            bus = self.position[shunt.bus]
            if shunt.in_service and self.topology.supplied[bus]:
                total += shunt.conductance_s * (voltage[:, bus] * self._nominal_v[bus]) ** 2
        return total
