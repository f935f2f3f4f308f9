"""Status of a community's data: last settled day, backup, audit and disk space."""

from __future__ import annotations

import shutil
from datetime import datetime, timedelta
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.apps.web.data.audits import FILE, AuditResult
from gridpact.apps.web.network.audit import PATH as AUDIT
from gridpact.community.backup import LAST, Backup
from gridpact.community.json_lists import read_list
from gridpact.core.text.markup import Html, joined, tag

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.apps.web.data.snapshot import Snapshot
    from gridpact.apps.web.request_context import RequestContext

BACKUP_DAYS = 7
"""Age in days above which a backup is flagged as old."""
FREE_BYTES_MIN = 2**30
"""Free disk space below which a warning is shown. A month of 300 households takes a tenth."""


def health(context: RequestContext, snapshot: Snapshot) -> Html:
    """Render the dates and the free disk space, highlighting values that need attention."""
    words = context.words
    rows = (
        joined(tag("dt", words(f"office.health.{key}")), tag("dd", text, class_=bad and "loss"))
        for key, text, bad in _list_status_lines(context, snapshot)
    )
    command = f"gridpact community backup {snapshot.office.folder.name} /media/usb"
    return tag(
        "section",
        tag("h2", words("office.health.title")),
        tag("dl", *rows, class_="prices"),
        tag("p", words("office.health.how"), " ", tag("code", command), class_="note"),
    )


def _list_status_lines(
    context: RequestContext, snapshot: Snapshot
) -> Iterator[tuple[str, str, bool]]:
    """Yield the key, the text and a warning flag of each status line."""
    words, folder, zone = context.words, snapshot.office.folder, snapshot.office.settings.zone
    # Backups are dated by the wall clock, even in a rehearsal.
    writing, now = words.writing, datetime.fromtimestamp(context.site.now_s(), zone)
    if settled := snapshot.office.open_days():
        yield "settled", writing.day(settled[-1]), False
    if backups := read_list(folder / LAST, Backup):
        backup_time = backups[-1].made.astimezone(zone)
        yield "backup", writing.day(backup_time.date()), now - backup_time > timedelta(BACKUP_DAYS)
    else:
        yield "backup", words("office.health.no_backup"), True
    if audits := read_list(folder / FILE, AuditResult):
        day = writing.day(datetime.fromtimestamp(audits[-1].ended_s, zone).date())
        yield "audit", tag("a", day, href=AUDIT), bool(audits[-1].violations)
    else:
        yield "audit", tag("a", words("office.health.audit_now"), href=AUDIT), False
    free = shutil.disk_usage(folder).free
    gigabytes = writing.number(Decimal(free * 10 // 10**9) / 10)
    yield "disk", words("office.health.free", gigabytes), free < FREE_BYTES_MIN
