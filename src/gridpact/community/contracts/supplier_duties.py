"""Warnings for sellers and communities whose plants are large enough for a supplier's duties."""

from datetime import date, timedelta
from decimal import Decimal
from itertools import zip_longest
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community import clock
from gridpact.community.contracts.clauses import choose_law
from gridpact.community.ledger_days import energy_of
from gridpact.core.text.translation import Message
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.tables.calendar import midnight_s

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings
    from gridpact.ledger.days.types import MarkedPoint


class Limits(NamedTuple):
    """The largest plants that are free of a supplier's duties, from a day on."""

    first_day: date
    household_w: int
    other_w: int
    """The limit for a seller that is not a household; 0 if the duties apply at any size."""
    duties: Message


_AUSTRIAN_DUTIES = Message(
    "Under § 69 ElWG, they include general terms of supply, an information sheet, notice of "
    "changes, and a choice of monthly or yearly invoices. The organiser takes them over."
)
_GERMAN_DUTIES = Message(
    "They are the registration, contract, invoice and fuel mix rules of §§ 5 and 40 to 42 EnWG, "
    "which gridpact's documents do not meet. A plant that households run in the apartment "
    "building in which they live is exempt up to 100 kW (§ 42c (7) EnWG)."
)
LIMITS = {
    "at": [Limits(date(2026, 10, 1), 30_000, 100_000, _AUSTRIAN_DUTIES)],
    "de-42c": [Limits(date(2026, 6, 1), 30_000, 0, _GERMAN_DUTIES)],
}
"""Limits by law, in the order of their first days. § 42b EnWG does not depend on the size.

Source: [ELWG], § 69 (1); [ENWG], § 42c (7). Ours: a German seller's plants are added up too.
"""


def list_duty_warnings(office: Office, person: Person) -> list[Message]:
    """Warn a seller whose plants are above the limit, or of unknown size."""
    member, dated = person.member, LIMITS.get(choose_law(office.settings))
    if not dated or not any(holding.gives for holding in member.holdings):
        return []
    today = clock.today(office)
    limits = next((row for row in reversed(dated) if row.first_day <= today), dated[0])
    limit_w = limits.household_w if member.is_household else limits.other_w
    name, limit, duties = member.name, _to_kw(limit_w), limits.duties
    if not limit_w:
        text = Message(
            "{name} is not a household, so a supplier's duties apply at any plant size. {duties}",
            name=name,
            duties=duties,
        )
    elif member.plant_w > limit_w:
        text = Message(
            "{name} has plants of {size} kW. Above {limit} kW, a supplier's duties apply. {duties}",
            name=name,
            size=_to_kw(member.plant_w),
            limit=limit,
            duties=duties,
        )
    elif (peak_w := measure_peak_w(office, person.id, office.open_days())) > limit_w:
        text = Message(
            "{name} has fed in {peak} kW, so the plants are at least that large. Above {limit} kW, "
            "a supplier's duties apply. {duties}",
            name=name,
            peak=_to_kw(peak_w),
            limit=limit,
            duties=duties,
        )
    elif not member.plant_w:
        text = Message(
            "The plant size of {name} is unknown. Above {limit} kW, a supplier's duties apply. "
            "The organiser can enter the size in the member's details.",
            name=name,
            limit=limit,
        )
    else:
        return []
    return [text]


def list_community_duties(
    office: Office, people: Iterable[Person], plants_w: Mapping[str, int], days: Sequence[date]
) -> Iterator[Message]:
    """Warn an energy community whose plants, or a member's, are above its statute's limit.

    Source: [ELWG], § 66 (3), § 67 (8) and § 69 (1). Ours: the statute does not say whether
    members' plants count as the community's, so they are added up.

    Args:
        plants_w: the registered power by member id.
        days: the days whose feed-in gives a lower bound for plants without a registered power.
    """
    day = days[-1] if days else clock.today(office)
    dated = LIMITS.get(office.settings.local_rules.community_duties, [])
    limits = next((row for row in reversed(dated) if row.first_day <= day), None)
    if limits is None:
        return
    first_day = days[0] if days else day
    sizes = [
        (person.member, plants_w.get(person.id) or measure_peak_w(office, person.id, days))
        for person in people
        if any(item.gives and item.last_day >= first_day for item in person.member.holdings)
    ]
    if (total_w := sum(size_w for _, size_w in sizes)) > limits.other_w:
        yield Message(
            "The members' plants have at least {size} kW. A community that takes part with more "
            "than {limit} kW has a supplier's duties (§§ 66, 67 and 69 ElWG). The manual lists "
            "them under “A supplier's duties in Austria”.",
            size=_to_kw(total_w),
            limit=_to_kw(limits.other_w),
        )
    if names := [member.name for member, size_w in sizes if size_w > limits.household_w]:
        yield Message(
            "Plants above {limit} kW: {names}. A household with such plants has a supplier's "
            "duties (§ 69 ElWG), and another member above {other_limit} kW, unless an organiser "
            "takes them over.",
            limit=_to_kw(limits.household_w),
            names=", ".join(names),
            other_limit=_to_kw(limits.other_w),
        )


def describe_organiser_duties(settings: Settings) -> Message | None:
    """Return a note for the organiser that holds whatever the size of the plants."""
    return {
        "at": Message(
            "An organiser has a supplier's duties for plants of any size (§ 69 (4) ElWG). The "
            "manual's guide for Austria lists those that gridpact does not cover."
        ),
        "general": Message(
            "gridpact does not know this country's rules for selling electricity. Check whether "
            "sellers need a licence or have a supplier's duties."
        ),
    }.get(choose_law(settings))


def measure_peak_w(office: Office, member: str, days: Iterable[date]) -> int:
    """Return a member's highest measured feed-in on those of the days that have readings."""
    peak_w, zone = 0, office.settings.zone
    for day in days:
        if (readings := energy_of(office, member, day)) is None:
            continue
        # Readings keep the interval of their file, and a day has 23 to 25 hours.
        intervals = max((len(point.given_wh) for point in readings.points), default=0)
        day_s = midnight_s(day + timedelta(days=1), zone) - midnight_s(day, zone)
        peak_wh = _find_peak_wh(readings.points)
        peak_w = max(peak_w, peak_wh * SECONDS_PER_HOUR * intervals // day_s)
    return peak_w


def _find_peak_wh(points: Sequence[MarkedPoint]) -> int:
    """Return the highest measured feed-in of some metering points together in one interval."""
    rows = []
    for point in points:
        measured_wh = list(point.given_wh)
        for index in (*point.estimated, *point.substitute, *point.provisional):
            if index < len(measured_wh):  # A point that only consumes has no feed-in to mark.
                measured_wh[index] = 0
        rows.append(measured_wh)
    # The to-do list asks this for every producer and day, and most have one metering point.
    if len(rows) == 1:
        return max(rows[0], default=0)
    return max(map(sum, zip_longest(*rows, fillvalue=0)), default=0)


def _to_kw(power_w: int) -> Decimal:
    return Decimal(power_w) / 1000
