"""Plants that burn a fuel, which a preset can give to homes without a solar roof."""

from datetime import datetime
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.office import INTERVAL_S
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.lab.demo_village.village import ZONE

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence


class FuelPlant(NamedTuple):
    """A combined heat and power unit, which runs at full power while its home needs heat."""

    technology: str
    """The fuel, as the member table names it."""
    power_w: int
    hours: Collection[int] = range(24)
    """The local hours in which it runs."""

    def add_output(
        self, import_wh: Sequence[int], export_wh: Sequence[int], start_s: int
    ) -> tuple[list[int], list[int]]:
        """Return a home's import and export in consecutive quarter-hours, with this plant."""
        net_wh = []
        for index, (drawn_wh, fed_wh) in enumerate(zip(import_wh, export_wh, strict=True)):
            is_running = (
                datetime.fromtimestamp(start_s + index * INTERVAL_S, ZONE).hour in self.hours
            )
            output_wh = self.power_w * INTERVAL_S // SECONDS_PER_HOUR if is_running else 0
            net_wh.append(drawn_wh - fed_wh - output_wh)
        return [max(wh, 0) for wh in net_wh], [max(-wh, 0) for wh in net_wh]
