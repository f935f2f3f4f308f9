"""The bundled SimBench grid: its loads and plants, their buses, and a year of profiles.

Origin, units and licence are in `data/lv_rural2/README.md` and `NOTICE`. The `simbench` package is
not needed.
"""

import csv
import hashlib
import io
from dataclasses import dataclass
from functools import cache
from importlib import resources
from typing import TYPE_CHECKING

from gridpact.core.errors import invariant

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from importlib.resources.abc import Traversable

    from gridpact.core.quantize import IntArray

REFERENCE = "simbench:1-LV-rural2--0-sw"
"""Reference by which scenarios select this network."""
START_S = 1451602800
"""Start of the profiles in Unix seconds: 2016-01-01 00:00, German time."""
INTERVAL_S = 900
INTERVALS = 366 * 96
END_S = START_S + INTERVALS * INTERVAL_S
"""End of the profiles' last interval, in Unix seconds."""
PROFILE_FILE = "profiles.npz"
PPM_SECONDS_PER_WH = 10**6 * 3600
"""Divisor that converts power (W) x share (ppm) x duration (s) to Wh."""


@dataclass(frozen=True, slots=True)
class GridUnit:
    """A load or a PV plant of the grid."""

    name: str
    bus: str
    nominal_w: int
    """Power that corresponds to a profile value of one."""
    profile: str
    """Name of the load or generation profile that the unit follows."""


def folder() -> Traversable:
    """Return the package folder that holds the grid."""
    return resources.files("gridpact").joinpath("data", "lv_rural2")


@cache
def grid_loads() -> dict[str, GridUnit]:
    """All loads by name, in the order of their SimBench numbers."""
    return _units("loads.csv", "load")


@cache
def grid_generators() -> dict[str, GridUnit]:
    """All PV plants by name, in the order of their SimBench numbers."""
    return _units("generators.csv", "generator")


@cache
def lines_of_bus() -> dict[str, list[tuple[str, str]]]:
    """Map each low-voltage bus to its lines, each with the bus at the other end."""
    lines: dict[str, list[tuple[str, str]]] = {}
    for row in _table("lines.csv"):
        for here, there in ((row["from_bus"], row["to_bus"]), (row["to_bus"], row["from_bus"])):
            lines.setdefault(here, []).append((row["line"], there))
    return lines


def get_transformer_bus() -> str:
    """Return the low-voltage bus of the transformer."""
    return _table("transformers.csv")[0]["lv_bus"]


@cache
def feeder_of_bus() -> dict[str, str]:
    """Map each low-voltage bus to the first line on its path from the transformer."""
    lines, begin = lines_of_bus(), get_transformer_bus()
    feeders = {begin: ""}
    queue = [begin]
    for bus in queue:
        for line, there in lines[bus]:
            if there not in feeders:
                feeders[there] = feeders[bus] or line
                queue.append(there)
    return feeders


def owner_of_generator() -> dict[str, str]:
    """Map each PV plant to the load behind whose meter it is installed.

    SimBench places plants at buses without naming an owner. Ours: the owner is the household
    (profile H0) with the lowest number at the plant's bus. In this grid, every plant's bus has a
    household.
    """
    owners: dict[str, str] = {}
    for plant in grid_generators().values():
        households = [
            load.name
            for load in grid_loads().values()
            if load.bus == plant.bus and load.profile.startswith("H0")
        ]
        invariant(bool(households), f"{plant.name} at {plant.bus} has no household")
        invariant(households[0] not in owners.values(), f"{households[0]} would own two plants")
        owners[plant.name] = households[0]
    return owners


def _units(file: str, kind: str) -> dict[str, GridUnit]:
    units = [GridUnit(r[kind], r["bus"], int(r["p_w"]), r["profile"]) for r in _table(file)]
    return {unit.name: unit for unit in units}


def _table(file: str) -> list[dict[str, str]]:
    text = folder().joinpath(file).read_text(encoding="utf-8")
    return list(csv.DictReader(io.StringIO(text)))


@cache
def read_profiles() -> tuple[Mapping[str, IntArray], str]:
    """Read the active power of all profile types, in millionths of nominal, and the SHA-256.

    Returns:
        per profile name a read-only array of shape (INTERVALS,), and 64 hexadecimal digits.
    """
    import numpy as np

    data = folder().joinpath(PROFILE_FILE).read_bytes()
    with np.load(io.BytesIO(data), allow_pickle=False) as arrays:
        invariant(
            int(arrays["start_s"]) == START_S and int(arrays["interval_s"]) == INTERVAL_S,
            f"{PROFILE_FILE} has an unexpected start or interval",
        )
        profiles = {
            str(name): row.astype(np.int64)
            for names, table in (("load_profiles", "load_p_ppm"), ("pv_profiles", "pv_p_ppm"))
            for name, row in zip(arrays[names], arrays[table], strict=True)
        }
    invariant(
        all(row.shape == (INTERVALS,) for row in profiles.values()),
        f"{PROFILE_FILE} does not hold {INTERVALS} intervals",
    )
    for row in profiles.values():
        row.flags.writeable = False  # All callers share the arrays.
    return profiles, hashlib.sha256(data).hexdigest()


def energy_wh(nominal_w: Sequence[int], share_ppm: IntArray) -> IntArray:
    """Energy of each interval in Wh, rounded down: nominal x share x 900 s / (10^6 x 3600 s).

    Args:
        nominal_w: nominal power of M loads or plants, each below 2^31.
        share_ppm: power as a share of nominal, shape (M, intervals). Each is below 2^31, so that
            the product with the nominal power fits 64 bits.
    """
    import numpy as np

    nominal = np.asarray(nominal_w, dtype=np.int64)[:, np.newaxis]
    return nominal * share_ppm // (PPM_SECONDS_PER_WH // INTERVAL_S)
