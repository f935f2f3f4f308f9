"""Carbon accounting of a trading day: the grid operator traces flows and submits allotments.

`operations` traces the slots and builds the transactions. This module adds what only a simulation
knows: gross loads and the carbon in storage.
"""

from collections import deque
from dataclasses import dataclass, field
from itertools import compress, count, pairwise
from typing import TYPE_CHECKING, cast

import numpy as np

from gridpact.core.codec import decode
from gridpact.core.errors import invariant
from gridpact.core.model import CarbonStore, SlotCarbon
from gridpact.core.model.assets import utc_text
from gridpact.core.quantize import stack_rows
from gridpact.core.units import MG_PER_KWH_MAX, UWH_PER_WH
from gridpact.energy.carbon import TracingError
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.keys import carbon_store_key, slot_carbon_key
from gridpact.ledger.rules.transactions import AllotSlotCarbon, Kind
from gridpact.operations.carbon import SLOTS_PER_ALLOTMENT, SlotAllocation, build_allotment
from gridpact.operations.carbon_tracing import SlotEnergies, SlotTracer
from gridpact.simulation.runner.grid_operator import list_connections
from gridpact.simulation.scenario import import_mg_per_kwh

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import CarbonPolicy, CarbonRules, NetworkPolicy, Profiles, Scenario
    from gridpact.core.model.carbon import FloatArray, Trace
    from gridpact.core.model.grid import Network, PowerFlow
    from gridpact.core.quantize import IntArray
    from gridpact.energy.carbon.io.solved_flow_homes import HomeFlow
    from gridpact.node import EnginePort, LedgerStore
    from gridpact.operations.carbon_tracing import Connections, TracedSlot
    from gridpact.operations.duty import Request
    from gridpact.simulation.runner.market_agents import PhysicalFlows


@dataclass(slots=True)
class CarbonRun:
    """Traces slots in time order and builds the grid operator's carbon transactions."""

    scenario: Scenario
    profiles: Profiles
    network: Network
    policy: CarbonPolicy
    on_ledger: bool = True
    """Whether the ledger records carbon for this market, as set in the genesis file."""
    records_mix: bool = True
    """Whether to trace `mixed`, `import_share` and `storage_share`, which only reports show."""
    held_ug: list[int] = field(init=False)
    """Carbon in each member's storage."""
    untraced: list[str] = field(default_factory=list)
    """One message for each slot that could not be traced, with the reason."""
    slots: list[SlotCarbon | None] = field(init=False)
    """Traced totals of each slot; None for a slot that was not traced."""
    mixed: tuple[int, Trace] | None = None
    """Index and trace of the slot with the largest spread of member intensities so far."""
    import_share: FloatArray = field(init=False)
    """Imported share of each member's consumption, shape (members, slots); NaN if not traced."""
    storage_share: FloatArray = field(init=False)
    """Share of each member's consumption supplied by storage, shape (members, slots)."""
    _connections: Connections = field(init=False)
    _tracer: SlotTracer = field(init=False)
    imports_mg_per_kwh: list[int] = field(init=False)
    _plants_mg_per_kwh: list[int] | None = field(init=False)
    _most: float = -1.0
    _traced: dict[int, TracedSlot] = field(default_factory=dict)
    _sent: list[int] = field(default_factory=list)

    def __post_init__(self) -> None:
        """Look up the carbon intensity of imports for each slot."""
        self.held_ug = [0] * len(self.scenario.members)
        starts = [slot.start_s for slot in self.profiles.slots]
        lengths = [slot.length_s for slot in self.profiles.slots]
        self.imports_mg_per_kwh = import_mg_per_kwh(self.policy, starts, lengths)
        network = cast("NetworkPolicy", self.scenario.network)
        self._connections = list_connections(network, self.scenario.members)
        self._tracer = SlotTracer(self._connections, self.network, self.policy.rules)
        self._plants_mg_per_kwh = list_plant_factors(self.scenario, self.policy.rules)
        self.slots = [None] * len(starts)
        shape = (len(self.scenario.members), len(starts))
        self.import_share = np.full(shape, np.nan, dtype=np.float32)
        self.storage_share = np.full(shape, np.nan, dtype=np.float32)

    def restore_intensities(self, store: LedgerStore) -> None:
        """Use the import intensities of a resumed ledger for the slots that it has allotted.

        The file may give other values by now, with which a replay would differ from the ledger.
        """
        indices = {slot.start_s: index for index, slot in enumerate(self.profiles.slots)}
        # The state would lack the allotments that still wait for their day to become final.
        for row in store.accepted_of_kinds([Kind.SLOT_CARBON], 0):
            body = decode(AllotSlotCarbon, decode(Envelope, row.envelope).public)
            starts_s = count(body.first_start_s, self.scenario.slot_length_s)
            for start_s, slot in zip(starts_s, body.slots, strict=False):
                if start_s in indices:
                    self.imports_mg_per_kwh[indices[start_s]] = slot.import_mg_per_kwh

    async def restore_storage(self, engine: EnginePort) -> None:
        """Take the carbon in storage from the ledger, which rejects the release of more."""
        market = self.scenario.market_id
        keys = [carbon_store_key(member.participant_id, market) for member in self.scenario.members]
        stores = await engine.values(keys)
        self.held_ug = [store.held_ug if isinstance(store, CarbonStore) else 0 for store in stores]

    def trace(self, first: int, flow: PowerFlow, deliveries: Sequence[PhysicalFlows]) -> None:
        """Trace consecutive delivered slots, and skip those whose power flow did not converge."""
        lengths_s = [slot.length_s for slot in self.profiles.slots[first : first + len(deliveries)]]
        energies_wh = _stack_energies(deliveries)
        generated_wh, converged = energies_wh[1].tolist(), flow.converged.tolist()
        homes = self._tracer.attach_homes(lengths_s, flow, energies_wh) if any(converged) else None
        batches = deque(_group_independent(deliveries, converged))
        while batches:
            rows = batches.popleft()
            if homes is None or not converged[rows.start]:
                self._skip_slot(first + rows.start, "the network cannot carry its load")
                continue
            try:
                self._trace_batch(
                    first + rows.start, homes.select(rows), deliveries[rows], generated_wh[rows]
                )
            except TracingError as error:
                if rows.stop - rows.start == 1:
                    self._skip_slot(first + rows.start, str(error))
                else:  # Find the slots that fail.
                    backwards = reversed(range(rows.start, rows.stop))
                    batches.extendleft(slice(row, row + 1) for row in backwards)

    def _trace_batch(
        self,
        first: int,
        homes: HomeFlow,
        deliveries: Sequence[PhysicalFlows],
        generated_wh: Sequence[list[int]],
    ) -> None:
        """Trace a group of `_group_independent`; after a `TracingError`, nothing has changed."""
        held_ug, inputs = self.held_ug.copy(), []
        for index, delivered, output_wh in zip(count(first), deliveries, generated_wh):
            discharged_ug = [0] * len(held_ug)
            for row in compress(count(), delivered.discharged_wh):
                discharged_ug[row] = _release_ug(held_ug[row], row, delivered)
                held_ug[row] -= discharged_ug[row]
            energies = delivered.load_wh, output_wh, delivered.charged_wh, delivered.discharged_wh
            length_s = self.profiles.slots[index].length_s
            imports, plants = self.imports_mg_per_kwh[index], self._plants_mg_per_kwh
            inputs.append(SlotEnergies(length_s, imports, energies, discharged_ug, plants))
        for index, traced in enumerate(self._tracer.trace_homes(homes, inputs), first):
            self.slots[index] = traced.slot
            if self.on_ledger:
                self._traced[index] = traced
            if self.records_mix:
                self._record_mix(index, traced)
            for row in compress(count(), deliveries[index - first].charged_wh):
                held_ug[row] += traced.members[row].charged_ug
        self.held_ug = held_ug

    def list_allotments(self, first: int, end: int) -> list[Request]:
        """Return the carbon allotments of a day whose readings are complete."""
        requests: list[Request] = []
        for indices in _group_consecutive([i for i in range(first, end) if i in self._traced]):
            traced = [self._traced.pop(index) for index in indices]
            self._sent += [self.profiles.slots[index].start_s for index in indices]
            start_s = self._sent[-len(indices)]
            market = self.scenario.market_id
            allocations = [SlotAllocation(result.slot, result.members) for result in traced]
            names, connections = self._connections.members, self._connections.compute_hash()
            requests += build_allotment(market, start_s, names, allocations, connections)
        return requests

    def compute_residual_ug(self) -> int:
        """Return the imbalance of the traced slots and of the storages, which must be 0."""
        traced = [slot for slot in self.slots if slot is not None]
        stored_ug = sum(slot.charged_ug - slot.discharged_ug for slot in traced)
        return sum(abs(slot.residual_ug) for slot in traced) + abs(stored_ug - sum(self.held_ug))

    async def confirm(self, engine: EnginePort) -> None:
        """Check that the ledger recorded the carbon of every slot submitted since the last call."""
        keys = [slot_carbon_key(self.scenario.market_id, start_s) for start_s in self._sent]
        self._sent.clear()
        for key, value in zip(keys, await engine.values(keys), strict=True):
            invariant(value is not None, f"{key} was rejected")

    def _skip_slot(self, index: int, why: str) -> None:
        start_s = self.profiles.slots[index].start_s
        self.untraced.append(f"no carbon in the slot of {utc_text(start_s)}: {why}")

    def _record_mix(self, index: int, traced: TracedSlot) -> None:
        """Record the members' supply mix, and keep the trace with the largest intensity spread."""
        mix = self._tracer.mix(traced)
        self.import_share[:, index] = mix.import_share
        self.storage_share[:, index] = mix.storage_share
        used = [part.load_wh > 0 for part in traced.members]
        spread = float(np.std(mix.t_per_mwh[used])) if any(used) else 0.0
        if spread > self._most:
            self.mixed, self._most = (index, traced.trace), spread


def list_plant_factors(scenario: Scenario, rules: CarbonRules) -> list[int] | None:
    """Return the emission factor of each member's plant in mg/kWh; None if none burns a fuel."""
    if not scenario.has_fuels:
        return None
    fuels = (member.plant.fuel_mg_per_kwh for member in scenario.members)
    return [rules.generation_mg_per_kwh if factor is None else factor for factor in fuels]


def _release_ug(held_ug: int, row: int, delivered: PhysicalFlows) -> int:
    """Return the carbon that a member's discharging storage releases."""
    discharged_wh = delivered.discharged_wh[row]
    discharged_uwh = discharged_wh * UWH_PER_WH
    share_ug = held_ug * discharged_uwh // (discharged_uwh + delivered.left_uwh[row])
    # Self-discharge removes energy but no carbon, so the intensity of an idle storage would grow
    # without bound. Carbon above the cap stays stored.
    return min(share_ug, discharged_wh * MG_PER_KWH_MAX)


def _group_independent(
    deliveries: Sequence[PhysicalFlows], converged: Sequence[bool]
) -> list[slice]:
    """Split slots into groups that can be traced together; one without a power flow stands alone.

    The carbon that a storage releases is known once the slots in which it charged are traced.
    """
    starts: list[int] = []
    charged: set[int] = set()
    for row, delivered in enumerate(deliveries):
        follows = row > 0 and converged[row - 1] and converged[row]
        if not (follows and charged.isdisjoint(compress(count(), delivered.discharged_wh))):
            starts.append(row)
            charged.clear()
        charged.update(compress(count(), delivered.charged_wh))
    return [slice(*bounds) for bounds in pairwise([*starts, len(deliveries)])]


def _stack_energies(deliveries: Sequence[PhysicalFlows]) -> IntArray:
    """Return load, generation, charge and discharge, with shape (4, slots, members)."""
    columns = [(d.net_wh, d.load_wh, d.charged_wh, d.discharged_wh) for d in deliveries]
    net_wh, load_wh, charged_wh, discharged_wh = map(stack_rows, zip(*columns, strict=True))
    generated_wh = net_wh + load_wh + charged_wh - discharged_wh
    energies_wh = np.stack([load_wh, generated_wh, charged_wh, discharged_wh])
    invariant(bool(energies_wh.min() >= 0), "a member has negative load or output")
    return energies_wh


def _group_consecutive(indices: Sequence[int]) -> list[list[int]]:
    """Split slot indices into consecutive runs that each fit in one allotment."""
    runs: list[list[int]] = []
    for index in indices:
        if runs and runs[-1][-1] == index - 1 and len(runs[-1]) < SLOTS_PER_ALLOTMENT:
            runs[-1].append(index)
        else:
            runs.append([index])
    return runs
