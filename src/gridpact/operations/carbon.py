"""The grid operator's duty: allocate each settled day's carbon to the members.

A member's import register counts as its load and its export register as its generation. Carbon is
traced on the grid model if the community has one. Otherwise all members draw the same mix.
"""

from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple, cast

import msgspec

from gridpact.core.log import get_logger
from gridpact.core.model import (
    CarbonRules,
    MemberCarbon,
    Phase,
    SlotCarbon,
    SlotReadings,
    SlotState,
)
from gridpact.core.units import split_by_largest_remainder
from gridpact.ledger.carbon.factors import get_generation_mg_per_kwh, list_import_mg_per_kwh
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.keys import position_key, slot_carbon_key, slot_key
from gridpact.ledger.rules.meters import active_meters
from gridpact.ledger.rules.timetable import CARBON_WAIT_S, DayPlan
from gridpact.ledger.rules.transactions import (
    AllotMemberCarbon,
    AllotSlotCarbon,
    Kind,
    MemberCarbonPayload,
)
from gridpact.ledger.settlement import choose_readings, registers_of
from gridpact.operations.duty import Context, Job, OverdueWork, Request, Step, Wake
from gridpact.operations.metering import has_unreported_files
from gridpact.operations.view import LedgerView

BUSES = "buses.json"
"""File in a node's folder that maps member ids to buses of the grid model."""
SLOTS_PER_ALLOTMENT = 24
"""Number of slots whose totals always fit in one envelope."""
NOT_TRACED = bytes(32)
"""The `connections` hash of an allocation that was made without a grid model."""
POWER_FACTOR_PERMILLE = 930
"""Power factor assumed for members' loads, because readings have no reactive energy."""

_log = get_logger(__name__)


class SlotAllocation(NamedTuple):
    """The carbon of one slot."""

    slot: SlotCarbon
    members: list[MemberCarbon]


class _Readings(NamedTuple):
    """The members' energies in consecutive settled slots that fit in one allotment."""

    plan: DayPlan
    starts: range
    members: list[str]
    energies: list[list[MemberCarbon]]
    """Energies without carbon, by slot and member."""
    imports_mg_per_kwh: list[int]
    """Intensity of the imports, by slot."""
    generation_mg_per_kwh: list[int]
    """Emission factor of the plants, by member."""

    def build_requests(
        self, allocations: Sequence[SlotAllocation], connections: bytes, due_s: int
    ) -> list[Request]:
        market, what = self.plan.market.market, _describe(self.plan)
        requests = build_allotment(market, self.starts[0], self.members, allocations, connections)
        day = self.plan.day.day
        return [request._replace(what=what, due_s=due_s, settles_day=day) for request in requests]


def allocate_carbon(folder: Path, context: Context) -> Iterator[Step]:
    """Allocate the carbon of every settled day whose readings deadline has passed."""
    view = context.view
    for plan in view.list_plans(context.market):
        if plan.day.count(Phase.SETTLED) < plan.day.slots:
            continue
        # An allocation closes the day's readings, so it must not come before their deadline.
        due_s = max(plan.readings_deadline_s, plan.day.get_moved_s(Phase.SETTLED))
        if context.now_s < due_s:
            yield Wake(due_s)
            continue
        if has_unreported_files(view, plan):
            continue
        # A final day can no longer get carbon, so fall back to an untraced allocation before then.
        give_up_s = due_s + CARBON_WAIT_S // 2
        must_trace = bool(view.genesis.network) and context.now_s < give_up_s
        days = [_read(view, plan, starts) for starts in _list_unallocated(view, plan)]
        if not must_trace:
            for readings in days:
                yield from _allocate_untraced(readings, due_s)
        elif days:
            yield Wake(give_up_s)
            if (folder / BUSES).exists():
                trace = partial(_allocate_traced, folder, view.genesis.network, days, due_s)
                yield Job(_describe(plan), trace, due_s)
            else:
                yield OverdueWork(_describe(plan), due_s, "node with the grid model")


def read_buses(folder: Path) -> dict[str, str]:
    """Return the bus of each member by its id; empty if the folder has none."""
    path = folder / BUSES
    return msgspec.json.decode(path.read_bytes(), type=dict[str, str]) if path.exists() else {}


def build_allotment(
    market: str,
    first_start_s: int,
    members: Sequence[str],
    allocations: Sequence[SlotAllocation],
    connections: bytes,
) -> Iterator[Request]:
    """Yield requests that record each member's carbon, then the slot totals that activate it."""
    by_member = zip(*(allocation.members for allocation in allocations), strict=True)
    for member, parts in zip(members, by_member, strict=True):
        payload = MemberCarbonPayload(list(parts))
        body = AllotMemberCarbon(market, first_start_s, member, 0)
        yield Request(Kind.MEMBER_CARBON, body, payload)
    slots = [allocation.slot for allocation in allocations]
    yield Request(Kind.SLOT_CARBON, AllotSlotCarbon(market, first_start_s, slots, connections, 0))


def mix_carbon(
    import_mg_per_kwh: int, members: Sequence[MemberCarbon], generation_mg_per_kwh: Sequence[int]
) -> SlotAllocation:
    """Allocate a slot's carbon as if all members were on one lossless bus.

    This is proportional sharing on a single bus, so a grid model without losses or distances would
    give the same result.

    Args:
        generation_mg_per_kwh: the emission factor of each member's plant.
    """
    load_wh = sum(part.load_wh for part in members)
    generated_wh = sum(part.generated_wh for part in members)
    imported_wh, exported_wh = max(0, load_wh - generated_wh), max(0, generated_wh - load_wh)
    imported_ug = import_mg_per_kwh * imported_wh
    plants = zip(members, generation_mg_per_kwh, strict=True)
    generated_ug = sum(part.generated_wh * mg_per_kwh for part, mg_per_kwh in plants)
    weights = [*(part.load_wh for part in members), exported_wh]
    total_ug = imported_ug + generated_ug
    *load_ug, exported_ug = (
        split_by_largest_remainder(total_ug, weights) if total_ug else [0] * len(weights)
    )
    slot = SlotCarbon(
        import_mg_per_kwh=import_mg_per_kwh,
        imported_wh=imported_wh,
        generated_wh=generated_wh,
        discharged_wh=0,
        load_wh=load_wh,
        charged_wh=0,
        lost_wh=0,
        exported_wh=exported_wh,
        imported_ug=imported_ug,
        generated_ug=generated_ug,
        discharged_ug=0,
        load_ug=sum(load_ug),
        charged_ug=0,
        lost_ug=0,
        exported_ug=exported_ug,
    )
    parts = zip(members, load_ug, strict=True)
    return SlotAllocation(slot, [msgspec.structs.replace(part, load_ug=ug) for part, ug in parts])


def _describe(plan: DayPlan) -> str:
    return f"allocate the carbon of {plan.day.day}"


def _list_unallocated(view: LedgerView, plan: DayPlan) -> Iterator[range]:
    """Yield the ranges of slot starts whose carbon allocation is neither applied nor pending."""
    market = plan.market.market
    bodies = (cast("AllotSlotCarbon", pending.body) for pending in view.pending(Kind.SLOT_CARBON))
    waiting = {body.first_start_s for body in bodies if body.market == market}
    for first in range(0, plan.day.slots, SLOTS_PER_ALLOTMENT):
        starts = plan.starts[first : first + SLOTS_PER_ALLOTMENT]
        if starts[0] not in waiting and view.value(slot_carbon_key(market, starts[0])) is None:
            yield starts


def _read(view: LedgerView, plan: DayPlan, starts: range) -> _Readings:
    market = plan.market.market
    # All slots of a day open together, so they have the same members.
    slot = cast("SlotState", view.value(slot_key(market, starts[0])))
    owners = map(owner_of, view.keys("metering/"))
    members = [owner for owner in owners if active_meters(view, owner, slot)]

    def read_energy(member: str, start_s: int) -> MemberCarbon:
        stored = cast("SlotReadings", view.value(position_key("readings", member, market, start_s)))
        export_wh, import_wh = registers_of(choose_readings(stored.readings))
        return MemberCarbon(import_wh, export_wh, 0, 0, 0, 0, 0)

    energies = [[read_energy(member, start_s) for member in members] for start_s in starts]
    day = plan.day.day
    imports = list_import_mg_per_kwh(view, plan.market, day, starts)
    plants = [get_generation_mg_per_kwh(view, plan.market, member, day) for member in members]
    return _Readings(plan, starts, members, energies, imports, plants)


def _allocate_untraced(readings: _Readings, due_s: int) -> list[Request]:
    slots = zip(readings.imports_mg_per_kwh, readings.energies, strict=True)
    allocations = [mix_carbon(*slot, readings.generation_mg_per_kwh) for slot in slots]
    return readings.build_requests(allocations, NOT_TRACED, due_s)


def _allocate_traced(
    folder: Path, reference: str, runs: Sequence[_Readings], due_s: int
) -> list[Request]:
    """Allocate carbon by tracing on the grid model; if that fails, as if on a single bus."""
    # The power flow is slow to import, and most communities have no grid model.
    from gridpact.energy.carbon import TracingError
    from gridpact.energy.grid import GridModel, load_network
    from gridpact.operations.carbon_tracing import Connections, SlotTracer

    buses = read_buses(folder)
    model, requests = GridModel(load_network(reference, folder)), []
    for readings in runs:
        plan, members = readings.plan, readings.members
        rules = cast("CarbonRules", plan.market.carbon)
        lengths_s = [plan.compute_due_s(Phase.DELIVERED, s) - s for s in readings.starts]
        try:
            if missing := [member for member in members if member not in buses]:
                raise TracingError(f"{BUSES} has no bus for {', '.join(missing)}")
            connections = Connections(
                reference, POWER_FACTOR_PERMILLE, members, [buses[member] for member in members]
            )
            traced = SlotTracer(connections, model.network, rules).trace_energies(
                model,
                lengths_s,
                readings.imports_mg_per_kwh,
                readings.energies,
                readings.generation_mg_per_kwh,
            )
        except TracingError as error:
            _log.warning("carbon allocated without the grid", day=plan.day.day, reason=str(error))
            requests += _allocate_untraced(readings, due_s)
        else:
            allocations = [SlotAllocation(result.slot, result.members) for result in traced]
            requests += readings.build_requests(allocations, connections.compute_hash(), due_s)
    return requests
