"""Record a release's data: `python -m tests.released.record VERSION [PART ...]`."""

import argparse
import os
import shutil
import sqlite3
import subprocess
from contextlib import closing
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

from nacl.pwhash import argon2id
from tests.released import (
    accounts,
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
from tests.released.archives import HERE, add_archive, read_index, unpack_into
from tests.released.recordings import PASSPHRASE, is_release

from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.node.signer import keyfile

UNPACKED = Path("out/released")
"""Where the parts wait until all are recorded, so that a failure costs only one of them."""
IN_RELEASE_FOLDER = {
    "ledgers": write.main,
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
    # No earlier recording has empty folders, and the tests treat all recordings alike.
    for path in sorted(folder.rglob("*"), reverse=True):
        if path.is_dir() and not any(path.iterdir()):
            path.rmdir()


def record_release(release: Path, parts: list[str], commit: str, home: Path = HERE) -> None:
    """Record parts into the folder `release`, and replace that by an archive in `home`."""
    release.mkdir(parents=True, exist_ok=True)
    for part in parts:
        if part in IN_RELEASE_FOLDER:
            IN_RELEASE_FOLDER[part](release)
        else:
            (release / part).mkdir()
            (IN_OWN_FOLDER | ON_REQUEST)[part](release / part)
    remove_temporary_files(release)
    (release / ".gridpact-files").unlink(missing_ok=True)  # written with checker.html
    accounts.record(release, commit)
    add_archive(release, commit, RULES_VERSION, home)
    shutil.rmtree(release)


def main() -> None:
    usual_parts = [*IN_RELEASE_FOLDER, *IN_OWN_FOLDER]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("version", help="the name of the archive, such as 0.7.0")
    parser.add_argument("parts", nargs="*", choices=[*usual_parts, *ON_REQUEST])
    options = parser.parse_args()
    if options.version in read_index():
        parser.error(f"{options.version} is recorded already, and an archive never changes.")
    git = ["git", "-C", HERE, "rev-parse", "--short", "HEAD"]
    commit = subprocess.check_output(git, text=True).strip()
    os.environ[keyfile.PASSPHRASE] = PASSPHRASE
    # A key file states its own cost, and the default one would dominate the tests' time.
    cheap = keyfile.Effort(argon2id.OPSLIMIT_MIN, argon2id.MEMLIMIT_MIN)
    with patch.object(keyfile, "Effort", return_value=cheap):
        if is_release(options.version):
            with TemporaryDirectory() as scratch, unpack_into(Path(scratch)):
                names.record(HERE)
                surface.record(HERE)
        record_release(UNPACKED.absolute() / options.version, options.parts or usual_parts, commit)


if __name__ == "__main__":
    main()
