"""The interface between a market's agent and the program that runs it.

An agent is a function of the ledger, the member's instructions and a forecast. It keeps no state:
it looks up what the member has already sent and returns only what is missing, so a restart cannot
double an order. It sees only what its member may see, and therefore runs unchanged in the office
and on the member's meter computer.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import dataclass
from datetime import tzinfo
from typing import Any

from gridpact.core.codec import Wire
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import OPEN_PHASES, Phase, Side, SlotState, SlotTariff
from gridpact.core.registry import MARKETS, load
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.rules.device_limits import read_power_range
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.own_prices import get_own_tariff
from gridpact.ledger.rules.standing_instructions import StoredInstructions, instructions_key
from gridpact.ledger.rules.timetable import DayPlan, Schedule, find_plan, schedule_key
from gridpact.operations.agents.battery import BatteryReport
from gridpact.operations.agents.dispatch import Dispatch
from gridpact.operations.agents.history import History, SlotEnergy
from gridpact.operations.agents.instructions import (
    Instructions,
    decode_instructions,
    parse_instructions,
)
from gridpact.operations.agents.scarcity import Coverage
from gridpact.operations.duty import Context, Step
from gridpact.operations.view import LedgerView

_PUBLIC, _OWNED = Privacy.PUBLIC, Privacy.OWNED
"""Aliases that avoid the slow enum attribute lookup for every entry."""


def is_visible(key: str, member: str) -> bool:
    """Return whether a state entry is public or belongs to the member."""
    namespace, separator, rest = key.partition("/")
    leaf = LEAVES.get(namespace)
    if leaf is None:
        return False
    if leaf.privacy is _OWNED:
        return bool(separator) and rest.partition("/")[0] == member
    return leaf.privacy is _PUBLIC


class MemberView(LedgerView):
    """A view in which only the public entries and those of one member exist."""

    def __init__(self, view: LedgerView, member: str) -> None:
        super().__init__(view.genesis)
        self._view, self._member = view, member

    def value(self, key: str) -> Wire | None:
        """Return the value under a key, or None if it is absent or not visible to the member."""
        return self._view.value(key) if is_visible(key, self._member) else None

    def keys(self, prefix: str) -> list[str]:
        """Return the visible keys that start with a prefix, sorted."""
        return [key for key in self._view.keys(prefix) if is_visible(key, self._member)]


@dataclass(frozen=True, slots=True)
class AgentContext[InstructionsType: Instructions]:
    """The input of a member's agent."""

    member: str
    market: Market
    """The market's definition in the genesis file, with its slot length and rules."""
    instructions: InstructionsType
    now_s: int
    """Market time, in Unix seconds."""
    zone: tzinfo
    slots: Mapping[int, SlotState]
    """The slots that have not begun and are not cleared, by ascending start, with their tariffs."""
    view: LedgerView
    """Public entries and the member's own. On a meter computer, those of past slots are absent."""
    forecast: Callable[[Iterable[int]], list[SlotEnergy]]
    """Forecasts the member's import and export in the slots with the given starts."""
    countersign: Callable[[bytes], bytes]
    """Signs a statement hash with the member's key, as `ledger.kernel.envelope.countersign`."""
    owns_orders: bool = False
    """Whether all orders of the member are the agent's, because the member cannot sign any."""
    read_battery: Callable[[], BatteryReport | None] = lambda: None
    """Returns the latest state of charge that the member's home has reported."""
    read_planned_wh: Callable[[], Mapping[int, int]] = dict
    """Returns export minus import by slot, as far as the plan of the member's battery reaches."""
    read_coverage: Callable[[], Mapping[int, Coverage]] = dict
    """Returns the usual coverage by slot, if quotes follow scarcity and the sums are public."""

    def get_own_tariff(self, start_s: int) -> SlotTariff:
        """Return the tariff of one of `slots`, with the prices of the member's own supplier."""
        tariff = self.slots[start_s].tariff
        return get_own_tariff(self.view, self.market.market, self.member, start_s, tariff)

    def forecast_net_wh(self, starts: Iterable[int]) -> dict[int, int]:
        """Forecast export minus import by slot, within the power of the registered devices."""
        forecast, slots = {}, self.forecast(starts)
        planned_wh = self.read_planned_wh() if slots else {}
        selling = read_power_range(self.view, self.member, Side.OFFER)
        buying = read_power_range(self.view, self.member, Side.BID)
        for slot in slots:
            net_wh = planned_wh.get(slot.start_s, slot.export_wh - slot.import_wh)
            power = selling if net_wh > 0 else buying
            energy_wh = power.cap_wh(abs(net_wh), self.market.slot_length_s)
            forecast[slot.start_s] = energy_wh if net_wh > 0 else -energy_wh
        return forecast


@dataclass(frozen=True, slots=True)
class MarketAgent[InstructionsType: Instructions]:
    """The trading logic of a market's members, registered as `Listing.agent` in `core.registry`."""

    instructions: type[InstructionsType]
    plan: Callable[[AgentContext[InstructionsType]], Iterable[Step]]
    """Yields a `Request` for each transaction that is due and not yet on the ledger. An agent
    that polls may also yield a `Wake`; a `Job` is not run on a meter computer."""
    polls: bool = False
    """Whether to call `plan` in every round of the loop, because it depends on the time or on
    other members. Otherwise it is called when slots open or the instructions change."""
    watch: Callable[[Context], Hashable] | None = None
    """Optional function that returns a summary of the state on which a polling agent depends.

    `plan` is then called only when that summary changes, one of its `Wake`s is due, slots open or
    the instructions change.
    """
    schedule: Callable[[LedgerView, Market, str], Iterable[Dispatch]] | None = None
    """Returns a member's dispatch schedule, in a market whose clearing schedules its plants."""
    pause: Callable[[AgentContext[InstructionsType]], Iterable[Step]] | None = None
    """Optional function that is called instead of `plan` while the member has paused trading."""
    adjust_history: Callable[[History, InstructionsType], History] | None = None
    """Returns the readings to forecast from, if `plan` orders a part of their energy otherwise."""


def count_slots(context: Context, phase: Phase) -> tuple[int, ...]:
    """Return how many slots of each unfinished day have reached a phase; cheap, for a `watch`."""
    schedule = context.view.get(schedule_key(context.market.market), Schedule)
    index = OPEN_PHASES.index(phase)
    return tuple([day.reached[index] for day in schedule.days]) if schedule else ()


def list_coming_plans(view: LedgerView, market: Market, now_s: int) -> list[DayPlan]:
    """Return the days that have not ended, without the weeks that may wait for their readings."""
    schedule = view.get(schedule_key(market.market), Schedule)
    starts = [day.start_s for day in schedule.days if day.end_s > now_s] if schedule else []
    return [plan for start_s in starts if (plan := find_plan(view, market, start_s))]


def load_agent(mechanism: str) -> MarketAgent[Any]:
    """Return the agent of a market.

    Raises:
        InputError: members of this market place no orders.
    """
    if not MARKETS[mechanism].agent:
        text = f"{mechanism} has no agents for members, so it takes no standing instructions"
        raise InputError([Problem("market", text)])
    agent: MarketAgent[Any] = load(MARKETS[mechanism].agent)
    return agent


def find_instructions(view: LedgerView, member: str) -> Instructions | None:
    """Return a member's standing instructions; None if it has stored no valid ones."""
    stored = view.get(instructions_key(member), StoredInstructions)
    if stored is None:
        return None
    try:
        schema: type[Instructions] = load_agent(view.genesis.markets[0].mechanism).instructions
        return parse_instructions(schema, decode_instructions(stored))
    except InputError:
        return None


def list_schedule(view: LedgerView, member: str, now_s: int) -> list[Dispatch]:
    """Return the entries of a member's schedule that have not ended, in chronological order."""
    market = view.genesis.markets[0]
    read = load_agent(market.mechanism).schedule if MARKETS[market.mechanism].agent else None
    entries = read(MemberView(view, member), market, member) if read else ()
    return sorted(entry for entry in entries if entry.end_s > now_s)


def require_schedule(mechanism: str) -> None:
    """Raise InputError if a market does not schedule its members' plants."""
    if not has_schedule(mechanism):
        names = " and ".join(filter(has_schedule, MARKETS))
        raise InputError([Problem("market", f"{mechanism} has no schedules; only {names} do")])


def has_schedule(mechanism: str) -> bool:
    """Return whether a market schedules its members' plants."""
    return bool(MARKETS[mechanism].agent) and load_agent(mechanism).schedule is not None
