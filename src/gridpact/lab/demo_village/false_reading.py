"""The fault in which the office signs a false reading, and the ledger's response to it."""

import time
from threading import Event, Lock, Thread
from typing import TYPE_CHECKING, Literal, NamedTuple

from msgspec.structs import replace

from gridpact.community.folder_lock import lock_folder
from gridpact.community.ledger_days import energy_of
from gridpact.community.members.directory import read_people
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.office import KEY, LEDGER, MARKET, Office
from gridpact.community.readings.updates import plan_report
from gridpact.core.errors import GridpactError
from gridpact.energy.tables.calendar import day_bounds
from gridpact.lab.demo_village.device_log import read_meter_wh
from gridpact.lab.demo_village.grid_operator import import_at_office, locate_file
from gridpact.lab.demo_village.village import (
    FIRST_TRADING_DAY,
    ZONE,
    match_households,
)
from gridpact.ledger.days.checks import Status, read_check
from gridpact.ledger.days.types import MarkedEnergy, MemberDay, member_day_key
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

RESTORE_S = 120
"""Real time after which the office restores the reading by itself, if the guest has left."""
RETRY_S = 1.0
Stage = Literal["untried", "signing", "comparing", "objected", "restoring", "restored"]


class Outcome(NamedTuple):
    """The state of the reading on the ledger."""

    stage: Stage
    ledger_wh: int
    billed_wh: int | None
    """The feed-in on the member's bill; None until the day is billed."""


class FalseReading:
    """The doubling of a solar home's feed-in on the first trading day, which can be repeated."""

    day = FIRST_TRADING_DAY

    def __init__(self, folder: Path) -> None:
        self._folder, self._lock, self._may_restore = folder, Lock(), Event()
        self._thread: Thread | None = None
        homes = match_households(read_people(folder))
        person, self.household = next(pair for pair in homes if pair[1].plant is not None)
        self._member = person.id
        _, self._true_wh = read_meter_wh(folder, self.household, *day_bounds(self.day, 1, ZONE)[0])
        self.file_wh = sum(self._true_wh)
        """The feed-in in the grid operator's file."""

    def change(self) -> None:
        """Let the office sign the false reading, unless another guest was faster."""
        with self._lock:
            if self._thread is None or not self._thread.is_alive():
                self._may_restore.clear()
                self._thread = Thread(target=self._run, name="false reading", daemon=True)
                self._thread.start()

    def restore(self) -> None:
        """Let the office import the grid operator's file again."""
        self._may_restore.set()

    def read_outcome(self) -> Outcome:
        """Return what the office's ledger has now."""
        is_running, day = self._thread is not None and self._thread.is_alive(), str(self.day)
        with read_ledger(self._folder / LEDGER) as view:
            checked = read_check(view, MARKET, self._member, day)
            billed = view.get(member_day_key(self._member, MARKET, day), MemberDay)
        points = checked.file.points if checked.file else []
        ledger_wh = sum(sum(point.given_wh) for point in points)
        stage: Stage
        if self._thread is None:
            stage = "untried"
        elif not is_running:
            stage = "restored" if checked.is_confirmed else "restoring"
        elif self._may_restore.is_set():
            stage = "restoring"
        elif ledger_wh == self.file_wh:
            stage = "signing"
        else:
            stage = "objected" if checked.status == Status.DIFFERS else "comparing"
        billed_wh = None if billed is None else sum(point.given_wh for point in billed.points)
        return Outcome(stage, ledger_wh, billed_wh)

    def _run(self) -> None:
        _retry(self._sign)
        self._may_restore.wait(RESTORE_S)
        self._may_restore.set()
        _retry(lambda: import_at_office(self._folder, locate_file(self._folder, self.day)))

    def _sign(self) -> None:
        with lock_folder(self._folder):
            office = Office.open(self._folder)
            if (energy := energy_of(office, self._member, self.day)) is None:
                return  # A guest in the office has removed the member.
            name = ledger_point_id(office, self.household.export_point)
            false_wh = [2 * wh for wh in self._true_wh]
            points = [
                replace(point, given_wh=false_wh) if point.point == name else point
                for point in energy.points
            ]
            task = plan_report(self._member, self.day, MarkedEnergy(energy.version + 1, points))
            office.write([task], unlock(self._folder / KEY))


def _retry(write: Callable[[], None]) -> None:
    """Repeat a write until it succeeds, since guests can switch validators off for any time."""
    while True:
        try:
            return write()
        except GridpactError:
            time.sleep(RETRY_S)
