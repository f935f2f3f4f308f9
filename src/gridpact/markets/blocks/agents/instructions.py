"""The standing instructions of a real member in the block market."""

import re
from datetime import date
from typing import Annotated, Literal, get_args

import msgspec
from msgspec import Meta

from gridpact.operations.agents.instructions import Cents, PriceLimits

Weekday = Literal["mon", "tue", "wed", "thu", "fri", "sat", "sun"]
_TIME = re.compile(r"([01][0-9]|2[0-3]):[0-5][0-9]|24:00")
_BLOCKS_MAX = 10


class DailyBlock(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A load or generator that runs without interruption, or not at all."""

    power_kw: Annotated[float, Meta(ge=0.1, le=10**5)]
    """Power in kW while it runs."""
    minutes: Annotated[int, Meta(ge=1, le=24 * 60)]
    """Duration of a run."""
    side: Literal["buy", "sell"] = "buy"
    """`buy` for a load, and `sell` for a generator."""
    start: str = "00:00"
    """Earliest start, in local time."""
    end: str = "24:00"
    """Latest end, on the same day."""
    price: Cents | None = None
    """Limit on the mean price in cents per kWh; by default, anything better than the grid."""
    days: tuple[Weekday, ...] = ()
    """Days of the week on which it runs; by default, every day."""

    def __post_init__(self) -> None:
        """Check that the run fits between start and end."""
        for name, text in (("start", self.start), ("end", self.end)):
            if not _TIME.fullmatch(text):
                raise ValueError(f"{name} is {text!r}; give a time from 00:00 to 24:00")
        if len(self.window_minutes) < self.minutes:
            raise ValueError(
                f"a run of {self.minutes} minutes does not fit between {self.start} and "
                f"{self.end} of one day; widen that window"
            )

    @property
    def window_minutes(self) -> range:
        """The minutes of the day in which it may run."""
        return range(*(int(text[:2]) * 60 + int(text[3:]) for text in (self.start, self.end)))

    def runs_on(self, day: date) -> bool:
        """Return whether it is ordered for a day."""
        return not self.days or get_args(Weekday)[day.weekday()] in self.days


class BlockInstructions(PriceLimits, frozen=True, kw_only=True):
    """A member's standing instructions for the market `blocks`."""

    blocks: Annotated[tuple[DailyBlock, ...], Meta(max_length=_BLOCKS_MAX)] = ()
    """Loads and generators whose start the market chooses each day."""
