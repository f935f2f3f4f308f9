"""Members' carbon of a final day whose readings were corrected after its allocation.

The ledger has no grid model, so it mixes each slot's carbon on a single bus, once by the readings
that were allocated and once by the corrected ones. A member's figure changes by the difference.
"""

from collections.abc import Mapping, Sequence

import msgspec

from gridpact.core.codec import Natural, Wire, plus
from gridpact.core.model import CarbonStatement, SlotCarbon
from gridpact.core.units import INT64_MAX, floor_divide
from gridpact.ledger.carbon.days import get_carbon_day
from gridpact.ledger.carbon.factors import get_generation_mg_per_kwh, get_grid_mg_per_kwh
from gridpact.ledger.days.corrections import DividedDay, SlotShare
from gridpact.ledger.kernel import Draft, Privacy
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import Leaf, carbon_key, of_slot, slot_carbon_key
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.settlement.carbon import purchases_that_count

CORRECTIONS_SINCE = 10
"""First rules version that corrects a day's carbon when it bills corrected readings."""


class CorrectedCarbon(Wire, frozen=True):
    """The totals that replace those of a member's carbon statement after a correction."""

    load_wh: Natural
    load_ug: Natural
    bought_wh: Natural
    bought_ug: Natural
    supplied_wh: Natural
    supplied_ug: Natural


CORRECTED_CARBON_LEAF = Leaf("corrected-carbon", CorrectedCarbon, Privacy.OWNED, of_slot)
_NO_CARBON = CorrectedCarbon(0, 0, 0, 0, 0, 0)


def corrected_carbon_key(member: str, day: str) -> str:
    """Return the key of a member's `CorrectedCarbon`; it is absent unless the day was corrected."""
    return f"{CORRECTED_CARBON_LEAF.name}/{member}/{day}"


def read_corrected_carbon(state: StateReader, member: str, day: str) -> CarbonStatement | None:
    """Return the totals of a member's carbon on a day, by the readings that were last billed."""
    statement = state.get(carbon_key(member, day), CarbonStatement)
    corrected = state.get(corrected_carbon_key(member, day), CorrectedCarbon)
    if statement is None or corrected is None:
        return statement
    return msgspec.structs.replace(statement, **msgspec.structs.asdict(corrected))


def correct_carbon(
    draft: Draft, market: Market, day: str, starts_s: Sequence[int], divided: DividedDay
) -> None:
    """Store the members' carbon by a day's latest readings, or delete it if they undo a change."""
    if divided.corrected == divided.settled:
        for key in list(draft.group(f"{CORRECTED_CARBON_LEAF.name}/{day}")):
            draft.delete(key)
        return
    before = _mix_day(draft, market, day, starts_s, divided.settled)
    after = _mix_day(draft, market, day, starts_s, divided.corrected)
    for member, mixed in after.items():
        statement = draft.get(carbon_key(member, day), CarbonStatement)
        if statement is None:
            continue
        # Tracing on a grid model gave this much more than the mix. Less import keeps less of it.
        traced_ug = statement.load_ug - before[member].load_ug
        kept_wh = min(mixed.load_wh, statement.load_wh)
        kept_ug = floor_divide(traced_ug * kept_wh, statement.load_wh) if kept_wh else 0
        corrected = msgspec.structs.replace(mixed, load_ug=max(0, mixed.load_ug + kept_ug))
        # The day is billed by now, so an absurd reading must not reject it with an overflow.
        values = (min(value, INT64_MAX) for value in msgspec.structs.astuple(corrected))
        key = corrected_carbon_key(member, day)
        draft.put_or_delete(key, None if mixed == before[member] else CorrectedCarbon(*values))


def _mix_day(
    draft: Draft,
    market: Market,
    day: str,
    starts_s: Sequence[int],
    shares: Mapping[str, Sequence[SlotShare]],
) -> dict[str, CorrectedCarbon]:
    """Return each member's carbon in the allocated slots, as if all were on one lossless bus."""
    # A move to another market leaves the old terms behind, but keeps the days' records.
    record = get_carbon_day(draft, market.market, day)
    grid_mg_per_kwh = record.grid_mg_per_kwh if record else get_grid_mg_per_kwh(draft, market, day)
    plants = {member: get_generation_mg_per_kwh(draft, market, member, day) for member in shares}
    is_certified = bool(draft.group(f"zone/{market.market}"))
    totals = dict.fromkeys(shares, _NO_CARBON)
    for index, start_s in enumerate(starts_s):
        slot = draft.get(slot_carbon_key(market.market, start_s), SlotCarbon)
        if slot is None:
            continue
        energies = {member: own[index].energy for member, own in shares.items()}
        load_wh = sum(energy.import_wh for energy in energies.values())
        generated_wh = sum(energy.export_wh for energy in energies.values())
        generated_ug = sum(own.export_wh * plants[member] for member, own in energies.items())
        imported_wh = max(0, load_wh - generated_wh)
        emitted_ug = generated_ug + imported_wh * slot.import_mg_per_kwh
        local_mg_per_kwh = floor_divide(generated_ug, generated_wh) if generated_wh else 0
        for member, (import_wh, *_) in energies.items():
            if not import_wh:
                continue
            local_wh = shares[member][index].bought.total_wh
            bought_wh, supplied_wh = purchases_that_count(
                local_wh, import_wh - local_wh, certified=is_certified
            )
            totals[member] = plus(
                totals[member],
                load_wh=import_wh,
                load_ug=floor_divide(emitted_ug * import_wh, generated_wh + imported_wh),
                bought_wh=bought_wh,
                bought_ug=bought_wh * local_mg_per_kwh,
                supplied_wh=supplied_wh,
                supplied_ug=supplied_wh * grid_mg_per_kwh,
            )
    return totals
