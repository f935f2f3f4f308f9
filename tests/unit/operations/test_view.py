"""A live view caches a result only while the entries behind it are unchanged."""

import pytest

from gridpact.core.model import Clock
from gridpact.ledger.kernel import Entry, Namespace, Privacy, State
from gridpact.operations.view import StateView


def write(state, key, phase):
    draft = state.draft(0)
    draft.put_or_delete(key, None if phase is None else Clock(phase, []))
    draft.commit()


def read_phase(state, key):
    clock = state.get(key, Clock)
    return [clock and clock.phase]


@pytest.fixture
def state():
    return State([Namespace("clock", Clock, Privacy.PUBLIC)])


def test_a_result_outlasts_writes_to_other_keys(state):
    view = StateView(None, state)
    first = view.recall("phase", read_phase, "clock/a")
    write(state, "clock/b", 1)
    assert view.recall("phase", read_phase, "clock/a") is first
    assert view.recall("phase", read_phase, "clock/b") == [1]


def test_each_view_sees_a_key_appear_change_and_vanish(state):
    views = [StateView(None, state), StateView(None, state)]
    for phase in (None, 1, 2, None):
        write(state, "clock/a", phase)
        assert [view.recall("phase", read_phase, "clock/a") for view in views] == [[phase]] * 2


def test_restoring_the_state_discards_the_results(state):
    view = StateView(None, state)
    assert view.recall("phase", read_phase, "clock/a") == [None]
    state.put("clock/a", Entry(Clock(1, []), b"", 0, b""))
    assert view.recall("phase", read_phase, "clock/a") == [1]
    state.entries.clear()
    assert view.recall("phase", read_phase, "clock/a") == [None]
