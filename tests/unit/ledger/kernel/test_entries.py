"""Packed entries behave like a dictionary, and take little memory."""

import tracemalloc
from random import Random

import pytest

from gridpact.core.codec import Wire, encode
from gridpact.ledger.kernel import Entry, Namespace, Privacy, State, entries
from gridpact.ledger.kernel.namespaces import of_slot
from gridpact.ledger.kernel.statemap import StateMap


class Note(Wire, frozen=True):
    numbers: list[int]


NAMESPACES = [
    Namespace("note", Note, Privacy.SEALED, of_slot),
    Namespace("notes", Note, Privacy.PUBLIC, of_slot),
    Namespace("plain", Note, Privacy.PUBLIC),
]
# As keys, "a-b/" sorts before "a/"; as owners, "a" sorts before "a-b".
KEYS = [
    f"{namespace.name}/{owner}/m/{slot}"
    for namespace in NAMESPACES
    for owner in ("a", "a-b", "b")
    for slot in (1, 2, 10)
]


def assert_equal(state, model):
    assert {key: (entry.value, entry.salt) for key, entry in state.entries.items()} == model
    assert len(state.entries) == len(model)
    assert {key for key in KEYS if key in state.entries} == model.keys()
    for prefix in ("", "no", "note/", "note/a", "note/a/", "notes/b/m/1", "plain/"):
        assert state.entries.list_keys(prefix) == sorted(k for k in model if k.startswith(prefix))
    for group in {of_slot(key) for key in KEYS if key.startswith("note")}:
        assert sorted(state.group(group)) == sorted(key for key in model if of_slot(key) == group)


@pytest.mark.parametrize("budget", [0, 20, 100])
def test_random_writes_and_restarts_match_a_dictionary(monkeypatch, budget):
    monkeypatch.setattr(entries, "DECODED_BYTES_MAX", budget)
    rng = Random(budget)
    state = State(NAMESPACES)
    model = {}
    for phase in range(400):
        draft = state.draft(phase)
        for key in rng.choices(KEYS, k=rng.randrange(6)):
            if rng.random() < 0.4:
                draft.delete(key)
                model.pop(key, None)
            else:
                salt = rng.randbytes(32) if key.startswith("note/") else b""
                model[key] = (Note([phase] * rng.randrange(4)), salt)
                draft.put(key, *model[key])
        draft.commit()
        state.entries.pack_idle(draft.writes)
        if rng.random() < 0.05:
            stored = rng.sample(list(state.entries.items()), len(model))
            state = State(NAMESPACES)
            for key, entry in stored:
                state.entries.load(key, entry)
        assert_equal(state, model)


def test_idle_slots_take_less_than_twice_their_encoded_size(monkeypatch):
    monkeypatch.setattr(entries, "DECODED_BYTES_MAX", 2_000)
    state = State(NAMESPACES)
    tracemalloc.start()
    try:
        for slot in range(100):
            draft = state.draft(slot)
            for owner in range(100):
                draft.put(f"note/{owner}/m/{slot}", Note([10**6 + owner] * 8), bytes(32))
            draft.commit()
            state.entries.pack_idle(draft.writes)
        size = sum(len(entry.salt + entry.encoded) for entry in state.entries.values())
        traces = tracemalloc.take_snapshot().traces
    finally:
        tracemalloc.stop()
    # Python may happen to enlarge its table of interned strings, which is one large block.
    assert sum(trace.size for trace in traces if trace.size < 2**18) < 2 * size


@pytest.mark.parametrize("count", [0, 1, 2, 7, 500])
def test_a_streamed_state_map_equals_one_built_from_changes(count):
    notes = [Entry(Note([n]), b"", 0, encode(Note([n]))) for n in range(count)]
    contents = {note.encoded: note.content() for note in notes}
    streamed = StateMap.from_contents(iter(contents.items()))
    assert streamed.root == StateMap.empty().with_changes(contents).root
    assert len(streamed) == count
