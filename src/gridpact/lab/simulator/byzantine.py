"""Byzantine replicas: wrappers that alter an honest replica's messages, and twins sharing a key.

Raft tolerates only crashes, so the effects of Byzantine replicas on it are reported as outside its
fault model. The wrappers are protocol-agnostic; a caller-supplied function changes the messages.
"""

from collections.abc import Callable, Collection, Iterable
from dataclasses import replace
from typing import Any

import msgspec

from gridpact.consensus.frames import Frame, Framing
from gridpact.consensus.raft import RaftMessage
from gridpact.consensus.raft.messages import Append
from gridpact.consensus.state_machine import Effect, Event, Replica, Send
from gridpact.lab.simulator.faults import Action
from gridpact.lab.simulator.schedule import KEYS_NAME, SEATS_NAME, TOLERATES_BYZANTINE, Plan

MessageFilter = Callable[[Send], Iterable[Send]]
"""Maps one outgoing message to the messages that are sent instead."""


class ByzantineReplica:
    """A Byzantine replica: an honest one whose outgoing messages pass through a `MessageFilter`.

    All other attributes are delegated to the honest replica.
    """

    def __init__(self, honest: Replica, alter: MessageFilter) -> None:
        self._honest, self._filter = honest, alter

    def __getattr__(self, name: str) -> Any:
        return getattr(self._honest, name)

    def start(self, now_ms: int) -> list[Effect]:
        """Start the honest replica and alter its messages."""
        return self._alter(self._honest.start(now_ms))

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Pass an event to the honest replica and alter its messages."""
        return self._alter(self._honest.step(event, now_ms))

    def _alter(self, effects: list[Effect]) -> list[Effect]:
        altered: list[Effect] = []
        for effect in effects:
            if isinstance(effect, Send):
                altered.extend(self._filter(effect))
            else:
                altered.append(effect)
        return altered


def only_to(peers: Collection[str]) -> MessageFilter:
    """Send messages to some peers only."""
    return lambda send: (send,) if send.peer in peers else ()


def equivocate[Message](
    framing: Framing[Message],
    grammar: object,
    peers: Collection[str],
    change: Callable[[Message], Message | None],
) -> MessageFilter:
    """Send different, validly signed messages to some peers.

    Args:
        grammar: tagged union of all messages of the protocol.
        peers: the peers that receive changed messages.
        change: returns the message to send instead, or None to drop it.
    """
    read = msgspec.msgpack.Decoder(grammar).decode

    def alter(send: Send) -> Iterable[Send]:
        if send.peer not in peers:
            return (send,)
        changed = change(read(msgspec.msgpack.decode(send.data, type=Frame).body))
        return () if changed is None else (Send(send.peer, framing.seal(changed, send.peer)),)

    return alter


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
    """Return the plan with a twin for each of the first `count` voters.

    A twin is a second host with the name, key and link delays of the original.
    """
    hosts = range(len(plan.names))
    indices = [*hosts, *hosts[:count]]
    tables = [[plan.network.tables[sender][index] for index in indices] for sender in indices]
    # A Byzantine replica may answer reads arbitrarily in any protocol, so disable them.
    reads = (
        plan.reads if plan.protocol not in (*TOLERATES_BYZANTINE, SEATS_NAME, KEYS_NAME) else 0.0
    )
    return replace(
        plan,
        network=replace(plan.network, tables=tables),
        ppm=(*plan.ppm, *(0,) * count),
        reads=reads,
        twins=count,
    )


def two_faced(plan: Plan, equivocators: int, members: int) -> Plan:
    """Return a plan in which each Byzantine member runs twice, once for each half of the others.

    Args:
        plan: supplies link delays and clock rates, which are reused cyclically.
    """
    like = [index % len(plan.names) for index in range(members)]
    tables = [[plan.network.tables[sender][index] for index in like] for sender in like]
    group = replace(
        plan,
        weights={f"n{index}": 1 for index in range(members)},
        spare=0,
        network=replace(plan.network, tables=tables),
        ppm=tuple(plan.ppm[index] for index in like),
    )
    middle = (equivocators + members + 1) // 2
    originals, twins = range(equivocators), range(members, members + equivocators)
    apart = [(twin, index) for twin in originals for index in (*range(middle, members), *twins)]
    apart += [(twin, index) for twin in twins for index in range(equivocators, middle)]
    silences = [
        Action(0, plan.active_us, "one-way", pair)
        for here, there in apart
        for pair in ((here, there), (there, here))
    ]
    return replace(with_twins(group, equivocators), actions=(*plan.actions, *silences))
