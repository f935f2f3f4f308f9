"""One run of a live market: a ledger from the first day of a scenario to its last.

The folder holds `ledger`, `journal.jsonl` with the members' limits and devices, and `before`
with the ledger of the previous run.
"""

import asyncio
import shutil
from dataclasses import replace
from datetime import date, timedelta
from pathlib import Path

import msgspec

from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import make_folder, write_atomically
from gridpact.core.log import get_logger
from gridpact.core.model import Phase, Profiles, Scenario, SlotState
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.certificates.ceilings import CEILINGS_SINCE
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.bargain_rules import BargainRules
from gridpact.ledger.rules.fuel_history import FUEL_LEAF, Fuel, list_fuels
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.seats import SIMULATION_PARTY, is_marked_simulated
from gridpact.node import LedgerStore, SimulatedKeys, Wallet
from gridpact.node.health.stored_state import StoredState
from gridpact.operations.agents.quoting import StandingLimits
from gridpact.operations.view import StateView
from gridpact.simulation.live.day_view import DayBook
from gridpact.simulation.live.devices import LiveDevices
from gridpact.simulation.live.journal import Began, Journal, LimitChange, MeterChange, Note
from gridpact.simulation.live.limits import LiveLimits, price_range
from gridpact.simulation.live.meter_registers import MeterRegisters, register_at
from gridpact.simulation.live.replay import WAITS, ReplayingEngine
from gridpact.simulation.runner import DayTrader, genesis_of
from gridpact.simulation.runner.clock import MarketClock
from gridpact.simulation.runner.genesis import build_fuels
from gridpact.simulation.runner.standing_limits import TakesLimits
from gridpact.simulation.scenario import homes_of, import_mg_per_kwh, load_profiles, prices_of
from gridpact.simulation.scenario.series_tables import check_series, has_negative_retail

LEDGER, BEFORE, JOURNAL = "ledger", "before", "journal.jsonl"

_log = get_logger(__name__)


class LiveRun:
    """A ledger with its engine, its trader and the view of the current day."""

    def __init__(
        self,
        scenario: Scenario,
        profiles: Profiles,
        engine: ReplayingEngine,
        journal: Journal,
        clock: MarketClock,
        patience_s: int,
    ) -> None:
        self.scenario, self.profiles, self.engine = scenario, profiles, engine
        self.journal = journal
        self.keys = SimulatedKeys(scenario.seed)
        wallet = Wallet(self.keys, engine.genesis_hash)
        self.trader = DayTrader(engine, scenario, profiles, wallet, clock)
        if self.trader.carbon is not None:
            self.trader.carbon.restore_intensities(engine.store)
        if self.trader.certificates is not None:
            rules = engine.store.genesis.app_version
            self.trader.certificates.has_ceilings = rules >= CEILINGS_SINCE
        self.names = [member.participant_id for member in scenario.members]
        self.book = DayBook(scenario.market_id, self.names, profiles.slots)
        self.limits = LiveLimits()
        players = self.trader.players
        self.takes_limits = isinstance(players, TakesLimits)
        if isinstance(players, TakesLimits):
            players.standing = self.limits
        self.devices = LiveDevices(scenario.market_id, engine, patience_s)
        self.trader.metering.devices = self.devices
        self.prices = price_range(prices_of(scenario, profiles), scenario.fee_payer)
        self.begin_wh: dict[str, tuple[int, int]] = {}
        """Initial (import, export) register values of each meter."""
        self.trader.resume_index, self.resume_s = self._find_interruption()
        self.closed_s = self.resume_s
        """Gates are closed up to this time; changes of devices apply to later slots."""
        if self.trader.resume_index:
            self.limits.from_s = profiles.slots[self.trader.resume_index - 1].start_s + 1

    def _find_interruption(self) -> tuple[int | None, int]:
        """Return the first slot in which households can trade, and the market time reached.

        The slot is None on a new ledger, and on one that is replayed from its genesis.
        """
        view = StateView(self.engine.store.genesis, self.engine.application.state)
        market, reached_s = self.scenario.market_id, 0
        for index, slot in enumerate(self.profiles.slots):
            state = view.get(slot_key(market, slot.start_s), SlotState)
            if state is None:
                return index or None, reached_s
            if state.phase < Phase.DELIVERED:
                # Some households may have ordered already, and must not order a second time.
                has_begun = state.phase != Phase.OPEN or any(
                    key.startswith("claim/") or key.endswith(f"/{market}/{slot.start_s}")
                    for key in view.keys("")
                    if key.count("/") > 1 and key.split("/")[1] in self.names
                )
                return (index + 1, slot.start_s) if has_begun else (index, reached_s)
            reached_s = slot.end_s
        return len(self.profiles.slots), reached_s

    def remember(self, note: Note) -> None:
        """Apply a journal entry to the in-memory state."""
        match note:
            case Began():
                self.begin_wh = note.registers_wh
            case LimitChange():
                limits = StandingLimits(*note.limits) if note.limits is not None else None
                self.limits.add(note.participant, note.from_s, limits)
            case MeterChange():
                self.devices.changes.add(note.participant, note.from_s, note.outside)

    def decide(self, note: Note) -> None:
        """Write a new entry to the journal, and apply it once it is durable."""
        self.journal.write(note)
        self.remember(note)

    def register(self, row: int, time_s: int) -> MeterRegisters:
        """Return the register values of a simulated home's meter at a given time."""
        before_wh = self.begin_wh.get(self.names[row], (0, 0))
        return register_at(self.trader, row, time_s, before_wh)

    def hand_over(self) -> None:
        """Begin the journal of the next run, to which all further changes apply from its start."""
        self.journal.begin(self._list_last_notes())
        self.limits.from_s, self.closed_s = 0, -1

    def _list_last_notes(self) -> list[Note]:
        end_s = self.profiles.slots[-1].end_s
        first_day = self.scenario.first_day + timedelta(days=self.scenario.days)
        readings = [self.register(row, end_s) for row in range(len(self.names))]
        registers_wh = {
            name: (value.import_wh, value.export_wh)
            for name, value in zip(self.names, readings, strict=True)
        }
        limits, devices = self.limits.latest(), self.devices.changes.latest()
        return [
            Began(first_day.isoformat(), registers_wh),
            *(LimitChange(0, name, _pair(value)) for name, value in limits.items()),
            *(MeterChange(0, name, outside=True) for name, outside in devices.items() if outside),
        ]


def _pair(limits: StandingLimits) -> tuple[int | None, int | None]:
    return limits.sell_above_micro_per_kwh, limits.buy_below_micro_per_kwh


async def open_run(
    folder: Path, scenario: Scenario, clock: MarketClock, patience_s: int
) -> LiveRun:
    """Resume the ledger in a folder, or create one.

    Raises:
        InputError: the scenario's data are invalid, or the ledger belongs to another market.
        StoreError: the folder could not be written, or another process is writing the ledger.
    """
    journal = Journal(folder / JOURNAL)
    notes = list(journal.read())
    if notes and isinstance(notes[0], Began):
        first_day = date.fromisoformat(notes[0].first_day)
        scenario, profiles = await asyncio.to_thread(_load_from_day, scenario, first_day)
    else:
        profiles = await asyncio.to_thread(load_profiles, scenario)
    genesis = genesis_of(scenario, SimulatedKeys(scenario.seed), is_live=True)
    store = _open_store(folder, genesis, scenario)
    if store.genesis.markets[0].community_rules != genesis.markets[0].community_rules:
        _log.warning("this ledger stays in scenario version 1; the next one gets version 2")
        scenario = replace(scenario, version=1)
    engine = await ReplayingEngine.start(store)
    run = LiveRun(scenario, profiles, engine, journal, clock, patience_s)
    for note in journal.read():  # Members may have made changes while the run was opened.
        run.remember(note)
    return run


def _open_store(folder: Path, genesis: Genesis, scenario: Scenario) -> LedgerStore:
    """Open the folder's ledger, or create it."""
    if (folder / LEDGER).exists():
        store = LedgerStore.open(folder / LEDGER)
        # A market that an earlier release started goes on under the rules that it began with.
        as_begun = msgspec.structs.replace(genesis, app_version=store.genesis.app_version)
        needs_marker = scenario.own_tariffs or has_negative_retail(scenario)
        if not (is_marked_simulated(store.genesis) or needs_marker):  # Rules 5 and 6 have none.
            parties = [item for item in genesis.parties if item.party != SIMULATION_PARTY]
            as_begun = msgspec.structs.replace(as_begun, parties=parties)
        if store.genesis.markets[0].community_rules is None:
            market = msgspec.structs.replace(genesis.markets[0], community_rules=None)
            as_begun = msgspec.structs.replace(as_begun, markets=[market])
        rules = store.genesis.markets[0].rules
        if isinstance(rules, BargainRules):
            prices = rules.end_micro_per_kwh, rules.price_max_micro_per_kwh
            if MICRO_PER_CURRENCY in prices:  # The default of both up to 0.7.0.
                market = msgspec.structs.replace(as_begun.markets[0], rules=rules)
                as_begun = msgspec.structs.replace(as_begun, markets=[market])
        is_same = genesis_hash(store.genesis) == genesis_hash(as_begun)
        if is_same and store.keys_with_prefix("slot/"):
            if _read_fuels(store) == build_fuels(scenario):
                return store
            is_same = False  # The ledger would reject carbon that is traced with other factors.
        store.close()
        if not is_same:
            text = "holds the ledger of another market; choose another folder, or delete this one"
            raise InputError([Problem(str(folder), text)])
        # Nothing was traded yet, and repeating a partial registration would double its deposits.
        shutil.rmtree(folder / LEDGER, ignore_errors=True)
    make_folder(folder)
    store = LedgerStore.create(folder / LEDGER, genesis)
    write_atomically(folder / LEDGER / WAITS, b"")
    return store


def _read_fuels(store: LedgerStore) -> dict[str, Fuel]:
    """Return the fuel of each member that has one on a ledger."""
    state = StoredState(store)
    owners = map(owner_of, store.keys_with_prefix(f"{FUEL_LEAF.name}/"))
    return {owner: list_fuels(state, owner)[-1] for owner in owners}


def _load_from_day(scenario: Scenario, first_day: date) -> tuple[Scenario, Profiles]:
    """Start a scenario on the given day, or on its own first day if the data do not reach it."""
    moved = replace(scenario, first_day=first_day)
    if check_series(moved):
        return scenario, load_profiles(scenario)
    try:
        profiles = load_profiles(moved)
        homes_of(moved, profiles)  # checks that the temperatures reach that day too
        if moved.carbon is not None:
            import_mg_per_kwh(moved.carbon, [profiles.slots[-1].end_s - 1])
    except InputError:
        return scenario, load_profiles(scenario)
    return moved, profiles


def give_up_replay(folder: Path) -> None:
    """Make the folder's ledger resume from its last state, without a replay.

    Raises:
        StoreError: the folder could not be changed.
    """
    try:
        (folder / LEDGER / WAITS).unlink()
    except OSError as error:
        raise StoreError(f"{folder}: cannot be changed: {error.strerror}") from error


def put_aside(folder: Path) -> None:
    """Make the next `LiveMarket.start` begin afresh, moving the old ledger to `before`.

    Raises:
        StoreError: the folder could not be changed.
    """
    put_ledger_aside(folder)
    try:
        (folder / JOURNAL).unlink(missing_ok=True)
    except OSError as error:
        raise StoreError(f"{folder}: cannot be changed: {error.strerror}") from error


def put_ledger_aside(folder: Path) -> None:
    """Move the ledger to `before`, keeping the journal with the members' limits and devices.

    Raises:
        StoreError: the folder could not be changed.
    """
    try:
        if (folder / LEDGER).exists():
            shutil.rmtree(folder / BEFORE, ignore_errors=True)
            (folder / LEDGER).rename(folder / BEFORE)
    except OSError as error:
        raise StoreError(f"{folder}: cannot be changed: {error.strerror}") from error
