"""Audit of a ledger's carbon allotments by retracing them from the recorded energies.

The ledger proves that the carbon accounts balance, but not that power flowed as the grid operator
claims. Each allotment carries a hash of the network and the members' connections. Anyone who has
these and may read the member payloads can solve the power flow and repeat the tracing.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, cast

from gridpact.core.codec import decode
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import MemberCarbon, SlotCarbon, Verdict
from gridpact.core.model.slots import SlotRow
from gridpact.energy.carbon import TracingError
from gridpact.energy.tables.calendar import parse_zone, row_of_days
from gridpact.ledger.carbon.tracing_accuracy import compute_tolerance_ug
from gridpact.ledger.kernel.envelope import Envelope, open_payload
from gridpact.ledger.rules.keys import slot_carbon_key
from gridpact.ledger.rules.transactions import (
    AllotMemberCarbon,
    AllotSlotCarbon,
    Kind,
    MemberCarbonPayload,
)
from gridpact.node import LedgerStore
from gridpact.operations.carbon_tracing import SlotTracer
from gridpact.simulation.runner.carbon import list_plant_factors
from gridpact.simulation.runner.grid_operator import GridOperator

if TYPE_CHECKING:
    from gridpact.core.model import CarbonPolicy, Scenario


@dataclass(slots=True)
class CarbonAudit:
    """Result of a carbon audit."""

    slots: int = 0
    """Number of slots compared."""
    largest_ug: int = 0
    """Largest difference in any single value of a slot or member, in micrograms."""
    pruned: int = 0
    """Number of allotments skipped because their member payloads were pruned."""
    violations: list[str] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class _Allotment:
    body: AllotSlotCarbon
    parts: dict[str, list[MemberCarbon]]


def retrace(folder: Path, scenario: Scenario) -> CarbonAudit:
    """Retrace all carbon allotments of a ledger and compare them with the recorded values.

    Raises:
        InputError: the folder has no ledger, or the scenario lacks a network or carbon policy.
    """
    if scenario.network is None or scenario.carbon is None:
        message = (
            f"{scenario.name} has no [network] or no [carbon]; give the scenario that produced "
            "the ledger"
        )
        raise InputError([Problem("--scenario", message)])
    audit = CarbonAudit()
    lines = GridOperator(scenario.network, scenario.members)
    tracer = SlotTracer(lines.connections, lines.network, scenario.carbon.rules)
    zone = parse_zone(scenario.time_zone)
    row = row_of_days(scenario.first_day, scenario.days, zone, scenario.slot_length_s)
    store = LedgerStore.open(folder, writable=False)
    try:
        markets = {(market.market, market.slot_length_s) for market in store.genesis.markets}
        if (scenario.market_id, scenario.slot_length_s) not in markets:
            # No allotment would be found, and so none could differ.
            audit.violations.append(
                f"carbon was not traced again: the ledger has no market {scenario.market_id} with "
                f"slots of {scenario.slot_length_s} s; give the scenario that produced the ledger"
            )
            return audit
        for allotment in _read_allotments(store, scenario, audit):
            _compare(allotment, scenario, row, lines, tracer, audit)
    finally:
        store.close()
    return audit


def _read_allotments(
    store: LedgerStore, scenario: Scenario, found: CarbonAudit
) -> Iterator[_Allotment]:
    """Yield the allotments in force, each with the member payloads that it finalized."""
    state = {
        key: entry.value for key, entry in store.entries() if isinstance(entry.value, SlotCarbon)
    }
    pending: dict[tuple[str, int], dict[str, list[MemberCarbon]]] = {}
    pruned: set[tuple[str, int]] = set()
    for row in store.all_transactions():
        if row.verdict != Verdict.ACCEPTED:
            continue
        envelope = decode(Envelope, row.envelope)
        if envelope.kind == Kind.MEMBER_CARBON:
            part = decode(AllotMemberCarbon, envelope.public)
            where = part.market, part.first_start_s
            if row.sealed is None:
                pruned.add(where)
                continue
            payload = open_payload(MemberCarbonPayload, row.sealed)
            pending.setdefault(where, {})[part.participant] = payload.slots
        elif envelope.kind == Kind.SLOT_CARBON:
            body = decode(AllotSlotCarbon, envelope.public)
            where = body.market, body.first_start_s
            if body.market != scenario.market_id or not _is_in_force(body, scenario, state):
                continue
            if where in pruned:
                found.pruned += 1
                continue
            yield _Allotment(body, pending.pop(where, {}))


def _is_in_force(body: AllotSlotCarbon, scenario: Scenario, state: dict[str, SlotCarbon]) -> bool:
    return all(
        state.get(
            slot_carbon_key(body.market, body.first_start_s + offset * scenario.slot_length_s)
        )
        == slot
        for offset, slot in enumerate(body.slots)
    )


def _compare(
    allotment: _Allotment,
    scenario: Scenario,
    row: SlotRow,
    lines: GridOperator,
    tracer: SlotTracer,
    found: CarbonAudit,
) -> None:
    body = allotment.body
    names = [member.participant_id for member in scenario.members]
    if body.connections != lines.connections.compute_hash() or set(names) != set(allotment.parts):
        found.violations.append(
            f"carbon from {body.first_start_s} on was traced with another network, power factor, "
            "or members connected elsewhere"
        )
        return
    plants = list_plant_factors(scenario, cast("CarbonPolicy", scenario.carbon).rules)
    slots = row.following(body.first_start_s, len(body.slots))
    parts = [[allotment.parts[name][offset] for name in names] for offset in range(len(slots))]
    flows = lines.solve(
        slots,
        [[part.net_wh for part in members] for members in parts],
        [[part.load_wh for part in members] for members in parts],
    )
    for offset, (slot, stated, members) in enumerate(zip(slots, body.slots, parts, strict=True)):
        where = f"carbon of {slot.start_s}"
        flow = flows.snapshot(offset)
        if not flow.converged[0]:
            found.violations.append(f"{where}: the power flow has no solution for these readings")
            continue
        try:
            retraced = tracer.trace(slot.length_s, flow, stated.import_mg_per_kwh, members, plants)
        except TracingError as error:
            found.violations.append(f"{where}: {error}")
            continue
        found.slots += 1
        _compare_slot(where, stated, retraced.slot, members, retraced.members, names, found)


def _compare_slot(
    where: str,
    stated: SlotCarbon,
    again: SlotCarbon,
    parts: list[MemberCarbon],
    parts_again: list[MemberCarbon],
    names: list[str],
    found: CarbonAudit,
) -> None:
    tolerance_ug = compute_tolerance_ug(stated)
    rows = [("all members", stated, again), *zip(names, parts, parts_again, strict=True)]
    for subject, recorded, retraced in rows:
        for name in type(recorded).__struct_fields__:
            difference = abs(getattr(recorded, name) - getattr(retraced, name))
            if name.endswith("_ug"):
                found.largest_ug = max(found.largest_ug, difference)
            if difference > (tolerance_ug if name.endswith("_ug") else 0):
                found.violations.append(
                    f"{where}: {subject}: {name} is {getattr(recorded, name)}, but tracing it "
                    f"again gives {getattr(retraced, name)}"
                )
