"""The model checker misses no state, detects every mutant and passes the correct protocols."""

import pytest

from gridpact.consensus.pbft.messages import Commit
from gridpact.consensus.pbft.protocol import PBFT, PbftProtocol
from gridpact.consensus.sdbft.hardened.protocol import HARDENED
from gridpact.consensus.state_machine import Overdue, Propose, Received
from gridpact.lab.simulator.orders import BROKEN_ORDERS, search
from gridpact.lab.simulator.orders.group import Group, Moment
from gridpact.lab.simulator.orders.host import Members, ReplicaHost
from gridpact.lab.simulator.orders.search import Layer, Search
from gridpact.lab.simulator.orders.start_states import (
    DECIDED,
    FIRST,
    PREPARED,
    TWO_FACES,
    beginnings_of,
)


@pytest.mark.parametrize("name", BROKEN_ORDERS)
def test_mutant_is_detected_and_the_correct_protocol_passes(name: str) -> None:
    mutant = BROKEN_ORDERS[name]
    result = mutant.search()
    assert result.rule == mutant.rule, result.words
    assert result.order
    correct = search(mutant.protocol, mutant.beginning, mutant.depth)
    assert (correct.rule, correct.words) == ("", "")
    assert correct.slowest_ms > 0


class RecordingSearch(Search):
    """A search that records replica states and timers, and skips the liveness check."""

    def __init__(self, group: Group, first: Moment) -> None:
        super().__init__(group, first)
        self.groups: set[tuple[object, object]] = set()

    def _check(self, layer: Layer) -> None:
        self.groups |= {(moment.replicas, moment.timers) for moment in layer}


@pytest.mark.parametrize(
    ("protocol", "name", "depth"),
    [(PBFT, FIRST, 4), (PBFT, PREPARED, 2), (HARDENED, TWO_FACES, 4), (HARDENED, DECIDED, 3)],
)
def test_sleep_sets_lose_no_state(protocol: PbftProtocol, name: str, depth: int) -> None:
    """A search without sleep sets reaches the same states with more transitions."""
    group, first = beginnings_of(protocol)[name].begin(protocol)
    layer, groups, events = {first}, set(), 0
    for length in range(depth + 1):
        if length:
            reached = [
                group.after(moment, event) for moment in layer for event in group.possible(moment)
            ]
            layer, events = set(reached), events + len(reached)
        waiting = layer
        while waiting := {
            group.later(moment, group.pause(moment)) for moment in waiting if group.may_wait(moment)
        }:
            layer |= waiting
        groups |= {(moment.replicas, moment.timers) for moment in layer}
    search = RecordingSearch(group, first)
    result = search.run(depth)
    assert search.groups == groups
    assert result.events < events


def test_equivalent_replicas_have_the_same_fingerprint() -> None:
    members = Members(PBFT, "abcd", "")

    def after(*heard: str) -> bytes:
        host = ReplicaHost("a", members, ())
        host.start()
        host.step(Propose(1, b"block"))
        host.step(host.judged[0])
        digest = host.replica.state.accepted.digest
        for name in heard:
            vote = Commit(view=0, height=1, digest=digest, subject=digest)
            host.step(Received(name, members.frame(name, "a", vote)))
        return host.memory()

    assert after("b", "c") == after("c", "b")
    assert len({after(), after("b"), after("c"), after("b", "c")}) == 4


def test_a_restarted_replica_recovers_its_decisions() -> None:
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
