"""Actions on the inbox's files and on the remembered formats."""

import time
from typing import TYPE_CHECKING, NamedTuple

from litestar import post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.framework.actions import perform, start
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.payments.statements import STATEMENTS
from gridpact.apps.web.office.readings.tasks import PATH
from gridpact.community.actions.readings.meter_files import (
    ForgetFormat,
    ProcessInbox,
    RejectInboxFile,
)
from gridpact.community.readings.formats import list_format_files
from gridpact.community.readings.inbox import INBOX, HeldFile, list_held
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.metering.catalogue import load_profile
from gridpact.energy.metering.profile import ColumnRule, Role

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path


class StoredFormat(NamedTuple):
    """A remembered format with the columns that it uses, or with the reasons why it is invalid."""

    name: str
    files: Sequence[str]
    columns: Sequence[ColumnRule]
    problems: Sequence[Problem]


def list_formats(folder: Path) -> Iterator[StoredFormat]:
    """Describe the community's formats."""
    for name, path in list_format_files(folder).items():
        try:
            profile = load_profile(path)
        except InputError as error:
            yield StoredFormat(name, (), (), error.problems)
        else:
            used = [rule for rule in profile.columns if rule.role is not Role.UNUSED]
            yield StoredFormat(name, profile.recognise.files[:1], used, ())


@post("/inbox", sync_to_thread=True)
def check_inbox(request: WebRequest) -> Redirect:
    """Process the inbox now."""
    return start(request, ProcessInbox(time.time()), PATH)


@post("/inbox/{digest:str}", sync_to_thread=True)
def preview_held_file(request: WebRequest, digest: FromPath[str]) -> Redirect:
    """Redirect to the preview of a held file."""
    community = get_context(request).community
    held = _find_held(community.source.folder, digest)
    key = community.uploads.copy(community.source.folder / INBOX / held.name)
    return redirect(request, f"{STATEMENTS if held.reason.is_statement else PATH}/{key}")


@post("/inbox/{digest:str}/reject", sync_to_thread=True)
def reject_held_file(request: WebRequest, digest: FromPath[str]) -> Redirect:
    """Move a held file out of the inbox."""
    community = get_context(request).community
    name = _find_held(community.source.folder, digest).name
    perform(request, RejectInboxFile(name))
    return redirect(request, PATH, Message("{name} was moved to inbox/rejected.", name=name))


@post("/formats/{name:str}/forget", sync_to_thread=True)
def forget_file_format(request: WebRequest, name: FromPath[str]) -> Redirect:
    """Delete one of the community's formats."""
    return redirect(request, PATH, perform(request, ForgetFormat(name)).summary)


def _find_held(folder: Path, digest: str) -> HeldFile:
    for held in list_held(folder):
        if held.sha256 == digest:
            return held
    raise NotFoundException
