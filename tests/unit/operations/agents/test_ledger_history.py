"""An agent reads each change of its member's readings from the ledger once."""

from datetime import UTC, datetime
from types import SimpleNamespace

from gridpact.core.codec import encode
from gridpact.core.model import Quality, Reading, SlotReadings
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.days.trading import TradedDay, TradedSlot, traded_key
from gridpact.ledger.days.types import DayEnergy, PointEnergy, energy_key
from gridpact.ledger.kernel import Entry, State
from gridpact.ledger.rules.keys import position_key
from gridpact.operations.agents.ledger_history import LedgerHistory
from gridpact.operations.duty import Context
from gridpact.operations.view import StateView

DAY = "2026-06-01"
DAY_S = int(datetime(2026, 6, 1, tzinfo=UTC).timestamp())


def test_further_slots_and_corrections_of_a_settled_day_are_read_once():
    state = State(LEAVES.values())
    market = SimpleNamespace(market="local", slot_length_s=3600)
    context = Context(StateView(None, state), market, "ada", DAY_S + 3 * 86_400)
    history = LedgerHistory()

    def read_wh():
        return [slot.import_wh for slot in history.read_changes(context, UTC)]

    slots = [TradedSlot(DAY_S + hour * 3600, 5, *[0] * 9) for hour in range(24)]
    for build_key, value, expected_wh in (
        (traded_key, TradedDay(1, slots[:2]), [5] * 2),
        (traded_key, TradedDay(1, slots), [5] * 24),
        (energy_key, DayEnergy(1, [PointEnergy("p", [6] * 24, [], [], [], [])]), [6] * 24),
        (energy_key, DayEnergy(2, [PointEnergy("p", [7] * 24, [], [], [], [])]), [7] * 24),
    ):
        state.apply({build_key("ada", "local", DAY): Entry(value, b"", 0, encode(value))}, {})
        assert [read_wh(), read_wh(), read_wh()] == [expected_wh, [], []]


def test_an_estimate_is_not_learned_but_the_late_reading_is():
    state = State(LEAVES.values())
    market = SimpleNamespace(market="local", slot_length_s=3600)
    context = Context(StateView(None, state), market, "ada", DAY_S + 86_400)
    history = LedgerHistory()
    measured = [TradedSlot(DAY_S + hour * 3600, 5, *[0] * 9) for hour in range(1, 24)]
    estimated = TradedSlot(DAY_S, 0, 0, 0, 0, 1, *[0] * 5)
    readings_key = position_key("readings", "ada", "local", DAY_S)

    def build_readings(quality, import_wh):
        return SlotReadings([Reading("meter", "meter", 1, quality, import_wh, 0)], [])

    for key, value, expected_wh in (
        (traded_key("ada", "local", DAY), TradedDay(1, [estimated, *measured]), [5] * 23),
        (readings_key, build_readings(Quality.ESTIMATED, 8), []),
        (readings_key, build_readings(Quality.MEASURED, 9), [9] + [5] * 23),
    ):
        state.apply({key: Entry(value, b"", 0, encode(value))}, {})
        assert [slot.import_wh for slot in history.read_changes(context, UTC)] == expected_wh
