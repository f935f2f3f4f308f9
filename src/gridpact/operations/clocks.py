"""The clocks that drive the loop."""

from collections.abc import Callable
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class RunningClock:
    """Market time that passes by itself: the wall clock, or a rehearsal's faster clock."""

    now_s: Callable[[], int]
    speed: int = 1
    """Market seconds per second."""


@dataclass(slots=True)
class SteppedClock:
    """Market time that stands still until the loop jumps to the next due moment."""

    time_s: int
    on_jump: Callable[[int], None] = lambda _: None
    """Called with the new market time after each jump, to pass it on to the engine."""

    def jump_to(self, time_s: int) -> None:
        """Advance the market time."""
        self.time_s = time_s
        self.on_jump(time_s)

    def now_s(self) -> int:
        """Return the market time, in Unix seconds."""
        return self.time_s


MarketClock = RunningClock | SteppedClock
