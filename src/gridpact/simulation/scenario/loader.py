"""Loading of TOML scenario files into a validated `Scenario`, reporting all problems at once.

`docs/reference/scenario.md` lists all keys with their units, defaults and ranges.
"""

import re
from collections.abc import Mapping
from importlib import resources
from pathlib import Path
from typing import Any, NamedTuple

from gridpact.consensus.engines import ENGINES, NETWORK_ENGINES
from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model import (
    FeePayer,
    Forecasting,
    MeteringPolicy,
    Reporting,
    Scenario,
    Settlement,
    Tariff,
    TieRule,
)
from gridpact.core.registry import MARKETS
from gridpact.core.units import INT64_MAX, PERMILLE, SECONDS_PER_DAY
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE, parse_zone, row_of_days
from gridpact.energy.tables.toml_file import read_toml
from gridpact.energy.tables.toml_table import Findings, TableReader
from gridpact.ledger.rules.genesis import PARTICIPATION_MAX
from gridpact.ledger.scores.voting import DELEGATED
from gridpact.operations.agents.forecast import USED_DAYS
from gridpact.simulation.scenario import simbench
from gridpact.simulation.scenario.allowance_policy import read_allowances
from gridpact.simulation.scenario.carbon_policy import read_carbon
from gridpact.simulation.scenario.certificate_policy import read_certificates
from gridpact.simulation.scenario.connections import DataSources, read_network
from gridpact.simulation.scenario.consensus_tables import read_consensus, read_misconduct
from gridpact.simulation.scenario.grid_terms import read_grid_charges, read_import_limits
from gridpact.simulation.scenario.heating_tables import read_weather
from gridpact.simulation.scenario.homes import RunDays
from gridpact.simulation.scenario.market_settings import (
    ORDERS_PER_SLOT,
    check_market,
    get_default_tolerance_permille,
    refuse_keys_of_others,
    settings_reader,
)
from gridpact.simulation.scenario.members import read_members
from gridpact.simulation.scenario.price_level import compute_price_scale
from gridpact.simulation.scenario.profile_table import read_profile_source, read_zone
from gridpact.simulation.scenario.profiles import load_profiles, simbench_problems
from gridpact.simulation.scenario.series_tables import (
    add_series,
    list_series_warnings,
)
from gridpact.simulation.scenario.setting_effects import list_ineffective_settings
from gridpact.simulation.scenario.tariffs import OWN_PRICES, read_own_tariff, read_tariff

VERSION = 2
"""Latest version of a scenario. Versions differ in their rules and defaults."""
DAYS_MAX = 366
SLOT_LENGTH_MIN_S = 60
ORDERS_PER_SLOT_MAX = 100
SEALED_DEPOSIT_MAX_MICRO = 10**12
"""Maximum deposit per sealed order: a million units of currency."""
BUILTIN = {
    "rural-day": "data/scenarios/rural-day.toml",
    "rural-day-v1": "data/scenarios/rural-day-v1.toml",
    "five-papers": "data/scenarios/five-papers.toml",
    "xiong23": "papers/xiong23/scenario.toml",
    "wang24": "papers/wang24/scenario.toml",
    "cesdt23": "papers/cesdt23/scenario.toml",
}
"""The scenarios that ship with the package, and their files in it."""
TIES = {"pro_rata": TieRule.PRO_RATA, "time": TieRule.TIME}
VOTING = {name: name for name in ("fixed", "scores", "delegates")}
FEE_PAYERS = {
    "buyer": FeePayer.BUYER,
    "seller": FeePayer.SELLER,
    "shared": FeePayer.SHARED,
}
GATES_MAX = 60
"""Maximum number of gates per slot."""
SETTLEMENTS = {"metered": Settlement.METERED, "firm": Settlement.FIRM}
REPORTINGS = {"meter": Reporting.METER, "metering_operator": Reporting.METERING_OPERATOR}
DATA_ROOTS = frozenset(
    {"first_day", "days", "slot_length_s", "time_zone", "profiles", "agents", "participant"}
    | {"population"}
)
"""Top-level keys that determine which profile data are read."""


def scenario_file(path: str | Path) -> Path:
    """Return the file of a scenario that is named by its file, its folder or a built-in name."""
    path = Path(path)
    try:
        file = path / "scenario.toml" if path.is_dir() else path
        return _locate_builtin(str(path)) if str(path) in BUILTIN and not file.exists() else file
    except OSError:  # Reading the file will report the error.
        return path


def load_scenario(
    path: str | Path, content: Mapping[str, Any] | None = None, *, seed: int | None = None
) -> Scenario:
    """Read a scenario from a TOML file, or from `scenario.toml` in a folder.

    Args:
        path: the file or folder.
        content: parsed content to use instead of reading the file.
        seed: replaces the file's seed, also in drawing the homes of [population].

    Raises:
        InputError: all problems in the file, by table and key. The rows of its profile file are
            checked by `load_profiles`.
    """
    scenario, findings = _read(scenario_file(path), content, seed)
    if findings.problems:
        raise InputError(findings.problems)
    return scenario


def builtin_scenario(name: str = "rural-day", *, seed: int | None = None) -> Scenario:
    """Read a scenario that ships with the package, with its own seed or another.

    >>> builtin_scenario().name
    'rural-day'

    Raises:
        InputError: there is none of this name.
    """
    if name not in BUILTIN:
        message = f"{shown(name)} is not a built-in scenario; allowed: {', '.join(BUILTIN)}"
        raise InputError([Problem("scenario", message)])
    return load_scenario(_locate_builtin(name), seed=seed)


def _locate_builtin(name: str) -> Path:
    return Path(str(resources.files("gridpact"))) / BUILTIN[name]


class ValidationResult(NamedTuple):
    """Errors and warnings from validating a scenario and its files."""

    problems: tuple[Problem, ...]
    """Errors; empty if the scenario can run."""
    remarks: tuple[str, ...]
    """One sentence for each value that was repaired, assumed or skipped."""


def check_scenario(path: str | Path, engine: str | None = None) -> ValidationResult:
    """Validate a scenario and all its files without running it; `path` is as for `load_scenario`.

    The profiles are read even if other parts of the file are invalid, as long as the keys that
    select them are valid. Settings without an effect give warnings, also those that only `engine`
    ignores.
    """
    try:
        scenario, findings = _read(scenario_file(path))
    except InputError as error:
        return ValidationResult(error.problems, ())
    problems, remarks = findings.problems, findings.remarks
    if findings.roots.isdisjoint(DATA_ROOTS):
        try:
            profiles = load_profiles(scenario)
        except InputError as error:
            problems += error.problems
        else:
            remarks = [*profiles.remarks, *remarks]
            if not problems:
                problems += settings_reader(scenario.mechanism).check_bids(scenario, profiles)
    if not findings.problems:
        remarks = [*list_ineffective_settings(scenario, engine), *remarks]
        remarks += list_series_warnings(scenario)
        problems += _check_elections(scenario, engine)
    return ValidationResult(tuple(problems), tuple(remarks))


def _check_elections(scenario: Scenario, engine: str | None) -> list[Problem]:
    """Report an election of delegates that a network engine would reject when it starts."""
    if scenario.voting != DELEGATED or engine is None or ENGINES[engine].elects:
        return []
    able = ", ".join(name for name in NETWORK_ENGINES if ENGINES[name].elects)
    text = f"{engine} cannot run with elected delegates; use one of {able}, or another voting"
    return [Problem("market.voting", text)]


def _read_version(top: TableReader, name: str) -> int:
    """Read the version, and reject an unknown one, whose keys may have other meanings."""
    version = top.integer("version", 0, INT64_MAX, remedy=f"write version = {VERSION}")
    if top.faulty("version"):
        return VERSION
    if not 1 <= version <= VERSION:
        message = f"{version} is not a version that this release reads; allowed: 1 to {VERSION}"
        raise InputError([Problem(f"{name}: version", message)])
    return version


def _read(
    path: Path, content: Mapping[str, Any] | None = None, seed: int | None = None
) -> tuple[Scenario, Findings]:
    """Read a scenario and its problems; with problems, it contains placeholder values."""
    findings = Findings(path.name)
    top = TableReader(read_toml(path) if content is None else content, findings)
    version = _read_version(top, path.name)
    time_zone, slot_length_s = read_zone(top, default=None), _read_slot_length(top)
    source = top.table("profiles")
    profiles, tables = read_profile_source(source, path.parent, time_zone)
    of_grid = None if source.faulty("source") else not profiles.files
    _check_interval(top, slot_length_s, of_grid=bool(of_grid))
    network, market = top.table("network"), top.table("market")
    mechanism = market.choice("mechanism", {name: name for name in MARKETS}, default="auction")
    settings = settings_reader(mechanism)
    policy, connections = read_network(network, path.parent, version, of_grid=of_grid)
    first_day = top.day("first_day", FIRST_DATE, LAST_DATE)
    days = top.integer("days", 1, DAYS_MAX, default=1)
    settlement = market.choice("settlement", SETTLEMENTS, default="metered")
    is_metered = settlement is Settlement.METERED
    any_prices = is_metered if settings.any_prices is None else settings.any_prices
    tariff = _read_tariff_table(top, network, slot_length_s, any_prices=any_prices)
    currency = str(top.get_raw("currency"))
    tariff = add_series(tariff, top, path.parent, first_day, currency)

    def read_member_tariff(row: TableReader) -> Tariff | None:
        if not row.has("tariff"):
            return None
        if version < 2:
            row.problem("tariff", "version 1 has one tariff for all members; write version = 2")
            return None
        own = read_own_tariff(row.table("tariff"), tariff, slot_length_s, currency)
        own = add_series(own, row, path.parent, first_day, currency, OWN_PRICES)
        return None if own.inherited == OWN_PRICES else own

    zone = parse_zone(time_zone)
    run = RunDays(first_day, days, zone, row_of_days(first_day, days, zone, slot_length_s))
    offered = DataSources(
        of_grid=of_grid, tables=tables, has_network=policy is not None, connections=connections
    )
    own_seed = top.integer("seed", 0, INT64_MAX, default=1)
    seed = own_seed if seed is None else seed
    price_scale = compute_price_scale(tariff, version)
    members, forecasting = read_members(
        top,
        offered,
        run,
        lambda row: settings.member(row, slot_length_s),
        seed,
        version,
        read_member_tariff,
        float(price_scale),
    )
    is_like_real = version > 1 and forecasting is Forecasting.BACKTESTED
    has_season = top.table("agents").has("season_days")
    voting = market.choice("voting", VOTING, default="fixed")
    anchoring = top.table("anchoring")
    scenario = Scenario(
        version=version,
        name=top.name("name"),
        seed=seed,
        currency=_read_currency(top),
        time_zone=time_zone,
        first_day=first_day,
        days=days,
        slot_length_s=slot_length_s,
        market_id=market.name("id", default="local"),
        tie=market.choice("tie", TIES, default="pro_rata"),
        orders_per_slot=market.integer(
            "orders_per_slot", 1, ORDERS_PER_SLOT_MAX, default=ORDERS_PER_SLOT
        ),
        network=policy,
        tariff=tariff,
        profiles=profiles,
        members=members,
        forecasting=forecasting,
        metering=_read_metering(top.table("metering")),
        carbon=read_carbon(top.table("carbon"), path.parent, has_network=bool(policy), run=run),
        weather=read_weather(top, path.parent, profiles, run),
        certificates=read_certificates(top.table("certificates"), members),
        allowances=read_allowances(top, members, price_scale),
        grid_charges=read_grid_charges(
            top.table("grid_charges"), members, has_network=bool(policy)
        ),
        import_limits=read_import_limits(top.tables("import_limit"), slot_length_s),
        sealed_deposit_micro=_read_sealed_deposit(market),
        settlement=settlement,
        fee_payer=market.choice("fee_payer", FEE_PAYERS, default="buyer"),
        gates=market.integer("gates", 1, GATES_MAX, default=0),
        mechanism=mechanism,
        settings=settings.market(market, top.table("agents")),
        scores=market.boolean("scores", default=False),
        voting=voting,
        participation_permille=market.integer(
            "participation_permille", 0, PARTICIPATION_MAX, default=0
        ),
        tolerance_permille=_read_tolerance(market, version, scored=settings.scored),
        history_days=USED_DAYS if is_like_real and not has_season else 0,
        consensus=read_consensus(top.table("consensus"), elects=voting == DELEGATED),
        misconduct=tuple(read_misconduct(row, members) for row in top.tables("misconduct")),
        has_parent_chain=anchoring.boolean("parent", default=False),
    )
    refuse_keys_of_others(market)
    for table in (network, market, anchoring, top):
        table.finish()
    problems = [] if findings.problems else check_market(scenario)
    if of_grid and findings.roots.isdisjoint(DATA_ROOTS):
        problems += simbench_problems(scenario)
    for problem in problems:
        findings.add(problem.where, problem.message)
    return scenario, findings


def _read_tariff_table(
    top: TableReader, network: TableReader, slot_length_s: int, *, any_prices: bool
) -> Tariff:
    """Read the tariff in the currency that the file names, even if that is invalid."""
    currency = str(top.get_raw("currency"))
    table = top.table("tariff")
    region = network.name("region", default="local")
    return read_tariff(table, region, slot_length_s, currency=currency, any_prices=any_prices)


def _read_slot_length(top: TableReader) -> int:
    value = top.integer("slot_length_s", SLOT_LENGTH_MIN_S, SECONDS_PER_DAY, default=900)
    if SECONDS_PER_DAY % value:
        top.problem(
            "slot_length_s",
            f"{value} does not divide a day; allowed: divisors of {SECONDS_PER_DAY} from "
            f"{SLOT_LENGTH_MIN_S}; use 900, 1800 or 3600",
        )
        return simbench.INTERVAL_S
    return value


def _check_interval(top: TableReader, slot_length_s: int, *, of_grid: bool) -> None:
    if of_grid and slot_length_s % simbench.INTERVAL_S and not top.faulty("slot_length_s"):
        top.problem(
            "slot_length_s",
            f"{slot_length_s} is not a multiple of the SimBench profiles' interval; allowed: "
            f"multiples of {simbench.INTERVAL_S}; set slot_length_s = {simbench.INTERVAL_S}",
        )


def _read_currency(top: TableReader) -> str:
    allowed = "three capital letters, an ISO 4217 code such as 'EUR'"
    value = top.text("currency", allowed)
    if value and not re.fullmatch(r"[A-Z]{3}", value):
        top.problem("currency", f"{shown(value)} is not a currency; allowed: {allowed}; correct it")
    return value


def _read_sealed_deposit(market: TableReader) -> int:
    return market.integer(
        "sealed_deposit_micro",
        0,
        SEALED_DEPOSIT_MAX_MICRO,
        default=0,
        remedy="give micro-currency: a deposit of 0.10 is 100000",
    )


def _read_tolerance(market: TableReader, version: int, *, scored: bool) -> int:
    """Read the tolerated share of undelivered contract energy, which needs member scores."""
    score_settings = market.get_raw("scores"), market.get_raw("participation_permille")
    if not (scored or any(score_settings) or market.get_raw("voting") in {"scores", "delegates"}):
        market.refuse(("tolerance_permille",), "members are scored only with scores = true")
    return market.integer(
        "tolerance_permille", 0, PERMILLE, default=get_default_tolerance_permille(version)
    )


def _read_metering(table: TableReader) -> MeteringPolicy:
    policy = MeteringPolicy(
        reporting=table.choice("reporting", REPORTINGS, default="meter"),
        late_permille=table.integer("late_permille", 0, PERMILLE, default=0),
    )
    table.finish()
    return policy
