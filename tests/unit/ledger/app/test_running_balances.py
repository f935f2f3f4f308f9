"""Running sums find the same imbalances as a pass over the whole state."""

import pytest
from msgspec.structs import replace
from tests.support.balances import balance_violations
from tests.support.ledger_harness import MARKET, SLOT, UNIT, Bench

from gridpact.core.model import Phase
from gridpact.ledger.app.running_balances import RunningBalances


@pytest.mark.parametrize(
    ("key", "fields"),
    [
        ("account/ann", {"available_nano": 3}),
        ("account/ann", {"escrow_nano": 3}),
        ("account/ann", None),
        ("system/fund", {"escrow_nano": 3}),
        (f"orders/ann/{MARKET}/{SLOT}", {"orders": []}),
        (f"orders/ann/{MARKET}/{SLOT}", None),
        (f"slot/{MARKET}/{SLOT}", {"phase": Phase.FINAL}),
        ("claim/ann/2", None),
    ],
)
def test_a_wrong_write_is_found_at_the_next_barrier_or_else_at_the_end(key, fields):
    bench = Bench()
    bench.join("ann", deposit_nano=10 * UNIT)
    bench.open()
    bench.accept(bench.bid("ann", 200_000, 1_000), bench.withdraw("ann", 5))
    state = bench.application.state
    balances = RunningBalances(bench.application.rules, state)
    assert balances.check({}, all_accounts=True) == []
    draft = state.draft(0)
    draft.put_or_delete(key, fields and replace(state.entries[key].value, **fields))
    draft.commit()
    assert balances.compare_with_full_pass()
    assert balances.check(draft.writes, all_accounts=False) == []
    assert balances.check({}, all_accounts=True) == balance_violations(state) != []
    assert balances.compare_with_full_pass() == []
