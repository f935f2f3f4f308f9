"""Daily backups: their schedule, and the record of the last failure."""

from datetime import datetime, time, timedelta
from pathlib import Path
from tempfile import TemporaryFile
from threading import Lock

import msgspec

from gridpact.community.actions.backups.folders import LAST, Backup, back_up, thin_out
from gridpact.community.json_lists import read_list, write_list
from gridpact.core.errors import GridpactError, InputError, Problem, StoreError
from gridpact.core.text.translation import Message

SCHEDULE, FAILURE = "backup-schedule.json", "backup-failure.json"
RETRY = timedelta(hours=1)
_running = Lock()


class Schedule(msgspec.Struct, frozen=True):
    """Where and when the server makes backups."""

    target: str
    """Absolute path of the folder that holds the backups."""
    is_daily: bool = False
    time_of_day: time = time(3)
    """Time of the daily backup, in the community's time zone."""
    thin: bool = True
    """Whether old backups are deleted, as by `thin_out`."""


class Failure(msgspec.Struct, frozen=True):
    """A backup that was not completed."""

    time: datetime
    reason: str


def read_schedule(folder: Path) -> Schedule | None:
    """Return the schedule, or None if nobody has chosen a target yet."""
    return next(iter(read_list(folder / SCHEDULE, Schedule)), None)


def save_schedule(folder: Path, schedule: Schedule) -> None:
    """Store a schedule, and create its target folder if the parent exists.

    Raises:
        InputError: the target is relative, inside the community's folder or not writable.
    """
    target = Path(schedule.target)
    try:
        if not target.is_absolute():
            message = Message("Enter the whole path, such as /media/usb/backups.")
        elif target.resolve().is_relative_to(folder.resolve()):
            message = Message("Choose a folder outside the community's own folder.")
        else:
            target.mkdir(0o700, exist_ok=True)
            TemporaryFile(dir=target).close()
            write_list(folder / SCHEDULE, [schedule])
            return
    except OSError as error:
        message = Message(
            "The server cannot write to this folder ({reason}). Choose another one.",
            reason=str(error.strerror),
        )
    raise InputError([Problem("target", message)])


def read_last_backup(folder: Path) -> Backup | None:
    """Return the latest backup, whether it was scheduled or made from the command line."""
    return next(reversed(read_list(folder / LAST, Backup)), None)


def read_failure(folder: Path) -> Failure | None:
    """Return the latest failure, unless a backup has succeeded since."""
    failure, last = next(iter(read_list(folder / FAILURE, Failure)), None), read_last_backup(folder)
    return None if failure and last and last.made > failure.time else failure


def is_backup_due(folder: Path, schedule: Schedule, now: datetime) -> bool:
    """Return whether the latest scheduled time has passed without a backup.

    A server that was switched off at that time therefore catches up when it starts.
    """
    scheduled = datetime.combine(now.date(), schedule.time_of_day, now.tzinfo)
    if scheduled > now:
        scheduled -= timedelta(days=1)
    last, failure = read_last_backup(folder), read_failure(folder)
    is_done = last is not None and scheduled <= last.made <= now
    is_waiting = failure is not None and failure.time <= now < failure.time + RETRY
    return schedule.is_daily and not is_done and not is_waiting


def run_backup(folder: Path, schedule: Schedule, now: datetime) -> None:
    """Make a backup and thin out the old ones. A failure is recorded before it is raised."""
    target = Path(schedule.target)
    with _running:
        try:
            # Creating it would put the backup on the server's own disk if another one is unplugged.
            if not target.is_dir():
                message = Message("The folder is missing. Attach its disk, or choose another one.")
                raise InputError([Problem(str(target), message)])
            back_up(folder, target, now)
            if schedule.thin:
                thin_out(folder, target)
        except (GridpactError, OSError) as error:
            write_list(folder / FAILURE, [Failure(now, str(error))])
            if isinstance(error, OSError):
                raise StoreError(str(error)) from error
            raise
        (folder / FAILURE).unlink(missing_ok=True)
