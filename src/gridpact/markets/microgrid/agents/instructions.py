"""The standing instructions of a real microgrid, in ordinary units."""

from itertools import pairwise
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.core.model.microgrids import STEPS_MAX
from gridpact.core.units import W_PER_KW
from gridpact.markets.microgrid.settings import (
    NO_STORAGE,
    NO_TURBINE,
    Site,
    SiteStep,
    convert_battery,
    turbine_of,
)
from gridpact.operations.agents.battery import BatterySize
from gridpact.operations.agents.instructions import Cents, Instructions, convert_cents

_Size = Annotated[float, Meta(ge=0.1, le=10**5)]
_DailyPower = list[Annotated[float, Meta(ge=0, le=10**5)]]
_PROFILE_LENGTHS = (1, 24, 48, 96)
_PERMILLE_PER_PERCENT = 10


class _Table(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    pass


class Generator(_Table, frozen=True, kw_only=True):
    """A generator that burns fuel. It supplies only the member's own load."""

    power_kw: _Size
    """Maximum power in kW."""
    cost: Cents
    """Cost in cents per kWh at low power."""
    full_load_cost: Cents | None = None
    """Cost in cents of one more kWh at maximum power, if it rises with the power."""

    def __post_init__(self) -> None:
        """Reject a falling cost curve, which the market cannot clear."""
        if self.full_load_cost is not None and self.full_load_cost < self.cost:
            raise ValueError(
                f"full_load_cost is {self.full_load_cost:g}; raise it to at least the cost, "
                f"{self.cost:g}, or remove it"
            )


class BatteryLimits(BatterySize, frozen=True, kw_only=True):
    """A battery that the market schedules. It stores only the community's own generation."""

    midnight_percent: Annotated[int, Meta(ge=0, le=95)] = 20
    """Lowest state of charge to end a day with. Without a report, the first bid assumes it."""

    def __post_init__(self) -> None:
        """Reject a target below the reserve."""
        if self.midnight_percent < self.reserve_percent:
            raise ValueError(
                f"midnight_percent is {self.midnight_percent}; raise it to at least "
                f"reserve_percent, {self.reserve_percent}"
            )


class GreenDemand(_Table, frozen=True, kw_only=True):
    """A part of the load for which the member prefers green energy."""

    percent: Annotated[int, Meta(ge=1, le=100)]
    """Share of the load."""
    premium: Cents
    """Maximum premium over the grid's price that the member pays for this share, in cents per kWh.
    """


class MicrogridInstructions(Instructions, frozen=True, kw_only=True):
    """A member's standing instructions for the market `microgrid`."""

    load_kw: _DailyPower | None = None
    """Load in kW from midnight to midnight, as 1, 24, 48 or 96 values, instead of a forecast."""
    generation_kw: _DailyPower | None = None
    """Renewable generation in kW, in the same form."""
    generator: Generator | None = None
    """A generator that burns fuel, with its cost curve."""
    battery: BatteryLimits | None = None
    """A battery that follows the market's schedule."""
    green: Annotated[tuple[GreenDemand, ...], Meta(max_length=STEPS_MAX)] = ()
    """Steps of the demand for green energy, with falling premiums."""

    def __post_init__(self) -> None:
        """Check the lengths of the profiles and the order of the green demand."""
        for name, values in (("load_kw", self.load_kw), ("generation_kw", self.generation_kw)):
            if values is not None and len(values) not in _PROFILE_LENGTHS:
                raise ValueError(f"{name} has {len(values)} values; give 1, 24, 48 or 96")
        if (percent := sum(step.percent for step in self.green)) > 100:
            raise ValueError(
                f"the green steps add up to {percent} % of the load; lower them to 100"
            )
        premiums = [convert_cents(step.premium) for step in self.green]
        if any(earlier <= later for earlier, later in pairwise(premiums)):
            listed = ", ".join(f"{step.premium:g}" for step in self.green)
            raise ValueError(f"the green premiums are {listed}; list the steps by falling premium")

    def build_site(self, slot_length_s: int) -> Site:
        """Convert the plants and the green demand to the units of a bid."""
        turbine, storage = NO_TURBINE, NO_STORAGE
        if (generator := self.generator) is not None:
            cost = convert_cents(generator.cost)
            rise = convert_cents(generator.full_load_cost or generator.cost) - cost
            # The hourly cost a p^2 + b p has the marginal cost 2 a p + b.
            quadratic = int(rise / (2 * generator.power_kw))
            power_w = round(generator.power_kw * W_PER_KW)
            turbine = turbine_of(power_w, cost, quadratic, slot_length_s)
        if self.battery is not None:
            battery = self.battery.build_battery(self.battery.midnight_percent)
            storage = convert_battery(battery, slot_length_s)
        steps = [
            SiteStep(
                shortage_micro_per_kwh=convert_cents(step.premium),
                green_permille=step.percent * _PERMILLE_PER_PERCENT,
            )
            for step in self.green
        ]
        return Site(
            turbine=turbine,
            storage=storage,
            shortage_micro_per_kwh=steps[0].shortage_micro_per_kwh if steps else 0,
            green_permille=sum(step.green_permille for step in steps),
            lower_steps=tuple(steps[1:]),
        )
