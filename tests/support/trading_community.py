"""A small trading community on a stepped clock, with hourly slots from 1 November 2026 in Vienna.

Ada (m1) and Ben (m3) each take a kWh an hour. Sun (m2) feeds in two from 8 to 16 o'clock.
"""

from datetime import timedelta

from tests.support import community_folder
from tests.support.community_folder import ADA, BEN, FIRST, SUN, with_sender
from tests.unit.apps.cli.small_run import call

from gridpact.community.office import SETTINGS, Office
from gridpact.ledger.rules.fuel_history import fuel_key

TABLE = (
    "Name;Zählpunkt;Richtung;von;bis;Anlage (kWp)\n"
    f"Ada Moser;{ADA};Verbrauch;;;\nSun GmbH;{SUN};Erzeugung;;;5\nBen Kern;{BEN};Verbrauch;;;\n"
)


def run(*arguments):
    """Run `gridpact` in this process, require success, and return its output."""
    done = call(*arguments)
    assert done.code == 0, done.out + done.err
    return done.out


def init(parent, market="auction", *options):
    """Create the folder `parent/c` without members. Later options override the defaults.

    The market estimates missing readings after three days, and the office bills the estimates.
    """
    folder = parent / "c"
    defaults = ("--start", FIRST, "--slot-minutes", 60, "--rehearsal", "stepped", "--unsealed")
    defaults += ("--term", "wait=3d")
    run("community", "init", folder, "--name", "Sonnfeld", "--market", market, *defaults, *options)
    path = folder / SETTINGS
    settings = path.read_text("utf-8").replace("final_values = true", "final_values = false")
    path.write_text(with_sender(settings), "utf-8")
    return folder


def state_solar(table):
    """Return a member table with a column of technologies, unless it has one."""
    header, *rows = table.splitlines()
    if "technolog" in header.lower():
        return table
    rows = [f"{row};{'' if 'Verbrauch' in row else 'pv-rooftop'}" for row in rows]
    return "\n".join([f"{header};Technologie", *rows, ""])


def admit(folder, table=TABLE, *options):
    """Read a member table. Where technologies count and no plant has a fuel, plants are solar."""
    office = Office.open(folder, may_lack_members=True)
    has_fuel = office.view.list_names(fuel_key(""))
    if (office.market.carbon or office.settings.certificates) and not has_fuel:
        table = state_solar(table)
    path = folder.parent / "members.csv"
    path.write_text(table, encoding="utf-8")
    return run("community", "members", folder, path, *options)


def found(parent, market="auction", *options, table=TABLE):
    """Create a community with its members, and return its office."""
    folder = init(parent, market, *options)
    admit(folder, table)
    return Office.open(folder)


def day_file(parent, day=FIRST, *, sun=2.0):
    """Write the grid operator's file of a day, in which Sun feeds in `sun` kWh an hour."""
    return community_folder.day_file(parent, day, sun=sun, ben=True)


def day(number):
    """Return a trading day; the first is 1."""
    return FIRST + timedelta(days=number - 1)
