"""A real auction of 17 measured homes, of which the first 13 have a plant. Slots are hours."""

import csv
from contextlib import closing
from datetime import UTC, date, datetime, time, timedelta
from functools import cache, partial
from pathlib import Path

from tests.support.node_runs import HOUR_S, advance
from tests.support.trading_community import admit, init, run

from gridpact.community.actions.roster import office_agents
from gridpact.community.agents import send_instructions
from gridpact.community.membership.directory import read_people
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office
from gridpact.community.views.energy.service import History
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.view import read_ledger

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
    """Return each home's import less export by slot start, ten years after it was measured."""
    _, *rows = csv.reader((Path(__file__).parent / "citylearn/net_wh.csv").read_text().splitlines())
    return {at(-30, hour): list(map(int, row[1:])) for hour, row in enumerate(rows)}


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
