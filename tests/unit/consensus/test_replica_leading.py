"""Raft replication: appends, commits, reads, snapshots, flow control and slow disks."""

from collections.abc import Iterable
from random import Random

import pytest
from tests.support.raft_harness import Group, Host, framing, message_in

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.quorum import majority
from gridpact.consensus.raft import (
    Profile,
    RaftMessage,
    RaftReplica,
    Role,
    Timing,
    flexible_raft,
    raft,
    recover,
    weighted_raft,
)
from gridpact.consensus.raft.leader import READS_MAX, UNDECIDED_MAX
from gridpact.consensus.raft.messages import (
    PAYLOAD_MAX,
    Append,
    AppendReply,
    Entry,
    InstallSnapshot,
    VoteReply,
)
from gridpact.consensus.raft.progress import INFLIGHT_MAX, Progress
from gridpact.consensus.raft.records import Entries, Vote, record_bytes
from gridpact.consensus.state_machine import (
    Compact,
    Decide,
    Effect,
    Persist,
    Persisted,
    Propose,
    ReadReady,
    ReadRequest,
    Received,
    Refused,
    Restore,
    Send,
    Suspect,
    TimerFired,
)

THREE = {"a": 1, "b": 1, "c": 1}
START = configuration_of(0, THREE)
HARD = raft(Profile.HARDENED, Timing(1))
PLAIN = raft(Profile.PAPER, Timing(1))


def plain(*terms: int) -> list[Entry]:
    return [Entry(term, configuration=False, payload=b"t%d" % term) for term in terms]


def follower(term: int, *terms: int) -> RaftReplica:
    records = [record_bytes(Vote(term, ""))]
    if terms:
        records.append(record_bytes(Entries(1, plain(*terms))))
    replica = RaftReplica("a", recover(START, records), PLAIN, Random(0), framing("a"))
    replica.start(0)
    return replica


def leader(*terms: int) -> RaftReplica:
    """Return `a` as leader of the term after its last entry, with its no-op durable."""
    replica = follower(terms[-1] if terms else 0, *terms)
    complete_writes(replica, replica.step(TimerFired("election"), 100_000))
    effects = deliver(replica, "b", VoteReply(replica.term, granted=True, trial=False))
    assert replica.role is Role.LEADER
    replica.step(Persisted(tokens(effects)[-1]), 0)
    return replica


def deliver(replica: RaftReplica, peer: str, message: RaftMessage, now_ms: int = 0) -> list[Effect]:
    return replica.step(Received(peer, framing(peer).seal(message, "a")), now_ms)


def complete_writes(replica: RaftReplica, effects: list[Effect]) -> list[Effect]:
    """Complete all writes among the effects, and return the resulting effects."""
    return [effect for token in tokens(effects) for effect in replica.step(Persisted(token), 0)]


def sent_messages(effects: list[Effect]) -> list[tuple[str, RaftMessage]]:
    return [
        (effect.peer, message_in(effect.data)) for effect in effects if isinstance(effect, Send)
    ]


def only_message(effects: list[Effect]) -> RaftMessage:
    ((_, message),) = sent_messages(effects)
    return message


def tokens(effects: list[Effect]) -> list[int]:
    return [effect.token for effect in effects if isinstance(effect, Persist)]


def acknowledgement(index: int, term: int, question: int = 0) -> AppendReply:
    return AppendReply(term, accepted=True, index=index, question=question)


def heights(effects: list[Effect]) -> list[int]:
    return [effect.height for effect in effects if isinstance(effect, Decide)]


def waited_for(effects: list[Effect]) -> list[tuple[str, ...]]:
    return [effect.acknowledged for effect in effects if isinstance(effect, Decide)]


# Followers


def test_entries_are_persisted_before_they_are_acknowledged_or_applied() -> None:
    replica = follower(1)
    effects = deliver(replica, "b", Append(1, 0, 0, plain(1, 1), 2, 4))
    assert [type(effect) for effect in effects] == [Persist, Send, Decide, Decide]
    assert only_message(effects) == acknowledgement(2, 1, 4)


def test_matching_entries_are_neither_rewritten_nor_truncated() -> None:
    """A delayed message with fewer entries leaves the later ones in place."""
    replica = follower(1, 1, 1, 1)
    effects = deliver(replica, "b", Append(1, 0, 0, plain(1), 0, 0))
    assert [type(effect) for effect in effects] == [Send]
    assert only_message(effects) == acknowledgement(1, 1)
    assert replica.log.last_index == 3


def test_a_conflict_truncates_from_its_index() -> None:
    replica = follower(3, 1, 1, 2, 2)
    effects = deliver(replica, "b", Append(3, 1, 1, plain(1, 3), 0, 0))
    assert [entry.term for entry in replica.log.entries] == [1, 1, 3]
    assert only_message(effects) == acknowledgement(3, 3)
    (persist,) = [effect for effect in effects if isinstance(effect, Persist)]
    assert persist.records == (record_bytes(Entries(3, plain(3))),)


@pytest.mark.parametrize(
    ("previous", "previous_term", "hint"), [(6, 4, 5), (4, 4, 3), (2, 3, 1), (4, 1, 3)]
)
def test_a_failed_consistency_check_returns_a_conflict_hint(
    previous: int, previous_term: int, hint: int
) -> None:
    replica = follower(4, 1, 1, 2, 2)
    effects = deliver(replica, "b", Append(4, previous, previous_term, plain(4), 0, 0))
    assert only_message(effects) == AppendReply(4, accepted=False, index=hint, question=0)
    assert replica.log.last_index == 4


def test_a_follower_commits_only_up_to_the_matched_index() -> None:
    """Beyond that index, the follower's entries may still be another leader's."""
    replica = follower(3, 1, 1, 2, 2)
    assert heights(deliver(replica, "b", Append(3, 1, 1, plain(1), 9, 0))) == [1, 2]
    assert replica.commit == 2
    assert heights(deliver(replica, "b", Append(3, 2, 1, [], 1, 0))) == []


def test_entries_covered_by_the_snapshot_are_skipped() -> None:
    replica = follower(2, 1, 1, 1, 2)
    deliver(replica, "b", Append(2, 4, 2, [], 3, 0))
    replica.step(Compact(3, b""), 0)
    assert only_message(deliver(replica, "b", Append(2, 0, 0, plain(1), 3, 0))) == acknowledgement(
        3, 2
    )
    assert only_message(
        deliver(replica, "b", Append(2, 1, 1, plain(1, 1), 3, 0))
    ) == acknowledgement(3, 2)
    assert only_message(
        deliver(replica, "b", Append(2, 1, 1, plain(1, 1, 2, 2), 3, 0))
    ) == acknowledgement(5, 2)
    assert [entry.term for entry in replica.log.entries] == [2, 2]


# Commitment


def test_an_entry_of_an_earlier_term_does_not_commit_by_counting() -> None:
    """Figure 8 of the Raft paper: an entry stored on a majority can still be overwritten."""
    replica = leader(1, 2)
    assert heights(deliver(replica, "b", acknowledgement(2, 3))) == []
    assert heights(deliver(replica, "c", acknowledgement(2, 3))) == []
    assert replica.commit == 0
    assert heights(deliver(replica, "c", acknowledgement(3, 3))) == [1, 2]
    assert replica.commit == 3


def test_the_leader_counts_itself_only_once_durable() -> None:
    replica = leader()
    deliver(replica, "b", acknowledgement(1, 1))
    (token,) = tokens(replica.step(Propose(1, b"x"), 0))
    assert heights(deliver(replica, "b", acknowledgement(2, 1))) == []
    assert heights(replica.step(Persisted(token), 0)) == [2]


def test_followers_alone_can_form_a_commit_quorum() -> None:
    replica = leader()
    replica.step(Propose(1, b"x"), 0)
    assert heights(deliver(replica, "b", acknowledgement(2, 1))) == []
    assert heights(deliver(replica, "c", acknowledgement(2, 1))) == [2]


def test_a_commit_names_the_followers_in_its_quorum() -> None:
    replica = leader()
    deliver(replica, "b", acknowledgement(1, 1))
    (token,) = tokens(replica.step(Propose(1, b"x"), 0))
    assert waited_for(deliver(replica, "b", acknowledgement(2, 1))) == []
    assert waited_for(replica.step(Persisted(token), 0)) == [("b",)]
    assert waited_for(deliver(replica, "c", acknowledgement(2, 1))) == [], "it was not waited for"
    replica.step(Propose(2, b"y"), 0)
    deliver(replica, "c", acknowledgement(3, 1))
    assert waited_for(deliver(replica, "b", acknowledgement(3, 1))) == [("b", "c")], (
        "the own disk was slower"
    )


def test_a_followers_commit_names_no_quorum() -> None:
    effects = deliver(follower(1), "b", Append(1, 0, 0, plain(1, 1), 2, 4))
    assert waited_for(effects) == [(), ()]


WEIGHTS = {"a": 5, "b": 4, "c": 4, "d": 3, "e": 3, "f": 2}


def is_minimal_quorum(leads: str, names: Iterable[str]) -> bool:
    """Return whether these followers and the leader form a quorum with no excess member."""
    weights, total = [WEIGHTS[name] for name in names], sum(WEIGHTS.values())
    decide = majority(sum(weights) + WEIGHTS[leads], total)
    return leads not in names and decide and not majority(sum(weights) - max(weights), total)


@pytest.mark.parametrize("seed", range(5))
def test_reported_followers_are_exactly_a_commit_quorum(seed: int) -> None:
    """The ledger's rule for these reports holds under delays, slow disks and elections."""
    rng = Random(seed)
    rules = weighted_raft(Profile.HARDENED, Timing(10))
    group = Group(rules, WEIGHTS, seed=seed, delay_ms=lambda _from, _to: rng.randint(1, 10))
    named: list[tuple[str, tuple[str, ...]]] = []

    def watch(name: str, effect: Effect) -> None:
        if isinstance(effect, Decide) and effect.acknowledged:
            named.append((name, effect.acknowledged))

    group.watch = watch
    for number in range(60):
        group.run(group.now_ms + 2000, stop=lambda: bool(group.leaders()))
        leads = group.leaders()[-1]
        slow = rng.random() < 0.3
        group.hosts[leads].held = slow
        group.step(leads, Propose(number, b"%d" % number))
        group.run(group.now_ms + rng.randint(1, 60))
        group.hosts[leads].held = False
        group.save(leads)
        if number % 20 == 19:
            group.crash(leads)
            group.run(group.now_ms + 2000)
            group.restart(leads)
    assert len(named) > 30
    assert len({leads for leads, _ in named}) > 1
    assert all(is_minimal_quorum(*report) for report in named)
    everybody = [(leads, WEIGHTS.keys() - {leads}) for leads, _ in named]
    assert not any(is_minimal_quorum(*report) for report in everybody), (
        "the check sees who came too late"
    )


def test_entries_are_sent_before_the_leader_persists_them() -> None:
    replica = leader()
    deliver(replica, "b", acknowledgement(1, 1))
    deliver(replica, "c", acknowledgement(1, 1))
    kinds = [type(effect) for effect in replica.step(Propose(1, b"x"), 0)]
    assert kinds == [Send, Send, Persist]


def test_two_messages_for_each_follower_and_entry() -> None:
    """2 (n - 1), without batching."""
    for members in (3, 5, 7):
        group = Group(HARD, {f"n{number}": 1 for number in range(members)})
        group.elect("n0")
        sent: list[str] = []
        group.watch = lambda name, effect, sent=sent: (
            sent.append(name) if isinstance(effect, Send) else None
        )
        for number in range(10):
            group.step("n0", Propose(number, b"x"))
            group.deliver_all()
        assert len(sent) == 10 * 2 * (members - 1)


def test_flexible_raft_commits_with_a_smaller_quorum() -> None:
    rules = flexible_raft(Profile.HARDENED, Timing(1), 2)
    group = Group(rules, {f"n{number}": 1 for number in range(5)})
    group.elect("n0")
    group.step("n0", Propose(1, b"x"))
    for wire in [candidate for candidate in group.wires if candidate.receiver == "n1"]:
        group.deliver(wire)
    group.deliver_all(lambda wire: wire.sender == "n1")
    assert group.hosts["n0"].decided == [(2, b"x")]


def test_an_acknowledgement_beyond_the_log_is_ignored() -> None:
    replica = leader()
    assert sent_messages(deliver(replica, "b", acknowledgement(9, 1))) == []
    assert replica.commit == 0
    assert replica.leading.progress["b"].matched == 0


@pytest.mark.parametrize("payload", [b"", bytes(PAYLOAD_MAX + 1)])
def test_empty_and_oversized_payloads_are_rejected(payload: bytes) -> None:
    replica = leader()
    assert replica.step(Propose(7, payload), 0) == [Refused(7, "")]
    assert replica.log.last_index == 1


def test_proposals_beyond_the_uncommitted_limit_are_rejected() -> None:
    replica = leader()
    for number in range(UNDECIDED_MAX - 1):
        replica.step(Propose(number, b"x"), 0)
    assert replica.step(Propose(7, b"x"), 0) == [Refused(7, "")]
    assert replica.log.last_index == UNDECIDED_MAX


# Reads


def test_a_read_needs_a_commit_in_the_term_and_a_fresh_heartbeat_quorum() -> None:
    replica = leader()
    assert replica.step(ReadRequest(1), 0) == [Refused(1, "")]
    deliver(replica, "b", acknowledgement(1, 1))
    effects = replica.step(ReadRequest(2), 0)
    assert [
        message.question for _, message in sent_messages(effects) if isinstance(message, Append)
    ] == [
        1,
        1,
    ]
    assert not [
        effect
        for effect in deliver(replica, "b", acknowledgement(1, 1, 0))
        if isinstance(effect, ReadReady)
    ]
    replica.step(ReadRequest(3), 0)
    assert deliver(replica, "c", acknowledgement(1, 1, 1)) == [ReadReady(2, 1)]
    refusal = deliver(replica, "b", AppendReply(1, accepted=False, index=9, question=2))
    assert refusal == [ReadReady(3, 1)]


def test_a_reply_to_a_future_heartbeat_round_confirms_no_read() -> None:
    replica = leader()
    deliver(replica, "b", acknowledgement(1, 1, 99))
    effects = replica.step(ReadRequest(1), 0)
    assert not [effect for effect in effects if isinstance(effect, ReadReady)]


def test_reads_are_rejected_on_step_down_and_beyond_the_limit() -> None:
    replica = leader()
    deliver(replica, "b", acknowledgement(1, 1))
    for token in range(READS_MAX):
        replica.step(ReadRequest(token), 0)
    assert replica.step(ReadRequest(READS_MAX), 0) == [Refused(READS_MAX, "")]
    effects = deliver(replica, "c", Append(2, 0, 0, [], 0, 0))
    assert len([effect for effect in effects if isinstance(effect, Refused)]) == READS_MAX
    assert replica.step(ReadRequest(1), 0) == [Refused(1, "c")]


# Snapshots


def snapshot(index: int, index_term: int, term: int = 3) -> InstallSnapshot:
    return InstallSnapshot(term, index, index_term, START, b"state", 5)


def test_a_snapshot_is_persisted_before_it_is_restored_and_acknowledged() -> None:
    replica = follower(3, 1, 1)
    effects = deliver(replica, "b", snapshot(9, 2))
    assert [type(effect) for effect in effects] == [Persist, Restore, Send]
    assert only_message(effects) == acknowledgement(9, 3, 5)
    assert (replica.commit, replica.log.last_index, replica.log.last_term) == (9, 9, 2)


def test_a_snapshot_keeps_a_matching_suffix() -> None:
    replica = follower(3, 1, 2, 3)
    deliver(replica, "b", snapshot(2, 2))
    assert (replica.log.last_index, replica.log.entries) == (3, plain(3))
    other = follower(3, 1, 1, 3)
    deliver(other, "b", snapshot(2, 2))
    assert (other.log.last_index, other.log.entries) == (2, [])


def test_an_old_snapshot_changes_nothing() -> None:
    replica = follower(3, 1, 2, 3)
    deliver(replica, "b", Append(3, 3, 3, [], 3, 0))
    assert deliver(replica, "b", snapshot(2, 2)) == deliver(replica, "b", snapshot(2, 2))
    assert only_message(deliver(replica, "b", snapshot(2, 2))) == acknowledgement(3, 3, 5)
    assert only_message(deliver(replica, "b", snapshot(2, 2, term=2))) == AppendReply(
        3, False, 0, 5
    )


@pytest.mark.parametrize(
    "message", [snapshot(9, 4), snapshot(9, 0), snapshot(0, 1), snapshot(1, 2)]
)
def test_impossible_snapshots_are_reported(message: InstallSnapshot) -> None:
    replica = follower(3, 1, 2, 3)
    deliver(replica, "b", Append(3, 3, 3, [], 3, 0))
    (effect,) = deliver(replica, "b", message)
    assert isinstance(effect, Suspect)


def test_only_committed_entries_are_compacted_and_only_once() -> None:
    replica = follower(1, 1, 1, 1)
    deliver(replica, "b", Append(1, 3, 1, [], 2, 0))
    assert replica.step(Compact(3, b""), 0) == []
    assert replica.step(Compact(0, b""), 0) == []
    assert len(replica.step(Compact(2, b""), 0)) == 1
    assert replica.step(Compact(2, b""), 0) == []
    assert (replica.log.snapshot.index, replica.log.snapshot.term, replica.log.last_index) == (
        2,
        1,
        3,
    )


def test_a_restart_restores_the_snapshot_first() -> None:
    replica = follower(3, 1)
    records = [
        r
        for e in deliver(replica, "b", snapshot(9, 2))
        if isinstance(e, Persist)
        for r in e.records
    ]
    again = RaftReplica("a", recover(START, records), PLAIN, Random(0), framing("a"))
    assert again.start(0)[0] == Restore(9, b"state")
    assert again.commit == 9


def caught_up(group: Group, name: str) -> bool:
    return group[name].log.last_index == group["a"].log.last_index


def test_a_follower_behind_the_snapshot_receives_it_despite_a_full_window() -> None:
    """The leader pipelined ahead, lost a full window of messages, and compacted their entries."""
    group = Group(HARD, THREE)
    group.elect("a")
    group.part("a b", "c")
    for number in range(INFLIGHT_MAX + 10):
        group.step("a", Propose(number, b"x"))
        group.deliver_all()
    group.step("a", Compact(group["a"].commit, b"state"))
    group.cut.clear()
    group.fire("a", "heartbeat")
    group.deliver_all()
    assert caught_up(group, "c")
    assert not [effect for host in group.hosts.values() for effect in host.suspects]


def test_a_lost_snapshot_is_sent_again() -> None:
    group = Group(HARD, THREE)
    group.elect("a")
    group.part("a b", "c")
    group.step("a", Propose(1, b"x"))
    group.deliver_all()
    group.step("a", Compact(group["a"].commit, b"state"))
    group.cut.clear()
    for _ in range(3):
        group.fire("a", "heartbeat")
        group.wires.clear()
    group.fire("a", "heartbeat")
    group.deliver_all()
    assert caught_up(group, "c")


# Flow control


def test_probing_sends_one_message_and_replication_fills_the_window() -> None:
    progress = Progress(next_index=10)
    assert progress.may_send
    progress.record_send(5)
    assert (progress.next_index, progress.may_send) == (10, False)
    progress.record_reply(7, 0)
    assert progress.record_match(14)
    for _ in range(INFLIGHT_MAX):
        assert progress.may_send
        progress.record_send(1)
    assert not progress.may_send
    assert progress.next_index == 15 + INFLIGHT_MAX


def test_rejections_move_back_but_not_below_the_match_index() -> None:
    progress = Progress(next_index=10)
    assert progress.record_rejection(4)
    assert progress.next_index == 4
    assert not progress.record_rejection(9)
    assert progress.record_rejection(3)
    assert not progress.record_rejection(3)  # a duplicate reply
    assert progress.next_index == 3
    progress.record_match(6)
    progress.record_send(5)
    assert not progress.record_rejection(12)  # a reply to an earlier message
    assert not progress.probing
    assert progress.record_rejection(2)
    assert (progress.probing, progress.next_index, progress.inflight) == (True, 7, 0)


def test_reordered_replies_do_not_regress_progress() -> None:
    progress = Progress(next_index=1)
    assert progress.record_match(5)
    assert not progress.record_match(3)
    assert (progress.matched, progress.next_index) == (5, 6)
    progress.record_reply(1, 4)
    progress.record_reply(2, 3)
    assert (progress.answered, progress.heard_ms) == (4, 2)


def test_lost_replies_do_not_stall_a_follower() -> None:
    """All replies to a full window are lost, and the next heartbeat reopens it."""
    group = Group(HARD, THREE)
    group.elect("a")
    group.part("a c", "b")
    group.cut = {("b", "a")}
    for number in range(INFLIGHT_MAX + 10):
        group.step("a", Propose(number, b"x"))
    group.deliver_all()
    assert not group["a"].leading.progress["b"].may_send
    group.cut.clear()
    group.fire("a", "heartbeat")
    group.deliver_all()
    assert caught_up(group, "b")
    assert group["a"].leading.progress["b"].inflight == 0


@pytest.mark.parametrize("seed", range(8))
def test_logs_converge_despite_lost_duplicated_and_late_messages(seed: int) -> None:
    random = Random(seed)
    group = Group(PLAIN, THREE)
    group.elect("a")
    for number in range(60):
        group.step("a", Propose(number, b"%d" % number))
        for _ in range(random.randint(0, 6)):
            if group.wires:
                wire = random.choice(group.wires)
                match random.randint(0, 5):
                    case 0:
                        group.wires.remove(wire)
                    case 1:
                        group.wires.append(wire)
                    case _:
                        group.deliver(wire)
    for _ in range(3):
        group.fire("a", "heartbeat")
        group.deliver_all()
    decided = [group.hosts[name].decided for name in "abc"]
    assert decided[0] == decided[1] == decided[2]
    assert [payload for _, payload in decided[0]] == [b"%d" % number for number in range(60)]


# Slow disks


def leader_with_slow_disk() -> tuple[Group, Host]:
    group = Group(PLAIN, THREE)
    group.elect("a")
    host = group.hosts["a"]
    host.held = True
    return group, host


def test_a_deposed_leader_does_not_count_an_overwritten_write() -> None:
    """A write of term 1 completes after its index was overwritten, and must not count for it."""
    group, host = leader_with_slow_disk()
    group.step("a", Propose(1, b"lost"))
    group.wires.clear()
    group.fire("b")
    group.deliver_all(lambda wire: wire.receiver != "a")
    assert group.leaders() == ["a", "b"]
    group.fire("b", "heartbeat")
    group.deliver_all()
    assert [entry.term for entry in host.replica.log.entries] == [1, 2]
    assert host.replica.state.durable == 1
    group.save("a")
    assert host.replica.state.durable == 1
    group.save("a", 3)
    assert host.replica.state.durable == 2


def test_entries_discarded_by_a_snapshot_do_not_count_as_durable() -> None:
    """After a conflicting snapshot, the leader's next entry reuses a once-durable index."""
    replica = follower(3, 1, 1, 1, 1, 1)
    effects = deliver(replica, "b", snapshot(2, 2))
    replica.step(Persisted(tokens(effects)[-1]), 0)
    complete_writes(replica, replica.step(TimerFired("election"), 100_000))
    effects = deliver(replica, "b", VoteReply(4, granted=True, trial=False))
    assert replica.log.last_index == 3
    assert heights(deliver(replica, "c", acknowledgement(3, 4))) == []
    assert replica.commit == 2
    replica.step(Persisted(tokens(effects)[-1]), 0)
    assert replica.commit == 3


def test_truncated_entries_do_not_count_as_durable() -> None:
    """The third of five entries is replaced, and the replica then appends a fourth as leader."""
    replica = follower(2, 1, 1, 1, 1, 1)
    effects = deliver(replica, "b", Append(2, 2, 1, plain(2), 0, 0))
    assert replica.log.last_index == 3
    replica.step(Persisted(tokens(effects)[-1]), 0)
    complete_writes(replica, replica.step(TimerFired("election"), 100_000))
    effects = deliver(replica, "b", VoteReply(3, granted=True, trial=False))
    assert heights(deliver(replica, "c", acknowledgement(4, 3))) == []
    assert replica.commit == 0
    replica.step(Persisted(tokens(effects)[-1]), 0)
    assert replica.commit == 4


def test_records_of_a_new_term_are_saved_before_the_first_entry_goes_out() -> None:
    """A replica that is a quorum by itself leads only once its vote is durable.

    Otherwise a crash could erase the vote, and the term could get a second leader.
    """
    for members in ({"a": 1}, {"a": 9, "b": 1}):
        records = configuration_of(0, members)
        replica = RaftReplica("a", recover(records, []), PLAIN, Random(0), framing("a"))
        replica.start(0)
        effects = replica.step(TimerFired("election"), 100_000)
        assert replica.role is Role.CANDIDATE
        kinds = [type(effect) for effect in effects if isinstance(effect, Persist | Send)]
        assert kinds == [Persist, Send][: len(members)]
        complete_writes(replica, effects)
        assert replica.role is Role.LEADER
