"""A home's schedule, grid limits and expected prices, for the server and the meter program."""

from collections.abc import Sequence
from datetime import datetime
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from gridpact.operations.agents.battery import REPORT_AGE_MAX_S
from gridpact.operations.agents.dispatch import Action

OUTLOOK_PATH = "/api/device/outlook"
BATTERY_PATH = "/api/device/battery"
SPARE_AGE_MAX_S = 3600
"""Age after which spare power is stale, because new takers or grid limits may have lowered it."""
Time = Annotated[datetime, Meta(tz=True)]
ModeName = Literal["follow", "hold", "charge", "discharge"]


class Interval(msgspec.Struct, frozen=True):
    """A time span that includes its start but not its end."""

    start: Time
    end: Time

    def includes(self, at_s: float) -> bool:
        """Return whether a time, given in Unix seconds, lies within the span."""
        # Local times compare wrongly in the hour that is repeated when daylight saving time ends.
        return self.start.timestamp() <= at_s < self.end.timestamp()


class ScheduleEntry(Interval, frozen=True):
    """A trade, or the operation of a device, that results from clearing."""

    action: Action
    """`charge`, `discharge`, `run load` or `run generator`, or a trade: `buy` or `sell`."""
    energy_kwh: float
    power_kw: float
    """Mean power."""


class PlanEntry(Interval, frozen=True):
    """One slot of a battery that plans for the market."""

    mode: ModeName
    """The way in which the battery reacts to the home's measured surplus."""
    battery_kw: float
    """Planned power of the battery, positive to charge; 0 in the mode `follow`."""
    export_kw: float
    """Planned power at the meter, negative for import; 0 in the mode `follow`."""
    percent: float
    """Expected state of charge at the end."""


class GridLimit(Interval, frozen=True):
    """The highest mean power at the member's connection in each slot of a time span."""

    direction: Literal["import", "export"]
    power_kw: float


class SparePower(Interval, frozen=True):
    """The import in one slot that neighbours are expected to cover."""

    power_kw: float
    """Power that the whole home can draw beyond its own generation, within its grid limit."""


class HourPrices(Interval, frozen=True):
    """The expected prices of one hour, in currency units per kWh."""

    import_price: float
    """Mean cost of imported energy, from neighbours and the grid, with network fee and any VAT."""
    local_price: float | None
    """Cost of energy from neighbours, on the same basis; null without a contract."""
    export_price: float
    """Mean revenue of exported energy, from neighbours and the grid, without VAT."""


class StateOfCharge(msgspec.Struct, frozen=True):
    """The battery's reported state of charge."""

    time: Time
    percent: float


class Setpoints(msgspec.Struct, frozen=True):
    """The schedule, limits and prices that hold at one moment."""

    battery_kw: float
    """Scheduled power of the battery, positive while it charges; 0 without an entry."""
    load_kw: float
    """Scheduled power of the loads that the market starts."""
    generator_kw: float
    """Scheduled power of the generators."""
    import_limit_kw: float | None
    """Null without a limit."""
    export_limit_kw: float | None
    """Null without a limit."""
    import_price: float | None
    """As in `prices`, like the next two; null if no price is known."""
    local_price: float | None
    export_price: float | None
    battery_mode: ModeName
    """From `battery_plan` or a scheduled trade, like the next two; otherwise `follow`."""
    planned_battery_kw: float
    planned_export_kw: float
    spare_power_kw: float = 0.0
    """As in `spare_power`; 0 without a current value."""


class Outlook(msgspec.Struct, frozen=True):
    """The data on which a home's automation acts."""

    time: Time
    """The market's time."""
    currency: str
    schedule: list[ScheduleEntry] | None
    """The entries that have not ended; null except in the markets `microgrid` and `blocks`."""
    limits: list[GridLimit] | None
    """The grid limits that have not ended; null if the market has no grid limits."""
    prices: list[HourPrices]
    """The next 24 hours, starting with the current one; empty if no tariff is known."""
    state_of_charge: StateOfCharge | None
    """The report from which the agent's next bid starts; null without one in the last hour."""
    battery_plan: list[PlanEntry] | None = None
    """The next 24 hours; empty without a current plan, and null unless the battery plans."""
    spare_power: list[SparePower] | None = None
    """The next 24 hours; empty with too few readings, and null unless the member asks for it."""
    is_ledger_only: bool = False
    """True on a partner's server. Its prices, savings and plans are without VAT, and ignore a
    supplier's price that only the office has."""

    def find_setpoints(self, at_s: float) -> Setpoints:
        """Return the values that hold at a time, given in Unix seconds."""
        entries = _select(self.schedule, at_s)
        limits_kw = {limit.direction: limit.power_kw for limit in _select(self.limits, at_s)}
        prices = next(iter(_select(self.prices, at_s)), None)
        # A plan must not go on selling from a state of charge that nobody has checked for long.
        charge = self.state_of_charge
        is_current = charge is not None and at_s - charge.time.timestamp() <= REPORT_AGE_MAX_S
        planned = next(iter(_select(self.battery_plan, at_s)), None) if is_current else None
        is_recent = at_s - self.time.timestamp() <= SPARE_AGE_MAX_S
        spare = next(iter(_select(self.spare_power, at_s)), None) if is_recent else None

        def sum_kw(action: Action) -> float:
            return sum((entry.power_kw for entry in entries if entry.action == action), 0.0)

        battery_kw = round(sum_kw("charge") - sum_kw("discharge"), 3)
        # A microgrid's battery departs from following the meter only to carry out a trade.
        if charge and is_current and (export_kw := sum_kw("sell") - sum_kw("buy")):
            buying: ModeName = "charge" if battery_kw > 0 else "hold"
            mode: ModeName = "discharge" if export_kw > 0 else buying
            planned = PlanEntry(self.time, self.time, mode, battery_kw, export_kw, charge.percent)
        return Setpoints(
            battery_kw=battery_kw,
            load_kw=round(sum_kw("run load"), 3),
            generator_kw=round(sum_kw("run generator"), 3),
            import_limit_kw=limits_kw.get("import"),
            export_limit_kw=limits_kw.get("export"),
            import_price=prices.import_price if prices else None,
            local_price=prices.local_price if prices else None,
            export_price=prices.export_price if prices else None,
            battery_mode=planned.mode if planned else "follow",
            planned_battery_kw=planned.battery_kw if planned else 0.0,
            planned_export_kw=planned.export_kw if planned else 0.0,
            spare_power_kw=spare.power_kw if spare else 0.0,
        )


def _select[IntervalType: Interval](
    intervals: Sequence[IntervalType] | None, at_s: float
) -> list[IntervalType]:
    return [item for item in intervals or () if item.includes(at_s)]
