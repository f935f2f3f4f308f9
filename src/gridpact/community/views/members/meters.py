"""A member's metering points under readable names."""

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.meter_names import read_meter_names
from gridpact.community.database.pseudonyms import read_pseudonyms
from gridpact.community.members.terms import point_id
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.member_types import Holding, Person

_USES = {
    (True, True): Message("Consumption and feed-in"),
    (True, False): Message("Consumption"),
    (False, True): Message("Feed-in"),
}


class Meter(NamedTuple):
    """A metering point with which a member takes or took part."""

    id: str
    """The metering point's plain id."""
    ledger_id: str
    point: str
    """The id as the member table has it."""
    takes: bool
    gives: bool
    own_name: str
    """The name that the member has chosen; empty if there is none."""
    default_name: Message
    """Its use, with a number if several meters have that use."""

    @property
    def name(self) -> str | Message:
        """The name to show."""
        return self.own_name or self.default_name


def list_meters(folder: Path, person: Person) -> list[Meter]:
    """Return a member's meters in the order of the member table."""
    holdings: dict[str, list[Holding]] = defaultdict(list)
    for holding in person.member.holdings:
        holdings[point_id(holding.point)].append(holding)
    uses = {
        point: (any(row.takes for row in rows), any(row.gives for row in rows))
        for point, rows in holdings.items()
    }
    names, counts = read_meter_names(folder).get(person.id, {}), Counter(uses.values())
    numbers: Counter[tuple[bool, bool]] = Counter()
    meters, pseudonyms = [], read_pseudonyms(folder)
    for point, use in uses.items():
        numbers[use] += 1
        default = join_messages(" ", _USES[use], numbers[use] if counts[use] > 1 else "")
        ids = point, pseudonyms.hide(point), holdings[point][0].point
        meters.append(Meter(*ids, *use, names.get(point, ""), default))
    return meters
