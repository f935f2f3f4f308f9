"""Raft elections: voting, candidacy, stepping down, and persistence before replies."""

from random import Random

import pytest
from tests.support.raft_harness import Group, framing, message_in

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.raft import (
    Profile,
    RaftMessage,
    RaftReplica,
    Role,
    Rules,
    Timing,
    first_start,
    raft,
    recover,
    weighted_raft,
)
from gridpact.consensus.raft.messages import (
    Append,
    AppendReply,
    Entry,
    TimeoutNow,
    VoteReply,
    VoteRequest,
)
from gridpact.consensus.raft.records import Entries, Vote, record_bytes
from gridpact.consensus.raft.replica import TERMS_AHEAD_MAX
from gridpact.consensus.raft.timeouts import PaperRankTimeout, RandomTimeout, RankTimeout
from gridpact.consensus.state_machine import (
    Effect,
    Persist,
    Persisted,
    Propose,
    Reason,
    Received,
    Send,
    SetTimer,
    Suspect,
    TimerFired,
    TransferLeadership,
)

THREE = {"a": 1, "b": 1, "c": 1}
FIVE = dict.fromkeys("abcde", 1)
HARD = raft(Profile.HARDENED, Timing(1))
PLAIN = raft(Profile.PAPER, Timing(1))


def replica(
    rules: Rules = HARD, *, term: int = 0, voted_for: str = "", terms: tuple[int, ...] = ()
) -> RaftReplica:
    """Return replica `a` of three, with log entries of these terms."""
    entries = [Entry(entry_term, configuration=False, payload=b"x") for entry_term in terms]
    records = [record_bytes(Entries(1, entries)), record_bytes(Vote(term, voted_for))]
    stored = recover(configuration_of(0, THREE), records[0 if entries else 1 :])
    node = RaftReplica("a", stored, rules, Random(0), framing("a"))
    node.start(0)
    return node


def deliver(node: RaftReplica, peer: str, message: RaftMessage, now_ms: int = 0) -> list[Effect]:
    return node.step(Received(peer, framing(peer).seal(message, "a")), now_ms)


def sent_messages(effects: list[Effect]) -> list[tuple[str, RaftMessage]]:
    return [
        (effect.peer, message_in(effect.data)) for effect in effects if isinstance(effect, Send)
    ]


def only(effects: list[Effect]) -> RaftMessage:
    ((_, message),) = sent_messages(effects)
    return message


def vote_request(term: int, index: int = 0, index_term: int = 0, **sort: bool) -> VoteRequest:
    asked = {"trial": False, "asked_to": False} | sort
    return VoteRequest(term, index, index_term, **asked)


# Votes


def test_a_vote_is_persisted_before_it_is_sent() -> None:
    effects = deliver(replica(), "b", vote_request(1))
    kinds = [type(effect) for effect in effects]
    assert kinds.index(Persist) < kinds.index(Send)
    ((records),) = [effect.records for effect in effects if isinstance(effect, Persist)]
    assert recover(configuration_of(0, THREE), records).voted_for == "b"
    assert only(effects) == VoteReply(1, granted=True, trial=False)


def test_one_vote_per_term_which_may_be_repeated() -> None:
    node = replica()
    deliver(node, "b", vote_request(1))
    assert only(deliver(node, "c", vote_request(1))) == VoteReply(1, granted=False, trial=False)
    assert only(deliver(node, "b", vote_request(1))) == VoteReply(1, granted=True, trial=False)
    assert only(deliver(node, "c", vote_request(2))) == VoteReply(2, granted=True, trial=False)


def test_the_vote_survives_a_restart() -> None:
    node = replica(term=1, voted_for="b")
    assert only(deliver(node, "c", vote_request(1))) == VoteReply(1, granted=False, trial=False)


@pytest.mark.parametrize(
    ("index", "index_term", "granted"),
    [(2, 2, True), (3, 2, True), (1, 3, True), (1, 2, False), (9, 1, False), (0, 0, False)],
)
@pytest.mark.parametrize("trial", [True, False])
def test_votes_go_only_to_logs_that_are_up_to_date(
    index: int, index_term: int, granted: bool, trial: bool
) -> None:
    node = replica(term=3, terms=(1, 2))
    reply = only(deliver(node, "b", vote_request(4, index, index_term, trial=trial)))
    assert isinstance(reply, VoteReply)
    assert reply.granted is granted
    assert node.term == (3 if trial else 4)


def test_a_stale_term_is_rejected_with_the_current_one() -> None:
    node = replica(term=5)
    assert only(deliver(node, "b", vote_request(4))) == VoteReply(5, granted=False, trial=False)
    assert only(deliver(node, "b", vote_request(4, trial=True))) == VoteReply(
        5, granted=False, trial=True
    )
    assert only(deliver(node, "b", Append(4, 0, 0, [], 0, 7))) == AppendReply(5, False, 0, 7)
    assert node.leader == ""


def test_a_pre_vote_changes_no_state() -> None:
    node = replica()
    effects = deliver(node, "b", vote_request(1, trial=True))
    assert [type(effect) for effect in effects] == [Send]
    assert (node.term, node.voted_for) == (0, "")
    assert only(deliver(node, "b", vote_request(1))) == VoteReply(1, granted=True, trial=False)


def test_a_stale_pre_vote_learns_the_current_term() -> None:
    node = replica(term=5)
    assert only(deliver(node, "b", vote_request(5, trial=True))) == VoteReply(
        5, granted=False, trial=True
    )
    asking = replica(term=4)
    fire(asking)
    deliver(asking, "b", VoteReply(5, granted=False, trial=True))
    assert (asking.role, asking.term) == (Role.FOLLOWER, 5)


def fire(node: RaftReplica, now_ms: int = 100_000) -> list[Effect]:
    """Fire the election timer, complete all writes, and return the effects."""
    effects = node.step(TimerFired("election"), now_ms)
    return effects + complete_writes(node, effects, now_ms)


def complete_writes(node: RaftReplica, effects: list[Effect], now_ms: int) -> list[Effect]:
    more = [node.step(Persisted(e.token), now_ms) for e in effects if isinstance(e, Persist)]
    return [effect for effects in more for effect in effects]


# Candidacy


def test_a_candidate_persists_its_vote_before_requesting_votes() -> None:
    node = replica(PLAIN, term=3, terms=(1, 2))
    effects = fire(node)
    kinds = [type(effect) for effect in effects]
    assert kinds == [SetTimer, Persist, Send, Send]
    assert sent_messages(effects) == [("b", vote_request(4, 2, 2)), ("c", vote_request(4, 2, 2))]
    assert (node.role, node.term, node.voted_for) == (Role.CANDIDATE, 4, "a")


def test_the_term_increases_only_after_a_pre_vote_majority() -> None:
    node = replica()
    effects = fire(node)
    assert sent_messages(effects) == [(peer, vote_request(1, trial=True)) for peer in "bc"]
    assert not [effect for effect in effects if isinstance(effect, Persist)]
    deliver(node, "b", VoteReply(0, granted=False, trial=True))
    assert node.role is Role.TRIAL
    complete_writes(node, deliver(node, "c", VoteReply(1, granted=True, trial=True)), 100_000)
    assert (node.role, node.term) == (Role.CANDIDATE, 1)
    deliver(node, "b", VoteReply(1, granted=True, trial=False))
    assert node.role is Role.LEADER


def test_votes_count_by_weight() -> None:
    """Source: [XIONG23], section 4.1.1, election, step 2: more than half, not half."""
    stored = first_start(configuration_of(0, {"a": 3, "b": 1, "c": 2}))
    node = RaftReplica("a", stored, PLAIN, Random(0), framing("a"))
    node.start(0)
    fire(node)
    assert node.role is Role.CANDIDATE  # 3 of 6
    deliver(node, "b", VoteReply(1, granted=True, trial=False))
    assert node.role is Role.LEADER


def test_replies_of_earlier_terms_do_not_affect_an_election() -> None:
    node = replica(PLAIN, term=4)
    fire(node)
    deliver(node, "b", VoteReply(4, granted=False, trial=False))
    deliver(node, "b", VoteReply(4, granted=True, trial=False))
    assert node.role is Role.CANDIDATE
    deliver(node, "b", VoteReply(5, granted=True, trial=False))
    assert node.role is Role.LEADER


def test_votes_and_pre_votes_are_not_interchangeable() -> None:
    node = replica(PLAIN)
    fire(node)
    deliver(node, "b", VoteReply(1, granted=True, trial=True))
    deliver(node, "b", VoteReply(2, granted=True, trial=True))
    assert node.role is Role.CANDIDATE
    trying = replica()
    fire(trying)
    deliver(trying, "b", VoteReply(0, granted=True, trial=False))
    assert trying.role is Role.TRIAL


def test_a_duplicate_vote_counts_once() -> None:
    stored = first_start(configuration_of(0, FIVE))
    node = RaftReplica("a", stored, PLAIN, Random(0), framing("a"))
    node.start(0)
    fire(node)
    for _ in range(3):
        deliver(node, "b", VoteReply(1, granted=True, trial=False))
    assert node.role is Role.CANDIDATE


def test_a_sole_member_leads_at_once() -> None:
    group = Group(HARD, {"a": 1})
    group.fire("a")
    group.step("a", Propose(1, b"x"))
    assert group.hosts["a"].decided == [(2, b"x")]


def test_a_leader_of_the_term_ends_a_candidacy() -> None:
    node = replica(PLAIN)
    fire(node)
    deliver(node, "b", Append(1, 0, 0, [], 0, 0))
    assert (node.role, node.leader, node.term) == (Role.FOLLOWER, "b", 1)


def test_a_non_member_does_not_campaign() -> None:
    stored = first_start(configuration_of(0, {"b": 1, "c": 1}))
    node = RaftReplica("a", stored, PLAIN, Random(0), framing("a"))
    node.start(0)
    assert [type(effect) for effect in fire(node)] == [SetTimer]
    assert node.term == 0


# Leader stickiness


def test_no_vote_is_granted_within_the_minimum_timeout_of_leader_contact() -> None:
    least_ms = HARD.timeouts.least_ms
    node = replica()
    deliver(node, "b", Append(1, 0, 0, [], 0, 0), 1_000)
    assert deliver(node, "c", vote_request(2), 1_000 + least_ms - 1) == []
    assert node.term == 1
    trial = deliver(node, "c", vote_request(2, trial=True), 1_000 + least_ms - 1)
    assert only(trial) == VoteReply(1, granted=False, trial=True)
    transfer = deliver(node, "c", vote_request(2, asked_to=True), 1_000 + least_ms - 1)
    assert only(transfer) == VoteReply(2, granted=True, trial=False)
    later = replica()
    deliver(later, "b", Append(1, 0, 0, [], 0, 0), 1_000)
    assert only(deliver(later, "c", vote_request(2), 1_000 + least_ms)) == VoteReply(2, True, False)


def test_without_pre_vote_any_candidate_deposes_the_leader() -> None:
    group = Group(PLAIN, THREE)
    group.elect("a")
    group.fire("b")
    group.deliver_all()
    assert group["a"].role is Role.FOLLOWER


def test_a_disruptive_replica_rejoins_without_deposing_the_leader() -> None:
    """A follower receives nothing from the leader for a long time, and then recovers."""
    group = Group(HARD, THREE, delay_ms=lambda _sender, _receiver: 1)
    group.run(2_000, stop=lambda: len(group.leaders()) == 1)
    (leader,) = group.leaders()
    deaf = next(name for name in "abc" if name != leader)
    group.cut = {(leader, deaf)}
    term = group[leader].term
    group.run(group.now_ms + 5_000)
    assert (group.leaders(), group[leader].term) == ([leader], term)
    group.cut.clear()
    group.run(group.now_ms + 500)
    assert {group[name].term for name in "abc"} == {term}
    assert group[deaf].leader == leader


@pytest.mark.parametrize("way", ["in", "out"])
def test_a_leader_in_a_one_way_partition_is_replaced(way: str) -> None:
    group = Group(HARD, THREE, delay_ms=lambda _sender, _receiver: 1)
    group.run(2_000, stop=lambda: len(group.leaders()) == 1)
    (old,) = group.leaders()
    others = [name for name in "abc" if name != old]
    group.cut = {(old, name) if way == "out" else (name, old) for name in others}
    group.run(group.now_ms + 1_000)
    assert old not in group.leaders()
    assert len(group.leaders()) == 1


def test_a_leader_without_an_active_quorum_steps_down() -> None:
    group = Group(HARD, FIVE)
    group.elect("a")
    group.part("a b", "c d e")
    for _ in range(7):
        if group["a"].role is Role.LEADER:
            group.fire("a", "heartbeat")
            group.deliver_all()
    assert (group["a"].role, group["a"].leader) == (Role.FOLLOWER, "")
    assert "heartbeat" not in group.hosts["a"].timers
    assert "election" in group.hosts["a"].timers


def test_a_higher_term_in_a_reply_deposes_the_leader() -> None:
    group = Group(HARD, THREE)
    group.elect("a")
    node = group["a"]
    deliver(node, "b", AppendReply(9, False, 0, 0), group.now_ms)
    assert (node.role, node.term) == (Role.FOLLOWER, 9)


# Clocks


def test_a_backward_clock_jump_does_not_extend_the_election_timeout() -> None:
    node = replica()
    deliver(node, "b", Append(1, 0, 0, [], 0, 0), 1_000_000)
    (again,) = node.step(TimerFired("election"), 1_000)
    assert isinstance(again, SetTimer)
    assert 0 < again.delay_ms <= node.elections.timeout_ms
    fire(node, 1_000 + again.delay_ms)
    assert node.role is Role.TRIAL


def test_a_leader_whose_clock_went_back_still_steps_down() -> None:
    group = Group(HARD, THREE)
    group.now_ms = 1_000_000
    group.elect("a")
    group.part("a", "b c")
    group.now_ms = 0
    for step in range(1, 8):
        group.now_ms = step * HARD.heartbeat_ms
        group.step("a", TimerFired("heartbeat"))
    assert group["a"].role is Role.FOLLOWER


def test_a_transfer_times_out_despite_a_backward_clock_jump() -> None:
    group = Group(HARD, THREE)
    group.now_ms = 1_000_000
    group.elect("a")
    group.crash("b")
    group.step("a", TransferLeadership("b"))
    group.now_ms = 0
    for step in range(1, 8):
        group.now_ms = step * HARD.heartbeat_ms
        group.step("a", TimerFired("heartbeat"))
        group.deliver_all()
    group.step("a", Propose(1, b"x"))
    group.deliver_all()
    assert group.hosts["a"].decided == [(2, b"x")]


# Contradictions


@pytest.mark.parametrize(
    ("message", "reason"),
    [
        (vote_request(TERMS_AHEAD_MAX + 4), Reason.FUTURE_TERM),
        (vote_request(4, 1, 4), Reason.CONTRADICTION),
        (vote_request(4, 0, 1), Reason.CONTRADICTION),
        (vote_request(4, 1, 0), Reason.CONTRADICTION),
        (vote_request(4, trial=True, asked_to=True), Reason.CONTRADICTION),
        (Append(4, 2, 5, [], 0, 0), Reason.CONTRADICTION),
        (Append(4, 0, 1, [], 0, 0), Reason.CONTRADICTION),
        (Append(4, 2, 2, [Entry(1, False, b"")], 0, 0), Reason.CONTRADICTION),
        (Append(4, 2, 2, [Entry(5, False, b"")], 0, 0), Reason.CONTRADICTION),
        (Append(4, 2, 2, [Entry(4, True, b"\x93")], 0, 0), Reason.CONTRADICTION),
        (Append(4, 2, 2, [Entry(4, True, b"\x93\x00\x90\x90")], 0, 0), Reason.CONTRADICTION),
        (Append(4, 0, 0, [Entry(4, False, b"")], 0, 0), Reason.CONTRADICTION),
        (Append(4, 1, 4, [], 0, 0), Reason.CONTRADICTION),
        (Append(3, 0, 0, [], 0, 0), Reason.CONTRADICTION),
        (TimeoutNow(0), Reason.CONTRADICTION),
    ],
)
def test_contradictory_messages_change_no_state(message: RaftMessage, reason: Reason) -> None:
    """`a` follows `b` in term 3 and has committed its first entry, which is of term 1."""
    node = replica(term=3, terms=(1, 2))
    deliver(node, "b", Append(3, 2, 2, [], 1, 0))
    assert (node.commit, node.leader) == (1, "b")
    before = (
        node.term,
        node.voted_for,
        node.role,
        node.leader,
        node.log.last_index,
        node.elections.deadline_ms,
    )
    (effect,) = deliver(node, "c", message)
    assert isinstance(effect, Suspect)
    assert (effect.peer, effect.reason) == ("c", reason)
    after = (
        node.term,
        node.voted_for,
        node.role,
        node.leader,
        node.log.last_index,
        node.elections.deadline_ms,
    )
    assert after == before


def test_old_messages_of_deposed_leaders_are_no_contradiction() -> None:
    node = replica(term=3, terms=(1, 2))
    deliver(node, "b", Append(3, 2, 2, [], 2, 0))
    stale = Append(2, 0, 0, [Entry(2, configuration=False, payload=b"y")], 0, 0)
    assert only(deliver(node, "c", stale)) == AppendReply(3, False, 0, 0)
    assert node.log.term_at(1) == 1


# Leadership transfer


def test_only_the_current_leader_may_send_timeout_now() -> None:
    node = replica()
    deliver(node, "b", Append(1, 0, 0, [], 0, 0))
    assert deliver(node, "c", TimeoutNow(1)) == []
    deliver(node, "b", TimeoutNow(0))
    assert node.role is Role.FOLLOWER
    effects = deliver(node, "b", TimeoutNow(1))
    assert sent_messages(effects) == [(peer, vote_request(2, asked_to=True)) for peer in "bc"]


def test_leadership_transfers_only_to_an_up_to_date_member() -> None:
    group = Group(HARD, THREE)
    group.elect("a")
    for nobody in ("a", "z"):
        group.step("a", TransferLeadership(nobody))
    group.step("a", Propose(1, b"x"))
    group.step("a", TransferLeadership("b"))
    assert not [w for w in group.wires if isinstance(w.message, TimeoutNow)]
    group.step("a", TransferLeadership("c"))
    group.step("a", Propose(2, b"y"))
    group.deliver_all()
    assert group.leaders() == ["b"]
    assert group["b"].log.last_index == 3


# Timeouts


def test_timeouts_follow_their_formulas() -> None:
    """Source: [XIONG23], eq. (7): 105, 110, ... Ours: least + rank steps + jitter."""
    random = Random(1)
    assert [PaperRankTimeout().election_ms(rank, random) for rank in (1, 2, 9)] == [105, 110, 145]
    assert PaperRankTimeout().least_ms == 100
    drawn = [RandomTimeout(150, 300).election_ms(3, random) for _ in range(2_000)]
    assert (min(drawn), max(drawn)) == (150, 300)
    drawn = [RankTimeout(200, 10, 20).election_ms(3, random) for _ in range(500)]
    assert (min(drawn), max(drawn)) == (230, 250)
    timing = Timing(one_way_ms=40)
    assert (timing.least_ms, timing.step_ms, timing.heartbeat_ms) == (800, 40, 160)
    assert (Timing(1).least_ms, Timing(0).step_ms) == (50, 1)
    hardened = weighted_raft(Profile.HARDENED, timing).timeouts
    assert hardened == RankTimeout(800, 40, 80)


def test_the_heaviest_voter_times_out_first_and_a_non_voter_last() -> None:
    rules = weighted_raft(Profile.PAPER, Timing(1))
    group = Group(rules, {"a": 1, "b": 3, "c": 2}, spares={"d": configuration_of(0, THREE)})
    assert {name: group.hosts[name].timers["election"] for name in "abcd"} == {
        "a": 115,
        "b": 105,
        "c": 110,
        "d": 120,
    }


def test_equal_weights_give_standard_raft_message_for_message() -> None:
    """With the same random draws, all-1 and all-7 weights produce identical traces."""
    traces = []
    for weight in (1, 7):
        trace: list[tuple[int, str, str]] = []
        rules = Rules(RandomTimeout(150, 300), 50)
        group = Group(rules, dict.fromkeys(FIVE, weight), delay_ms=lambda _s, _r: 3)
        group.watch = lambda name, effect, group=group, trace=trace: trace.append(
            (group.now_ms, name, repr(effect))
        )
        for turn in range(40):
            group.run(group.now_ms + 100)
            for leader in group.leaders():
                group.step(leader, Propose(turn, b"x"))
                if turn == 20:
                    group.crash(leader)
        traces.append(trace)
    assert traces[0] == traces[1]
    assert len(traces[0]) > 1_000
