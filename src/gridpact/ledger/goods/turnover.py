"""The limit on a member's purchases and sales of goods.

No meter bounds these trades, and the community pays the seller whether or not the buyer pays. So
two members, or an office that holds their keys, could otherwise move any amount. A maximum price
would not stop them, because the same units can be sold back and forth.

The limit rises with that on the office's bookings, but is counted separately, so that trading never
makes an invoice wait for an approval. It does not fall below the default, because nobody can
approve a trade.
"""

from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.goods.books import turnover_key
from gridpact.ledger.goods.types import Turnover
from gridpact.ledger.kernel import Draft
from gridpact.ledger.limits.types import PERIOD_S
from gridpact.ledger.policy.office import DEFAULT_LIMIT_NANO, get_limit_nano
from gridpact.ledger.rules.terms import StateReader


def compute_headroom_nano(state: StateReader, member: str, time_s: int) -> int:
    """Return the amount for which a member may still buy and sell."""
    limit_nano = max(DEFAULT_LIMIT_NANO, get_limit_nano(state))
    return max(0, limit_nano - sum(_read_recent(state, member, time_s).values()))


def add_turnover(draft: Draft, member: str, amount_nano: int, time_s: int) -> None:
    """Count a purchase or sale, and drop the days that no longer count."""
    amounts, today = _read_recent(draft, member, time_s), time_s // SECONDS_PER_DAY
    amounts[today] = amounts.get(today, 0) + amount_nano
    draft.put(turnover_key(member), Turnover(sorted(amounts.items())))


def _read_recent(state: StateReader, member: str, time_s: int) -> dict[int, int]:
    stored = state.get(turnover_key(member), Turnover) or Turnover([])
    first_day = (time_s - PERIOD_S) // SECONDS_PER_DAY
    return {day: amount_nano for day, amount_nano in stored.days if day >= first_day}
