"""Carbon of settled slots: allotted by the grid company's trace, checked in exact integers.

Where carbon went comes from tracing a power flow, in floats and outside the ledger. Replicas take
the integers and check what can be checked exactly: emissions are factor times energy, every member
has its part, whose energy is what its meters saw, no storage gives more carbon than it took, and
what goes in comes out, to the Wh and the microgram. Contractual carbon they work out themselves.

Members' parts are personal, so each is a transaction of its own; the sums that make them count are
public. Both wait for a barrier, the parts first.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from operator import attrgetter

from gridpact.core.codec import CodecError, Wire, encode
from gridpact.core.model import (
    CarbonLine,
    CarbonRules,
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
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, Claimed, slots_of_range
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
from gridpact.ledger.settlement import choose_readings, metered_net_wh
from gridpact.ledger.settlement.carbon import (
    NO_CARBON,
    add_carbon,
    contractual_ug,
    purchases_that_count,
)

ENERGIES = ("load_wh", "generated_wh", "charged_wh", "discharged_wh")
CARBONS = ("load_ug", "charged_ug", "discharged_ug")
Purchases = Mapping[str, tuple[int, int]]
"""Of a slot: energy that counts as from members and as from outside, by participant."""
_Parts = dict[str, list[MemberCarbon]]
"""By participant, in the order of ids."""


@dataclass(frozen=True, slots=True)
class _Booked:
    """What an allotment writes about one member."""

    store: CarbonStore | None
    by_day: dict[str, list[CarbonLine]]


def allot_member_carbon(
    call: Call, body: AllotMemberCarbon, payload: MemberCarbonPayload
) -> Verdict:
    """Ask to keep a member's part.

    Refusals: UNKNOWN_MARKET, RANGE_WRONG, then as of `apply_member_carbon`.
    """
    market = call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    if slots_of_range(call.rules, market, body.first_start_s, len(payload.slots)) is None:
        return Verdict.RANGE_WRONG
    return _judge_member(call.draft, market, body, payload)


def apply_member_carbon(
    claimed: Claimed, body: AllotMemberCarbon, payload: MemberCarbonPayload
) -> Verdict:
    """Keep the part, in place of an earlier one, until the slots' carbon comes.

    A part of who has no meter in these slots would keep the others' parts from ever counting, so
    it is not kept.

    Refusals: UNKNOWN_SLOT, UNKNOWN_PARTY, CARBON_UNRULED, NOT_SETTLED, CARBON_ALLOTTED,
    CARBON_MEMBERS_WRONG, CARBON_WITHOUT_ENERGY.
    """
    draft, market = claimed.draft, claimed.rules.markets[body.market]
    verdict = _judge_member(draft, market, body, payload)
    if verdict == Verdict.ACCEPTED:
        key = position_key("parts", body.participant, market.market, body.first_start_s)
        draft.put(key, MemberParts(payload.slots))
    return verdict


def allot_slot_carbon(call: Call, body: AllotSlotCarbon, _: None) -> Verdict:
    """Ask to allot what the members' parts say, which may still be on their way.

    Refusals: UNKNOWN_MARKET, RANGE_WRONG, then as of `apply_slot_carbon`, but for those about
    parts.
    """
    market = call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    if slots_of_range(call.rules, market, body.first_start_s, len(body.slots)) is None:
        return Verdict.RANGE_WRONG
    return _judge_slots(call.draft, market, body)


def apply_slot_carbon(claimed: Claimed, body: AllotSlotCarbon, _: None) -> Verdict:
    """Write every member's statement and the slots' sums; the parts are used up.

    Corrections of these slots are over: later readings are refused.

    Refusals: UNKNOWN_SLOT, CARBON_UNRULED, NOT_SETTLED, CARBON_ALLOTTED; of the sums alone
    CARBON_ENERGY_WRONG, CARBON_UNBALANCED, CARBON_WITHOUT_ENERGY; with the parts
    CARBON_MEMBERS_WRONG, CARBON_ENERGY_WRONG, CARBON_UNBALANCED, CARBON_STORE_SHORT; OVERFLOW.
    """
    draft, market = claimed.draft, claimed.rules.markets[body.market]
    verdict = _judge_slots(draft, market, body)
    if verdict != Verdict.ACCEPTED:
        return verdict
    starts = _starts(market, body.first_start_s, len(body.slots))
    group = position_group("parts", market.market, body.first_start_s)
    parts = {owner_of(key): draft.require(key, MemberParts).slots for key in draft.group(group)}
    verdict = _judge_parts(claimed, market, starts, body.slots, parts)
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
    booked = {
        participant: _Booked(
            _held_after(draft, market, participant, slots),
            _by_day(market, starts, states, participant, slots, purchases),
        )
        for participant, slots in parts.items()
    }
    if not all(_fits(draft, participant, mine) for participant, mine in booked.items()):
        return Verdict.OVERFLOW
    for key in draft.group(group):
        draft.delete(key)
    for participant, mine in booked.items():
        _book(draft, market, participant, mine)
    for start_s, slot in zip(starts, body.slots, strict=True):
        draft.put(slot_carbon_key(market.market, start_s), slot)
    return Verdict.ACCEPTED


def _starts(market: Market, first_start_s: int, slots: int) -> range:
    length_s = market.slot_length_s
    return range(first_start_s, first_start_s + slots * length_s, length_s)


def _judge_range(draft: Draft, market: Market, starts: range) -> Verdict:
    """Whether carbon may be allotted to these slots; barriers alone change the answer."""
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


def _judge_member(
    draft: Draft, market: Market, body: AllotMemberCarbon, payload: MemberCarbonPayload
) -> Verdict:
    starts = _starts(market, body.first_start_s, len(payload.slots))
    verdict = _judge_range(draft, market, starts)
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


def _judge_slots(draft: Draft, market: Market, body: AllotSlotCarbon) -> Verdict:
    """Judge the slots' sums without the members' parts."""
    verdict = _judge_range(draft, market, _starts(market, body.first_start_s, len(body.slots)))
    rules = market.carbon
    if verdict != Verdict.ACCEPTED or rules is None:
        return verdict
    if any(slot.residual_wh for slot in body.slots):
        return Verdict.CARBON_ENERGY_WRONG
    if any(slot.residual_ug or not _emitted(rules, slot) for slot in body.slots):
        return Verdict.CARBON_UNBALANCED
    pairs = ((slot.lost_wh, slot.lost_ug) for slot in body.slots)
    beyond = ((slot.exported_wh, slot.exported_ug) for slot in body.slots)
    if any(wh <= 0 < ug for wh, ug in (*pairs, *beyond)):
        return Verdict.CARBON_WITHOUT_ENERGY
    return Verdict.ACCEPTED


def _emitted(rules: CarbonRules, slot: SlotCarbon) -> bool:
    """Whether the emissions are factor times energy."""
    imported_ug = slot.import_mg_per_kwh * slot.imported_wh
    generated_ug = rules.generation_mg_per_kwh * slot.generated_wh
    return (slot.imported_ug, slot.generated_ug) == (imported_ug, generated_ug)


def _judge_parts(
    claimed: Claimed, market: Market, starts: range, slots: Sequence[SlotCarbon], parts: _Parts
) -> Verdict:
    """Whether the members' parts are all there, true to the meters, and sum to the slots."""
    draft = claimed.draft
    states = [draft.require(slot_key(market.market, start_s), SlotState) for start_s in starts]
    first_by_opening = {state.opened_phase: state for state in states}.values()
    if any(set(metered_owners(draft, state)) != set(parts) for state in first_by_opening) or any(
        len(mine) != len(slots) for mine in parts.values()
    ):
        return Verdict.CARBON_MEMBERS_WRONG
    for owner, mine in parts.items():
        for start_s, part in zip(starts, mine, strict=True):
            if part.net_wh != _net_wh(claimed, market, start_s, owner):
                return Verdict.CARBON_ENERGY_WRONG
    for place, slot in enumerate(slots):
        of_slot = [mine[place] for mine in parts.values()]
        if _summed(of_slot, ENERGIES) != attrgetter(*ENERGIES)(slot):
            return Verdict.CARBON_ENERGY_WRONG
    for place, slot in enumerate(slots):
        of_slot = [mine[place] for mine in parts.values()]
        if _summed(of_slot, CARBONS) != attrgetter(*CARBONS)(slot):
            return Verdict.CARBON_UNBALANCED
    for owner, mine in parts.items():
        held_ug = _held_ug(draft, market, owner)
        for part in mine:
            if part.discharged_ug > held_ug:
                return Verdict.CARBON_STORE_SHORT
            held_ug += part.charged_ug - part.discharged_ug
    return Verdict.ACCEPTED


def _summed(parts: Sequence[MemberCarbon], names: Sequence[str]) -> tuple[int, ...]:
    return tuple(sum(map(attrgetter(name), parts)) for name in names)


def _net_wh(claimed: Claimed, market: Market, start_s: int, owner: str) -> int:
    """Return what a member fed in: as its meters saw it, and what was agreed without a meter."""
    draft, name = claimed.draft, market.market
    held = draft.require(position_key("readings", owner, name, start_s), SlotReadings)
    chosen = choose_readings(held.readings)
    unmetered_wh = claimed.rules.mechanism(name).unmetered_wh
    return metered_net_wh(chosen) + unmetered_wh(draft, name, start_s, owner, chosen)


def _held_ug(draft: Draft, market: Market, owner: str) -> int:
    held = draft.get(carbon_store_key(owner, market.market), CarbonStore)
    return held.held_ug if held is not None else 0


def _held_after(
    draft: Draft, market: Market, owner: str, slots: Sequence[MemberCarbon]
) -> CarbonStore | None:
    """Return what the member's storage holds after the range; None when nothing went in or out."""
    if not any(part.charged_ug or part.discharged_ug for part in slots):
        return None
    change_ug = sum(part.charged_ug - part.discharged_ug for part in slots)
    return CarbonStore(_held_ug(draft, market, owner) + change_ug)


def _by_day(
    market: Market,
    starts: range,
    states: Sequence[SlotState],
    owner: str,
    parts: Sequence[MemberCarbon],
    purchases: Sequence[Purchases],
) -> dict[str, list[CarbonLine]]:
    by_day: dict[str, list[CarbonLine]] = {}
    for start_s, state, part, bought in zip(starts, states, parts, purchases, strict=True):
        line = _line(market, start_s, part, bought[owner])
        by_day.setdefault(state.tariff.billing_day, []).append(line)
    return by_day


def _fits(draft: Draft, owner: str, booked: _Booked) -> bool:
    """Whether all that would be written stays within 64 bits; asked before anything is.

    No number is below 0, so a line that does not fit makes a sum that does not.
    """
    values: list[Wire] = [] if booked.store is None else [booked.store]
    for day, lines in booked.by_day.items():
        values.append(add_carbon(_statement(draft, owner, day), lines, []))
    try:
        for value in values:
            encode(value)
    except CodecError:
        return False
    return True


def _statement(draft: Draft, owner: str, day: str) -> CarbonStatement:
    return draft.get(carbon_key(owner, day), CarbonStatement) or NO_CARBON


def _book(draft: Draft, market: Market, owner: str, booked: _Booked) -> None:
    if booked.store is not None:
        draft.put(carbon_store_key(owner, market.market), booked.store)
    for day, lines in booked.by_day.items():
        key, statement = carbon_key(owner, day), _statement(draft, owner, day)
        frontier = draft.extend(owner, key, statement.lines, statement.frontier, lines)
        draft.put(key, add_carbon(statement, lines, frontier))


def _line(
    market: Market, start_s: int, part: MemberCarbon, purchases_wh: tuple[int, int]
) -> CarbonLine:
    """Physical carbon as allotted, contractual carbon by what was bought."""
    rules = market.carbon or CarbonRules(0, 0)
    bought, supplied = purchases_wh
    bought_ug, supplied_ug = contractual_ug(bought, supplied, rules)
    return CarbonLine(start_s, part, bought, bought_ug, supplied, supplied_ug)
