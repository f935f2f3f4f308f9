"""A community's profiles of meter file formats: confirmed by an import, or added by users."""

import re
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.files import make_folder, read_text, write_atomically
from gridpact.core.text.translation import Message
from gridpact.energy.metering.catalogue import dump_profile, load_profile

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence
    from pathlib import Path

    from gridpact.energy.metering.profile import FormatProfile
    from gridpact.energy.metering.types import FileFormat

FORMATS = "formats"
_CONFIRMED = re.compile(r"confirmed-([0-9]+)")


def list_format_files(folder: Path) -> dict[str, Path]:
    """Return the profile files by name, in the order in which they are tried.

    The latest confirmation comes first, so that it can overrule every earlier decision.
    """
    paths = sorted((folder / FORMATS).glob("[!.]*.toml"))
    return {path.stem: path for path in sorted(paths, key=_get_number, reverse=True)}


def load_formats(folder: Path) -> dict[str, FormatProfile]:
    """Return the community's profiles by name, in the order in which they are tried.

    Raises:
        InputError: a profile is invalid.
    """
    return {name: load_profile(path) for name, path in list_format_files(folder).items()}


def remember_formats(folder: Path, formats: Sequence[FileFormat]) -> list[Path]:
    """Store the profiles that were detected or chosen, and return their new files."""
    written = []
    previous = None
    for file_format in formats:
        if file_format.overrides_unit:
            continue  # The sender's next file may be labelled correctly.
        profile = file_format.profile
        if profile == previous:
            continue  # Files of one sender mostly have the same profile.
        previous = profile
        # A profile without a signature would match the files of other senders.
        if file_format.basis in {"bundled", "confirmed"} or not profile.recognise.columns:
            continue
        paths, known = list_format_files(folder), load_formats(folder)
        same_sender = [name for name in known if known[name].recognise == profile.recognise]
        if same_sender and _is_equivalent(known[same_sender[0]], profile):
            continue
        number = max(map(_get_number, paths.values()), default=0) + 1
        path = folder / FORMATS / f"confirmed-{number}.toml"
        make_folder(path.parent)
        write_atomically(path, dump_profile(profile).encode())
        written.append(path)
        for name in filter(_CONFIRMED.fullmatch, same_sender):
            paths[name].unlink()
    return [path for path in written if path.exists()]


def forget_format(folder: Path, name: str) -> None:
    """Delete one of the community's profiles.

    Raises:
        InputError: there is no profile of this name.
    """
    paths = list_format_files(folder)
    if name not in paths:
        message = Message(
            "There is no format {name}. The community's formats are: {names}",
            name=shown(name),
            names=", ".join(paths) or "-",
        )
        raise InputError([Problem(FORMATS, message)])
    paths[name].unlink()


def erase_points(folder: Path, points: Collection[str]) -> None:
    """Remove metering points, given as by `key_of`, from the profiles that imports confirmed."""
    # A file may punctuate a point in any way, but `z1` must not match another member's `z10`.
    spellings = [r"[\W_]*".join(map(re.escape, point)) for point in points if point]

    def is_erased(text: str) -> bool:
        text = text.casefold()
        return any(re.search(rf"(?<![^\W_]){item}(?![^\W_])", text) for item in spellings)

    for name, path in list_format_files(folder).items():
        if not (_CONFIRMED.fullmatch(name) and is_erased(read_text(path, bytes_max=None))):
            continue
        old = load_profile(path)
        signature = tuple(column for column in old.recognise.columns if not is_erased(column))
        columns = tuple(rule for rule in old.columns if not is_erased(f"{rule.name}/{rule.meter}"))
        recognise = replace(old.recognise, columns=signature)
        text = dump_profile(replace(old, sender=name, columns=columns, recognise=recognise))
        # The other columns keep their confirmed meaning. Without any, it would match all files.
        if columns and not is_erased(text):
            write_atomically(path, text.encode())
        else:
            path.unlink()


def describe_columns(profile: FormatProfile) -> list[str]:
    """Describe a meter file's columns, one line per role and unit with up to three names."""
    groups: dict[str, list[str]] = {}
    for rule in profile.columns:
        role = "direction from the member table" if rule.assumed else rule.role.value
        details = [role, rule.unit or "", "register" if rule.values == "total" else ""]
        groups.setdefault(", ".join(filter(None, details)), []).append(rule.name)
    return [
        f"{meaning}: {', '.join(names[:3])}{', ...' if names[3:] else ''}"
        for meaning, names in groups.items()
    ]


def _is_equivalent(first: FormatProfile, second: FormatProfile) -> bool:
    """Compare two profiles apart from `sender`, which detection takes from the file's name."""
    return all(
        getattr(first, field) == getattr(second, field)
        for field in first.__struct_fields__
        if field != "sender"
    )


def _get_number(path: Path) -> int:
    match = _CONFIRMED.fullmatch(path.stem)
    return int(match[1]) if match else 0
