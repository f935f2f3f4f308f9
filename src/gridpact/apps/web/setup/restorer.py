"""The wizard's restore, which stages and installs records in threads while the browser waits."""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import date
from pathlib import Path
from secrets import token_urlsafe
from traceback import format_exception
from typing import IO, Any

from litestar.concurrency import sync_to_thread

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.framework.errors import list_problems
from gridpact.apps.web.framework.site import Site
from gridpact.apps.web.server import first_invitation
from gridpact.apps.web.setup.wizard import Wizard
from gridpact.community.actions.backups.restoration import Restoration, stage_backup, stage_copy
from gridpact.community.backups.targets.types import Target
from gridpact.community.findings import Finding
from gridpact.community.office import KEY
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.log import get_logger
from gridpact.core.text.translation import Message
from gridpact.node.signer.keyfile import SigningKey, unlock

_log = get_logger(__name__)


@dataclass(frozen=True)
class CopySource:
    """A generation on a target."""

    target: Target
    code: str = field(repr=False)
    day: date | None = None
    """The generation's day in UTC; None for the newest good one."""

    def stage(self, folder: Path) -> Restoration:
        """Download, unpack and check the records."""
        return stage_copy(folder, self.target, self.code, self.day)


@dataclass(frozen=True)
class ArchiveSource:
    """An uploaded ZIP file. A second upload of the same name and size counts as equal."""

    name: str
    size_bytes: int
    file: IO[bytes] = field(compare=False)

    def stage(self, folder: Path) -> Restoration:
        """Unpack and check the records, and close the file."""
        with self.file:
            return stage_backup(folder, self.file)


@dataclass
class Attempt:
    """One source's way from the form to the folder."""

    source: CopySource | ArchiveSource
    task: asyncio.Task[None] = field(init=False)
    """The staging, and after the confirmation the installation."""
    id: str = field(default_factory=lambda: token_urlsafe(12))
    """Ties an answer to the records that its page has shown."""
    restoration: Restoration | None = None
    """The staged records, while they wait for the answer."""
    is_installing: bool = False
    problems: list[Problem] = field(default_factory=list)
    """The reasons why the attempt has failed."""


@dataclass
class RestoreResult:
    """The result of a restore, for the holder of the setup link."""

    name: str
    findings: list[Finding]
    is_locked: bool = True
    has_other_passphrase: bool = False
    """Whether the server was started with a passphrase that does not open the restored key."""
    invitation: str = field(default="", repr=False)
    """The path at which the office chooses a password, if it has no login."""
    problems: list[Problem] = field(default_factory=list)
    """The reasons why the community's site has not started."""


class Restorer:
    """The latest attempt to restore the wizard's folder. Only the event loop may use it."""

    def __init__(
        self, wizard: Wizard, start_site: Callable[[SigningKey | None], Awaitable[Site]]
    ) -> None:
        self._wizard, self._start_site = wizard, start_site
        self._tasks: set[asyncio.Task[None]] = set()
        self.attempt: Attempt | None = None
        self.result: RestoreResult | None = None

    @property
    def is_confirmed(self) -> bool:
        """Whether records are being installed or have been, so that there is no way back."""
        return self.result is not None or (self.attempt is not None and self.attempt.is_installing)

    def stage(self, source: CopySource | ArchiveSource) -> bool:
        """Begin an attempt in place of any other; return False if it repeats the present one."""
        last = self.attempt
        if self.is_confirmed or (last and last.source == source and not last.problems):
            return False
        self.discard()
        attempt = self.attempt = Attempt(source)
        attempt.task = self._spawn(self._stage(attempt))
        return True

    def install(self, attempt_id: str, *, is_complete: bool) -> None:
        """Begin to install the staged records, unless they are others or that has begun."""
        if (attempt := self.attempt) and attempt.id == attempt_id and attempt.restoration:
            restoration, attempt.restoration = attempt.restoration, None
            attempt.is_installing = True
            attempt.task = self._spawn(self._install(attempt, restoration, is_complete=is_complete))

    def discard(self) -> None:
        """Abandon an unconfirmed attempt, and delete its records as soon as its staging ends."""
        if self.attempt is not None and not self.is_confirmed:
            self._spawn(_discard(self.attempt))
            self.attempt = None

    async def close(self) -> None:
        """Wait for all threads, so that a shutdown leaves no decrypted records behind."""
        self.discard()
        await asyncio.gather(*self._tasks)

    def _spawn(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def _stage(self, attempt: Attempt) -> None:
        try:
            attempt.restoration = await sync_to_thread(attempt.source.stage, self._wizard.folder)
        except Exception as error:  # noqa: BLE001 - the waiting page must learn of any failure
            attempt.problems = _explain_failure(error)

    async def _install(
        self, attempt: Attempt, restoration: Restoration, *, is_complete: bool
    ) -> None:
        try:
            findings = await sync_to_thread(restoration.install, is_complete=is_complete)
        except Exception as error:  # noqa: BLE001 - as above
            attempt.problems, attempt.is_installing = _explain_failure(error), False
            return
        result, passphrase = (
            RestoreResult(restoration.name, findings),
            self._wizard.given_passphrase,
        )
        try:
            opened = await sync_to_thread(_open_key, self._wizard.folder, passphrase)
            key = restoration.key or opened
            result.is_locked = key is None
            result.has_other_passphrase = passphrase is not None and opened is None
            result.invitation = await sync_to_thread(_invite_office, await self._start_site(key))
        except Exception as error:  # noqa: BLE001 - the findings must be seen all the same
            result.problems = _explain_failure(error)
        self.result, self.attempt = result, None  # The attempt has the recovery code.


async def _discard(attempt: Attempt) -> None:
    await attempt.task  # A thread cannot be interrupted.
    if attempt.restoration is not None:
        await sync_to_thread(attempt.restoration.discard)


def _open_key(folder: Path, passphrase: bytes | None) -> SigningKey | None:
    with suppress(InputError):
        return unlock(folder / KEY, passphrase)
    return None


def _invite_office(site: Site) -> str:
    """Return the path of an invitation if nobody can sign in as the office."""
    states = site.accounts.list_states(site.now_s())
    office = [state for state in states if state.account.role is Role.OPERATOR]
    if office and not any(state.is_activated for state in office):
        # The login was only invited, and that link is lost or has ended with the restore.
        account = office[0].account
        token = site.accounts.invite(account.name, account.role, account.member, site.now_s())
        return f"/invitation/{token}"
    return first_invitation(site)


def _explain_failure(error: Exception) -> list[Problem]:
    if isinstance(error, GridpactError):
        return list_problems(error)
    # The logger's own tracebacks show local variables, which hold the code and the password.
    _log.error("restore failed", exception="".join(format_exception(error)))
    return [Problem("", Message("An unexpected error occurred. The server's log has the details."))]
