"""The network fee of a bargain that counts it once.

In [AEPS22], seller and buyer share the fee. A community bills it once, to the buyer. Ours: the
plan then charges half of it to each side, and the transfers pass the seller's half to the buyer.
"""

from msgspec.structs import replace

from gridpact.core.model import Agreement
from gridpact.core.units import ceil_divide, money_nano
from gridpact.ledger.days.slot_settlement import has_terms
from gridpact.ledger.rules.genesis import Genesis, Market
from gridpact.ledger.rules.keys import RULES, RulesInForce
from gridpact.ledger.rules.terms import StateReader

SINGLE_FEE_SINCE = 9
"""First version of the rules in which a real market plans with the fee counted once."""


def counts_fee_once(state: StateReader, genesis: Genesis, market: Market, start_s: int) -> bool:
    """Return whether a clearing that is proposed now must count the fee once.

    Deposits and settlement do not depend on this, so bids and agreements outlast an upgrade.
    """
    if market.community_rules is not None:
        return True
    raised = state.get(RULES, RulesInForce)
    version = genesis.app_version if raised is None else raised.version
    return version >= SINGLE_FEE_SINCE and has_terms(state, market.market, start_s)


def halve_fee(fee_micro_per_kwh: int) -> int:
    """Return each side's fee in the plan, rounded up so that no planned trade makes a loss."""
    return ceil_divide(fee_micro_per_kwh, 2)


def move_fee_to_buyer(agreed: Agreement, fee_micro_per_kwh: int) -> Agreement:
    """Restate an agreement with half the fee for each side as one in which the buyer pays it all.

    A bid's deposit holds the whole fee, so it covers the buyer's larger escrow.
    """
    half = halve_fee(fee_micro_per_kwh)
    sold_wh = sum(flow.energy_wh for flow in agreed.sales)
    bought_wh = sum(flow.energy_wh for flow in agreed.purchases)
    transfer_nano = agreed.transfer_nano + money_nano(half, bought_wh - sold_wh)
    before_nano = max(0, -agreed.transfer_nano) + money_nano(half, bought_wh + sold_wh)
    after_nano = max(0, -transfer_nano) + money_nano(fee_micro_per_kwh, bought_wh)
    escrow_nano = agreed.escrow_nano - before_nano + after_nano
    return replace(agreed, transfer_nano=transfer_nano, escrow_nano=escrow_nano)
