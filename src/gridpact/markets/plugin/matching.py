"""Adapter from a user's market rule to a matching function whose trades are validated.

The rule is a plug-in's entry point, or a function that a Python caller passes. It is either
`rule(book)`, which returns prices or a `Matching`, or `match(bids, offers, tie)`.
"""

from dataclasses import fields, replace
from functools import cache, partial
from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.plugins import list_plugins
from gridpact.core.registry import load
from gridpact.core.user_functions import (
    FUNCTION_PREFIX,
    call_user_function,
    current_rule,
    describe_slot,
    name_function,
    read_signature,
)
from gridpact.ledger.orderbook.matching import Matching, match_quotes
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.markets.plugin.book import OrderBook
from gridpact.markets.plugin.validation import InvalidResultError, apply_prices, validate_matching

if TYPE_CHECKING:
    from collections.abc import Callable

    from gridpact.core.model import TieRule
    from gridpact.ledger.orderbook.orders import Orders

    Match = Callable[[Orders, Orders, TieRule], Matching]

MATCH_ARGUMENTS = 3


@cache
def __getattr__(name: str) -> Match:
    """Return the matching function of this name; `load` looks it up as a module attribute."""
    if name.startswith(FUNCTION_PREFIX):
        return partial(_match_by_current_rule, name)
    import_path = list_plugins("markets").get(name)
    if import_path is None:
        raise AttributeError(name)
    return partial(_match, name, import_path, load(import_path))


def takes_book(rule: Callable[..., Any]) -> bool:
    """Return whether a rule is called with an `OrderBook`, rather than `(bids, offers, tie)`."""
    try:
        signature = read_signature(rule)
    except TypeError, ValueError:  # Some compiled functions have no signature.
        return False
    try:
        signature.bind_partial(*[None] * MATCH_ARGUMENTS)
    except TypeError:
        return True
    first = next(iter(signature.parameters.values()))
    return first.name == "book" or (
        first.kind is not first.VAR_POSITIONAL
        and sum(p.default is p.empty for p in signature.parameters.values()) == 1
    )


def _match_by_current_rule(market: str, bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    if (rule := current_rule.get()) is not None:
        return _match(market, name_function(rule), rule, bids, offers, tie)
    name = market.removeprefix(FUNCTION_PREFIX)
    if name in list_plugins("markets"):
        return __getattr__(name)(bids, offers, tie)
    message = (
        f"is cleared by the Python function {name}, which a ledger does not store; call "
        f"gridpact.audit(FOLDER, market={name}), or install the function as the plug-in {name}"
    )
    raise InputError([Problem(f"market {market}", message)])


def _match(
    market: str, name: str, rule: Callable[..., Any], bids: Orders, offers: Orders, tie: TieRule
) -> Matching:
    """Call a rule and validate its result. It gets copies, so that it cannot change the orders."""
    terms = None if bids.senders is None else bids.senders.terms

    def locate() -> str:
        return "" if terms is None else f" in {describe_slot(terms.slot.start_s)}"

    def call(*arguments: object) -> object:
        return call_user_function(rule, lambda: f"the market rule {name}{locate()}", *arguments)

    try:
        if not takes_book(rule):
            return validate_matching(call(_copy(bids), _copy(offers), tie), bids, offers)
        pairs = match_quotes(bids, offers, tie)
        # Without trades there is nothing to price, so a rule never sees an empty side.
        if not len(pairs.trades):
            return pairs
        result = call(_build_book(_copy(bids), _copy(offers), tie, pairs))
        matching = result if isinstance(result, Matching) else apply_prices(result, pairs)
        return validate_matching(matching, bids, offers)
    except InvalidResultError as error:
        raise InputError([Problem(f"market {market}{locate()}", f"{name} {error}")]) from None


def _build_book(bids: Orders, offers: Orders, tie: TieRule, pairs: Matching) -> OrderBook:
    if bids.senders is None or offers.senders is None or bids.senders.terms is None:
        raise InvalidResultError(
            "needs a slot's tariff, which is unknown when only orders are cleared; run a scenario, "
            "or pass retail and feed_in to gridpact.clear"
        )
    slot, tariff, payer = bids.senders.terms
    lowest, highest = price_limits(payer, tariff)
    return OrderBook(
        slot=slot,
        tariff=tariff,
        lowest_micro_per_kwh=max(0, lowest),
        highest_micro_per_kwh=highest,
        bids=bids,
        offers=offers,
        buyers=tuple(bids.senders.names),
        sellers=tuple(offers.senders.names),
        demand_wh=int(bids.energy_wh.sum()),
        supply_wh=int(offers.energy_wh.sum()),
        trades=pairs.trades,
        tie=tie,
    )


def _copy(orders: Orders) -> Orders:
    columns = {field.name: getattr(orders, field.name) for field in fields(orders)}
    copies: dict[str, Any] = {
        name: column.copy() for name, column in columns.items() if isinstance(column, np.ndarray)
    }
    return replace(orders, **copies)
