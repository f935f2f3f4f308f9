"""The grid operator's duties: publish each day's limits, and record the contracts' paths."""

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import cast

from gridpact.core.model import Phase, SlotState
from gridpact.core.registry import MARKETS, load
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.grid.handlers import PublishLimits
from gridpact.ledger.rules.grid_limits import awaits_grid_check, has_grid_limits
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.paths import compute_paths, paths_key, routes_key
from gridpact.ledger.rules.timetable import DayPlan
from gridpact.ledger.rules.transactions import Curtail, Kind
from gridpact.operations.duty import Context, Job, OverdueWork, Request, Step


def publish_limits(folder: Path, context: Context) -> Iterator[Step]:
    """Check each day that is about to open, and publish its limits."""
    view, market, party, now_s, *_ = context
    if not has_grid_limits(view, market.market):
        return
    for plan in context.list_plans():
        day = plan.day
        if (
            day.count(Phase.OPEN)
            or now_s >= plan.starts[-1]
            or not awaits_grid_check(view, market.market, day.day)
            or view.pending(Kind.GRID_LIMITS)
        ):
            continue
        what, due_s = f"check the grid for {day.day}", plan.compute_due_s(Phase.OPEN, day.start_s)
        check = partial(_request_limits, folder, plan, now_s, what, due_s)
        if view.value(routes_key(market.market)) is None:  # They are sent again after a move.
            yield OverdueWork(f"read the member table, to {what}", due_s, "office")
        elif not _has_model(folder, view.genesis.network):
            yield OverdueWork(what, due_s, "node with the grid model")
        elif party and now_s >= plan.grid_deadline_s:
            # A node that starts late opens the day in this round, which a job would miss.
            yield from check()
        else:
            yield Job(what, check, due_s)


def record_paths(context: Context) -> Iterator[Step]:
    """Record the paths of each delivered slot's contracts: [WANG24], section 3.3.2.

    A slot whose contracts exceed the capacity of the branches gets no record.
    """
    view, market, _, now_s, *_ = context
    if not has_grid_limits(view, market.market) or view.pending(Kind.PATHS):
        return
    if all(leaf.name != "contracts" for leaf in load(MARKETS[market.mechanism].ledger).leaves):
        return
    members = view.list_names("metering/")
    for plan in context.list_plans():
        # Days can wait weeks for their readings, and need not be searched all that time.
        if now_s > plan.day.get_moved_s(Phase.DELIVERED) + SECONDS_PER_DAY:
            continue
        for start_s in plan.list_waiting(Phase.METERED):
            if view.value(paths_key(market.market, start_s)) is not None:
                continue
            if not cast("SlotState", view.value(slot_key(market.market, start_s))).trades:
                continue
            keys = (position_key("contracts", name, market.market, start_s) for name in members)
            held = [key for key in keys if view.value(key) is not None]
            if held and (payload := compute_paths(view, market, start_s, held)):
                what = f"record the paths of {plan.day.day}"
                yield Request(Kind.PATHS, Curtail(market.market, start_s, 0), payload, what)


def _has_model(folder: Path, reference: str) -> bool:
    form, _, source = reference.partition(":")
    return form == "simbench" or (folder / source).exists()


def _request_limits(
    folder: Path, plan: DayPlan, now_s: int, what: str, due_s: int
) -> list[Request]:
    from gridpact.operations.grid.check import check_day  # slow to import, and rarely needed

    body = PublishLimits(plan.market.market, plan.day.day, 0)
    return [Request(Kind.GRID_LIMITS, body, check_day(folder, plan, now_s), what, due_s)]
