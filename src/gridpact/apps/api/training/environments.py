"""The PettingZoo environment of a market, and the Gymnasium environment of one member."""

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

import gymnasium
import numpy as np
from gymnasium.spaces import Box
from pettingzoo import ParallelEnv

from gridpact.apps.api.results import Result
from gridpact.apps.api.run_folder import LEDGER
from gridpact.apps.api.runs import SEED_MAX
from gridpact.apps.api.training.coverage import list_unsupported, number_day, select_days
from gridpact.apps.api.training.devices import (
    ACTION_NAMES,
    DeviceObservation,
    UnservedEnergy,
    add_devices,
    decode_device_action,
)
from gridpact.apps.api.training.encoding import (
    MemberView,
    Observation,
    Observer,
    Vector,
    decode_actions,
)
from gridpact.apps.api.training.episode import Episode
from gridpact.apps.api.training.steering import Decisions, ReplayAgents
from gridpact.core.arguments import list_items
from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.scratch import make_scratch_folder, remove_scratch_folder
from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.runner.grid_operator import GridOperator
from gridpact.simulation.scenario import load_profiles
from gridpact.simulation.study import ARRAYS, list_uncovered

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping
    from datetime import date

    from gridpact.core.model import Scenario
    from gridpact.simulation.agents.commands import Commands

Info = dict[str, Any]
OBSERVATION_MAX = 1e15
"""Bound of all observed values. Bounds taken from the profiles would reveal future peaks."""


class MarketEnv(ParallelEnv[str, Vector, Vector]):  # type: ignore[misc]
    """A market in which some members learn and the others follow the scenario's strategy.

    A step is one slot. `gridpact.parallel_env` describes the arguments.
    """

    metadata: dict[str, Any] = {"name": "gridpact_v0", "render_modes": []}  # noqa: RUF012
    render_mode = None
    observation_names: tuple[str, ...] = Observation._fields

    def __init__(
        self,
        scenario: Scenario,
        members: Iterable[str] | None,
        days: Iterable[int | date] | None,
        episode_days: int,
        *,
        steer_devices: bool = False,
    ) -> None:
        rows = {member.participant_id: row for row, member in enumerate(scenario.members)}
        members = [members] if isinstance(members, str) else members
        names = rows if members is None else list_items("members", members)
        self.possible_agents = list(dict.fromkeys(names))
        problems = list_unsupported(scenario) + [
            Problem("members", f"{name!r} is not in the scenario{closest(str(name), rows)}")
            for name in self.possible_agents
            if name not in rows
        ]
        if not self.possible_agents:
            problems.append(Problem("members", "the list is empty; name at least one member"))
        chosen = range(scenario.days) if days is None else list_items("days", days)
        numbers = {number_day(scenario, day, "days") for day in chosen}
        if not isinstance(episode_days, int) or not 1 <= episode_days <= scenario.days:  # type: ignore[redundant-expr]
            text = f"{episode_days!r} is not a number of days from 1 to {scenario.days}"
            raise InputError([*problems, Problem("episode_days", text)])
        self.first_days = [
            day for day in sorted(numbers) if numbers.issuperset(range(day, day + episode_days))
        ]
        """Numbers of the days on which an episode can start."""
        if not self.first_days:
            text = f"no {episode_days} of them are consecutive; add days or lower episode_days"
            problems.append(Problem("days", text))
        if problems:
            raise InputError(problems)
        self._scenario, self._profiles = scenario, load_profiles(scenario)
        network = scenario.network
        self._lines = None if network is None else GridOperator(network, scenario.members)
        self._rows = {name: rows[name] for name in self.possible_agents}
        self._episode_days = episode_days
        self._rng = np.random.default_rng(scenario.seed)
        self._episode: Episode | None = None
        self._row_array = np.array(list(self._rows.values()))
        self.agents: list[str] = []
        self._steers_devices = steer_devices
        self._device_views: list[tuple[MemberView, Commands]] = []
        self._unserved: dict[str, UnservedEnergy] = {}
        if steer_devices:
            self.observation_names = Observation._fields + DeviceObservation._fields
        self.action_names = ACTION_NAMES if steer_devices else ACTION_NAMES[:3]
        shape = (len(self.observation_names),)
        self.observation_spaces = {
            name: Box(-OBSERVATION_MAX, OBSERVATION_MAX, shape) for name in self._rows
        }
        self.action_spaces = {name: Box(-1, 1, (len(self.action_names),)) for name in self._rows}

    def observation_space(self, agent: str) -> gymnasium.Space[Vector]:
        """Return the space of the values that `observation_names` lists."""
        return self.observation_spaces[agent]

    def action_space(self, agent: str) -> gymnasium.Space[Vector]:
        """Return the space of the values that `action_names` lists, each from -1 to 1."""
        return self.action_spaces[agent]

    def reset(
        self, seed: int | None = None, options: Info | None = None
    ) -> tuple[dict[str, Vector], dict[str, Info]]:
        """Start an episode, on a random day unless `options` has a `day`.

        Trips, the other members' quotes and late readings are those of a run with this seed.
        Without one, the first episode has the scenario's seed, and each later one draws its own.

        Raises:
            InputError: no episode can start on the given day.
        """
        day = (options or {}).get("day")
        first = None if day is None else number_day(self._scenario, day, "day")
        if first is not None and first not in self.first_days:
            text = f"no episode starts on {day!r}; choose one of first_days, such as"
            raise InputError([Problem("day", f"{text} {self.first_days[0]}")])
        if seed is not None:
            self._rng = np.random.default_rng(seed)
        elif self._episode is None:
            seed = self._scenario.seed
        else:
            seed = int(self._rng.integers(SEED_MAX))
        seeded = replace(self._scenario, seed=int(seed) % (SEED_MAX + 1))
        if first is None:
            first = int(self._rng.choice(self.first_days))
        selected = select_days(seeded, self._profiles, first, self._episode_days)
        # Once funds were short, later episodes would probably have to start again too.
        skips_late = self._episode is None or self._episode.skips_late
        self._episode = Episode(*selected, self._lines, skips_late=skips_late)
        self._observer = Observer(self._episode, self._row_array)
        self.agents = list(self.possible_agents)
        if self._steers_devices:
            self._unserved = {name: UnservedEnergy() for name in self._rows}
        return self._observe(self._episode)

    def step(
        self, actions: Mapping[str, Vector]
    ) -> tuple[
        dict[str, Vector], dict[str, float], dict[str, bool], dict[str, bool], dict[str, Info]
    ]:
        """Trade, deliver and settle one slot. Rewards are the settled amounts in currency.

        A member that steers devices also pays for the energy that they needed and did not get.

        Raises:
            InputError: no episode is running, or an action is missing or invalid; nothing changes.
        """
        episode = self._episode
        if episode is None or episode.loop.is_over:
            raise InputError([Problem("step", "no episode is running; call reset first")])
        if self._rows.keys() != actions.keys():
            wrong = sorted(map(repr, self._rows.keys() ^ actions.keys()))
            text = f"missing or unknown: {', '.join(wrong)}; give one action for each of agents"
            raise InputError([Problem("actions", text)])
        if self._steers_devices:
            decoded = [
                decode_device_action(name, actions[name], *view)
                for name, view in zip(self._rows, self._device_views, strict=True)
            ]
            decisions = Decisions.stack(self._row_array, decoded)
        else:
            decisions = decode_actions(list(self._rows), self._row_array, actions, self._views)
        amounts_nano = episode.step(decisions).amount_nano.tolist()
        observations, infos = self._observe(episode)
        rewards = {name: amounts_nano[row] / NANO_PER_CURRENCY for name, row in self._rows.items()}
        for name, unserved in self._unserved.items():
            row = self._rows[name]
            charge_nano = infos[name]["unserved_nano"] = unserved.charge_nano(episode, row)
            rewards[name] = (amounts_nano[row] - charge_nano) / NANO_PER_CURRENCY
        # The market goes on after the last slot, so an episode is truncated and never terminates.
        truncations: dict[str, bool] = dict.fromkeys(self._rows, episode.loop.is_over)
        if all(truncations.values()):
            self.agents = []
        return observations, rewards, dict.fromkeys(self._rows, False), truncations, infos

    @property
    def engine(self) -> str:
        """How the episode is computed: `arrays`, or `rules: ` followed by the reasons."""
        reasons = self._episode.reasons if self._episode else list_uncovered(self._scenario)
        return f"rules: {'; '.join(reasons)}" if reasons else ARRAYS

    @property
    def episode_scenario(self) -> Scenario:
        """The scenario with the days and seed of the current episode.

        Passing it to `gridpact.run` gives the result of the default strategy for comparison.
        """
        if self._episode is None:
            raise InputError([Problem("episode_scenario", "there is no episode; call reset first")])
        return self._episode.scenario

    def replay(self) -> Result:
        """Run the actions of the finished episode on a signed ledger, in a temporary folder.

        Raises:
            InputError: the episode has not ended.
        """
        episode = self._episode
        if episode is None or not episode.loop.is_over:
            text = "no episode has ended; call step until it is truncated"
            raise InputError([Problem("replay", text)])
        folder = make_scratch_folder()
        players: Callable[..., Any] = partial(ReplayAgents, episode.script)
        try:
            finished = run_scenario(
                episode.scenario, folder / LEDGER, validators=1, players=players
            )
        except BaseException:
            remove_scratch_folder(folder)
            raise
        return Result(finished, folder)

    def _observe(self, episode: Episode) -> tuple[dict[str, Vector], dict[str, Info]]:
        self._views = self._observer.build_views()
        observations: Iterable[Vector] = self._views.observations
        defaults: Iterable[Vector] = self._views.default_actions
        if self._steers_devices:
            views = zip(self._rows.values(), self._views.split(), strict=True)
            self._device_views = [add_devices(episode, row, view) for row, view in views]
            observations = [view.observation for view, _ in self._device_views]
            defaults = [view.default_action for view, _ in self._device_views]
        amounts_nano = episode.last.amount_nano[self._row_array].tolist()
        infos = {
            name: {"default_action": default, "reward_nano": amount_nano}
            for name, default, amount_nano in zip(self._rows, defaults, amounts_nano, strict=False)
        }
        return dict(zip(self._rows, observations, strict=False)), infos


class MemberEnv(gymnasium.Env[Vector, Vector]):
    """The Gymnasium view of a `MarketEnv` with one learning member."""

    observation_names: tuple[str, ...] = Observation._fields

    def __init__(self, market: MarketEnv) -> None:
        self.market = market
        self.observation_names, self.action_names = market.observation_names, market.action_names
        (self.member,) = market.possible_agents
        self.observation_space = market.observation_space(self.member)
        self.action_space = market.action_space(self.member)

    def reset(self, *, seed: int | None = None, options: Info | None = None) -> tuple[Vector, Info]:
        """Start an episode, as `MarketEnv.reset` does."""
        super().reset(seed=seed)
        observations, infos = self.market.reset(seed, options)
        return observations[self.member], infos[self.member]

    def step(self, action: Vector) -> tuple[Vector, float, bool, bool, Info]:
        """Trade, deliver and settle one slot, as `MarketEnv.step` does."""
        name = self.member
        observations, rewards, _, truncations, infos = self.market.step({name: action})
        return observations[name], rewards[name], False, truncations[name], infos[name]

    def replay(self) -> Result:
        """Run the finished episode on a signed ledger, as `MarketEnv.replay` does."""
        return self.market.replay()
