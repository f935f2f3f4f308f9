"""Measure how closely a study predicts each member's gain in a real community.

    python tools/measure_predictions.py HOMES.csv --market requests --first-day 2016-10-10

HOMES.csv has an hour per row, a timestamp in `hour_start`, and kWh in the columns `load_N` and
`pv_N`. Both sides get only the readings and the tariffs, with the same member ids and dates. The
study has the default settings of version 2. The community is a stepped rehearsal that is run with
the office's commands: it trades from the first day of the history, and imports each day's readings
on the next morning. A member's gain is its saving against its own supplier, without VAT.
"""

import argparse
import csv
import io
from contextlib import redirect_stdout
from dataclasses import dataclass, field, replace
from datetime import date, datetime, time, timedelta
from itertools import chain
from math import ceil
from pathlib import Path
from random import Random
from statistics import fmean
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

import gridpact
from gridpact.apps.cli import app
from gridpact.community.actions.readings import ImportReadings
from gridpact.community.members.directory import read_people
from gridpact.community.office import MARKET, Office
from gridpact.community.settings import get_status_on
from gridpact.community.trading.market_days import plan_day_billing, project_billing
from gridpact.ledger.days.types import MemberDay, member_day_key
from gridpact.ledger.settlement import NO_BILL, add_lines

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

RETAIL, FEED_IN, FEE = 0.32, 0.08, 0.05
"""The default terms of a real market, in EUR per kWh."""
IMPORT_TIME = time(6)
Readings = dict[datetime, list[tuple[float, float]]]
"""Each home's load and generation in kWh, by the start of the slot in UTC."""


@dataclass(frozen=True)
class Street:
    """The inputs that a study and a real community have in common."""

    readings: Readings
    first_day: date
    """The first day that is compared."""
    days: int
    history_days: int
    slot_minutes: int = 60
    own_prices: Mapping[str, tuple[float, float]] = field(default_factory=dict)
    """Retail price and feed-in tariff in EUR per kWh, of members who do not have the market's."""

    @property
    def members(self) -> list[str]:
        """The ids that an office gives to the rows of its member table."""
        return [f"m{row + 1}" for row in range(len(next(iter(self.readings.values()))))]

    def list_days(self, first: int, end: int) -> list[date]:
        """Return the days in `range(first, end)`, counted from the first that is compared."""
        return [self.first_day + timedelta(number) for number in range(first, end)]


def read_homes(path: Path, slot_minutes: int = 60) -> Readings:
    """Read an hourly table, and divide each hour evenly among its slots."""
    parts = 60 // slot_minutes
    readings = {}
    for row in csv.DictReader(path.read_text().splitlines()):
        homes = [name.removeprefix("load_") for name in row if name.startswith("load_")]
        kwh = [(float(row[f"load_{n}"]) / parts, float(row[f"pv_{n}"]) / parts) for n in homes]
        for part in range(parts):
            start = datetime.fromisoformat(row["hour_start"])
            readings[start + timedelta(minutes=part * slot_minutes)] = kwh
    return readings


def draw_own_prices(members: Sequence[str], seed: int) -> dict[str, tuple[float, float]]:
    """Invent a retail price and a feed-in tariff for each member."""
    rng = Random(seed)
    return {name: (rng.randint(22, 38) / 100, rng.randint(5, 12) / 100) for name in members}


def name_points(member: str) -> tuple[str, str]:
    """Return a member's metering points; an import would take "m3" in them for cubic metres."""
    return f"load_{member[1:]}", f"pv_{member[1:]}"


def write_meters(file: Path, street: Street, days: Sequence[date]) -> Path:
    """Write the import and export that each member's meter shows on some days."""
    lines = [",".join(["time", *chain.from_iterable(map(name_points, street.members))])]
    for start, homes in street.readings.items():
        if days[0] <= start.date() <= days[-1]:
            cells = (f"{max(load - pv, 0):.3f},{max(pv - load, 0):.3f}" for load, pv in homes)
            lines.append(",".join([f"{start.isoformat()}+00:00", *cells]))
    file.write_text("\n".join(lines) + "\n")
    return file


def describe_study(street: Street, market: str, folder: Path) -> dict[str, Any]:
    """Return the scenario of a street, which sets nothing about its agents."""
    days = street.list_days(-street.history_days, street.days)
    file = write_meters(folder / "homes.csv", street, days)
    participants: list[dict[str, Any]] = []
    for name in street.members:
        load, pv = name_points(name)
        participants.append({"id": name, "load": load, "pv": pv})
        if name in street.own_prices:
            retail, feed_in = street.own_prices[name]
            participants[-1]["tariff"] = {"retail": retail, "feed_in": feed_in}
    return {
        "version": 2,
        "name": "street",
        "currency": "EUR",
        "time_zone": "UTC",
        "first_day": street.first_day,
        "days": street.days,
        "slot_length_s": 60 * street.slot_minutes,
        "market": {"mechanism": market, "id": MARKET},  # Lots are drawn from the ids.
        "tariff": {"retail": RETAIL, "feed_in": FEED_IN, "network_fee": FEE},
        "profiles": {"source": "csv", "file": str(file), "time_column": "time", "unit": "kwh"},
        "participant": participants,
    }


def predict_gains(street: Street, market: str, folder: Path) -> dict[str, float]:
    """Return each member's gain in a study, in EUR."""
    result = gridpact.run(describe_study(street, market, folder), engine="memory")
    rows = result.members.to_dicts()
    return {row["participant"]: row["difference_nano"] / 1e9 for row in rows}


def run_command(name: str, office: Path, *arguments: object) -> None:
    """Run `gridpact community NAME` in this process, and raise RuntimeError if it fails."""
    with redirect_stdout(io.StringIO()) as output:
        code = app(["community", name, str(office), *map(str, arguments)], standalone_mode=False)
    if code:
        raise RuntimeError(f"`community {name}` failed: {output.getvalue()}")


def list_points(street: Street) -> Iterator[str]:
    """Yield the rows of the member table. A plant has the power of its best slot."""
    yield "Name,metering point,direction,plant kW"
    for row, name in enumerate(street.members):
        load, pv = name_points(name)
        yield f"{name},{load},consumption,"
        peak_kwh = max(homes[row][1] for homes in street.readings.values())
        if peak_kwh:
            yield f"{name},{pv},generation,{ceil(peak_kwh * 60 / street.slot_minutes)}"


def run_community(street: Street, market: str, folder: Path) -> Path:
    """Found a community, let it trade until the last day is settled, and return its folder."""
    office = folder / "office"
    days = street.list_days(-street.history_days, street.days)
    options = ["--name", "Street", "--language", "en", "--time-zone", "UTC", "--unsealed"]
    options += ["--market", market]
    is_trading = market != "sharing"
    if is_trading:
        options += ["--slot-minutes", str(street.slot_minutes), "--start", str(days[0])]
        options += ["--rehearsal", "stepped"]
    run_command("init", office, *options)
    (folder / "members.csv").write_text("\n".join(list_points(street)) + "\n")
    run_command("members", office, folder / "members.csv")
    enter_own_prices(street, office)
    for day in days:
        if is_trading:
            morning = datetime.combine(day + timedelta(1), IMPORT_TIME)
            run_command("advance", office, f"{morning:%Y-%m-%dT%H:%M}")
        file = write_meters(folder / f"{day}.csv", street, [day])
        # Some of the measured homes have days without any consumption.
        community, action = (
            gridpact.Community(office),
            ImportReadings([file], settings={"unit": "kwh"}),
        )
        answers = [item for item in community.plan(action).answers if "unusual_amount" in item]
        community.apply(action, accept=answers)
    if is_trading:
        run_command("advance", office, days[-1] + timedelta(5))  # A day is final after three more.
    return office


def enter_own_prices(street: Street, folder: Path) -> None:
    """Enter the prices of members' suppliers as their bills show them: the retail one with VAT."""
    settings = Office.open(folder).settings
    for person in read_people(folder):
        if person.id in street.own_prices:
            retail, feed_in = street.own_prices[person.id]
            status = get_status_on(person.member.vat_timeline, street.first_day)
            gross = retail * (1 + settings.get_vat_permille(street.first_day, status) / 1000)
            prices = ["--retail", round(100 * gross, 4), "--feed-in", round(100 * feed_in, 4)]
            run_command("supplier", folder, person.id, *prices)


def read_gains(street: Street, folder: Path) -> dict[str, float]:
    """Return each member's gain in EUR, from the lines of which the office writes invoices."""
    office = Office.open(folder)
    office, _ = project_billing(office, plan_day_billing(office))  # as `close` does first
    gains = {}
    for name in street.members:
        bill = NO_BILL
        for day in street.list_days(0, street.days):
            settled = office.value(member_day_key(name, MARKET, str(day)), MemberDay)
            if settled is None:
                raise RuntimeError(f"the community has not settled {day} for {name}")
            bill = add_lines(bill, settled.lines, [])
        grid_nano = bill.fees_nano + bill.grid_import_nano + bill.grid_export_nano
        retail, feed_in = street.own_prices.get(name, (RETAIL, FEED_IN))
        at_supplier = (bill.sold_wh * feed_in - bill.bought_wh * (retail - FEE)) / 1000
        gains[name] = (bill.total_nano - grid_nano) / 1e9 - at_supplier
    return gains


def compute_error_percent(predicted: Mapping[str, float], real: Mapping[str, float]) -> float:
    """Return the largest difference of a member's gain, in percent of the mean real gain."""
    return 100 * max(abs(predicted[name] - real[name]) for name in real) / fmean(real.values())


def main() -> None:
    """Print each member's gain on both sides, and the largest difference."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("homes", type=Path, help="hourly table of the homes")
    parser.add_argument("--market", default="auction")
    parser.add_argument("--first-day", type=date.fromisoformat, required=True)
    parser.add_argument("--days", type=int, default=14)
    parser.add_argument("--history-days", type=int, default=21)
    parser.add_argument("--slot-minutes", type=int, choices=(15, 30, 60), default=60)
    parser.add_argument("--own-prices", type=int, metavar="SEED", help="invent members' tariffs")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep or reuse the community")
    given = parser.parse_args()
    readings = read_homes(given.homes, given.slot_minutes)
    street = Street(readings, given.first_day, given.days, given.history_days, given.slot_minutes)
    if given.own_prices is not None:
        street = replace(street, own_prices=draw_own_prices(street.members, given.own_prices))
    with TemporaryDirectory() as temporary:
        folder = given.keep or Path(temporary)
        folder.mkdir(parents=True, exist_ok=True)
        predicted = predict_gains(street, given.market, folder)
        if not (folder / "office").exists():
            run_community(street, given.market, folder)
        real = read_gains(street, folder / "office")
    print("member  study EUR  real EUR")
    for name, gain in real.items():
        print(f"{name:6} {predicted[name]:10.3f} {gain:9.3f}")
    print(f"mean   {fmean(predicted.values()):10.3f} {fmean(real.values()):9.3f}")
    print(f"largest difference: {compute_error_percent(predicted, real):.2f} % of the mean gain")


if __name__ == "__main__":
    main()
