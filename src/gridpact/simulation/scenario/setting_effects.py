"""The table of settings that have no effect in some markets or on some engines.

A scenario file rejects keys that its own market cannot read. The table covers the rest, and
scenarios that `--market` or Python code moved to another market. Released scenarios must keep
running, so each row gives a warning and no error. A setting at its default gives none.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from gridpact.consensus.engines import ENGINES
from gridpact.core.model import FeePayer, Forecasting, Quoting, Settlement, TieRule
from gridpact.core.model.assets import Planning
from gridpact.core.model.consensus_policy import ConsensusPolicy, Offence
from gridpact.core.model.grid import CurtailmentRule, GridLimits
from gridpact.core.model.grid_terms import list_controllable_w
from gridpact.core.model.scenario import CertificatePolicy
from gridpact.core.registry import MARKETS, Feature
from gridpact.ledger.scores.voting import BY_SCORE, DELEGATED, FIXED
from gridpact.simulation.scenario.grid_terms import has_one_local_grid
from gridpact.simulation.scenario.implausible_values import IMPLAUSIBLE, list_implausible_values
from gridpact.simulation.scenario.market_settings import (
    ORDERS_PER_SLOT,
    get_default_tolerance_permille,
    has_foreign_settings,
    settings_reader,
)
from gridpact.simulation.scenario.members import DEFAULT_AGENT
from gridpact.simulation.scenario.profiles import has_planners

if TYPE_CHECKING:
    from gridpact.core.model import AgentPolicy, HomePattern, Member, RunResult, Scenario
    from gridpact.core.model.assets import Battery

REJECTED = " rejected because "
MISSED_TARGET = " missed its final charge "
NO_EFFECT = " has no effect: "
_PREMIUM = "certificates.premium_micro_per_kwh"
_MISSING = {
    Feature.ORDER_BOOK: "has no order book",
    Feature.GATES: "has one gate, and its own rule for the network fee",
    Feature.TIES: "has no choice of how equal prices are served",
    Feature.FIXED_TRADES: "sends no trades to the grid operator before delivery",
    Feature.CONTRACTS: "has no contracts whose fulfilment could be scored",
    Feature.FORECASTS: "does not use the households' forecasts",
    Feature.QUOTES: "does not use the households' quotes",
    Feature.PREFERENCES: "does not pair members by preference",
    Feature.HOME_PLANS: "plans batteries by its own, simpler model",
    Feature.NET_METERS: "always meters a plant separately",
    Feature.LOCAL_PRICES: "has no local price per slot that households could learn",
    Feature.DEFAULTS: "has no simulated members that break their contracts",
}
"""Reason for a warning, by the feature that a market lacks."""


@dataclass(frozen=True, slots=True)
class _Setup:
    """A scenario with the engine that will run it."""

    scenario: Scenario
    engine: str | None
    """None if the engine is not chosen yet."""
    validators: int | None


_IsSet = Callable[["Scenario"], object]
_Obstacle = Callable[[_Setup], str]
"""Function that returns why a setting cannot take effect, or an empty string if it can."""


class _Row(NamedTuple):
    """A setting, and the conditions under which it does nothing."""

    key: str
    is_set: _IsSet
    obstacles: tuple[_Obstacle, ...]
    consequence: str = NO_EFFECT
    """The warning's phrase for the result; `NO_EFFECT` unless the setting has a side effect."""


def _needs(feature: Feature) -> _Obstacle:
    def explain(setup: _Setup) -> str:
        market = setup.scenario.mechanism
        lacks = feature in MARKETS[market].lacks
        return f"the {market} market {_MISSING[feature]}" if lacks else ""

    return explain


def _when(condition: _IsSet, reason: str) -> _Obstacle:
    return lambda setup: reason if condition(setup.scenario) else ""


def _any_member(condition: Callable[[Member], object]) -> _IsSet:
    return lambda scenario: any(map(condition, scenario.members))


def _any_agent(condition: Callable[[AgentPolicy], object]) -> _IsSet:
    return _any_member(lambda member: condition(member.agent))


def _any_home(condition: Callable[[HomePattern], object]) -> _IsSet:
    return _any_member(lambda member: member.home and condition(member.home))


def _any_battery(condition: Callable[[Battery], object]) -> _IsSet:
    return _any_home(lambda home: home.battery and condition(home.battery))


def _places_one_order(setup: _Setup) -> str:
    scenario = setup.scenario
    # In the block auction, each deferrable load is an order of its own.
    has_blocks = MARKETS[scenario.mechanism].solver and _any_home(lambda h: h.deferrable)(scenario)
    return "" if has_blocks else "simulated members place at most one order per slot"


def _scores_stay_zero(setup: _Setup) -> str:
    scenario = setup.scenario
    # Certificates, allowances and participation add to a score without any contract.
    if scenario.certificates or scenario.allowances or scenario.participation_permille:
        return ""
    return _needs(Feature.CONTRACTS)(setup)


def explain_unused_voting(engine: str | None) -> str:
    """Return why an engine does not vote by the ledger's weights; empty if it does."""
    if engine is None:
        return ""
    if not ENGINES[engine].network:
        return f"the {engine} engine has no validators that vote; choose an engine such as pbft"
    if not ENGINES[engine].weighted:
        return f"{engine} selects its voters itself and counts them equally"
    return ""


def _engine_ignores_weights(setup: _Setup) -> str:
    if setup.validators == 1 and setup.engine is not None and ENGINES[setup.engine].network:
        return "a single validator decides alone"
    return explain_unused_voting(setup.engine)


def _engine_promises_scores(setup: _Setup) -> str:
    if setup.engine is None or not ENGINES[setup.engine].named_after_scores:
        return ""
    return f'{setup.engine} uses no scores unless it is "{BY_SCORE}"'


def _engine_ignores_participation(setup: _Setup) -> str:
    if setup.engine is None or ENGINES[setup.engine].reports_participation:
        return ""
    able = " and ".join(name for name, engine in ENGINES.items() if engine.reports_participation)
    return f"only {able} report which validators took part, and the engine is {setup.engine}"


def _lacks_simulated_voters(setup: _Setup) -> str:
    return "" if setup.engine is None else "members vote only in a run with a profile"


def _has_rules_for_voters(scenario: Scenario) -> bool:
    named = scenario.consensus
    return named != ConsensusPolicy(named.engine, named.profile, named.validators)


def _ignores_forecasts(setup: _Setup) -> str:
    if (
        setup.scenario.mechanism == "sharing"
        and setup.scenario.version > 1
        and has_planners(setup.scenario)
    ):
        return ""
    reader = settings_reader(setup.scenario.mechanism)
    return _needs(Feature.FORECASTS)(setup) or reader.explain_unused_forecasts(setup.scenario)


def _joiner_lacks_history(setup: _Setup) -> str:
    scenario = setup.scenario
    if _ignores_forecasts(setup) or scenario.forecasting is Forecasting.CERTAIN:
        return ""
    for member in scenario.members:
        joins = (member.from_day - scenario.first_day).days if member.from_day else None
        if joins is not None and -member.agent.season_days < joins < scenario.days:
            return (
                f"earlier readings are skipped, so {member.participant_id} may order too little "
                f"for its first {member.agent.season_days} days; to shorten that, lower "
                "agents.season_days"
            )
    return ""


def _has_premium(scenario: Scenario) -> bool:
    return bool(scenario.certificates and scenario.certificates.premium_micro_per_kwh)


_BOOK, _GATES, _TRADES = map(_needs, (Feature.ORDER_BOOK, Feature.GATES, Feature.FIXED_TRADES))
_CONTRACTS, _PLANS = map(_needs, (Feature.CONTRACTS, Feature.HOME_PLANS))
_WEIGH_WEAR = (Planning.OPTIMISED, Planning.LOCAL_MARKET)
_NO_CERTIFICATES = _when(lambda s: not s.certificates, "the scenario has no [certificates]")
_NO_NETWORK = _when(lambda s: not s.network, "the scenario has no [network]")
_NO_CARBON = _when(lambda s: not s.carbon, "the scenario has no [carbon]")
_USUAL_PREMIUM_EVERY = CertificatePolicy.__dataclass_fields__["premium_every"].default

SETTINGS = (
    _Row("market.voting", lambda s: s.voting == BY_SCORE, (_scores_stay_zero,)),
    _Row(
        "market.voting",
        lambda s: s.voting != FIXED,
        (
            _engine_ignores_weights,
            _when(
                lambda s: s.days == 1,
                "voting weights change at the end of a day, and the run has only one",
            ),
        ),
    ),
    _Row("market.voting", lambda s: s.voting == FIXED, (_engine_promises_scores,), " is fixed: "),
    _Row("market.voting", lambda s: s.voting == DELEGATED, (_CONTRACTS,), " elects by name: "),
    _Row(
        "market.participation_permille",
        lambda s: s.participation_permille,
        (_engine_ignores_participation,),
        " rewards nobody: ",
    ),
    _Row("consensus", _has_rules_for_voters, (_lacks_simulated_voters,)),
    _Row(
        "misconduct of voters",
        lambda s: any(row.offence is not Offence.DEFAULT for row in s.misconduct),
        (_lacks_simulated_voters,),
    ),
    _Row(
        'misconduct "default"',
        lambda s: any(row.offence is Offence.DEFAULT for row in s.misconduct),
        (_needs(Feature.DEFAULTS),),
    ),
    _Row(
        "anchoring.parent",
        lambda s: s.has_parent_chain,
        (lambda setup: "the memory engine keeps no blocks" if setup.engine == "memory" else "",),
    ),
    _Row(
        "market.scores",
        lambda s: s.scores,
        (
            _scores_stay_zero,
            _when(lambda s: settings_reader(s.mechanism).scored, "this market always has scores"),
        ),
    ),
    _Row(
        "market.tolerance_permille",
        lambda s: s.tolerance_permille != get_default_tolerance_permille(s.version),
        (_CONTRACTS,),
    ),
    _Row("network.routing", lambda s: s.network and s.network.routing is not None, (_TRADES,)),
    _Row(
        "network.curtailment",
        lambda s: s.network and s.network.rule is CurtailmentRule.LAST_IN_FIRST_OUT,
        (_TRADES,),
    ),
    *(
        _Row(
            f"network.{name}",
            lambda s, name=name: (  # type: ignore[misc]
                s.network
                and s.network.rule is not None
                and getattr(s.network.limits, name) != getattr(GridLimits(), name)
            ),
            (_TRADES,),
            " is checked, but curtails nothing: ",
        )
        for name in ("vm_min_pu", "vm_max_pu", "loading_max_percent")
    ),
    _Row("market.tie", lambda s: s.tie is not TieRule.PRO_RATA, (_needs(Feature.TIES),)),
    _Row("market.settlement", lambda s: s.settlement is not Settlement.METERED, (_BOOK,)),
    _Row("market.sealed_deposit_micro", lambda s: s.sealed_deposit_micro, (_BOOK,)),
    _Row("market.fee_payer", lambda s: s.fee_payer is not FeePayer.BUYER, (_GATES,)),
    _Row("market.gates", lambda s: s.gates > 1, (_GATES,)),
    _Row(
        "market.orders_per_slot",
        lambda s: s.orders_per_slot != ORDERS_PER_SLOT,
        (_places_one_order,),
    ),
    _Row(
        "market.mechanism",
        has_foreign_settings,
        (lambda setup: f"{setup.scenario.mechanism} trades by its own defaults",),
        " was overridden, so the keys of the scenario's own market have no effect: ",
    ),
    _Row("carbon", lambda s: s.carbon, (_NO_NETWORK,)),
    _Row(
        "participant.generation_mg_per_kwh",
        _any_member(lambda member: member.plant.stated_mg_per_kwh is not None),
        (_NO_CARBON, _NO_NETWORK),
    ),
    _Row(
        "participant.technology",
        lambda s: s.has_fuels,
        (
            _when(
                lambda s: s.mechanism == "microgrid",
                "the microgrid market lets every plant but a turbine meet green demand",
            ),
        ),
        " names a fuel whose energy is traded as green: ",
    ),
    _Row("allowances", lambda s: s.allowances, (_NO_NETWORK, _NO_CARBON)),
    _Row(
        "allowances.allocation",
        lambda s: s.allowances and s.allowances.rate,
        (
            _when(
                lambda s: s.allowances and s.days <= s.allowances.cycle_days,
                "the first cycle allocates equally, and the run has no second one",
            ),
        ),
    ),
    _Row(
        "certificates.submetered",
        lambda s: s.version == 1 and s.certificates and not s.certificates.submetered,
        (_needs(Feature.NET_METERS),),
    ),
    _Row(
        "certificates.premium_every",
        lambda s: s.certificates and s.certificates.premium_every != _USUAL_PREMIUM_EVERY,
        (_when(lambda s: not _has_premium(s), f"{_PREMIUM} is 0"),),
    ),
    _Row(
        "participant.premium_micro_per_kwh",
        _any_member(lambda member: member.premium_micro_per_kwh),
        (_NO_CERTIFICATES,),
    ),
    _Row(
        "agents.forecast",
        lambda s: (
            s.forecasting is Forecasting.LEARNED
            or (s.version == 1 and s.forecasting is Forecasting.BACKTESTED)
        ),
        (_ignores_forecasts,),
    ),
    _Row(
        "agents.season_days",
        _any_agent(lambda agent: agent.season_days != DEFAULT_AGENT.season_days),
        (_ignores_forecasts,),
    ),
    _Row(
        "participant.from",
        _any_member(lambda member: member.from_day),
        (_joiner_lacks_history,),
        " leaves no history for forecasts: ",
    ),
    _Row(
        "agents.quoting",
        _any_agent(lambda agent: agent.quoting not in {Quoting.TRUTHFUL, Quoting.SCARCITY}),
        (_needs(Feature.QUOTES),),
    ),
    _Row(
        "agents.quoting",
        _any_agent(lambda agent: agent.quoting is Quoting.ADAPTIVE),
        (_BOOK,),
        " does not adapt: ",
    ),
    _Row(
        "agents.prefers",
        _any_member(lambda member: member.preference.near or member.preference.green),
        (_needs(Feature.PREFERENCES),),
    ),
    _Row("agents.planning", _any_home(lambda home: home.planning is Planning.OPTIMISED), (_PLANS,)),
    _Row("grid_charges", lambda s: s.grid_charges, (_PLANS,)),
    _Row(
        "grid_charges.distance_per_ohm",
        lambda s: s.grid_charges and s.grid_charges.distance_per_ohm_micro_per_kwh,
        (_NO_NETWORK,),
    ),
    _Row(
        "grid_charges.regional",
        lambda s: s.grid_charges and s.grid_charges.regional_micro_per_kwh,
        (_when(has_one_local_grid, "all members are in the same low-voltage grid"),),
    ),
    _Row(
        "import_limit",
        lambda s: s.import_limits,
        (
            _PLANS,
            _when(
                lambda s: not _any_home(list_controllable_w)(s),
                "no car, heat pump or battery can draw more than 4.2 kW",
            ),
        ),
    ),
    _Row(
        "agents.planning",
        lambda s: s.version == 1 and _any_home(lambda h: h.planning is Planning.LOCAL_MARKET)(s),
        (_needs(Feature.LOCAL_PRICES),),
        " uses only the tariff: ",
    ),
    _Row(
        "agents.peak_premium_micro_per_kwh",
        _any_home(lambda home: home.peak_premium_micro_per_kwh is not None),
        (
            _PLANS,
            _when(
                lambda s: not _any_home(lambda home: home.planning is Planning.LOCAL_MARKET)(s),
                'only planning = "local_market" considers it',
            ),
        ),
    ),
    _Row(
        "weather",
        lambda s: s.weather,
        (_when(lambda s: not _any_home(lambda h: h.heat_pump)(s), "nobody has a heat pump"),),
    ),
    _Row("participant.export_max_w", _any_home(lambda h: h.export_max_w is not None), (_PLANS,)),
    _Row(
        "battery.self_discharge_ppm_per_hour",
        _any_battery(lambda battery: battery.self_discharge_ppm_per_hour),
        (_PLANS,),
    ),
    _Row(
        "battery.wear_micro_per_kwh",
        _any_battery(lambda battery: battery.wear_micro_per_kwh),
        (
            _PLANS,
            _when(
                lambda s: not _any_home(lambda home: home.planning in _WEIGH_WEAR)(s),
                'only planning = "optimised" and "local_market" consider wear',
            ),
        ),
    ),
)
"""Settings that can be without effect. Of several rows with one key, the first match applies."""


def list_ineffective_settings(
    scenario: Scenario, engine: str | None = None, validators: int | None = None
) -> list[str]:
    """Return a warning for each setting that will have no effect, with the key and the reason.

    Without an engine, only the settings that no engine would use are listed; simulated voters add
    their own warnings. Those about implausible values follow.
    """
    setup = _Setup(scenario, engine, validators)
    warnings: dict[str, str] = {}
    for row in SETTINGS:
        if row.key not in warnings and row.is_set(scenario):
            reasons = (obstacle(setup) for obstacle in row.obstacles)
            if reason := next(filter(None, reasons), ""):
                warnings[row.key] = f"{row.key}{row.consequence}{reason}"
    return [*warnings.values(), *list_implausible_values(scenario)]


def is_about_setting(warn: str) -> bool:
    """Return whether a remark of a run is a warning about a setting."""
    starts = (f"{row.key}{row.consequence}" for row in SETTINGS)
    phrases = IMPLAUSIBLE, NO_EFFECT.rstrip(": "), REJECTED, MISSED_TARGET
    return any(phrase in warn for phrase in phrases) or warn.startswith(tuple(starts))


def list_idle_settings(result: RunResult) -> list[str]:
    """Return a warning for each setting that could have taken effect, but did not in a run."""
    scenario, warnings = result.scenario, []
    is_unequal = any(len(set(day.weights.values())) > 1 for day in result.scores[:-1])
    is_explained = any(warn.startswith("market.voting ") for warn in result.remarks)
    if scenario.voting == BY_SCORE and not is_unequal and not is_explained:
        reason = "the validators' scores were too close to give them different weights"
        warnings.append(f"market.voting{NO_EFFECT}{reason}")
    if result.certificates is not None and not result.certificates.premiums_nano:
        reason = (
            "members pay a premium only for granular certificates that replace uncertified "
            "energy, and no member could buy any"
        )
        if _has_premium(scenario):
            warnings.append(f"{_PREMIUM}{NO_EFFECT}{reason}")
        if any(member.premium_micro_per_kwh for member in scenario.members):
            warnings.append(f"participant.premium_micro_per_kwh{NO_EFFECT}{reason}")
    return warnings
