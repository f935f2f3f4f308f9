"""Deletion of the web server's off-ledger data about erased members."""

import sqlite3
from contextlib import closing
from typing import TYPE_CHECKING

from gridpact.apps.web.credentials.accounts import FILE, Accounts
from gridpact.community.members.directory import read_people
from gridpact.node.storage.errors import store_errors

if TYPE_CHECKING:
    from pathlib import Path


def remove_forgotten(folder: Path) -> None:
    """Delete accounts, sessions and devices of all erased members. The server may be running.

    Every call covers all erased members, so it also completes an earlier erasure that was
    interrupted after the ledger write.
    """
    if not (folder / FILE).exists():  # the pages were never served, and may not be installed
        return
    from gridpact.apps.web.data.device_store import FILE as DEVICES
    from gridpact.apps.web.data.device_store import Devices

    erased = [person.id for person in read_people(folder) if person.is_forgotten]
    with (
        closing(Accounts(folder / FILE)) as accounts,
        closing(Devices(folder / DEVICES, "", b"", lambda: 0)) as devices,
    ):
        for member in erased:
            accounts.remove_member(member)
            devices.disconnect(member)
    for name in (FILE, DEVICES):
        # Deleted rows, also readings that expired long ago, remain in free pages until then.
        with store_errors(folder / name), closing(sqlite3.connect(folder / name)) as db:
            db.execute("VACUUM")
