"""Carbon of one delivered slot in integer micrograms, from its energies and power flow.

Meters and homes report integer Wh, so a source's emissions (factor times energy) are exact. Tracing
yields floating-point shares, which the largest remainder method rounds to integer micrograms.
Retracing the same energies therefore gives the same micrograms.
"""

from dataclasses import dataclass
from itertools import compress, count
from operator import mul
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.codec import Wire, encode, tagged_hash
from gridpact.core.model import MemberCarbon, SlotCarbon
from gridpact.core.model.carbon import Trace
from gridpact.core.quantize import stack_rows
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.carbon import Tracer, TracingError
from gridpact.energy.carbon.allocation import allot_snapshots
from gridpact.energy.carbon.checks import check_flow
from gridpact.energy.carbon.io.solved_flow_homes import HomeNetwork, HomePower
from gridpact.energy.grid import lagging_q_var, load_at_buses

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import CarbonRules
    from gridpact.core.model.carbon import FloatArray
    from gridpact.core.model.grid import Network, PowerFlow
    from gridpact.core.quantize import IntArray
    from gridpact.energy.carbon.io.solved_flow_homes import HomeFlow
    from gridpact.energy.grid import GridModel

    Energies = Sequence[Sequence[int]]
    """Energy in Wh, indexed by slot and then by member."""

ENERGIES = ("load_wh", "generated_wh", "charged_wh", "discharged_wh")
T_PER_MWH_PER_MG_PER_KWH = 1e-6
MW_PER_W = 1e-6


class Connections(Wire, frozen=True):
    """The inputs of carbon tracing that are not on the ledger: grid, power factor and buses."""

    network: str
    """Reference of the grid model."""
    power_factor_permille: int
    members: list[str]
    buses: list[str]

    def compute_hash(self) -> bytes:
        """Return the hash of these inputs, which each carbon allotment records for audits."""
        return tagged_hash(b"gridpact/connections/v1", encode(self))

    def solve(
        self, model: GridModel, lengths_s: Sequence[int], net_wh: Energies, load_wh: Energies
    ) -> PowerFlow:
        """Solve the slots' power flows from net export; gross load sets the reactive power."""
        w_per_wh = SECONDS_PER_HOUR / np.array(lengths_s)
        net_w = stack_rows(net_wh).T * -w_per_wh
        load_w = stack_rows(load_wh).T * w_per_wh
        q_var = lagging_q_var(load_w, self.power_factor_permille / 1000)
        bus_w, bus_var = (load_at_buses(model.network, self.buses, x) for x in (net_w, q_var))
        return model.flow(bus_w, bus_var)


class SlotEnergies(NamedTuple):
    """The inputs of carbon tracing in one slot. Sequences have one entry per member."""

    length_s: int
    import_mg_per_kwh: int
    energies_wh: Sequence[Sequence[int]]
    """The four `ENERGIES`."""
    discharged_ug: Sequence[int]
    generation_mg_per_kwh: Sequence[int] | None = None
    """Emission factor of each member's plant; None if all have the market's factor."""


class Mix(NamedTuple):
    """Supply mix of each member's consumption; each array has shape (members,)."""

    import_share: FloatArray
    storage_share: FloatArray
    t_per_mwh: FloatArray


@dataclass(frozen=True, slots=True)
class TracedSlot:
    """A slot's carbon, with the trace from which it was derived."""

    slot: SlotCarbon
    members: list[MemberCarbon]
    batch: Trace
    """The trace of all slots that were traced together; this one is the snapshot `row`."""
    batch_homes: HomeFlow
    row: int

    @property
    def homes(self) -> HomeFlow:
        """The power flow to and from the households, on which the carbon was traced."""
        return self.batch_homes.select(slice(self.row, self.row + 1))

    @property
    def trace(self) -> Trace:
        """The trace of this slot alone."""
        batch, row = self.batch, slice(self.row, self.row + 1)
        intensities = batch.source_t_per_mwh, batch.bus_t_per_mwh, batch.branch_t_per_mwh
        return Trace(self.homes.flow, *(values[row] for values in intensities))


class SlotTracer:
    """Traces the carbon of successive slots to the members on a network.

    Args:
        connections: provides the members and their buses.
        network: the network to which the members are connected.
        rules: provides the emission factor of the members' plants, unless a slot has others.
    """

    def __init__(self, connections: Connections, network: Network, rules: CarbonRules) -> None:
        self._connections = connections
        self._network, self._rules = network, rules
        self._homes: HomeNetwork | None = None
        self._tracer: Tracer | None = None

    def trace(
        self,
        length_s: int,
        flow: PowerFlow,
        mg_per_kwh: int,
        members: Sequence[MemberCarbon],
        generation_mg_per_kwh: Sequence[int] | None = None,
    ) -> TracedSlot:
        """Trace one slot.

        Only the energies and the discharged carbon of `members` are read.

        Raises:
            TracingError: power circulates in a loop without a source, or carbon is missing.
        """
        energies_wh = [[getattr(part, name) for part in members] for name in ENERGIES]
        homes = self.attach_homes([length_s], flow, np.array(energies_wh)[:, np.newaxis])
        discharged_ug = [part.discharged_ug for part in members]
        inputs = SlotEnergies(
            length_s, mg_per_kwh, energies_wh, discharged_ug, generation_mg_per_kwh
        )
        return self.trace_homes(homes, [inputs])[0]

    def attach_homes(
        self, lengths_s: Sequence[int], flow: PowerFlow, energies_wh: IntArray
    ) -> HomeFlow:
        """Add the households to the power flows of several slots, of which one must be converged.

        Args:
            energies_wh: the `ENERGIES`, with shape (4, slots, members).
        """
        if self._homes is None:
            names, buses = self._connections.members, self._connections.buses
            converged = flow.snapshot(int(flow.converged.argmax()))
            self._homes = HomeNetwork(self._network, converged, names, buses)
        mw_per_wh = MW_PER_W / (np.array(lengths_s) / SECONDS_PER_HOUR)
        power_mw = energies_wh.astype(np.float64) * mw_per_wh[:, np.newaxis]
        homes = self._homes.attach(flow, HomePower(*power_mw))
        check_flow(homes.select(flow.converged).flow)
        return homes

    def trace_homes(self, homes: HomeFlow, slots: Sequence[SlotEnergies]) -> list[TracedSlot]:
        """Trace converged snapshots of `attach_homes` together, with the errors of `trace`."""
        flow = homes.flow
        tracer = self._tracer = self._tracer or Tracer(flow.network)
        traced = tracer.trace_valid_flow(flow, self._t_per_mwh(homes, slots))
        carbon = traced.load_t_per_h
        lost = _sum_rows(traced.loss_t_per_h) + _sum_rows(carbon[:, homes.shunt])
        exported = _sum_rows(carbon[:, homes.export])
        t_per_h = np.column_stack((carbon[:, : homes.charging.stop], exported, lost))
        lost_mw = _sum_rows(flow.p_from_mw) + _sum_rows(flow.p_to_mw)
        lost_mw += _sum_rows(flow.p_load_mw[:, homes.shunt])
        exported_mw = _sum_rows(flow.p_load_mw[:, homes.export])
        sums = list(
            map(_balance_energies, slots, lost_mw.tolist(), exported_mw.tolist(), strict=True)
        )
        emitted_ug = list(map(self._sum_emissions, slots, sums, strict=True))
        # Emissions are divided by the carbon that reached loads, storages, export and loss.
        consumers_wh = [
            [*load_wh, *charged_wh, total["exported_wh"], total["lost_wh"]]
            for (_, _, (load_wh, _, charged_wh, _), *_), total in zip(slots, sums, strict=True)
        ]
        hours = [inputs.length_s / SECONDS_PER_HOUR for inputs in slots]
        slacks_ug = [inputs.import_mg_per_kwh for inputs in slots]
        totals_ug = list(map(sum, emitted_ug))
        parts = allot_snapshots(totals_ug, t_per_h, stack_rows(consumers_wh), hours, slacks_ug)
        return [
            TracedSlot(*_build_carbon(homes, *figures), traced, homes, row)
            for row, figures in enumerate(zip(slots, sums, emitted_ug, parts, strict=True))
        ]

    def _sum_emissions(self, inputs: SlotEnergies, sums: dict[str, int]) -> tuple[int, int, int]:
        """Return the carbon of a slot's import, generation and discharge."""
        generated_ug = self._rules.generation_mg_per_kwh * sums["generated_wh"]
        if inputs.generation_mg_per_kwh is not None:
            _, generated_wh, _, _ = inputs.energies_wh
            generated_ug = sum(map(mul, generated_wh, inputs.generation_mg_per_kwh, strict=True))
        return (
            inputs.import_mg_per_kwh * sums["imported_wh"],
            generated_ug,
            sum(inputs.discharged_ug),
        )

    def trace_energies(
        self,
        model: GridModel,
        lengths_s: Sequence[int],
        imports_mg_per_kwh: Sequence[int],
        energies: Sequence[Sequence[MemberCarbon]],
        generation_mg_per_kwh: Sequence[int] | None = None,
    ) -> list[TracedSlot]:
        """Solve and trace slots, given the energies by slot and member.

        Raises:
            TracingError: as for `trace`, or a power flow has no solution.
        """
        net_wh = [[part.net_wh for part in members] for members in energies]
        load_wh = [[part.load_wh for part in members] for members in energies]
        flows = self._connections.solve(model, lengths_s, net_wh, load_wh)
        if not flows.converged.all():
            raise TracingError("the power flow has no solution for these readings")
        slots = zip(lengths_s, imports_mg_per_kwh, energies, strict=True)
        return [
            self.trace(length_s, flows.snapshot(index), mg_per_kwh, members, generation_mg_per_kwh)
            for index, (length_s, mg_per_kwh, members) in enumerate(slots)
        ]

    def mix(self, traced: TracedSlot) -> Mix:
        """Trace each member's supply shares by giving one source type an intensity of 1."""
        homes = traced.homes
        tracer = self._tracer = self._tracer or Tracer(homes.flow.network)
        at_homes = homes.flow.network.load_bus[homes.load]
        t_per_mwh = traced.batch.bus_t_per_mwh[traced.row, at_homes]
        shares = []
        for sources in (homes.grids, homes.discharging):
            if not homes.flow.p_source_mw[0, sources].any():
                # Idle sources supply nobody, so the sweep would only find the buses without power.
                shares.append(np.where(np.isnan(t_per_mwh), np.nan, 0.0))
                continue
            ones = np.zeros((1, len(homes.flow.network.source_ids)))
            ones[0, sources] = 1.0
            shares.append(tracer.bus_intensity(homes.flow, ones)[0, at_homes])
        return Mix(shares[0], shares[1], t_per_mwh)

    def _t_per_mwh(self, homes: HomeFlow, slots: Sequence[SlotEnergies]) -> FloatArray:
        emitted = np.zeros(homes.flow.p_source_mw.shape)
        emitted[:, homes.generation] = self._rules.generation_mg_per_kwh
        for number, (_, mg_per_kwh, (*_, discharged_wh), discharged_ug, plants) in enumerate(slots):
            emitted[number, homes.grids] = mg_per_kwh
            if plants is not None:
                emitted[number, homes.generation] = plants
            for row in compress(count(), discharged_wh):
                column = homes.discharging.start + row
                emitted[number, column] = discharged_ug[row] / discharged_wh[row]
        return emitted * T_PER_MWH_PER_MG_PER_KWH


def _build_carbon(
    homes: HomeFlow,
    inputs: SlotEnergies,
    sums: dict[str, int],
    emitted_ug: tuple[int, int, int],
    parts_ug: list[int],
) -> tuple[SlotCarbon, list[MemberCarbon]]:
    """Return the carbon of a slot and of its members, from the parts that were allotted."""
    _, mg_per_kwh, energies_wh, discharged_ug, _ = inputs
    load_ug, charged_ug = parts_ug[homes.load], parts_ug[homes.charging]
    exported_ug, lost_ug = parts_ug[homes.charging.stop :]
    slot = SlotCarbon(
        import_mg_per_kwh=mg_per_kwh,
        **sums,
        imported_ug=emitted_ug[0],
        generated_ug=emitted_ug[1],
        discharged_ug=emitted_ug[2],
        load_ug=sum(load_ug),
        charged_ug=sum(charged_ug),
        lost_ug=lost_ug,
        exported_ug=exported_ug,
    )
    return slot, list(
        map(MemberCarbon, *energies_wh, load_ug, charged_ug, discharged_ug, strict=True)
    )


def _sum_rows(values: FloatArray) -> FloatArray:
    """Sum each row; the rounding depends on the memory layout, and must not depend on the batch."""
    sums: FloatArray = np.add.reduce(np.ascontiguousarray(values), axis=1)
    return sums


def _balance_energies(inputs: SlotEnergies, lost_mw: float, exported_mw: float) -> dict[str, int]:
    """Return balanced integer Wh: losses and exports are rounded; imports are the residual."""
    sums = dict(zip(ENERGIES, map(sum, inputs.energies_wh), strict=True))
    wh_per_mw = inputs.length_s / SECONDS_PER_HOUR / MW_PER_W
    lost_wh, exported_wh = round(lost_mw * wh_per_mw), round(exported_mw * wh_per_mw)
    drawn_wh = sums["load_wh"] + sums["charged_wh"] + lost_wh
    missing_wh = drawn_wh - sums["generated_wh"] - sums["discharged_wh"]
    exported_wh = max(exported_wh, -missing_wh)
    return sums | {
        "lost_wh": lost_wh,
        "exported_wh": exported_wh,
        "imported_wh": missing_wh + exported_wh,
    }
