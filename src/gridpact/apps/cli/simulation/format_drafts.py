"""Drafts of format profiles, which `init` leaves in its folder when it cannot read a table."""

import hashlib
import json
import re
import shlex
from collections import defaultdict
from contextlib import suppress
from itertools import count
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.apps.cli.output import program
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import read_bytes, write_atomically
from gridpact.energy.metering.adapters.dispatch import open_meter_tables
from gridpact.energy.metering.catalogue import dump_profile, load_profile
from gridpact.energy.metering.detection.answer_scope import select_options, split_settings
from gridpact.energy.metering.detection.draft import (
    OPEN,
    Draft,
    draft_header,
    draft_profile,
    merge_drafts,
)
from gridpact.energy.metering.detection.grouping import base_name_of, list_name_patterns
from gridpact.energy.metering.detection.vocabulary import role_in
from gridpact.energy.metering.format_draft import dump_draft
from gridpact.energy.metering.messages.files import is_message_file
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.settings import DELIMITERS, POLICY_KEYS
from gridpact.energy.metering.types import ReadOptions
from gridpact.energy.tables.limits import SizeProblem

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence
    from pathlib import Path

DRAFTS_MAX = 5
"""Maximum number of layouts that one command drafts."""
FILE_RULES_MAX = 16
"""Maximum number of files that get a rule each."""
_SEAL = "# init replaces this draft unless you change it: "


def write_drafts(
    error: InputError,
    files: Sequence[Path],
    folder: Path,
    options: ReadOptions,
    command: Sequence[str],
) -> tuple[Problem, ...]:
    """Draft a profile for each layout that an error is about, and say how to use the drafts.

    Args:
        command: the words of the user's command, without the program and the `--set` options.
    """
    places = {problem.where for problem in error.problems}
    if any(place.startswith("--set") for place in places):
        return ()  # The options must be right before a draft can include them.
    if all(isinstance(problem, SizeProblem) for problem in error.problems):
        return ()  # No profile helps, and drafting would read the files again.
    settings = dict(options.settings)
    options = split_settings(options)
    groups, has_others = _group_tables(files, options)
    layouts = _draft_layouts(groups, options)
    # A question stops at the first file, so the doubts about later ones are drafted as well.
    failed = [
        (draft, names)
        for draft, names in layouts
        if draft.is_open or any(place.startswith((*names, "--from")) for place in places)
    ]
    if not failed:
        return ()
    is_common = len(layouts) == 1 and not has_others and not options.file_settings
    if is_common:  # The draft includes the options, which would otherwise overrule its edits.
        settings = {k: v for k, v in settings.items() if k in {*POLICY_KEYS, "delimiter"}}
    paths: list[str] = []
    for draft, names in failed[:DRAFTS_MAX]:
        text = dump_draft(draft)
        path = next(_list_free_paths(folder, [*paths, *settings.values()]))
        try:
            folder.mkdir(parents=True, exist_ok=True)
            write_atomically(path, f"{text}\n{_SEAL}{_hash(text)}\n".encode())
        except (OSError, StoreError) as fault:
            return (Problem(str(path), f"the draft of a profile cannot be written: {fault}"),)
        paths.append(str(path))
        # A colon or an equals sign would end the file's name in the option.
        scopes = [""] if is_common else [f"{re.sub('[:=]', '*', name)}:" for name in names]
        settings |= {f"{scope}profile": str(path) for scope in scopes}
    words = [*command, *(word for item in settings.items() for word in ("--set", "=".join(item)))]
    line = f"{program()} {shlex.join(words)}"
    return (Problem(", ".join(paths), f"to state the layout, edit this draft and run:\n  {line}"),)


def _group_tables(files: Sequence[Path], options: ReadOptions) -> tuple[list[list[Draft]], bool]:
    """Return the tables without a stated profile by header, and whether there are other files."""
    layouts: dict[object, list[Draft]] = defaultdict(list)
    drafted: set[Path] = set()
    delimiter = DELIMITERS.get(options.settings.get("delimiter", ""))
    has_stated = False
    for path in files:
        with suppress(InputError):  # The error names a file that cannot be opened.
            for table in [] if is_message_file(path) else open_meter_tables(path, delimiter):
                if "profile" in select_options(table, options).settings:
                    has_stated = True
                    continue
                draft = draft_header(table)
                names = draft.table.header
                # With one file for each home, its only column is often named by its number.
                header = tuple(names if names[2:] else map(_mask_numbers, names))
                layouts[header, draft.profile, role_in(path.stem)].append(draft)
                drafted.add(path)
    return list(layouts.values()), has_stated or drafted != set(files)


def _draft_layouts(
    groups: Sequence[Sequence[Draft]], options: ReadOptions
) -> list[tuple[Draft, list[str]]]:
    """Return a draft for each layout, whatever its columns, with the names of its tables."""
    headers = [member for group in groups for member in group]
    if by_file := _draft_by_file(headers, options):
        return [(by_file, [header.table.name for header in headers])]
    drafts: dict[object, list[Draft]] = defaultdict(list)
    names: dict[object, list[str]] = defaultdict(list)
    for group in groups:
        draft = _draft_group(group, options)
        paths = [member.table.path for member in group]
        if not groups[1:] and len({(path.parent, base_name_of(path)) for path in paths}) > 1:
            draft = _doubt_meters(draft)
        key = replace(draft.profile, columns=(), decimal=None), role_in(draft.table.path.stem)
        drafts[key].append(draft)
        names[key] += [member.table.name for member in group]
    return [(merge_drafts(drafts[key]), names[key]) for key in drafts]


def _draft_by_file(headers: Sequence[Draft], options: ReadOptions) -> Draft | None:
    """Return one draft with a rule for each file, if only their names tell the quantities apart."""
    paths = [header.table.path for header in headers]
    # "PV" in every name, as in pv-load.csv and pv-export.csv, says nothing about any one file.
    words = {path: re.findall(r"[^\W_]+", path.stem) for path in paths}
    common = set().union(*words.values()).intersection(*words.values())
    roles = {path: role_in(" ".join(w for w in words[path] if w not in common)) for path in paths}
    is_alike = len({tuple(header.table.header) for header in headers}) == 1
    if (
        not is_alike
        or len({*roles.values()}) < 2
        or len({*map(base_name_of, paths)}) > FILE_RULES_MAX
    ):
        return None
    drafts = []
    for pattern, header in {list_name_patterns(h.table.path)[0]: h for h in headers}.items():
        profile, table, _ = draft_profile(header, select_options(header.table, options))
        used = [rule for rule in profile.columns if rule.role is not Role.UNUSED]
        if len(used) != 1 or profile.meter.column or used[0].where:
            return None
        role = roles[table.path] or OPEN
        rule = replace(used[0], role=role, meter=OPEN, assumed=False, file=pattern)
        rules = tuple(rule if other is used[0] else other for other in profile.columns)
        drafts.append(Draft(replace(profile, columns=rules), table))
    is_one_layout = len({draft.profile.time for draft in drafts}) == 1
    return merge_drafts(drafts) if is_one_layout else None


def _mask_numbers(name: str) -> str:
    return re.sub(r"\d+", "*", name)


def _draft_group(group: Sequence[Draft], options: ReadOptions) -> Draft:
    profile, table, _ = draft_profile(group[0], select_options(group[0].table, options))
    if any(draft.table.header != table.header for draft in group):
        rules = (replace(r, name=_mask_numbers(r.name), meter="") for r in profile.columns)
        profile = replace(profile, columns=tuple(rules))
    return Draft(profile, table)


def _doubt_meters(draft: Draft) -> Draft:
    """Withdraw the meters that a header names, since each of its files may be another home."""
    meters = {rule.meter for rule in draft.profile.columns if rule.role is not Role.UNUSED}
    rules = []
    for rule in draft.profile.columns:
        is_word = rule.meter and not re.search(r"\d{3}", rule.meter)  # "p" is no meter's id.
        if is_word and len(meters) == 1:
            rules.append(replace(rule, meter=""))
        else:
            rules.append(replace(rule, meter=OPEN) if is_word and rule.role is OPEN else rule)
    return draft._replace(profile=replace(draft.profile, columns=tuple(rules)))


def _hash(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:12]


def remove_drafts(folder: Path) -> None:
    """Delete the drafts that the user has not changed."""
    for path in filter(is_unchanged_draft, sorted(folder.glob("*.toml"))):
        path.unlink()


def is_unchanged_draft(path: Path) -> bool:
    """Test whether a file is a draft just as `init` wrote it."""
    with suppress(OSError, ValueError, InputError):
        text, _, seal = read_bytes(path).decode().rpartition(f"\n{_SEAL}")
        return seal == f"{_hash(text)}\n" and not path.is_symlink()
    return False


def _list_free_paths(folder: Path, taken: Collection[str]) -> Iterator[Path]:
    for number in count(1):
        path = folder / (f"format-{number}.toml" if number > 1 else "format.toml")
        is_free = not (path.exists() or path.is_symlink()) or is_unchanged_draft(path)
        if is_free and str(path) not in taken:
            yield path


def spare_edited_drafts(folder: Path, contents: Mapping[str, str]) -> dict[str, str]:
    """Return the files to write, so that the scenario replaces no profile that the user edited.

    An edited profile takes the place of an equal one. Any other in its way gets a new name.
    """
    *profiles, (scenario_name, scenario) = contents.items()
    edited = [path for path in sorted(folder.glob("*.toml")) if not is_unchanged_draft(path)]
    own = {}
    for path in edited:
        with suppress(InputError):
            own[dump_profile(load_profile(path))] = path.name
    free = _list_free_paths(folder, [str(folder / name) for name in contents])
    names = {
        name: own.get(text) or (next(free).name if folder / name in edited else name)
        for name, text in profiles
    }
    scenario = re.sub(
        r"(?m)^profile = .*",
        lambda line: re.sub(r'"(.*?)"', lambda m: json.dumps(names.get(m[1], m[1])), line[0]),
        scenario,
    )
    new = {names[name]: text for name, text in profiles if text not in own}
    return {**new, scenario_name: scenario}
