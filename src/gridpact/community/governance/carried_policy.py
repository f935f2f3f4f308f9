"""The policy that a move onto validators takes from the settings, and shows to the partners."""

from typing import TYPE_CHECKING

from msgspec import to_builtins
from msgspec.structs import asdict, replace

from gridpact.community.billing.agreed_fees import build_fee_table, read_fee_table
from gridpact.community.billing.agreed_vat import build_vat_table
from gridpact.community.governance.oversight_texts import OversightSummary
from gridpact.community.governance.policy_texts import describe_fees
from gridpact.community.governance.price_texts import describe_prices
from gridpact.community.governance.printable import make_printable
from gridpact.community.tariffs.agreed import encode_price_table
from gridpact.community.trading.terms import format_terms, join_terms
from gridpact.core.text.translation import Message
from gridpact.ledger.app import genesis6
from gridpact.ledger.app.genesis_files import genesis_from_json, genesis_to_json
from gridpact.ledger.policy.carried import CarriedPolicy, get_carried_policy

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import date

    from gridpact.community.settings import Settings
    from gridpact.ledger.policy.prices import PriceTable
    from gridpact.ledger.rules.genesis import Genesis
    from gridpact.ledger.rules.terms import MarketTerms


def add_policy(
    genesis: Genesis,
    settings: Settings,
    prices: PriceTable | None,
    later_terms: list[MarketTerms],
    first_unbilled_day: date,
) -> Genesis:
    """Return a successor's genesis with these prices, and its settings' fees and VAT status.

    Raises:
        InputError: the partners could not read the result.
    """
    fees, vat = build_fee_table(settings), build_vat_table(settings)
    policy = CarriedPolicy(prices, fees, vat, later_terms, first_unbilled_day.isoformat())
    genesis = replace(genesis, version=genesis6.VERSION, policy=policy)
    return genesis_from_json(genesis_to_json(genesis), "move")


def describe_policy(genesis: Genesis) -> Iterator[str]:
    """Describe the policy of a genesis file; nothing if it has none."""
    if (policy := get_carried_policy(genesis)) is None:
        return
    yield "the community moves with these prices and fees, which then change only by proposal:"
    lines: list[Message | str] = [*describe_prices(policy.prices)]
    for first_day, terms in _format_trading_terms(genesis, policy).items():
        lines.append(f"Terms from {first_day}, with prices in ct/kWh: {join_terms(terms)}")
    lines += describe_fees(policy.fees, genesis.currency) or [Message("No fees are charged")]
    lines.append(OversightSummary("", may_confirm=False, vat=policy.vat).describe_vat())
    yield from (f"  {make_printable(str(line))}" for line in lines)
    yield "single members can have other prices, which the office sets and which are not listed"


def encode_policy(genesis: Genesis) -> dict[str, object] | None:
    """Return the policy of a genesis file for JSON, with the keys of `proposal list`."""
    if (policy := get_carried_policy(genesis)) is None:
        return None
    fees = read_fee_table(policy.fees)
    return {
        "prices": policy.prices and encode_price_table(policy.prices),
        "fees": to_builtins({"fee_per_month": fees.per_month, "others": fees.others}),
        "vat": [asdict(rate) for rate in policy.vat.rates],
        "terms": _format_trading_terms(genesis, policy),
    }


def _format_trading_terms(genesis: Genesis, policy: CarriedPolicy) -> dict[str, dict[str, str]]:
    history = *genesis.terms, *policy.later_terms
    return {terms.first_day: format_terms(terms) for terms in history if terms.has_trading}
