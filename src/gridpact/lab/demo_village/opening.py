"""Fast trading of the village's first day and of the next morning, before it goes live."""

from __future__ import annotations

import asyncio
import time
from contextlib import AsyncExitStack, nullcontext
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from gridpact.community.actions.roster import office_agents
from gridpact.community.office import KEY
from gridpact.community.witness.duty import WitnessRoster
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.tables.calendar import midnight_s
from gridpact.lab.demo_village.admission import admit_households
from gridpact.lab.demo_village.engines import start_founding_engine
from gridpact.lab.demo_village.founding import OPENING_S, compute_begin_s, locate_validators
from gridpact.lab.demo_village.grid_operator import DailyDelivery, deliver_days
from gridpact.lab.demo_village.meters import SimulatedMeters
from gridpact.lab.demo_village.village import FIRST_TRADING_DAY, TRADING_DAY, WITNESS, ZONE
from gridpact.ledger.rules.transactions import PlaceOrder, PlaceOrderBatch
from gridpact.node.duty_key import open_duty_author
from gridpact.node.engine.clock import compute_market_time_s, is_stepped
from gridpact.node.rpc import LocalApi, rpc_socket_path
from gridpact.node.rpc.server import build_status
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.agents.order_batches import batch_orders, split_orders
from gridpact.operations.clocks import SteppedClock
from gridpact.operations.duty import Assignment, Request
from gridpact.operations.loop import Loop
from gridpact.operations.roles import assign_duties
from gridpact.operations.service import NodeService
from gridpact.operations.view import StateView

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from gridpact.ledger.rules.genesis import Genesis
    from gridpact.operations.duty import Context, Duty, Step
    from gridpact.operations.planner import Roster

FIRST_SLOT_S, LAST_SLOT_S = 7 * SECONDS_PER_HOUR, 15 * SECONDS_PER_HOUR
"""Outside these times of day, the founding's slots lapse to save time; their energy is shared."""
MORNING_S = 8
"""Real seconds for trading the last morning and for starting the nodes."""
_FIRST_DAY_S, _DAY_S = midnight_s(FIRST_TRADING_DAY, ZONE), midnight_s(TRADING_DAY, ZONE)


@dataclass(slots=True)
class _OpeningOrders:
    """A member's agent limited to one round of orders, for the slots that start in a range.

    Orders take most of the founding's time, so the node sends the others when the pages are open.
    """

    agent: Duty
    starts_s: range
    has_ordered: bool = False

    def __call__(self, context: Context) -> Iterator[Step]:
        for step in () if self.has_ordered else self.agent(context):
            if not isinstance(step, Request):
                continue
            self.has_ordered |= isinstance(step.body, PlaceOrder | PlaceOrderBatch)
            yield from batch_orders(
                part
                for part in split_orders(step) or [step]
                if not isinstance(part.body, PlaceOrder) or part.body.slot_start_s in self.starts_s
            )


async def open_market(folder: Path, begin_hour: int) -> NodeService:
    """Admit the members and trade until the demo begins; return the node that goes on from there.

    Any validators must be started only afterwards.
    """
    key = unlock(folder / KEY)
    async with AsyncExitStack() as stack:
        engine = await stack.enter_async_context(start_founding_engine(folder))
        engine.time_s = OPENING_S
        view = StateView(engine.application.genesis, engine.application.state)
        operator = open_duty_author(folder, engine.application.state.entries)
        # The office writes through this socket, or its blocks would carry the rehearsal's time.
        server = LocalApi(engine, partial(build_status, engine, operator.party))
        stack.push_async_callback(server.close)
        await server.start(rpc_socket_path(folder))
        await asyncio.to_thread(admit_households, folder, key)
        clock = SteppedClock(OPENING_S, partial(setattr, engine, "time_s"))
        build_loop = partial(Loop, engine, lambda: nullcontext(view), clock, strict=True)
        duties = assign_duties(folder, view.genesis, operator)
        agents = office_agents(folder, key)
        market = view.genesis.markets[0]
        meters = SimulatedMeters(folder, market, key)

        async def run(until_s: int, *rosters: Roster, without: tuple[str, ...] = ()) -> None:
            # Only a running validator may confirm an election, which says that it can vote.
            due = [duty for duty in duties if not duty.name.startswith(("election", *without))]
            await build_loop(*rosters, lambda _: due).run(until_s)

        async def skip_to(time_s: int, *rosters: Roster, without: tuple[str, ...] = ()) -> None:
            """Do the work of a later time at once; the slots in between lapse."""
            clock.jump_to(max(clock.time_s, time_s))
            await run(clock.time_s, *rosters, without=without)

        async def trade(first_s: int, last_s: int, until_s: int) -> None:
            """Trade the slots that start from `first_s` to `last_s`, and stop at `until_s`."""
            starts_s = range(first_s, last_s + 1)
            early = [replace(a, duty=_OpeningOrders(a.duty, starts_s)) for a in agents(view)]
            await run(clock.time_s, lambda _: early)
            # Paths come last, because one block for all slots is faster than many.
            await run(min(last_s, until_s), without=("paths",))
            await skip_to(until_s)

        # The first day opens without grid limits, whose calculation would add a tenth of the time.
        await skip_to(OPENING_S, without=("limits",))
        await skip_to(_FIRST_DAY_S + FIRST_SLOT_S - SECONDS_PER_HOUR, without=("limits",))
        await trade(_FIRST_DAY_S + FIRST_SLOT_S, _FIRST_DAY_S + LAST_SLOT_S, _DAY_S)
        await asyncio.to_thread(deliver_days, folder, [FIRST_TRADING_DAY])
        if home := locate_validators(folder).get(WITNESS):
            witness = WitnessRoster(home)
            await run(_DAY_S, witness)  # It compares the files.
            await run(_DAY_S, witness)  # It signs the result.
        await run(_DAY_S)
        await skip_to(min(_DAY_S + FIRST_SLOT_S, compute_begin_s(begin_hour)) - SECONDS_PER_HOUR)
        # Finishing the first day takes long, so the clock is read only now.
        begin_s = _choose_begin_s(view.genesis, begin_hour)
        await trade(_DAY_S + FIRST_SLOT_S, begin_s + SECONDS_PER_HOUR, begin_s)
        await run(clock.time_s, meters)
    delivery = [Assignment("grid operator", operator, market, DailyDelivery(folder))]
    return NodeService(folder, agents, meters, lambda _: delivery)


def _choose_begin_s(genesis: Genesis, begin_hour: int) -> int:
    """Return the market time up to which the founder trades.

    The rehearsal's clock was set before the founding, which may be faster or slower than expected.
    The founder meets that clock if it is within an hour of the wanted time.
    """
    wanted_s = compute_begin_s(begin_hour)
    if is_stepped(genesis):
        return wanted_s
    clock_s = compute_market_time_s(genesis, time.time() + MORNING_S)
    return max(_DAY_S, wanted_s - SECONDS_PER_HOUR, min(clock_s, wanted_s + SECONDS_PER_HOUR))
