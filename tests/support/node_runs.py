"""Running a trading community's duties in tests, and reading what they did."""

import asyncio
from collections import Counter
from contextlib import nullcontext

from tests.support.trading_community import day
from tests.support.waiting import HANG_S

from gridpact.community.office import LEDGER, MARKET
from gridpact.core.model import Phase, SlotReadings, SlotState, Verdict
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.node.client.submission import open_embedded
from gridpact.node.duty_key import open_duty_author
from gridpact.operations.clocks import SteppedClock
from gridpact.operations.loop import Loop, Timeouts
from gridpact.operations.roles import assign_duties
from gridpact.operations.tariffs import compute_day_bounds_s
from gridpact.operations.view import StateView, read_ledger

HOUR_S = 3600
PATIENT = Timeouts(HANG_S, HANG_S, HANG_S)


def at(number, hour=0):
    """Return the market time of an hour of a trading day; the first day is 1."""
    return compute_day_bounds_s(day(number), "Europe/Vienna")[0] + hour * HOUR_S


def advance(folder, until_s, *rosters, away_until_s=0, timeouts=PATIENT, set_wall=None):
    """Run the roles' duties and the rosters on the stepped clock; return the loop's failures.

    On a ledger that is no rehearsal, `set_wall` has to move the system clock instead.
    """

    async def run():
        engine = await open_embedded(folder / LEDGER)
        try:
            if away_until_s:
                engine.jump_to(away_until_s)
            genesis, state = engine.application.genesis, engine.application.state
            duties = assign_duties(folder, genesis, open_duty_author(folder, state.entries))
            view = nullcontext(StateView(genesis, state))
            clock = SteppedClock(engine.read_time_s(), set_wall or engine.jump_to)
            loop = Loop(engine, lambda: view, clock, *rosters, lambda _: duties, timeouts=timeouts)
            await loop.run(until_s)
            return loop.failures
        finally:
            await engine.close()

    return asyncio.run(run())


def read_value(folder, key, wire_type):
    with read_ledger(folder / LEDGER) as view:
        return view.get(key, wire_type)


def read_phase(folder, start_s):
    """Return a slot's phase, or 0 if it is not open yet."""
    slot = read_value(folder, slot_key(MARKET, start_s), SlotState)
    return 0 if slot is None else Phase(slot.phase)


def read_billed(folder, member, start_s):
    """Return the billed reading of a member's only meter, or None."""
    stored = read_value(folder, position_key("readings", member, MARKET, start_s), SlotReadings)
    return stored and stored.readings[0]


def count_verdicts(folder):
    with read_ledger(folder / LEDGER) as view:
        store = view.store
        blocks = (store.transactions(height) for height in range(1, store.height() + 1))
        return Counter(Verdict(entry.verdict) for block in blocks for entry in block)


def wait_until(condition, pause_s=0.05):
    """Poll until a condition holds that another process brings about."""

    async def poll():
        async with asyncio.timeout(HANG_S):
            while not condition():  # noqa: ASYNC110 - another process has no event to offer
                await asyncio.sleep(pause_s)

    asyncio.run(poll())
