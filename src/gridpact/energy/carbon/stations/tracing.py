"""Tracing of a region's stations in chunks of slots. A bad slot stays empty, with its cause."""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.times import start_text
from gridpact.core.units import W_PER_MW
from gridpact.energy.carbon import MeterPolicy, Tracer
from gridpact.energy.carbon.io.solved_flow_grid import flow_to_trace, node_indices
from gridpact.energy.carbon.stations.estimate import (
    PEAK_FACTOR,
    SUN_MAX,
    estimate_powers,
    measure_sun,
)
from gridpact.energy.carbon.stations.meters import SPIKES_MAX, format_setting
from gridpact.energy.grid import GridModel

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from datetime import tzinfo

    from gridpact.core.model.carbon import FloatArray, IntArray
    from gridpact.core.model.grid import BoolArray, PowerFlow
    from gridpact.energy.carbon.stations.estimate import Estimate
    from gridpact.energy.carbon.stations.meters import Meters
    from gridpact.energy.carbon.stations.table import Region, Station

VALUES_AT_ONCE = 2**16
"""Number of bus values in one chunk of slots, which bounds the memory of the power flows."""
PROBE_W = 10.0
"""Least load of a station that does not export, so that even an idle one has an intensity."""
MISFIT_SHARE = 0.05
"""Share of impossible slots above which the sign of an import is in doubt."""
G_PER_KWH = 1000
"""One t/MWh in g/kWh."""


class Cause(NamedTuple):
    """A reason why slots stay empty."""

    code: str
    name: str
    """The meter or the external grid that it concerns, or ""."""


_TEXTS = {
    "no_reading": "{name} has no valid reading",
    "no_sun": "no solar plant has a credible reading",
    "no_intensity": "the intensity of the import is not known",
    "negative_remainder": "the stations of {name} would consume less than nothing",
    "excessive_remainder": "the stations of {name} would consume far more than their annual_mwh",
    "no_power_flow": "the power flow has no solution",
}
_REMEDIES = {
    "no_reading": "export all meters for the same period",
    "no_sun": f"its output must stay below {SUN_MAX:g} times its pv_kw, so check both units",
    "no_intensity": "give --imports for the period of the meters",
    "negative_remainder": "import and consumption must be positive and feed-in negative; if the "
    "transformer counts the other way, add {flip}, and otherwise check the units and pv_kw",
    "excessive_remainder": f"that is over {PEAK_FACTOR} times their mean, so check the meters' "
    "unit, which --set unit=kw changes, and that every station has a row",
    "no_power_flow": "check the meters' unit, which --set unit=kw changes, and the network",
}


def describe_cause(cause: Cause) -> str:
    """Return the sentence that explains a cause of empty slots."""
    return _TEXTS[cause.code].format(name=cause.name)


@dataclass(frozen=True, slots=True)
class StationCarbon:
    """Carbon intensities of S stations in T slots, in g/kWh; NaN where a slot stays empty."""

    stations: tuple[Station, ...]
    """The stations that consume, in the order of their table."""
    starts_s: IntArray
    slot_s: int
    zone: tzinfo
    incoming: FloatArray
    """Intensity of the power through each station's transformer, shape (T, S)."""
    street: FloatArray
    """Intensity of the consumption behind it, including its own plants; shape (T, S)."""
    imported: FloatArray
    """Intensity of each station's import from the grid above, in the same slots; shape (T, S)."""
    metered: frozenset[str]
    """Names of the stations and plants that have a meter."""
    estimated_share: float
    """Share of the traced consumption that no station's meter has measured."""
    empty: dict[Cause, BoolArray]
    """The slots that stay empty for each cause, shape (T,)."""
    estimated: dict[str, BoolArray]
    """The traced slots in which each metered station had no reading, shape (T,)."""
    consumed_w: FloatArray
    """Metered or estimated consumption behind each station, shape (T, S); 0 in an empty slot."""


def trace_stations(
    region: Region,
    meters: Meters,
    import_t_per_mwh: FloatArray,
    report: Callable[[int, int], None] = lambda *_: None,
) -> StationCarbon:
    """Estimate the stations' powers, solve the power flows, and trace the carbon.

    Args:
        import_t_per_mwh: shape (T, E), the intensity of each external grid; NaN if unknown.
        report: receives the number of finished slots and of all slots.

    Raises:
        InputError: no slot can be traced, or an import has the wrong sign.
    """
    tracer = _RegionTracer(region, meters, import_t_per_mwh)
    count = len(meters.starts_s)
    size = max(1, VALUES_AT_ONCE // len(region.network.buses))
    for first in range(0, count, size):
        tracer.trace_chunk(np.arange(first, min(first + size, count)))
        report(min(first + size, count), count)
    tracer.check_import_signs()
    result = tracer.collect()
    if np.isnan(result.incoming).all():
        causes = sorted(result.empty, key=lambda cause: -int(result.empty[cause].sum()))
        raise InputError([_explain_failure(result, cause) for cause in causes[:2]])
    return result


def _explain_failure(result: StationCarbon, cause: Cause) -> Problem:
    slots = result.empty[cause]
    first = start_text(int(result.starts_s[slots.argmax()]), result.zone)
    remedy = _REMEDIES[cause.code].format(flip=format_setting(cause.name, "export"))
    message = f"in {slots.sum()} of {len(slots)} slots from {first} on, {describe_cause(cause)}"
    return Problem("no slot can be traced", f"{message}; {remedy}")


class _RegionTracer:
    """The state of tracing a region's N connected stations, in I islands, over T slots."""

    def __init__(self, region: Region, meters: Meters, import_t_per_mwh: FloatArray) -> None:
        self._region = region
        self._meters = meters
        self._import_t_per_mwh = import_t_per_mwh
        self._model = GridModel(region.network)
        self._tracer: Tracer | None = None
        self._stations = [station for station in region.stations if station.bus is not None]
        self._bus = np.array([station.bus for station in self._stations])
        self._island = np.array([station.island for station in self._stations])
        self._members = [np.flatnonzero(self._island == i) for i in range(len(region.islands))]
        self._names = [" + ".join(powers) for powers in meters.transformers_w]
        self._import_w = np.column_stack(
            [np.sum(list(powers.values()), axis=0) for powers in meters.transformers_w]
        )
        count = len(meters.starts_s)
        self._is_good = np.ones((count, len(region.islands)), dtype=np.bool_)
        """Whether nothing has yet spoken against an island's slot, shape (T, I)."""
        self._empty: dict[Cause, BoolArray] = {}
        self._incoming = np.full((count, len(self._stations)), np.nan)
        self._street = self._incoming.copy()
        self._consumed_w = np.zeros_like(self._incoming)
        self._estimated_w = 0.0
        self._misfits = np.zeros((len(region.islands), 2), dtype=np.int64)
        """Each island's slots with an impossible remainder: as metered, and with the other sign."""
        plants = [s for s in region.stations if s.is_solar_plant and s.name in meters.stations_w]
        self._sun = np.zeros(count)
        if plants:
            self._sun = measure_sun(plants, [meters.stations_w[plant.name] for plant in plants])
        self._reject_missing_values()

    def trace_chunk(self, slots: IntArray) -> None:
        """Trace some slots, and record their results."""
        estimates = [self._estimate(island, slots) for island in range(len(self._members))]
        losses_w = np.zeros((len(slots), len(estimates)))
        for island, estimate in enumerate(estimates):
            self._count_misfits(island, slots, estimate)
            self._check_remainder(island, slots, estimate, np.zeros(len(slots)), is_final=False)
        # The losses follow from a first power flow. Deducting them hardly changes them.
        load_w, generated_w, _ = self._join(estimates, losses_w, slots)
        rows, flow = self._solve(slots, load_w - generated_w)
        external_w = W_PER_MW * flow.p_external_mw
        for island, estimate in enumerate(estimates):
            net_w = (load_w - generated_w)[rows][:, self._members[island]].sum(axis=1)
            grids = list(self._region.islands[island].grids)
            losses_w[rows, island] = external_w[:, grids].sum(axis=1) - net_w
            self._check_remainder(island, slots, estimate, losses_w[:, island], is_final=True)
        load_w, generated_w, estimated_w = self._join(estimates, losses_w, slots)
        rows, flow = self._solve(slots, load_w - generated_w)
        if len(rows):
            solar_w = np.zeros_like(generated_w)
            for members, estimate in zip(self._members, estimates, strict=True):
                solar_w[:, members] = estimate.solar_w
            self._trace(slots[rows], flow, load_w[rows], generated_w[rows], solar_w[rows])
            self._estimated_w += float(estimated_w[rows].sum())
            self._consumed_w[slots[rows]] = load_w[rows]

    def check_import_signs(self) -> None:
        """Reject an import that fits far better with the other sign.

        While the plants generate much, a wrong sign gives a possible remainder and wrong results.
        """
        least = max(SPIKES_MAX, MISFIT_SHARE * len(self._is_good))
        for powers, (misfits, flipped) in zip(
            self._meters.transformers_w, self._misfits, strict=True
        ):
            if misfits > least and 4 * flipped < misfits:
                options = " ".join(format_setting(name, "export") for name in powers)
                message = (
                    f"contradicts the other meters in {misfits} slots, but only in {flipped} with "
                    f"the opposite sign; if it counts the import as negative, add {options}"
                )
                raise InputError([Problem(" + ".join(powers), message)])

    def collect(self) -> StationCarbon:
        """Return the results of the stations that consume."""
        columns = [i for i, station in enumerate(self._stations) if not station.is_plant]
        by_island = np.column_stack(
            [self._import_t_per_mwh[:, list(i.grids)].mean(axis=1) for i in self._region.islands]
        )
        estimated = {}
        for station, island in zip(self._stations, self._island, strict=True):
            if station.name in self._meters.stations_w:
                gaps = np.isnan(self._meters.stations_w[station.name]) & self._is_good[:, island]
                if gaps.any():
                    estimated[station.name] = gaps
        incoming = self._incoming[:, columns]
        imported = G_PER_KWH * by_island[:, self._island[columns]]
        total_w = float(self._consumed_w.sum())
        return StationCarbon(
            stations=tuple(self._stations[i] for i in columns),
            starts_s=self._meters.starts_s,
            slot_s=self._meters.slot_s,
            zone=self._meters.zone,
            incoming=incoming,
            street=self._street[:, columns],
            imported=np.where(np.isnan(incoming), np.nan, imported),
            metered=frozenset(self._meters.stations_w),
            estimated_share=self._estimated_w / total_w if total_w else 0.0,
            empty=self._empty,
            estimated=estimated,
            consumed_w=self._consumed_w[:, columns],
        )

    def _reject(self, cause: Cause, island: int, slots: IntArray) -> None:
        if len(slots):
            self._empty.setdefault(cause, np.zeros(len(self._is_good), np.bool_))[slots] = True
            self._is_good[slots, island] = False

    def _reject_missing_values(self) -> None:
        for island, members in enumerate(self._members):
            stations = [self._stations[i] for i in members]
            needed = dict(self._meters.transformers_w[island])
            needed |= {
                s.name: self._meters.stations_w[s.name] for s in stations if not s.is_estimable
            }
            values = {Cause("no_reading", name): power for name, power in needed.items()}
            if any(station.solar_w for station in stations):
                values[Cause("no_sun", "")] = self._sun
            grids = list(self._region.islands[island].grids)
            values[Cause("no_intensity", "")] = self._import_t_per_mwh[:, grids].sum(axis=1)
            for cause, series in values.items():
                self._reject(cause, island, np.flatnonzero(np.isnan(series)))

    def _estimate(self, island: int, slots: IntArray) -> Estimate:
        stations = [self._stations[i] for i in self._members[island]]
        net_w = np.full((len(slots), len(stations)), np.nan)
        for column, station in enumerate(stations):
            if station.name in self._meters.stations_w:
                net_w[:, column] = self._meters.stations_w[station.name][slots]
        import_w = np.nan_to_num(self._import_w[slots, island])
        return estimate_powers(stations, net_w, import_w, np.nan_to_num(self._sun[slots]))

    def _count_misfits(self, island: int, slots: IntArray, estimate: Estimate) -> None:
        flipped_w = estimate.remainder_w - 2 * self._import_w[slots, island]
        for column, variant in enumerate((estimate, replace(estimate, remainder_w=flipped_w))):
            is_impossible = variant.is_negative(np.zeros(len(slots)))
            is_impossible |= variant.is_excessive(variant.tolerance_w)
            self._misfits[island, column] += (is_impossible & self._is_good[slots, island]).sum()

    def _check_remainder(
        self,
        island: int,
        slots: IntArray,
        estimate: Estimate,
        losses_w: FloatArray,
        *,
        is_final: bool,
    ) -> None:
        is_open = self._is_good[slots, island]
        name = self._names[island]
        negative = slots[is_open & estimate.is_negative(losses_w)]
        self._reject(Cause("negative_remainder", name), island, negative)
        # Until the losses are known, they may explain a remainder as large as the tolerance again.
        allowance_w = losses_w if is_final else estimate.tolerance_w
        excessive = slots[is_open & estimate.is_excessive(allowance_w)]
        self._reject(Cause("excessive_remainder", name), island, excessive)

    def _join(
        self, estimates: Sequence[Estimate], losses_w: FloatArray, slots: IntArray
    ) -> tuple[FloatArray, FloatArray, FloatArray]:
        """Return all stations' load, generation and estimated load; 0 in an island's bad slots."""
        load_w, generated_w, estimated_w = np.zeros((3, len(slots), len(self._stations)))
        for island, (members, estimate) in enumerate(zip(self._members, estimates, strict=True)):
            estimated_w[:, members] = estimate.divide_remainder(losses_w[:, island])
            load_w[:, members] = estimate.metered_load_w + estimated_w[:, members]
            generated_w[:, members] = estimate.generated_w
        load_w = np.where(load_w >= generated_w, np.maximum(load_w, generated_w + PROBE_W), load_w)
        is_good = self._is_good[slots][:, self._island]
        return load_w * is_good, generated_w * is_good, estimated_w * is_good

    def _solve(self, slots: IntArray, net_w: FloatArray) -> tuple[IntArray, PowerFlow]:
        """Return the positions in `slots` that have a power flow, and that flow."""
        while True:
            rows = np.flatnonzero(self._is_good[slots].any(axis=1))
            flow = self._model.flow(self._sum_by_bus(net_w[rows]))
            if flow.converged.all():
                return rows, flow
            for island in range(len(self._members)):
                self._reject(Cause("no_power_flow", ""), island, slots[rows[~flow.converged]])

    def _sum_by_bus(self, values: FloatArray) -> FloatArray:
        sums = np.zeros((len(values), len(self._region.network.buses)))
        np.add.at(sums.T, self._bus, values.T)
        return sums

    def _trace(
        self,
        slots: IntArray,
        flow: PowerFlow,
        load_w: FloatArray,
        generated_w: FloatArray,
        solar_w: FloatArray,
    ) -> None:
        factors = np.array([station.t_per_mwh for station in self._stations])
        # Solar panels beside a plant that burns fuel dilute its factor.
        burns = [not station.is_estimable and bool(station.solar_w) for station in self._stations]
        own = factors * (1.0 - _divide(solar_w * burns, generated_w))
        # A station's plants are behind its transformer, so only their surplus reaches the bus.
        surplus_w = np.maximum(generated_w - load_w, 0.0)
        bus_surplus_w = self._sum_by_bus(surplus_w)
        feeding = np.isin(np.arange(len(flow.bus_ids)), self._bus)
        network = self._region.network
        solved = flow_to_trace(network, flow, bus_surplus_w, MeterPolicy.GROSS, feeding)
        self._tracer = self._tracer or Tracer(solved.network)
        bus_factors = _divide(self._sum_by_bus(surplus_w * own), bus_surplus_w)[:, feeding]
        sources = np.hstack([np.nan_to_num(self._import_t_per_mwh[slots]), bus_factors])
        at_bus = self._tracer.trace(solved, sources).bus_t_per_mwh[:, node_indices(flow)[self._bus]]
        incoming = np.where(surplus_w > 0.0, own, at_bus)
        own_share = np.minimum(_divide(generated_w, load_w), 1.0)
        street = own_share * own + (1.0 - own_share) * incoming
        is_good = self._is_good[slots][:, self._island]
        self._incoming[slots] = np.where(is_good, G_PER_KWH * incoming, np.nan)
        self._street[slots] = np.where(is_good, G_PER_KWH * street, np.nan)


def _divide(part: FloatArray, whole: FloatArray) -> FloatArray:
    """Return the quotient, and 0 where the whole is 0."""
    return np.divide(part, whole, out=np.zeros_like(part), where=whole > 0.0)
