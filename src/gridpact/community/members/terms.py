"""Convert a member's table rows into the participation days, shares and prices on the ledger."""

import re
import unicodedata
from dataclasses import replace
from datetime import timedelta
from functools import lru_cache
from typing import TYPE_CHECKING

from gridpact.community.members.timeline import get_tariffs
from gridpact.core.units import QUANTITY_MAX
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE
from gridpact.ledger.days.types import Membership, Participation, PointPrice, Share, midnight_s
from gridpact.markets.sharing.rules import ALWAYS_S

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gridpact.community.member_types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.community.tariffs.steps import TariffSteps

POINT_LETTERS = 48


@lru_cache(maxsize=2**14)  # an import needs each id for every day
def point_id(point: str) -> str:
    """Return a metering point's plain id, which is on the ledger unless that has pseudonyms.

    >>> point_id("AT 003000 0000-17"), point_id("Jörg's Dach")
    ('at003000000017', 'jorgsdach')
    """
    plain = unicodedata.normalize("NFKD", point).encode("ascii", "ignore").decode()
    return re.sub(r"[^a-z0-9]", "", plain.lower())[:POINT_LETTERS]


def ledger_point_id(office: Office, point: str) -> str:
    """Return a metering point's id on a community's ledger."""
    return office.pseudonyms.hide(point_id(point))


def terms_of(person: Person, office: Office) -> Membership:
    """Return a member's terms: days, shares and prices of its metering points."""

    def span(holding: Holding) -> tuple[str, int, int]:
        end = holding.last_day + timedelta(days=1)
        last = ALWAYS_S if holding.last_day >= LAST_DATE else midnight_s(end.isoformat())
        since_s = midnight_s(holding.first_day.isoformat())
        return ledger_point_id(office, holding.point), since_s, last

    holdings = person.member.holdings
    tariffs = get_tariffs(office) if any(holding.tariff for holding in holdings) else {}
    return Membership(
        [Participation(*span(holding), holding.percent, QUANTITY_MAX) for holding in holdings],
        [
            Share(point, "", since_s, until_s, holding.share_ppm)
            for holding in holdings
            if holding.share_ppm
            for point, since_s, until_s in (span(holding),)
        ],
        [
            PointPrice(*span(part), price)
            for holding in holdings
            for part, price in split_by_price(holding, tariffs)
        ],
    )


def split_by_tariff(holding: Holding, tariffs: Mapping[str, TariffSteps]) -> Iterator[Holding]:
    """Divide a holding where its tariff changes. Each part has that price as its own."""
    if holding.price_micro_per_kwh is not None:
        yield holding
        return
    steps = [(FIRST_DATE, None), *tariffs.get(holding.tariff, ())]
    ends = [day - timedelta(days=1) for day, _ in steps[1:]]
    for (since, price), until in zip(steps, [*ends, LAST_DATE], strict=True):
        first_day, last_day = max(since, holding.first_day), min(until, holding.last_day)
        if first_day <= last_day:
            yield replace(
                holding, first_day=first_day, last_day=last_day, price_micro_per_kwh=price
            )


def split_by_price(
    holding: Holding, tariffs: Mapping[str, TariffSteps]
) -> Iterator[tuple[Holding, int]]:
    """Yield the spans of days in which a metering point has the same price, but not the common."""
    for part in split_by_tariff(holding, tariffs):
        if part.price_micro_per_kwh is not None:
            yield part, part.price_micro_per_kwh
