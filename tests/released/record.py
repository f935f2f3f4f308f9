"""Record a release's data: `python -m tests.released.record NAME [PART ...]`."""

import os
import sqlite3
import sys
from contextlib import closing
from functools import partial
from pathlib import Path
from unittest.mock import patch

from nacl.pwhash import argon2id
from tests.released import (
    books,
    community,
    consortium,
    live_market,
    meter,
    names,
    network,
    offices,
    partners,
    profiles,
    surface,
    upgrade,
    write,
)
from tests.released.recordings import PASSPHRASE

from gridpact.node.signer import keyfile

IN_RELEASE_FOLDER = {
    "ledgers": write.main,
    "names": names.record,
    "surface": surface.record,
    "checker": lambda release: community.run(release, "ledger", "checker", "checker.html"),
}
IN_OWN_FOLDER = {
    "community": community.record,
    "books": books.record,
    "trading": offices.record_trading,
    "contracts": offices.record_contracts,
    "consortium": consortium.record,
    "partners": partners.record,
    "live": live_market.record,
    "meter": meter.record,
    "profiles": profiles.record,
    "three-validators": partial(network.record, engine="raft", validators=3),
    "four-validators": partial(network.record, engine="pbft", validators=4),
}
ON_REQUEST = {"upgrade": upgrade.record}
"""Parts whose test is written for one release, and which are therefore recorded only by name."""


def remove_temporary_files(folder: Path) -> None:
    """Delete logs, locks and sockets, and move SQLite's write-ahead logs into their databases."""
    for path in list(folder.rglob("*.sqlite-wal")):
        with closing(sqlite3.connect(path.with_suffix(".sqlite"))) as database:
            database.execute("PRAGMA wal_checkpoint")
    for pattern in ("*.log", "*lock", "*.sock"):
        for path in folder.rglob(pattern):
            path.unlink()
    # Git stores no empty folders, so the first test run must not find any either.
    for path in sorted(folder.rglob("*"), reverse=True):
        if path.is_dir() and not any(path.iterdir()):
            path.rmdir()


def main(release: Path, parts: list[str]) -> None:
    os.environ[keyfile.PASSPHRASE] = PASSPHRASE
    # A key file states its own cost, and the default one would dominate the tests' time.
    cheap = keyfile.Effort(argon2id.OPSLIMIT_MIN, argon2id.MEMLIMIT_MIN)
    release.mkdir(exist_ok=True)
    with patch.object(keyfile, "Effort", return_value=cheap):
        for part in parts or [*IN_RELEASE_FOLDER, *IN_OWN_FOLDER]:
            if part in IN_RELEASE_FOLDER:
                IN_RELEASE_FOLDER[part](release)
            else:
                (release / part).mkdir()
                (IN_OWN_FOLDER | ON_REQUEST)[part](release / part)
    remove_temporary_files(release)


if __name__ == "__main__":
    main(Path(__file__).parent / sys.argv[1], sys.argv[2:])
