"""The office's to-do list, collected from all sections."""

from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from datetime import datetime
from threading import Lock

from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.office import network_tasks as network
from gridpact.apps.web.office.billing import tasks as billing
from gridpact.apps.web.office.books import tasks as reports
from gridpact.apps.web.office.contracts import tasks as contracts
from gridpact.apps.web.office.launch import tasks as launch
from gridpact.apps.web.office.members import tasks as members
from gridpact.apps.web.office.payments import tasks as payments
from gridpact.apps.web.office.readings import tasks as readings
from gridpact.apps.web.office.settings import tasks as settings
from gridpact.apps.web.office.tasks import Task
from gridpact.community.readings.inbox import list_held
from gridpact.community.views.billing.monthly_run import is_backup
from gridpact.community.views.snapshot import Snapshot
from gridpact.core.errors import GridpactError

COUNT_WAIT_S = 0.1
"""Longest time for which a page waits for the counts in its navigation."""
_Source = Callable[[Snapshot, datetime], list[Task]]
_SLOW_SOURCES: dict[str, _Source] = {
    "/office/closing": billing.list_tasks,
    "/office/contracts": contracts.list_tasks,
    "/office/readings": readings.list_tasks,
}
"""Sections whose tasks require a pass over all open days."""
_QUICK_SOURCES: dict[str, _Source] = {
    "/office/members": members.list_tasks,
    "/office/payments": payments.list_tasks,
    "/office/reports": reports.list_tasks,
    "/office/settings": settings.list_tasks,
    launch.PATH: launch.list_tasks,
}


class TaskBoard:
    """Lists the open tasks, and repeats slow checks only after a change."""

    def __init__(self, folder: MarketFolder) -> None:
        self._folder = folder
        self._slow: tuple[object, dict[str, list[Task]]] = (None, {})
        self._listing, self._submitting = Lock(), Lock()
        self._worker = ThreadPoolExecutor(1, "tasks")
        self._pending: Future[dict[str, list[Task]]] | None = None

    def list_tasks(self, wall_s: int) -> dict[str, list[Task]]:
        """Return the open tasks by the path of their section."""
        of_network = {"/network": network.list_tasks(self._folder)}
        if self._folder.community is None:
            return of_network
        snapshot, now = self._folder.community.read(), self._folder.read_time(wall_s)
        # A market makes days final without the office, so the hour is part of the version.
        # Steps on contracts change only the ledger.
        marks = snapshot.office_marks if self._folder.has_market else snapshot.marks
        folder = self._folder.path
        version = marks, now.date(), now.hour, list_held(folder), is_backup(folder)
        with self._listing:
            if self._slow[0] != version:
                slow = {path: source(snapshot, now) for path, source in _SLOW_SOURCES.items()}
                self._slow = version, slow
            tasks = dict(self._slow[1])
        tasks |= {path: source(snapshot, now) for path, source in _QUICK_SOURCES.items()}
        return tasks | of_network

    def count_tasks(self, wall_s: int) -> dict[str, int]:
        """Count the tasks of each section; a page does without counts rather than wait long."""
        with self._submitting:
            if self._pending is None or self._pending.done():
                self._pending = self._worker.submit(self.list_tasks, wall_s)
            pending = self._pending
        try:
            sections = pending.result(COUNT_WAIT_S)
        except TimeoutError, GridpactError:  # The overview reports unreadable files.
            return {}
        # Going live is a suggestion, which no badge urges.
        return {path: len(tasks) for path, tasks in sections.items() if path != launch.PATH}
