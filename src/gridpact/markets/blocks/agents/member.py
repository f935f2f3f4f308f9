"""The agent of a real member in the block market: quotes for its forecast, and daily blocks."""

from collections.abc import Iterator, Mapping
from datetime import date, datetime
from itertools import groupby

from gridpact.core.model import FeePayer, Phase, Quality, Side, SlotTariff, Verdict
from gridpact.core.units import SECONDS_PER_HOUR, W_PER_KW, ceil_divide
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.transactions import CancelOrder, Kind, PlaceOrder
from gridpact.markets.blocks.agents.block_orders import build_block
from gridpact.markets.blocks.agents.instructions import BlockInstructions, DailyBlock
from gridpact.markets.blocks.terms import (
    NO_QUOTE,
    BlockPayload,
    BlockResults,
    PlacedOrders,
    Position,
    Quote,
    QuotesPayload,
)
from gridpact.markets.blocks.totals import Totals, check_added, sum_block, sum_quotes
from gridpact.operations.agents.contract import AgentContext, MarketAgent
from gridpact.operations.agents.dispatch import Action, Dispatch
from gridpact.operations.agents.history import History, SlotEnergy
from gridpact.operations.agents.instructions import convert_cents
from gridpact.operations.agents.limits import cap_wh
from gridpact.operations.agents.quoting import StandingLimits, bound_prices
from gridpact.operations.duty import OverdueWork, Request, Step
from gridpact.operations.view import LedgerView

_Context = AgentContext[BlockInstructions]
_Day = Mapping[int, SlotTariff]
"""The tariffs of a day's slots, by start."""
_UNFIT = (
    "its window has too few whole slots, or its price is not between the grid's prices, or the "
    "member's own supplier beats all of these"
)
_BEYOND_PLANT = (
    "with the blocks before it, it exceeds the power that the office has registered for the plant "
    "and battery"
)
_BEYOND_GRID = "with the blocks before it, it exceeds a grid limit in its window"


def plan_orders(context: _Context) -> Iterator[Step]:
    """Quote the forecast once per open day, and keep the block orders as the member instructed."""
    open_slots = [(s, slot.tariff) for s, slot in context.slots.items() if slot.phase == Phase.OPEN]
    market = context.market.market
    for _, slots in groupby(open_slots, lambda item: item[1].billing_day):
        day = dict(slots)
        keys = {at_s: position_key("placed", context.member, market, at_s) for at_s in day}
        placed = {s: own for s, key in keys.items() if (own := context.view.get(key, PlacedOrders))}
        yield from _plan_day(context, day, placed)


def _plan_day(context: _Context, day: _Day, placed: Mapping[int, PlacedOrders]) -> Iterator[Step]:
    """Plan a day's orders. Within the member's limits, its blocks come before its quotes."""
    market, missing, totals = context.market, [], Totals()
    for choice in _choose_blocks(context, day, totals):
        if isinstance(choice, OverdueWork):
            yield choice
        else:
            missing.append(choice)
    has_quotes = False
    for start_s, orders in placed.items():
        for entry in orders.blocks:
            if (start_s, entry.block) in missing:
                missing.remove((start_s, entry.block))
            else:
                cancel = CancelOrder(market.market, start_s, entry.nonce)
                yield Request(Kind.CANCEL, cancel, what="cancel a block")
        for quotes in orders.quotes:
            added = sum_quotes(market, start_s, quotes.quotes)
            if check_added(context.view, market, context.member, added, totals) == Verdict.ACCEPTED:
                has_quotes = True
            else:
                cancel = CancelOrder(market.market, start_s, quotes.nonce)
                yield Request(Kind.CANCEL, cancel, what="cancel the day's quotes")
    if not has_quotes:
        yield from _plan_quotes(context, day, totals)
    for start_s, payload in missing:
        body = PlaceOrder(market.market, start_s)
        yield Request(Kind.BLOCK_ORDER, body, payload, "place a block")


def _plan_quotes(context: _Context, day: _Day, blocks: Totals) -> Iterator[Request]:
    limits, quotes = StandingLimits.from_instructions(context.instructions), []
    for start_s, net_wh in context.forecast_net_wh(day).items():
        side = Side.OFFER if net_wh > 0 else Side.BID
        own_tariff = context.get_own_tariff(start_s)
        price = limits.choose_price(side, day[start_s], FeePayer.BUYER, own_tariff)
        block_wh = blocks[start_s, side]
        energy_wh = cap_wh(context, start_s, side, abs(net_wh) + block_wh) - block_wh
        quotes.append(NO_QUOTE if price is None or not energy_wh else Quote(side, price, energy_wh))
    if any(quote.energy_wh for quote in quotes):
        body = PlaceOrder(context.market.market, min(day))
        yield Request(Kind.SLOT_QUOTES, body, QuotesPayload(quotes), "place the day's quotes")


def _choose_blocks(
    context: _Context, day: _Day, totals: Totals
) -> Iterator[tuple[int, BlockPayload] | OverdueWork]:
    """Yield each block of a day, or why it cannot be placed, and add its energy to `totals`."""
    market, billing_day = context.market, day[min(day)].billing_day
    for number, block in enumerate(context.instructions.blocks, 1):
        if not block.runs_on(date.fromisoformat(billing_day)):
            continue
        reason = _UNFIT
        if order := _build_order(context, day, block):
            added = sum_block(market, *order)
            verdict = check_added(context.view, market, context.member, added, totals)
            if verdict == Verdict.ACCEPTED:
                totals.update(added)
                yield order
                continue
            reason = _BEYOND_PLANT if verdict == Verdict.BEYOND_DEVICES else _BEYOND_GRID
        what = f"place block {number} on {billing_day}: {reason}"
        yield OverdueWork(what, context.now_s, context.member)


def _build_order(
    context: _Context, day: _Day, block: DailyBlock
) -> tuple[int, BlockPayload] | None:
    """Return a daily block's earliest start and order payload; None if it cannot run that day."""
    length_s, allowed = context.market.slot_length_s, block.window_minutes

    def is_allowed(start_s: int) -> bool:
        start = datetime.fromtimestamp(start_s, context.zone)
        minute = start.hour * 60 + start.minute
        return minute in allowed and minute + length_s // 60 <= allowed.stop

    # The hour that repeats when the clocks go back can split the window, but a block cannot skip.
    runs = (list(starts) for is_inside, starts in groupby(day, is_allowed) if is_inside)
    window = max(runs, key=len, default=[])
    power_w = round(block.power_kw * W_PER_KW)
    side = Side.BID if block.side == "buy" else Side.OFFER
    bounds = [bound_prices(side, day[s], FeePayer.BUYER, context.get_own_tariff(s)) for s in window]
    payload = build_block(
        side,
        power_w,
        # From the energy of a slot, so that rounding it down cannot add a slot to the run.
        max(1, power_w * length_s // SECONDS_PER_HOUR * block.minutes * 60 // length_s),
        length_s,
        [range(lowest, highest + 1) for lowest, highest in bounds],
        None if block.price is None else convert_cents(block.price),
    )
    return None if payload is None else (window[0], payload)


def subtract_runs(history: History, instructions: BlockInstructions) -> History:
    """Return the readings without the past runs of the blocks, which have orders of their own."""
    if not instructions.blocks:
        return history
    slots = []
    for day, known in history.days.items():
        pairs = enumerate(zip(known.imports_wh, known.exports_wh, strict=True))
        net_wh = {time: (out or 0) - in_ for time, (in_, out) in pairs if in_ is not None}
        # A member that does not export must not begin to offer energy, nor the reverse.
        lowest_wh, highest_wh = min(0, *net_wh.values()), max(0, *net_wh.values())
        for block in instructions.blocks:
            if block.runs_on(day):
                _subtract_run(net_wh, block, history)
        for time, energy_wh in net_wh.items():
            rest_wh = min(max(energy_wh, lowest_wh), highest_wh)
            energies_wh = max(0, -rest_wh), max(0, rest_wh)
            slots.append(SlotEnergy(known.starts_s[time], *energies_wh, Quality.MEASURED))
    return History(slots, history.zone, history.length_s)


def _subtract_run(net_wh: dict[int, int], block: DailyBlock, history: History) -> None:
    """Find a run by the steps at its start and end, and subtract it from a day's net export.

    The schedule cannot tell: the ledger has archived it, and the member need not have followed it.
    """
    length, window = history.length_s // 60, block.window_minutes
    minutes = [min(length, block.minutes - passed) for passed in range(0, block.minutes, length)]
    step_wh = block.power_kw * W_PER_KW * minutes[0] / 60 * (1 if block.side == "sell" else -1)
    runs = []
    for first in range(ceil_divide(window.start, length), window.stop // length - len(minutes) + 1):
        run = range(first, first + len(minutes))
        before, after = (first - 1) % history.slots_per_day, run.stop % history.slots_per_day
        if net_wh.keys() >= {before, *run, after}:
            at_start = (net_wh[first] - net_wh[before]) / step_wh
            at_end = (net_wh[run[minutes.count(minutes[0]) - 1]] - net_wh[after]) / step_wh
            if min(at_start, at_end) >= 1 / 2:  # A device may stay below its stated power.
                share = min(1, (at_start + at_end) / 2)
                runs.append((abs(at_start - 1) + abs(at_end - 1), first, share))
    if runs:
        _, first, share = min(runs)
        for time, running in enumerate(minutes, first):
            net_wh[time] -= round(share * step_wh * running / minutes[0])


def list_schedule(view: LedgerView, market: Market, member: str) -> Iterator[Dispatch]:
    """Yield the member's net trades and accepted blocks in the slots that are not yet final."""
    length_s, own = market.slot_length_s, f"{member}/{market.market}/"
    for key, position in view.scan(f"positions/{own}", Position).items():
        start_s = int(key.rpartition("/")[2])
        trade: Action = "sell" if position.net_wh > 0 else "buy"
        yield Dispatch(start_s, start_s + length_s, trade, abs(position.net_wh))
    for key, results in view.scan(f"block-results/{own}", BlockResults).items():
        for block in results.accepted:
            start_s = int(key.rpartition("/")[2]) + block.later_slots * length_s
            run: Action = "run load" if block.side == Side.BID else "run generator"
            yield Dispatch(start_s, start_s + block.slots * length_s, run, block.energy_wh)


AGENT = MarketAgent(
    BlockInstructions, plan_orders, schedule=list_schedule, adjust_history=subtract_runs
)
