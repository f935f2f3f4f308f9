"""The members of a scenario file: their IDs, accounts, quoting strategies and assets.

The settings in [accounts], [agents] and [battery] apply to all members; a [[participant]] may
override single keys.
"""

from dataclasses import asdict, dataclass, replace
from datetime import date
from typing import TYPE_CHECKING

from gridpact.core.errors import closest, shown
from gridpact.core.model import (
    METER_SUFFIX,
    METERING_OPERATOR,
    OPERATOR,
    PRICE_AUTHORITY,
    AccountMode,
    AccountPolicy,
    AgentPolicy,
    Forecasting,
    Member,
    Plant,
    Quoting,
    Tariff,
)
from gridpact.core.model.carbon_allocations import FUEL_MG_PER_KWH
from gridpact.core.model.certificate_schemes import RENEWABLE
from gridpact.core.plugins import list_plugins
from gridpact.core.units import INT64_MAX, MG_PER_KWH_MAX, SECONDS_PER_HOUR
from gridpact.energy.metering.import_warnings import OTHER
from gridpact.energy.metering.series import series_problem
from gridpact.energy.metering.series_names import EXPORT, IMPORT, SUM
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE
from gridpact.energy.tables.toml_table import Findings, TableReader, refuse_shared
from gridpact.simulation.scenario import simbench
from gridpact.simulation.scenario.carbon_policy import REMEDY
from gridpact.simulation.scenario.connections import DataSources, no_supply, read_bus
from gridpact.simulation.scenario.generated_homes import Site, generate_homes
from gridpact.simulation.scenario.home_tables import PEAK_PREMIUM, read_common_home, read_home
from gridpact.simulation.scenario.preferences import read_preference, read_wish

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

    from gridpact.simulation.scenario.connections import Connections
    from gridpact.simulation.scenario.home_tables import CommonHome
    from gridpact.simulation.scenario.homes import RunDays

ID_MAX = 48 - len(METER_SUFFIX)
MONEY_MAX_MICRO = 10**15
"""Maximum deposit or credit limit: a thousand million units of currency."""
DEPOSITS_MAX_MICRO = INT64_MAX // 1000
"""Largest total of deposits that fits the ledger's integers in nano-currency."""
SEASON_DAYS_MAX = 28
PREMIUM_MAX_MICRO = 1_000_000
"""Maximum premium: 1 unit of currency per kWh."""
FIRST_PLANT = date(1850, 1, 1)
"""Earliest commissioning date, which predates any public electricity supply."""
DEFAULT_ACCOUNT = AccountPolicy(AccountMode.PREPAID, limit_micro=0, deposit_micro=50_000_000)
DEFAULT_AGENT = AgentPolicy(season_days=7, quoting=Quoting.TRUTHFUL, shade_max_percent=0)
DEFAULT_SHADE_PERCENT = 25
"""Default maximum shade of shaded and adaptive quoting."""
MODES = {
    "prepaid": AccountMode.PREPAID,
    "credit_limit": AccountMode.CREDIT_LIMIT,
    "postpaid": AccountMode.POSTPAID,
}
QUOTINGS: dict[str, Quoting | str] = {
    "truthful": Quoting.TRUTHFUL,
    "shaded": Quoting.SHADED,
    "random": Quoting.RANDOM,
    "adaptive": Quoting.ADAPTIVE,
    "scarcity": Quoting.SCARCITY,
}
QUOTINGS |= list_plugins("quoting", QUOTINGS)
SHADING = frozenset({Quoting.SHADED, Quoting.ADAPTIVE})
"""Quoting strategies that use `shade_max_percent`."""
FUELS = (*FUEL_MG_PER_KWH, OTHER)
TECHNOLOGIES = {name: name for name in (*RENEWABLE, *FUELS)}
FACTOR = "generation_mg_per_kwh"
FORECASTS = {
    "seasonal_naive": Forecasting.SEASONAL_NAIVE,
    "learned": Forecasting.LEARNED,
    "backtested": Forecasting.BACKTESTED,
}


@dataclass(frozen=True, slots=True)
class _Assets:
    """The load and plant of one participant."""

    load: str = ""
    pv: str = ""
    bus: str = ""
    load_nominal_w: int = 0
    pv_nominal_w: int = 0
    registers: bool = False
    plant: str = ""
    """Column of a separate generation meter, in addition to the connection's registers."""


@dataclass(frozen=True, slots=True)
class _Common:
    """Settings that apply to every member unless overridden."""

    account: AccountPolicy
    agent: AgentPolicy
    home: CommonHome
    wish: tuple[int, int]
    """Default seller preference, as (near, green) flags."""
    read_tariff: Callable[[TableReader], Tariff | None]
    """Reads a participant's own tariff, if it has one."""


def read_members(
    top: TableReader,
    offered: DataSources,
    run: RunDays,
    settings: Callable[[TableReader], object],
    seed: int = 1,
    version: int = 1,
    read_tariff: Callable[[TableReader], Tariff | None] = lambda _: None,
    price_scale: float = 1.0,
) -> tuple[tuple[Member, ...], Forecasting]:
    """Read all members and their forecasting method, recording problems in the reader.

    With SimBench profiles and no [[participant]], every load of the grid becomes a member, in ID
    order, and owns the PV plant that `simbench.owner_of_generator` assigns to it. `settings` reads
    a participant's market-specific keys, and `seed` draws the homes of [population].
    `price_scale` multiplies the default deposit.
    """
    accounts, agents = top.table("accounts"), top.table("agents")
    deposit_micro = round(DEFAULT_ACCOUNT.deposit_micro * price_scale)
    default_account = replace(DEFAULT_ACCOUNT, deposit_micro=deposit_micro)
    is_generated = top.has("population")
    if version >= 2 or offered.of_grid is False or is_generated:
        # Real members are billed after metering, and simulated ones stop bidding without money.
        default_account = replace(default_account, mode=AccountMode.POSTPAID)
    home = read_common_home(top, agents, run, version)
    quoting = Quoting.SCARCITY if version >= 2 else DEFAULT_AGENT.quoting
    common = _Common(
        _read_account(accounts, default_account),
        _read_agent(agents, replace(DEFAULT_AGENT, quoting=quoting)),
        home,
        read_wish(agents),
        read_tariff,
    )
    backtests = version > 1 and SECONDS_PER_HOUR % run.slots.length_s == 0
    default_forecast = "backtested" if backtests else "seasonal_naive"
    forecasting = agents.choice("forecast", FORECASTS, default=default_forecast)
    accounts.finish()
    agents.finish()
    rows = top.tables("participant")
    if offered.of_grid and not top.has("participant") and not is_generated:
        members = _build_grid_members(offered, common)
        _check_all_connected(top, members, offered.connections)
    else:
        if not (rows or is_generated or offered.of_grid is None or top.faulty("participant")):
            message = "is missing; add a [[participant]] for every member, or a [population]"
            top.problem("participant", message)
        members = tuple(_read_member(row, offered, common, settings) for row in rows)
        refuse_shared(rows, ("id",), "is the id of", "ids are unique: rename one")
        remedy = "a meter can belong to only one member: correct the name"
        refuse_shared(rows, ("load", "pv", "import", "export"), "is used by", remedy)
    if is_generated:
        # Unused device settings are no error here, because a sweep may begin at a share of 0.
        members += generate_homes(
            top,
            rows,
            offered,
            seed,
            lambda row, site: _read_member(row, offered, common, settings, site),
        )
    elif members and all(row.is_valid for row in rows):
        _check_homes_wanted(top, agents, members)
    deposits_micro = sum(member.account.deposit_micro for member in members)
    if deposits_micro > DEPOSITS_MAX_MICRO:
        top.problem(
            "accounts",
            f"the deposits add up to {deposits_micro} micro-currency; allowed: up to "
            f"{DEPOSITS_MAX_MICRO}, the ledger's maximum; lower deposit_micro",
        )
    return members, forecasting


def _read_account(table: TableReader, inherited: AccountPolicy) -> AccountPolicy:
    """Read the account keys of a table, with `inherited` as the defaults."""
    mode = table.choice("mode", MODES, default=_word(MODES, inherited.mode))
    limited = mode is AccountMode.CREDIT_LIMIT
    limit_micro = table.integer(
        "limit_micro",
        0,
        MONEY_MAX_MICRO,
        default=inherited.limit_micro if limited else 0,
        remedy="give micro-currency: a limit of 20 is 20000000",
    )
    if not table.faulty("mode", "limit_micro") and limited != (limit_micro > 0):
        table.problem(
            "limit_micro",
            f'{limit_micro} is not valid with mode = "{_word(MODES, mode)}"; allowed: above 0 '
            'with "credit_limit", absent or 0 otherwise; change one of the two',
        )
    deposit_micro = table.integer(
        "deposit_micro",
        0,
        MONEY_MAX_MICRO,
        default=inherited.deposit_micro,
        remedy="give micro-currency: a deposit of 50 is 50000000",
    )
    return AccountPolicy(mode, limit_micro, deposit_micro)


def _read_agent(table: TableReader, inherited: AgentPolicy) -> AgentPolicy:
    """Read the agent keys of a table, with `inherited` as the defaults."""
    quoting = table.choice("quoting", QUOTINGS, default=_word(QUOTINGS, inherited.quoting))
    shading = quoting in SHADING
    usual_percent = (
        inherited.shade_max_percent if inherited.quoting in SHADING else DEFAULT_SHADE_PERCENT
    )
    percent = table.integer("shade_max_percent", 0, 100, default=usual_percent if shading else 0)
    if percent and not shading and not table.faulty("quoting", "shade_max_percent"):
        table.problem(
            "shade_max_percent",
            f'{percent} has no meaning with quoting = "{_word(QUOTINGS, quoting)}"; allowed: '
            'absent or 0; remove it or set quoting = "shaded" or "adaptive"',
        )
    season_days = table.integer("season_days", 1, SEASON_DAYS_MAX, default=inherited.season_days)
    return AgentPolicy(season_days, quoting, percent)


def _word(choices: Mapping[str, object], wanted: object) -> str:
    return next(word for word, choice in choices.items() if choice == wanted)


def _build_grid_members(offered: DataSources, common: _Common) -> tuple[Member, ...]:
    """Make every load of SimBench's grid a participant, with the plant behind its meter."""
    plants = {owner: plant for plant, owner in simbench.owner_of_generator().items()}
    areas = simbench.feeder_of_bus() if any(common.wish) else {}
    members = []
    for name, load in sorted(simbench.grid_loads().items()):
        keys = {"id": name, "load": name, "pv": plants.get(name), "area": areas.get(load.bus)}
        row = TableReader({k: v for k, v in keys.items() if v}, Findings(""), "participant")
        members.append(
            _read_member(row, replace(offered, connections=None), common, lambda _: None)
        )
    return tuple(members)


def _check_all_connected(
    top: TableReader, members: tuple[Member, ...], places: Connections | None
) -> None:
    """Check that a network replacing SimBench's supplies the buses of all its loads."""
    if places is None:
        return
    absent = [member for member in members if member.bus not in places.buses]
    unsupplied = sorted({member.bus for member in members} & places.buses - places.supplied)
    if absent:
        top.problem(
            "network.reference",
            f"{places.reference} has no {absent[0].bus} for {absent[0].participant_id}, nor the "
            f"buses of {len(absent) - 1} other members; allowed: a network with the buses of "
            f"{simbench.REFERENCE}; correct it, or list each [[participant]] with its bus",
        )
    for bus in unsupplied:
        top.problem("network.reference", no_supply(bus, places))


def _check_homes_wanted(top: TableReader, agents: TableReader, members: tuple[Member, ...]) -> None:
    """Reject home settings that apply to no member."""
    homes = [member.home for member in members if member.home is not None]
    if top.has("battery") and all(home.battery is None for home in homes):
        top.problem(
            "battery",
            "no participant has this battery, which applies only to members with generation or "
            "own_battery = true; give a member pv or own_battery, or remove [battery]",
        )
    if not homes:
        agents.refuse(
            ("planning", PEAK_PREMIUM),
            "no participant has a battery, flexible load or vehicle to plan",
        )


def _read_member(
    row: TableReader,
    offered: DataSources,
    common: _Common,
    settings: Callable[[TableReader], object],
    site: Site | None = None,
) -> Member:
    participant_id = row.name("id", longest=ID_MAX)
    if participant_id.endswith(METER_SUFFIX):
        row.problem(
            "id",
            f"{shown(participant_id)} is the name of a meter; allowed: ids that do not end in "
            f"'{METER_SUFFIX}'; rename it",
        )
    if participant_id in (OPERATOR, PRICE_AUTHORITY, METERING_OPERATOR):
        row.problem(
            "id",
            f"{shown(participant_id)} is reserved for the market or metering operator; choose "
            "another id",
        )
    read_assets = _read_grid_assets if offered.of_grid else _read_csv_assets
    assets = read_assets(row, offered) if site is None else _Assets(**asdict(site))
    if offered.of_grid:
        row.refuse(("from", "to"), "only members with profiles from files can join or leave")
    from_day, to_day = (
        row.day(key, FIRST_DATE, LAST_DATE) if not offered.of_grid and row.has(key) else None
        for key in ("from", "to")
    )
    if from_day and to_day and to_day < from_day:
        row.problem("to", f"{to_day} is before from = {from_day}; swap or correct them")
    member = Member(
        participant_id=participant_id,
        bus=assets.bus,
        load_column=assets.load,
        pv_column=assets.pv,
        load_nominal_w=assets.load_nominal_w,
        pv_nominal_w=assets.pv_nominal_w,
        account=_read_account(row, common.account),
        agent=_read_agent(row, common.agent),
        home=read_home(row, common.home, owns_generation=bool(assets.pv)),
        settings=settings(row),
        registers=assets.registers,
        from_day=from_day,
        to_day=to_day,
        label=row.text("label", "a display name", default=""),
        plant=_read_plant(row, assets),
        premium_micro_per_kwh=(
            row.integer("premium_micro_per_kwh", 0, PREMIUM_MAX_MICRO)
            if row.has("premium_micro_per_kwh")
            else None
        ),
        preference=read_preference(row, common.wish),
        group=row.name("group", default=""),
        tariff=common.read_tariff(row),
    )
    row.finish()
    return member


def _read_plant(row: TableReader, assets: _Assets) -> Plant:
    """Read the properties of a member's plant that determine its certificates and its carbon."""
    keys = ("technology", "commissioned", FACTOR)
    if not assets.pv and row.is_valid:
        row.refuse(keys, "the participant has no plant; add pv or export")
        return Plant()
    technology = row.choice("technology", TECHNOLOGIES) if row.has("technology") else ""
    factor = row.integer(FACTOR, 0, MG_PER_KWH_MAX, remedy=REMEDY) if row.has(FACTOR) else None
    if factor is not None and technology not in FUELS and not row.faulty("technology", FACTOR):
        row.problem(
            FACTOR,
            f'{factor} is only for a plant that burns a fuel; set technology to "gas", "oil" or '
            '"other", or give the factor of all remaining plants in [carbon]',
        )
    return Plant(
        technology,
        row.day("commissioned", FIRST_PLANT, LAST_DATE) if row.has("commissioned") else None,
        assets.plant,
        factor,
    )


def _read_grid_assets(row: TableReader, offered: DataSources) -> _Assets:
    """Read a load and a plant by their grid names; the load determines the bus."""
    loads, plants = simbench.grid_loads(), simbench.grid_generators()
    load = loads.get(_read_unit_name(row, "load", loads, "a load", required=True))
    plant = plants.get(_read_unit_name(row, "pv", plants, "a PV plant", required=False))
    connections = offered.connections
    if load is None:
        row.has("bus")
        return _Assets()
    if plant is not None and plant.bus != load.bus:
        row.problem(
            "pv",
            f"{plant.name} is at {plant.bus}, but {load.name} is at {load.bus}; allowed: a plant "
            "behind the member's own meter; choose one at the same bus",
        )
    bus = load.bus if connections is None and not row.has("bus") else ""
    if not offered.has_network:
        row.refuse(("bus",), "the scenario has no network.reference")
    if connections is not None:
        bus = read_bus(row, connections, usual=load.bus)
        if (
            connections.reference == simbench.REFERENCE
            and bus not in {"", load.bus}
            and row.is_valid
        ):
            row.problem(
                "bus",
                f"{bus} is not where {load.name} is connected; allowed: {load.bus}; remove bus",
            )
    return _Assets(
        load=load.profile,
        pv=plant.profile if plant else "",
        bus=bus,
        load_nominal_w=load.nominal_w,
        pv_nominal_w=plant.nominal_w if plant else 0,
    )


def _read_csv_assets(row: TableReader, offered: DataSources) -> _Assets:
    """Read the load and generation columns, checking them if the files' columns are known."""
    of_connection = row.has("import") or row.has("export")
    columns = "the name of a column, or a list of columns to add up"
    keys = ("import", "export", "pv") if of_connection else ("load", "pv")
    plant = ""
    if of_connection:
        row.refuse(("load",), "import and export already give the energy at the grid connection")
        pv = row.text("export", columns, default="", joined=SUM)
        load = row.text("import", columns, default="" if pv else None, joined=SUM)
        plant = row.text("pv", columns, default="", joined=SUM)
        if plant and not pv and not row.faulty("export"):
            row.problem(
                "pv",
                "needs export, the connection's feed-in, as well as import; add it, or replace "
                "import with load if it is the household's total consumption",
            )
    else:
        pv = row.text("pv", columns, default="", joined=SUM)
        load = row.text("load", columns, default="" if pv else None, joined=SUM)
    for key, series in zip(keys, (load, pv, plant), strict=False):
        if series and offered.tables and (message := series_problem(offered.tables, series)):
            row.problem(key, message)
    registers = of_connection or (
        (not load or load.endswith(IMPORT)) and (not pv or pv.endswith(EXPORT))
    )
    bus = ""
    if offered.connections is not None:
        bus = read_bus(row, offered.connections)
    elif offered.has_network or offered.of_grid is None:
        bus = row.text("bus", "a bus", default="")
    else:
        row.refuse(("bus",), "the scenario has no network.reference")
    return _Assets(load=load, pv=pv, bus=bus, registers=registers, plant=plant)


def _read_unit_name(
    row: TableReader, key: str, names: Collection[str], kind: str, *, required: bool
) -> str:
    """Read the name of a unit of SimBench's grid; empty if it is absent or unknown."""
    allowed = f"{kind} of {simbench.REFERENCE}, such as {min(names)!r}"
    text = row.text(key, allowed, default=None if required else "")
    if text and text not in names:
        hint = closest(text, names)
        row.problem(key, f"{shown(text)} is not known; allowed: {allowed}{hint}")
        return ""
    return text
