"""Read the registers' states from a meter's store, which any release may have written."""

import json
import sqlite3

import msgspec

from gridpact.apps.meter.registers import RegisterState, Sample, retire
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.tracking import DOUBT_MS
from gridpact.core.units import MS_PER_S
from gridpact.operations.agents.history import Direction


def load_states(database: sqlite3.Connection, length_s: int) -> dict[Register, RegisterState]:
    """Return the state of every register; `length_s` is the length of a slot."""
    execute = database.execute
    rows = execute("SELECT * FROM registers LEFT JOIN counting USING (direction, name)")
    states, migrated = {}, []
    for direction, name, at_ms, shown, total, lost, encoded in rows.fetchall():
        register = Register(Direction(direction), name)
        state = msgspec.json.decode(encoded, type=RegisterState) if encoded else None
        # Earlier versions do not write `counting`. Their boundaries show a standstill's start.
        if state is None or state.last != (at_ms, shown):
            query = "SELECT min(at_s) FROM edges WHERE (direction, name, total_milliwh) = (?, ?, ?)"
            (still_s,) = execute(query, (direction, name, total)).fetchone()
            alive_ms = at_ms if still_s is None else (still_s - length_s) * MS_PER_S
            fall = _read_former_fall(database, register)
            until_ms = max(fall.at_ms + DOUBT_MS if fall.at_ms else 0, at_ms if lost else 0)
            state = RegisterState(
                Sample(at_ms, shown),
                total,
                alive_ms,
                doubt_since_ms=fall.at_ms,
                doubt_until_ms=until_ms,
                owed_milliwh=fall.milliwh,
            )
            migrated.append(register)
        states[register] = state
    alive_ms = max((state.alive_ms for state in states.values()), default=0)
    for register in migrated:
        state = states[register]
        states[register] = state._replace(alive_ms=min(alive_ms, state.last.at_ms))
    # Before version 0.7, a register was not retired when another one took its place.
    starts = execute("SELECT direction, min(at_s) FROM edges GROUP BY direction, name")
    for direction, start_s in starts.fetchall():
        for register, state in states.items():
            if register.direction == direction and state.seen_ms < start_s * MS_PER_S:
                states[register] = retire(state)
    return states


def _read_former_fall(database: sqlite3.Connection, register: Register) -> Sample:
    """Return the time of the last fall that version 0.6 or 0.7 saw, and the energy still owed."""
    row = None
    if database.execute("SELECT 1 FROM sqlite_master WHERE name = 'tracking'").fetchone():
        query = "SELECT state FROM tracking WHERE direction = ? AND name = ?"
        row = database.execute(query, register).fetchone()
    # The state is an array: 7 is the time of a reset, 15 its size, and 13 the other falls.
    fields = dict(enumerate(json.loads(row[0]))) if row else {}
    fall_ms, owed_milliwh = fields.get(13) or (0, 0)
    return Sample(max(fall_ms, fields.get(7, 0)), owed_milliwh + fields.get(15, 0))
