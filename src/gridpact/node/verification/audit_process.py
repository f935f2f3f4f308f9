"""The daily audit in a child process, which leaves the server its interpreter and its memory.

The child is this module. It writes lines of JSON: its progress, and at last its report.
"""

import os
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from threading import Thread

import msgspec

from gridpact.core.log import get_logger
from gridpact.core.startup import tune_process
from gridpact.node.storage.store import CACHE
from gridpact.node.verification.audit_checkpoint import CHECKPOINT, create_draft
from gridpact.node.verification.audit_daily import audit_daily
from gridpact.node.verification.audit_report import AuditReport

POLL_S = 0.05
"""Seconds between two checks whether the audit must stop."""
_log = get_logger(__name__)


def audit_in_child(
    ledger: Path,
    day: int,
    progress: Callable[[int, int], None],
    is_cancelled: Callable[[], bool],
    *,
    is_full: bool,
) -> AuditReport | None:
    """Run `audit_daily` and publish its checkpoint; return None if it was stopped or failed to run.

    It stops when its draft disappears, as it does in an erasure, a restore and a move.
    """
    draft = create_draft(ledger)
    reports: list[AuditReport] = []

    def must_stop() -> bool:
        return is_cancelled() or (draft is not None and not draft.exists())

    def read_lines(child: subprocess.Popen[bytes]) -> None:
        for line in child.stdout or ():
            with suppress(msgspec.DecodeError):  # a killed child may leave half a line
                if line.startswith(b"["):
                    progress(*msgspec.json.decode(line, type=tuple[int, int]))
                else:
                    reports.append(msgspec.json.decode(line, type=AuditReport))

    arguments = map(str, (ledger, draft or "", day, int(is_full)))
    command = [sys.executable, "-P", "-m", __name__, *arguments]
    try:
        # Ctrl-C is for the server, so the child gets a process group of its own.
        pipe = subprocess.PIPE
        with subprocess.Popen(command, stdin=pipe, stdout=pipe, process_group=0) as child:  # noqa: S603
            reader = Thread(target=read_lines, args=(child,), name="audit output", daemon=True)
            reader.start()
            while reader.is_alive() and not must_stop():
                reader.join(POLL_S)
            child.kill()
            reader.join()
        if must_stop():
            return None
        if not reports:
            _log.error("audit ended without a result", exit_code=child.returncode)
            return None
        _publish(ledger / CACHE / CHECKPOINT, draft, reports[0])
        return reports[0]
    except OSError as error:
        _log.error("audit could not run", reason=str(error))
        return None
    finally:
        if draft is not None:
            draft.unlink(missing_ok=True)


def _publish(checkpoint: Path, draft: Path | None, report: AuditReport) -> None:
    with suppress(OSError):  # an erasure may have just deleted the draft
        if not report.ok:  # Otherwise the next audit could pass by skipping the damaged slice.
            checkpoint.unlink()
        elif draft is not None and draft.stat().st_size:
            draft.replace(checkpoint)


def _run_child(ledger: str, draft: str, day: str, is_full: str) -> None:
    tune_process()
    Thread(target=_end_with_parent, daemon=True).start()
    reported_s = 0.0

    def report_progress(done: int, total: int) -> None:
        nonlocal reported_s
        if time.monotonic() - reported_s > POLL_S:
            reported_s = time.monotonic()
            _write_line((done, total))

    report = audit_daily(
        Path(ledger),
        Path(draft) if draft else None,
        int(day),
        is_full=is_full == "1",
        progress=report_progress,
    )
    _write_line(report)


def _end_with_parent() -> None:
    os.read(sys.stdin.fileno(), 1)  # returns when the parent's end of the pipe closes
    os._exit(1)


def _write_line(value: object) -> None:
    sys.stdout.buffer.write(msgspec.json.encode(value) + b"\n")
    sys.stdout.buffer.flush()


if __name__ == "__main__":
    _run_child(*sys.argv[1:])
