"""Check that this checkout keeps the amounts of random folders that an earlier commit has written.

    python -m tests.released.migration FOLDER [--commit COMMIT] [--count 200] [--only 007 ...]

With `--commit`, that commit first writes the communities that FOLDER still lacks.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import traceback
from collections import Counter
from collections.abc import Iterator
from difflib import unified_diff
from pathlib import Path

from tests.released.accounts import hash_files, migrate, read_accounts
from tests.released.recordings import copy_private

ROOT = Path(__file__).parents[2]


def write_offices(commit: str, folder: Path, count: int) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as source:
        archive = Path(source, "source.tar")
        git = ["git", "-C", ROOT, "archive", "--output", archive, commit]
        subprocess.run([*git, "src", "tests/properties", "tests/support", "tests/unit"], check=True)
        shutil.unpack_archive(archive, source)
        # `tests` is a namespace package, so only `tests.released` comes from this checkout.
        environment = os.environ | {"PYTHONPATH": f"{source}/src{os.pathsep}{ROOT}"}
        writer = [sys.executable, "-m", "tests.released.random_offices", folder.resolve()]
        subprocess.run([*writer, str(count)], cwd=source, env=environment, check=True)


def diff_accounts(expected: dict, folder: Path, stage: str) -> Iterator[str]:
    old, new = (
        json.dumps(accounts, indent=1, sort_keys=True).replace("\\n", "\n").splitlines()
        for accounts in (expected, read_accounts(folder, expected["now"]))
    )
    return unified_diff(old, new, "recorded", stage, n=2, lineterm="")


def list_differences(recording: Path, expected: dict) -> Iterator[str]:
    """Yield the lines in which a copy differs when it is only read, and after its migration."""
    with tempfile.TemporaryDirectory(dir=recording.parent) as scratch:
        # Two copies, so that the second reading cannot come from a cache.
        read, migrated = (copy_private(recording / "sonnfeld", Path(scratch, n)) for n in "ab")
        before = hash_files(read)
        yield from diff_accounts(expected, read, "only read")
        changed = dict(before.items() ^ hash_files(read).items())
        yield from (f"Reading has changed {name}." for name in changed)
        migrate(migrated)
        yield from diff_accounts(expected, migrated, "migrated")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--commit")
    parser.add_argument("--count", type=int, default=200)
    parser.add_argument("--only", nargs="+", help="names of the communities to compare")
    options = parser.parse_args()
    if options.commit:
        write_offices(options.commit, options.folder, options.count)
    paths = sorted(options.folder.glob("*/expected.json"))[: options.count]
    paths = [path for path in paths if not options.only or path.parent.name in options.only]
    features, failed = Counter(), []
    for path in paths:
        expected = json.loads(path.read_bytes())
        features.update(expected["features"])
        try:
            lines = list(list_differences(path.parent, expected["accounts"]))
        except Exception:  # noqa: BLE001 - report it, and go on with the next folder
            lines = [traceback.format_exc(limit=-4)]
        if lines:
            failed.append(path.parent.name)
            sys.stdout.write("\n".join([f"== {path.parent}", *lines, ""]))
    sys.stdout.write(f"Folders with each kind of record: {dict(features.most_common())}\n")
    sys.stdout.write(f"{len(failed)} of {len(paths)} folders differ. {' '.join(failed)}\n")
    sys.exit(bool(failed) or not paths)


if __name__ == "__main__":
    main()
