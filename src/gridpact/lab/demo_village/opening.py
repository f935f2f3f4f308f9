"""Fast trading of the village's first day and of the next morning, before it goes live."""

import asyncio
import time
from contextlib import AsyncExitStack, nullcontext
from dataclasses import dataclass, replace
from datetime import date, timedelta
from functools import partial
from typing import TYPE_CHECKING

from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.governance.drafts import ProposalDraft
from gridpact.community.governance.policy_drafts import PolicyDraft
from gridpact.community.members.battery_plans import find_planned_battery
from gridpact.community.office import KEY, OFFICE, Office
from gridpact.community.trading.market_days import plan_day_billing
from gridpact.community.trading.validators import OPERATOR
from gridpact.community.witness.duty import WitnessRoster
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.tables.calendar import days_between, midnight_s
from gridpact.lab.demo_village.admission import admit_households
from gridpact.lab.demo_village.devices import SimulatedDevices
from gridpact.lab.demo_village.engines import FoundingEngine, start_founding_engine
from gridpact.lab.demo_village.founding import (
    PARTNERS,
    compute_begin_s,
    compute_opening_s,
    locate_validators,
    pass_proposal,
)
from gridpact.lab.demo_village.grid_operator import DailyDelivery, deliver_days
from gridpact.lab.demo_village.meters import SimulatedMeters
from gridpact.lab.demo_village.presets import read_preset
from gridpact.lab.demo_village.presets.plain import PLAIN
from gridpact.lab.demo_village.village import (
    FIRST_TRADING_DAY,
    FORECAST_DAYS,
    TRADING_DAY,
    WITNESS,
    ZONE,
)
from gridpact.ledger.rules.transactions import PlaceOrder, PlaceOrderBatch
from gridpact.node.client.submitter import Author
from gridpact.node.duty_key import open_duty_author
from gridpact.node.engine.clock import compute_market_time_s, is_stepped
from gridpact.node.rpc import LocalApi, rpc_socket_path
from gridpact.node.rpc.server import build_status
from gridpact.node.signer.keyfile import SigningKey, unlock
from gridpact.operations.agents.order_batches import batch_orders, split_orders
from gridpact.operations.clocks import SteppedClock
from gridpact.operations.duty import Assignment, Request
from gridpact.operations.leaders import has_solving_leader
from gridpact.operations.loop import Loop
from gridpact.operations.roles import assign_duties
from gridpact.operations.service import NodeService
from gridpact.operations.view import StateView

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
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


class _Founder:
    """Runs the duties, agents and devices of an admitted village on a stepped clock."""

    def __init__(self, folder: Path, engine: FoundingEngine, key: SigningKey) -> None:
        state = engine.application.state
        self._folder = folder
        self._key = key
        self._view = view = StateView(engine.application.genesis, state)
        self._preset = read_preset(folder)
        self._clock = SteppedClock(engine.time_s, partial(setattr, engine, "time_s"))
        self._build_loop = partial(
            Loop, engine, lambda: nullcontext(view), self._clock, strict=True
        )
        homes = locate_validators(folder)
        self._witness = WitnessRoster(homes[WITNESS]) if homes else None
        operator = open_duty_author(folder, state.entries)
        self._duties = assign_duties(folder, view.genesis, operator)
        for name in PARTNERS if has_solving_leader(folder) else ():
            author = open_duty_author(homes[name], state.entries)
            duties = assign_duties(homes[name], view.genesis, author)
            self._duties += [duty for duty in duties if duty.name.startswith("solver")]
        market = view.genesis.markets[0]
        self._agents = office_agents(folder, key)
        self._meters = SimulatedMeters(folder, market, key)
        self._devices = SimulatedDevices(folder)
        # The office sends nothing in the loop, so this duty never waits for a block.
        self._automation = [Assignment("devices", Author(OFFICE, key.sign), market, self._devices)]
        self._delivery = [Assignment("grid operator", operator, market, DailyDelivery(folder))]

    def build_service(self) -> NodeService:
        """Return the node that goes on from here. Devices run before their meters are read."""
        rosters = lambda _: self._automation, self._agents, self._meters, lambda _: self._delivery
        return NodeService(self._folder, *rosters)

    async def enter_forecast_days(self) -> None:
        """Settle the days from which agents forecast, batteries plan and spare power follows."""
        await self._deliver([day for day in FORECAST_DAYS if day < self._preset.first_day])
        await asyncio.to_thread(self._bill_days)

    async def trade_all_slots(self, begin_hour: int) -> None:
        """Trade as the node would, which is fast enough with few members."""
        rosters = lambda _: self._automation, self._agents
        first_day = self._preset.first_day
        if first_hour := self._preset.first_hour:
            await self._skip_to(midnight_s(first_day, ZONE) + first_hour * SECONDS_PER_HOUR)
        for day in days_between(first_day, FIRST_TRADING_DAY):
            await self._run(midnight_s(day + timedelta(days=1), ZONE), *rosters)
            await self._deliver([day])
        await self._run(compute_begin_s(begin_hour) - SECONDS_PER_HOUR, *rosters)
        await self._run(_choose_begin_s(self._view.genesis, begin_hour), *rosters)
        await self._run(self._clock.time_s, self._meters)

    async def trade_daytime(self, begin_hour: int) -> None:
        """Trade an auction's sunny slots, with one round of orders a day."""
        # The first day opens without grid limits, whose calculation would add a tenth of the time.
        await self._skip_to(self._clock.time_s, without=("limits",))
        await self._skip_to(_FIRST_DAY_S + FIRST_SLOT_S - SECONDS_PER_HOUR, without=("limits",))
        await self._trade(_FIRST_DAY_S + FIRST_SLOT_S, _FIRST_DAY_S + LAST_SLOT_S, _DAY_S)
        await self._deliver([FIRST_TRADING_DAY])
        await self._run(_DAY_S)
        first_s = _DAY_S + FIRST_SLOT_S
        await self._skip_to(min(first_s, compute_begin_s(begin_hour)) - SECONDS_PER_HOUR)
        # Finishing the first day takes long, so the clock is read only now.
        begin_s = _choose_begin_s(self._view.genesis, begin_hour)
        await self._trade(first_s, begin_s + SECONDS_PER_HOUR, begin_s)
        await self._run(self._clock.time_s, lambda _: self._automation, self._meters)

    async def _deliver(self, days: Sequence[date]) -> None:
        """Import the file of some days, and let any witness confirm it."""
        self._devices.advance(self._view, midnight_s(days[-1] + timedelta(days=1), ZONE) - 1)
        await asyncio.to_thread(deliver_days, self._folder, days)
        if self._witness is not None:
            await self._build_loop(self._witness).run_due()  # It compares the files.
            await self._build_loop(self._witness).run_due()  # It signs the result.

    def _bill_days(self) -> None:
        office = Office.open(self._folder)
        office.write(plan_day_billing(office), self._key)

    async def _run(self, until_s: int, *rosters: Roster, without: tuple[str, ...] = ()) -> None:
        # Only a running validator may confirm an election, which says that it can vote.
        due = [duty for duty in self._duties if not duty.name.startswith(("election", *without))]
        await self._build_loop(*rosters, lambda _: due).run(until_s)

    async def _skip_to(self, time_s: int, without: tuple[str, ...] = ()) -> None:
        """Do the work of a later time at once; the slots in between lapse."""
        self._clock.jump_to(max(self._clock.time_s, time_s))
        await self._run(self._clock.time_s, without=without)

    async def _trade(self, first_s: int, last_s: int, until_s: int) -> None:
        """Trade the slots that start from `first_s` to `last_s`, and stop at `until_s`."""
        starts_s = range(first_s, last_s + 1)
        agents = self._agents(self._view)
        early = [replace(agent, duty=_OpeningOrders(agent.duty, starts_s)) for agent in agents]
        await self._run(self._clock.time_s, lambda _: early)
        # A home with a battery orders each slot only shortly before its gate.
        late = [
            agent
            for agent in agents
            if find_planned_battery(self._folder, self._view, agent.author.party)
        ]
        # Paths come last, because one block for all slots is faster than many.
        await self._run(min(last_s, until_s), lambda _: late, without=("paths",))
        await self._skip_to(until_s)


async def open_market(folder: Path, begin_hour: int) -> NodeService:
    """Admit the members and trade until the demo begins; return the node that goes on from there.

    Any validators must be started only afterwards.
    """
    key = unlock(folder / KEY)
    preset = read_preset(folder)
    async with AsyncExitStack() as stack:
        engine = await stack.enter_async_context(start_founding_engine(folder))
        engine.time_s = compute_opening_s(preset)
        # The office writes through this socket, or its blocks would carry the rehearsal's time.
        server = LocalApi(engine, partial(build_status, engine, OPERATOR))
        stack.push_async_callback(server.close)
        await server.start(rpc_socket_path(folder))
        await asyncio.to_thread(admit_households, folder, key)
        if preset.allowances:
            draft = ProposalDraft(policy=PolicyDraft(allowances=preset.allowances))
            await asyncio.to_thread(pass_proposal, folder, draft)
        founder = _Founder(folder, engine, key)
        await founder.enter_forecast_days()
        await (founder.trade_daytime if preset is PLAIN else founder.trade_all_slots)(begin_hour)
    return founder.build_service()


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
