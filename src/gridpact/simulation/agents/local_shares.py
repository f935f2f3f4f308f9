"""The prices and shares of the local market that homes expect, learned from past days.

A home's share of a past slot is the local energy that it had, plus an equal part of what nobody
used. The shares of all planning homes add up to at most the slot's supply, so homes that keep to
them cannot overrun a slot together, and a slot that they fill stays as attractive as it was. A home
needs only its own meter and the community's totals for this. Ours; see `docs/adr/simulation.md`.
"""

from random import Random
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import Forecasting
from gridpact.core.model.assets import Planning
from gridpact.core.model.wall_clock import as_long_as
from gridpact.core.registry import MARKETS, Feature
from gridpact.core.units import PPM, SECONDS_PER_DAY
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.operations.agents.slot_costs import SlotOutlook, Tier, build_tiers
from gridpact.simulation.agents.forecast_risk import find_past_columns
from gridpact.simulation.scenario.price_level import compute_price_scale

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from gridpact.core.model import Profiles, Scenario, SlotPrices, SlotState
    from gridpact.core.model.assets import Home
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.scenario.own_tariffs import MemberPrices

OFFSET_MAX_MICRO_PER_KWH = 100
"""Bound on the surcharge that breaks ties, at a retail price of 0.32. It is never billed."""


class LocalShares:
    """The memory of the homes that plan for the local market.

    Args:
        homes: the homes with devices, by the member's row.
        has_market: if false, homes expect no trade, but otherwise plan as they do with a market.
    """

    def __init__(
        self,
        scenario: Scenario,
        profiles: Profiles,
        prices: Sequence[SlotPrices],
        homes: Mapping[int, Home],
        *,
        has_market: bool,
    ) -> None:
        self._profiles, self._prices, self._payer = profiles, prices, scenario.fee_payer
        self._clock, self._slot_length_s = profiles.clock, scenario.slot_length_s
        has_prices = Feature.LOCAL_PRICES not in MARKETS[scenario.mechanism].lacks
        # From version 2 on, every market shares the energy that it has not traded.
        self._has_market = has_market and (has_prices or scenario.version > 1)
        planning = {r: h for r, h in homes.items() if h.planning is Planning.LOCAL_MARKET}
        self._battery_rows = {row for row, home in planning.items() if home.battery is not None}
        scale = float(compute_price_scale(scenario.tariff, scenario.version))
        self._offsets = {
            r: _draw_offsets(scenario, h.participant_id, scale) for r, h in planning.items()
        }
        self._is_certain = scenario.forecasting is Forecasting.CERTAIN
        self._foresees_shares = self._is_certain and scenario.version > 1
        self._local_prices: dict[int, int | None] = {}
        self.fees_micro_per_kwh: IntArray = np.zeros(len(scenario.members), np.int64)
        """The fee by location that each member expects on its local purchases."""
        self.own_prices: MemberPrices | None = None
        """The members' supplier prices; None if all have the scenario's tariff."""

    def record_price(self, index: int, price_micro_per_kwh: int | None) -> None:
        """Record the mean local price of a slot, or None if the slot allows no trade.

        A price that is recorded before its day, as in a sharing agreement, counts as known.
        """
        self._local_prices[index] = price_micro_per_kwh

    def record_clearing(self, index: int, state: SlotState) -> None:
        """Record the mean price of a slot's trades, if it had any."""
        if state.traded_wh:
            self.record_price(index, state.turnover_nano // state.traded_wh)

    def look_ahead(
        self, first: int, forecast_wh: IntArray, metered_wh: IntArray, absent: Collection[int] = ()
    ) -> dict[int, dict[int, SlotOutlook]]:
        """Return the outlooks on the slots from `first`, by the home's row and slot start.

        Args:
            forecast_wh: all members' forecast net energy without devices; shape (members, slots).
            metered_wh: all members' net energy per traded slot; only slots before `first` are read.
            absent: rows of those who are not members today, who neither supply nor claim.
        """
        rows = [row for row in self._offsets if row not in absent]
        if not rows:
            return {}
        known, clock = self._profiles.history + first, self._clock
        targets = np.arange(known, known + forecast_wh.shape[1])
        times = (clock.start_s[targets] % SECONDS_PER_DAY // self._slot_length_s).tolist()
        columns = find_past_columns(self._profiles, targets)
        if self._foresees_shares and not known:
            # Sharing loads no history, and would otherwise lose every comparison on its first day.
            columns = targets[:, None]
            metered_wh = self._profiles.pv_wh - self._profiles.load_wh
        buy_wh, sell_wh = (
            as_long_as(shares_wh, clock.length_s[columns], clock.length_s[targets, None])
            for shares_wh in self._compute_shares(rows, absent, columns, metered_wh)
        )
        windfall_wh = self._compute_windfalls(rows, columns, targets, forecast_wh)
        outlooks: dict[int, dict[int, SlotOutlook]] = {row: {} for row in rows}
        fees = self.fees_micro_per_kwh.tolist()
        own_rows = set(self.own_prices.rows if self.own_prices else ())
        no_tiers: tuple[Tier, ...] = ()
        for number, past in enumerate(columns.tolist()):
            index = first + number
            start_s = self._profiles.slots[index].start_s
            common_margins = self._expect_margins(index, past)
            exporters = self._battery_rows.union(
                np.flatnonzero(forecast_wh[:, number] > 0).tolist()
            )
            cases = (wh[:, number].tolist() for wh in (windfall_wh, buy_wh, sell_wh))
            for row, owns_wh, shares_wh, sales_wh in zip(rows, *cases, strict=True):
                tariff = self._prices[index]
                savings, markups = common_margins
                if self.own_prices is not None and row in own_rows:
                    (tariff,) = self.own_prices.adapt_expected(row, index, [tariff])
                    savings, markups = self._expect_margins(index, past, tariff)
                retail, feed_in = tariff.retail_micro_per_kwh, tariff.feed_in_micro_per_kwh
                purchases = sales = no_tiers
                if any(owns_wh) or (any(savings) and any(shares_wh)):
                    discounts = []
                    for own_wh, share_wh, saving in zip(owns_wh, shares_wh, savings, strict=True):
                        margin = min(0, saving + fees[row])
                        # Own surplus comes first and costs the feed-in price; the share follows it.
                        if own_wh:
                            discounts.append((own_wh, min(0, feed_in - retail - margin)))
                        discounts.append((own_wh + share_wh, margin))
                    purchases = build_tiers(retail, discounts, len(past))
                if any(markups) and row in exporters:
                    extras = zip(sales_wh, markups, strict=True)
                    sales = build_tiers(feed_in, extras, len(past))
                offset = self._offsets[row][times[number]]
                outlooks[row][start_s] = SlotOutlook(purchases, sales, offset)
        return outlooks

    def _compute_windfalls(
        self, rows: list[int], columns: IntArray, targets: IntArray, forecast_wh: IntArray
    ) -> IntArray:
        """Return by how much each past day's own surplus exceeds the forecast; shape as shares.

        Without it, a slot with a chance of sunshine would seem no better than the night.
        """
        profiles, length_s = self._profiles, self._clock.length_s
        surplus_wh = np.maximum(profiles.pv_wh[:, columns] - profiles.load_wh[:, columns], 0)[rows]
        surplus_wh = as_long_as(surplus_wh, length_s[columns], length_s[targets, None])
        windfall_wh: IntArray = np.maximum(surplus_wh - forecast_wh[rows, :, None], 0)
        windfall_wh[surplus_wh == 0] = 0
        # A battery stores an unexpected surplus, so no load needs to wait for it.
        windfall_wh[[self._is_certain or row in self._battery_rows for row in rows]] = 0
        return windfall_wh

    def _compute_shares(
        self, rows: list[int], absent: Collection[int], columns: IntArray, metered_wh: IntArray
    ) -> tuple[IntArray, IntArray]:
        """Return the homes' shares as buyers and as sellers; shape (homes, slots, days)."""
        profiles = self._profiles
        # Before the first traded day nobody was metered, and the profiles stand in.
        net_wh = np.where(
            columns < profiles.history,
            profiles.pv_wh[:, columns] - profiles.load_wh[:, columns],
            metered_wh[:, np.maximum(columns - profiles.history, 0)],
        )
        net_wh[list(absent)] = 0
        import_wh, export_wh = np.maximum(-net_wh, 0), np.maximum(net_wh, 0)
        return (
            _share_out(import_wh, export_wh, rows, len(rows)),
            # Only a battery can move supply to a slot with unmet demand.
            _share_out(export_wh, import_wh, rows, max(1, len(self._battery_rows & set(rows)))),
        )

    def _expect_margins(
        self, index: int, past: Sequence[int], own: SlotPrices | None = None
    ) -> tuple[list[int], list[int]]:
        """Return a slot's local prices after fees, by the price of each past column.

        The first list is a buyer's, relative to the retail price, and the second a seller's,
        relative to the feed-in price. `own` has those prices for a member with its own tariff.
        """
        tariff = self._prices[index]
        low, high = price_limits(self._payer, tariff)
        agreed = self._local_prices.get(index, low)
        if not self._has_market or high <= low or agreed is None:
            return [0] * len(past), [0] * len(past)
        prices = [
            agreed
            if index in self._local_prices
            else low + (high - low) * self._find_position_ppm(column) // PPM
            for column in past
        ]
        if own is not None:  # It trades only where that beats its supplier.
            low, high = price_limits(self._payer, own)
            return [min(0, p - high) for p in prices], [max(0, p - low) for p in prices]
        return [price - high for price in prices], [price - low for price in prices]

    def _find_position_ppm(self, column: int) -> int:
        """Return where a past price lay in its slot's band, which moves with a dynamic tariff.

        Without trades it is the middle, at which metered settlement shares energy.
        """
        index = column - self._profiles.history
        price = self._local_prices.get(index)
        if price is None:
            return PPM // 2
        low, high = price_limits(self._payer, self._prices[index])
        return min(max((price - low) * PPM // max(1, high - low), 0), PPM)


def _share_out(own_wh: IntArray, other_wh: IntArray, rows: list[int], claimants: int) -> IntArray:
    """Return the energy that the homes at `rows` can count on, on one side of the market.

    Args:
        own_wh: all members' energy on that side, with members on the first axis.
        other_wh: their energy on the opposite side.
        claimants: number of homes that divide the unused energy of the opposite side.
    """
    own_sum_wh, other_sum_wh = own_wh.sum(axis=0), other_wh.sum(axis=0)
    filled_wh = own_wh[rows] * np.minimum(own_sum_wh, other_sum_wh) // np.maximum(own_sum_wh, 1)
    # A home cannot trade with itself.
    unused_wh = np.maximum(other_sum_wh - other_wh[rows] - own_sum_wh, 0)
    shares_wh: IntArray = filled_wh + unused_wh // claimants
    return shares_wh


def _draw_offsets(scenario: Scenario, participant_id: str, scale: float) -> list[int]:
    """Draw a home's surcharge for each time of day. It is constant, so that habits persist."""
    rng = Random(f"{scenario.seed}/slot-preference/{participant_id}")
    slots = SECONDS_PER_DAY // scenario.slot_length_s + 1
    return [round(int(rng.random() * OFFSET_MAX_MICRO_PER_KWH) * scale) for _ in range(slots)]
