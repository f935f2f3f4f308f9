"""The operator's table of stations, checked against its network."""

import re
from collections import defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING
from unicodedata import combining, normalize

import numpy as np

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.units import W_PER_KW, W_PER_MW
from gridpact.energy.carbon import FACTORS
from gridpact.energy.carbon.io.injections import explain_ambiguous_bus, index_buses
from gridpact.energy.grid.topology import topology_of
from gridpact.energy.tables import fixed_point
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.row_tables import filled_rows
from gridpact.energy.tables.table import missing_columns

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from pathlib import Path

    from gridpact.core.model.grid import Network

COLUMNS = ("station", "bus", "annual_mwh", "pv_kw", "technology")
IMPORT = "import"
"""The technology of a row that names a transformer's meter, and the factor of all imports."""
SOLAR = frozenset({"", "pv-rooftop", "pv-utility"})
HOURS_PER_YEAR = 8760
NUMBER_MAX = 10**7
"""Limit of `annual_mwh` and `pv_kw`, far above any station."""
STEM_LENGTH_MAX = 60
"""Length of a file's stem, which stays below 255 bytes in any script."""
_SPELLINGS = str.maketrans({"ä": "ae", "ö": "oe", "ü": "ue"})
_DEVICES = re.compile(r"con|prn|aux|nul|com\d|lpt\d")
"""Names that Windows does not allow for a file."""


@dataclass(frozen=True, slots=True)
class Station:
    """A secondary substation, a large customer or a plant."""

    name: str
    bus: int | None
    """Index of its bus; None for a solar plant elsewhere, which only measures the sun."""
    island: int | None
    """Index of its supply area in `Region.islands`."""
    mean_w: float
    """Mean consumption over a year, before its own generation is subtracted."""
    solar_w: float
    """Installed solar power."""
    technology: str
    t_per_mwh: float
    """Emission factor of its generation apart from `solar_w`."""

    @property
    def is_plant(self) -> bool:
        """Whether it only generates. A plant gets no file, which would show when it runs."""
        return not self.mean_w and bool(self.solar_w or self.technology)

    @property
    def is_solar_plant(self) -> bool:
        """Whether its meter shows the output of a known solar power, and nothing else."""
        return self.is_plant and self.solar_w > 0 and self.technology in SOLAR

    @property
    def is_estimable(self) -> bool:
        """Whether the table says enough to do without its meter."""
        if self.technology not in SOLAR:
            return False
        return self.solar_w > 0 if self.technology else bool(self.mean_w or self.solar_w)

    @property
    def file_stem(self) -> str:
        """Name of its file without the ending; it has only letters, digits and hyphens."""
        spelt = normalize("NFKD", self.name.casefold().translate(_SPELLINGS))
        letters = normalize("NFC", "".join(char for char in spelt if not combining(char)))
        stem = re.sub(r"[\W_]+", "-", letters).strip("-")[:STEM_LENGTH_MAX]
        return f"{stem}-station" if _DEVICES.fullmatch(stem) else stem


@dataclass(frozen=True, slots=True)
class Island:
    """A connected part of the network, whose import balances its own stations."""

    transformers: tuple[tuple[str, ...], ...]
    """For each meter of its import, the names that it may have in the meter file."""
    grids: tuple[int, ...]
    """Indices of its external grids in service."""


@dataclass(frozen=True, slots=True)
class Region:
    """A network with its stations."""

    network: Network
    stations: tuple[Station, ...]
    islands: tuple[Island, ...]

    @property
    def meter_names(self) -> list[str]:
        """All names that a meter may have."""
        imports = (n for island in self.islands for names in island.transformers for n in names)
        return [*imports, *(station.name for station in self.stations)]


def read_region(path: Path, network: Network, factors: Mapping[str, float]) -> Region:
    """Read the table of stations.

    Args:
        factors: emission factors in t/MWh by name; a station's own precedes its technology's.

    Raises:
        InputError: all problems of the table, by line.
    """
    table = open_table(path, known_columns=COLUMNS, keeps_zeros=True)
    # Even an empty column is needed, to catch a typo.
    if missing := missing_columns(table, COLUMNS):
        raise InputError([Problem(table.name, message) for message in missing.values()])
    log = ProblemLog(table.name, table.row_term)
    rows = filled_rows(table, [table.header[table.column_index(name)] for name in COLUMNS], log)
    decimal = fixed_point.decimal_point([rows["2"], rows["3"]])
    if decimal is None:
        message = "1,234 can be 1.234 or 1234; write the numbers without thousands separators"
        raise InputError([Problem(table.name, f"{message}, and with a decimal point")])
    reader = _RowReader(network, factors, decimal, log)
    for line, *cells in rows.select("line", *map(str, range(len(COLUMNS)))).iter_rows():
        reader.add(line, *(normalize("NFC", " ".join(cell.split())) for cell in cells))
    if not log.count and all(station.is_plant for station in reader.stations):
        log.note_file("has no station that consumes; add a row with its annual_mwh for each")
    if log.count:
        raise InputError(log.problems())
    return Region(network, tuple(reader.stations), tuple(reader.list_islands()))


class _RowReader:
    """Reader of the table's rows, which records their problems without stopping."""

    def __init__(
        self, network: Network, factors: Mapping[str, float], decimal: str, log: ProblemLog
    ) -> None:
        self._network, self._factors, self._decimal, self._log = network, factors, decimal, log
        self._topology = topology_of(network)
        self._ids = {bus.bus_id: index for index, bus in enumerate(network.buses)}
        self._buses = index_buses(network.buses)
        self._roots: list[int] = []
        """The topology's label of each island that has a station."""
        self._transformers: dict[int, list[str]] = defaultdict(list)
        self._names: set[str] = set()
        self._stems: dict[str, str] = {}
        self.stations: list[Station] = []

    def add(self, line: int, name: str, bus: str, annual: str, solar: str, technology: str) -> None:
        if not name or name.casefold() in self._names:
            fault = f"station {shown(name)} occurs twice" if name else "the station has no name"
            self._log.note(line, f"{fault}; give each row a name of its own")
            return
        self._names.add(name.casefold())
        technology = technology.casefold()
        index = self._find_bus(line, bus) if bus else None
        root = None if index is None else int(self._topology.island[index])
        if technology == IMPORT and root is not None:
            self._transformers[root].append(name)
            return
        if root is not None and root not in self._roots:
            self._roots.append(root)
        station = Station(
            name=name,
            bus=index,
            island=None if root is None else self._roots.index(root),
            mean_w=self._parse_number(line, "annual_mwh", annual) * W_PER_MW / HOURS_PER_YEAR,
            solar_w=self._parse_number(line, "pv_kw", solar) * W_PER_KW,
            technology=technology,
            t_per_mwh=self._find_factor(line, name, technology),
        )
        if not bus and not station.is_solar_plant:
            self._log.note(
                line, f"{shown(name)} has no bus; only a solar plant with pv_kw can do without"
            )
        if not station.is_plant:
            self._check_file_name(line, station)
        self.stations.append(station)

    def list_islands(self) -> Iterator[Island]:
        """Yield the islands that have stations."""
        grids = self._network.external_grids
        buses = np.array([self._ids[grid.bus] for grid in grids], dtype=np.int64)
        is_live = self._topology.supplied[buses] & [grid.in_service for grid in grids]
        for root in self._roots:
            own = np.flatnonzero(is_live & (self._topology.island[buses] == root)).tolist()
            meters = [(name,) for name in self._transformers[root]] or map(self._name_grid, own)
            yield Island(tuple(meters), tuple(own))

    def _name_grid(self, index: int) -> tuple[str, ...]:
        """Return the names that an external grid's meter may have: its id, and its unique name."""
        grids = self._network.external_grids
        grid = grids[index]
        if grid.external_grid_id.casefold() in self._names:
            message = f"{shown(grid.external_grid_id)} is also an external grid; rename the station"
            raise InputError([Problem(self._log.file, message)])
        name = grid.name.casefold()
        is_unique = sum(other.name.casefold() == name for other in grids) == 1
        is_free = name not in {"", grid.external_grid_id.casefold(), *self._names}
        if is_unique and is_free:
            return grid.name, grid.external_grid_id
        return (grid.external_grid_id,)

    def _find_bus(self, line: int, bus: str) -> int | None:
        matching = self._buses.get(bus, [])
        if not matching:
            hint = closest(bus, self._buses) or "; give its id or its name"
            self._log.note(line, f"bus {shown(bus)} is not in the network{hint}")
        elif len(matching) > 1:
            buses = [self._network.buses[index] for index in matching]
            self._log.note(line, explain_ambiguous_bus(bus, buses))
        elif not self._topology.supplied[matching[0]]:
            message = f"bus {shown(bus)} has no path to an external grid"
            self._log.note(line, f"{message}; close a switch, or remove the row")
        else:
            return matching[0]
        return None

    def _parse_number(self, line: int, column: str, text: str) -> float:
        number = fixed_point.parse_number(text or "0", self._decimal)
        if number is not None and 0 <= number <= NUMBER_MAX * fixed_point.ONE:
            return float(number / fixed_point.ONE)
        self._log.note(line, f"{column} {shown(text)} is not allowed; allowed: 0 to {NUMBER_MAX}")
        return 0.0

    def _find_factor(self, line: int, name: str, technology: str) -> float:
        if name in self._factors:
            return self._factors[name]
        if technology in FACTORS:
            return FACTORS[technology].direct_t_per_mwh
        if technology and technology != IMPORT:
            self._log.note(
                line,
                f"technology {shown(technology)} has no known factor; write one of "
                f"{', '.join(FACTORS)}, or give the plant's own in t/MWh, as in "
                f"--factor {shown(f'{name}=0.45')}",
            )
        return 0.0

    def _check_file_name(self, line: int, station: Station) -> None:
        # Numbering equal names would swap the subscribers' files when the rows are sorted anew.
        stem = station.file_stem
        other = self._stems.setdefault(stem, station.name)
        if not stem:
            self._log.note(line, f"{shown(station.name)} has no letter or digit; rename it")
        elif other != station.name:
            names = f"{shown(other)} and {shown(station.name)}"
            self._log.note(line, f"{names} would both be written to {stem}.csv; rename one")
