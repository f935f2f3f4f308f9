"""Every order of events: nothing is left out, what is broken is found, what is sound passes."""

from __future__ import annotations

import pytest

from gridpact.consensus.pbft.messages import Commit
from gridpact.consensus.pbft.protocol import PBFT, PbftProtocol
from gridpact.consensus.sdbft.hardened.protocol import HARDENED
from gridpact.consensus.state_machine import Overdue, Propose, Received
from gridpact.lab.simulator.orders import BROKEN_ORDERS, search
from gridpact.lab.simulator.orders.group import Group, Moment
from gridpact.lab.simulator.orders.host import Hosted, Members
from gridpact.lab.simulator.orders.search import Layer, Search
from gridpact.lab.simulator.orders.start_states import (
    DECIDED,
    FIRST,
    PREPARED,
    TWO_FACES,
    beginnings_of,
)


@pytest.mark.parametrize("name", BROKEN_ORDERS)
def test_broken_twin_is_caught_and_the_sound_one_passes(name: str) -> None:
    twin = BROKEN_ORDERS[name]
    found = twin.search()
    assert found.rule == twin.rule, found.words
    assert found.order
    sound = search(twin.protocol, twin.beginning, twin.depth)
    assert (sound.rule, sound.words) == ("", "")
    assert sound.slowest_ms > 0


class Seen(Search):
    """Notes which groups it meets, whatever is under way, and asks no more of them."""

    def __init__(self, group: Group, first: Moment) -> None:
        super().__init__(group, first)
        self.groups: set[tuple[object, object]] = set()

    def _check(self, layer: Layer) -> None:
        self.groups |= {(moment.replicas, moment.timers) for moment in layer}


@pytest.mark.parametrize(
    ("protocol", "name", "depth"),
    [(PBFT, FIRST, 4), (PBFT, PREPARED, 2), (HARDENED, TWO_FACES, 4), (HARDENED, DECIDED, 3)],
)
def test_orders_that_are_left_out_lead_nowhere_else(
    protocol: PbftProtocol, name: str, depth: int
) -> None:
    """The plain way, each event behind each other one, meets the same groups."""
    group, first = beginnings_of(protocol)[name].begin(protocol)
    layer, groups, events = {first}, set(), 0
    for length in range(depth + 1):
        if length:
            reached = [group.after(one, event) for one in layer for event in group.possible(one)]
            layer, events = set(reached), events + len(reached)
        waiting = layer
        while waiting := {
            group.later(one, group.pause(one)) for one in waiting if group.may_wait(one)
        }:
            layer |= waiting
        groups |= {(one.replicas, one.timers) for one in layer}
    search = Seen(group, first)
    found = search.run(depth)
    assert search.groups == groups
    assert found.events < events


def test_replicas_that_go_on_alike_have_one_memory() -> None:
    members = Members(PBFT, "abcd", "")

    def after(*heard: str) -> bytes:
        hosted = Hosted("a", members, ())
        hosted.start()
        hosted.step(Propose(1, b"block"))
        hosted.step(hosted.judged[0])
        digest = hosted.replica.state.accepted.digest
        for name in heard:
            vote = Commit(view=0, height=1, digest=digest, subject=digest)
            hosted.step(Received(name, members.frame(name, "a", vote)))
        return hosted.memory()

    assert after("b", "c") == after("c", "b")
    assert len({after(), after("b"), after("c"), after("b", "c")}) == 4


def test_a_replica_that_starts_again_knows_what_is_durable() -> None:
    group = Group(PBFT, "abcd", "", 20, in_time=False)
    moment = group.start()
    moment = group.give(moment, 0, Propose(1, b"block"))
    while moment.under_way:
        moment = group.after(moment, moment.under_way[0])
    decided = [group.steps.states[number].decided for number in moment.replicas]
    assert decided == [((1, b"block"),)] * 4
    dead = group.stop(moment, 3)
    assert group.give(dead, 3, Overdue()) == dead
    again = group.restart(dead, 3)
    assert group.steps.states[again.replicas[3]].decided == decided[3]
