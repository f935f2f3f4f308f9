"""Trade limits from the rated power of a member's generating units: [XIONG23], (4) and (5).

The operator registers the limits, or the rated power of the plant and battery. Without either, the
limits of the devices that are registered for certificates apply. Rules and agents get the result
from `read_power_range`.
"""

from math import isqrt
from typing import Annotated, NamedTuple

from msgspec import Meta

from gridpact.core.codec import Name, Natural, Quantity, Wire
from gridpact.core.model import Side, Verdict
from gridpact.core.model.certificates import PowerLimits
from gridpact.core.units import PERMILLE, QUANTITY_MAX, SECONDS_PER_HOUR, ceil_divide, floor_divide
from gridpact.ledger.kernel import Draft, Privacy, account_key
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.rules.keys import Leaf, power_key
from gridpact.ledger.rules.terms import StateReader

UNIT_LIMITS_SINCE = 6
"""First rules version in which the operator registers unit limits."""
RATING_SINCE = 7
"""First rules version in which the operator registers rated power, which binds in every market."""
ReactivePower = Annotated[int, Meta(ge=-QUANTITY_MAX, le=QUANTITY_MAX)]
"""In var; + is supplied to the grid, and - is absorbed."""


class SetUnitLimits(Wire, frozen=True):
    """Sets a member's unit limits from the next barrier."""

    owner: Name
    submitted_ms: Natural


class UnitLimits(Wire, frozen=True):
    """Output limits of a member's plants and batteries, which count as one generating unit."""

    p_min_w: Quantity
    """Minimum active power while the unit runs; it may always be off."""
    p_max_w: Quantity
    q_min_var: ReactivePower
    q_max_var: ReactivePower
    power_factor_permille: Annotated[int, Meta(ge=-PERMILLE, le=PERMILLE)]
    """Operating cos(phi), which gives Q = P tan(phi); negative if the unit absorbs Q."""


UNIT_LIMITS_LEAF = Leaf("unit-limits", UnitLimits, Privacy.OWNED)


class SetRating(Wire, frozen=True):
    """Sets the rated power of a member's plant and battery from the next barrier."""

    owner: Name
    submitted_ms: Natural


class Rating(Wire, frozen=True):
    """Rated power of a member's equipment: 0 if it has none, and None if that is unknown."""

    plant_w: Quantity | None
    """Total power of all plants and generators."""
    battery_w: Quantity | None
    """Total discharging power of all batteries."""
    output_w: Quantity | None
    """Maximum power that the member may offer. The office may know it without both parts, for
    example if the member has no metering point for feed-in."""


RATING_LEAF = Leaf("rating", Rating, Privacy.OWNED)
UNKNOWN_RATING = Rating(None, None, None)


class PowerRange(NamedTuple):
    """The active power that a member may sell or buy, if it trades at all."""

    min_w: int
    max_w: int | None
    """Maximum power; None if no limit is registered."""

    def cap_wh(self, energy_wh: int, length_s: int) -> int:
        """Limit an energy to `max_w` over a slot of `length_s`; the limit is rounded up."""
        if self.max_w is None:
            return energy_wh
        return min(energy_wh, ceil_divide(self.max_w * length_s, SECONDS_PER_HOUR))

    def fit_wh(self, energy_wh: int, length_s: int) -> int:
        """Limit an energy like `cap_wh`, but return 0 if it is below `min_w` over the slot."""
        min_wh = floor_divide(self.min_w * length_s, SECONDS_PER_HOUR)
        return self.cap_wh(energy_wh, length_s) if energy_wh >= min_wh else 0


def unit_limits_key(member: str) -> str:
    """Return the key of the limits that the operator has registered for a member."""
    return f"{UNIT_LIMITS_LEAF.name}/{member}"


def rating_key(member: str) -> str:
    """Return the key of the rated power that the operator has registered for a member."""
    return f"{RATING_LEAF.name}/{member}"


def get_rating(state: StateReader, member: str) -> Rating:
    """Return the registered power of a member's plant and battery."""
    return state.get(rating_key(member), Rating) or UNKNOWN_RATING


def compute_output_range(limits: UnitLimits) -> PowerRange | None:
    """Return the active power range within a unit's P and Q limits, or None if it is empty.

    >>> compute_output_range(UnitLimits(0, 9_000, 750, 3_000, 800))
    PowerRange(min_w=1000, max_w=4000)
    """
    factor, low_var, high_var = limits.power_factor_permille, limits.q_min_var, limits.q_max_var
    if factor < 0:
        low_var, high_var = -high_var, -low_var
    sine_squared = PERMILLE**2 - factor**2
    if not factor or high_var < max(0, low_var) or (low_var > 0 and not sine_squared):
        return None
    min_w = limits.p_min_w
    if low_var > 0:
        # The smallest P whose square reaches (Q cos(phi) / sin(phi)) squared.
        min_w = max(min_w, isqrt(ceil_divide((low_var * factor) ** 2, sine_squared) - 1) + 1)
    max_w = limit_active_w(limits.p_max_w, high_var, factor)
    return PowerRange(min_w, max_w) if min_w <= max_w else None


def limit_active_w(p_max_w: int, q_max_var: int, factor_permille: int) -> int:
    """Return the maximum active power at which reactive power also stays within its limit."""
    sine_squared = PERMILLE**2 - factor_permille**2
    if not sine_squared:
        return p_max_w
    # P = Q cos(phi) / sin(phi), computed on squares so that it stays in integers; rounds down.
    return min(p_max_w, isqrt(floor_divide((q_max_var * factor_permille) ** 2, sine_squared)))


def set_unit_limits(call: Call, body: SetUnitLimits, limits: UnitLimits) -> Verdict:
    """Request new unit limits. Rejections: RANGE_WRONG if no output satisfies all of them."""
    return Verdict.RANGE_WRONG if compute_output_range(limits) is None else Verdict.ACCEPTED


def apply_unit_limits(claimed: DeferredContext, body: SetUnitLimits, limits: UnitLimits) -> Verdict:
    """Replace a member's unit limits. Contracts in force stay. Rejections: UNKNOWN_PARTY."""
    if claimed.draft.entry(account_key(body.owner)) is None:
        return Verdict.UNKNOWN_PARTY
    claimed.draft.put(unit_limits_key(body.owner), limits)
    return Verdict.ACCEPTED


def set_rating(call: Call, body: SetRating, rating: Rating) -> Verdict:
    """Request a new rated power. Rejections: none before the barrier."""
    return Verdict.ACCEPTED


def apply_rating(claimed: DeferredContext, body: SetRating, rating: Rating) -> Verdict:
    """Replace a member's rated power, and remove unit limits that have another maximum.

    Contracts in force stay.

    Rejections: UNKNOWN_PARTY.
    """
    draft = claimed.draft
    if draft.entry(account_key(body.owner)) is None:
        return Verdict.UNKNOWN_PARTY
    draft.put_or_delete(rating_key(body.owner), None if rating == UNKNOWN_RATING else rating)
    limits = draft.get(unit_limits_key(body.owner), UnitLimits)
    if limits is not None and limits.p_max_w != rating.output_w:
        draft.delete(unit_limits_key(body.owner))
    return Verdict.ACCEPTED


def read_plant_w(state: StateReader, member: str) -> int:
    """Return the registered power of a member's plant, without its battery; 0 if it is unknown."""
    if (rating := get_rating(state, member)) != UNKNOWN_RATING:
        return rating.plant_w or 0
    return read_power_range(state, member, Side.OFFER).max_w or 0


def read_power_range(state: StateReader, member: str, side: Side) -> PowerRange:
    """Return the power that a member may sell or buy."""
    if side == Side.OFFER and (limits := state.get(unit_limits_key(member), UnitLimits)):
        return compute_output_range(limits) or PowerRange(0, 0)
    if side == Side.OFFER and (output_w := get_rating(state, member).output_w) is not None:
        return PowerRange(0, output_w)
    devices = state.get(power_key(member), PowerLimits) or PowerLimits(None, None)
    return PowerRange(0, devices.gives_w if side == Side.OFFER else devices.takes_w)


def can_do(
    draft: Draft, market: Market, owner: str, start_s: int, side: Side, energy_wh: int
) -> bool:
    """Return whether an energy is within a member's maximum export or import in a slot."""
    length_s = end_of_slot_s(draft, market, start_s) - start_s
    return read_power_range(draft, owner, side).cap_wh(energy_wh, length_s) == energy_wh
