"""A member's spare power in the next 24 hours, from the history that it may see."""

from collections.abc import Sequence
from datetime import date, datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.apps.client.outlook import GridLimit, SparePower
from gridpact.apps.web.data.forecast import DAYS_MIN
from gridpact.community.members.preferences import read_all_preferences, read_preferences
from gridpact.community.views.energy_history.spare_power import (
    DAYS,
    divide_surplus_w,
    estimate_fixed_share_w,
)
from gridpact.community.views.energy_history.visible_days import find_slot_start, read_visible_days
from gridpact.core.units import SECONDS_PER_DAY, W_PER_KW
from gridpact.markets.sharing.rules import SharingKey, SharingRules

if TYPE_CHECKING:
    from gridpact.apps.web.data.folder import MarketFolder
    from gridpact.community.views.energy_history.service import History
    from gridpact.community.views.snapshot import Snapshot

_FIXED_SHARES = {SharingKey.STATIC, SharingKey.PAIRS, SharingKey.CONTRACTS}
"""The keys under which a member cannot get energy that the others leave over."""


class SpareForecast(NamedTuple):
    """A member's spare power, and the data on which it is based."""

    slots: list[SparePower]
    """The slots from the current one on; empty with too few recent days."""
    basis: Literal["public sums", "own readings", "fixed share"] = "own readings"


def forecast_spare_power(
    folder: MarketFolder, member: str, now: datetime, limits: Sequence[GridLimit] | None
) -> SpareForecast | None:
    """Return a member's spare power within its grid limits; None unless it has asked for that."""
    if folder.community is None or not read_preferences(folder.path, member).automation.spare_power:
        return None
    if folder.history.is_far_behind():
        return SpareForecast([])
    snapshot = folder.community.read()
    first = find_slot_start(now, snapshot.office.market.slot_length_s)
    takers = _find_takers(snapshot, now.date()), _find_takers(snapshot, now.date() + timedelta(1))
    expected = folder.history.remember(
        ("spare power", member, first.timestamp(), takers),
        partial(_compute, folder.history, snapshot, member, first, takers),
    )
    return expected._replace(slots=[_apply_limits(slot, limits or ()) for slot in expected.slots])


def _find_takers(snapshot: Snapshot, day: date) -> frozenset[str]:
    """Return the members who have asked for spare power and can import from neighbours on a day."""
    return frozenset(
        member
        for member, choices in read_all_preferences(snapshot.office.folder).items()
        if choices.automation.spare_power and member in snapshot.people
        for point in snapshot.people[member].member.holdings
        if point.takes and point.first_day <= day <= point.last_day
    )


def _compute(
    history: History,
    snapshot: Snapshot,
    member: str,
    first: datetime,
    daily_takers: tuple[frozenset[str], frozenset[str]],
) -> SpareForecast:
    market = snapshot.office.market
    days = read_visible_days(history, member, first.date(), 2 * DAYS)
    if len(days) < DAYS_MIN:
        return SpareForecast([])
    # A corrected day has no public sums, and must not pass for a day without sun.
    published = [day for day in days if day.public]
    days = (published if len(published) >= DAYS_MIN else days)[-DAYS:]
    has_fixed_share = isinstance(market.rules, SharingRules) and market.rules.key in _FIXED_SHARES
    first_s = int(first.timestamp())
    slots = []
    for start_s in range(first_s, first_s + SECONDS_PER_DAY, market.slot_length_s):
        start = datetime.fromtimestamp(start_s, first.tzinfo)
        end = datetime.fromtimestamp(start_s + market.slot_length_s, first.tzinfo)
        takers = daily_takers[0 if start.date() == first.date() else 1]
        if member not in takers:
            power_w = 0
        elif has_fixed_share:
            power_w = estimate_fixed_share_w(days, start)
        else:
            power_w = divide_surplus_w(days, start, len(takers))
        slots.append(SparePower(start, end, power_w / W_PER_KW))
    if has_fixed_share:
        return SpareForecast(slots, "fixed share")
    sums = [slot for day in days for slot in day.public]
    is_public = any(slot.export_wh for slot in sums) and any(slot.import_wh for slot in sums)
    return SpareForecast(slots, "public sums" if is_public else "own readings")


def _apply_limits(slot: SparePower, limits: Sequence[GridLimit]) -> SparePower:
    limits_kw = [
        limit.power_kw
        for limit in limits
        if limit.direction == "import" and limit.includes(slot.start.timestamp())
    ]
    return SparePower(slot.start, slot.end, min([slot.power_kw, *limits_kw]))
