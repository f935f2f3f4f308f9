"""Audit page, on which auditors replay and download the ledger."""

from __future__ import annotations

from contextlib import closing
from datetime import datetime
from typing import TYPE_CHECKING, Any, NamedTuple

from litestar import Request, Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.response import Redirect, Stream

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.layout import form, page
from gridpact.apps.web.network.ledger_file import packed, parts
from gridpact.apps.web.network.replays import Replays
from gridpact.apps.web.request_context import get_context, only
from gridpact.apps.web.site import Part
from gridpact.community.office import LEDGER
from gridpact.core.text.markup import Html, joined, tag
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.node.storage.store import LedgerStore

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable
    from datetime import tzinfo
    from pathlib import Path

    from gridpact.apps.web.network.replays import Finding
    from gridpact.apps.web.words import Words
    from gridpact.node.storage.tables import Base

PATH = "/record"
ROLES = (Role.AUDITOR, Role.OPERATOR)
WAIT_S = 1.0
"""Seconds to wait for a replay before showing progress; most finish within this time."""
VIOLATIONS_SHOWN = 10
"""Number of violations listed. The first ones matter, because later blocks build on them."""


class ToCheck(NamedTuple):
    """Description of a ledger for the audit page."""

    codes: Html
    """Check codes to compare with those that other people hold."""
    size: str
    """Sentence that states the size of the ledger."""
    zone: tzinfo | None
    """Time zone for displayed times; None means the server's local zone."""


class _LastBlock(NamedTuple):
    """The last block."""

    height: int
    record: str
    """Block hash, hexadecimal."""
    base: Base | None
    """Starting point of a replay, if it cannot start at the first block."""


def record_pages(folder: Path, describe: Callable[[Words, int], Awaitable[ToCheck]]) -> Part:
    """Create the audit page, which operators can see too.

    Args:
        folder: directory that contains the ledger and stores the last replay result.
        describe: returns the page's description of the ledger, given the number of blocks.
    """
    replays, guards = Replays(folder), [only(*ROLES)]

    @get(PATH, guards=guards)
    async def show_record(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show the check codes and the result of the last replay."""
        context, last = (
            get_context(request),
            await sync_to_thread(_read_last_block, folder / LEDGER),
        )
        to_check = await describe(context.words, last.height)
        if replays.is_running:
            await sync_to_thread(replays.wait, WAIT_S)
        response = page(
            context,
            context.words("record.title"),
            to_check.codes,
            _render_replay(context.words, to_check, last.base, replays),
            _render_download(context.words, last),
        )
        if replays.is_running:
            response.headers["refresh"] = "1"
        return response

    @post(f"{PATH}/replay", guards=guards)
    async def replay(request: Request[Any, Any, Any]) -> Redirect:
        """Start a replay of the ledger."""
        replays.begin(get_context(request).site.now_s)
        return Redirect(PATH, status_code=303)

    @get(f"{PATH}/ledger.zip", guards=guards, media_type="application/zip")
    async def send_ledger() -> Stream:
        """Send the whole ledger in one file."""
        file = await sync_to_thread(packed, folder / LEDGER, LEDGER)
        headers = {"content-disposition": 'attachment; filename="ledger.zip"'}
        return Stream(parts(file), media_type="application/zip", headers=headers)

    return Part([show_record, replay, send_ledger])


def _read_last_block(ledger: Path) -> _LastBlock:
    with closing(LedgerStore.open(ledger, writable=False)) as store:
        height = store.height()
        record = record_hash(store.record(height)).hex() if height else ""
        return _LastBlock(height, record, store.base())


def _render_replay(words: Words, to_check: ToCheck, base: Base | None, replays: Replays) -> Html:
    """Render the last replay result, followed by a start button or a progress bar."""
    what = tag("p", _describe_scope(words, base), " ", to_check.size)
    parts = [tag("h2", words("record.replay")), what]
    if replays.last is not None:
        parts.append(_render_finding(words, to_check.zone, replays.last))
    if replays.is_running:
        done, total = replays.progress
        size = {"value": f"{done}", "max": f"{total}"} if total else {}
        bar = tag("progress", aria_label=words("record.running"), **size)
        parts.append(tag("p", words("record.running"), bar, role="status"))
    else:
        parts.append(form(f"{PATH}/replay", words("record.begin")))
    return tag("section", *parts)


def _describe_scope(words: Words, base: Base | None) -> str:
    """Return the sentence that explains the scope and first block of a replay."""
    if base is None:
        return words("record.what")
    before = "not_here" if base.first > base.height else "removed"
    return f"{words('record.what_from', base.height + 1)} {words(f'record.{before}')}"


def _render_finding(words: Words, zone: tzinfo | None, finding: Finding) -> Html:
    ended = datetime.fromtimestamp(finding.ended_s, zone)
    when = f"{words.writing.day(ended.date())}, {ended:%H:%M}"
    if not finding.violations:
        values = when, finding.blocks, finding.transactions
        text = words("record.good", *values)
        if finding.base:
            text = words("record.good_from", *values, finding.base + 1)
        return joined(tag("p", text, class_="good"), tag("p", tag("code", finding.record)))
    return tag(
        "div",
        tag("p", words("record.bad", when, len(finding.violations))),
        tag(
            "ul",
            *(tag("li", violation) for violation in finding.violations[:VIOLATIONS_SHOWN]),
            lang="en",
        ),
        class_="problem",
        role="alert",
    )


def _render_download(words: Words, last: _LastBlock) -> Html:
    """Render the ledger download link, a privacy note and the audit command."""
    command = f"gridpact audit {LEDGER}" + f" --root {last.record}" * bool(last.record)
    return tag(
        "section",
        tag("h2", words("record.elsewhere")),
        tag("p", words("record.personal")),
        tag("p", tag("a", words("record.download"), href=f"{PATH}/ledger.zip", download=True)),
        tag("p", words("record.command")),
        tag("p", tag("code", command)),
    )
