"""The seeded members of a rehearsal, their readings, and the files that the office receives."""

import math
import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from itertools import cycle
from pathlib import Path
from random import Random
from zoneinfo import ZoneInfo

from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.lab.faults.rehearsal.documents import Rates, Terms
from gridpact.lab.faults.rehearsal.invoices import DayReadings
from gridpact.lab.invoice_sender import add_sender

ZONE = "Europe/Vienna"
LAST_DAY = date(2027, 2, 28)
"""Last trading day. February is short, so 30 days include a correction of a closed month."""
BUSINESSES = {1: "standard", 3: "flat_rate_farmer"}
"""VAT status by member number; all other members are private."""
FEES_FROM = date(2026, 1, 1)
FEE_TABLES = """
[fees.meter]
text = "Metering point fee"
per = "meter-month"
amount = {}

[fees.levy]
text = "Special levy"
per = "once"
amount = {}
"""


def compute_start_s(day: date) -> int:
    """Return the start of a day in Unix seconds."""
    return int(datetime.combine(day, time(), ZoneInfo(ZONE)).timestamp())


@dataclass(frozen=True, slots=True)
class Village:
    """Members m1, m2 and so on. The first runs a water mill, and every third has a solar plant.

    The mill supplies the nights, so that every slot can trade.
    """

    size: int
    seed: int

    @property
    def members(self) -> list[str]:
        """The ids that the members get, in the order of the table."""
        return [f"m{number}" for number in range(1, self.size + 1)]

    def _get_plant_kw(self, number: int) -> int:
        if number == 1:
            return math.ceil(self.size / 4)
        return 3 + number % 5 if number % 3 == 0 else 0

    def _list_points(self) -> list[tuple[int, int, str]]:
        """Return each metering point's member number, register (1 is export) and id."""
        return [
            (number, register, f"AT{number:030}{register}")
            for number in range(1, self.size + 1)
            for register in range(2 if self._get_plant_kw(number) else 1)
        ]

    def write_table(self, path: Path) -> Path:
        """Write the member table."""
        rows = ["Name,IBAN,street,town,VAT status,VAT id,metering point,direction,plant kW"]
        for number, register, point in self._list_points():
            use = f"generation,{self._get_plant_kw(number)}" if register else "consumption,"
            tax = f"{BUSINESSES[number]},ATU13585627" if number in BUSINESSES else "private,"
            person = f"{_make_name(number)},{make_iban(number)},Weg {number},Linz"
            rows.append(f"{person},{tax},{point},{use}")
        path.write_text("\n".join(rows) + "\n", "utf-8")
        return path

    def list_secrets(self) -> dict[str, list[str]]:
        """Return the personal data that only the office may have, by kind."""
        numbers = range(1, self.size + 1)
        return {
            "name": [_make_name(number) for number in numbers],
            "IBAN": [make_iban(number) for number in numbers],
            "metering point number": [point for _, _, point in self._list_points()],
        }

    def build_terms(self, days: Sequence[date], *, is_changed: bool = True) -> Terms:
        """Return the fees and VAT statuses, after or before the validators change the fees."""
        monthly, meter = {FEES_FROM: 1_500_000}, {FEES_FROM: 870_000}
        if is_changed:
            day = get_change_day(days)
            # A month keeps the rate of its first day, whereas the meter fee changes at once.
            monthly[day], meter[day] = 2_250_000, 1_230_000
        return Terms(
            days[0],
            monthly,
            meter,
            single_fee={days[0]: 4_990_000},
            community_status="standard",
            statuses={f"m{n}": BUSINESSES.get(n, "private") for n in range(1, self.size + 1)},
            points=Counter(f"m{number}" for number, _, _ in self._list_points()),
        )

    def list_limits(self) -> list[tuple[str, str]]:
        """Return limits or quotes for half the members, as arguments of `community instruct`."""
        rng = Random(f"{self.seed} limits")
        numbers = rng.sample(range(1, self.size + 1), self.size // 2)
        keys = cycle([("sell_quote", "buy_quote"), ("sell_above", "buy_below")])
        return [
            (f"m{number}", f"{selling}={rng.randint(9, 17)}")
            if self._get_plant_kw(number)
            else (f"m{number}", f"{buying}={rng.randint(14, 26)}")
            for number, (selling, buying) in zip(numbers, keys, strict=False)
        ]

    def measure(self, day: date, *, is_faulty: bool = False) -> DayReadings:
        """Return a day's readings; `is_faulty` distorts those of member 1 and some others."""
        rng = Random(f"{self.seed} {day}")
        sunshine, readings = rng.uniform(0.2, 0.9), {}
        for number, member in enumerate(self.members, start=1):
            is_wrong, error = rng.random() < 0.25 or number == 1, rng.choice((0.4, 1.5))
            factor = error if is_faulty and is_wrong else 1
            hours = []
            for hour in range(24):
                load_wh = rng.uniform(100, 900 if 6 <= hour < 22 else 300)
                sun = sunshine * max(0, math.sin((hour - 6.5) * math.pi / 10))
                output = rng.uniform(0.6, 1) if number == 1 else sun * (6 < hour < 17)
                net_wh = round(factor * (load_wh - 1000 * self._get_plant_kw(number) * output))
                hours.append((max(net_wh, 0), max(-net_wh, 0)))
            readings[member] = hours
        return readings

    def write_file(self, folder: Path, day: date, *, is_faulty: bool = False) -> Path:
        """Write the grid operator's file of a day."""
        readings, points = self.measure(day, is_faulty=is_faulty), self._list_points()
        rows = [";".join(["Zeit", *(point for _, _, point in points)])]
        for hour in range(24):
            values = (readings[f"m{number}"][hour][register] for number, register, _ in points)
            cells = (f"{wh // 1000},{wh % 1000:03}" for wh in values)
            rows.append(";".join([f"{day:%d.%m.%Y} {hour:02}:00", *cells]))
        path = folder / f"{day}{'-faulty' if is_faulty else ''}.csv"
        path.write_text("\n".join(rows) + "\n", "utf-8")
        return path


def _make_name(number: int) -> str:
    return f"Resident {number:02} Obermaier"


def make_iban(number: int) -> str:
    """Return a valid Austrian IBAN for a member's number."""
    account = f"19043{number:011}"
    # ISO 13616 appends the country as digits, here 1029, and 00 in place of the check digits.
    return f"AT{98 - int(f'{account}102900') % 97:02}{account}"


def write_terms(settings: Path, terms: Terms) -> None:
    """Enter the sender, the community's VAT status and the fees in `community.toml`."""
    text = add_sender(settings.read_text("utf-8")).partition("\n[fees.meter]")[0]
    vat = f'acknowledged = ["retail_without_vat"]\nvat = "{terms.community_status}"'
    for pattern, line in (
        ("(acknowledged = .*\n)?vat = .*", vat),
        ("tax_number = .*", 'vat_id = "ATU12345675"'),
        ("fee_per_month = .*", f"fee_per_month = {_format_rates(terms.monthly_fee)}"),
    ):
        text = re.sub(f"(?m)^{pattern}", line, text)
    text += FEE_TABLES.format(*map(_format_rates, (terms.meter_fee, terms.single_fee)))
    settings.write_text(text, "utf-8")


def _format_rates(rates: Rates) -> str:
    pairs = (f"{day} = {micro / MICRO_PER_CURRENCY}" for day, micro in rates.items())
    return f"{{{', '.join(pairs)}}}"


def get_change_day(days: Sequence[date]) -> date:
    """Return the first day of the changed fees."""
    return days[len(days) // 2]


def list_days(count: int) -> list[date]:
    """Return the trading days of a rehearsal."""
    return [LAST_DAY - timedelta(days=before) for before in reversed(range(count))]
