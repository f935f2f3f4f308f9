"""The emission factors of the market page's day, and the intensity of the members' power."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from gridpact.apps.web.market.privacy import has_anonymous_fuels
from gridpact.community.billing.carbon_sources import GridSources
from gridpact.community.views.energy.types import Slot
from gridpact.ledger.carbon.intensities import Intensities
from gridpact.ledger.rules.fuel_history import get_fuel
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.settlement.carbon import Supply, compute_mean_mg_per_kwh

MG_PER_G = 1000


@dataclass(frozen=True, slots=True)
class DayFactors:
    """The factors of the public grid and of the members' plants on one day."""

    grid_mg_per_kwh: int
    """The grid's fixed factor, which holds where the series has no value."""
    plants_mg_per_kwh: int = 0
    """Factor of the plants that burn no fuel."""
    series: Intensities | None = None
    mixes: Mapping[int, int | None] = field(default_factory=dict)
    """Mean factor of all plants by slot start, if any has a fuel; None where it is hidden."""

    def get_grid_mg_per_kwh(self, start_s: int) -> int:
        """Return the grid's intensity in a slot."""
        signed = self.series.get_mg_per_kwh(start_s) if self.series else None
        return self.grid_mg_per_kwh if signed is None else signed

    def compute_g_per_kwh(self, start_s: int, local_share: float) -> float | None:
        """Return the intensity of a mix of neighbours and grid in a slot; None if it is hidden."""
        plants = self.mixes.get(start_s, self.plants_mg_per_kwh)
        if plants is None:
            return None
        grid = self.get_grid_mg_per_kwh(start_s)
        return (local_share * plants + (1 - local_share) * grid) / MG_PER_G

    def compute_means(
        self, slots: Sequence[Slot], *, is_complete: bool
    ) -> tuple[float, float] | None:
        """Return the g CO2 per kWh of the members' import, and that of the grid at the same times.

        The result is None if all slots with an import are hidden.
        """
        import_wh, members_mg, grid_ug = 0, 0.0, 0
        for slot in slots:
            # Members who feed in while nothing seems shared mean that the shared energy is hidden.
            if not slot.import_wh or not (slot.bought_wh or not slot.export_wh or is_complete):
                continue
            grams = self.compute_g_per_kwh(slot.start_s, slot.bought_wh / slot.import_wh)
            if grams is not None:
                import_wh += slot.import_wh
                members_mg += slot.import_wh * grams
                grid_ug += slot.import_wh * self.get_grid_mg_per_kwh(slot.start_s)
        return (members_mg / import_wh, grid_ug / import_wh / MG_PER_G) if import_wh else None

    def count_sources(self, slots: Sequence[Slot]) -> GridSources:
        """Return the source of the grid's intensity in some of the day's slots."""
        if self.series is None:
            return GridSources()
        signed = [self.series.get_mg_per_kwh(slot.start_s) for slot in slots]
        return GridSources([self.series.source], len(signed), signed.count(None))


def read_fuels(state: StateReader, members: Iterable[str], day: str) -> dict[str, int]:
    """Return the factor in mg/kWh of each member whose plant has a fuel on a day."""
    fuels = {member: get_fuel(state, member, day) for member in members}
    return {member: fuel.mg_per_kwh for member, fuel in fuels.items() if fuel is not None}


def mix_plants(
    members: Mapping[str, Slot],
    fuels: Mapping[str, int],
    plants_mg_per_kwh: int,
    *,
    is_complete: bool,
) -> int | None:
    """Return the mean factor of the members' feed-in in a slot; None if it must be hidden."""
    supplies = {
        member: Supply(slot.export_wh, fuels.get(member, plants_mg_per_kwh))
        for member, slot in members.items()
        if slot.export_wh
    }
    if not (is_complete or has_anonymous_fuels(fuels, supplies)):
        return None
    return compute_mean_mg_per_kwh(list(supplies.values())) if supplies else plants_mg_per_kwh
