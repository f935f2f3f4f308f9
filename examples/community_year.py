"""A year of an energy community with 17 real homes, by the commands that its treasurer types.

A file a day comes in. One home joins in March, one leaves in June and is forgotten, a meter is
replaced, three files are corrected after the invoices, and members pay by bank transfer.

    python examples/community_year.py citylearn2022_17homes_hourly_1y.csv year

The data are those of the CityLearn Challenge 2022, a row an hour: `hour_start`, and in kWh `load_N`
and `pv_N` of each home.
"""

import csv
import json
import subprocess
import sys
from collections import defaultdict
from datetime import date, timedelta
from pathlib import Path

JOINS, LEAVES, REPLACED = date(2017, 3, 1), date(2017, 6, 30), date(2017, 2, 1)
JOINING, LEAVING, WITH_NEW_METER = 17, 5, 3
CORRECTED = [date(2016, 10, day) for day in (10, 11, 12)]
"""The roof of home 1 gave half of what its meter said."""
MONTHS = [f"{2016 + month // 12}-{month % 12 + 1:02}" for month in range(7, 19)]


def gridpact(*arguments: object) -> str:
    """Run a command of a community and return what it says."""
    command = [sys.executable, "-m", "gridpact", *map(str, arguments)]
    found = subprocess.run(command, capture_output=True, text=True, check=False)
    if found.returncode:
        sys.exit(f"{' '.join(command[2:])}\n{found.stdout}{found.stderr}")
    return found.stdout


def point(home: int, way: str, day: date) -> str:
    """Name a metering point: 1 at the end takes energy, 2 gives it."""
    meter = 900 if home == WITH_NEW_METER and day >= REPLACED else home
    return f"AT00300000000000000000000{meter:04}{way}"


def write_members(path: Path) -> None:
    """Write the member table, with the days on which homes and meters come and go."""
    rows = ["Name;Zählpunkt;Richtung;von;bis;PLZ;Ort"]
    for home in range(1, 18):
        spans = [(JOINS if home == JOINING else None, LEAVES if home == LEAVING else None)]
        if home == WITH_NEW_METER:
            spans = [(None, REPLACED - timedelta(days=1)), (REPLACED, None)]
        for since, until in spans:
            for way, text in (("1", "Verbrauch"), ("2", "Erzeugung")):
                name = point(home, way, since or date.min)
                rows.append(f"Haus {home};{name};{text};{since or ''};{until or ''};1010;Wien")
    path.write_text("\n".join(rows) + "\n", encoding="utf-8")


def write_day(path: Path, day: date, rows: list[dict[str, str]], *, halved: bool = False) -> None:
    """Write what all meters saw on a day; a connection either takes energy or gives it."""
    homes = [home for home in range(1, 18) if home != JOINING or day >= JOINS]
    homes = [home for home in homes if home != LEAVING or day <= LEAVES]
    lines = [["Zeit", *(point(home, way, day) for home in homes for way in "12")]]
    for row in rows:
        numbers = []
        for home in homes:
            net = float(row[f"load_{home}"]) - float(row[f"pv_{home}"])
            given = max(0.0, -net) / (2 if halved and home == 1 else 1)
            numbers += [f"{max(0.0, net):.3f}", f"{given:.3f}"]
        lines.append([row["hour_start"], *(text.replace(".", ",") for text in numbers)])
    with path.open("w", newline="", encoding="utf-8") as file:
        csv.writer(file, delimiter=";").writerows(lines)


def write_statement(path: Path, folder: Path, month: str, day: date) -> int:
    """Write the bank's file: everybody pays invoices, and gets what credit notes say."""
    rows = ["Buchungsdatum;Text;Betrag"]
    for papers in json.loads((folder / "documents" / month / "issued.json").read_text("utf-8")):
        for paper in papers["documents"]:
            cents = sum(line["net_cents"] for line in paper["lines"])
            cents = cents if paper["kind"] == "invoice" else -cents
            amount = f"{cents / 100:.2f}".replace(".", ",")
            rows.append(f"{day:%d.%m.%Y};{paper['reference']};{amount}")
    path.write_text("\n".join(rows) + "\n", encoding="utf-8")
    return len(rows) - 1


def main(data: Path, out: Path) -> None:
    """Live through the year."""
    days: dict[date, list[dict[str, str]]] = defaultdict(list)
    with data.open(encoding="utf-8") as file:
        for row in csv.DictReader(file):
            days[date.fromisoformat(row["hour_start"][:10])].append(row)
    last = max(days)  # whose last hour is missing: that of the day before stands for it
    days[last].append(days[last - timedelta(1)][-1] | {"hour_start": f"{last} 23:00"})
    files, folder = out / "files", out / "community"
    files.mkdir(parents=True)
    zone = ("--time-zone", "-08:00")
    gridpact("community", "init", folder, "--name", "Sonnfeld", "--unsealed", *zone)
    settings = (folder / "community.toml").read_text("utf-8")
    settings = settings.replace('iban = ""', 'iban = "AT611904300234573201"')
    settings = settings.replace('street = ""', 'street = "Hauptplatz 1"')
    settings = settings.replace('town = ""', 'town = "Wien"')
    settings = settings.replace('tax_number = ""', 'tax_number = "12 345/6789"')
    (folder / "community.toml").write_text(settings, "utf-8")
    write_members(out / "members.csv")
    gridpact("community", "members", folder, out / "members.csv")
    for month in MONTHS:
        paths = []
        for day in (day for day in days if str(day).startswith(month)):
            paths.append(files / f"{day}.csv")
            write_day(paths[-1], day, days[day])
        last = date.fromisoformat(paths[-1].stem)
        said = gridpact("community", "import", folder, *paths).splitlines()[-1]
        said += "; " + gridpact("community", "close", folder, month, "--date", last + timedelta(3))
        statement = out / f"bank-{month}.csv"
        write_statement(statement, folder, month, last + timedelta(10))
        said = (
            said.strip()
            + "; "
            + gridpact("community", "bank", "import", folder, statement).splitlines()[-1]
        )
        print(month, said.strip(), flush=True)
        if month == "2016-10":
            paths = [files / f"{day}-corrected.csv" for day in CORRECTED]
            for path, day in zip(paths, CORRECTED, strict=True):
                write_day(path, day, days[day], halved=True)
            print("corrected:", gridpact("community", "import", folder, *paths).splitlines()[-1])
    erasure = ("forget", folder, f"Haus {LEAVING}", "--accept", "erasure_final")
    print(gridpact("community", *erasure))
    print(gridpact("community", "status", folder))
    print(gridpact("ledger", "audit", folder / "ledger"))


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
