"""Replicas that lie, as wrappers around what an honest one does, and twins with one key.

Raft tolerates crashes only, so what liars do to it is shown and not counted against it. The
wrappers know no protocol; what a lie says is written by a function that comes with it.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from dataclasses import replace
from typing import Any, TypeVar

import msgspec

from gridpact.consensus.frames import Frame, Framing
from gridpact.consensus.raft import RaftMessage
from gridpact.consensus.raft.messages import Append
from gridpact.consensus.state_machine import Effect, Event, Replica, Send
from gridpact.lab.simulator.faults import Action
from gridpact.lab.simulator.schedule import BEARS_LIARS, Plan

Message = TypeVar("Message")
Lie = Callable[[Send], Iterable[Send]]
"""Returns the messages that are sent in place of one."""


class Liar:
    """An honest replica whose messages pass through a lie.

    Everything else of it can be asked of it as of the honest one.
    """

    def __init__(self, honest: Replica, lie: Lie) -> None:
        self._honest, self._lie = honest, lie

    def __getattr__(self, name: str) -> Any:
        return getattr(self._honest, name)

    def start(self, now_ms: int) -> list[Effect]:
        """See `Replica.start`."""
        return self._bent(self._honest.start(now_ms))

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """See `Replica.step`."""
        return self._bent(self._honest.step(event, now_ms))

    def _bent(self, effects: list[Effect]) -> list[Effect]:
        bent: list[Effect] = []
        for effect in effects:
            if isinstance(effect, Send):
                bent.extend(self._lie(effect))
            else:
                bent.append(effect)
        return bent


def only_to(peers: Collection[str]) -> Lie:
    """Send messages to some peers only."""
    return lambda send: (send,) if send.peer in peers else ()


def equivocate(
    framing: Framing[Message],
    grammar: object,
    peers: Collection[str],
    change: Callable[[Message], Message | None],
) -> Lie:
    """Tell some peers something else, signed with the own key.

    Args:
        grammar: all messages of the protocol, as a tagged union.
        peers: who is told the other thing.
        change: the other thing, the same, or nothing.
    """
    read = msgspec.msgpack.Decoder(grammar).decode

    def lie(send: Send) -> Iterable[Send]:
        if send.peer not in peers:
            return (send,)
        told = change(read(msgspec.msgpack.decode(send.data, type=Frame).body))
        return () if told is None else (Send(send.peer, framing.seal(told, send.peer)),)

    return lie


def other_payloads(message: RaftMessage) -> RaftMessage:
    """Replace the payloads of a leader's entries."""
    if not isinstance(message, Append) or not message.entries:
        return message
    entries = [
        entry
        if entry.configuration or not entry.payload
        else msgspec.structs.replace(entry, payload=b"lie " + entry.payload[:60])
        for entry in message.entries
    ]
    return msgspec.structs.replace(message, entries=entries)


def with_twins(plan: Plan, count: int = 1) -> Plan:
    """Return the plan with more hosts, which have the names of the first voters.

    Links of a copy are like those of the original.
    """
    hosts = range(len(plan.names))
    places = [*hosts, *hosts[:count]]
    tables = [[plan.network.tables[sender][place] for place in places] for sender in places]
    # Who asks a liar may hear anything, whatever the protocol: there is nothing to check.
    reads = plan.reads if plan.protocol not in BEARS_LIARS else 0.0
    return replace(
        plan,
        network=replace(plan.network, tables=tables),
        ppm=(*plan.ppm, *(0,) * count),
        reads=reads,
        twins=count,
    )


def two_faced(plan: Plan, liars: int, members: int) -> Plan:
    """Return a plan in which liars have two faces, each for one half of the others.

    Args:
        plan: whose links and clocks the hosts get, in turn.
    """
    like = [place % len(plan.names) for place in range(members)]
    tables = [[plan.network.tables[sender][place] for place in like] for sender in like]
    group = replace(
        plan,
        weights={f"n{place}": 1 for place in range(members)},
        spare=0,
        network=replace(plan.network, tables=tables),
        ppm=tuple(plan.ppm[place] for place in like),
    )
    middle = (liars + members + 1) // 2
    one, other = range(liars), range(members, members + liars)
    apart = [(face, place) for face in one for place in (*range(middle, members), *other)]
    apart += [(face, place) for face in other for place in range(liars, middle)]
    silences = [
        Action(0, plan.active_us, "one-way", pair)
        for here, there in apart
        for pair in ((here, there), (there, here))
    ]
    return replace(with_twins(group, liars), actions=(*plan.actions, *silences))
