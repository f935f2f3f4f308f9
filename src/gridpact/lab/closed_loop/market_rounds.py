"""Replay of a finished run's transactions through a consensus protocol on the simulated network.

Ours: the voters start afresh on each day, and so hold an election. Nothing fails, no market time
passes between rounds, and no result of consensus reaches the ledger.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from itertools import groupby
from pathlib import Path
from typing import NamedTuple

from gridpact.consensus.raft import Profile
from gridpact.core.codec import decode, encode
from gridpact.core.errors import InputError, InvariantError, Problem, invariant
from gridpact.core.model import Phase, RunResult
from gridpact.core.model.consensus_rounds import Commit, ConsensusDay, ConsensusRound, ConsensusRun
from gridpact.lab.simulator.commit_invariants import DecisionChecker
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.paper_protocols import PlainDpos
from gridpact.lab.simulator.timed.busy_hosts import create_busy_world, draw_link_delays
from gridpact.lab.simulator.timed.commits import Proposal, elect_leader, get_kind
from gridpact.lab.simulator.timed.replicas import Kind
from gridpact.lab.simulator.world import STEPS_MAX, World
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.transactions import Kind as TransactionKind
from gridpact.ledger.rules.transactions import MovePhase
from gridpact.ledger.scores.delegates import CANDIDATES_A_DELEGATE, elect_by_score
from gridpact.ledger.scores.voting import ELECTED_MIN
from gridpact.ledger.scores.voting_by_score import weights_by_score
from gridpact.node import LedgerStore
from gridpact.node.replica.blocks import BLOCK_BYTES_MAX, ITEM_BYTES, Block, Item

ONE_WAY_US = (5_000, 25_000)
"""Bounds of a link's delay, half the round trips of the consensus study."""
BASELINES = {"weighted-raft": "raft", "score-dpos": PlainDpos.name, "sdbft": "pbft"}
"""The protocol with which each paper compares its own.

Source: [XIONG23], 5.2; [WANG24], 4.2; [AEPS22], 2.2.
"""
_LAST_PHASES = (Phase.CLEARED, Phase.SETTLED, Phase.FINAL)
"""The phases whose result the members wait for, so that each ends a round."""


class _Batch(NamedTuple):
    """Consecutive transactions of one stored block."""

    day: int
    """Index of the billing day."""
    block: int
    move: MovePhase | None
    """The phase change that ends the batch; None if its size or its block does."""
    items: list[Item]


def replay_consensus(
    result: RunResult, ledger: Path, engine: str, profile: Profile, voters: int
) -> ConsensusRun:
    """Let the first members of a run commit the transactions of its ledger, day by day.

    Raises:
        InputError: so many voters elect no leader.
    """
    names = [member.participant_id for member in result.scenario.members[:voters]]
    seed, baseline = result.scenario.seed, BASELINES.get(engine, "")
    links = draw_link_delays(names, seed, ONE_WAY_US)
    ends_s = {slot.state.tariff.billing_day: slot.slot.end_s for slot in result.slots}
    days: list[ConsensusDay] = []
    first = 1
    for index, group in groupby(_cut_batches(ledger, [*ends_s.values()]), lambda batch: batch.day):
        day, batches = [*ends_s][index], list(group)
        payloads = [
            encode(Block(number, 0, bytes(32), batch.items))
            for number, batch in enumerate(batches, first)
        ]
        scores = _get_scores(result, names, index, engine)
        weights = _weigh_voters(names, scores, engine, profile)
        commits = _commit_day(get_kind(engine, profile), weights, links, seed + index, payloads)
        others: Sequence[Commit | None] = [None] * len(payloads)
        if baseline:
            kind, equal = _get_baseline(baseline, profile), dict.fromkeys(weights, 1)
            others = _commit_day(kind, equal, links, seed + index, payloads)
        rows = zip(batches, payloads, commits, others, strict=True)
        rounds = tuple(
            ConsensusRound(
                round=number,
                block=batch.block,
                billing_day=day,
                start_s=batch.move.first_start_s if batch.move else None,
                phase=Phase(batch.move.phase).name.lower() if batch.move else "",
                transactions=len(batch.items),
                size_bytes=len(payload),
                commit=commit,
                baseline=other,
            )
            for number, (batch, payload, commit, other) in enumerate(rows, first)
        )
        days.append(ConsensusDay(day, scores, weights, rounds))
        first += len(rounds)
    return ConsensusRun(engine, profile.value, baseline, tuple(days))


def _get_baseline(name: str, profile: Profile) -> Kind | PlainDpos:
    if name == PlainDpos.name:
        return PlainDpos()
    # Only Raft has a profile `paper`, in which it has the timeouts of [XIONG23].
    return get_kind(name, profile if name == "raft" else Profile.HARDENED)


def _get_scores(result: RunResult, names: Sequence[str], day: int, engine: str) -> dict[str, int]:
    """Return the scores by which an engine chooses a day's voters; none if it uses none."""
    if not day or not result.scores:
        return {}
    last = result.scores[day - 1]
    scores = {"weighted-raft": last.score_micro, "score-dpos": last.composite_micro}.get(engine, {})
    own = {name: scores.get(name, 0) for name in names}
    return own if any(own.values()) else {}


def _weigh_voters(
    names: Sequence[str], scores: Mapping[str, int], engine: str, profile: Profile
) -> dict[str, int]:
    if not scores:
        return dict.fromkeys(names, 1)
    if engine == "score-dpos":
        seats = max(ELECTED_MIN, len(names) // CANDIDATES_A_DELEGATE)
        return dict.fromkeys(elect_by_score({}, scores, names, seats), 1)
    if profile is Profile.HARDENED:
        return weights_by_score(scores)
    # A member without points stays a voter, so that it still receives the blocks.
    return {name: max(1, score) for name, score in scores.items()}


def _commit_day(
    kind: Kind | PlainDpos,
    weights: Mapping[str, int],
    links: Mapping[tuple[str, str], int],
    seed: int,
    payloads: Sequence[bytes],
) -> list[Commit]:
    """Start fresh voters, and check that all of them commit the payloads in this order."""
    world = create_busy_world(kind, weights, lambda *ends: links.get(ends, 0), seed)
    # A hardened proof omits the changes of voters that earlier proofs had, so it is not checked.
    world.checker = checker = DecisionChecker()
    _elect_leader(world, kind.name)
    commits = [_commit(world, payload) for payload in payloads]
    committed = [payload for payload in checker.payloads if payload]
    invariant(committed == list(payloads), f"{kind.name} committed other rounds than proposed")
    for host in world.hosts:
        world.crash(host)  # This frees its copy of the day, which reference cycles would keep.
    return commits


def _elect_leader(world: World, protocol: str) -> None:
    try:
        if elect_leader(world, ONE_WAY_US[1]):
            return
    except Violation:
        # Endless elections use up the simulator's events. Any other violation is a bug.
        if world.steps <= STEPS_MAX:
            raise
    message = f"{len(world.hosts)} voters elect no lasting leader with {protocol}; choose fewer"
    raise InputError([Problem("validators", message)])


def _commit(world: World, payload: bytes) -> Commit:
    world.steps = 0  # The limit of events is meant for one round.
    proposal = Proposal(world, payload)
    proposal.run()
    if proposal.commit_us is None or proposal.everywhere_us is None:
        raise InvariantError(f"{sorted(proposal.pending)} did not commit a round")
    for host in world.hosts:
        host.disk.records.clear()  # No host restarts.
    return Commit(
        leader=proposal.leader,
        messages=proposal.messages,
        sent_bytes=proposal.sent_bytes,
        commit_us=proposal.commit_us,
        everywhere_us=proposal.everywhere_us,
    )


def _cut_batches(ledger: Path, ends_s: Sequence[int]) -> Iterator[_Batch]:
    """Split the stored blocks, which span many slots and can be too large for a proposal.

    Args:
        ends_s: the end of each billing day. A day's batches end when it becomes final.
    """
    day = 0
    with closing(LedgerStore.open(ledger, writable=False)) as store:
        for height in range(1, store.height() + 1):
            items: list[Item] = []
            size = 0
            for stored in store.transactions(height):
                item = stored.envelope, stored.sealed or b""
                item_bytes = sum(map(len, item)) + ITEM_BYTES
                if items and size + item_bytes > BLOCK_BYTES_MAX:
                    yield _Batch(day, height, None, items)
                    items, size = [], 0
                items.append(item)
                size += item_bytes
                move = _read_move(stored.envelope)
                if move is None or move.phase not in _LAST_PHASES:
                    continue
                yield _Batch(day, height, move, items)
                items, size = [], 0
                if move.phase == Phase.FINAL:
                    # The last day's voters also commit what follows it.
                    ended = 1 + sum(end_s <= move.first_start_s for end_s in ends_s)
                    day = min(max(day, ended), len(ends_s) - 1)
            if items:
                yield _Batch(day, height, None, items)


def _read_move(data: bytes) -> MovePhase | None:
    envelope = decode(Envelope, data)
    return decode(MovePhase, envelope.public) if envelope.kind == TransactionKind.PHASE else None
