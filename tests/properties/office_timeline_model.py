"""An independent model of a timeline of values, and of the amounts that follow from it.

It imports nothing from gridpact. Two consumers and a plant take part on five days around a new
year, where a month, a quarter and a year all end. The plant covers the consumers except at night.
"""

from collections import Counter
from datetime import date, timedelta
from fractions import Fraction
from itertools import groupby

START = date(2025, 1, 1)
DAYS = [date(2025, 12, 29) + timedelta(days=n) for n in range(5)]
PERIOD_DAYS = DAYS[:3], DAYS[3:]
"""The days of the first two periods. Later periods have only corrections."""
PERIODS = {
    "month": ["2025-12", *(f"2026-{month:02}" for month in range(1, 6))],
    "quarter": ["2025-q4", *(f"2026-q{quarter}" for quarter in range(1, 5)), "2027-q1"],
    "year": [str(year) for year in range(2025, 2031)],
}
HOUSE, FLAT, PLANT = (f"AT{n:031}" for n in range(1, 4))
HOURLY_KWH = {HOUSE: 5, FLAT: 7, PLANT: 20}
PRODUCER = 3
SUNNY_HOURS = 20
GRID_KEYS = "prices.grid_import", "prices.grid_export"
RATES = {"private": 0, "small_business": 0, "standard": Fraction(1, 5)}

CHOICES = {
    "prices.shared": range(10, 20),
    "prices.delivered": range(4, 10),
    "prices.grid_import": (0, 0, 28, 32, 35),
    "prices.grid_export": (0, 0, 3, 6, 8),
    "tariffs.social": range(10, 20),
    "prices.fee_per_month": range(5),
    "fees.meter.amount": (0, 3.1, 6.2),
    "vat": ("small_business", "standard"),
    "vat:m3": ("private", "standard"),
    "house.holder": (1, 4),
    "house.price": (None, None, 11, 21, 22),
    "flat.holder": (2, 5),
}
"""The values of each key. Prices are in cents, fees in euros, and holders are member numbers."""
FACTS = {
    "prices": ("prices.shared", "prices.delivered", *GRID_KEYS),
    "tariff:social": ("tariffs.social",),
    "fees": ("prices.fee_per_month", "fees.meter.amount"),
    "vat": ("vat",),
    "vat:m3": ("vat:m3",),
    "house": ("house.holder", "house.price"),
    "flat": ("flat.holder",),
}
"""The keys that one answer covers together."""
FACT_OF = {key: fact for fact, keys in FACTS.items() for key in keys}


def get_value(steps, day):
    return steps[max(first_day for first_day in steps if first_day <= day)]


def add_step(steps, first_day, value):
    """Return the steps with one value for all days from a first day on."""
    return {day: old for day, old in steps.items() if day < first_day} | {first_day: value}


def select_values(timeline, period, fact):
    """Return a fact's values by key and day, for the period with an index."""
    # An answer covers a fee or a VAT status on all days of a period, also without members.
    later = [DAYS[-1] + timedelta(days=1)] if period and fact.startswith(("fees", "vat")) else []
    days = [*PERIOD_DAYS[period], *later]
    return {(key, day): get_value(timeline[key], day) for key in FACTS[fact] for day in days}


def sum_due(period, facts):
    """Return the exact cents that each member owes for a period, given the values of each fact."""
    values = {place: value for own in facts.values() for place, value in own.items()}
    due, has_paid_month = Counter(), set()
    for day in PERIOD_DAYS[period]:
        on_day = {key: values[key, day] for key in CHOICES}
        house, flat, net = on_day["house.holder"], on_day["flat.holder"], Counter()
        night = (24 - SUNNY_HOURS) * on_day[GRID_KEYS[0]]
        shared = on_day["house.price"] or on_day["prices.shared"]
        net[house] += HOURLY_KWH[HOUSE] * (SUNNY_HOURS * shared + night)
        net[flat] += HOURLY_KWH[FLAT] * (SUNNY_HOURS * on_day["tariffs.social"] + night)
        for member in (house, flat, PRODUCER):
            net[member] += Fraction(round(100 * on_day["fees.meter.amount"]), 31)
            if member not in has_paid_month:
                net[member] += 100 * on_day["prices.fee_per_month"]
                has_paid_month.add(member)
            due[member] += net[member] * (1 + RATES[on_day["vat"]])
        sold_kwh = SUNNY_HOURS * (HOURLY_KWH[HOUSE] + HOURLY_KWH[FLAT])
        surplus_kwh = SUNNY_HOURS * HOURLY_KWH[PLANT] - sold_kwh
        sold_cents = sold_kwh * on_day["prices.delivered"] + surplus_kwh * on_day[GRID_KEYS[1]]
        due[PRODUCER] -= sold_cents * (1 + RATES[on_day["vat:m3"]])
    return due


def write_value(steps):
    """Return the TOML of some steps; a single one has no date."""
    if len(steps) == 1:
        return repr(steps[START])
    return "{" + ", ".join(f"{day} = {value!r}" for day, value in steps.items()) + "}"


def write_status(steps):
    """Return the member table's cell for some VAT statuses."""
    return ", ".join(f"{name} from {day}" if day > START else name for day, name in steps.items())


def write_table(timeline, status):
    """Return the member table, in which the producer has a cell for its VAT status."""

    def list_cells(point, day):
        if point == HOUSE:
            price = get_value(timeline["house.price"], day)
            return get_value(timeline["house.holder"], day), "Verbrauch", price or "", "", ""
        if point == FLAT:
            return get_value(timeline["flat.holder"], day), "Verbrauch", "", "social", ""
        return PRODUCER, "Erzeugung", "", "", status

    rows = []
    for point in HOURLY_KWH:
        for (number, *cells), run in groupby(DAYS, lambda day, point=point: list_cells(point, day)):
            days = list(run)
            row = (number, f"Member {number}", point, days[0], days[-1], *cells)
            rows.append(";".join(map(str, row)) + ";Weg 1;4020;Linz;ATU12345675\n")
    header = "Mitgliedsnummer;Name;Zählpunkt;von;bis;Richtung;Preis ct/kWh;Tarif;USt-Status"
    return f"{header};Straße;PLZ;Ort;UID\n" + "".join(sorted(rows))


def write_readings(days):
    header = ";".join(["Zeit", *(f"{point} kWh" for point in HOURLY_KWH)])
    sunny, dark = (
        ";".join(map(str, kwh.values())) for kwh in (HOURLY_KWH, HOURLY_KWH | {PLANT: 0})
    )
    hours = [*[dark] * (24 - SUNNY_HOURS), *[sunny] * SUNNY_HOURS]
    rows = (f"{day} {hour:02}:00;{cells}\n" for day in days for hour, cells in enumerate(hours))
    return f"{header}\n" + "".join(rows)


class Invoiced:
    """The values with which the periods are billed, and the differences that were accepted."""

    def __init__(self):
        self.billed = {}
        """The values by period and fact; None after a command that had to guess them."""
        self.left = {}
        """The timeline's values that an answer has left unbilled, by period and fact."""

    def is_left(self, timeline, place):
        return self.left.get(place) == select_values(timeline, *place)

    def set_billed(self, place, values):
        self.billed[place] = values
        self.left.pop(place, None)

    def list_differences(self, timeline):
        """Return each period and fact that may need an answer."""
        return [
            place
            for place, billed in self.billed.items()
            if not self.is_left(timeline, place)
            and (billed is None or self._is_different(place, select_values(timeline, *place)))
        ]

    def _is_different(self, place, values):
        period, fact = place
        facts = {name: self.billed[period, name] for name in FACTS}
        if fact != "fees" or None in facts.values():
            return values != facts[fact]
        # A monthly fee that changes on a day on which nobody joins needs no answer.
        return sum_due(period, facts) != sum_due(period, facts | {fact: values})

    def sum_expected(self, timeline, period, waiting=()):
        """Return a period's amounts by the timeline, apart from left and `waiting` facts."""
        facts = {fact: select_values(timeline, period, fact) for fact in FACTS}
        left = {
            fact: self.billed[period, fact]
            for fact in FACTS
            if fact in waiting or self.is_left(timeline, (period, fact))
        }
        return sum_due(period, facts | left)

    def sum_billed(self, period):
        return sum_due(period, {fact: self.billed[period, fact] for fact in FACTS})
