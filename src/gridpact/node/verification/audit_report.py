"""The result of an audit."""

from dataclasses import dataclass, field

from gridpact.node.storage.writer_versions import Writer


@dataclass(frozen=True, slots=True)
class PredecessorAudit:
    """Result of the audit of a frozen ledger, whose violations its successor's report lists."""

    folder: str
    height: int | None
    """Number of its blocks; None if the folder is missing, so that nothing was checked."""
    expected_height: int = 0
    """Height of the block with the expected hash; 0 if this ledger has no such block."""


@dataclass(slots=True)
class AuditReport:
    """Result of an audit."""

    height: int = 0
    transactions: int = 0
    record_hash: str = ""
    state_root: str = ""
    market_state_root: str = ""
    pruned_payloads: int = 0
    """Number of erased payloads, whose transactions cannot be re-executed."""
    base_height: int = 0
    """Last block checked only by its public data; 0 if all blocks were executed."""
    first_height: int = 1
    """First block whose transactions are stored; above 1 after a restore from a snapshot."""
    since_height: int = 0
    """Last block covered by an earlier audit; 0 if there was none."""
    written_by: list[Writer] = field(default_factory=list)
    """Versions of gridpact that wrote the blocks, as recorded in the ledger."""
    violations: list[str] = field(default_factory=list)
    expected_height: int = 0
    """Height of the block with the expected hash; 0 if none was given or no block matches."""
    predecessors: list[PredecessorAudit] = field(default_factory=list)
    """The frozen ledgers that this one continues, the latest first."""

    @property
    def ok(self) -> bool:
        """Whether the audit found no violation."""
        return not self.violations
