"""An independent model of an organiser's market. It imports nothing from gridpact.

Three members sell from four plants and three buy, on eight days around a month's end; Ben does
both. The rules are those of the manual: in each interval a contract may use its share of the
plant's feed-in, and a buyer who consumes less uses all its contracts in proportion.
"""

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from datetime import date, timedelta
from fractions import Fraction
from itertools import groupby
from math import ceil, floor

from tests.properties.office_model import Member

DAY = timedelta(days=1)
DAYS = [date(2026, 1, 28) + n * DAY for n in range(8)]
HOURS = (9, 13)
"""The hours with feed-in."""
INCREASE_NOTICE_DAYS = 31
NAMES = ["Ada Moser", "Ben Kern", "Cleo Lang", "Dora Fink", "Eva Roth"]
CONSUMERS = {f"AT{number:031}": number for number in (1, 2, 3)}
PLANTS = {f"AT{n:031}": number for n, number in enumerate((2, 4, 4, 5), 11)}
HOLDERS = CONSUMERS | PLANTS
"""The number of the member who holds each metering point."""
VAT = {
    "privat": ("O", 0),
    "Kleinunternehmer": ("E", 0),
    "regelbesteuert": ("S", 200),
    "Landwirt": ("S", 130),
}
"""Category and rate in permille of each Austrian VAT status."""


@dataclass
class Trader(Member):
    status: str


@dataclass
class Contract:
    """An offer, which becomes a contract when it gets a metering point."""

    offered: date
    plant: str
    percent: int
    prices: dict[date, int]
    """Cents per kWh from each day on."""
    first_day: date
    last_day: date
    notice_days: int
    buyer: int | None
    through_organiser: bool
    point: str = ""
    id: str = ""
    end_request: tuple[int, date] | None = None

    @property
    def seller(self):
        return PLANTS[self.plant]

    def get_price(self, day):
        return self.prices[max(since for since in self.prices if since <= day)]

    def find_earliest_start(self, today):
        records_the_past = self.buyer is not None and self.first_day <= self.offered
        return self.first_day if records_the_past else max(self.first_day, today + DAY)

    def find_earliest_price(self, cents, today):
        announced = [price for since, price in self.prices.items() if since > today]
        is_increase = cents > min([self.get_price(today), *announced])
        return today + (max(self.notice_days, INCREASE_NOTICE_DAYS * is_increase) + 1) * DAY

    def allows_acceptance(self, member, first_day, today):
        is_open = not self.point and member != self.seller and self.buyer in (None, member)
        return is_open and self.find_earliest_start(today) <= first_day <= self.last_day

    def allows_price(self, member, cents, first_day, today):
        has_notice = first_day >= self.find_earliest_price(cents, today)
        is_seller = bool(self.point) and member == self.seller
        return is_seller and has_notice and self.first_day <= first_day <= self.last_day

    def change_price(self, first_day, cents):
        earlier = {since: price for since, price in self.prices.items() if since < first_day}
        self.prices = earlier | {first_day: cents}

    def allows_end(self, member, last_day, today, by_agreement):
        if not self.point or member not in (self.seller, self.buyer):
            return False
        earliest = [today + self.notice_days * DAY]
        if member == self.buyer:
            announced = [day for day in self.prices if today < day <= self.last_day]
            earliest += [
                day - DAY for day in announced if self.get_price(day) > self.get_price(day - DAY)
            ]
        has_notice = by_agreement or last_day >= min(earliest)
        return has_notice and self.first_day - DAY <= last_day < self.last_day

    def end(self, member, last_day, by_agreement):
        other = self.seller if member == self.buyer else self.buyer
        if by_agreement and self.end_request != (other, last_day):
            self.end_request = member, last_day
        else:
            self.last_day, self.end_request = last_day, None


@dataclass
class Market:
    members: list[Trader]
    energy_wh: dict[tuple[str, date, int], int]
    """Readings by metering point, day and hour. Feed-in is a multiple of 100 Wh, so that every
    share of it is whole."""
    contracts: list[Contract] = field(default_factory=list)
    holders: dict[tuple[str, date], int] = field(
        default_factory=lambda: {(p, day): n for p, n in HOLDERS.items() for day in DAYS}
    )
    """The number of the member who holds a metering point on a day."""

    def sum_percent(self, plant, day):
        offers = (offer for offer in self.contracts if offer.plant == plant)
        return sum(offer.percent for offer in offers if offer.first_day <= day <= offer.last_day)

    def allows_offer(self, offer):
        days = [day for day in DAYS if offer.first_day <= day <= offer.last_day]
        fits = all(self.sum_percent(offer.plant, day) + offer.percent <= 100 for day in days)
        is_in_time = offer.buyer is not None or offer.first_day > offer.offered
        return bool(days) and fits and is_in_time and offer.buyer != offer.seller

    def allocate(self, point, day, hour):
        """Return the contracts of a consumer with their exact Wh in an hour."""
        claims = [
            (item, Fraction(self.energy_wh[item.plant, day, hour] * item.percent, 100))
            for item in self.contracts
            if item.point == point and item.first_day <= day <= item.last_day
        ]
        claimed = sum(wh for _, wh in claims)
        used = min(1, self.energy_wh[point, day, hour] / claimed) if claimed else 0
        return [(contract, wh * used) for contract, wh in claims]

    def sum_energy(self, last_day):
        """Return the Wh of each buyer, and their limits by seller, buyer and price.

        The limits differ only where several contracts divide a consumption unevenly, and then by
        one Wh an hour.
        """
        bought, limits = Counter(), defaultdict(lambda: (0, 0))
        for day in (day for day in DAYS if day <= last_day):
            for point, buyer in CONSUMERS.items():
                for item, wh in (pair for h in HOURS for pair in self.allocate(point, day, h)):
                    key = item.seller, buyer, item.get_price(day)
                    limits[key] = limits[key][0] + floor(wh), limits[key][1] + ceil(wh)
                    bought[buyer] += wh
        return bought, limits

    def write_table(self, with_numbers, rng):
        rows = []
        for (point, number), run in groupby(self.holders, lambda key: (key[0], self.holders[key])):
            member, days = self.members[number - 1], [day for _, day in run]
            direction = "Erzeugung" if point in PLANTS else "Verbrauch"
            cells = [member.name, point, direction, days[0], days[-1], member.email, member.iban]
            cells += ["2026-01-01" if member.has_mandate else "", member.status]
            cells += [f"12 345/678{number}", f"Feldweg {number}", "4020", "Linz"]
            rows.append(";".join(map(str, [number, *cells] if with_numbers else cells)))
        rng.shuffle(rows)
        header = "Name;Zählpunkt;Richtung;von;bis;E-Mail;IBAN;Mandatsdatum;USt-Status;Steuernummer"
        header += ";Straße;PLZ;Ort"
        return "\n".join([f"Mitgliedsnummer;{header}" if with_numbers else header, *rows]) + "\n"

    def write_readings(self, days):
        rows = [";".join(["Zeit", *(f"{point} kWh" for point in HOLDERS)])]
        for day in days:
            for hour in range(24):
                # Consumption in the dark must never be billed.
                dark = {point: 0 if point in PLANTS else 300 for point in HOLDERS}
                values = (self.energy_wh.get((p, day, hour), wh) for p, wh in dark.items())
                rows.append(";".join([f"{day} {hour:02}:00", *(f"{v / 1000:.3f}" for v in values)]))
        return "\n".join(rows) + "\n"


def draw_wh(point, rng):
    """Return a reading, such that the share and the consumption are the limit about as often."""
    return 100 * rng.randrange(90) if point in PLANTS else rng.randrange(4000)
