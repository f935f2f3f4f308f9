"""A member's grid limits, and the energy that was not shared because of them."""

from datetime import date, datetime
from functools import partial
from typing import NamedTuple

from litestar import Response, get
from litestar.exceptions import NotFoundException
from litestar.params import FromQuery

from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import MEMBERS_ONLY, find_person, list_sides
from gridpact.community.views.energy.types import Slot
from gridpact.core.model import Side
from gridpact.ledger.days.types import DayEnergy, energy_key
from gridpact.ledger.rules.grid_limits import (
    GridCheck,
    GridRules,
    Limit,
    MemberLimits,
    find_limit_wh,
    grid_check_key,
    grid_rules_key,
    limits_key,
    list_limits,
)


class LimitRow(NamedTuple):
    """A limit with its local times."""

    limit: Limit
    start: datetime
    end: datetime
    beyond_wh: int | None
    """Metered energy beyond the limit, which was not shared; None before the settlement."""


class LimitedDay(NamedTuple):
    """A member's limits of one day."""

    day: date
    is_checked: bool
    rows: list[LimitRow]

    @property
    def beyond_wh(self) -> int:
        """The day's energy that was not shared because of its limits."""
        return sum(row.beyond_wh or 0 for row in self.rows)


class GridSummary(NamedTuple):
    """The start page's entry for grid limits."""

    coming: int
    """Number of limits that have not ended."""
    shown: LimitedDay | None
    """The day whose energy the start page shows."""


def summarize_grid_limits(context: RequestContext, day: date | None) -> GridSummary | None:
    """Return the start page's entry; None if the member has nothing to do with grid limits."""
    if (listed := _list_days(context)) is None:
        return None
    _, days = listed
    coming = [_read_day(context, other) for other in days if other >= context.today]
    count = sum(row.end > context.now for limited in coming for row in limited.rows)
    return GridSummary(count, _read_day(context, day) if day in days else None)


@get("/me/grid", guards=MEMBERS_ONLY, sync_to_thread=True)
def show_grid_limits(request: WebRequest, day: FromQuery[date | None] = None) -> Response[str]:
    """Show the member's limits of today and tomorrow, or those of another day."""
    context = get_context(request)
    if (listed := _list_days(context)) is None or (day is not None and day not in listed[1]):
        raise NotFoundException
    rules, days = listed
    shown = [day] if day else sorted({context.today, *(d for d in days if d > context.today)})
    return render(
        request,
        "member/grid_limits.html",
        rules=rules,
        days=[_read_day(context, wanted) for wanted in shown],
        others=[other for other in reversed(days) if other not in shown],
    )


def list_coming_limits(context: RequestContext) -> list[LimitRow]:
    """Return the member's limits that have not ended, without their metered energy."""
    with context.folder.read_ledger() as view:
        market = view.genesis.markets[0].market
        limits = list_limits(view, market, context.member, int(context.now.timestamp()))
    return [_build_row(context, limit, []) for limit in _select_metered(context, limits)]


def _select_metered(context: RequestContext, limits: list[Limit]) -> list[Limit]:
    # A limit for a direction without a meter would confuse.
    sides = list_sides(find_person(context))
    return [limit for limit in limits if limit.side in sides]


def _list_days(context: RequestContext) -> tuple[GridRules, list[date]] | None:
    """Return the market's rules and the days on which the member has limits."""
    with context.folder.read_ledger() as view:
        market = view.genesis.markets[0].market
        if (rules := view.get(grid_rules_key(market), GridRules)) is None:
            return None
        names = view.list_names(limits_key(context.member, market, ""))
    return (rules, list(map(date.fromisoformat, names))) if rules.enabled or names else None


def _read_day(context: RequestContext, day: date) -> LimitedDay:
    member = context.member
    with context.folder.read_ledger() as view:
        market = view.genesis.markets[0].market
        stored = view.get(limits_key(member, market, str(day)), MemberLimits)
        is_checked = view.get(grid_check_key(market, str(day)), GridCheck) is not None
        energy = view.get(energy_key(member, market, str(day)), DayEnergy)
    limits = _select_metered(context, stored.limits if stored else [])
    # Where the grid operator has allocated the shared energy, the limits have reduced nothing.
    is_stated = energy is not None and any(p.allocated_wh or p.sold_wh for p in energy.points)
    has_begun = bool(limits) and day <= context.today and not is_stated
    slots = context.folder.history.read_slots(member, day) if has_begun else []
    return LimitedDay(day, is_checked, [_build_row(context, limit, slots) for limit in limits])


def _build_row(context: RequestContext, limit: Limit, slots: list[Slot]) -> LimitRow:
    localize = partial(datetime.fromtimestamp, tz=context.now.tzinfo)
    beyond_wh = _sum_beyond_wh(limit, slots)
    return LimitRow(limit, localize(limit.start_s), localize(limit.end_s), beyond_wh)


def _sum_beyond_wh(limit: Limit, slots: list[Slot]) -> int | None:
    beyond_wh = [
        max(0, (slot.export_wh if limit.side == Side.OFFER else slot.import_wh) - limit_wh)
        for slot in slots
        if (limit_wh := find_limit_wh([limit], range(slot.start_s, slot.end_s), limit.side))
        is not None
    ]
    return sum(beyond_wh) if beyond_wh else None
