"""Entry point of a batch run: load the inputs, start the engine, trade and build the result."""

import asyncio
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

from gridpact.consensus.engines import ENGINES, VALIDATORS
from gridpact.core.errors import InputError
from gridpact.core.log import get_logger
from gridpact.core.model import Profiles, RunResult, Scenario, SlotResult
from gridpact.core.registry import MARKETS, load
from gridpact.core.user_functions import using_rule
from gridpact.ledger.scores.voting import DELEGATED, ELECTED_MIN
from gridpact.node import EnginePort, LedgerStore, SimulatedKeys, Wallet
from gridpact.node.engine.batch import BatchEngine, BatchWallet, batch_engine
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.engine.memory import MemoryEngine, UnsignedWallet
from gridpact.node.launcher import NETWORK, run_engine
from gridpact.node.rpc.direct_reads import DirectReadEngine
from gridpact.node.runtime.loops import starts_a_loop
from gridpact.simulation.runner.carbon_checks import TRACER_MODULE, CarbonCheckRun, checks_carbon
from gridpact.simulation.runner.genesis import genesis_of
from gridpact.simulation.runner.market_agents import MarketAgents
from gridpact.simulation.runner.result_builder import ResultBuilder
from gridpact.simulation.runner.simulated_voters import SimulatedVoters
from gridpact.simulation.runner.stored_results import RunLedger, StoredRun
from gridpact.simulation.runner.trade_log import TradeLog
from gridpact.simulation.runner.trader import DayTrader, Progress
from gridpact.simulation.scenario import load_profiles
from gridpact.simulation.scenario.market_settings import settings_reader

_log = get_logger(__name__)


@starts_a_loop
def run_scenario(  # noqa: PLR0913 - all but the first two are optional
    scenario: Scenario,
    folder: Path,
    progress: Progress | None = None,
    *,
    engine: str = EMBEDDED,
    validators: int | None = None,
    trade_log: TradeLog | None = None,
    players: Callable[..., MarketAgents] | None = None,
    keeps_series: bool = True,
    voters: SimulatedVoters | None = None,
) -> RunResult:
    """Trade all days of a scenario on a new ledger.

    Args:
        scenario: the scenario to run.
        folder: folder for the ledger; it must be empty or absent.
        engine: name of the engine, as for `run_engine`.
        validators: number of validators on a networked engine; `VALIDATORS` if None.
        progress: called with (completed slots, total slots, result of the latest slot).
        trade_log: receives all orders and trades.
        players: builds the simulated members; by default those of the scenario's market.
        keeps_series: whether to record the homes' devices in every slot.
        voters: members that commit each submission before the embedded engine executes it.

    Raises:
        InputError: the scenario's data are invalid, or the folder already holds a ledger.
        StoreError: the ledger could not be written to disk.
    """
    started = time.perf_counter()
    profiles = load_profiles(scenario)
    problems = settings_reader(scenario.mechanism).check_bids(scenario, profiles)
    if problems and scenario.version > 1:  # Version 1 must repeat earlier runs, so it only warns.
        raise InputError(list(problems))
    loaded = time.perf_counter()
    load(MARKETS[scenario.mechanism].playing).prepare()
    prepared = time.perf_counter()
    if validators is None or not ENGINES[engine].network:
        # Every engine gets the same genesis file, so that all reach the same market root.
        validators = VALIDATORS if scenario.voting != DELEGATED else ELECTED_MIN + 1
    if voters is not None and scenario.participation_permille:
        validators = len(voters.candidates)  # The ledger credits only its own validators.
    make_trader = partial(DayTrader, players=players, keeps_series=keeps_series, voters=voters)
    with using_rule(scenario.rule):
        trader, slots, execution_s = asyncio.run(
            _trade(
                scenario,
                profiles,
                engine,
                folder,
                progress,
                validators,
                make_trader=make_trader,
                log=trade_log,
            )
        )
    traded = time.perf_counter()
    with _open_run_ledger(trader.outbox.engine, folder) as ledger:
        result = ResultBuilder(
            scenario, profiles, slots, trader, engine, ledger, validators
        ).result()
    rejections = trader.outbox.rejected.list_warnings(scenario.members)
    result = replace(result, remarks=(*rejections, *result.remarks))
    ended = time.perf_counter()
    result.timings_s.update(
        inputs=loaded - started,
        compilation=prepared - loaded,
        clearing=trader.outbox.clearing_s,
        grid=trader.lines.spent_s if trader.lines is not None else 0.0,
        trading=traded - prepared,
        summary=ended - traded,
    )
    if execution_s is not None:
        result.timings_s["ledger"] = max(0.0, execution_s - trader.outbox.clearing_s)
    _log.info("run", receipts=result.receipts, sizes=result.sizes, timings_s=result.timings_s)
    return result


async def _trade(
    scenario: Scenario,
    profiles: Profiles,
    engine_name: str,
    folder: Path,
    progress: Progress | None,
    validators: int,
    *,
    make_trader: Callable[..., DayTrader],
    log: TradeLog | None,
) -> tuple[DayTrader, list[SlotResult], float | None]:
    """Return the trader, the slot results, and the execution time of an embedded engine."""
    is_checked, module = checks_carbon(scenario, engine_name), ""
    if is_checked:
        module = TRACER_MODULE
    elif ENGINES[engine_name].leader_solves:
        module = MARKETS[scenario.mechanism].leader_program
    program = (sys.executable, "-m", module, str(scenario.seed)) if module else ()
    keys = SimulatedKeys(scenario.seed)
    genesis = genesis_of(scenario, keys, validators, checks_carbon=is_checked)
    # Only this run and the validators' `program` write to the ledger, which allows direct reads.
    async with (
        batch_engine(folder, genesis)
        if engine_name == EMBEDDED
        else run_engine(engine_name, folder, genesis, program=program, client=DirectReadEngine)
    ) as engine:
        trader = make_trader(engine, scenario, profiles, _make_wallet(keys, engine))
        if module:
            homes = {v.party: folder.with_name(NETWORK) / v.party for v in genesis.validators}
            if is_checked:
                trader.carbon_checks = CarbonCheckRun(scenario, trader.outbox, homes)
            else:
                trader.outbox.solver_homes = homes
        trader.outbox.trade_log = log
        slots = await trader.trade(progress)
    return trader, slots, engine.execution_s if isinstance(engine, BatchEngine) else None


def _make_wallet(keys: SimulatedKeys, engine: EnginePort) -> Wallet:
    if isinstance(engine, BatchEngine):
        return BatchWallet(keys, engine)
    wallet_type = UnsignedWallet if isinstance(engine, MemoryEngine) else Wallet
    return wallet_type(keys, engine.genesis_hash)


@contextmanager
def _open_run_ledger(engine: EnginePort, folder: Path) -> Iterator[RunLedger]:
    """Open the ledger of a finished run; an in-memory engine serves as its own ledger."""
    if isinstance(engine, MemoryEngine):
        yield engine
        return
    store = LedgerStore.open(folder, writable=False)
    try:
        yield StoredRun(store)
    finally:
        store.close()
