"""Validators take turns at the clearing. Here their solvers share one embedded engine."""

import asyncio
from contextlib import AsyncExitStack

import pytest
from tests.services.faulty_solver import propose_wrongly
from tests.unit.markets.microgrid.test_trading import cut

from gridpact.ledger.rules.terms import Timetable
from gridpact.ledger.rules.timetable import DayPlan, TradingDay
from gridpact.markets.microgrid.io.days import microgrid_scenario
from gridpact.markets.microgrid.simulated import leaders
from gridpact.markets.microgrid.simulated.validator import SolverServer
from gridpact.markets.microgrid.solver import clearing, proposal
from gridpact.node import EmbeddedEngine, SimulatedKeys, Wallet
from gridpact.operations.leaders import compute_turn_s
from gridpact.operations.view import EntriesView
from gridpact.simulation.runner import DayTrader, genesis_of
from gridpact.simulation.scenario import load_profiles

SCENARIO = cut(microgrid_scenario(None), 11, 12)
KEYS = SimulatedKeys(SCENARIO.seed)
GENESIS = genesis_of(SCENARIO, KEYS)
NAMES = [validator.party for validator in GENESIS.validators]


def trade(folder, faults=None):
    """Return the only slot's result; `faults` has those of its first leaders, in their order."""
    turns, announce, solve = [], leaders.announce_turn, clearing.solve_clearing

    def exclude_first(rules, terms, bids):
        first, *others = bids
        return solve(rules, terms, {owner: bids[owner] for owner in others})[0], [first]

    async def announce_with_fault(home, start_s, timeout_s):
        fault = dict(enumerate(faults)).get(len(turns))
        turns.append(home.name)
        with pytest.MonkeyPatch.context() as patch:
            if fault == "silent":
                home, timeout_s = home / "absent", 0.01
            elif fault == "wrong":
                patch.setattr(proposal, "propose", propose_wrongly)
            elif fault == "excludes":
                patch.setattr(clearing, "solve_clearing", exclude_first)
            return await announce(home, start_s, timeout_s)

    async def run():
        async with AsyncExitStack() as stack:
            stack.enter_context(pytest.MonkeyPatch.context()).setattr(
                leaders, "announce_turn", announce_with_fault
            )
            engine = await EmbeddedEngine.create(folder / "ledger", GENESIS)
            stack.push_async_callback(engine.close)
            wallet = Wallet(KEYS, engine.genesis_hash)
            trader = DayTrader(engine, SCENARIO, load_profiles(SCENARIO), wallet)
            for name in () if faults is None else NAMES:
                home = trader.outbox.solver_homes[name] = folder / name
                home.mkdir()
                (home / "ledger").symlink_to(folder / "ledger")
                server = SolverServer(home, engine, KEYS)
                stack.push_async_callback(server.close)
                await server.start(home / leaders.SOLVER_SOCKET)
            await trader.trade()
            return trader.players.outcome().own.slots[0]

    return asyncio.run(run()), turns


@pytest.fixture(scope="module")
def by_operator(tmp_path_factory):
    return trade(tmp_path_factory.mktemp("operator"))[0]


@pytest.mark.parametrize(
    ("faults", "reasons"),
    [
        ((), ()),
        (("silent", "wrong"), ("no result after", "rejected with CLEARING_FIRST_TRANSFERS_WRONG")),
        (("excludes",), ("another clearing ranked higher",)),
    ],
)
def test_the_first_correct_leader_clears_like_the_operator(tmp_path, by_operator, faults, reasons):
    slot, turns = trade(tmp_path, faults)
    assert (by_operator.solver, slot.solver) == ("operator", turns[len(faults)])
    assert [name for name, _ in slot.passed_over] == turns[:-1]
    assert all(part in text for part, (_, text) in zip(reasons, slot.passed_over, strict=True))
    assert slot.agreements == by_operator.agreements != ()
    assert slot.first_surplus_nano == by_operator.first_surplus_nano


def test_without_a_correct_leader_nobody_trades(tmp_path):
    slot, turns = trade(tmp_path, ["wrong", "silent", "silent", "silent"])
    assert (sorted(turns), slot.solver, slot.agreements) == (NAMES, "", ())
    assert slot.refused == "no validator proposed a valid clearing"


def test_the_lead_rotates_by_slot_and_every_turn_is_within_the_clearing_window():
    timetable = Timetable(43_200, 900, 0, 300, 86_400, 0)
    day = TradingDay("1970-01-02", 86_400, 172_800, 24, [0] * 7, [0] * 7)
    view, plan = EntriesView(GENESIS, {}), DayPlan(GENESIS.markets[0], day, timetable)
    for start_s, delays_s in ((86_400, [0, 75, 150, 225]), (90_000, [225, 0, 75, 150])):
        turns_s = [compute_turn_s(view, plan, start_s, name) for name in NAMES]
        assert [turn_s - (start_s - 900) for turn_s in turns_s] == delays_s
    assert compute_turn_s(view, plan, 86_400, "operator") is None
