"""The limits on a member's orders, as its agent applies them."""

from typing import Any

from gridpact.core.model import Side
from gridpact.ledger.rules.order_limits import cap_total_wh
from gridpact.operations.agents.contract import AgentContext


def cap_wh(context: AgentContext[Any], start_s: int, side: Side, total_wh: int) -> int:
    """Reduce the sum of the member's orders on one side of a slot to the ledger's limit."""
    return cap_total_wh(context.view, context.market, context.member, start_s, side, total_wh)
