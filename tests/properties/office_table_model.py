"""An independent model of members with fixed shares and participation factors.

It imports nothing from gridpact. The members are a dictionary with a value for each number and
column; shares and factors have one for each day.
"""

from datetime import date, timedelta
from fractions import Fraction
from itertools import groupby

DAYS = [date(2025, 12, 29) + timedelta(days=n) for n in range(6)]
PERIODS = {"2025-12": DAYS[:3], "2026-01": DAYS[3:], "2026-02": []}
CONSUMERS, PLANT = (1, 2, 3), 4
HOURLY_KWH = {1: 4, 2: 6, 3: 9, PLANT: 20}
CHOICES = {"share": range(5, 34), "factor": range(30, 101, 10)}
"""The percentages of each column. Three shares never exceed 100 %."""


def write_iban(serial):
    account = f"19043{serial:011}"
    return f"AT{98 - int(account + '102900') % 97:02}{account}"


def create_members():
    return {
        (number, column): value
        for number in HOURLY_KWH
        for column, value in {
            "share": (0 if number == PLANT else 30,) * len(DAYS),
            "factor": (100,) * len(DAYS),
            "to": DAYS[-1],
            "signed": date(2025, 1, 1) if number % 2 else None,
            "iban": write_iban(number),
        }.items()
    }


def list_days(members, number):
    """Return the indexes of the days on which a member takes part."""
    return [index for index, day in enumerate(DAYS) if day <= members[number, "to"]]


def set_from(values, index, value):
    return values[:index] + (value,) * (len(DAYS) - index)


def sum_kwh(members, number, days):
    """Return the energy that a member gets from the community, or delivers, on some days."""
    if number == PLANT:
        return sum(sum_kwh(members, other, days) for other in CONSUMERS)
    kwh = 0
    for day in set(list_days(members, number)).intersection(days):
        supply, demand = (
            Fraction(HOURLY_KWH[n] * members[n, "factor"][day], 100) for n in (PLANT, number)
        )
        kwh += 24 * min(demand, supply * members[number, "share"][day] / 100)
    return kwh


def list_rows(members, number):
    """Return the share, the factor and the indexes of the days of each of a member's rows."""
    runs = groupby(
        list_days(members, number),
        lambda day: (members[number, "share"][day], members[number, "factor"][day]),
    )
    return [(*terms, list(days)) for terms, days in runs]


def write_table(members):
    header = (
        "member number;name;metering point;direction;from;to;share;participation;"
        "mandate date;IBAN;tariff;street;postcode;town"
    )
    lines = [header]
    for number in HOURLY_KWH:
        for share, factor, days in list_rows(members, number):
            cells = (
                *(number, f"Member {number}", f"AT{number:031}"),
                "generation" if number == PLANT else "consumption",
                DAYS[days[0]],
                DAYS[days[-1]],
                *(share and f"{share} %", f"{factor} %"),
                *(members[number, "signed"], members[number, "iban"], number == 1 and "shop"),
            )
            lines.append(";".join(str(cell or "") for cell in cells) + ";Weg 1;4020;Linz")
    return "\n".join(lines) + "\n"


def write_readings(days):
    header = ";".join(["Zeit", *(f"AT{number:031} kWh" for number in HOURLY_KWH)])
    cells = ";".join(map(str, HOURLY_KWH.values()))
    rows = (f"{day} {hour:02}:00;{cells}\n" for day in days for hour in range(24))
    return f"{header}\n" + "".join(rows)
