"""Power flow of many snapshots at once, by Newton-Raphson in power-grid-model."""

from __future__ import annotations

import math
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.errors import InputError, Problem, invariant
from gridpact.core.model.grid import PowerFlow
from gridpact.energy.grid.admittances import branches_of
from gridpact.energy.grid.loads import factor_at
from gridpact.energy.grid.pgm_arrays import solver_of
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
"""Largest change of a voltage in the last step of the iteration; what is left is far smaller, as
Newton-Raphson squares it."""
ITERATIONS_MAX = 20
"""A flow that converges takes 3 to 6; near a collapse about 10."""
CHUNK_VALUES = 2**17
"""Snapshots are solved in groups of about this many bus values: what is needed in between stays in
the cache, and memory is that of the results."""
W_PER_MW = 1e6
BRANCH_ENDS = ("p_from", "p_to", "q_from", "q_to", "i_from", "i_to")
"""What is read of the solver's branches."""
BRANCH_RESULTS = (
    "p_from_mw",
    "p_to_mw",
    "q_from_mvar",
    "q_to_mvar",
    "current_a",
    "loading_percent",
)
BAD_MAX = 20
"""Most loads that are no numbers which one error lists."""


def with_ideal_sources(network: Network) -> Network:
    """Let external grids hold their voltage at the bus itself.

    That is how pandapower sees them; power-grid-model puts an impedance in between.
    """
    grids = tuple(replace(grid, short_circuit_mva=math.inf) for grid in network.external_grids)
    return replace(network, external_grids=grids)


class GridModel:
    """A network made ready to solve."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self.topology = topology_of(network)
        self._branches = branches_of(network)
        busbars, number = np.unique(self.topology.busbar, return_inverse=True)
        self._busbar_count = len(busbars)
        self._number: IntArray = number.astype(np.int64)
        """Shape (B,): the solver's number of each bus's busbar."""
        self._sorted_buses = np.argsort(self._number, kind="stable")
        self._busbar_starts = np.searchsorted(
            self._number[self._sorted_buses], np.arange(self._busbar_count)
        )
        closed = self.topology.from_closed & self.topology.to_closed
        busbar = self.topology.busbar
        loop = busbar[self.topology.from_bus] == busbar[self.topology.to_bus]
        self._bypassed = closed & loop
        """Shape (L,): lines whose ends are joined by switches too; only their shunt is left."""
        self._bus_ids = tuple(bus.bus_id for bus in network.buses)
        self.position = {name: place for place, name in enumerate(self._bus_ids)}
        """Of each bus in the network."""
        self.branch_ids = (
            *(line.line_id for line in network.lines),
            *(transformer.transformer_id for transformer in network.transformers),
        )
        self._nominal_v = 1000 * np.array([bus.nominal_kv for bus in network.buses])
        self.solver: Any = self._solver_with(())
        """A `PowerGridModel` of power-grid-model, one `sym_load` per busbar."""

    def flow(
        self,
        p_w: FloatArray | IntArray,
        q_var: FloatArray | IntArray | None = None,
        following: Sequence[NominalLoad] = (),
        *,
        threads: int = 1,
    ) -> PowerFlow:
        """Solve snapshots; each by itself, so the result does not depend on the others.

        Args:
            p_w: shape (S, B), net load in W, + = consumption, in the order of the buses.
            q_var: shape (S, B), reactive load in var, + = inductive; none when left out.
            following: loads beside those that follow the voltage, the same in every snapshot.
            threads: how many threads of the solver share the snapshots.
        Returns:
            S solved snapshots, with a flag for those that did not converge.
        Raises:
            InputError: wrong shapes, or a load that is not finite.
        """
        invariant(threads >= 1, f"{threads} threads")
        p_load = self._load(p_w, "p_w", None)
        q_load = (
            np.zeros_like(p_load) if q_var is None else self._load(q_var, "q_var", p_load.shape)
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
        solver = self._solver_with(following) if following else self.solver
        chunk = max(1, CHUNK_VALUES // len(self.network.buses))
        for first in range(0, count, chunk):
            rows = slice(first, first + chunk)
            results, good = self._solve(solver, p_load[rows], q_load[rows], threads)
            converged[rows] = good
            losses_w[rows] = results.pop("losses_w")
            for name, values in results.items():
                solved[name][rows] = values
        for values in (losses_w, *solved.values()):
            values[~converged] = np.nan
        self._add_following(following, solved["vm_pu"], p_load, q_load)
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

    def _load(
        self, values: FloatArray | IntArray, name: str, shape: tuple[int, ...] | None
    ) -> FloatArray:
        """Check a load and return it as floats, 0 at buses without supply."""
        load = np.array(values, dtype=np.float64)
        buses = len(self.network.buses)
        if load.ndim != 2 or load.shape[1] != buses or (shape is not None and load.shape != shape):
            allowed = f"(snapshots, {buses})" if shape is None else f"{shape}, as p_w"
            message = f"has shape {np.shape(values)}; allowed: {allowed}; correct it"
            raise InputError([Problem(name, message)])
        bad = np.argwhere(~np.isfinite(load))
        if len(bad):
            problems = [
                Problem(
                    f"{name}: snapshot {snapshot}, bus {self.network.buses[bus].bus_id}",
                    f"{load[snapshot, bus]:g} is not a number; give the load in W or var",
                )
                for snapshot, bus in bad[:BAD_MAX]
            ]
            raise InputError(problems)
        load[:, ~self.topology.supplied] = 0.0
        return load

    def _busbar_sum(self, load: FloatArray) -> FloatArray:
        if self._busbar_count == load.shape[1]:
            return load
        ordered = load[:, self._sorted_buses]
        return np.ascontiguousarray(np.add.reduceat(ordered, self._busbar_starts, axis=1))

    def _solver_with(self, following: Sequence[NominalLoad]) -> Any:
        return solver_of(
            self.network, self.topology, self._branches, self._number, self._bypassed, following
        )

    def _add_following(
        self,
        following: Sequence[NominalLoad],
        vm_pu: FloatArray,
        p_load: FloatArray,
        q_load: FloatArray,
    ) -> None:
        """Add loads that follow the voltage to the others, in snapshots with a solution."""
        for load in following:
            bus = self.position[load.bus]
            voltage = vm_pu[:, bus]
            p_load[:, bus] += np.nan_to_num(load.p_w * factor_at(load.p_shares, voltage))
            q_load[:, bus] += np.nan_to_num(load.q_var * factor_at(load.q_shares, voltage))

    def _solve(
        self, solver: Any, p_load: FloatArray, q_load: FloatArray, threads: int
    ) -> tuple[dict[str, FloatArray], BoolArray]:
        """Results by name, and which snapshots are good; the values of the others mean nothing."""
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
        good = np.ones(len(p_load), dtype=np.bool_)
        if solver.batch_error is not None:
            good[solver.batch_error.failed_scenarios] = False
        with np.errstate(all="ignore"):  # rows of failed snapshots hold anything
            results = self._results(output)
        supplied = self.topology.supplied
        good &= np.isfinite(results["vm_pu"][:, supplied]).all(axis=1)
        return results, good

    def _results(self, output: dict[str, dict[str, FloatArray]]) -> dict[str, FloatArray]:
        """Convert the solver's numbers to our units, order and shape."""
        supplied = self.topology.supplied
        voltage = output["node"]["u_pu"][:, self._number]
        voltage[:, ~supplied] = np.nan
        angle = np.degrees(output["node"]["u_angle"][:, self._number])
        angle[:, ~supplied] = np.nan
        count = len(voltage), len(self._bypassed)
        ends = {name: np.zeros(count) for name in BRANCH_ENDS}
        if "generic_branch" in output:
            for name, values in ends.items():
                values[:, ~self._bypassed] = output["generic_branch"][name]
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
        """Half the shunt of a bypassed line flows into either end."""
        lines = np.flatnonzero(self._bypassed)
        bus = self.topology.from_bus[lines]
        volts = np.nan_to_num(voltage[:, bus]) * self._nominal_v[bus]
        g_s, b_s = self._branches.g_s[lines] / 2, self._branches.b_s[lines] / 2
        for end in ("from", "to"):
            ends[f"p_{end}"][:, lines] = g_s * volts**2
            ends[f"q_{end}"][:, lines] = -b_s * volts**2
            ends[f"i_{end}"][:, lines] = np.hypot(g_s, b_s) * volts / math.sqrt(3)

    def _shunts_w(self, voltage: FloatArray) -> FloatArray:
        """Active power of all shunts of the network, shape (S,)."""
        total = np.zeros(len(voltage))
        for shunt in self.network.shunts:
            bus = self.position[shunt.bus]
            if shunt.in_service and self.topology.supplied[bus]:
                total += shunt.conductance_s * (voltage[:, bus] * self._nominal_v[bus]) ** 2
        return total
