"""Discovery of the recorded folders, so that the tests cover a new release without a change."""

import re
import shutil
from pathlib import Path
from typing import NamedTuple

PASSPHRASE = "throw-away passphrase 1"  # noqa: S105 - protects test data only


class Release(NamedTuple):
    commit: str
    version: str
    rules: int


def list_releases() -> list[Release]:
    """Return the releases of the table in `README.md`, the oldest first."""
    text = Path(__file__).with_name("README.md").read_text("utf-8")
    rows = re.findall(r"(?m)^\| `(\w+)` \| (\d+\.\d+\.\d+) \| (\d+) \|", text)
    return [Release(commit, version, int(rules)) for commit, version, rules in rows]


def list_recordings(*parts: str) -> list[Path]:
    """Return the folders with these names, of every release that has them."""
    folders = sorted(path for part in parts for path in Path(__file__).parent.glob(f"*/{part}"))
    assert folders, f"No release has one of the folders {parts}."
    return folders


def split_recordings(folders: list[Path]) -> tuple[list[Path], list[Path]]:
    """Return the folders of the last release with each version of the rules, and the others."""
    last = {release.rules: release.commit for release in list_releases()}.values()
    sample = [folder for folder in folders if folder.parent.name in last]
    return sample, [folder for folder in folders if folder not in sample]


def name_recording(folder: Path) -> str:
    return f"{folder.parent.name}/{folder.name}"


def copy_private(source: Path, target: Path) -> Path:
    """Copy a recording with owner-only permissions, which Git does not store."""
    shutil.copytree(source, target)
    for path in target.rglob("*"):
        path.chmod(0o700 if path.is_dir() else 0o600)
    return target
