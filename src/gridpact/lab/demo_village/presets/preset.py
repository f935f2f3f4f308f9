"""The description of one variant of the demo."""

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

from gridpact.lab.demo_village.village import FIRST_TRADING_DAY

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from datetime import date

    from gridpact.core.text.translation import Message
    from gridpact.lab.demo_village.fuel_plants import FuelPlant

BATTERY = {"battery": {"capacity_kwh": 15, "power_kw": 5}}
"""The standing instruction of a home with an ordinary battery."""


class HomeRole(NamedTuple):
    """The part that a suggested home plays in a demo."""

    label: Message
    page: str
    """Address of the member's page that shows this part. `{final}` is the last final day."""


@dataclass(frozen=True, kw_only=True)
class Preset:
    """The market, the engine and the members of a demo. Homes are named by their numbers."""

    paper: str = ""
    """Key of the paper; empty for the plain demo."""
    author: str = ""
    """The paper's first author, as in a citation."""
    title: str = ""
    """The paper's own title, which is not translated."""
    sentence: Message | None = None
    """One sentence about the paper's idea."""
    watch: Sequence[Message] = ()
    """Three things to watch on the first screen."""
    cards: Sequence[str] = ()
    """The market page's cards, the leading one first; empty for those of any community."""
    suggested_homes: Mapping[int, HomeRole] = field(default_factory=dict)
    """The homes that a guest is invited to move into."""
    market: str = "auction"
    terms: Mapping[str, str] = field(default_factory=dict)
    first_day: date = FIRST_TRADING_DAY
    """The day on which trading begins. Each earlier day adds some seconds to the start."""
    rules: Mapping[str, object] = field(default_factory=dict)
    """Settings of the market design that differ from its defaults."""
    first_hour: int = 0
    """Hour of the first day before which slots lapse, where trading them would delay the start."""
    allowances: Mapping[str, str] = field(default_factory=dict)
    """Terms of the carbon allowances; empty for none."""
    engine: str
    voting: str = "fixed"
    one_way_ms: int = 120
    """The validators' bound on a message's delay. They share one computer, on which all of them
    execute the end of a day at the same time, so BFT engines wait six seconds for a proposer."""
    parent_engine: str = ""
    """Engine of the parent chain's validators; empty if one node keeps it."""
    has_station_file: bool = False
    """Whether the grid operator publishes the carbon intensity of the village's station."""
    homes: Collection[int] = (1, 3, 14, 17, 18, 19, 20, 34, 47, 48, 56, 59, 65, 79, 81, 90)
    """The members. These live in all streets, and have six plants, so that sums are public."""
    own_quotes: Collection[int] = ()
    """Homes that draw quotes of their own."""
    instructions: Mapping[int, Mapping[str, Any]] = field(default_factory=dict)
    """Standing instructions. A home really has the battery and the generator that they name."""
    failing: Sequence[int] = ()
    """Homes whose plants fail in turn, one on each day from `FIRST_TRADING_DAY`."""
    backing: Mapping[int, str] = field(default_factory=dict)
    """The validators that some homes back; the other homes' choices are drawn."""
    fuel_plants: Mapping[int, FuelPlant] = field(default_factory=dict)
    """The plants of homes without a solar roof."""
    suppliers: Mapping[int, tuple[str, str]] = field(default_factory=dict)
    """Retail and feed-in prices in cents of homes that have another supplier than the others."""
    cars: Collection[int] = ()
    """Homes whose car charges on spare power."""

    def has_devices(self, number: int) -> bool:
        """Return whether a home has a car, a battery or a generator."""
        given = self.instructions.get(number, {})
        return number in self.cars or "battery" in given or "generator" in given
