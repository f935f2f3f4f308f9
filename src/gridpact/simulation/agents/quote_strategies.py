"""Quoting strategies: each member's bid or offer for a slot, from its forecast and the tariff."""

# For `inspect.signature` of public names, since importing Polars would slow the start.
from __future__ import annotations  # noqa: TID251

from typing import TYPE_CHECKING, NamedTuple, SupportsIndex

import numpy as np

from gridpact.core.errors import InputError, InvariantError, Problem
from gridpact.core.model import FeePayer, PlacedOrder, Quoting, Side
from gridpact.core.registry import load
from gridpact.core.units import MS_PER_S
from gridpact.core.user_functions import call_user_function, describe_slot
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.simulation.agents.draws import draw, hash_members

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from gridpact.core.model import Member, Slot, SlotPrices
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.scenario.own_tariffs import SupplierPrices

_TAG = b"gridpact/quote/v1"
SHADE_STEPS_PER_PERCENT = 10_000
"""Steps of bid shading in 1 % of the price band; a step is a millionth of the band."""
BAND_STEPS = 100 * SHADE_STEPS_PER_PERCENT
"""The full price band, in millionths."""
ADAPTIVE_STEP = 2 * SHADE_STEPS_PER_PERCENT
"""Maximum change of an adaptive shade after one order: 2 % of the band."""


class QuoteColumns(NamedTuple):
    """The quotes of a slot as parallel arrays, sorted by participant id."""

    row: IntArray
    """Index of each quoting member in the list of members."""
    energy_wh: IntArray
    """Positive for an offer and negative for a bid; never 0."""
    price_micro_per_kwh: IntArray
    limit_micro_per_kwh: IntArray
    submitted_ms: IntArray

    def list_orders(self, members: Sequence[Member]) -> list[PlacedOrder]:
        """Convert the quotes to `PlacedOrder` objects, taking participant ids from `members`."""
        return [
            PlacedOrder(
                participant_id=members[row].participant_id,
                side=Side.OFFER if energy_wh > 0 else Side.BID,
                energy_wh=abs(energy_wh),
                limit_micro_per_kwh=limit,
                price_micro_per_kwh=price,
                submitted_ms=submitted_ms,
            )
            for row, energy_wh, price, limit, submitted_ms in zip(
                *(column.tolist() for column in self), strict=True
            )
        ]


class QuoteStrategies:
    """Members' quoting strategies and learned bid shading; `quotes` describes the arguments."""

    def __init__(
        self,
        members: Sequence[Member],
        seed: int,
        payer: FeePayer,
        shades: Mapping[str, int] | None = None,
    ) -> None:
        self._members, self._seed, self._payer = members, seed, payer
        self.fees_micro_per_kwh: IntArray | None = None
        """The fee by location that each member expects on its purchases; None without fees."""
        self.shares_unmatched = False
        """Whether settlement also allocates local energy to members without a contract."""
        names = [member.participant_id for member in members]
        self._ids = [name.encode() for name in names]
        self._by_id = np.array(sorted(range(len(names)), key=names.__getitem__), np.int64)
        self._max_percent = np.array([m.agent.shade_max_percent for m in members], np.int64)
        self._is_plugin = np.array([isinstance(m.agent.quoting, str) for m in members], np.bool_)
        self._has_plugins = bool(self._is_plugin.any())
        self._adaptive = np.flatnonzero([m.agent.quoting is Quoting.ADAPTIVE for m in members])
        # A shade is the sum of a learned part (0 unless adaptive) and a random integer.
        self._choices = np.zeros((2, len(members)), np.int64)
        """Exclusive upper bounds of each member's random shade and submission delay."""
        self._choices[0] = [_count_choices(member) for member in members]
        self._learned = np.zeros(len(members), np.int64)
        for row in self._adaptive.tolist():
            initial = first_shade(members[row].agent.shade_max_percent)
            self._learned[row] = (shades or {}).get(names[row], initial)

    def quote(
        self,
        net_wh: IntArray,
        prices: SlotPrices,
        slot: Slot,
        *,
        only_to_match: bool = False,
        suppliers: SupplierPrices | None = None,
    ) -> QuoteColumns:
        """Return the quotes for each member's net energy, which is positive for a surplus.

        Args:
            only_to_match: whether the quotes are matched and never recorded. If they are all on one
                side, nothing can trade, and they quote their limits without drawing any numbers.
            suppliers: the members' own prices, which tighten their limits.
        """
        lowest, buyer_limit = price_limits(self._payer, prices)
        seller_limit = max(0, lowest)
        band = buyer_limit - seller_limit
        if band <= 0:
            return QuoteColumns(*np.empty((5, 0), np.int64))
        if len(net_wh) != len(self._ids):
            raise ValueError(
                f"expected a net energy for each of {len(self._ids)} members, got {len(net_wh)}"
            )
        is_quoting, fees = net_wh != 0, self.fees_micro_per_kwh
        margins = fees  # by how much each member's limit lies inside its end of the band
        if fees is not None:
            margins = fees * (net_wh < 0)
        if suppliers is not None:
            own_lowest, own_highest = suppliers.compute_limits(self._payer, prices)
            inside = np.where(net_wh > 0, own_lowest - seller_limit, buyer_limit - own_highest)
            is_quoting &= inside <= band
            margins = np.maximum(inside if margins is None else inside + margins, 0)
        # Staying out avoids no fee on shared energy, while the lowest bid can lower its price.
        if fees is not None and margins is not None and not self.shares_unmatched:
            is_quoting &= (net_wh > 0) | (margins < band)
        rows = self._by_id[is_quoting[self._by_id]]
        energy_wh = net_wh[rows]
        selling = energy_wh > 0
        bands = band if margins is None else np.maximum(band - margins[rows], 0)
        limits = np.where(selling, buyer_limit - bands, seller_limit + bands)
        opens_ms = (slot.start_s - slot.length_s) * MS_PER_S
        # Plug-ins may keep state, so they are called in every slot.
        if only_to_match and not self._has_plugins and np.count_nonzero(selling) in (0, len(rows)):
            return QuoteColumns(
                rows, energy_wh, limits.copy(), limits, np.full(len(rows), opens_ms)
            )
        self._choices[1] = slot.length_s * MS_PER_S
        words = hash_members(_TAG, self._seed, slot.start_s, self._ids)
        chances, delays_ms = draw(words[:2], self._choices).take(rows, axis=1)
        move = bands * self.choose_shades(rows, energy_wh, chances, slot) // BAND_STEPS
        quoted = limits + np.where(selling, move, -move)
        return QuoteColumns(rows, energy_wh, quoted, limits, opens_ms + delays_ms)

    def draw_chances(self, rows: IntArray, slots: Sequence[Slot]) -> IntArray:
        """Return the random part of some members' bid shading, with shape (slots, rows)."""
        ids = [self._ids[row] for row in rows.tolist()]
        words = [hash_members(_TAG, self._seed, slot.start_s, ids)[0] for slot in slots]
        return draw(np.array(words), self._choices[0, rows])

    def choose_shades(
        self, rows: IntArray, energy_wh: IntArray, chances: IntArray, slot: Slot
    ) -> IntArray:
        """Return some members' bid shading in millionths of the band, given its random part."""
        shades = chances + self._learned[rows]
        if self._has_plugins:
            plugins = np.flatnonzero(self._is_plugin[rows] & (energy_wh != 0))
            # Plug-ins may keep state, so they are called in the order of the members.
            for number in sorted(plugins.tolist(), key=rows.__getitem__):
                member, chance = self._members[rows[number]], int(shades[number])
                shades[number] = _request_shade(member, int(energy_wh[number]), slot, chance)
        return shades

    def learn(
        self, ordered_wh: Sequence[int] | IntArray, traded_wh: Sequence[int] | IntArray
    ) -> None:
        """Apply `next_shade` to the adaptive members, given all members' signed energies."""
        rows = self._adaptive
        if len(rows):
            ordered, traded = np.abs(ordered_wh)[rows], np.abs(traded_wh)[rows]
            shades, max_percent = self._learned[rows], self._max_percent[rows]
            self._learned[rows] = _adapt_shades(shades, max_percent, ordered, traded)


def first_shade(shade_max_percent: int) -> int:
    """Return an adaptive member's initial shade: half its maximum, in millionths of the band.

    >>> first_shade(60)
    300000
    """
    return shade_max_percent * SHADE_STEPS_PER_PERCENT // 2


def next_shade(shade: int, shade_max_percent: int, ordered_wh: int, traded_wh: int) -> int:
    """Return the adaptive shade after the result of one order.

    The shade rises by 2 % of the band after a full fill, falls by 2 % after no fill, and is
    interpolated for a partial fill, so it converges to where half of the energy trades. Without an
    order it is unchanged.

    Args:
        shade: the previous shade, in millionths of the band.
        shade_max_percent: the maximum shade.
        ordered_wh: energy of the order; 0 if there was none.
        traded_wh: matched part of the order.

    >>> next_shade(300_000, 60, 100, 100), next_shade(300_000, 60, 100, 25)
    (320000, 290000)

    Ours.
    """
    columns = np.array([[shade], [shade_max_percent], [ordered_wh], [traded_wh]], np.int64)
    return int(_adapt_shades(*columns)[0])


def _adapt_shades(
    shades: IntArray, max_percent: IntArray, ordered_wh: IntArray, traded_wh: IntArray
) -> IntArray:
    wrong = (traded_wh < 0) | (traded_wh > ordered_wh)
    if wrong.any():
        raise InvariantError(
            f"an order of {ordered_wh[wrong][0]} Wh cannot have traded {traded_wh[wrong][0]} Wh"
        )
    # Without an order, the numerator is 0.
    change = ADAPTIVE_STEP * (2 * traded_wh - ordered_wh) // np.maximum(ordered_wh, 1)
    adapted: IntArray = np.maximum(shades + change, 0)
    return np.minimum(adapted, max_percent * SHADE_STEPS_PER_PERCENT, out=adapted)


def quotes(  # noqa: PLR0913 - the last four are optional
    members: Sequence[Member],
    net_wh: Iterable[int],
    prices: SlotPrices,
    slot: Slot,
    seed: int,
    shades: Mapping[str, int] | None = None,
    payer: FeePayer = FeePayer.BUYER,
    *,
    fees_micro_per_kwh: IntArray | None = None,
    suppliers: SupplierPrices | None = None,
) -> list[PlacedOrder]:
    """Return the quotes of all members for one slot, sorted by participant id.

    The limit is the member's private reservation price, at which trading equals the outside option:
    the feed-in tariff for a seller and the retail tariff for a buyer. It is adjusted by the
    member's share of the network fee.

    A truthful quote equals the limit. Other strategies move it towards the other side's limit by a
    share of the band between the two: a random share up to `shade_max_percent` if shaded, any share
    if random, and the current learned share if adaptive. A member with an expected net energy of
    zero does not quote. Submission times are random within one slot length before the slot starts.

    Args:
        net_wh: expected net energy of each member, positive for a surplus.
        prices: the tariff of the slot; nobody quotes unless retail minus the fee exceeds feed-in.
        shades: shades of adaptive members by id, in millionths of the band, from `next_shade`; a
            missing member starts at `first_shade`.
        fees_micro_per_kwh: each member's expected fee by location, which lowers its limit as a
            buyer. It does not bid if that leaves no band.
        suppliers: the members' own prices, where they are not those of `prices`. A member does not
            quote if its supplier beats the whole band.
    """
    energies_wh = np.array([int(energy_wh) for energy_wh in net_wh], np.int64)
    strategies = QuoteStrategies(members, seed, payer, shades)
    strategies.fees_micro_per_kwh = fees_micro_per_kwh
    return strategies.quote(energies_wh, prices, slot, suppliers=suppliers).list_orders(members)


def _count_choices(member: Member) -> int:
    """Return the exclusive upper bound of the random part of a member's bid shading."""
    match member.agent.quoting:
        case Quoting.TRUTHFUL | Quoting.ADAPTIVE | Quoting.SCARCITY:
            return 1
        case Quoting.SHADED:
            return member.agent.shade_max_percent * SHADE_STEPS_PER_PERCENT + 1
        case Quoting.RANDOM:
            return BAND_STEPS + 1
        case _:
            return BAND_STEPS


def _request_shade(member: Member, energy_wh: int, slot: Slot, chance: int) -> int:
    """Call a member's quoting plug-in; return its bid shading in millionths of the price band."""
    path = str(member.agent.quoting)
    shade = call_user_function(
        load(path),
        lambda: f"{path} for {member.participant_id} in {describe_slot(slot.start_s)}",
        *(energy_wh, slot.start_s, chance),
    )
    if not isinstance(shade, SupportsIndex) or not 0 <= int(shade) <= BAND_STEPS:
        text = f"returned the shade {shade!r}; allowed: a whole number from 0 to {BAND_STEPS:,}"
        raise InputError([Problem(path, text)])
    return int(shade)
