"""The stored approvals of monthly runs, with the steps that each still has to take.

The file has no personal values: documents are given by their numbers, and findings by hashes.
"""

from datetime import date, datetime
from typing import TYPE_CHECKING, Literal

import msgspec
from msgspec.structs import replace

from gridpact.community.json_lists import read_list, write_list

if TYPE_CHECKING:
    from pathlib import Path

RUNS = "monthly-runs.json"
Step = Literal["issue", "send", "files", "backup"]
STEPS: tuple[Step, ...] = ("issue", "send", "files", "backup")


class Run(msgspec.Struct, frozen=True, kw_only=True):
    """The approval of a period's documents, and its progress."""

    period: str
    approved: datetime
    issue_date: date
    numbers: tuple[str, ...]
    """The numbers of the approved documents."""
    digest: str
    """The hash of those documents."""
    references: tuple[str, ...] = ()
    """The payment references of earlier amounts that were approved for the SEPA files too."""
    confirmed: tuple[str, ...] = ()
    """Hashes of the findings that the approval confirms, until the SEPA files are written."""
    is_automatic: bool = False
    follows_restore: bool = False
    """Whether it was approved in this folder after the folder was restored from a backup."""
    pending: tuple[Step, ...] = STEPS
    """The steps that the server has yet to take. Any other step that is not done needs a person."""
    failures: int = 0
    """The number of attempts that have left a step pending."""
    retry_at: datetime | None = None
    is_withdrawn: bool = False
    """Whether the approved documents could not be issued, so that the approval has lapsed."""
    is_backed_up: bool = False
    downloaded: tuple[str, ...] = ()
    """The names of the SEPA files that were downloaded from the run's page."""

    def is_after(self, file: str) -> bool:
        """Return whether a SEPA file, whose name begins with its time, predates the approval."""
        return file < f"{self.approved:%Y-%m-%d-%H%M}"

    def is_due(self, now: datetime) -> bool:
        """Return whether the server has to continue the run now."""
        return bool(self.pending) and (self.retry_at is None or self.retry_at <= now)


def read_runs(folder: Path) -> dict[str, Run]:
    """Return the latest run of each period, in the order of their first approval."""
    return {run.period: run for run in read_list(folder / RUNS, Run)}


def save_run(folder: Path, run: Run) -> Run:
    """Store a run durably and return it. The caller holds the folder's lock."""
    write_list(folder / RUNS, list((read_runs(folder) | {run.period: run}).values()))
    return run


def stop_runs(copy: Path) -> None:
    """End the runs in a backup, because the original folder goes on to take their steps."""
    if runs := read_runs(copy).values():
        stopped = [replace(run, pending=(), confirmed=(), follows_restore=False) for run in runs]
        write_list(copy / RUNS, stopped)
