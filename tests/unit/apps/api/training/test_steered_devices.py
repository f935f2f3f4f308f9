"""Learning agents that steer cars, deferrable loads and heat pumps."""

from datetime import date

import numpy as np
import pytest
from tests.support.device_scenarios import BOILER, CAR, DISHWASHER, build_scenario

import gridpact
from gridpact.core.errors import InputError
from gridpact.simulation.study import run_study

DEVICES = {"heat_pump": {}, "vehicle": [CAR | {"discharge_w": 3000}]}
DEVICES |= {"deferrable": [DISHWASHER, BOILER]}
FLAT = {"retail": 0.3, "feed_in": 0.08, "network_fee": 0.05}


def make_env(*homes, **keys):
    return gridpact.parallel_env(build_scenario(*homes, **keys), episode_days=2, steer_devices=True)


def play(env, choose):
    """Play an episode; return each member's settled amount, and its reward in nano."""
    _, infos = env.reset(seed=1)
    settled, rewarded = dict.fromkeys(env.agents, 0), dict.fromkeys(env.agents, 0)
    while env.agents:
        actions = {name: choose(infos[name]["default_action"]) for name in env.agents}
        observations, rewards, _, _, infos = env.step(actions)
        for name, reward in rewards.items():
            assert env.observation_space(name).contains(observations[name])
            settled[name] += infos[name]["reward_nano"]
            rewarded[name] += round(reward * 1e9)
    return settled, rewarded


def test_spaces_grow_only_on_request():
    scenario = build_scenario(DEVICES)
    plain, steered = (gridpact.parallel_env(scenario, steer_devices=on) for on in (False, True))
    assert plain.action_space("home-0").shape == (3,)
    assert steered.observation_names[:16] == plain.observation_names
    steered.reset()
    for action in ([0] * 3, [0] * 5 + [2], [0] * 5 + [np.nan]):
        with pytest.raises(InputError):
            steered.step({"home-0": action})


def test_default_actions_repeat_the_plans():
    battery = {"battery": {"capacity_wh": 5000, "charge_w": 2500}}
    plannings = ("optimised", "arbitrage", "self_consumption")
    env = make_env(*(DEVICES | battery | {"planning": name} for name in plannings), {})
    settled, _ = play(env, lambda default: default)
    accounts = run_study(env.episode_scenario).accounts
    assert settled == {account.participant_id: account.total_nano for account in accounts}


def test_random_actions_meet_every_need_and_replay_on_a_ledger():
    env, rng = make_env(DEVICES, DEVICES), np.random.default_rng(3)
    settled, _ = play(env, lambda _: rng.uniform(-1, 1, 6))
    replayed = env.replay()
    assert settled == dict(replayed.members.select("participant", "total_nano").iter_rows())
    for home in replayed.result.homes:
        assert (home.shortfalls, home.cold_mkh) == ((), 0)
        assert home.vehicle_discharged_wh > 0


@pytest.mark.parametrize("value", [-1, 0, 1])
def test_no_action_gains_under_a_flat_tariff(value):
    env = make_env(DEVICES, tariff=FLAT, weather={"temperature_c": 0})
    _, planned = play(env, lambda default: default)
    settled, rewarded = play(env, lambda default: np.array([*default[:3], value, value, value]))
    assert rewarded["home-0"] <= planned["home-0"] + 5 * 300_000  # up to 5 Wh of rounding
    if value < 0:  # The bill alone would reward emptying the car on the last evening.
        assert settled["home-0"] > planned["home-0"]


def test_a_member_who_leaves_is_charged_as_at_the_end_of_an_episode(tmp_path):
    rows = (f"2016-01-{day} {hour:02}:00,300" for day in range(10, 22) for hour in range(24))
    (tmp_path / "homes.csv").write_text("\n".join(["start,load", *rows]))
    keys = {"profiles": {"source": "csv", "file": "homes.csv", "unit": "wh"}, "tariff": FLAT}

    def list_charges_nano(home, days):
        scenario = build_scenario(home, folder=tmp_path, weather={"temperature_c": 0}, **keys)
        env = gridpact.parallel_env(scenario, episode_days=days, steer_devices=True)
        env.reset(seed=1, options={"day": date(2016, 1, 20)})
        charges_nano = []
        while env.agents:
            *_, infos = env.step({name: [0, 0, 0, -1, -1, -1] for name in env.agents})
            charges_nano.append(infos["home-0"]["unserved_nano"])
        return charges_nano

    home = DEVICES | {"load": "load", "heat_pump": {"power_w": 300}}
    one_day = list_charges_nano(home, 1)
    assert one_day[-1] > sum(one_day[:-1]) > 0
    assert list_charges_nano(home | {"to": date(2016, 1, 20)}, 2) == one_day + [0] * 24


def test_cold_house_is_charged_for():
    pumps = ({"heat_pump": {"power_w": power_w}} for power_w in (3000, 300))
    envs = (make_env(pump, tariff=FLAT, weather={"temperature_c": 0}) for pump in pumps)
    (_, warm), (settled, cold) = (play(env, lambda default: default) for env in envs)
    assert cold["home-0"] < warm["home-0"] < settled["home-0"]


def test_waiting_for_an_import_limit_gains_nothing():
    car = {key: value for key, value in CAR.items() if key != "distance_km"}
    limit = {"from": "03:00", "to": "09:00"}
    env = make_env({"vehicle": [car | {"arrival_wh": 20_000}]}, tariff=FLAT, import_limit=[limit])
    billed, planned = play(env, lambda default: default)
    settled, rewarded = play(env, lambda default: np.array([*default[:3], 0, 0, 0]))
    assert settled["home-0"] > billed["home-0"]  # The car left short of charge.
    assert rewarded["home-0"] <= planned["home-0"]


def test_the_seed_of_a_reset_draws_the_trips():
    env = make_env({"vehicle": [CAR]})

    def draw(seed):
        env.reset(seed=seed)
        return run_study(env.episode_scenario).homes["vehicle_charged_wh"].item()

    def run(seed):
        scenario = build_scenario({"vehicle": [CAR]}, seed=seed)
        return run_study(scenario).homes["vehicle_charged_wh"].item()

    first, second = draw(None), draw(None)
    assert first == run(build_scenario({}).seed) != second
    assert draw(7) == draw(7) == run(7) != draw(2) == run(2)
