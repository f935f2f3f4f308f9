"""`init`: create a folder with a runnable starter scenario."""

import os
import re
import shutil
from dataclasses import asdict
from functools import partial
from importlib import resources
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.output import print_json, program
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import PARTIAL, beside, written_aside

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from gridpact.simulation.scenario.survey import Survey

TEMPLATE = "village"
SCENARIO = "scenario.toml"
FILES_NAMED = 5
"""Maximum number of omitted meter files named in the warning."""
_TOLERANT = {
    "duplicates": "first",
    "absurd": "substitute",
    "fixed_day": "drop",
    "gaps": "substitute",
}
"""The settings that error messages offer for faulty rows."""
_DRAFT = re.compile(r"format(-\d+)?\.toml")


def init(
    context: typer.Context,
    folder: Annotated[Path, typer.Argument(metavar="DIR", help="A new or an empty folder.")],
    source: Annotated[
        list[Path] | None,
        typer.Option("--from", metavar="FILES...", help="Your meter files, or their folder."),
    ] = None,
    time_zone: Annotated[
        str, typer.Option(help="Time zone of the community; used with --from.")
    ] = "Europe/Berlin",
    settings: Annotated[
        list[str] | None,
        typer.Option(
            "--set",
            metavar="KEY=VALUE",
            help="Format detail that the files do not state, such as unit=wh.",
        ),
    ] = None,
    as_json: Annotated[
        bool, typer.Option("--json", help="Print one JSON object on stdout.")
    ] = False,
) -> None:
    """Write a scenario that runs as it is: on your meter files, or on example data.

    Example: `gridpact init village && gridpact run village/scenario.toml`, or
    `gridpact init street --from meters`
    """
    more = list(map(Path, context.args))
    if more and not source:
        raise InputError(
            [
                Problem(
                    "--from", f"unexpected argument {more[0]}; write --from before the meter files"
                )
            ]
        )
    _check(folder)
    findings: tuple[str, ...] = ()
    members: list[dict[str, object]] = []
    if source:
        from gridpact.apps.cli.interpretations import read_with_questions
        from gridpact.apps.cli.simulation.format_drafts import spare_edited_drafts
        from gridpact.energy.metering.folders import describe_skipped, expand_folders
        from gridpact.simulation.scenario.survey_report import join_omitted_days

        files = expand_folders([*source, *more])
        zone_source = context.get_parameter_source("time_zone")
        is_default = zone_source is not None and zone_source.name == "DEFAULT"
        command = ["init", str(folder), "--from", *map(str, [*source, *more])]
        command += [] if is_default else ["--time-zone", time_zone]
        result = read_with_questions(
            partial(_survey_or_draft, files, folder, time_zone, command, is_default=is_default),
            profile_keys(settings or []),
        )
        texts = spare_edited_drafts(folder, result.contents)
        contents = {name: text.encode() for name, text in texts.items()}
        findings = (*result.findings, *(f"! {note}" for note in describe_skipped([*source, *more])))
        members = list(map(asdict, result.members))
        if not result.profiles.pv_wh.any():
            findings = (*findings, _nothing_to_share(files))
        if not as_json:
            findings = tuple(join_omitted_days(findings))
    else:
        contents = example()
    fill(folder, contents)
    if any(_DRAFT.fullmatch(path.name) for path in folder.iterdir()):
        # This module loads the meter readers, which the example does not need.
        from gridpact.apps.cli.simulation.format_drafts import remove_drafts

        remove_drafts(folder)
    scenario = folder / SCENARIO
    if as_json:
        report = {"findings": findings, "members": members} if source else {}
        names = sorted(contents)
        print_json({"folder": str(folder), "files": names, "scenario": str(scenario), **report})
        return
    for line in findings:
        typer.echo(line)
    typer.echo(f"{folder}: {', '.join(sorted(contents))}\nnext: {program()} run {scenario}")


def _survey_or_draft(
    files: Sequence[Path],
    folder: Path,
    time_zone: str,
    command: Sequence[str],
    settings: Mapping[str, str],
    *,
    is_default: bool,
) -> Survey:
    """Survey the files, and add a draft of their format to any question or rejection."""
    from gridpact.apps.cli.simulation.format_drafts import write_drafts
    from gridpact.energy.metering.types import ReadOptions
    from gridpact.simulation.scenario.survey import survey

    read = partial(survey, files, folder, time_zone, prefer_sender_zone=is_default)
    try:
        return read(settings)
    except InputError as error:
        error.problems = _unify_remedies(
            error.problems + _find_later_problems(error, read, settings)
        )
        error.problems += write_drafts(
            error, files, folder, ReadOptions(time_zone, settings), command
        )
        raise


def _find_later_problems(
    error: InputError, read: Callable[[Mapping[str, str]], Survey], settings: Mapping[str, str]
) -> tuple[Problem, ...]:
    """Return the problems, such as gaps, that show only once faulty rows are tolerated."""
    text = " ".join(problem.message for problem in error.problems)
    offered = {key: v for key, v in _TOLERANT.items() if re.search(f'{key} ?= ?"?{v}', text)}
    if offered.items() - settings.items():
        settings = {**settings, **offered}
        try:
            read(settings)
        except InputError as later:
            problems = (*later.problems, *_find_later_problems(later, read, settings))
            return tuple(problem for problem in problems if problem not in error.problems)
    return ()


def _unify_remedies(problems: tuple[Problem, ...]) -> tuple[Problem, ...]:
    """Offer only `gaps=leave` if some gap is known to have no substitute."""
    leave, substitute = "--set gaps=leave", "--set gaps=substitute"
    if not any(leave in problem.message for problem in problems):
        return problems
    return tuple(
        Problem(p.where, p.message.replace(substitute, leave)) if substitute in p.message else p
        for p in problems
    )


def example() -> dict[str, bytes]:
    """Return the example's files, with the scenario last so that it marks a complete folder."""
    template = resources.files("gridpact").joinpath("data", "templates", TEMPLATE)
    files = sorted(template.iterdir(), key=lambda file: (file.name == SCENARIO, file.name))
    return {file.name: file.read_bytes() for file in files}


def fill(folder: Path, contents: Mapping[str, bytes]) -> None:
    """Write files into a new or empty folder, all or nothing.

    Raises:
        StoreError: writing failed.
    """
    try:
        if folder.exists():
            _write_into(folder, contents)
        else:
            with written_aside(folder) as aside:
                for name, data in contents.items():
                    (aside / name).write_bytes(data)
    except OSError as error:
        raise StoreError(f"{folder}: {error.strerror}; nothing was written") from error


def profile_keys(settings: list[str]) -> dict[str, str]:
    """Parse the `--set` options into keys of the `[profiles]` table."""
    for text in settings:
        if not re.fullmatch(r"([^:=]+:)?[a-z_]+(\..+)?=.+", text):
            raise InputError([Problem("--set", f"{text!r} is not KEY=VALUE; write unit=wh")])
    # The name of a column may contain "=", whereas a role cannot.
    return dict(
        text.rsplit("=", 1) if re.match(r"([^:=]+:)?[a-z_]+\.", text) else text.split("=", 1)
        for text in settings
    )


def _nothing_to_share(files: Sequence[Path]) -> str:
    """Warn that no meter feeds in, and name omitted meter files from the same folders.

    Without this a run would end without any gain, and the reason would be hard to find.
    """
    from gridpact.energy.metering.folders import files_in

    given = {file.resolve() for file in files}
    folders = dict.fromkeys(file.parent for file in files)
    left = [file for folder in folders for file in files_in(folder) if file.resolve() not in given]
    words = "! Nobody feeds in, so there is nothing to share. Check that "
    if left:
        names = ", ".join(file.name for file in left[:FILES_NAMED])
        more = f" and {len(left) - FILES_NAMED} more" if len(left) > FILES_NAMED else ""
        words += f"no household with a plant is in the skipped files ({names}{more}), and that "
    return f"{words}feed-in columns are labelled as such, for example 'export' or 'Einspeisung'"


def _check(folder: Path) -> None:
    """Reject a target that is neither absent nor a folder that is empty, apart from drafts."""
    try:
        if not os.path.lexists(folder):
            return
        if not folder.is_dir():
            raise InputError([Problem(str(folder), "is not a folder; name another")])
        if not all(_DRAFT.fullmatch(path.name) for path in folder.iterdir()):
            message = "is not empty; name a new folder, or empty it"
            raise InputError([Problem(str(folder), message)])
    except OSError as error:
        message = f"cannot be read: {error.strerror}; name another"
        raise InputError([Problem(str(folder), message)]) from error
    except ValueError as error:  # a path with a NUL character
        raise InputError([Problem(repr(str(folder)), f"is not a path: {error}")]) from error


def _write_into(folder: Path, contents: Mapping[str, bytes]) -> None:
    """Fill an empty folder in place, because it may be the working directory."""
    aside = beside(folder / "example", PARTIAL)
    try:
        aside.mkdir()
        for name, data in contents.items():
            (aside / name).write_bytes(data)
        for name in contents:
            (aside / name).rename(folder / name)
        aside.rmdir()
    except BaseException:
        for name in contents:
            (folder / name).unlink(missing_ok=True)
        shutil.rmtree(aside, ignore_errors=True)
        raise
