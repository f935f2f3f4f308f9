"""A real auction of 17 homes, of which the first 13 have a plant. Slots are hours.

The readings are invented, unless `GRIDPACT_CITYLEARN` names a table of [CITYLEARN]'s measured homes
in the form that `examples/community_year.py` describes.
"""

import csv
import os
from contextlib import closing
from datetime import UTC, date, datetime, time, timedelta
from functools import cache, partial
from math import cos
from pathlib import Path
from random import Random

from tests.support.node_runs import HOUR_S, advance
from tests.support.trading_community import admit, init, run

from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office
from gridpact.community.trading.agents import send_instructions
from gridpact.community.views.energy_history.service import History
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.view import read_ledger

MEASURED_TABLE = os.environ.get("GRIDPACT_CITYLEARN")
MEMBERS = [f"m{number}" for number in range(1, 18)]
PRODUCERS, CONSUMERS = MEMBERS[:13], MEMBERS[13:]
LOWEST, MIDDLE, HIGHEST = 80_000, 175_000, 270_000
_POINTS = {f"AT{row:030}1": (row, 1) for row in range(len(MEMBERS))}
_POINTS |= {f"AT{row:030}2": (row, -1) for row in range(len(PRODUCERS))}


def april(number):
    """Return a day of April 2027; 0 is the last of March."""
    return date(2027, 3, 31) + timedelta(number)


def at(number, hour=0):
    return int(datetime.combine(april(number), time(), UTC).timestamp()) + hour * HOUR_S


@cache
def read_net_wh():
    """Return each home's import less export in March and April, by slot start."""
    hours = _read_measured_kwh(Path(MEASURED_TABLE)) if MEASURED_TABLE else _invent_kwh()
    return {
        at(-30, hour): [
            round(1000 * (load - pv * (member in PRODUCERS)))
            for member, (load, pv) in zip(MEMBERS, homes, strict=True)
        ]
        for hour, homes in enumerate(hours)
    }


def _read_measured_kwh(path):
    for row in csv.DictReader(path.read_text().splitlines()):
        if row["hour_start"][:7] in {"2017-03", "2017-04"}:
            yield [(float(row[f"load_{m[1:]}"]), float(row[f"pv_{m[1:]}"])) for m in MEMBERS]


def _invent_kwh():
    rng = Random(1)
    for _ in range(61):
        peak_kw = rng.uniform(2.5, 3.5)
        for hour in range(24):
            sun_kw = peak_kw * max(0, cos((hour - 12) / 4))
            yield [(rng.uniform(0.2, 2), sun_kw * rng.uniform(0.7, 1.3)) for _ in MEMBERS]


def found_street(parent, first, shared_days):
    """Found a market that starts on a day of April, with the readings of earlier shared days."""
    terms = ("--term", "wait=files", "--term", "network_fee=5", "--time-zone", "UTC")
    folder = init(parent, "auction", "--start", april(first), *terms)
    settings = (folder / SETTINGS).read_text("utf-8")
    (folder / SETTINGS).write_text(f"sharing_from = {april(shared_days[0])}\n{settings}", "utf-8")
    rows = [
        f"Home {row + 1:02};{point};{'Verbrauch' if sign > 0 else 'Erzeugung'}"
        for point, (row, sign) in _POINTS.items()
    ]
    admit(folder, "\n".join(["Name;Zählpunkt;Richtung", *rows]))
    report(folder, shared_days)
    return folder


def report(folder, days):
    """Import the grid operator's file for some days."""
    rows = [["Zeit", *_POINTS]]
    for start_s in range(at(days[0]), at(days[-1] + 1), HOUR_S):
        net_wh = read_net_wh()[start_s]
        values = (f"{max(0, sign * net_wh[row]) / 1000:.3f}" for row, sign in _POINTS.values())
        rows.append([datetime.fromtimestamp(start_s, UTC).isoformat(), *values])
    path = folder.parent / f"{april(days[0])}.csv"
    path.write_text("\n".join(map(",".join, rows)), "utf-8")
    run("community", "import", folder, path)


def instruct(folder, tables):
    given = [(person, tables[person.id]) for person in read_people(folder) if person.id in tables]
    send_instructions(Office.open(folder), given, unlock(folder / KEY))


def trade(folder, until_s, **options):
    assert not advance(folder, until_s, office_agents(folder, unlock(folder / KEY)), **options)


def settle(folder, days):
    """Trade until the end of some days, and settle them by one file."""
    trade(folder, at(days[-1] + 1))
    report(folder, days)
    trade(folder, at(days[-1] + 1, 1))


def open_history(folder):
    ledger = folder / LEDGER
    return closing(History(ledger, partial(read_ledger, ledger), None, is_demo=False))
