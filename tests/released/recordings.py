"""Discovery of the recorded folders, so that the tests cover a new release without a change."""

from pathlib import Path


def list_recordings(part: str) -> list[Path]:
    """Return the folder `part` of every release that has one."""
    folders = sorted(Path(__file__).parent.glob(f"*/{part}"))
    assert folders, f"No release has a folder {part}."
    return folders


def name_recording(folder: Path) -> str:
    return f"{folder.parent.name}/{folder.name}"
