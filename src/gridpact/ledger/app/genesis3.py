"""The frozen schema of version 3 genesis files.

A market is an auction or, if it has bargaining rules, a microgrid market. Chains with such a file
keep version 4 of the rules permanently.
"""

from typing import Annotated

from msgspec import Meta
from msgspec.structs import asdict

from gridpact.core.codec import Name, Natural, PositiveQuantity, Quantity, Text, Wire
from gridpact.core.model import CarbonRules, FeePayer, Settlement, TieRule
from gridpact.ledger.orderbook.rules import OrderBookRules
from gridpact.ledger.rules import bargain_rules
from gridpact.ledger.rules import genesis as now
from gridpact.ledger.rules.genesis import (
    Currency,
    FallbackRule,
    GenesisParty,
    Limits,
    PreviousHash,
    Validator,
)


class BargainWeight(Wire, frozen=True):
    """A microgrid's relative share of the joint surplus."""

    party: Name
    weight: Quantity


class BargainRules(Wire, frozen=True):
    """Rules of a market whose microgrids bargain."""

    gap_ppb: Annotated[int, Meta(ge=1, le=10**6)]
    price_max_micro_per_kwh: PositiveQuantity
    end_micro_per_kwh: Quantity
    weights: list[BargainWeight]


class Market(Wire, frozen=True):
    """Rules of one market."""

    market: Name
    slot_length_s: PositiveQuantity
    tie: TieRule
    orders_per_slot: PositiveQuantity
    sealed_deposit_nano: Annotated[int, Meta(ge=0, le=2**50)]
    bargain: BargainRules | None
    carbon: CarbonRules | None


class Genesis(Wire, frozen=True):
    """A version 3 genesis file."""

    version: Natural
    app_version: Natural
    chain: Name
    currency: Currency
    network: Text
    previous: PreviousHash
    markets: list[Market]
    parties: list[GenesisParty]
    validators: list[Validator]
    limits: Limits
    fallback: FallbackRule


def read(file: Genesis) -> now.Genesis:
    """Convert the file to the in-memory genesis."""
    markets = [_read_market(market) for market in file.markets]
    fields = asdict(file)
    fields.update(markets=markets, genesis3_file=file)
    return now.Genesis(**fields)


def _read_market(market: Market) -> now.Market:
    name, length_s, bargain = market.market, market.slot_length_s, market.bargain
    if bargain is None:
        book = OrderBookRules(
            market.tie,
            market.orders_per_slot,
            market.sealed_deposit_nano,
            Settlement.FIRM,
            FeePayer.EACH_BUYER,
        )
        return now.Market(name, length_s, "auction", book, market.carbon)
    rules = bargain_rules.BargainRules(
        bargain.gap_ppb,
        bargain.price_max_micro_per_kwh,
        bargain.end_micro_per_kwh,
        [bargain_rules.BargainWeight(entry.party, entry.weight) for entry in bargain.weights],
    )
    return now.Market(name, length_s, "microgrid", rules, market.carbon)


def problems(file: Genesis) -> list[str]:
    """Return validation errors for options that microgrid markets do not support."""
    errors = []
    for market in file.markets:
        if market.bargain is not None and market.sealed_deposit_nano:
            fact = f"sealed_deposit_nano is {market.sealed_deposit_nano} where microgrids bargain"
            errors.append(f"market {market.market}: {fact}; set it to 0")
        if market.bargain is not None and market.carbon is not None:
            fact = "carbon rules where microgrids bargain, whose plants have no meters"
            errors.append(f"market {market.market}: {fact}; set carbon to null")
    return errors
