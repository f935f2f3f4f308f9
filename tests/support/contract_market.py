"""An organiser's market with one roof and three buyers.

Rosa feeds in 4 kWh each hour from 8 to 16 o'clock. Ada draws 1 kWh each hour, Ben 2 and Cyd 0.5.
"""

from datetime import date, timedelta

from tests.support.community_folder import FIRST, SUNNY, join, take, with_sender

from gridpact.community.actions.contracts import steps as actions
from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.members.directory import person_named, read_people
from gridpact.community.office import KEY, Office
from gridpact.community.settings import CONTRACTS, example
from gridpact.node.signer.keyfile import unlock

POINTS = {name: f"AT{n:031}" for n, name in enumerate(("Rosa", "Ada", "Ben", "Cyd"), 1)}
HOURLY_KWH = {"Rosa": 4, "Ada": 1, "Ben": 2, "Cyd": 0.5}
TABLE = "Name;Zählpunkt;Richtung;Straße;PLZ;Ort;IBAN\n" + "".join(
    f"{name};{point};{'Erzeugung' if name == 'Rosa' else 'Verbrauch'};Feldweg {n};4020;Linz;"
    f"{'AT483200000012345864' if name == 'Rosa' else ''}\n"
    for n, (name, point) in enumerate(POINTS.items(), 1)
)
SIGNED = date(2026, 10, 20)


def new_market(folder, table=TABLE):
    """Create the market in `folder / "c"`, with members and without contracts."""
    settings = with_sender(example("Sonnfeld", "Europe/Vienna", "de", market=CONTRACTS))
    create_community(folder / "c", settings, Founding(mechanism="contracts"), None)
    office = Office.open(folder / "c")
    join(office, table)
    return office


def person(office, name):
    return person_named(read_people(office.folder), name, "member")


def act(action, office, name, *arguments, today=SIGNED, **options):
    """Call a function of `actions` for a member."""
    key = unlock(office.folder / KEY)
    return action(office, person(office, name), key, today, *arguments, **options)


def sign_contract(office, buyer, percent, cents, *, seller="Rosa", today=SIGNED, **terms):
    """Offer a share from 1 November on, and accept it."""
    offer = act(
        actions.offer,
        office,
        seller,
        today=today,
        buyer=person(office, buyer),
        share_ppm=round(percent * 10_000),
        price_micro_per_kwh=round(cents * 10_000),
        **{"first_day": FIRST} | terms,
    )
    return act(actions.accept, office, buyer, offer.id, today=today)


def import_days(office, first=FIRST, count=30, hourly_kwh=HOURLY_KWH):
    """Import the hourly readings of some members; return the days that were settled."""
    rows = [";".join(["Zeit", *(POINTS[name] for name in hourly_kwh)])]
    for day in (first + timedelta(days=n) for n in range(count)):
        for hour in range(24):
            values = (kwh * (name != "Rosa" or hour in SUNNY) for name, kwh in hourly_kwh.items())
            cells = (f"{value:.2f}".replace(".", ",") for value in values)
            rows.append(";".join([f"{day:%d.%m.%Y} {hour:02}:00", *cells]))
    path = office.folder.parent / f"readings-{first}.csv"
    path.write_text("\n".join(rows) + "\n", encoding="utf-8")
    return take(office, path)
