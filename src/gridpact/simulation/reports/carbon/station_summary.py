"""Summary of traced stations: their means, and the slots that were estimated or stay empty."""

from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.text.amounts import count_text, counted
from gridpact.core.text.times import start_text as local_text
from gridpact.energy.carbon.checks import start_text
from gridpact.energy.carbon.stations.tracing import describe_cause
from gridpact.simulation.reports.carbon.station_files import name_file

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray
    from gridpact.core.model.grid import BoolArray
    from gridpact.energy.carbon.stations.tracing import StationCarbon

SPANS_NAMED_MAX = 3
METERS_NAMED_MAX = 10
NATIONAL_WARNING = (
    "If the import has a national intensity, that already includes the local plants, so they count "
    "twice."
)


def average(values: FloatArray, axis: int = 0) -> FloatArray:
    """Return the mean of the values that are not NaN; NaN where there is none."""
    counts = (~np.isnan(values)).sum(axis=axis)
    means: FloatArray = np.nansum(values, axis=axis, dtype=np.float64) / np.where(
        counts, counts, np.nan
    )
    return means


def count_traced(result: StationCarbon) -> int:
    """Return the number of slots in which every station has a value."""
    return int((~np.isnan(result.incoming).any(axis=1)).sum())


def describe_period(result: StationCarbon) -> str:
    """Return the first start and the last end in local time."""
    edges_s = int(result.starts_s[0]), int(result.starts_s[-1]) + result.slot_s
    return " to ".join(local_text(edge_s, result.zone) for edge_s in edges_s) + f" ({result.zone})"


def summarize_stations(result: StationCarbon) -> dict[str, Any]:
    """Return the object of `--json`. Its intensities are means over time, in whole g/kWh."""
    means = zip(
        *(_round_means(values) for values in (result.incoming, result.street, result.imported)),
        strict=True,
    )
    return {
        "start": start_text(int(result.starts_s[0])),
        "end": start_text(int(result.starts_s[-1]) + result.slot_s),
        "slot_s": result.slot_s,
        "slots": len(result.starts_s),
        "traced_slots": count_traced(result),
        "estimated_share": round(result.estimated_share, 4),
        "stations": [
            {
                "station": station.name,
                "file": name_file(station),
                "metered": station.name in result.metered,
                "incoming_g_per_kwh": incoming,
                "street_g_per_kwh": street,
                "import_g_per_kwh": imported,
            }
            for station, (incoming, street, imported) in zip(result.stations, means, strict=True)
        ],
        "empty": [
            {"cause": cause.code, "name": cause.name or None, **_encode_slots(result, slots)}
            for cause, slots in result.empty.items()
        ],
        "estimated": [
            {"station": name, **_encode_slots(result, slots)}
            for name, slots in result.estimated.items()
        ],
    }


def list_gaps(result: StationCarbon) -> list[str]:
    """Return a line for each cause of empty slots, and for each meter whose gaps were estimated."""
    lines = [
        f"{counted(int(slots.sum()), 'slot')} left empty, because {describe_cause(cause)}: "
        + _describe_slots(result, slots)
        for cause, slots in result.empty.items()
    ]
    lines += [
        f"{counted(int(slots.sum()), 'slot')} of {name} estimated, because it has no valid "
        f"reading: {_describe_slots(result, slots)}"
        for name, slots in list(result.estimated.items())[:METERS_NAMED_MAX]
    ]
    if others := list(result.estimated)[METERS_NAMED_MAX:]:
        lines.append(f"Gaps were also estimated for {', '.join(others)}")
    return lines


def _round_means(values: FloatArray) -> list[int | None]:
    return [None if np.isnan(mean) else round(mean) for mean in average(values).tolist()]


def _list_spans(result: StationCarbon, slots: BoolArray) -> list[tuple[int, int]]:
    """Return the start and the end of each run of marked slots, in Unix seconds."""
    edges_s = np.append(result.starts_s, result.starts_s[-1] + result.slot_s)
    changes = edges_s[np.flatnonzero(np.diff(slots, prepend=False, append=False))].tolist()
    return list(zip(changes[::2], changes[1::2], strict=True))


def _encode_slots(result: StationCarbon, slots: BoolArray) -> dict[str, Any]:
    spans = [{"start": start_text(a), "end": start_text(b)} for a, b in _list_spans(result, slots)]
    return {"slots": int(slots.sum()), "periods": spans}


def _describe_slots(result: StationCarbon, slots: BoolArray) -> str:
    spans = _list_spans(result, slots)
    texts = []
    for start_s, end_s in spans[:SPANS_NAMED_MAX]:
        start, end = local_text(start_s, result.zone), local_text(end_s, result.zone)
        day = start.partition(" ")[0]
        is_single = end_s - start_s == result.slot_s
        texts.append(start if is_single else f"{start} to {end.removeprefix(f'{day} ')}")
    more = len(spans) - SPANS_NAMED_MAX
    return ", ".join(texts) + (f" and {count_text(more)} more" if more > 0 else "")
