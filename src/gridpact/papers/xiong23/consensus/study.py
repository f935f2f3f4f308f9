"""Study of weighted Raft: the claims of [XIONG23] against our results, and its failure modes.

One seeded run gives a page, its plots and the numbers behind them.
"""

from collections.abc import Mapping
from dataclasses import asdict

from gridpact.consensus.raft import Profile
from gridpact.papers.page import Progress, Study, Table, percent
from gridpact.papers.xiong23.consensus.attacks import AttackOutcome, attack_raft
from gridpact.papers.xiong23.consensus.claims import (
    credit_curves,
    election_claims,
    failure_claims,
    timeout_claims,
)
from gridpact.papers.xiong23.consensus.elections import (
    SWEEP_MEMBERS,
    SWEEP_MS,
    WAN_MS,
    plain_elections,
    sweep_point,
    weighted_elections,
    winners,
)
from gridpact.papers.xiong23.consensus.figures import (
    certificate_parts,
    correlation_plot,
    crash_plot,
    credit_plots,
    saving_plot,
    timeout_plot,
    total_scores,
    winners_plot,
)
from gridpact.papers.xiong23.consensus.rounds import NEAR_US, ROUNDS, by_endowment, draw_rtts_us
from gridpact.papers.xiong23.consensus.savings import (
    BOUNDS_US,
    LEADER,
    SEEDS,
    Mean,
    correlation_point,
    crash,
    crash_savings,
    savings,
    season_of,
)

WANTED = (-1.0, -0.75, -0.5, -0.25, 0.0, 0.25, 0.5, 0.75, 1.0)
SEED = 0
"""Seed of the results that are shown for a single sample."""


LEAD = (
    "Claims of Xiong et al. (2023) about Raft with scores as voting weights, simulated from our "
    "reading of its formulas with 30 participants. Our copy of the paper lacks its tables and "
    "figures, and gives no delays or volumes, so only trends can be compared. We fitted the "
    "volumes to the paper's election winners, and the narrow range of delays to its saving."
)


def run_elections_and_scores(progress: Progress = lambda *_: None) -> Study:
    """Hold the elections of section 5.2.1, and compute the scores of section 5.3."""
    season = season_of(SEED)
    elections = weighted_elections(season)
    progress(1, 2)
    won, plain = winners(elections), winners(plain_elections(SEED))
    progress(2, 2)
    weights = [by_endowment(board, {}, 0) for board in season.boards]
    complying, defaulting = credit_curves(ROUNDS)
    numbers = {
        "winners_weighted": won,
        "winners_plain": plain,
        "won_by_heaviest": sum(
            votes.get(election.winner) == max(votes.values())
            for election, votes in zip(elections, weights, strict=True)
        ),
        "credit": {"complying": complying, "defaulting": defaulting},
        "certificates": certificate_parts(season),
        "scores": total_scores(season),
    }
    plots = [winners_plot(won, plain), *credit_plots(complying, defaulting, season)]
    claims = election_claims(won, plain)
    return Study("elections", "Elections and scores", "", plots, numbers, claims)


def run_study(seeds: int = SEEDS, progress: Progress = lambda *_: None) -> Study:
    """Run all simulations and compare them with the paper."""
    steps = len(BOUNDS_US) + len(WANTED) + len(SWEEP_MS) + 3
    done = iter(range(1, steps + 1))
    saved = {}
    for name, bounds_us in BOUNDS_US.items():
        saved[name] = savings(bounds_us, seeds)
        progress(next(done), steps)
    points = []
    for wanted in WANTED:
        points.append(correlation_point(wanted, seeds))
        progress(next(done), steps)
    sweep = []
    for ms in SWEEP_MS:
        sweep.append(sweep_point((0.75 * ms, 1.25 * ms)))
        progress(next(done), steps)
    wan = [sweep_point(WAN_MS, members) for members in (5, 7, SWEEP_MEMBERS)]
    progress(next(done), steps)
    crashed = crash_savings(seeds)
    progress(next(done), steps)
    basics = run_elections_and_scores()
    claims = [*basics.claims, *failure_claims(points[-1], crashed)]
    claims += timeout_claims(sweep[0], wan[-1])
    attacks = attack_raft(draw_rtts_us(SEED, NEAR_US)[LEADER], LEADER)
    progress(next(done), steps)
    numbers: dict[str, object] = {
        "seeds": seeds,
        **basics.numbers,
        "winners_plain_hardened": winners(plain_elections(SEED, profile=Profile.HARDENED)),
        "savings": saved,
        "correlation": points,
        "crash": crashed,
        "timeouts": [*sweep, *wan],
    }
    return Study(
        "consensus",
        "Raft with weighted votes",
        f"{LEAD} Averages are over {seeds} seeds, with standard error.",
        [
            _saving_table(saved),
            saving_plot(saved),
            correlation_plot(points),
            crash_plot(crash(SEED)),
            timeout_plot(sweep),
            *basics.parts,
            _attack_table(attacks),
        ],
        {
            "lies": [{"lie": attack} | asdict(answer) for attack, answer in attacks.items()],
            "numbers": numbers,
        },
        claims,
    )


def _saving_table(saved: Mapping[str, Mapping[str, Mean]]) -> Table:
    """Tabulate the time saved by each quorum rule, with a column for each range of delays."""
    rows = []
    for kind in saved[next(iter(saved))]:
        estimates = (by_kind[kind] for by_kind in saved.values())
        rows.append((kind, *(f"{percent(e.mean)} \u00b1 {100 * e.error:.1f}" for e in estimates)))
    return Table(
        "Time saved over 200 rounds, by range of round trips",
        ("quorum rule", *saved),
        rows,
        "The narrow range is fitted to the paper's saving, so this table only compares the rules "
        "with each other. Any saving comes from differences between the links.",
    )


def _attack_table(attacks: Mapping[str, AttackOutcome]) -> Table:
    return Table(
        "One Byzantine member",
        ("attack", "outcome", "harm"),
        [
            (attack, result.outcome, "yes" if result.harm else "no")
            for attack, result in attacks.items()
        ],
        "Raft trusts its members, and the paper excludes malicious ones (section 6). These attacks "
        "are outside its assumptions, and were run with real replicas:",
    )
