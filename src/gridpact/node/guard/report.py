"""The state of a validator's signing guard, for health checks, alerts and `validator doctor`."""

import shlex
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from gridpact.node.guard.files import read_evidence
from gridpact.node.guard.witness import Evidence
from gridpact.node.signer.recovery import read_rollback


@dataclass(frozen=True, slots=True)
class SigningReport:
    """A validator's silence, and the double signing and second copies that it has seen."""

    silence: str = ""
    """Why this validator does not vote, with the remedy; empty if it may."""
    is_rolled_back: bool = False
    """Whether the silence lasts until an operator ends it."""
    evidence: Sequence[Evidence] = ()
    """Verified cases of double signing."""
    copies: Sequence[str] = ()
    """Validators that have run twice in the last ten minutes."""
    is_asking: bool = False
    """Whether the silence is only the wait for a quorum's answers after a start."""


def describe_rollback(home: Path, position: str) -> str:
    """Return the reason and the remedy for the silence of a rolled-back validator."""
    return (
        f"stays silent: a peer holds its signature for {position}, which this folder does not "
        "know. The folder is an older copy, or a second copy is running. Make sure that no other "
        f"copy runs, stop this one, run `gridpact validator signer allow {shlex.quote(str(home))}` "
        "and start it again"
    )


def read_report(signer_folder: Path) -> SigningReport:
    """Return the stored part of the report, for a validator that may be stopped.

    Unlike a running validator's report, it includes evidence against keys that were replaced.

    Raises:
        StoreError: a file is damaged.
    """
    rollback = read_rollback(signer_folder)
    is_silent = rollback.shown is not None
    silence = describe_rollback(signer_folder.parent, rollback.position) if is_silent else ""
    return SigningReport(silence, is_silent, read_evidence(signer_folder))
