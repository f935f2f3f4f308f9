"""Tables of traced snapshots, built batch by batch as data frames or appended to CSV files."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, BinaryIO

import numpy as np

from gridpact.core.errors import StoreError
from gridpact.core.model.carbon import LoadKind, SolvedFlow, SourceKind, Trace
from gridpact.core.output_files import replace_output, require_output_folder
from gridpact.core.spreadsheets import FORMULA, NUMBER
from gridpact.energy.carbon.series import StoreStates, TracedPart, gains_power
from gridpact.energy.carbon.tracing import Tracer

if TYPE_CHECKING:
    import polars as pl

    from gridpact.core.model.carbon import FloatArray, IntArray
    from gridpact.energy.carbon.series import BoolArray

NAMES = ("snapshots", "buses", "sources", "loads", "branches", "stores")
"""Names of all tables; `stores` is empty if there is no storage."""
MICROSECONDS = 1_000_000
PLACES = {"generated": SourceKind.GENERATION, "imported": SourceKind.IMPORT}
"""Inflows by source kind; storage is counted separately, as charging minus discharging."""
GOES = {"consumed": LoadKind.CONSUMPTION, "exported": LoadKind.EXPORT}


def frames_of(part: TracedPart) -> dict[str, pl.DataFrame]:
    """Return the result tables of a batch of traced snapshots, by name.

    Lower and upper bounds have a column each, and are equal unless the intensities are intervals.
    An intensity is null where nothing flows.
    """
    network = part.low.flow.network
    flow, low, high = part.low.flow, part.low, part.high
    kinds = [SourceKind(kind).name.lower() for kind in network.source_kind.tolist()]
    load_kinds = [LoadKind(kind).name.lower() for kind in network.load_kind.tolist()]
    source_bus = [network.bus_ids[i] for i in network.source_bus.tolist()]
    load_bus = [network.bus_ids[i] for i in network.load_bus.tolist()]
    tables = {
        "snapshots": _snapshots(part),
        "buses": _frame(
            part,
            {"bus": list(network.bus_ids)},
            {"t_per_mwh": low.bus_t_per_mwh, "t_per_mwh_max": high.bus_t_per_mwh},
        ),
        "sources": _frame(
            part,
            {"source": list(network.source_ids), "kind": kinds, "bus": source_bus},
            {
                "p_mw": flow.p_source_mw,
                "t_per_h": low.source_t_per_h,
                "t_per_h_max": high.source_t_per_h,
            },
        ),
        "loads": _frame(
            part,
            {"load": list(network.load_ids), "kind": load_kinds, "bus": load_bus},
            {"p_mw": flow.p_load_mw, "t_per_h": low.load_t_per_h, "t_per_h_max": high.load_t_per_h},
        ),
        "branches": _frame(
            part,
            {"branch": list(network.branch_ids)},
            {
                "p_from_mw": flow.p_from_mw,
                "p_to_mw": flow.p_to_mw,
                "loss_mw": flow.p_from_mw + flow.p_to_mw,
                "gains_power": gains_power(low),
                "t_per_mwh": low.branch_t_per_mwh,
                "t_per_mwh_max": high.branch_t_per_mwh,
                "loss_t_per_h": low.loss_t_per_h,
                "loss_t_per_h_max": high.loss_t_per_h,
            },
        ),
    }
    return tables | {"stores": stores_frame(part)}


def stores_frame(part: TracedPart) -> pl.DataFrame:
    """Return the content of each storage unit after each snapshot; no rows without storage."""
    states = part.stores
    nothing = np.empty((len(part.low.flow.p_source_mw), 0))
    return _frame(
        part,
        {"store": [] if states is None else list(states.store_ids)},
        {
            "energy_mwh": nothing if states is None else states.energy_mwh,
            "carbon_t": nothing if states is None else states.low_carbon_t,
            "carbon_t_max": nothing if states is None else states.high_carbon_t,
            "t_per_mwh": nothing if states is None else states.low_t_per_mwh,
            "t_per_mwh_max": nothing if states is None else states.high_t_per_mwh,
        },
    )


def build_shares_frame(part: TracedPart) -> pl.DataFrame:
    """Return the power and carbon that each load gets from each source that reaches it."""
    import polars as pl

    flow = part.low.flow
    network = flow.network
    tracer = Tracer(network)
    powers = flow.p_source_mw, flow.p_load_mw, flow.p_from_mw, flow.p_to_mw
    none = np.empty(0, np.int64)
    entries = [(none, none, none, np.empty(0))]
    for row in range(len(flow.p_source_mw)):
        # The tracer checks the whole flow at each call, so it gets one snapshot.
        for block in tracer.shares(SolvedFlow(network, *(p_mw[row : row + 1] for p_mw in powers))):
            sources = np.repeat(block.sources, np.diff(block.start))
            entries.append((np.full(len(sources), row), block.bus, sources, block.p_mw))
    columns = map(np.concatenate, zip(*entries, strict=True))
    through = pl.DataFrame(dict(zip(("row", "bus", "source", "p_mw"), columns, strict=True)))
    mix = through.with_columns(share=pl.col("p_mw") / pl.col("p_mw").sum().over("row", "bus"))
    rows, loads = np.nonzero(flow.p_load_mw)
    pairs = pl.DataFrame({"row": rows, "load": loads, "bus": network.load_bus[loads]}).join(
        mix.filter(pl.col("p_mw") > 0.0), on=["row", "bus"], maintain_order="left_right"
    )
    rows, loads, sources = (pairs[name].to_numpy() for name in ("row", "load", "source"))
    p_mw = flow.p_load_mw[rows, loads] * pairs["share"].to_numpy()
    start_s = None if part.start_s is None else part.start_s[rows]
    return pl.DataFrame(_build_snapshot_columns(part.first + rows, start_s, 1)).with_columns(
        load=pl.Series(list(map(str, network.load_ids)), dtype=pl.String).gather(loads),
        source=pl.Series(list(map(str, network.source_ids)), dtype=pl.String).gather(sources),
        p_mw=p_mw,
        t_per_h=p_mw * part.low.source_t_per_mwh[rows, sources],
        t_per_h_max=p_mw * part.high.source_t_per_mwh[rows, sources],
    )


def snapshot_sums(part: TracedPart) -> dict[str, FloatArray | IntArray]:
    """Return totals per snapshot, shape (T,): MW of each kind, and t/h with both bounds.

    `lost` covers branches and shunts, and `stored` is charged minus discharged.
    """
    flow, network = part.low.flow, part.low.flow.network
    source = {kind: network.source_kind == kind for kind in SourceKind}
    load = {kind: network.load_kind == kind for kind in LoadKind}
    loss_mw = (flow.p_from_mw + flow.p_to_mw).sum(axis=1)
    sums: dict[str, FloatArray | IntArray] = {}
    for unit, side in (("mw", None), ("t_per_h", part.low), ("t_per_h_max", part.high)):
        injected = flow.p_source_mw if side is None else side.source_t_per_h
        withdrawn = flow.p_load_mw if side is None else side.load_t_per_h
        lost = loss_mw if side is None else side.loss_t_per_h.sum(axis=1)
        for name, kind in PLACES.items():
            sums[f"{name}_{unit}"] = injected[:, source[kind]].sum(axis=1)
        for name, load_kind in GOES.items():
            sums[f"{name}_{unit}"] = withdrawn[:, load[load_kind]].sum(axis=1)
        sums[f"lost_{unit}"] = lost + withdrawn[:, load[LoadKind.SHUNT]].sum(axis=1)
        charged = withdrawn[:, load[LoadKind.CHARGING]].sum(axis=1)
        sums[f"stored_{unit}"] = charged - injected[:, source[SourceKind.STORE]].sum(axis=1)
    sums["residual_t_per_h"] = part.low.residual_t_per_h
    sums["gaining_branches"] = gains_power(part.low).sum(axis=1)
    return sums


def _snapshots(part: TracedPart) -> pl.DataFrame:
    import polars as pl

    count = len(part.low.flow.p_source_mw)
    columns = _build_snapshot_columns(part.first + np.arange(count), part.start_s, 1)
    columns += [pl.Series(name, values) for name, values in snapshot_sums(part).items()]
    return pl.DataFrame(columns)


def _frame(
    part: TracedPart, words: dict[str, list[str]], values: Mapping[str, FloatArray | BoolArray]
) -> pl.DataFrame:
    """Return one row for each snapshot and element, snapshot by snapshot."""
    import polars as pl

    count = len(part.low.flow.p_source_mw)
    width = len(next(iter(words.values())))
    columns = _build_snapshot_columns(part.first + np.arange(count), part.start_s, width)
    for name, labels in words.items():
        series = pl.Series(name, labels, pl.String)
        columns.append(series.gather(np.tile(np.arange(width), count)))
    for name, table in values.items():
        columns.append(pl.Series(name, np.ascontiguousarray(table).ravel(), nan_to_null=True))
    return pl.DataFrame(columns)


def _build_snapshot_columns(
    numbers: IntArray, start_s: IntArray | None, width: int
) -> list[pl.Series]:
    """Return the snapshot number and start columns; an unknown start is null."""
    import polars as pl

    number = pl.Series("snapshot", np.repeat(numbers, width))
    kind = pl.Datetime("us", "UTC")
    if start_s is None:
        return [number, pl.Series("start_utc", [None] * len(number), kind)]
    return [number, pl.Series("start_utc", np.repeat(start_s, width) * MICROSECONDS).cast(kind)]


def over_time[Arrays: (Trace, SolvedFlow, StoreStates)](
    join: Callable[[list[FloatArray]], FloatArray], parts: Sequence[Arrays]
) -> Arrays:
    """Combine several traces, flows or states into one by joining their arrays over time.

    Fields that are not arrays must be equal in all parts.
    """
    joined_fields: dict[str, Any] = {}
    for name in parts[0].__dataclass_fields__:
        values = [getattr(part, name) for part in parts]
        if isinstance(values[0], np.ndarray):
            joined_fields[name] = join(values)
        elif isinstance(values[0], SolvedFlow):
            joined_fields[name] = over_time(join, values)
    return replace(parts[0], **joined_fields)


class CarbonFiles:
    """Open CSV files, one per result table, to which batches of traced snapshots are appended."""

    def __init__(self, files: dict[str, BinaryIO]) -> None:
        """Store the open files, keyed by table name."""
        self._files = files
        self._started = False

    def add(self, part: TracedPart) -> None:
        """Append some snapshots."""
        import polars as pl

        for name, frame in frames_of(part).items():
            if name in self._files:
                text = pl.col(pl.String)
                is_formula = text.str.contains(FORMULA) & ~text.str.contains(NUMBER)
                escaped = frame.with_columns(
                    frame["start_utc"].dt.strftime("%Y-%m-%dT%H:%M:%SZ").alias("start_utc"),
                    pl.when(is_formula).then("'" + text).otherwise(text).name.keep(),
                )
                escaped.write_csv(self._files[name], include_header=not self._started)
        self._started = True


@contextmanager
def carbon_files(folder: Path, *, stores: bool) -> Iterator[CarbonFiles]:
    """Open the CSV files of a series in a folder, creating the folder if needed.

    Existing files are replaced only after everything is written, so a series that fails halfway
    leaves them unchanged. The storage table is written only if `stores` is true.

    Raises:
        InputError: the folder has the tables of a network.
        StoreError: the write failed.
    """
    names = [name for name in NAMES if name != "stores" or stores]
    # The tables of a network, from which the series may come, have the same names.
    if any((folder / f"{name}.csv").exists() for name in names):
        require_output_folder(folder, {"sources.csv", "branches.csv"})
    try:
        with replace_output(folder, "carbon tables") as aside, ExitStack() as files:
            paths = {name: aside / f"{name}.csv" for name in names}
            yield CarbonFiles({name: files.enter_context(paths[name].open("wb")) for name in names})
    except OSError as error:
        message = (
            f"cannot be written: {error.strerror}; choose a folder that is writable and has free "
            "space"
        )
        raise StoreError(f"{folder}: {message}") from error
