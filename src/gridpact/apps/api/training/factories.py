"""`gridpact.parallel_env` and `gridpact.member_env`, which load the extra `learning` on use."""

# For `inspect.signature` of public names, since Gymnasium and PettingZoo are in an extra.
from __future__ import annotations  # noqa: TID251

import warnings
from collections.abc import Iterable
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from gridpact.apps.api.runs import choose_scenario
from gridpact.core.arguments import check_types
from gridpact.core.errors import InputError, Problem, SettingWarning, install
from gridpact.node.runtime.forks import call_in_new_process, has_inherited_polars
from gridpact.simulation.scenario import load_profiles
from gridpact.simulation.scenario.setting_effects import list_ineffective_settings

if TYPE_CHECKING:
    from collections.abc import Mapping
    from datetime import date
    from pathlib import Path

    from gridpact.apps.api.training.environments import MarketEnv, MemberEnv
    from gridpact.core.model import Scenario


def parallel_env(
    scenario: str | Path | Mapping[str, Any] | Scenario | None = None,
    *,
    members: Iterable[str] | None = None,
    days: Iterable[int | date] | None = None,
    episode_days: int = 1,
    steer_devices: bool = False,
) -> MarketEnv:
    """Return a PettingZoo `ParallelEnv` in which members trade one slot per step.

    Args:
        scenario: as for `run`.
        members: the members that learn; all if None. The others keep their strategy.
        days: the days that episodes use, as dates or numbers from 0; all if None.
        episode_days: number of consecutive days in an episode.
        steer_devices: whether members also steer their cars, deferrable loads and heat pump.

    Raises:
        InputError: the input is invalid or not supported, or the extra `learning` is missing.
    """
    check_types(members=(members, Iterable | None), days=(days, Iterable | None))
    try:
        from gridpact.apps.api.training.environments import MarketEnv
    except ModuleNotFoundError as error:
        text = f"learning environments need {error.name}; {install('learning')}"
        raise InputError([Problem("parallel_env", text)]) from error
    if has_inherited_polars():  # as in the workers of Gymnasium's AsyncVectorEnv
        chosen = call_in_new_process(_load_with_data, scenario)
    else:
        chosen = choose_scenario(scenario, days=None, seed=None)
    environment = MarketEnv(chosen, members, days, episode_days, steer_devices=steer_devices)
    for text in list_ineffective_settings(chosen):
        warnings.warn(text, SettingWarning, stacklevel=2)
    if chosen.grid_charges is not None:
        text = "grid_charges has no effect on rewards and quotes: only plans consider them"
        warnings.warn(text, SettingWarning, stacklevel=2)
    return environment


def _load_with_data(scenario: str | Path | Mapping[str, Any] | Scenario | None) -> Scenario:
    """Return a scenario that contains its profiles, so that running it reads no table."""
    chosen = choose_scenario(scenario, days=None, seed=None)
    return replace(chosen, profiles=load_profiles(chosen))


def member_env(
    scenario: str | Path | Mapping[str, Any] | Scenario | None,
    member: str,
    *,
    days: Iterable[int | date] | None = None,
    episode_days: int = 1,
    steer_devices: bool = False,
) -> MemberEnv:
    """Return a Gymnasium `Env` in which one member learns; see `parallel_env` for the arguments."""
    check_types(member=(member, str))
    market = parallel_env(
        scenario,
        members=[member],
        days=days,
        episode_days=episode_days,
        steer_devices=steer_devices,
    )
    from gridpact.apps.api.training.environments import MemberEnv  # known to be installed by now

    return MemberEnv(market)
