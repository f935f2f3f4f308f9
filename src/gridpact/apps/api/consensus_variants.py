"""`compare_consensus`: a user's scores and protocols in the closed loop, beside the papers'."""

import warnings
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from numbers import Integral
from pathlib import Path
from typing import Any

from gridpact.apps.api.engines import NO_PROFILE, choose_engine
from gridpact.apps.api.functions import add_score, hide_frames
from gridpact.apps.api.runs import choose_scenario
from gridpact.consensus.engines import PAPER_ENGINES, REPLICA_ENGINES
from gridpact.consensus.raft import Profile
from gridpact.core.arguments import PATH, check_types
from gridpact.core.errors import InputError, Problem, SettingWarning
from gridpact.core.model import Scenario
from gridpact.core.user_functions import show_value
from gridpact.lab.closed_loop.elections import Elections
from gridpact.ledger.scores.voting import DELEGATED
from gridpact.papers.loop_comparison import ConsensusComparison, build_page, compare_runs
from gridpact.papers.loop_runs import LoopRun, create_voters, run_loop
from gridpact.papers.report import check_folder
from gridpact.simulation.scenario.consensus_tables import SCORES

Variant = Mapping[str, Any]
_KEYS = ("score", "engine", "profile")
_SEEDS_MAX = 100


@hide_frames
def compare_consensus(
    scenario: str | Path | Mapping[str, Any] | Scenario,
    variants: Mapping[str, Variant],
    *,
    seeds: int = 3,
    days: int | None = None,
    out: str | Path | None = None,
) -> ConsensusComparison:
    """Run your own scores or protocols with simulated voters, beside those of the papers.

    The papers' variants are the scenario's own engine, `sdbft`, and `raft` and `weighted-raft`
    unless a member proposes wrong blocks. If the market elects delegates, `score-dpos` and the
    other paper's score are added. Each variant takes one whole run for each seed.

    Args:
        scenario: as for `run`.
        variants: the settings of each variant by its name. `score` is a function of a `Standing`,
            `xiong23` or `wang24`. `engine` is a protocol, which may be a plug-in's. By default it
            is the scenario's, or else `score-dpos` with delegates and `weighted-raft` without.
            `profile` defaults to the scenario's for its own engine, and otherwise to `paper` if
            the engine has it.
        seeds: number of seeds, from 1 to 100, which begin with the scenario's.
        days: overrides the scenario's number of days.
        out: folder for an offline page, `index.html`, and its numbers, `study.json`.

    Raises:
        InputError: the scenario or the arguments are invalid, or a variant of yours has no quorum.
        StoreError: the output could not be written.

    Warns:
        SettingWarning: a setting had no effect on a variant of yours, or one of the papers' is
            left out because it has no quorum.
    """
    check_types(variants=(variants, Mapping), seeds=(seeds, Integral), out=(out, PATH | None))
    problems = []
    if not 1 <= seeds <= _SEEDS_MAX:
        problems.append(Problem("seeds", f"{seeds} is not in 1..{_SEEDS_MAX}"))
    first = choose_scenario(scenario, days=days, seed=None, problems=problems)
    references = _list_references(first)
    _check_variants(first, variants, references)
    if out is not None:
        check_folder(Path(out))
    later_seeds = range(first.seed + 1, first.seed + seeds)
    seeded = [first, *(choose_scenario(scenario, days=days, seed=seed) for seed in later_seeds)]

    def run_seeds(variant: Variant) -> list[LoopRun]:
        return [run_loop(_apply_variant(chosen, variant)) for chosen in seeded]

    own = {name: run_seeds(variant) for name, variant in variants.items()}
    remarks = [f"{name}: {warning}" for name, runs in own.items() for warning in runs[0].warnings]
    papers = {}
    for name, variant in references.items():
        try:
            papers[name] = run_seeds(variant)
        except InputError as error:  # A protocol that tolerates fewer faults must not end the rest.
            remarks.append(f"{name} is left out: {error.problems[0].message}")
    if not (own or papers):
        raise InputError([Problem("scenario", remark) for remark in remarks])
    for remark in remarks:
        warnings.warn(remark, SettingWarning, stacklevel=3)
    comparison = compare_runs(own, papers)
    if out is not None:
        build_page(comparison, own, papers, first.name).write(Path(out))
    return comparison


def _choose_default_engine(scenario: Scenario) -> str:
    if scenario.consensus.engine in REPLICA_ENGINES:
        return scenario.consensus.engine
    return "score-dpos" if scenario.voting == DELEGATED else "weighted-raft"


def _list_references(scenario: Scenario) -> dict[str, Variant]:
    """Return the papers' variants that can run the scenario."""
    default = _choose_default_engine(scenario)
    candidates = {name: {"engine": name} for name in (default, "raft", "weighted-raft", "sdbft")}
    if scenario.voting == DELEGATED:
        candidates["score-dpos"] = {"engine": "score-dpos"}
        other = "wang24" if scenario.consensus.score == "xiong23" else "xiong23"
        candidates[f"{default}, score {other}"] = {"score": other}
    references: dict[str, Variant] = {}
    for name, variant in candidates.items():
        if name == "sdbft":  # It faces every misconduct, so its problems are the scenario's.
            _apply_variant(scenario, variant)
        with suppress(InputError):
            create_voters(_apply_variant(scenario, variant))
            references[name] = variant
    return references


def _check_variants(
    scenario: Scenario, variants: Mapping[Any, Any], taken: Mapping[str, Variant]
) -> None:
    problems = []
    for name, variant in variants.items():
        where = f"variants[{show_value(name)}]"
        if not isinstance(name, str) or not name or name in taken:
            message = f"the name must be a text, and none of: {', '.join(taken)}"
            problems.append(Problem(where, message))
        elif not isinstance(variant, Mapping) or not set(variant) <= set(_KEYS):
            remedy = f"pass a dictionary with any of the keys {', '.join(_KEYS)}"
            problems.append(Problem(where, f"{show_value(variant)} is not a variant; {remedy}"))
        else:
            try:
                create_voters(_apply_variant(scenario, variant))
            except InputError as error:
                problems += [Problem(f"{where}.{p.where}", p.message) for p in error.problems]
    if problems:
        raise InputError(problems)


def _apply_variant(scenario: Scenario, variant: Variant) -> Scenario:
    """Return the scenario with a variant's voters; raise InputError if they cannot run."""
    score, engine, profile = map(variant.get, _KEYS)
    check_types(engine=(engine, str | None), profile=(profile, str | None))
    named = scenario.consensus
    engine = engine or _choose_default_engine(scenario)
    profile = profile or (named.profile if engine == named.engine else None)
    profile = profile or ("paper" if engine in PAPER_ENGINES else "hardened")
    if profile == NO_PROFILE:
        raise InputError([Problem("profile", 'voters are simulated; pass "paper" or "hardened"')])
    validators = choose_engine(scenario, engine, None, profile).validators
    policy = replace(named, engine=engine, profile=profile, validators=validators)
    if isinstance(score, str):
        scores = SCORES if scenario.voting == DELEGATED else ("xiong23",)
        if score not in scores:
            remedy = 'pass a function, "xiong23", or "wang24" if market.voting is "delegates"'
            raise InputError([Problem("score", f"{score!r} does not exist here; {remedy}")])
        scenario = replace(scenario, consensus=replace(policy, score=score))
    else:
        scenario = add_score(replace(scenario, consensus=policy), score)
    if score is not None and not Elections(scenario, (), engine, Profile(profile)).score_name:
        remedy = 'choose the engine "weighted-raft", or set market.voting = "delegates"'
        raise InputError([Problem("score", f"{engine} counts all votes equally; {remedy}")])
    return scenario
