"""A community's choice of grid limits, and the transactions that put it on the ledger."""

from dataclasses import astuple
from typing import TYPE_CHECKING, Annotated

import msgspec
from msgspec import Meta

from gridpact.community.office import MARKET, Task
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import read_text
from gridpact.core.toml_text import parse_toml
from gridpact.core.units import W_PER_KW
from gridpact.ledger.grid.handlers import DeclareGridRules, may_declare_grid_rules
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.grid_limits import GridRules, grid_rules_key
from gridpact.ledger.rules.keys import closure_key
from gridpact.ledger.rules.paths import Connection, Routes, RoutesPayload, SetRoutes, routes_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.operations.carbon import read_buses

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from pathlib import Path

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office

GRID_LIMITS = "grid-limits.toml"
GRID_LIMITS_TEMPLATE = """\
# Grid limits. A change reaches the ledger with the next `gridpact community members`.
# With several validators, it is possible only until the first members are admitted.
enabled = true
voltage_percent = 10   # allowed deviation from the nominal voltage
loading_percent = 100  # allowed current of lines and transformers, relative to their rating
guaranteed_kw = 0.5    # no connection is limited to less
"""


class _Choice(msgspec.Struct, forbid_unknown_fields=True):
    """The contents of `GRID_LIMITS`."""

    enabled: bool = True
    voltage_percent: Annotated[float, Meta(ge=1, le=20)] = 10
    loading_percent: Annotated[int, Meta(ge=10, le=150)] = 100
    guaranteed_kw: Annotated[float, Meta(ge=0.1, le=1000)] = 0.5


def read_grid_rules(folder: Path) -> GridRules | None:
    """Return the rules that a folder's file states, or None; raise InputError if it is invalid."""
    path = folder / GRID_LIMITS
    if not path.exists():
        return None
    try:
        choice = msgspec.convert(parse_toml(read_text(path)), _Choice)
    except (ValueError, msgspec.ValidationError) as error:
        raise InputError([Problem(str(path), f"{error}; correct the file")]) from error
    return GridRules(
        1 if choice.enabled else 0,
        round(choice.voltage_percent * 10),
        choice.loading_percent,
        round(choice.guaranteed_kw * W_PER_KW),
    )


def plan_grid_rules(office: Office) -> tuple[list[Task], list[str]]:
    """Return the transaction that records a changed choice, and remarks for the treasurer."""
    wanted = read_grid_rules(office.folder)
    known = office.value(grid_rules_key(MARKET), GridRules)
    if wanted is None or wanted == known or not (known or wanted.enabled):
        return [], []
    if not office.genesis.network:
        return [], [f"{GRID_LIMITS} has no effect, because the community has no grid model"]
    if not may_declare_grid_rules(office.genesis, office.view, office.view.keys("metering/")):
        return [], [f"{GRID_LIMITS} is ignored: several validators keep their first choice"]
    return [Task(Kind.GRID_RULES, DeclareGridRules(MARKET, wanted), None, "grid limits")], [
        _describe(wanted)
    ]


def _describe(rules: GridRules) -> str:
    if not rules.enabled:
        return "grid limits end with the days that have been checked"
    return (
        f"grid limits keep the voltage within {rules.voltage_permille / 10:g} % and the loading "
        f"within {rules.loading_percent} %, and guarantee {rules.guaranteed_w / W_PER_KW:g} kW"
    )


def plan_routes(
    office: Office, people: Sequence[Person], buses: Mapping[str, str], planned: Sequence[Task]
) -> Iterator[Task]:
    """Yield the transaction that records the branches and members' busbars, if they changed.

    Args:
        buses: the buses that change or are confirmed, by member id.
        planned: the transactions that precede this one.
    """
    declared = (task.body.rules for task in planned if isinstance(task.body, DeclareGridRules))
    rules = next(declared, office.value(grid_rules_key(MARKET), GridRules))
    # The dry run of a move has no grid model.
    if rules is None or not (rules.enabled and office.genesis.network):
        return
    from gridpact.energy.grid.reference import load_network  # slow to import, and rarely needed
    from gridpact.energy.grid.route_network import route_network

    model = load_network(office.genesis.network, office.folder)
    network = route_network(model, rules.loading_percent)
    buses = {**read_buses(office.folder), **buses}
    members = {
        person.id: network.busbars[buses[person.id]]
        for person in people
        if closure_key(person.id) not in office.entries and buses.get(person.id) in network.busbars
    }
    routes = Routes(sorted(set(network.busbars.values())), list(map(astuple, network.branches)))
    stored = office.view.scan("connection/", Connection)
    known = {owner_of(key): connection.busbar for key, connection in stored.items()}
    if (routes, members) != (office.value(routes_key(MARKET), Routes), known):
        payload = RoutesPayload(routes, sorted(members.items()))
        yield Task(Kind.ROUTES, SetRoutes(MARKET, 0), payload, "the grid's routes")
