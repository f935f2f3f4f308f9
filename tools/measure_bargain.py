"""Count the seeded days on which a member of a `microgrid` market loses more than a cent.

Each day has its own street, with batteries and two retail prices. A gain compares the day with the
same agents without trade, and values the final energy by its best use alone on an equal next day.
"""

import argparse
import tempfile
import warnings
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import numpy as np
from msgspec.structs import replace

import gridpact
from gridpact.core.errors import SettingWarning
from gridpact.core.quantize import FloatArray
from gridpact.core.units import NANO_PER_CURRENCY, UWH_PER_WH
from gridpact.markets.microgrid.outcome import MicrogridOutcome
from gridpact.markets.microgrid.simulated.days import Data
from gridpact.markets.microgrid.simulated.paired_run import _price, _solve_alone
from gridpact.markets.microgrid.solver import programme_of, solve_alone
from gridpact.simulation.scenario import load_profiles, prices_of
from gridpact.simulation.scenario.homes import precharge_batteries

HOURS = np.arange(24)
SUN = np.maximum(0, np.sin((HOURS - 5.5) * np.pi / 13))
START = datetime(2025, 6, 2, tzinfo=UTC)
HISTORY_DAYS = 14
LOSS_EUR = 0.01


@dataclass(frozen=True)
class Street:
    """A typical day in kWh, by member and hour. The first members have the batteries."""

    load: FloatArray
    pv: FloatArray
    batteries: list[dict[str, int]]
    tariff: dict[str, Any]


def draw_block(rng: np.random.Generator, starts: list[int], kw_max: float) -> FloatArray:
    """Return a load that runs for two to four hours."""
    start = rng.choice(starts)
    is_on = (start <= HOURS) & (start + rng.integers(2, 5) > HOURS)
    return np.asarray(rng.uniform(0.15, 1) * kw_max * is_on)


def draw_street(seed: int) -> Street:
    """Return a mixed street, one whose gain needs batteries, or one with batteries on their own."""
    rng = np.random.default_rng(seed)
    members = int(rng.integers(3, 6))
    owners = int(rng.integers(1, 3))
    load, pv = np.zeros((2, members, 24))
    plant = rng.uniform(1, 6) * ((HOURS >= 10) & (HOURS < 15))
    for row in range(members):
        is_owner = row < owners
        if seed % 3 == 0:
            load[row] = rng.uniform(0.05, 0.35) + draw_block(rng, [5, 6, 7, 8], 1.2)
            load[row] += draw_block(rng, [10, 12, 14], 0.8) + draw_block(rng, [16, 18, 20, 22], 2)
            has_pv = rng.random() < (0.8 if is_owner else 0.35) or row == members - 1
            pv[row] = has_pv * rng.uniform(0.5, 6) * SUN
        elif row == members - 1:
            pv[row] = plant
        elif seed % 3 == 1 or not is_owner:
            load[row] = rng.uniform(0, 0.3 if is_owner else 0.03)
            load[row] += draw_block(rng, [5, 6, 17, 18, 19, 20, 21, 22], 2)
            pv[row] = (is_owner and rng.random() < 0.6) * rng.uniform(0.5, 2) * SUN
    batteries = []
    for capacity_wh in rng.integers(4000, 13_000, owners).tolist():
        power_w = round(capacity_wh * rng.uniform(0.3, 0.6))
        batteries.append({"capacity_wh": capacity_wh, "charge_w": power_w})
    retail, extra, feed_in, fee = rng.integers([24, 8, 5, 1], [35, 21, 11, 9]).tolist()
    first, end = [(17, 21), (6, 9), (6, 22)][rng.choice(3, p=[0.6, 0.2, 0.2])]
    peak = {"days": "all", "from": f"{first:02}:00", "to": f"{end:02}:00"}
    tariff = {"retail": retail / 100, "feed_in": feed_in / 100, "network_fee": fee / 100}
    tariff["window"] = [peak | {"retail": (retail + extra) / 100}]
    return Street(load, pv, batteries, tariff)


def write_scenario(folder: Path, seed: int, *, varies: bool) -> dict[str, Any]:
    """Write the profiles of a street whose days are equal or vary, and return its scenario."""
    street, rng = draw_street(seed), np.random.default_rng([seed, 1])
    names = [f"m{row}" for row in range(len(street.load))]

    def draw_factors(sigma: float, *shape: int) -> FloatArray:
        return rng.lognormal(-(sigma**2) / 2, sigma, shape) if varies else np.ones(shape)

    lines = [",".join(["time", *(f"{key}_{name}" for key in ("load", "pv") for name in names)])]
    for day in range(HISTORY_DAYS + 1):
        load = street.load * draw_factors(0.4, *street.load.shape)
        pv = street.pv * draw_factors(0.3, 1) * draw_factors(0.15, 24)
        for hour, values in enumerate(np.vstack([load, pv]).T):
            time = START + timedelta(days=day, hours=hour)
            lines.append(",".join([time.isoformat(), *(f"{kwh:.3f}" for kwh in values)]))
    file = folder / "street.csv"
    file.write_text("\n".join(lines) + "\n")
    members: list[dict[str, Any]] = [
        {"id": name, "load": f"load_{name}", "pv": f"pv_{name}"} for name in names
    ]
    for member, battery in zip(members, street.batteries, strict=False):
        member |= {"own_battery": True, "battery": battery}
    return {
        "version": 2,
        "name": "street",
        "currency": "EUR",
        "time_zone": "UTC",
        "first_day": START.date() + timedelta(HISTORY_DAYS),
        "slot_length_s": 3600,
        "market": {"mechanism": "microgrid"},
        "tariff": street.tariff,
        "accounts": {"mode": "postpaid"},
        "profiles": {"file": str(file), "time_column": "time", "unit": "kwh"},
        "participant": members,
    }


def compute_next_day_eur(data: Data, contents_uwh: list[int]) -> FloatArray:
    """Return each member's least cost alone on an equal day that begins with these contents."""
    bids = [
        replace(bid, storage=replace(bid.storage, content_start_uwh=uwh, content_end_uwh=0))
        for bid, uwh in zip(data.truth(0, 24), contents_uwh, strict=True)
    ]
    return np.asarray(solve_alone(programme_of(data.terms(0, 24), bids)).costs.sum(axis=1))


def measure_gains_eur(content: dict[str, Any]) -> FloatArray:
    """Run a day on a ledger, and return each member's gain."""
    run = gridpact.run(content, engine="memory")
    scenario, outcome = run.result.scenario, run.result.own
    if not isinstance(outcome, MicrogridOutcome) or any(slot.refused for slot in outcome.slots):
        raise SystemExit(f"a slot was not cleared: {run.result.remarks}")
    profiles = load_profiles(scenario)
    data = Data(precharge_batteries(scenario, profiles), profiles, prices_of(scenario, profiles))
    alone = _solve_alone(data)
    billed_nano = run.members["total_nano"].to_numpy()
    saved_nano = _price(data, alone)[0].sum(axis=1) + billed_nano
    later_alone = compute_next_day_eur(data, (alone.left_wh * UWH_PER_WH).tolist())
    later = compute_next_day_eur(data, list(outcome.slots[-1].content_uwh))
    return np.asarray(saved_nano / NANO_PER_CURRENCY + later_alone - later)


def main() -> None:
    """Print the days with a loss, and a summary."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--days", type=int, default=100, help="number of seeds, from 0")
    parser.add_argument("--vary", action="store_true", help="vary the days, so that forecasts err")
    options = parser.parse_args()
    warnings.simplefilter("ignore", SettingWarning)
    days = []
    with tempfile.TemporaryDirectory() as folder:
        for seed in range(options.days):
            days.append(measure_gains_eur(write_scenario(Path(folder), seed, varies=options.vary)))
            if days[-1].min() < -LOSS_EUR:
                print(f"seed {seed}: gains {days[-1].round(2).tolist()} EUR", flush=True)
    least = np.array([gains.min() for gains in days])
    print(f"days with a loss: {(least < -LOSS_EUR).sum()} of {len(days)}")
    print(f"lowest gain: {least.min():.2f} EUR")
    print(f"mean gain of a street: {np.mean([gains.sum() for gains in days]):.2f} EUR")


if __name__ == "__main__":
    main()
