"""A finished run as data frames, with its ledger and provenance."""

import weakref
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Self

import polars as pl

from gridpact.apps.api.audits import audit
from gridpact.apps.api.trade_frames import GATES, build_orders, build_scores, build_trades
from gridpact.core.arguments import PATH, check_types
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import RunResult
from gridpact.core.scratch import remove_scratch_folder
from gridpact.core.version import __version__
from gridpact.ledger.kernel.proofs import ProofFile
from gridpact.node import LedgerStore, prove_bill
from gridpact.node.verification.audit import AuditReport
from gridpact.node.verification.prover import prove_carbon
from gridpact.simulation.reports.commands import NO_LEDGER
from gridpact.simulation.reports.export.columns import ORDERS
from gridpact.simulation.reports.export.table_files import table
from gridpact.simulation.reports.export.tables import frame_of
from gridpact.simulation.reports.page.report import write_report
from gridpact.simulation.runner.stored_results import keep_ledgers_open
from gridpact.simulation.runner.trade_log import TradeLog


@dataclass(frozen=True, slots=True)
class Manifest:
    """The inputs needed to reproduce a run, and the hashes of its result."""

    version: str
    """The gridpact version."""
    scenario: str
    seed: int
    sources: tuple[tuple[str, str], ...]
    """Name and SHA-256 of each file read."""
    record_hash: str
    """Hash of the last block, which `verify` and `audit` take as the root."""
    market_state_root: str


def _frames(name: str, meaning: str) -> cached_property[pl.DataFrame]:
    """Create a cached property that loads a table of the run on first access."""

    def frame(self: Result) -> pl.DataFrame:
        with keep_ledgers_open():
            return frame_of(self.result, table(name))

    frame.__doc__ = meaning
    return cached_property(frame)


class Result:
    """A finished run.

    Its tables are polars data frames. Column names end in their unit, and
    `docs/reference/results.md` explains each. A ledger in a temporary folder exists only as long as
    this object: keep a reference to it, and call `close` or use a `with` statement when done.
    """

    def __init__(
        self, result: RunResult, temporary: Path | None = None, trade_log: TradeLog | None = None
    ) -> None:
        """Wrap a run.

        A `temporary` folder is removed together with this object.
        """
        self.result, self._trade_log = result, trade_log
        self._close = (
            None if temporary is None else weakref.finalize(self, remove_scratch_folder, temporary)
        )

    def __repr__(self) -> str:
        scenario = self.result.scenario
        kept = self.result.ledger.path or "no ledger"
        return f"<Result {scenario.name!r}, {len(self.result.slots)} slots, {kept}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *raised: object) -> None:
        self.close()

    def close(self) -> None:
        """Delete the temporary ledger of a run without `out`; the tables remain available."""
        if self._close is not None:
            self._close()

    @property
    def ledger(self) -> Path:
        """Folder of the ledger.

        Raises:
            InputError: the run has no ledger.
        """
        path = self.result.ledger.path
        if path is None:
            raise InputError([Problem("engine", NO_LEDGER)])
        return path

    @property
    def manifest(self) -> Manifest:
        """Version, seed, hashes of the input files, and the ledger's final hashes."""
        pairs = (source.rpartition(" ") for source in self.result.sources)
        return Manifest(
            version=__version__,
            scenario=self.result.scenario.name,
            seed=self.result.scenario.seed,
            sources=tuple((name, digest) for name, _, digest in pairs),
            record_hash=self.result.ledger.record_hash,
            market_state_root=self.result.ledger.market_state_root,
        )

    slots = _frames("slots", "One row per delivery slot: tariffs, trades, energies.")
    bills = _frames("bills", "One row per billing day and participant.")
    members = _frames("members", "One row per participant, with all its bills.")
    bill_lines = _frames("bill_lines", "One row per line of a bill or of a credit note.")
    credit_notes = _frames(
        "credit_notes", "One row per bill that was corrected after it was issued."
    )
    grid_slots = _frames(
        "grid_slots", "One row per slot: voltages, loading, losses; empty without a network."
    )
    grid = _frames("grid_slots", "The table `grid_slots`.")
    branches = _frames("branches", "One row per line and transformer, with its highest loading.")
    buses = _frames("buses", "One row per bus, with its lowest and highest voltage.")
    cuts = _frames("cuts", "One row per trade that the grid could not carry in full.")
    paths = _frames("paths", "One row per path that a trade's energy took; empty without routing.")
    violations = _frames(
        "violations", "One row per limit that was violated in a slot after all curtailment."
    )
    consensus = _frames("consensus", "One row per simulated round; empty without a profile.")
    voters = _frames("voters", "One row per day and simulated voter: score, weight and ban.")
    origins = _frames("origins", "One row per participant: where its purchases came from.")
    homes = _frames("homes", "One row per member with a battery, flexible load or vehicle.")
    device_slots = _frames(
        "device_slots", "One row per home and slot: power, state of charge, indoor temperature."
    )
    shortfalls = _frames(
        "shortfalls", "One row per shortfall: energy that a household needed and did not get."
    )
    carbon = _frames("carbon_slots", "The table `carbon_slots`.")
    carbon_slots = _frames(
        "carbon_slots", "One row per traced slot: inflows and outflows of energy and carbon."
    )
    carbon_statements = _frames(
        "carbon_statements",
        "One row per billing day and participant: traced and market-based carbon.",
    )
    carbon_lines = _frames("carbon_lines", "One row per slot of a carbon statement.")
    carbon_mix = _frames(
        "carbon_mix", "One row per slot and member: the sources of its consumption."
    )
    uses = _frames(
        "uses",
        "One row per billing day and participant: consumption and the part that "
        "certificates cover.",
    )
    uses_by_hour = _frames(
        "uses_by_hour", "The table `uses` with one row per billing day, participant and hour."
    )
    allowance_statements = _frames(
        "allowance_statements",
        "One row per carbon cycle and participant; empty without allowances.",
    )

    @cached_property
    def orders(self) -> pl.DataFrame:
        """The orders of the slot with the most trades."""
        return frame_of(self.result, ORDERS)

    @cached_property
    def all_orders(self) -> pl.DataFrame:
        """One row per order that the ledger accepted, in a market with an order book."""
        return build_orders(self.result, self._trade_log)

    @cached_property
    def trades(self) -> pl.DataFrame:
        """One row per trade, as contracted before metering, with its price and curtailment."""
        return build_trades(self.result, self._trade_log)

    @cached_property
    def gates(self) -> pl.DataFrame:
        """One row per gate with requests, and its suggested price; empty except in `requests`."""
        return frame_of(self.result, GATES)

    @cached_property
    def scores(self) -> pl.DataFrame:
        """One row per day and member: credit, total score and the next day's voting weight."""
        return build_scores(self.result)

    def report(self, path: str | Path) -> Path:
        """Write the run's report as one self-contained HTML file and return its path.

        Raises:
            StoreError: the file could not be written.
        """
        check_types(path=(path, PATH))
        with keep_ledgers_open():
            write_report(self.result, Path(path))
        return Path(path)

    def audit(self) -> AuditReport:
        """Re-execute every block of the ledger and compare the results with the stored data.

        Raises:
            InputError: the run has no ledger.
            StoreError: the ledger is missing or corrupt.
        """
        root, rule = self.result.ledger.record_hash, self.result.scenario.rule
        return audit(self.ledger, root, market=rule)

    def prove_bill(self, participant: str, day: str = "") -> bytes:
        """Prove a bill with all its lines; `verify_bill` checks the proof without the ledger.

        `day` (YYYY-MM-DD) defaults to the last day.

        Raises:
            InputError: there is no such bill, or no ledger.
        """
        return self._proof(prove_bill, participant, day)

    def prove_carbon(self, participant: str, day: str = "") -> bytes:
        """Prove a carbon statement with all its lines, for `verify_carbon`.

        `day` (YYYY-MM-DD) defaults to the last day.

        Raises:
            InputError: there is no such statement, or no ledger.
        """
        return self._proof(prove_carbon, participant, day)

    def _proof(
        self, prove: Callable[[LedgerStore, str, str], ProofFile], participant: str, day: str
    ) -> bytes:
        from gridpact.ledger.app.proof_values import with_genesis
        from gridpact.ledger.kernel.proofs import proof_bytes

        with closing(LedgerStore.open(self.ledger, writable=False)) as store:
            return proof_bytes(with_genesis(prove(store, participant, day), store.genesis))
