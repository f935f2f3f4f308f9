"""The choice of grid limits, and the publication of a day's limits.

Replicas cannot repeat a power flow. They bound the grid operator instead: a limit comes before the
day opens, comes once, and is never below the guaranteed power.
"""

from collections import defaultdict
from collections.abc import Iterable
from typing import Annotated

from msgspec import Meta
from msgspec.structs import replace

from gridpact.core.codec import Name, Natural, Text, Wire
from gridpact.core.model import Metering, Phase, Role, Side, Verdict
from gridpact.ledger.days.types import Day
from gridpact.ledger.kernel import Draft, Privacy, account_key
from gridpact.ledger.rules.genesis import Genesis, Market
from gridpact.ledger.rules.grid_limits import (
    Congestion,
    GridCheck,
    GridRules,
    Limit,
    MemberLimits,
    awaits_grid_check,
    grid_check_key,
    grid_rules_key,
    limits_key,
)
from gridpact.ledger.rules.interfaces import Call, DeferredContext, KindRule
from gridpact.ledger.rules.keys import Leaf, of_slot
from gridpact.ledger.rules.paths import paths_key
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.terms import StateReader, is_real_market
from gridpact.ledger.rules.timetable import DayPlan, list_plans
from gridpact.ledger.rules.transactions import Kind

GRID_LIMITS_SINCE = 7
MEMBERS_MAX = 10_000


class DeclareGridRules(Wire, frozen=True):
    """Chooses grid limits for the days that have not been checked yet."""

    market: Name
    rules: GridRules


class PublishLimits(Wire, frozen=True):
    """Publishes the result of checking a day's forecast flows, from the next barrier."""

    market: Name
    day: Day
    submitted_ms: Natural


class Bottleneck(Wire, frozen=True):
    """One limit for all connections that load a branch or a bus."""

    limit: Limit
    element: Text
    """Id of the branch or bus; empty if it is unknown."""
    members: Annotated[bytes, Meta(max_length=MEMBERS_MAX // 8)]
    """Little-endian bit mask over the payload's members, which keeps a day in one transaction."""

    def select(self, members: list[str]) -> list[str]:
        """Return the members to which the limit applies."""
        mask = int.from_bytes(self.members, "little")
        return [
            name for index, name in enumerate(members[: mask.bit_length()]) if mask >> index & 1
        ]


class LimitsPayload(Wire, frozen=True):
    """The limits of a day; both lists are empty if the grid can carry the forecast."""

    members: Annotated[list[Name], Meta(max_length=MEMBERS_MAX)]
    """The limited members, sorted."""
    bottlenecks: list[Bottleneck]
    """Sorted by start. A member has at most one limit for each slot and direction."""


def pack_members(indices: Iterable[int]) -> bytes:
    """Return the bit mask of a `Bottleneck` for positions in the payload's members."""
    mask = sum(1 << index for index in indices)
    return mask.to_bytes((mask.bit_length() + 7) // 8, "little")


def may_declare_grid_rules(genesis: Genesis, state: StateReader, meters: Iterable[str]) -> bool:
    """Return whether the office may set the rules, given the keys of all members' meter lists.

    Partners must not find the option changed under members who already trade.
    """
    lists = (state.get(key, Metering) for key in meters)
    return len(get_seats(genesis, state).active) <= 1 or not any(m and m.meters for m in lists)


def declare_grid_rules(call: Call, body: DeclareGridRules, _: None) -> Verdict:
    """Choose grid limits, change their rules or switch them off.

    Rejections: UNKNOWN_MARKET unless it is a real market with a grid model, and PROPOSAL_REQUIRED
    if there are several validators and a member has a meter.
    """
    draft, genesis = call.draft, call.rules.genesis
    if not (genesis.network and is_real_market(draft, body.market)):
        return Verdict.UNKNOWN_MARKET
    if not may_declare_grid_rules(genesis, draft, draft.group("metering")):
        return Verdict.PROPOSAL_REQUIRED
    draft.put(grid_rules_key(body.market), body.rules)
    return Verdict.ACCEPTED


def publish_limits(call: Call, body: PublishLimits, payload: LimitsPayload) -> Verdict:
    """Submit a day's limits.

    Rejections: UNKNOWN_MARKET, GRID_CHECK_NOT_DUE, GRID_LIMITS_WRONG.
    """
    market = call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    plan = _find_unchecked_day(call.draft, market, body.day)
    if plan is None or call.time_s >= plan.starts[-1]:
        return Verdict.GRID_CHECK_NOT_DUE
    rules = call.draft.require(grid_rules_key(body.market), GridRules)
    return Verdict.ACCEPTED if _is_valid(payload, plan, rules) else Verdict.GRID_LIMITS_WRONG


def apply_limits(claimed: DeferredContext, body: PublishLimits, payload: LimitsPayload) -> Verdict:
    """Store each member's limits and the day's congestion, for the slots that have not begun.

    Rejections: GRID_CHECK_NOT_DUE.
    """
    draft = claimed.draft
    plan = _find_unchecked_day(draft, claimed.rules.markets[body.market], body.day)
    if plan is None:
        return Verdict.GRID_CHECK_NOT_DUE
    # A day can open late, and no home could have obeyed a limit for the past.
    first_s = next(
        (start_s for start_s in plan.starts if start_s >= claimed.time_s), plan.day.end_s
    )
    by_member: dict[str, list[Limit]] = defaultdict(list)
    congestion = []
    for bottleneck in payload.bottlenecks:
        if bottleneck.limit.end_s <= first_s:
            continue
        limit = replace(bottleneck.limit, start_s=max(first_s, bottleneck.limit.start_s))
        members = bottleneck.select(payload.members)
        for member in members:
            by_member[member].append(limit)
        place = limit.side, limit.cause, bottleneck.element
        congestion.append(Congestion(limit.start_s, limit.end_s, *place, len(members)))
    for member, limits in by_member.items():
        # An account that was closed meanwhile must not cost the others their limits.
        if draft.entry(account_key(member)) is not None:
            draft.put(limits_key(member, body.market, body.day), MemberLimits(limits))
    draft.put(grid_check_key(body.market, body.day), GridCheck(congestion))
    return Verdict.ACCEPTED


def delete_grid_day(draft: Draft, market: str, day: str, starts: Iterable[int]) -> None:
    """Remove the limits, congestion and paths of a day that can no longer be corrected."""
    if draft.entry(grid_rules_key(market)) is None:
        return
    paths = (paths_key(market, start_s) for start_s in starts)
    for key in (*draft.group(f"grid-limits/{market}/{day}"), grid_check_key(market, day), *paths):
        draft.put_or_delete(key, None)


def _find_unchecked_day(draft: Draft, market: Market, day: str) -> DayPlan | None:
    """Return the plan of a day that has its tariff, has not opened and awaits its limits."""
    if not awaits_grid_check(draft, market.market, day):
        return None
    plans = (plan for plan in list_plans(draft, market) if not plan.day.count(Phase.OPEN))
    return next((plan for plan in plans if plan.day.day == day), None)


def _is_valid(payload: LimitsPayload, plan: DayPlan, rules: GridRules) -> bool:
    """Return whether limits cover whole slots, do not overlap and leave the guaranteed power."""
    if payload.members != sorted(set(payload.members)):
        return False
    # For each direction, the members that are limited in each slot, as a bit mask.
    limited = {side: [0] * plan.day.slots for side in Side}
    slots = {start_s: index for index, start_s in enumerate((*plan.starts, plan.day.end_s))}
    previous_s = 0
    for bottleneck in payload.bottlenecks:
        limit, mask = bottleneck.limit, int.from_bytes(bottleneck.members, "little")
        if (
            not previous_s <= limit.start_s < limit.end_s
            or not {limit.start_s, limit.end_s} <= slots.keys()
            or limit.limit_w < rules.guaranteed_w
            or not 0 < mask.bit_length() <= len(payload.members)
        ):
            return False
        previous_s = limit.start_s
        for index in range(slots[limit.start_s], slots[limit.end_s]):
            if limited[limit.side][index] & mask:
                return False
            limited[limit.side][index] |= mask
    return True


GRID_KINDS: dict[int, KindRule] = {
    Kind.GRID_RULES: KindRule(Role.OPERATOR, declare_grid_rules, since=GRID_LIMITS_SINCE),
    Kind.GRID_LIMITS: KindRule(
        Role.GRID_COMPANY,
        publish_limits,
        effect=apply_limits,
        rank=250,
        since=GRID_LIMITS_SINCE,
        names=lambda payload: payload.members,
    ),
}
GRID_LEAVES = (
    Leaf("grid-rules", GridRules, Privacy.PUBLIC),
    Leaf("grid-limits", MemberLimits, Privacy.OWNED, of_slot),
    Leaf("grid-check", GridCheck, Privacy.PUBLIC),
)
