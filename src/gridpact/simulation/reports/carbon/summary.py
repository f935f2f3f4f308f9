"""Summary of a series of traced snapshots, as JSON and as terminal output."""

from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.energy.carbon.checks import start_text
from gridpact.energy.carbon.series import TracedPart, gains_power
from gridpact.simulation.reports.carbon.tables import snapshot_sums, stores_frame

if TYPE_CHECKING:
    import polars as pl

    from gridpact.core.model.carbon import FloatArray, FlowNetwork, IntArray

type Json = dict[str, Any]
"""A JSON object."""
FLOWS = ("generated", "imported", "consumed", "exported", "lost", "stored")
SHOWN_MAX = 40
"""Maximum number of table rows in the terminal."""


class CarbonSummary:
    """Collects each snapshot's power and carbon totals from batches of traced snapshots."""

    def __init__(self, network: FlowNetwork, hours: float) -> None:
        """Start without snapshots."""
        self._network = network
        self._hours = hours
        self._sums: list[dict[str, FloatArray | IntArray]] = []
        self._starts: list[IntArray] = []
        self._last: TracedPart | None = None
        self._gaining = np.zeros(len(network.branch_ids), dtype=np.int64)
        self._most_mw = np.zeros(len(network.branch_ids))

    def add(self, part: TracedPart) -> None:
        """Add the totals of a batch of traced snapshots."""
        self._sums.append(snapshot_sums(part))
        if part.start_s is not None:
            self._starts.append(part.start_s)
        self._last = part
        gains = gains_power(part.low)
        self._gaining += gains.sum(axis=0)
        gained_mw = -(part.low.flow.p_from_mw + part.low.flow.p_to_mw)
        most = np.where(gains, gained_mw, 0.0).max(axis=0, initial=0.0)
        self._most_mw = np.maximum(self._most_mw, most)

    def json(self, file: str, expected_snapshots: int = 0) -> Json:
        """Return the summary, with upper bounds only if they differ and None for unknowns.

        A total is complete or empty, so all are None with fewer snapshots than expected.
        """
        sums = {
            name: np.concatenate([entry[name] for entry in self._sums]) for name in self._sums[0]
        }
        exact = all(
            (sums[f"{name}_t_per_h"] == sums[f"{name}_t_per_h_max"]).all() for name in FLOWS
        )
        columns = {
            name: values.tolist()
            for name, values in sums.items()
            if not (exact and name.endswith("_max"))
        }
        slot_s = round(3600 * self._hours)
        starts = [start_text(entry) for part in self._starts for entry in part.tolist()]
        ends = [start_text(int(part[-1]) + slot_s) for part in self._starts[-1:]]
        totals: dict[str, float] = {}
        for name in FLOWS:
            totals[f"{name}_mwh"] = float(sums[f"{name}_mw"].sum()) * self._hours
            totals[f"{name}_t"] = float(sums[f"{name}_t_per_h"].sum()) * self._hours
            if not exact:
                totals[f"{name}_t_max"] = float(sums[f"{name}_t_per_h_max"].sum()) * self._hours
        residual = sums["residual_t_per_h"]
        return {
            "file": file,
            "snapshots": len(residual),
            "slot_s": slot_s,
            "start": starts[0] if starts else None,
            "end": ends[-1] if ends else None,
            "totals": dict.fromkeys(totals) if len(residual) < expected_snapshots else totals,
            "residual_t_per_h": float(residual[np.abs(residual).argmax()]),
            "stores": self._list_storage_contents(),
            "gaining_branches": self.gaining(),
            "by_snapshot": {"start": starts} | columns,
        }

    def _list_storage_contents(self) -> list[Json]:
        """List the content of the storage units after the last snapshot."""
        if self._last is None or self._last.stores is None:
            return []
        return rows_of(stores_frame(self._last).tail(len(self._last.stores.store_ids)))

    def gaining(self) -> list[Json]:
        """List the branches with negative losses, and in how many snapshots they occur."""
        return [
            {
                "branch": self._network.branch_ids[i],
                "snapshots": int(self._gaining[i]),
                "most_mw": float(self._most_mw[i]),
            }
            for i in np.flatnonzero(self._gaining).tolist()
        ]


def rows_of(table: pl.DataFrame) -> list[Json]:
    """Convert one snapshot's table to JSON rows, omitting upper bounds equal to the lower bound."""
    return [
        {
            name: value
            for name, value in row.items()
            if not name.endswith("_max") or value != row[name.removesuffix("_max")]
        }
        for row in table.drop("snapshot", "start_utc").iter_rows(named=True)
    ]


def summary_lines(found: Json) -> list[str]:
    """Format the summary for the terminal: totals, then the snapshots if there are few."""
    totals, columns = found["totals"], found["by_snapshot"]
    lines = [f"{found['snapshots']} snapshots of {found['slot_s']} s"]
    if found["start"] is not None:
        lines[0] += f", {found['start']} to {found['end']}"
    if None in totals.values():
        lines.append("no totals, because snapshots are left out; correct their input to get them")
    else:
        lines += _align_columns(_total_rows(totals))
    if found["snapshots"] <= SHOWN_MAX:
        lines += _align_columns(_snapshot_rows(columns))
    else:
        lines.append(f"--out and --json have all {found['snapshots']} snapshots")
    stores = found["stores"]
    if stores:
        rows = [["store", "MWh held", "t held", "t/MWh"]]
        for store in stores:
            high = store.get("carbon_t_max", store["carbon_t"])
            rho = store["t_per_mwh"]
            top = store.get("t_per_mwh_max", rho)
            shown = "-" if rho is None else _format_interval(rho, top)
            held = f"{store['energy_mwh']:,.6f}"
            rows.append([store["store"], held, _format_interval(store["carbon_t"], high), shown])
        lines += _align_columns(rows)
    lines += gaining_lines(found["gaining_branches"])
    lines.append(f"largest residual of a snapshot: {found['residual_t_per_h']:.3g} t/h")
    return lines


def gaining_lines(gaining: list[Json]) -> list[str]:
    """Return a line that lists the branches with negative losses; empty if there are none."""
    if not gaining:
        return []
    shown = [f"{branch['branch']} ({branch['most_mw']:.6g} MW)" for branch in gaining[:SHOWN_MAX]]
    rest = f" and {len(gaining) - SHOWN_MAX} more" if len(gaining) > SHOWN_MAX else ""
    count = "1 branch gains" if len(gaining) == 1 else f"{len(gaining)} branches gain"
    return [f"{count} power, recorded as a negative loss: {', '.join(shown)}{rest}"]


def _total_rows(totals: dict[str, float]) -> list[list[str]]:
    rows = [["", "MWh", "t", "t/MWh"]]
    for name in FLOWS:
        energy, low = totals[f"{name}_mwh"], totals[f"{name}_t"]
        high = totals.get(f"{name}_t_max", low)
        rho = "" if name == "stored" else _format_intensity(energy, low, high)
        rows.append([name, f"{energy:,.6f}", _format_interval(low, high), rho])
    return rows


def _snapshot_rows(columns: dict[str, list[Any]]) -> list[list[str]]:
    starts = columns["start"] or [""] * len(columns["residual_t_per_h"])
    rows = [["start", "generated_mw", "imported_mw", "consumed_mw", "consumed t/MWh"]]
    low = columns["consumed_t_per_h"]
    high = columns.get("consumed_t_per_h_max", low)
    for i, start in enumerate(starts):
        power = [columns[f"{name}_mw"][i] for name in ("generated", "imported", "consumed")]
        rho = _format_intensity(power[2], low[i], high[i])
        rows.append([str(start), *(f"{p_mw:,.6f}" for p_mw in power), rho])
    return rows


def _format_interval(low: float, high: float) -> str:
    return f"{low:,.6f}" if low == high else f"{low:,.6f}..{high:,.6f}"


def _format_intensity(energy: float, low: float, high: float) -> str:
    return "-" if energy <= 0.0 else _format_interval(low / energy, high / energy)


def _align_columns(rows: list[list[str]]) -> list[str]:
    """Format rows with the first column left-aligned and the others right-aligned."""
    widths = [max(len(row[i]) for row in rows) for i in range(len(rows[0]))]
    return [
        f"  {row[0]:<{widths[0]}}  "
        + "  ".join(f"{cell:>{width}}" for cell, width in zip(row[1:], widths[1:], strict=True))
        for row in rows
    ]
