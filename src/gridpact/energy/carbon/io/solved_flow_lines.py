"""Batch reader for time series of solved power flows in JSON Lines format.

The first line lists the elements as in a single-snapshot file, but without powers. Each further
line is a snapshot with its start time and the powers in element order.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

import msgspec
import numpy as np

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.files import read_lines
from gridpact.core.model.carbon import FlowToTrace
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.carbon.checks import T_PER_MWH_MAX, start_text
from gridpact.energy.carbon.io.solved_flow_elements import (
    POWER_MAX_MW,
    REVERSE_LOAD_KIND,
    Elements,
    Powers,
    build_flow,
    read_elements,
    read_object,
)
from gridpact.energy.tables.instants import INSTANT_RULE, instant_s
from gridpact.energy.tables.toml_table import Findings, TableReader

if TYPE_CHECKING:
    from pathlib import Path

    from numpy.typing import NDArray

    from gridpact.core.model.carbon import FloatArray

FORMAT = "gridpact-solved-flows-1"
SUFFIX = ".jsonl"
SLOT_S_MAX = SECONDS_PER_DAY
VALUES_AT_ONCE = 2**18
"""Number of power values per batch: 2 MB, regardless of the network's size."""
PROBLEMS_MAX = 20
POWERS = ("load_mw", "p_mw", "p_from_mw", "p_to_mw")
"""Keys of a snapshot line, in the field order of `Powers`."""


class _Snapshot(msgspec.Struct, forbid_unknown_fields=True):
    """One snapshot line of the file."""

    start: str
    load_mw: list[float]
    p_mw: list[float]
    p_from_mw: list[float]
    p_to_mw: list[float]
    t_per_mwh: list[float | None] | None = None
    """Intensity per source, overriding the header's value; null keeps that value."""


@dataclass(frozen=True, slots=True)
class SolvedFlowLines:
    """An opened time-series file, with its elements and snapshot duration."""

    path: Path
    elements: Elements
    slot_s: int

    def parts(self) -> Iterator[FlowToTrace]:
        """Yield all snapshots in batches.

        Raises:
            InputError: an invalid line (by line, start and key), a snapshot that does not start
                when the previous one ends, or a file without snapshots.
        """
        elements = self.elements
        widths = len(elements.buses), len(elements.sources), 2 * len(elements.branches)
        batch_size = max(1, VALUES_AT_ONCE // (sum(widths) + 1))
        batch: list[tuple[int, _Snapshot]] = []
        starts: list[int] = []
        previous_s: int | None = None
        for line, snapshot in self._read_lines():
            start = self._parse_start(line, snapshot.start, previous_s)
            self._check_lengths(line, snapshot)
            batch.append((line, snapshot))
            starts.append(start)
            previous_s = start
            if len(batch) == batch_size:
                yield self._build_batch(batch, starts)
                batch, starts = [], []
        if batch:
            yield self._build_batch(batch, starts)
        elif previous_s is None:
            message = "has no snapshot; add one line per snapshot after the header line"
            raise InputError([Problem(self.path.name, message)])

    def _parse_start(self, line: int, text: str, previous_s: int | None) -> int:
        start = instant_s(text)
        if start is None:
            message = f"{shown(text)} is not a time with a UTC offset; {INSTANT_RULE}"
            raise InputError([Problem(f"{self.path.name}:{line}: start", message)])
        if previous_s is not None and start != previous_s + self.slot_s:
            message = (
                f"{text} is not {self.slot_s} s after the snapshot before, "
                f"{start_text(previous_s)}; sort the lines, add the missing ones, or correct slot_s"
            )
            raise InputError([Problem(f"{self.path.name}:{line}: start", message)])
        return start

    def _read_lines(self) -> Iterator[tuple[int, _Snapshot]]:
        decoder = msgspec.json.Decoder(_Snapshot)
        for line, text in enumerate(read_lines(self.path), start=1):
            if line == 1 or not text.strip():
                continue
            try:
                yield line, decoder.decode(text)
            except (msgspec.DecodeError, RecursionError) as error:
                message = f"is not a snapshot: {error}; see docs/reference/carbon.md"
                raise InputError([Problem(f"{self.path.name}:{line}", message)]) from error

    @property
    def _ids(self) -> dict[str, tuple[str, tuple[str, ...]]]:
        """The element type and element ids for each key of a snapshot line."""
        sources = "sources", tuple(source.source_id for source in self.elements.sources)
        branches = "branches", tuple(branch[0] for branch in self.elements.branches)
        return {
            "load_mw": ("buses", self.elements.buses),
            "p_mw": sources,
            "p_from_mw": branches,
            "p_to_mw": branches,
            "t_per_mwh": sources,
        }

    def _check_lengths(self, line: int, snapshot: _Snapshot) -> None:
        problems = []
        for key, (kind, ids) in self._ids.items():
            values = getattr(snapshot, key)
            if values is not None and len(values) != len(ids):
                message = f"has {len(values)} values; allowed: {len(ids)}, one for each of {kind}"
                problems.append(self._problem(line, snapshot.start, key, f"{message}; correct it"))
        if problems:
            raise InputError(problems)

    def _problem(self, line: int, start: str, key: str, message: str) -> Problem:
        return Problem(f"{self.path.name}:{line}: snapshot {start}: {key}", message)

    def _build_batch(self, batch: list[tuple[int, _Snapshot]], starts: list[int]) -> FlowToTrace:
        load, source_mw, from_mw, to_mw = (
            np.array([getattr(snapshot, key) for _, snapshot in batch], dtype=np.float64)
            for key in POWERS
        )
        powers = Powers(load, source_mw, from_mw, to_mw, np.array(starts, dtype=np.int64))
        self._validate_powers(batch, powers)
        traceable = build_flow(self.elements, powers)
        self._apply_intensities(batch, traceable)
        self._validate_intensities(batch, traceable)
        return traceable

    def _validate_powers(self, batch: list[tuple[int, _Snapshot]], powers: Powers) -> None:
        problems = []
        tables = (powers.load_mw, powers.source_mw, powers.from_mw, powers.to_mw)
        for key, table in zip(POWERS, tables, strict=True):
            bad = ~(np.abs(table) <= POWER_MAX_MW)
            allowed = f"allowed: up to {POWER_MAX_MW:g} MW, either way; correct its unit"
            problems += self._problems(batch, bad, key, table, allowed)
        bad = powers.load_mw < 0.0
        allowed = "allowed: >= 0; a load that gives power is a source"
        problems += self._problems(batch, bad, "load_mw", powers.load_mw, allowed)
        bidirectional = np.array(
            [source.kind in REVERSE_LOAD_KIND for source in self.elements.sources], np.bool_
        )
        bad = (powers.source_mw < 0.0) & ~bidirectional
        allowed = "allowed: >= 0, because only imports and stores absorb power; name its kind"
        problems += self._problems(batch, bad, "p_mw", powers.source_mw, allowed)
        if problems:
            raise InputError(problems)

    def _problems(
        self,
        batch: list[tuple[int, _Snapshot]],
        bad: NDArray[np.bool_],
        key: str,
        values: FloatArray,
        allowed: str,
    ) -> list[Problem]:
        problems, (_, ids) = [], self._ids[key]
        for row, column in np.argwhere(bad)[:PROBLEMS_MAX].tolist():
            line, snapshot = batch[row]
            message = f"{values[row, column]:g} is not allowed; {allowed}"
            where = f"{key}[{column + 1}] of {ids[column]}"
            problems.append(self._problem(line, snapshot.start, where, message))
        return problems

    def _apply_intensities(
        self, batch: list[tuple[int, _Snapshot]], traceable: FlowToTrace
    ) -> None:
        """Apply the per-snapshot intensities that override the header's values."""
        problems = []
        for row, (line, snapshot) in enumerate(batch):
            for column, value in enumerate(snapshot.t_per_mwh or ()):
                if value is None:
                    continue
                source = self.elements.sources[column]
                if source.store is not None:
                    where = f"t_per_mwh[{column + 1}] of {source.source_id}"
                    message = (
                        "does not apply, because a store's intensity follows from its charging; "
                        "write null"
                    )
                    problems.append(self._problem(line, snapshot.start, where, message))
                traceable.low_t_per_mwh[row, column] = traceable.high_t_per_mwh[row, column] = value
        if problems:
            raise InputError(problems[:PROBLEMS_MAX])

    def _validate_intensities(
        self, batch: list[tuple[int, _Snapshot]], traceable: FlowToTrace
    ) -> None:
        """Reject intensities that are out of range; missing ones may still be filled in later."""
        for values in (traceable.low_t_per_mwh, traceable.high_t_per_mwh):
            bad = ((values < 0.0) | (values > T_PER_MWH_MAX)) & (traceable.flow.p_source_mw > 0.0)
            allowed = f"allowed: 0 to {T_PER_MWH_MAX:g} t/MWh; 400 g/kWh is 0.4"
            problems = self._problems(batch, bad, "t_per_mwh", values, allowed)
            if problems:
                raise InputError(problems)


def open_solved_flow_lines(path: Path) -> SolvedFlowLines:
    """Open a time-series file and read its header line.

    Raises:
        InputError: all problems in the header, by key.
    """
    findings = Findings(f"{path.name}:1")
    reader = TableReader(read_object(path, first_line=True), findings)
    reader.choice("format", {FORMAT: FORMAT})
    slot_s = reader.integer("slot_s", 1, SLOT_S_MAX, remedy="an hour is 3600")
    elements, _ = read_elements(findings, reader, lambda *_, **__: 0.0)
    return SolvedFlowLines(path, elements, slot_s)
