"""The copy to a community's target, with which every command that changes the community ends."""

from contextlib import contextmanager
from typing import TYPE_CHECKING

import typer

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.community.findings import Finding


@contextmanager
def copy_afterwards(folder: Path, reported: Sequence[Finding] = ()) -> Iterator[None]:
    """Copy the folder's changes when the block ends, even with an error, and warn on stderr.

    Enter it before the folder's lock, so that a slow target keeps no other program waiting.

    Args:
        reported: the findings that the command has shown by then, which are not repeated.
    """
    failure_stamp, is_interrupted = _stamp_failure(folder), False
    try:
        yield
    except KeyboardInterrupt, typer.Abort:
        is_interrupted = True
        raise
    finally:
        # A target that has just been silent would only cost the same wait again.
        has_failed = _stamp_failure(folder) not in {None, failure_stamp}
        codes = {finding.code for finding in reported}
        for finding in _finish(folder, may_wait=not (has_failed or is_interrupted)):
            if finding.code not in codes:
                typer.echo(f"! {finding}", err=True)


def _stamp_failure(folder: Path) -> tuple[int, int] | None:
    """Return a value that changes with each failed attempt to copy, and None after a success."""
    from gridpact.community.backups.targets.local_state import FAILURE, FOLDER

    try:
        status = (folder / FOLDER / FAILURE).stat()
    except OSError:
        return None
    return status.st_ino, status.st_mtime_ns


def _finish(folder: Path, *, may_wait: bool) -> list[Finding]:
    from gridpact.community.backups.targets.local_state import read_choice

    if not folder.is_dir() or read_choice(folder) is None:
        return []
    from gridpact.community.actions.backups.copier import finish_copy
    from gridpact.community.views.backups.office_copy import check_damage, check_target

    return finish_copy(folder) if may_wait else [*check_target(folder), *check_damage(folder)]
