"""`simulate_consensus` and `simulate_delegates`: the papers' protocols and elections, simulated."""

import reprlib
from collections.abc import Collection, Iterator, Mapping
from dataclasses import astuple
from numbers import Integral, Real
from typing import Any

import numpy as np
import polars as pl

from gridpact.consensus.engines import PAPER_ENGINES, REPLICA_ENGINES, VOTERS
from gridpact.consensus.raft import Profile
from gridpact.core.arguments import read_labels
from gridpact.core.errors import InputError, Problem
from gridpact.lab.simulator.timed.first_block import measure_first_block
from gridpact.lab.simulator.timed.replicas import US_PER_MS
from gridpact.papers.wang24.delegates.reputation import Rules, malicious_share

_VALIDATORS = (VOTERS[0], VOTERS[-1])
_ONE_WAY_MS = (0.001, 1000)
_WEIGHT_MAX = 1000
"""Limit that keeps a scaled weight within the 31 bits of a voter's weight."""
_WEIGHT_SCALE = 1_000_000
"""Replicas count votes in integers, so weights are rounded to millionths, like scores."""
_RUNS_MAX = 100_000
_SEED_MAX = 2**63 - 1
_COLUMNS = pl.Schema(
    {
        "protocol": pl.String(),
        "profile": pl.String(),
        "validators": pl.Int64(),
        "run": pl.Int64(),
        "leader": pl.String(),
        "election_ms": pl.Float64(),
        "commit_ms": pl.Float64(),
        "everywhere_ms": pl.Float64(),
        "messages": pl.Int64(),
        "sent_kb": pl.Float64(),
    }
)


def simulate_consensus(
    protocol: str,
    validators: int | Mapping[Any, float],
    *,
    profile: str = "hardened",
    one_way_ms: float | tuple[float, float] = 10,
    runs: int = 1,
    seed: int = 0,
) -> pl.DataFrame:
    """Measure how validators on a simulated network elect a leader and commit one block.

    Each run starts fresh replicas without faults, and waits for a leader that stays in office
    until the messages of its election have arrived. That leader then proposes 1,000 bytes. All
    times are simulated. They include signatures, disk writes and the validation of the block, but
    links have unlimited bandwidth.

    Args:
        protocol: `raft`, `weighted-raft`, `sdbft`, `pbft`, `improved-pbft`, `score-dpos`,
            `ea-dpos`, or the name of a plugin's protocol.
        validators: their number, from 3 to 150, which names them `n1`, `n2` and so on, or their
            voting weights from 0 to 1,000, as a dictionary or pandas series by name or integer id.
            Only `weighted-raft` takes unequal weights. They are rounded to millionths, and 0
            counts as one millionth. Ties rank by name.
        profile: `hardened` is what real validators run. `paper` is our reading of the publication,
            and exists for `raft`, `weighted-raft`, `sdbft` and `score-dpos`.
        one_way_ms: the delay of every link, from 0.001 to 1,000, or the bounds `(low, high)`
            between which each run draws each link's delay.
        runs: number of independent runs.
        seed: seed of the delays and timeouts. The same arguments give the same table.
    Returns:
        one row per run, with `protocol`, `profile`, the number of `validators`, the `run` from 0,
        and the name of the `leader`. `election_ms` is the time until its election, or 0 if the
        protocol starts with a leader. `commit_ms` runs from the proposal to the leader's commit,
        and `everywhere_ms` to the last validator's. `messages` and `sent_kb` count all traffic
        within `everywhere_ms`, including heartbeats and catch-up requests. Raft's followers learn
        of the commit from the next heartbeat. A run waits ten simulated seconds for the leader
        and ten for the commits, and simulates at most 500,000 events. Anything that it has not
        reached by then is null.
    Raises:
        InputError: the arguments are invalid; lists all problems.

    >>> simulate_consensus("pbft", 4).select("leader", "messages").row(0)
    ('n1', 24)
    """
    validators = read_labels("validators", validators) or validators
    problems = [
        *_check_choice("protocol", protocol, REPLICA_ENGINES),
        *_check_validators(validators, protocol),
        *_check_profile(profile, protocol),
        *_check_delay(one_way_ms),
        *_check_runs(runs, seed),
    ]
    if problems:
        raise InputError(problems)
    if isinstance(validators, Mapping):
        given = dict(sorted(validators.items()))
    else:
        given = {f"n{number}": 1 for number in range(1, validators + 1)}
    # A user's name can be any text, whereas the replicas accept only the ledger's names. These
    # are as long as those of the studies, so that the messages have the same size.
    names = {f"n{index:04}": name for index, name in enumerate(given)}
    weights = {
        key: max(1, round(_WEIGHT_SCALE * float(given[name]))) for key, name in names.items()
    }
    if len(set(weights.values())) == 1:
        weights = dict.fromkeys(names, 1)
    low_us, high_us = (round(US_PER_MS * float(bound)) for bound in _list_bounds(one_way_ms))
    rows = []
    for run, run_seed in enumerate(_list_seeds(runs, seed)):
        block = measure_first_block(
            protocol, Profile(profile), weights, (low_us, high_us), run_seed
        )
        if block.leader is not None:
            block.leader = names[block.leader]
        rows.append((protocol, profile, len(names), run, *astuple(block)))
    leader = pl.Int64() if _are_integers(given) else pl.String()
    return pl.DataFrame(rows, {**_COLUMNS, "leader": leader}, orient="row")


def simulate_delegates(  # noqa: PLR0913 - each is an input of the paper's experiment
    election: str = "score",
    *,
    nodes: int = 150,
    delegates: int = 50,
    rounds: int = 24,
    turn_probability: float = 0.1,
    turning: str = "delegates",
    ban_rounds: int = 6,
    runs: int = 100,
    seed: int = 0,
) -> pl.DataFrame:
    """Simulate the share of malicious delegates while honest nodes turn malicious.

    A node that has turned stays malicious, and delivers at most half of its contracted energy. As
    a delegate, it is detected in the same round, and banned. These are our assumptions, as are the
    traded volumes and the default ban. The model sends no messages and commits no blocks.

    Args:
        election: `score` elects by the composite score in every round. `lot` draws the delegates
            in every round, as a control with the same bans. `stake` is our plain DPoS, which
            elects the nodes with the most energy once, and bans nobody.
        nodes: number of nodes, from 2 to 1,000.
        delegates: number of seats, at most `nodes`. Bans can leave seats empty.
        rounds: number of rounds, at most 1,000.
        turn_probability: probability that an honest node turns malicious in a round.
        turning: whether only the seated `delegates` can turn, or `all` nodes. Our copy of the
            paper allows both readings.
        ban_rounds: number of elections from which a malicious delegate is banned.
        runs: number of independent runs.
        seed: seed of the runs. With 0, they are the samples of `gridpact lab study delegates`.
    Returns:
        one row per `run`, from 0, and `round`, from 1. `malicious_percent` is the share of that
        round's delegates that are malicious, or null if all nodes are banned.
    Raises:
        InputError: the arguments are invalid; lists all problems.

    >>> simulate_delegates(turn_probability=1, runs=1).row(0)
    (0, 1, 100.0)

    Source: [WANG24], section 4.2, which gives the default numbers of nodes, delegates and rounds,
    and the probability.
    """
    node_problems = list(_check_number("nodes", nodes, 2, 1000, Integral))
    problems = [
        *_check_choice("election", election, ("score", "stake", "lot")),
        *node_problems,
        *_check_number("delegates", delegates, 1, 1000 if node_problems else nodes, Integral),
        *_check_number("rounds", rounds, 1, 1000, Integral),
        *_check_number("turn_probability", turn_probability, 0, 1),
        *_check_choice("turning", turning, ("delegates", "all")),
        *_check_number("ban_rounds", ban_rounds, 0, 1000, Integral),
        *_check_runs(runs, seed),
    ]
    if problems:
        raise InputError(problems)
    rules = Rules(
        banned=int(ban_rounds),
        by_score=election != "stake",
        by_lot=election == "lot",
        only_seated=turning == "delegates",
        nodes=int(nodes),
        delegates=int(delegates),
        rounds=int(rounds),
        turn_probability=float(turn_probability),
    )
    shares = np.array([malicious_share(rules, run_seed) for run_seed in _list_seeds(runs, seed)])
    run_index, round_index = np.indices(shares.shape).reshape(2, -1)
    columns = {
        "run": run_index,
        "round": round_index + 1,
        "malicious_percent": 100 * shares.ravel(),
    }
    return pl.DataFrame(columns, nan_to_null=True)


def _are_integers(names: Collection[Any]) -> bool:
    return all(isinstance(name, Integral) and int(name).bit_length() < 64 for name in names)


def _list_seeds(runs: int, seed: int) -> range:
    """Return the seed of each run, so that calls with different seeds share no run."""
    first = int(seed) * _RUNS_MAX
    return range(first, first + int(runs))


def _list_bounds(one_way_ms: float | tuple[float, float]) -> tuple[float, ...]:
    return tuple(one_way_ms) if isinstance(one_way_ms, tuple | list) else (one_way_ms, one_way_ms)


def _check_choice(name: str, value: object, choices: Collection[str]) -> Iterator[Problem]:
    if not isinstance(value, str) or value not in choices:
        yield Problem(name, f"{reprlib.repr(value)} is unknown; pass one of: {', '.join(choices)}")


def _check_number(
    name: str, value: float, low: float, high: float, kind: type = Real
) -> Iterator[Problem]:
    is_number = isinstance(value, kind) and not isinstance(value, bool)
    if not (is_number and low <= value <= high):  # NaN fails the comparison.
        expected = f"{'an integer' if kind is Integral else 'a number'} from {low:,} to {high:,}"
        yield Problem(name, f"{reprlib.repr(value)} is not allowed; pass {expected}")


def _check_runs(runs: int, seed: int) -> Iterator[Problem]:
    yield from _check_number("runs", runs, 1, _RUNS_MAX, Integral)
    yield from _check_number("seed", seed, 0, _SEED_MAX, Integral)


def _check_profile(profile: str, protocol: str) -> Iterator[Problem]:
    problems = list(_check_choice("profile", profile, [known.value for known in Profile]))
    yield from problems
    if not problems and profile == "paper" and _is_engine_except(protocol, PAPER_ENGINES):
        yield Problem("profile", f"{protocol} has no profile 'paper'; pass 'hardened'")


def _is_engine_except(protocol: object, exceptions: Collection[str]) -> bool:
    """Return whether the protocol is a known one, and none of the exceptions."""
    return isinstance(protocol, str) and protocol in REPLICA_ENGINES and protocol not in exceptions


def _check_validators(validators: int | Mapping[Any, float], protocol: str) -> Iterator[Problem]:
    if not isinstance(validators, Mapping):
        for problem in _check_number("validators", validators, *_VALIDATORS, Integral):
            yield Problem(problem.where, f"{problem.message}, or a dictionary or series of weights")
        return
    low, high = _VALIDATORS
    if not low <= len(validators) <= high:
        yield Problem("validators", f"has {len(validators)} entries; pass {low} to {high}")
    problems = []
    are_integers = _are_integers(validators)
    for name, weight in validators.items():
        where = f"validators[{reprlib.repr(name)}]"
        if not (are_integers or isinstance(name, str)):
            problems.append(Problem(where, "the name is not a string; convert it with str()"))
        problems += _check_number(where, weight, 0, _WEIGHT_MAX)
    yield from problems
    is_unequal = not problems and len(set(validators.values())) > 1
    if is_unequal and _is_engine_except(protocol, ["weighted-raft"]):
        message = f"{protocol} is simulated with equal weights only; pass those, or a number"
        yield Problem("validators", message)


def _check_delay(one_way_ms: float | tuple[float, float]) -> Iterator[Problem]:
    bounds = _list_bounds(one_way_ms)
    is_valid = (
        len(bounds) == 2
        and not any(any(_check_number("one_way_ms", bound, *_ONE_WAY_MS)) for bound in bounds)
        and bounds[0] <= bounds[1]
    )
    if not is_valid:
        low, high = _ONE_WAY_MS
        remedy = f"pass a number from {low} to {high:,}, or two such numbers as (low, high)"
        yield Problem("one_way_ms", f"{reprlib.repr(one_way_ms)} is not allowed; {remedy}")
