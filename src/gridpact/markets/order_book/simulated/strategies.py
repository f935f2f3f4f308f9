"""Bidding strategies that a Python caller passes as functions: their context and their quotes."""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from numbers import Integral
from random import Random
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import PlacedOrder, Profiles, Scenario, Slot, SlotPrices
from gridpact.core.model.assets import Battery
from gridpact.core.units import QUANTITY_MAX
from gridpact.core.user_functions import (
    call_user_function,
    describe_slot,
    name_function,
    show_value,
)
from gridpact.energy.tables.calendar import parse_zone
from gridpact.ledger.rules.device_limits import PowerRange
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.markets.order_book.simulated.units import list_unit_limits

if TYPE_CHECKING:
    from gridpact.simulation.runner.market_agents import Trade
    from gridpact.simulation.runner.population import Population
    from gridpact.simulation.runner.quoter import Quoter


class Quote(NamedTuple):
    """A member's order for one slot, as a strategy returns it."""

    price_micro_per_kwh: int
    """The lowest price at which the member sells, or the highest at which it buys."""
    energy_wh: int
    """Energy to order: positive to sell, negative to buy, and 0 for no order.

    An offer is cut to what the member's plant and battery can deliver.
    """
    limit_micro_per_kwh: int | None = None
    """The worst price that the member accepts in the second stage of `auction`.

    It is at most a seller's price and at least a buyer's; None means the price itself.
    """


@dataclass(frozen=True, slots=True)
class LastResult:
    """A member's result in the previous slot. Positive energy is sold or exported."""

    ordered_wh: int
    """Energy of the order that the market accepted."""
    traded_wh: int
    """Energy that was matched, before curtailment and metering."""
    price_micro_per_kwh: int | None
    """Volume-weighted mean price of the member's trades, rounded down; None without a trade."""
    market_price_micro_per_kwh: int | None
    """Volume-weighted mean price of all members' trades; None without a trade."""
    metered_wh: int
    """Net energy through the member's connection."""


@dataclass(frozen=True, slots=True)
class QuoteContext:
    """The information from which a strategy quotes for one member and slot."""

    member: str
    """The member's id."""
    bus: str
    """The bus to which the member is connected; empty without a network."""
    slot: Slot
    """The delivery slot: `start_s` and `length_s`."""
    start: datetime
    """Start of the slot in the scenario's time zone."""
    tariff: SlotPrices
    """The member's retail and feed-in prices in the slot, and the network fee.

    Its fields are `retail_micro_per_kwh`, `feed_in_micro_per_kwh` and `network_fee_micro_per_kwh`.
    A quote that is worse for the member than a tariff of its own is moved to that tariff.
    """
    lowest_micro_per_kwh: int
    """Lowest allowed quote: the feed-in price plus the seller's share of the network fee."""
    highest_micro_per_kwh: int
    """Highest allowed quote: the retail price minus the buyer's share of the network fee."""
    forecast_wh: int
    """Expected net energy, including the battery's plan; positive is a surplus."""
    battery: Battery | None
    """The member's battery, with `capacity_wh`, `charge_w` and `discharge_w`; None without one."""
    stored_wh: int
    """Usable energy in the battery at the start of the slot."""
    last: LastResult | None
    """The member's result in the previous slot; None in the first slot."""
    rng: Random
    """The member's own random numbers, seeded by the scenario."""
    default: Quote | None = None
    """The member's order without a strategy; None if it would place none."""


class UserStrategies:
    """Calls the strategies of a scenario once per slot, and applies their quotes to the orders."""

    def __init__(
        self, scenario: Scenario, profiles: Profiles, population: Population, quoter: Quoter
    ) -> None:
        self._slots = profiles.slots
        self._quoter = quoter
        self._scenario, self._population = scenario, population
        self._zone = parse_zone(scenario.time_zone)
        strategies = dict(scenario.strategies)
        self._strategies = {
            row: (strategies[name], Random(f"{scenario.seed}/{name}"))
            for row, name in enumerate(member.participant_id for member in scenario.members)
            if name in strategies
        }
        self._prices: dict[str, tuple[int, int]] = {}
        """Quoted price and second-stage limit of each member in the current slot."""
        self._last: dict[int, LastResult] = {}
        self._units = list_unit_limits(scenario, profiles) if strategies else []
        self._capped: Counter[str] = Counter()
        """Number of each member's offers that were cut to its plant and battery."""

    def choose_orders(
        self, index: int, tariff: SlotPrices, expected_wh: Sequence[int]
    ) -> list[int]:
        """Return the energy that each member orders in a slot, and keep the prices for `reprice`.

        Raises:
            InputError: a strategy returned an invalid value.
            UserFunctionError: a strategy raised an exception.
        """
        wanted_wh, self._prices = list(expected_wh), {}
        lowest, highest = price_limits(self._scenario.fee_payer, tariff)
        lowest = max(0, lowest)
        # Without a band, the tariff leaves no price at which members could trade.
        if highest <= lowest or not self._strategies:
            return wanted_wh
        slot, own = self._slots[index], self._population.own_prices
        defaults = self._quote_defaults(index, tariff, expected_wh)
        for row, (_, rng) in self._strategies.items():
            member = self._scenario.members[row]
            battery, stored_wh = self._population.read_battery(row)
            context = QuoteContext(
                member=member.participant_id,
                bus=member.bus,
                slot=slot,
                start=datetime.fromtimestamp(slot.start_s, self._zone),
                tariff=tariff if own is None else own.get_prices(row, own.get_index(slot)),
                lowest_micro_per_kwh=lowest,
                highest_micro_per_kwh=highest,
                forecast_wh=expected_wh[row],
                battery=battery,
                stored_wh=stored_wh,
                last=self._last.get(row),
                rng=rng,
                default=defaults.get(row),
            )
            price, energy_wh, limit = self._request_quote(row, context)
            self._prices[member.participant_id] = price, price if limit is None else limit
            # A scenario's rules have no such limit, so apply here what a real market enforces.
            output_wh = PowerRange(0, self._units[row].p_max_w).cap_wh(energy_wh, slot.length_s)
            wanted_wh[row] = min(energy_wh, max(output_wh, expected_wh[row]))
            self._capped[member.participant_id] += wanted_wh[row] < energy_wh
        return wanted_wh

    def list_warnings(self) -> list[str]:
        """Return a warning for each member whose strategy offered more than it could deliver."""
        return [
            f"the strategy of {member} offered more than its plant and battery can deliver in "
            f"{count} slots; those offers were cut to that power"
            for member, count in self._capped.items()
            if count
        ]

    def reprice(self, orders: Iterable[PlacedOrder]) -> list[PlacedOrder]:
        """Apply each strategy's price and second-stage limit to its order."""
        return [
            order
            if (prices := self._prices.get(order.participant_id)) is None
            else replace(order, price_micro_per_kwh=prices[0], limit_micro_per_kwh=prices[1])
            for order in orders
        ]

    def record_slot(
        self, ordered_wh: Sequence[int], trades: Sequence[Trade], metered_wh: Sequence[int]
    ) -> None:
        """Keep a delivered slot's results for the next call of each strategy."""
        if not self._strategies:
            return
        by_row: dict[int, list[Trade]] = {row: [] for row in range(len(ordered_wh))}
        for trade in trades:
            by_row[trade.seller].append(trade)
            by_row[trade.buyer].append(trade)
        market_price = _mean_price(trades)
        for row in self._strategies:
            own = by_row[row]
            traded_wh = sum(t.energy_wh if t.seller == row else -t.energy_wh for t in own)
            self._last[row] = LastResult(
                ordered_wh[row], traded_wh, _mean_price(own), market_price, metered_wh[row]
            )

    def _quote_defaults(
        self, index: int, tariff: SlotPrices, expected_wh: Sequence[int]
    ) -> dict[int, Quote]:
        """Return the orders that the members with a strategy would place without it, by row."""
        # The others are left out, because a quoting plug-in may keep state between its calls.
        own_wh = [wh if row in self._strategies else 0 for row, wh in enumerate(expected_wh)]
        columns = self._quoter.quote_columns(index, own_wh, tariff)
        return {
            # Without a limit of its own, a copy of the quote can take any other price.
            row: Quote(price, energy_wh, None if limit == price else limit)
            for row, energy_wh, price, limit, _ in zip(*(c.tolist() for c in columns), strict=True)
        }

    def _request_quote(self, row: int, context: QuoteContext) -> Quote:
        strategy, _ = self._strategies[row]

        def describe() -> str:
            slot = describe_slot(context.slot.start_s)
            return f"the strategy {name_function(strategy)} for {context.member} in {slot}"

        result = call_user_function(strategy, describe, context)
        lowest, highest = context.lowest_micro_per_kwh, context.highest_micro_per_kwh
        if result is None:
            return Quote(lowest, 0)
        quote = result if isinstance(result, Quote) else Quote(result, context.forecast_wh)
        price, energy_wh, limit = quote
        if not _is_integer_within(price, lowest, highest):
            message = (
                f"returned the price {show_value(price)}; return an integer from {lowest} to "
                f"{highest} micro-currency per kWh, a gridpact.Quote, or None for no order"
            )
        elif not _is_integer_within(energy_wh, -QUANTITY_MAX, QUANTITY_MAX):
            message = (
                f"returned the energy {show_value(energy_wh)}; return whole Wh, at most "
                f"{QUANTITY_MAX}, positive to sell and negative to buy"
            )
        elif limit is None or not energy_wh:
            return Quote(int(price), int(energy_wh))
        else:
            low, high = (lowest, price) if energy_wh > 0 else (price, highest)
            if _is_integer_within(limit, low, high):
                return Quote(int(price), int(energy_wh), int(limit))
            message = (
                f"returned the limit {show_value(limit)} with the price {price}; return an integer "
                f"from {low} to {high}, or None for the price itself"
            )
        raise InputError([Problem(describe(), message)])


def _is_integer_within(value: object, low: int, high: int) -> bool:
    return not isinstance(value, bool) and isinstance(value, Integral) and low <= int(value) <= high


def _mean_price(trades: Sequence[Trade]) -> int | None:
    doubled_nano = sum(trade.price_sum_micro_per_kwh * trade.energy_wh for trade in trades)
    return doubled_nano // (2 * sum(trade.energy_wh for trade in trades)) if trades else None
