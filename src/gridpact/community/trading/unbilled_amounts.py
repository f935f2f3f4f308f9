"""The amounts that have reached members' accounts, and that wait for a day's next billing."""

from collections import Counter
from typing import TYPE_CHECKING, cast

from gridpact.community.ledger.trial import TrialState
from gridpact.community.office import MARKET
from gridpact.ledger.billing.day_bills import sum_late_premiums_nano
from gridpact.ledger.billing.lines import sum_unbilled_goods_nano
from gridpact.ledger.certificates.keys import PREMIUM
from gridpact.ledger.days.goods import GOODS_DAY, GoodsDay
from gridpact.ledger.days.types import MemberDay, member_day_key
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.kernel.key_parts import parse_last_part

if TYPE_CHECKING:
    from gridpact.community.office import Office


def sum_unbilled_nano(office: Office) -> Counter[str]:
    """Return the amounts that no bill stands for yet, by member and positive in its favour."""
    results = office.entries.results
    if "unbilled" not in results:
        results["unbilled"] = _compute_sums(office)
    return cast("Counter[str]", results["unbilled"])


def _compute_sums(office: Office) -> Counter[str]:
    sums: Counter[str] = Counter()
    # Trades of goods, carbon fines, their shares and all their refunds are on no daily bill.
    for key, goods in office.entries.select(GOODS_DAY, GoodsDay).items():
        member, day = owner_of(key), parse_last_part(key)
        billed = office.value(member_day_key(member, MARKET, day), MemberDay)
        sums[member] += sum_unbilled_goods_nano(goods, billed.lines if billed else ())
    if office.entries.count(PREMIUM):
        draft = TrialState(office.entries).draft(0)
        for open_day in office.open_days():
            sums.update(sum_late_premiums_nano(draft, office.market, open_day.isoformat()))
    return sums
