"""The comparison of a grid operator's allocation with the contracts."""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.contracts.records import list_day_deliveries
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.office import MARKET
from gridpact.community.readings.operator_report import ROUNDING_WH, Difference
from gridpact.core.text.translation import Energy, Message
from gridpact.energy.tables.calendar import local_text
from gridpact.ledger.days.types import DayEnergy, MemberDay, PointEnergy, energy_key, member_day_key
from gridpact.markets.sharing.days.contracts import allocate_deliveries

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.readings.series import Readings
    from gridpact.ledger.kernel import Entry


def compare_with_shares(office: Office, readings: Readings) -> Iterator[Difference]:
    """Allocate a report's energy by the contracts' shares, and yield the differences."""
    contracts = list_contracts(office)
    names = [ledger_point_id(office, point) for point in readings.points]
    ends = [*readings.firsts[1:], len(readings.starts_s)]
    for day, first, end in zip(readings.days, readings.firsts, ends, strict=True):
        taken, allocated, fed_in, _ = readings.wh[:, :, first:end].tolist()
        energies = {
            name: PointEnergy(name, taken[row], fed_in[row], [], [], [])
            for row, name in enumerate(names)
        }
        # The report already reflects the factors of participation.
        deliveries = [
            delivery._replace(plant_percent=100, point_percent=100)
            for delivery in list_day_deliveries(office, contracts, day)
            if {delivery.contract.terms.plant, delivery.contract.point} <= energies.keys()
        ]
        parts = defaultdict(list)
        for delivery, delivered_wh in zip(
            deliveries, allocate_deliveries(deliveries, energies, stated=False), strict=True
        ):
            parts[delivery.contract.point].append(delivered_wh)
        for index in range(end - first):
            for row, name in enumerate(names):
                computed_wh = sum(part[index] for part in parts[name])
                if abs(computed_wh - allocated[row][index]) > ROUNDING_WH:
                    start = local_text(int(readings.starts_s[first + index]), office.settings.zone)
                    yield Difference(
                        start, readings.points[row], allocated[row][index], computed_wh
                    )


def describe_uncovered(
    entries: Mapping[str, Entry], people: Sequence[Person], days: Iterable[date]
) -> Iterator[Message]:
    """Describe the energy that the grid operator allocated to a buyer, but that is not billed."""
    names = sorted(day.isoformat() for day in days)
    for person in people:
        missing_wh = {day: wh for day in names if (wh := _sum_uncovered(entries, person.id, day))}
        if missing_wh:
            yield Message(
                "The grid operator allocated {energy} to {name} from {first} to {last} that no "
                "contract covers, so it is not billed. Record the missing contract, or send the "
                "grid operator the current shares and ask for corrected values.",
                energy=Energy(sum(missing_wh.values())),
                name=person.member.name,
                first=date.fromisoformat(min(missing_wh)),
                last=date.fromisoformat(max(missing_wh)),
            )


def _sum_uncovered(entries: Mapping[str, Entry], member: str, day: str) -> int:
    keys = energy_key(member, MARKET, day), member_day_key(member, MARKET, day)
    energy, settled = (entries[key].value if key in entries else None for key in keys)
    if not (isinstance(energy, DayEnergy) and isinstance(settled, MemberDay)):
        return 0
    stated_wh = {point.point: sum(point.allocated_wh) for point in energy.points}
    return sum(max(0, stated_wh.get(p.point, 0) - p.allocated_wh) for p in settled.points)
