"""The learning environments follow their libraries' interfaces and agree with a signed ledger."""

import sys
import tomllib
from dataclasses import replace
from datetime import date
from pathlib import Path

import numpy as np
import pytest
from gymnasium.utils.env_checker import check_env
from pettingzoo.test import parallel_api_test, parallel_seed_test
from tests.support.searches import cases, search, sized

import gridpact
from gridpact.apps.api.training.funds import FundsBound
from gridpact.core.errors import InputError, SettingWarning
from gridpact.core.model import (
    AccountMode,
    AccountPolicy,
    CertificatePolicy,
    FeePayer,
    Forecasting,
    MeteringPolicy,
    Quoting,
    Reporting,
    Settlement,
    TieRule,
)
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.grid import CurtailmentRule
from gridpact.simulation.scenario import builtin_scenario, load_profiles, load_scenario

FILE = Path(gridpact.__file__).parent / "data/templates/village/scenario.toml"
VILLAGE = replace(load_scenario(FILE), days=3)
IDLE = np.zeros(3, np.float32)


def change_members(scenario, **changes):
    members = tuple(replace(member, **changes) for member in scenario.members)
    return replace(scenario, members=members)


def play(env, seed=0, *, default=False):
    """Run an episode with random or default actions; return each agent's total in nano."""
    rng = np.random.default_rng(seed)
    _, infos = env.reset(seed=seed)
    totals = dict.fromkeys(env.agents, 0)
    while env.agents:
        actions = {
            name: infos[name]["default_action"] if default else rng.uniform(-1, 1, 3)
            for name in env.agents
        }
        observations, rewards, _, _, infos = env.step(actions)
        for name, reward in rewards.items():
            assert observations[name] in env.observation_space(name)
            assert round(reward * 10**9) == infos[name]["reward_nano"]
            totals[name] += infos[name]["reward_nano"]
    return totals


def sum_bills(result, names):
    totals = dict.fromkeys(names, 0)
    for name, amount_nano in result.bill_lines.select("participant", "amount_nano").rows():
        if name in totals:
            totals[name] += amount_nano
    return totals


def test_pettingzoo_accepts_the_environment():
    parallel_api_test(gridpact.parallel_env(VILLAGE), num_cycles=30)
    parallel_seed_test(lambda: gridpact.parallel_env(VILLAGE))


def test_gymnasium_accepts_the_view_of_one_member():
    check_env(gridpact.member_env(VILLAGE, "ben"), skip_render_check=True)


POOR = change_members(VILLAGE, account=AccountPolicy(AccountMode.PREPAID, 0, 300_000))
ADAPTIVE = replace(VILLAGE.members[0].agent, quoting=Quoting.ADAPTIVE)
VARIANTS = {
    "auction": VILLAGE,
    "low balances and late readings": replace(POOR, metering=MeteringPolicy(late_permille=300)),
    "firm": replace(VILLAGE, settlement=Settlement.FIRM, fee_payer=FeePayer.SHARED),
    "adaptive neighbours": change_members(VILLAGE, agent=ADAPTIVE),
    "lots": replace(VILLAGE, mechanism="listing", members=VILLAGE.members[::-1]),
    "muda": replace(VILLAGE, mechanism="muda"),
    "pay as bid": replace(VILLAGE, mechanism="pay-as-bid"),
}
CASES = [pytest.param(scenario, id=name) for name, scenario in VARIANTS.items()]


@search
@pytest.mark.parametrize("scenario", CASES)
def test_rewards_add_up_to_the_bills_on_an_audited_ledger(scenario):
    scenario = replace(scenario, slot_length_s=sized(4 * 3600, scenario.slot_length_s))
    learners = ["ada", "ben", "cleo", "fritz"]
    env = gridpact.parallel_env(scenario, members=learners, days=[1, 2], episode_days=2)
    totals = play(env)
    with env.replay() as result:
        assert result.audit().ok
        assert result.slots["traded_wh"].sum() > 0
        assert totals == sum_bills(result, learners)


@pytest.mark.parametrize("name", ["low balances and late readings", "firm"])
def test_an_episode_that_leaves_the_arrays_earns_the_same(name, monkeypatch):
    scenario = replace(VARIANTS[name], slot_length_s=3 * 3600)
    env = gridpact.parallel_env(scenario, days=[1, 2], episode_days=2)
    totals = play(env)
    assert env.engine == "arrays"
    monkeypatch.setattr("gridpact.simulation.study.market.MONEY_MAX_NANO", 10**11)
    env.reset()
    env.step(dict.fromkeys(env.agents, IDLE))
    assert env.engine == "arrays"
    assert play(env) == totals
    assert env.engine == "rules: the amounts of money could exceed 64 bits"


@cases("seed", range(1, 12, 4), [seed for seed in range(12) if seed % 4 != 1])
def test_skipping_late_readings_changes_no_reward(seed, monkeypatch):
    # These deposits last for part of an episode, so late readings begin to matter at some slot.
    account = AccountPolicy(AccountMode.PREPAID, 0, 700_000 * (1 + seed))
    scenario = replace(
        change_members(VILLAGE, account=account),
        metering=MeteringPolicy(late_permille=600),
        slot_length_s=3 * 3600,
    )
    skipping = play(gridpact.parallel_env(scenario, episode_days=3), seed)
    monkeypatch.setattr(FundsBound, "covers", lambda *_: False)
    assert play(gridpact.parallel_env(scenario, episode_days=3), seed) == skipping


def test_many_actions_are_decoded_like_single_ones():
    scenario = replace(builtin_scenario(), slot_length_s=6 * 3600, network=None, carbon=None)
    rewards = []
    for convert in (np.asarray, list):
        env, rng = gridpact.parallel_env(scenario), np.random.default_rng(1)
        env.reset(seed=1)
        for wrong in (np.array([0, np.nan, 0]), np.array([1.5, 0, 0]), np.ones(3, bool)):
            with pytest.raises(InputError):
                env.step(dict.fromkeys(env.agents, IDLE) | {env.agents[-1]: wrong})
        steps = [{name: convert(rng.uniform(-1, 1, 3)) for name in env.agents} for _ in range(4)]
        rewards.append([env.step(actions)[1] for actions in steps])
    assert rewards[0] == rewards[1]


@search
def test_rewards_add_up_to_the_bills_when_lines_are_congested():
    scenario = replace(builtin_scenario(), slot_length_s=sized(4, 1) * 3600, carbon=None)
    limits = replace(scenario.network.limits, loading_max_percent=8)
    network = replace(scenario.network, rule=CurtailmentRule.PRO_RATA, limits=limits)
    env = gridpact.parallel_env(replace(scenario, network=network))
    totals = play(env)
    with env.replay() as result:
        assert result.audit().ok
        assert len(result.cuts) > 0
        assert totals == sum_bills(result, totals)


def test_default_actions_reproduce_the_default_agents_of_version_2():
    content = tomllib.loads(FILE.read_text("utf-8")) | {"agents": {}, "days": 2}
    scenario = load_scenario(FILE, content)
    totals = play(gridpact.parallel_env(scenario, episode_days=2), scenario.seed, default=True)
    assert totals == sum_bills(gridpact.run(scenario, engine="memory"), totals)


def test_learners_start_from_quotes_that_follow_scarcity():
    agent = replace(VILLAGE.members[0].agent, quoting=Quoting.SCARCITY, shade_max_percent=0)
    scenario = change_members(VILLAGE, agent=agent)
    env = gridpact.parallel_env(scenario, days=[0])
    totals = play(env, default=True)
    ordinary = replace(scenario, days=1, seed=env.episode_scenario.seed)
    assert totals == sum_bills(gridpact.run(ordinary, engine="memory"), totals) != play(env)


def test_default_actions_give_the_bills_of_an_ordinary_run():
    env = gridpact.parallel_env(VILLAGE, days=[1, 2], episode_days=2)
    totals = play(env, default=True)
    ordinary = replace(VILLAGE, first_day=date(2024, 6, 9), days=2, seed=env.episode_scenario.seed)
    assert totals == sum_bills(gridpact.run(ordinary, engine="memory"), totals)
    assert totals != play(env)


@pytest.mark.parametrize("forecasting", [Forecasting.SEASONAL_NAIVE, Forecasting.BACKTESTED])
def test_observations_do_not_depend_on_the_future(forecasting):
    profiles, known = load_profiles(VILLAGE), 12
    load_wh = profiles.load_wh.copy()
    load_wh[:, profiles.history + known :] += 700

    def observe(data):
        scenario = replace(VILLAGE, profiles=data, forecasting=forecasting)
        env = gridpact.member_env(scenario, "ben", days=[0, 1], episode_days=2)
        steps = [env.reset(seed=1), *(env.step(IDLE) for _ in range(known + 1))]
        return [[*step[0], *step[-1]["default_action"]] for step in steps]

    before, after = observe(profiles), observe(replace(profiles, load_wh=load_wh))
    assert before[:-1] == after[:-1]
    assert before[-1] != after[-1]


def test_the_battery_follows_its_action():
    env = gridpact.member_env(VILLAGE, "ben", days=[0])

    def charge_kwh(power):
        env.reset(seed=0)
        observation = [env.step([0, 0, power]) for _ in range(13)][-1][0]
        return observation[env.observation_names.index("battery_kwh")]

    assert charge_kwh(1) > charge_kwh(-1) + 1


def test_episodes_use_only_the_chosen_days_and_follow_the_seed():
    env = gridpact.parallel_env(VILLAGE, days=[0, date(2024, 6, 10)])

    def start(**arguments):
        env.reset(**arguments)
        return env.episode_scenario.first_day.day, env.episode_scenario.seed

    starts = [start(seed=seed) for seed in range(8)]
    assert {day for day, _ in starts} == {8, 10}
    assert starts == [start(seed=seed) for seed in range(8)]
    assert start(options={"day": 2})[0] == 10
    with pytest.raises(InputError, match="no episode starts on 1"):
        start(options={"day": 1})


@pytest.mark.parametrize(
    "action", [[0, np.nan, 0], [0, np.inf, 0], [0, 1.5, 0], [0, 0], [IDLE], [0, [1], 0], "a", None]
)
def test_an_invalid_action_is_rejected_and_changes_nothing(action):
    env, untouched = (gridpact.parallel_env(VILLAGE, members=["ben", "ada"]) for _ in range(2))
    env.reset(seed=0)
    untouched.reset(seed=0)
    with pytest.raises(InputError, match=r"action of ada.* three numbers from -1 to 1"):
        env.step({"ben": [1, 1, 1], "ada": action})
    actions = {"ben": IDLE, "ada": IDLE}
    assert env.step(actions)[0]["ben"].tolist() == untouched.step(actions)[0]["ben"].tolist()


def test_calls_out_of_order_are_rejected():
    env = gridpact.parallel_env(VILLAGE, members=["ben"])
    with pytest.raises(InputError, match="call reset"):
        env.step({"ben": IDLE})
    env.reset()
    with pytest.raises(InputError, match="missing or unknown: 'ada', 'ben'"):
        env.step({"ada": IDLE})
    with pytest.raises(InputError, match="no episode has ended"):
        env.replay()
    play(env)
    with pytest.raises(InputError, match="call reset"):
        env.step({"ben": IDLE})


@pytest.mark.parametrize(
    ("changes", "arguments", "message"),
    [
        ({"mechanism": "sharing"}, {}, "has no order book"),
        ({"mechanism": "continuous"}, {}, "one gate, not 4"),
        ({"sealed_deposit_micro": 1}, {}, "sealed orders"),
        ({"certificates": CertificatePolicy(SCHEMES["granular"])}, {}, "premiums"),
        ({"metering": MeteringPolicy(Reporting.METERING_OPERATOR)}, {}, "after the day"),
        ({"forecasting": Forecasting.CERTAIN}, {}, "true values"),
        ({}, {"members": ["benn"]}, "did you mean 'ben'"),
        ({}, {"members": []}, "at least one member"),
        ({}, {"days": [3]}, "a number from 0 to 2"),
        ({}, {"days": [0, 2], "episode_days": 2}, "consecutive"),
        ({}, {"episode_days": 0}, "from 1 to 3"),
    ],
)
def test_unsupported_input_is_rejected_with_the_reason(changes, arguments, message):
    with pytest.raises(InputError, match=message):
        gridpact.parallel_env(replace(VILLAGE, **changes), **arguments)


def test_a_setting_without_effect_gives_a_warning():
    with pytest.warns(SettingWarning, match="tie"):
        gridpact.parallel_env(replace(VILLAGE, mechanism="muda", tie=TieRule.TIME))


def test_a_missing_extra_is_named(monkeypatch):
    monkeypatch.delitem(sys.modules, "gridpact.apps.api.training.environments", raising=False)
    monkeypatch.setitem(sys.modules, "pettingzoo", None)
    with pytest.raises(InputError, match=r"need pettingzoo.*\[learning\]"):
        gridpact.parallel_env(VILLAGE)
