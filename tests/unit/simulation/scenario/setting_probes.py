"""A tiny scenario, one change of it for each setting, and the observable results of a run."""

import tomllib
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import date
from pathlib import Path
from typing import Any

from tests.unit.apps.cli.small_run import SCENARIO, write_scenario
from tests.unit.simulation.runner.small_day import FEEDER

from gridpact.core.model import RunResult, Scenario
from gridpact.simulation.scenario import load_scenario
from gridpact.simulation.scenario.market_settings import in_market

HOMES = 6
Keys = dict[str, object]
"""Values by dotted key; the keys of `participant` go to every member."""

BASE: Keys = {
    "first_day": date(2024, 3, 8),
    "slot_length_s": 14_400,
    "network.reference": "csv:feeder",
    "accounts.mode": "postpaid",
    "agents.season_days": 7,
    "agents.quoting": "truthful",
    "agents.shade_max_percent": 0,
}
CONGESTED: Keys = {"network.loading_max_percent": 1.0}
WEAK: Keys = {"network.reference": "csv:weak"}
HOURLY: Keys = {"slot_length_s": 3_600}
CARBON: Keys = {"carbon.import_mg_per_kwh": 500_000}
CERTIFIED: Keys = {"certificates.scheme": "granular"}
ALLOWANCES: Keys = CARBON | {"allowances.per_member_day": 3_000}
SCORED: Keys = {"market.scores": True}
TWO_DAYS: Keys = {"days": 2}
BY_SCORE: Keys = TWO_DAYS | {"market.voting": "scores"}
BATTERY: Keys = {"battery.capacity_wh": 2_000, "battery.charge_w": 500}
NIGHT_CHARGING: Keys = BATTERY | {
    "battery.allow_grid_charging": True,
    "tariff.window": [{"days": "all", "from": "00:00", "to": "04:00", "retail": 0.15}],
}
PARTLY_CERTIFIED: Keys = CERTIFIED | {"certificates.official_every": 2}
PREMIUM: Keys = PARTLY_CERTIFIED | {"certificates.premium_micro_per_kwh": 10_000}
THREE_DAYS: Keys = {"first_day": date(2024, 3, 7), "days": 3, "agents.season_days": 2}
"""Certificates are issued after a day is scored, so they move weights a day later."""


def write_inputs(folder: Path) -> Path:
    """Write the profiles and three feeders, and return the path of the scenario file."""
    for feeder, ohm_per_km in (("feeder", 0.2), ("weak", 40), ("reversed", 40)):
        (folder / feeder).mkdir()
        for name, text in FEEDER.items():
            table = text.format(ampere=0.06, r=ohm_per_km)
            (folder / feeder / name).write_text(table, encoding="utf-8")
    # Fed from the far end, the buyers are behind the weak line.
    (folder / "reversed/external_grids.csv").write_text("external_grid,bus\ngrid,far\n", "utf-8")
    return write_scenario(folder, homes=HOMES)


def build_scenario(path: Path, market: str, keys: Keys) -> Scenario:
    """Return the tiny scenario with some keys, moved to a market as by `run --market`."""
    content: dict[str, Any] = tomllib.loads(SCENARIO)
    content["participant"] = [
        {"id": f"home-{n}", "load": f"load_{n}", "bus": "far" if n % 2 else "near"}
        | ({"pv": f"pv_{n}"} if n % 2 else {})
        | {"area": "east" if n in {0, HOMES - 1} else "west"}
        for n in range(HOMES)
    ]
    for key, value in (BASE | keys).items():
        name, _, leaf = key.rpartition(".")
        tables = content.setdefault(name, {}) if name else content
        for table in tables if isinstance(tables, list) else [tables]:
            table[leaf] = value
    return in_market(load_scenario(path, content), market)


def observe_trading(result: RunResult) -> object:
    """Return everything that a run traded, metered, billed, routed, traced and certified."""
    return (
        [(bill.participant_id, bill.bill, list(bill.lines)) for bill in result.bills],
        [(note.participant_id, list(note.lines)) for note in result.credits],
        [(slot.state.trades, slot.state.traded_wh, slot.paths) for slot in result.slots],
        [slot.grid and (slot.grid.cuts, slot.grid.losses_wh) for slot in result.slots],
        result.carbon and result.carbon.slots,
        result.certificates,
        result.origins,
        result.allowance_statements,
    )


def observe_scores(result: RunResult) -> object:
    """Return the scores above zero."""
    days = [day.score_micro.items() for day in result.scores]
    return [(name, micro) for day in days for name, micro in day if micro]


def observe_weights(result: RunResult) -> object:
    """Return the unequal weights that came into force before the last day."""
    return [day.weights for day in result.scores[:-1] if len(set(day.weights.values())) > 1]


def observe_transactions(result: RunResult) -> object:
    """Return the number of transactions."""
    return result.ledger.transactions


@dataclass(frozen=True)
class Probe:
    """A change of one setting, and the result that shows its effect."""

    key: str
    value: object
    context: Keys = field(default_factory=dict)
    """Other keys of both runs."""
    observe: Callable[[RunResult], object] = observe_trading


PROBES = (
    Probe("market.tie", "time", HOURLY | {"market.settlement": "firm"}),
    Probe("market.orders_per_slot", 1),
    Probe("market.settlement", "firm"),
    Probe("market.sealed_deposit_micro", 1_000, observe=observe_transactions),
    Probe("market.fee_payer", "seller"),
    Probe("market.gates", 3, observe=observe_transactions),
    Probe("market.scores", value=True, observe=observe_scores),
    Probe("market.scores", value=True, context=CERTIFIED | TWO_DAYS, observe=observe_scores),
    Probe(
        "market.tolerance_permille",
        0,
        SCORED | {"market.tolerance_permille": 1_000},
        observe_scores,
    ),
    Probe("market.voting", "scores", TWO_DAYS, observe_weights),
    Probe("market.voting", "scores", CERTIFIED | THREE_DAYS, observe_weights),
    Probe("market.voting", "scores", ALLOWANCES | THREE_DAYS, observe_weights),
    Probe("market.voting", "scores", observe=observe_weights),
    Probe("network.routing", "greedy"),
    Probe("network.routing", "optimal"),
    Probe("network.routing", "greedy", BY_SCORE | CERTIFIED | ALLOWANCES),
    Probe("network.curtailment", "last_in_first_out", CONGESTED),
    Probe("network.loading_max_percent", 1.0),
    # Under metered settlement, an undervoltage is reported but curtails nothing.
    Probe(
        "network.vm_min_pu",
        0.99,
        {"network.reference": "csv:reversed", "market.settlement": "firm"},
    ),
    Probe("network.vm_max_pu", 1.01, WEAK),
    Probe("network.power_factor_permille", 700),
    Probe("carbon.import_mg_per_kwh", 500_000),
    Probe("certificates.scheme", "granular"),
    Probe("certificates.submetered", value=False, context=CERTIFIED),
    Probe("certificates.official_every", 2, CERTIFIED),
    Probe("certificates.premium_micro_per_kwh", 10_000, CERTIFIED),
    Probe("certificates.premium_micro_per_kwh", 10_000, PARTLY_CERTIFIED),
    Probe("certificates.premium_every", 2, CERTIFIED),
    Probe("certificates.premium_every", 2, PREMIUM),
    Probe("participant.premium_micro_per_kwh", 10_000),
    Probe("participant.premium_micro_per_kwh", 10_000, CERTIFIED),
    Probe("allowances.per_member_day", 3_000, CARBON),
    Probe("allowances.per_member_day", 3_000, CARBON | CERTIFIED | BY_SCORE),
    Probe("allowances.allocation", "history", ALLOWANCES | TWO_DAYS),
    Probe("allowances.allocation", "history", ALLOWANCES),
    Probe("metering.late_permille", 300),
    Probe("metering.late_permille", 300, {"metering.reporting": "metering_operator"}),
    Probe("metering.reporting", "metering_operator", observe=observe_transactions),
    Probe("agents.forecast", "backtested", HOURLY),
    Probe("agents.season_days", 2),
    Probe("agents.quoting", "random"),
    Probe("agents.prefers", "near", HOURLY | CERTIFIED),
    Probe("agents.planning", "optimised", BATTERY | {"battery.wear_micro_per_kwh": 900_000}),
    Probe("agents.peak_premium_micro_per_kwh", 900_000, BATTERY),
    Probe(
        "agents.peak_premium_micro_per_kwh",
        900_000,
        NIGHT_CHARGING | {"agents.planning": "local_market"},
    ),
    Probe("battery.self_discharge_ppm_per_hour", 20_000, BATTERY),
    Probe("battery.wear_micro_per_kwh", 900_000, BATTERY),
    Probe("battery.wear_micro_per_kwh", 900_000, BATTERY | {"agents.planning": "optimised"}),
    Probe(
        "participant.export_max_w",
        50,
        BATTERY | {"participant.own_battery": True, "battery.capacity_wh": 10},
    ),
)
