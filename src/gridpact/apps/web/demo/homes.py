"""The simulated homes that a guest can take over, in the demo village or in a scenario."""

from datetime import date, timedelta
from typing import NamedTuple

from gridpact.apps.web.data.folder import MarketFolder
from gridpact.core.text.translation import Message
from gridpact.lab.demo_village.village import match_households


class Home(NamedTuple):
    """A simulated member."""

    member: str
    """Id on the ledger."""
    profile: str
    """Name of its load in the scenario or the grid model, which `/homes/NAME` also accepts."""
    street: str
    """Empty in a scenario, whose members have no address."""
    label: str
    has_solar: bool
    number: int = 0
    """Its number in the village; 0 in a scenario."""


def list_homes(folder: MarketFolder) -> list[Home]:
    """Return the homes street by street."""
    if folder.simulation is not None:
        return [
            Home(name, name, "", name, bool(member.pv_column))
            for member in folder.simulation.scenario.members
            for name in [member.participant_id]
        ]
    people = folder.community.read().members if folder.community else []
    return [
        Home(
            person.id,
            home.load.name,
            home.street,
            home.address,
            home.plant is not None,
            home.number,
        )
        for person, home in match_households(people)
    ]


def suggest_homes(folder: MarketFolder) -> list[tuple[Home, Message]]:
    """Return the homes that a paper's demo suggests, with their roles; none in other folders."""
    if folder.paper is None:
        return []
    homes = {home.number: home for home in list_homes(folder)}
    roles = folder.paper.suggested_homes
    return [(homes[number], role.label) for number, role in roles.items() if number in homes]


def find_landing_page(folder: MarketFolder, home: Home) -> str:
    """Return the page that shows a suggested home's role; empty for any other home."""
    if folder.paper is None or home.number not in folder.paper.suggested_homes:
        return ""
    with folder.read_ledger() as view:
        unfinished = view.list_plans(view.genesis.markets[0])
    if not unfinished:
        return ""
    final = date.fromisoformat(unfinished[0].day.day) - timedelta(days=1)
    return folder.paper.suggested_homes[home.number].page.format(final=final)
