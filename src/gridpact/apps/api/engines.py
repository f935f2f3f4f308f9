"""The choice of a run's engine and voters, and the run on them."""

from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.api.outside_checks import add_outside_checks, find_missing_packages
from gridpact.consensus.engines import ENGINES, VOTERS, VOTERS_DEFAULT, check_engine
from gridpact.core.errors import InputError, Problem
from gridpact.core.model.consensus_policy import Offence
from gridpact.node.engine.identity import EMBEDDED
from gridpact.simulation.runner import run_scenario

if TYPE_CHECKING:
    from gridpact.core.model import RunResult, Scenario
    from gridpact.simulation.runner.trade_log import TradeLog
    from gridpact.simulation.runner.trader import Progress

NO_PROFILE = "none"
"""The argument that removes a scenario's profile, so that its engine starts real validators."""


class EngineChoice(NamedTuple):
    """The engine of a run."""

    engine: str = EMBEDDED
    validators: int | None = None
    """Number of validators or of simulated candidates; None for the default."""
    profile: str | None = None
    """If given, the members vote in a simulation of the engine's protocol."""


EMBEDDED_CHOICE = EngineChoice()


def choose_engine(
    scenario: Scenario,
    engine: str | None,
    validators: int | None,
    profile: str | None,
    prefix: str = "",
) -> EngineChoice:
    """Return the engine that the scenario names, as far as the arguments do not override it.

    Args:
        prefix: prepended to argument names in error messages, such as `--`.

    Raises:
        InputError: the combination cannot run this scenario.
    """
    named = scenario.consensus
    engine = engine or named.engine or EMBEDDED
    if profile is None and engine in ENGINES and ENGINES[engine].network:
        profile = named.profile
    if profile == NO_PROFILE:
        profile = None
    # The scenario's number is meant either for simulated voters or for real validators.
    if validators is None and (profile is None) == (named.profile is None):
        validators = named.validators
    problems = check_engine(engine, validators, prefix, profile)
    members = len(scenario.members)
    if profile is not None and not problems:
        validators = validators or max(min(members, VOTERS_DEFAULT), VOTERS.start)
        if validators > members:
            remedy = "choose fewer" if members in VOTERS else "add members, or use no profile"
            message = f"{validators} members must vote, but the scenario has {members}; {remedy}"
            problems.append(Problem(f"{prefix}validators", message))
    needs_voters = any(row.offence is not Offence.DEFAULT for row in scenario.misconduct)
    # If the caller has removed the scenario's own profile, a warning says what that leaves out.
    if profile is None and named.profile is None and (needs_voters or callable(named.score)):
        message = 'needs simulated voters; choose an engine such as sdbft, and the profile "paper"'
        problems.append(Problem("misconduct" if needs_voters else "score", message))
    if problems := problems + find_missing_packages(scenario):
        raise InputError(problems)
    return EngineChoice(engine, validators, profile)


def check_engine_arguments(
    scenario: object,
    engine: str | None,
    validators: int | None,
    profile: str | None,
    prefix: str = "",
) -> list[Problem]:
    """Return the problems of the arguments that are certain before the scenario is read."""
    if profile is None and scenario is not None:
        validators = None  # Their limit depends on whether the scenario names a profile.
    profile = None if profile == NO_PROFILE else profile
    return [] if engine is None else check_engine(engine, validators, prefix, profile)


def run_on_engine(
    scenario: Scenario,
    folder: Path,
    choice: EngineChoice,
    progress: Progress | None = None,
    trade_log: TradeLog | None = None,
) -> RunResult:
    """Run a scenario with its ledger in `folder`, and then the outside checks that it asks for.

    Raises:
        InputError: the scenario's data are invalid, or its voters have no quorum.
    """
    engine, validators, profile = choice
    voters = None
    if profile is not None:
        from gridpact.consensus.raft import Profile
        from gridpact.lab.closed_loop.loop import ClosedLoop

        voters = ClosedLoop(scenario, engine, Profile(profile), validators or VOTERS_DEFAULT)
        engine = EMBEDDED
    result = run_scenario(
        scenario,
        folder,
        progress,
        engine=engine,
        validators=validators,
        trade_log=trade_log,
        voters=voters,
    )
    return add_outside_checks(result, folder)
