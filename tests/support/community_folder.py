"""A community's folder with two members, and the files that its treasurer has.

Ada takes a kWh each hour, Sun gives two from 8 to 16 o'clock; energy costs 12 cents and earns 10.
"""

from collections.abc import Iterable
from datetime import date, timedelta
from pathlib import Path

from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.actions.members.registration.update import apply_update, update_of
from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.database.connection import write_database
from gridpact.community.invoicing.tax_profile import read_profile
from gridpact.community.office import KEY, Office
from gridpact.community.settings import example
from gridpact.core.model import Bill
from gridpact.node.signer.keyfile import unlock

ADA, SUN, BEN = ("AT" + "0" * 30 + str(n) for n in (1, 2, 3))
TABLE = f"Name;Zählpunkt;Richtung;von\nAda Moser;{ADA};Verbrauch;\nSun GmbH;{SUN};Erzeugung;\n"
SUNS = f"Sun GmbH;{SUN};Erzeugung;\n"
FIRST, DAYS = date(2026, 11, 1), 30
TODAY = date(2026, 12, 3)
BOOKED = date(2026, 12, 17)
"""When the treasurer has the bank's file."""
SUNNY = range(8, 16)


def day_file(folder: Path, day: date, *, sun: float = 2.0, ben: bool = False) -> Path:
    """Write what meters saw on a day."""
    path = folder / f"{day}.csv"
    rows = [f"Zeit;{ADA};{SUN}" + f";{BEN}" * ben]
    for hour in range(24):
        given = f"{sun if hour in SUNNY else 0:.3f}".replace(".", ",")
        rows.append(f"{day:%d.%m.%Y} {hour:02}:00;1,000;{given}" + ";1,000" * ben)
    path.write_text("\n".join(rows) + "\n", encoding="utf-8")
    return path


def with_sender(settings: str) -> str:
    """Fill in what documents need of the community."""
    for name, text in (
        ("street", "Hauptplatz 1"),
        ("town", "Linz"),
        ("tax_number", "12 345/6789"),
        ("iban", "AT611904300234573201"),
    ):
        settings = settings.replace(f'{name} = ""', f'{name} = "{text}"')
    return settings


def new_office(folder: Path, table: str = TABLE, profile: Path | None = None) -> Office:
    """A community with two members."""
    own = read_profile(profile) if profile else None
    settings = example("Sonnfeld", "Europe/Vienna", "de", own, own_profile=bool(own)).replace(
        "delivered = 12", "delivered = 10"
    )
    create_community(folder / "c", with_sender(settings), Founding(), None, profile=profile)
    found = Office.open(folder / "c")
    join(found, table)
    return found


def join(office: Office, table: str) -> None:
    path = office.folder.parent / "members.csv"
    path.write_text(table, encoding="utf-8")
    apply_update(office, update_of(office, path), unlock(office.folder / KEY))


def take(office: Office, *files: Path) -> list[date]:
    """Import files; return the days that were settled."""
    found = import_of(office, files, {}, estimates=False)
    office.write(found.tasks, unlock(office.folder / KEY))
    return found.settled


def days_file(path: Path, days: Iterable[date]) -> Path:
    """Write several days into one file, which is read many times faster than a file for each."""
    tables = [day_file(path.parent, day).read_text("utf-8").splitlines() for day in days]
    path.write_text(
        "\n".join([tables[0][0], *(row for rows in tables for row in rows[1:])]), "utf-8"
    )
    return path


def month(office: Office) -> None:
    """All of November at once."""
    days = [FIRST + timedelta(days=n) for n in range(DAYS)]
    take(office, days_file(office.folder.parent / "november.csv", days))


def bill(office: Office, member: str, period: str = "2026-11") -> Bill:
    found = office.value(f"bill/{member}/{period}", Bill)
    assert found is not None
    return found


def statement(folder: Path, *rows: tuple[str, str]) -> Path:
    """A table as banks write it."""
    path = folder / "umsatz.csv"
    lines = [f"10.12.2026;{text};+{amount};EUR".replace(";+-", ";-") for text, amount in rows]
    path.write_text("\n".join(["Buchungsdatum;Text;Betrag;Währung", *lines]) + "\n", "utf-8")
    return path


def set_email(folder, member_id, address):
    with write_database(folder) as db:
        db.execute("UPDATE members SET email = ? WHERE id = ?", (address, member_id))
