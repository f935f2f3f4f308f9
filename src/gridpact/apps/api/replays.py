"""A run whose members vote in a simulated protocol, as `gridpact run --profile` selects it."""

import dataclasses
import time
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.consensus.engines import VOTERS, VOTERS_DEFAULT
from gridpact.core.errors import InputError, Problem
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.scenario.setting_effects import adapt_to_replay

if TYPE_CHECKING:
    from gridpact.core.model import RunResult, Scenario
    from gridpact.simulation.runner.trade_log import TradeLog
    from gridpact.simulation.runner.trader import Progress


def run_with_profile(
    scenario: Scenario,
    folder: Path,
    progress: Progress | None = None,
    *,
    engine: str,
    validators: int | None,
    profile: str | None,
    trade_log: TradeLog | None,
) -> RunResult:
    """Run a scenario. With a profile, run it embedded, and replay it through the engine's protocol.

    Raises:
        InputError: the scenario's data are invalid, or it has too few members to vote.
    """
    if profile is None:
        return run_scenario(
            scenario, folder, progress, engine=engine, validators=validators, trade_log=trade_log
        )
    from gridpact.consensus.raft import Profile
    from gridpact.lab.closed_loop.market_rounds import replay_consensus

    members = len(scenario.members)
    voters = validators or max(min(members, VOTERS_DEFAULT), VOTERS.start)
    if voters > members:
        remedy = "choose fewer" if members in VOTERS else "add members, or leave out the profile"
        message = f"{voters} members must vote, but the scenario has {members}; {remedy}"
        raise InputError([Problem("validators", message)])
    result = run_scenario(scenario, folder, progress, trade_log=trade_log)
    started = time.perf_counter()
    consensus = replay_consensus(result, folder, engine, Profile(profile), voters)
    result.timings_s["consensus"] = time.perf_counter() - started
    remarks = adapt_to_replay(result.remarks, consensus)
    return dataclasses.replace(result, consensus=consensus, remarks=remarks)
