"""Settings such as `pv.csv:unit=w`, which keep an answer about one file from changing others."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from gridpact.core.errors import InputError, Problem
from gridpact.energy.metering.catalogue import matches
from gridpact.energy.metering.detection.proposal import describe_answer
from gridpact.energy.metering.profile import FormatProfile
from gridpact.energy.metering.settings import POLICY_KEYS, read_policy
from gridpact.energy.metering.types import AmbiguousFormatError, ReadOptions
from gridpact.energy.tables.table import Table


def split_settings(options: ReadOptions) -> ReadOptions:
    """Move the settings with keys of the form `FILE:KEY` to `file_settings`."""
    common = dict(options.settings)
    by_file: dict[str, dict[str, str]] = {}
    for text in options.settings:
        file, _, key = text.partition(":")
        if key and not file.startswith(("columns.", "quality.")):
            if key in {*POLICY_KEYS, "delimiter"}:
                raise InputError([Problem(f"--set {text}", f"applies to all files; write {key}")])
            by_file.setdefault(file, {})[key] = common.pop(text)
            read_policy(by_file[file])
    return replace(options, settings=common, file_settings=by_file)


def select_options(table: Table, options: ReadOptions) -> ReadOptions:
    """Return the options with the settings of one table added."""
    for pattern, settings in (options.file_settings or {}).items():
        if matches(pattern, table.name):
            options = replace(options, settings={**options.settings, **settings})
    return options


def limit_answers(
    question: AmbiguousFormatError,
    others: Sequence[Table],
    options: ReadOptions,
    find_profile: Callable[[Table, ReadOptions], FormatProfile],
) -> AmbiguousFormatError:
    """Limit each answer to the question's file, unless it suits all other tables."""

    def suits(table: Table, answer: Mapping[str, str]) -> bool:
        answered = replace(options, settings={**options.settings, **answer})
        with suppress(InputError):
            if table in profiles:
                return find_profile(table, select_options(table, answered)) == profiles[table]
        return answer in offers.get(table, ())

    profiles, offers = {}, {}
    for table in others:
        try:
            profiles[table] = find_profile(table, select_options(table, options))
        except AmbiguousFormatError as error:
            offers[table] = [answer.settings for answer in error.interpretations]
    file, text = question.problems[0].where, question.problems[0].message
    answers = list(question.interpretations)
    for index, answer in enumerate(answers):
        is_policy = not answer.settings.keys().isdisjoint(POLICY_KEYS)
        if not (is_policy or all(suits(table, answer.settings) for table in others)):
            pattern = file.replace(":", "*").replace("=", "*")
            settings = {f"{pattern}:{key}": value for key, value in answer.settings.items()}
            answers[index] = replace(answer, settings=settings)
            text = text.replace(describe_answer(answer), describe_answer(answers[index]))
    return AmbiguousFormatError(Problem(file, text), answers)
