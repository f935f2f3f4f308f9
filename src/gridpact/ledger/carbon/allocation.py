"""Allocation of carbon to settled slots, verified in exact integer arithmetic.

The grid operator traces the power flow off-chain in floating point and submits integers. Replicas
verify that emissions equal factor times energy, that every metered member has a part whose energy
matches its readings, that no storage releases more carbon than it absorbed, and that energy and
carbon balance to the Wh and the microgram. They compute market-based carbon themselves.

Each member's part is personal data and is sent in its own transaction; the slot totals that
activate the parts are public. Both are deferred to a barrier, where the parts apply first.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from operator import attrgetter

from gridpact.core.codec import CodecError, Wire, encode
from gridpact.core.model import (
    CarbonLine,
    CarbonStatement,
    CarbonStore,
    MemberCarbon,
    MemberParts,
    Phase,
    SlotCarbon,
    SlotReadings,
    SlotState,
    Verdict,
)
from gridpact.ledger.carbon.factors import get_generation_mg_per_kwh, list_import_mg_per_kwh
from gridpact.ledger.carbon.fuels import FUELS_SINCE
from gridpact.ledger.carbon.intensities import get_intensities
from gridpact.ledger.carbon.slot_factors import SlotFactors, compute_slot_factors, record_factors
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.fuel_history import FUEL_LEAF
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, DeferredContext, rules_version, slots_of_range
from gridpact.ledger.rules.keys import (
    carbon_key,
    carbon_store_key,
    metering_key,
    position_group,
    position_key,
    slot_carbon_key,
    slot_key,
)
from gridpact.ledger.rules.slots import metered_owners
from gridpact.ledger.rules.transactions import (
    AllotMemberCarbon,
    AllotSlotCarbon,
    MemberCarbonPayload,
)
from gridpact.ledger.settlement import choose_readings
from gridpact.ledger.settlement.carbon import (
    NO_CARBON,
    add_carbon,
    contractual_ug,
    purchases_that_count,
)

ENERGIES = ("load_wh", "generated_wh", "charged_wh", "discharged_wh")
CARBONS = ("load_ug", "charged_ug", "discharged_ug")
Purchases = Mapping[str, tuple[int, int]]
"""Energy in Wh that counts as bought (from members, externally) in one slot, by participant."""
_Parts = dict[str, list[MemberCarbon]]
"""Each participant's submitted energy and carbon per slot, in id order."""


@dataclass(frozen=True, slots=True)
class _MemberUpdate:
    """The state updates that an allocation makes for one member."""

    store: CarbonStore | None
    by_day: dict[str, list[CarbonLine]]


def allot_member_carbon(
    call: Call, body: AllotMemberCarbon, payload: MemberCarbonPayload
) -> Verdict:
    """Submit a member's carbon part.

    Rejections: UNKNOWN_MARKET, RANGE_WRONG, then those of `apply_member_carbon`.
    """
    market = call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    if slots_of_range(call.rules, market, body.first_start_s, len(payload.slots)) is None:
        return Verdict.RANGE_WRONG
    return _validate_member(call.draft, market, body, payload)


def apply_member_carbon(
    claimed: DeferredContext, body: AllotMemberCarbon, payload: MemberCarbonPayload
) -> Verdict:
    """Store the part, replacing any earlier one, until the slot totals arrive.

    A part for a member without a meter in these slots is rejected, because it would block the
    allocation for all other members permanently.

    Rejections: UNKNOWN_SLOT, UNKNOWN_PARTY, CARBON_UNRULED, NOT_SETTLED, CARBON_ALLOTTED,
    CARBON_MEMBERS_WRONG, CARBON_WITHOUT_ENERGY.
    """
    draft, market = claimed.draft, claimed.rules.markets[body.market]
    verdict = _validate_member(draft, market, body, payload)
    if verdict == Verdict.ACCEPTED:
        key = position_key("parts", body.participant, market.market, body.first_start_s)
        draft.put(key, MemberParts(payload.slots))
    return verdict


def allot_slot_carbon(call: Call, body: AllotSlotCarbon, _: None) -> Verdict:
    """Submit the slot totals; the members' parts may arrive later in the same phase.

    Rejections: UNKNOWN_MARKET, RANGE_WRONG, UNKNOWN_SLOT, CARBON_UNRULED, NOT_SETTLED,
    CARBON_ALLOTTED, CARBON_ENERGY_WRONG, CARBON_UNBALANCED, CARBON_WITHOUT_ENERGY.
    """
    market = call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    if slots_of_range(call.rules, market, body.first_start_s, len(body.slots)) is None:
        return Verdict.RANGE_WRONG
    return _validate_slots(call.draft, market, body)


def apply_slot_carbon(claimed: DeferredContext, body: AllotSlotCarbon, _: None) -> Verdict:
    """Write every member's carbon statement and the slot totals, and delete the parts.

    This ends the correction period of these slots: later readings are rejected.

    Rejections: UNKNOWN_SLOT, CARBON_UNRULED, NOT_SETTLED, CARBON_ALLOTTED; for the totals alone
    CARBON_ENERGY_WRONG, CARBON_UNBALANCED, CARBON_WITHOUT_ENERGY; with the parts
    CARBON_MEMBERS_WRONG, CARBON_ENERGY_WRONG, CARBON_UNBALANCED, CARBON_STORE_SHORT; OVERFLOW.
    """
    draft, market = claimed.draft, claimed.rules.markets[body.market]
    verdict = _validate_slots(draft, market, body)
    if verdict != Verdict.ACCEPTED:
        return verdict
    starts = _starts(market, body.first_start_s, len(body.slots))
    group = position_group("parts", market.market, body.first_start_s)
    parts = {owner_of(key): draft.require(key, MemberParts).slots for key in draft.group(group)}
    verdict = _validate_parts(claimed, market, starts, body.slots, parts)
    if verdict != Verdict.ACCEPTED:
        return verdict
    states = [draft.require(slot_key(market.market, start_s), SlotState) for start_s in starts]
    purchases_wh = claimed.rules.mechanism(market.market).purchases_wh
    certified = bool(draft.group(f"zone/{market.market}"))
    purchases = [
        {
            owner: purchases_that_count(*energies_wh, certified=certified)
            for owner, energies_wh in purchases_wh(draft, market, start_s, state).items()
        }
        for start_s, state in zip(starts, states, strict=True)
    ]
    factors = [
        compute_slot_factors(draft, market, state.tariff.billing_day, start_s, slot, parts)
        for start_s, state, slot in zip(starts, states, body.slots, strict=True)
    ]
    updates = {
        participant: _MemberUpdate(
            _store_after(draft, market, participant, slots),
            _lines_by_day(factors, participant, slots, purchases),
        )
        for participant, slots in parts.items()
    }
    # A barrier does not roll back a rejected effect, so check for overflow before the first write.
    if not all(_fits(draft, participant, update) for participant, update in updates.items()):
        return Verdict.OVERFLOW
    for key in draft.group(group):
        draft.delete(key)
    for participant, update in updates.items():
        _book(draft, market, participant, update)
    for start_s, slot in zip(starts, body.slots, strict=True):
        draft.put(slot_carbon_key(market.market, start_s), slot)
    if rules_version(claimed.rules, draft) >= FUELS_SINCE:
        record_factors(draft, market.market, factors)
    return Verdict.ACCEPTED


def _starts(market: Market, first_start_s: int, slots: int) -> range:
    length_s = market.slot_length_s
    return range(first_start_s, first_start_s + slots * length_s, length_s)


def _validate_range(draft: Draft, market: Market, starts: range) -> Verdict:
    """Check that carbon may be allocated to these slots; the result changes only at barriers."""
    slots = [draft.get(slot_key(market.market, start_s), SlotState) for start_s in starts]
    if any(slot is None for slot in slots):
        return Verdict.UNKNOWN_SLOT
    if market.carbon is None:
        return Verdict.CARBON_UNRULED
    if any(slot is not None and slot.phase != Phase.SETTLED for slot in slots):
        return Verdict.NOT_SETTLED
    if any(draft.entry(slot_carbon_key(market.market, start_s)) for start_s in starts):
        return Verdict.CARBON_ALLOTTED
    return Verdict.ACCEPTED


def _validate_member(
    draft: Draft, market: Market, body: AllotMemberCarbon, payload: MemberCarbonPayload
) -> Verdict:
    starts = _starts(market, body.first_start_s, len(payload.slots))
    verdict = _validate_range(draft, market, starts)
    known = draft.entry(metering_key(body.participant)) is not None
    if not known and verdict != Verdict.UNKNOWN_SLOT:
        return Verdict.UNKNOWN_PARTY
    if verdict != Verdict.ACCEPTED:
        return verdict
    owner, name = body.participant, market.market
    if not all(draft.entry(position_key("readings", owner, name, start_s)) for start_s in starts):
        return Verdict.CARBON_MEMBERS_WRONG
    if any(wh == 0 < ug for wh, ug in _pairs(payload.slots)):
        return Verdict.CARBON_WITHOUT_ENERGY
    return Verdict.ACCEPTED


def _pairs(parts: Iterable[MemberCarbon]) -> Iterable[tuple[int, int]]:
    for part in parts:
        yield part.load_wh, part.load_ug
        yield part.charged_wh, part.charged_ug
        yield part.discharged_wh, part.discharged_ug


def _validate_slots(draft: Draft, market: Market, body: AllotSlotCarbon) -> Verdict:
    """Check that each slot's energy and carbon totals balance, ignoring members' figures."""
    starts = _starts(market, body.first_start_s, len(body.slots))
    verdict = _validate_range(draft, market, starts)
    if verdict != Verdict.ACCEPTED:
        return verdict
    if any(slot.residual_wh for slot in body.slots):
        return Verdict.CARBON_ENERGY_WRONG
    if any(
        slot.residual_ug or not _emissions_match(draft, market, start_s, slot)
        for start_s, slot in zip(starts, body.slots, strict=True)
    ):
        return Verdict.CARBON_UNBALANCED
    losses = ((slot.lost_wh, slot.lost_ug) for slot in body.slots)
    exports = ((slot.exported_wh, slot.exported_ug) for slot in body.slots)
    if any(wh <= 0 < ug for wh, ug in (*losses, *exports)):
        return Verdict.CARBON_WITHOUT_ENERGY
    return Verdict.ACCEPTED


def _emissions_match(draft: Draft, market: Market, start_s: int, slot: SlotCarbon) -> bool:
    """Whether the emissions are factor times energy, as far as the totals alone can show."""
    day = draft.require(slot_key(market.market, start_s), SlotState).tariff.billing_day
    # Without a signed series, a simulation's grid operator states the intensities of its own.
    is_signed = get_intensities(draft, market.market, day) is not None
    (due_mg_per_kwh,) = list_import_mg_per_kwh(draft, market, day, [start_s])
    if is_signed and slot.import_mg_per_kwh != due_mg_per_kwh:
        return False
    if slot.imported_ug != slot.import_mg_per_kwh * slot.imported_wh:
        return False
    if market.carbon is None or draft.group(FUEL_LEAF.name):
        return True  # Only the parts show whose plants ran.
    return slot.generated_ug == market.carbon.generation_mg_per_kwh * slot.generated_wh


def _validate_parts(
    claimed: DeferredContext,
    market: Market,
    starts: range,
    slots: Sequence[SlotCarbon],
    parts: _Parts,
) -> Verdict:
    """Check that members' carbon figures are complete, match readings and sum to slot totals."""
    draft = claimed.draft
    states = [draft.require(slot_key(market.market, start_s), SlotState) for start_s in starts]
    first_by_opening = {(s.opened_phase, s.tariff.billing_day): s for s in states}.values()
    if any(set(metered_owners(draft, state)) != set(parts) for state in first_by_opening) or any(
        len(member_parts) != len(slots) for member_parts in parts.values()
    ):
        return Verdict.CARBON_MEMBERS_WRONG
    for owner, member_parts in parts.items():
        for start_s, part in zip(starts, member_parts, strict=True):
            if part.net_wh != _net_wh(claimed, market, start_s, owner):
                return Verdict.CARBON_ENERGY_WRONG
    for index, slot in enumerate(slots):
        slot_parts = [member_parts[index] for member_parts in parts.values()]
        if _sum_fields(slot_parts, ENERGIES) != attrgetter(*ENERGIES)(slot):
            return Verdict.CARBON_ENERGY_WRONG
    for index, (slot, state) in enumerate(zip(slots, states, strict=True)):
        slot_parts = [member_parts[index] for member_parts in parts.values()]
        if _sum_fields(slot_parts, CARBONS) != attrgetter(*CARBONS)(slot):
            return Verdict.CARBON_UNBALANCED
        day = state.tariff.billing_day
        if slot.generated_ug != sum(
            part.generated_wh * get_generation_mg_per_kwh(draft, market, owner, day)
            for owner, part in zip(parts, slot_parts, strict=True)
            if part.generated_wh
        ):
            return Verdict.CARBON_UNBALANCED
    for owner, member_parts in parts.items():
        stored_ug = _stored_ug(draft, market, owner)
        for part in member_parts:
            if part.discharged_ug > stored_ug:
                return Verdict.CARBON_STORE_SHORT
            stored_ug += part.charged_ug - part.discharged_ug
    return Verdict.ACCEPTED


def _sum_fields(parts: Sequence[MemberCarbon], names: Sequence[str]) -> tuple[int, ...]:
    return tuple(sum(map(attrgetter(name), parts)) for name in names)


def _net_wh(claimed: DeferredContext, market: Market, start_s: int, owner: str) -> int:
    """Return a member's net injection: metered energy plus contracted unmetered energy."""
    draft, name = claimed.draft, market.market
    stored = draft.require(position_key("readings", owner, name, start_s), SlotReadings)
    chosen = choose_readings(stored.readings)
    return claimed.rules.compute_injection_wh(draft, name, start_s, owner, chosen)


def _stored_ug(draft: Draft, market: Market, owner: str) -> int:
    store = draft.get(carbon_store_key(owner, market.market), CarbonStore)
    return store.held_ug if store is not None else 0


def _store_after(
    draft: Draft, market: Market, owner: str, slots: Sequence[MemberCarbon]
) -> CarbonStore | None:
    """Return the carbon in a member's battery after these slots; None without carbon in or out."""
    if not any(part.charged_ug or part.discharged_ug for part in slots):
        return None
    change_ug = sum(part.charged_ug - part.discharged_ug for part in slots)
    return CarbonStore(_stored_ug(draft, market, owner) + change_ug)


def _lines_by_day(
    factors: Sequence[SlotFactors],
    owner: str,
    parts: Sequence[MemberCarbon],
    purchases: Sequence[Purchases],
) -> dict[str, list[CarbonLine]]:
    by_day: dict[str, list[CarbonLine]] = {}
    for slot, part, bought in zip(factors, parts, purchases, strict=True):
        by_day.setdefault(slot.day, []).append(_line(slot, part, bought[owner]))
    return by_day


def _fits(draft: Draft, owner: str, update: _MemberUpdate) -> bool:
    """Return whether every value to be written fits in 64 bits.

    Checking the sums is enough: all terms are non-negative, so a line that overflows also overflows
    its sum.
    """
    values: list[Wire] = [] if update.store is None else [update.store]
    for day, lines in update.by_day.items():
        values.append(add_carbon(_statement(draft, owner, day), lines, []))
    try:
        for value in values:
            encode(value)
    except CodecError:
        return False
    return True


def _statement(draft: Draft, owner: str, day: str) -> CarbonStatement:
    return draft.get(carbon_key(owner, day), CarbonStatement) or NO_CARBON


def _book(draft: Draft, market: Market, owner: str, update: _MemberUpdate) -> None:
    if update.store is not None:
        draft.put(carbon_store_key(owner, market.market), update.store)
    for day, lines in update.by_day.items():
        key, statement = carbon_key(owner, day), _statement(draft, owner, day)
        frontier = draft.extend(owner, key, statement.lines, statement.frontier, lines)
        draft.put(key, add_carbon(statement, lines, frontier))


def _line(slot: SlotFactors, part: MemberCarbon, purchases_wh: tuple[int, int]) -> CarbonLine:
    """Build a statement line with the flow-traced and the market-based carbon of one slot."""
    bought, supplied = purchases_wh
    bought_ug, supplied_ug = contractual_ug(bought, supplied, slot.market_based)
    return CarbonLine(slot.start_s, part, bought, bought_ug, supplied, supplied_ug)
