"""An agent reads each change of its member's readings from the ledger once."""

from __future__ import annotations

from datetime import UTC, datetime
from types import SimpleNamespace

from gridpact.core.codec import encode
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.days.trading import TradedDay, TradedSlot, traded_key
from gridpact.ledger.days.types import DayEnergy, PointEnergy, energy_key
from gridpact.ledger.kernel import Entry, State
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
