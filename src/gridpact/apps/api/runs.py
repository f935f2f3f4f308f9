"""`gridpact.run`: simulate a scenario and return its results."""

import dataclasses
import warnings
from collections.abc import Mapping, Sequence
from numbers import Integral
from pathlib import Path
from typing import Any

from gridpact.apps.api.engines import check_engine_arguments, choose_engine, run_on_engine
from gridpact.apps.api.functions import Function, Strategies, add_functions, add_score, hide_frames
from gridpact.apps.api.results import Result
from gridpact.apps.api.run_folder import LEDGER, run_into_folder
from gridpact.apps.api.version_notice import note_old_version
from gridpact.core.arguments import PATH, check_types
from gridpact.core.errors import InputError, Problem, SettingWarning
from gridpact.core.model import CertificatePolicy, RunResult, Scenario
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.consensus_policy import ScoreFunction
from gridpact.core.output_files import is_unused
from gridpact.core.registry import MARKETS, load
from gridpact.core.scratch import make_scratch_folder, remove_scratch_folder
from gridpact.energy.metering.import_warnings import is_about_missing_data
from gridpact.markets.microgrid.io.days import BUILT_IN as MICROGRID_DAYS
from gridpact.node.engine.identity import EMBEDDED
from gridpact.simulation.reports.physics import describe_overload, grid_totals
from gridpact.simulation.runner.baseline import NETTING
from gridpact.simulation.runner.trade_log import TradeLog
from gridpact.simulation.scenario import (
    builtin_scenario,
    load_scenario,
    scenario_file,
)
from gridpact.simulation.scenario.dictionary import DICTIONARY, convert_dictionary
from gridpact.simulation.scenario.loader import BUILTIN
from gridpact.simulation.scenario.market_settings import OWN_RULE, in_market
from gridpact.simulation.scenario.setting_effects import is_about_setting
from gridpact.simulation.study import Study, run_study
from gridpact.simulation.study.physics import PhysicsCache

DAYS_MAX = 366
SEED_MAX = 2**63 - 1


@hide_frames
def run(  # noqa: PLR0913 - all but the first are optional keywords
    scenario: str | Path | Mapping[str, Any] | Scenario | None = None,
    *,
    out: str | Path | None = None,
    days: int | None = None,
    seed: int | None = None,
    engine: str | None = None,
    validators: int | None = None,
    profile: str | None = None,
    market: str | Function | None = None,
    certificates: str | None = None,
    strategy: Strategies | None = None,
    score: ScoreFunction | None = None,
) -> Result:
    """Simulate the days of a scenario: orders, clearing, ledger, grid, settlement, bills.

    Args:
        scenario: a TOML file, a dictionary with the same keys, a scenario object, the name of a
            built-in one such as `five-papers`, a market-specific input (for microgrids: a JSON
            file, `aeps22` or `rural-quarters`), or None for the built-in day.
        out: new or empty folder for the ledger, report and tables. Without it, the ledger is
            kept in a temporary folder that is deleted with the result.
        days: overrides the scenario's number of days.
        seed: overrides the scenario's seed. The homes of a `[population]` are drawn again, except
            in a scenario object, whose members are fixed.
        engine: the engine that orders transactions, one of `gridpact.consensus.engines.ENGINES`.
            `memory` writes no ledger; all engines except `memory` and `embedded` start one
            process per validator. This and the next two override the scenario's `[consensus]`; if
            neither names an engine, it is `embedded`.
        validators: number of validators for a networked engine, by default one. With a profile,
            the number of members that vote, from 3 to 150; by default all, up to 30.
        profile: `paper` or `hardened` starts no validators. Instead the members commit each round
            with the engine's protocol on a simulated network, for the tables `consensus` and
            `voters`. `none` removes the scenario's profile.
        market: overrides the scenario's market mechanism: a name, or a function that takes an
            `OrderBook` and returns one price or one for each trade.
        certificates: overrides the scenario's certificate scheme: `granular`, `eu-go` or `cn-gec`.
        strategy: a function that takes a `QuoteContext` and returns a price, a `Quote` or None;
            for all members, or in a dictionary by member.
        score: with a profile, a function that takes a `Standing` and returns the number that
            decides the member's seat or voting weight.

    Raises:
        InputError: the scenario, its data or the arguments are invalid; lists all problems.
        StoreError: the output could not be written.

    Warns:
        SettingWarning: a setting had no effect, a member's bids were rejected, a microgrid missed
            its storage target, firm settlement gave a gain without trade, or a limit of the grid
            was violated.
    """
    check_types(
        out=(out, PATH | None),
        engine=(engine, str | None),
        validators=(validators, Integral | None),
        profile=(profile, str | None),
    )
    problems = check_engine_arguments(scenario, engine, validators, profile)
    name, rule = (market, None) if isinstance(market, str) else (None, market)
    chosen = choose_scenario(
        scenario, days=days, seed=seed, market=name, certificates=certificates, problems=problems
    )
    chosen = add_score(chosen, score)
    choice = choose_engine(chosen, engine, validators, profile)
    if choice.validators is None:
        choice = choice._replace(validators=1)
    chosen = add_functions(chosen, rule, strategy, EMBEDDED if choice.profile else choice.engine)
    log = TradeLog()
    if out is not None:
        target = Path(out)
        if not is_unused(target):
            raise InputError([Problem("out", f"{target} is not an empty folder; name another")])
        result, _ = run_into_folder(chosen, target, choice=choice, trade_log=log)
        _warn_about_settings(result)
        return Result(result, trade_log=log)
    temporary = make_scratch_folder()
    try:
        finished = run_on_engine(chosen, temporary / LEDGER, choice, trade_log=log)
        _warn_about_settings(finished)
    except BaseException:
        remove_scratch_folder(temporary)
        raise
    return Result(finished, temporary, log)


@hide_frames
def study_scenario(scenario: Scenario, cache: PhysicsCache | None = None) -> Study:
    """Call `run_study`, and report errors in the same way as `gridpact.run`."""
    return run_study(scenario, cache)


def choose_scenario(
    scenario: str | Path | Mapping[str, Any] | Scenario | None,
    *,
    days: int | None,
    seed: int | None,
    market: str | None = None,
    certificates: str | None = None,
    prefix: str = "",
    problems: Sequence[Problem] = (),
) -> Scenario:
    """Load a scenario and apply the caller's overrides.

    Args:
        scenario: as for `run`.
        days: overrides the scenario's number of days.
        seed: overrides the scenario's seed.
        market: overrides the scenario's market mechanism.
        certificates: overrides the scenario's certificate scheme.
        prefix: prepended to argument names in error messages, such as `--`.
        problems: problems that the caller already found, to be reported with any others.

    Raises:
        InputError: the input is invalid; lists all problems.
    """
    check_types(
        scenario=(scenario, PATH | Mapping | Scenario | None),
        days=(days, Integral | None),
        seed=(seed, Integral | None),
        market=(market, str | None),
        certificates=(certificates, str | None),
    )
    days, seed = (None if value is None else int(value) for value in (days, seed))  # from NumPy
    if isinstance(scenario, Mapping):
        scenario = load_scenario(DICTIONARY, convert_dictionary(scenario), seed=seed)
    all_problems = list(problems)
    if days is not None and not 1 <= days <= DAYS_MAX:
        all_problems.append(Problem(f"{prefix}days", f"{days} is not in 1..{DAYS_MAX}"))
    if seed is not None and not 0 <= seed <= SEED_MAX:
        all_problems.append(Problem(f"{prefix}seed", f"{seed} is not in 0..{SEED_MAX}"))
    if market is not None and market not in MARKETS:
        names = ", ".join(MARKETS)
        all_problems.append(
            Problem(f"{prefix}market", f"{market!r} is not one of: {names}; {OWN_RULE}")
        )
        market = None
    if certificates is not None and certificates not in SCHEMES:
        names = ", ".join(SCHEMES)
        all_problems.append(
            Problem(f"{prefix}certificates", f"{certificates!r} is not one of: {names}")
        )
        certificates = None
    if market is None and _is_microgrid_day(scenario):
        market = "microgrid"
    try:
        chosen = _read(scenario, market, days or 1, seed)
    except InputError as error:
        raise InputError([*all_problems, *error.problems]) from error
    if all_problems:
        raise InputError(all_problems)
    if not _is_market_input(scenario, market):  # Such an input has no version to raise.
        note_old_version(chosen.version, chosen.name)
    policy = chosen.certificates
    if certificates is not None:
        scheme = SCHEMES[certificates]
        policy = dataclasses.replace(policy, scheme=scheme) if policy else CertificatePolicy(scheme)
    return dataclasses.replace(
        chosen,
        days=chosen.days if days is None else days,
        seed=chosen.seed if seed is None else seed,
        certificates=policy,
    )


def _is_microgrid_day(scenario: str | Path | Scenario | None) -> bool:
    """Return whether the argument names a built-in microgrid day, and no file of the user's."""
    is_name = isinstance(scenario, str | Path) and str(scenario) in MICROGRID_DAYS
    return is_name and not scenario_file(str(scenario)).is_file()


def _is_market_input(scenario: str | Path | Scenario | None, market: str | None) -> bool:
    """Return whether a market builds the scenario from an input of its own, or its own example."""
    if market is None or not MARKETS[market].scenarios or isinstance(scenario, Scenario):
        return False
    return scenario is None or scenario_file(scenario).suffix != ".toml"


def _read(
    scenario: str | Path | Scenario | None, market: str | None, days: int, seed: int | None
) -> Scenario:
    if isinstance(scenario, Scenario):
        return scenario if market is None else in_market(scenario, market)
    source = None if scenario is None else scenario_file(scenario)
    if market is not None and _is_market_input(source, market):
        made: Scenario = load(MARKETS[market].scenarios)(source, days)
        return made
    base = builtin_scenario() if source is None else load_scenario(source, seed=seed)
    argument = scenario if str(scenario) in BUILTIN else source
    base = dataclasses.replace(base, argument=str(argument or ""))
    return base if market is None else in_market(base, market)


def _warn_about_settings(result: RunResult) -> None:
    for remark in result.remarks:
        if is_about_setting(remark) or is_about_missing_data(remark) or NETTING in remark:
            warnings.warn(remark, SettingWarning, stacklevel=4)
    # The remarks already name the slots whose power flow has no solution.
    if (grid := grid_totals(result)) and grid.violations:
        warnings.warn(describe_overload(result), SettingWarning, stacklevel=4)
