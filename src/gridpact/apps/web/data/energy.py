"""A member's energy per interval of a day, and the savings from sharing it."""

from __future__ import annotations

from array import array
from functools import lru_cache, partial
from typing import TYPE_CHECKING

from gridpact.apps.web.day_chart import DayCurve
from gridpact.community.bill_items import classify_line, get_day, get_energy_wh
from gridpact.community.ledger_days import energy_of
from gridpact.community.office import MARKET
from gridpact.community.readings.staleness import simulate
from gridpact.core.model import Verdict
from gridpact.core.units import floor_divide, money_nano
from gridpact.ledger.days.corrections import divide_day
from gridpact.ledger.days.intervals import DayReadings
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.days.types import (
    CommunityDay,
    DayEnergy,
    MemberDay,
    Membership,
    day_key,
    member_day_key,
)
from gridpact.markets.sharing.days.settlement import Registers, split_intervals
from gridpact.markets.sharing.rules import KEYS, MIDDLE, SharingRules

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date

    from gridpact.community.office import Office
    from gridpact.community.settings import Settings
    from gridpact.core.model import BillLine

DAYS_KEPT = 31
"""Number of cached daily allocations: a month, as members download it.

One day takes 3 MB for 1,000 metering points.
"""


class Energies:
    """Members' energy on settled days, with a cache of each day's allocation."""

    def __init__(self, office: Office) -> None:
        self._office = office
        self._open_days = office.open_days()
        # Caching a method would keep the whole office in memory after the files have changed.
        self._split = lru_cache(DAYS_KEPT)(partial(_split, office))
        self._divide = lru_cache(DAYS_KEPT)(partial(_divide, office))

    def days_of(self, member: str) -> list[date]:
        """Return the settled days on which a member took part and whose readings still exist."""
        return [
            day
            for day in self._open_days
            if member_day_key(member, MARKET, day.isoformat()) in self._office.entries
        ]

    def curve(self, member: str, day: date) -> DayCurve | None:
        """Return a member's energy of a settled day by interval; None without readings."""
        if self._office.is_trading:
            return self._divide(day).get(member)
        own = energy_of(self._office, member, day)
        by_point = self._split(day) if own is not None else {}
        points = [energy for energy in own.points if energy.point in by_point] if own else []
        if not points:
            return None
        registers = (by_point[energy.point] for energy in points)
        sums = Registers(
            *(
                [sum(wh) for wh in zip(*columns, strict=True)]
                for columns in zip(*registers, strict=True)
            )
        )
        return DayCurve(
            sums.taken_wh,
            sums.allocated_wh,
            sums.given_wh,
            sums.sold_wh,
            estimated=tuple(sorted({index for point in points for index in point.estimated})),
            substitute=tuple(sorted({index for point in points for index in point.substitute})),
            provisional=tuple(sorted({index for point in points for index in point.provisional})),
        )


def _divide(office: Office, day: date) -> dict[str, DayCurve]:
    """Divide a market's billed day among its members, slot by slot as the ledger does."""
    prices = office.value(day_prices_key(MARKET, day.isoformat()), DayPrices)
    if prices is None:
        return {}
    draft = simulate(office, ())[0].draft(0)
    divided = divide_day(draft, office.market, DayReadings.read(draft, MARKET, prices))
    return {
        member: DayCurve(
            array("q", (share.energy.import_wh for share in shares)),
            array("q", (share.bought.total_wh for share in shares)),
            array("q", (share.energy.export_wh for share in shares)),
            array("q", (share.sold.total_wh for share in shares)),
            estimated=tuple(index for index, share in enumerate(shares) if share.energy.estimated),
        )
        for member, shares in divided.corrected.items()
    }


def _split(office: Office, day: date) -> dict[str, tuple[array[int], ...]]:
    """Allocate a settled day among all metering points and return their registers as arrays."""
    settled = office.value(day_key(MARKET, day.isoformat()), CommunityDay)
    if settled is None:
        return {}
    end = f"/{MARKET}/{day}"
    readings = {
        energy.point: energy
        for key, entry in office.entries.items()
        if key.endswith(end) and isinstance(entry.value, DayEnergy)
        for energy in entry.value.points
    }
    by_point = split_intervals(
        _build_rules(office), day.isoformat(), readings, stated=bool(settled.stated)
    )
    if isinstance(by_point, Verdict):
        return {}
    return {
        point: tuple(array("q", wh) for wh in registers) for point, registers in by_point.items()
    }


def _build_rules(office: Office) -> SharingRules:
    terms = [item.value for item in office.entries.values() if isinstance(item.value, Membership)]
    return SharingRules(
        KEYS[office.sharing_key],
        MIDDLE,
        [item for member in terms for item in member.participations],
        [item for member in terms for item in member.shares],
    )


def gain_nano(lines: Sequence[BillLine], settings: Settings, member_vat: str) -> int:
    """Return a member's gain from the community in lower costs or higher revenue, with VAT.

    Raises:
        InputError: the tax profile has no rate for a line.
    """
    gain = 0
    for line in lines:
        purpose, item = classify_line(line) or (None, None)
        if item in {None, "grid-energy", "network-fee"}:  # the comparison prices include these
            continue
        day, sold = get_day(line), purpose == "self_billed"
        rate_permille = elsewhere_nano = 0
        if item != "penalty":
            status = member_vat if sold else settings.vat
            vat = settings.general_profile.get_vat(status, day, settings.language)
            rate_permille = vat.rate_permille
        if item == "energy":
            price = settings.get_comparison(day).get_price(delivered=sold)
            elsewhere_nano = money_nano(price, get_energy_wh(line))
        # The feed-in tariff is without VAT like the ledger's amounts; retail prices include it.
        net_nano = line.amount_nano - elsewhere_nano if sold else line.amount_nano
        gain += floor_divide(net_nano * (1000 + rate_permille), 1000)
        if not sold:
            gain += elsewhere_nano
    return gain


def lines_of_day(office: Office, member: str, day: date) -> Sequence[BillLine]:
    """Return a member's bill lines for a settled day."""
    member_day = office.value(member_day_key(member, MARKET, day.isoformat()), MemberDay)
    return member_day.lines if member_day is not None else []
