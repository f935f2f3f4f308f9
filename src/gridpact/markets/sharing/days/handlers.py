"""Registry of the transaction kinds and state entries of daily settlement."""

from gridpact.core.model import Role
from gridpact.ledger.days.types import (
    GRID_PRICES,
    GRID_PRICES_SINCE,
    GridPrices,
    TimedPrices,
)
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.rules.interfaces import KindRule
from gridpact.ledger.rules.keys import Leaf
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.sharing.days import settlement

DAY_KINDS: dict[int, KindRule] = {
    Kind.SETTLE_DAY: KindRule(
        Role.OPERATOR, settlement.settle_day, effect=settlement.apply_day, rank=97, since=5
    ),
    Kind.SETTLE_TIMED_DAY: KindRule(
        Role.OPERATOR, settlement.settle_timed_day, effect=settlement.apply_day, rank=89, since=6
    ),
    Kind.SETTLE_GRID_DAY: KindRule(
        Role.OPERATOR,
        settlement.settle_grid_day,
        effect=settlement.apply_day,
        rank=87,
        since=GRID_PRICES_SINCE,
    ),
}
DAY_LEAVES = (
    Leaf("timed-prices", TimedPrices, Privacy.PUBLIC),
    Leaf(GRID_PRICES, GridPrices, Privacy.PUBLIC),
)
