"""A community's office from Python, with the same actions as the commands and the web app."""

import os
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import date
from functools import cached_property
from pathlib import Path

from gridpact.apps.api.request_values import build_request
from gridpact.community import clock, question_types
from gridpact.community.actions import execution, requests
from gridpact.community.actions.backups.copier import finish_copy, secure_export
from gridpact.community.actions.backups.office_key import check_key
from gridpact.community.actions.governance.anchoring import anchor_if_due
from gridpact.community.actions.payments.bookings import Question, list_unmatched
from gridpact.community.actions.types import Action, Plan, Session
from gridpact.community.backups.restore import is_restored
from gridpact.community.database.requests import LoggedRequest
from gridpact.community.findings import Finding
from gridpact.community.folder_lock import lock_folder
from gridpact.community.member_types import Person
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, Office
from gridpact.community.views.books.accountant.export import AccountantFile, export_bookings
from gridpact.community.views.books.accountant.table import read_table_text
from gridpact.community.views.books.invoice_list import InvoiceRow, list_invoices
from gridpact.community.views.books.records import read_records
from gridpact.community.views.history import list_requests
from gridpact.community.views.questions import list_questions
from gridpact.community.views.summary.service import MoneyView
from gridpact.community.views.summary.types import MoneySummary
from gridpact.core.arguments import PATH, check_types
from gridpact.core.errors import InputError, Problem, shown
from gridpact.energy.metering.types import AmbiguousFormatError
from gridpact.node.signer.keyfile import SigningKey, unlock, unlock_with


@dataclass(frozen=True)
class Receipt[Result]:
    """The outcome of a request."""

    summary: str
    findings: Sequence[Finding]
    result: Result | None
    """The action's result; None for a repeated request."""
    is_repeated: bool = False


class Community:
    """A community's folder. Commands and the web app may use it at the same time.

    Args:
        passphrase: of the office's key. Default: `GRIDPACT_PASSPHRASE`.
        author: the name in the history. Default: the user of the operating system.
        mail_password: of the community's e-mail account. Default: `GRIDPACT_MAIL_PASSWORD`.
    Raises:
        InputError: the folder has no community, or its settings are invalid.
    """

    def __init__(
        self,
        folder: str | os.PathLike[str],
        passphrase: str | None = None,
        *,
        author: str = "",
        mail_password: str = "",
    ) -> None:
        check_types(folder=(folder, PATH))
        self.folder, self._passphrase = Path(folder), passphrase
        self._author = author or requests.get_system_user()
        self._mail_password = mail_password or os.environ.get("GRIDPACT_MAIL_PASSWORD", "")
        self._cache = Office.open(self.folder, may_lack_members=is_restored(self.folder)).cache

    def plan[Preview, Result](self, action: Action[Preview, Result]) -> Plan[Preview]:
        """Return an action's changes and findings, without applying it.

        Raises:
            InputError: the action is not possible.
        """
        check_types(action=(action, Action))
        office = self._open(action)
        with _advise_settings():
            return action.plan(office, clock.today(office))

    def apply[Preview, Result](
        self,
        action: Action[Preview, Result],
        plan: Plan[Preview] | None = None,
        *,
        request_id: str = "",
        strict: bool = False,
        accept: Collection[str] = (),
    ) -> Receipt[Result]:
        """Carry out an action, after any other writer has finished.

        Args:
            plan: an earlier plan of this action. Nothing is changed if the result would differ.
            request_id: if the same action was applied with this id, its outcome is returned.
            strict: whether a warning stops the action.
            accept: the answers to questions, as `Plan.answers` and the error give them. With
                `strict`, also the codes of the warnings that may pass.
        Raises:
            InputError: the action is not possible, or its plan has a question that is not accepted.
            StoreError: the disk failed, or the ledger is damaged.
        """
        check_types(action=(action, Action), plan=(plan, Plan | None))
        if isinstance(accept, str) or not isinstance(accept, Collection):
            text = f'{shown(accept)} is no list of answers; pass one like ["erasure_final"]'
            raise InputError([Problem("accept", text)])
        request = build_request(action, self._author, request_id)
        with lock_folder(self.folder):
            if stored := execution.find_outcome(self.folder, request):
                return Receipt(str(stored.summary), stored.findings, None, is_repeated=True)
            office = self._open(action)
            session = Session(
                *(office, clock.today(office), clock.now(office), lambda: self._get_key(office)),
                read_mail_password=lambda: self._mail_password,
                accepted=accept,
            )
            with _advise_settings():
                current = execution.make_plan(action, session, plan.digest if plan else "")
            if strict:
                execution.require_no_warnings(current, session, "strict")
            execution.require_released(action, self.folder, current.findings)
            outcome = execution.apply_plan(action, current, session, request)
            execution.require_released(action, self.folder, outcome.findings)
        anchor_if_due(self.folder)
        findings = [*current.findings, *outcome.findings]
        if not action.waits_for_copy:
            findings += (item for item in finish_copy(self.folder) if item not in findings)
        return Receipt(str(outcome.summary), findings, outcome.result)

    def list_members(self) -> list[Person]:
        """Return the members that have not been erased, each with its `id` and data in `member`."""
        return [person for person in read_people(self.folder) if not person.is_forgotten]

    def list_invoices(self) -> list[InvoiceRow]:
        """Return the documents in the books with their payment state, in the order of issue.

        Each has the keys of `invoices` in JSON as attributes.
        """
        office = Office.open(self.folder, cache=self._cache)
        return list_invoices(office, read_records(office), clock.today(office))

    def summarize_money(
        self, member: str, first: date = date.min, last: date = date.max
    ) -> MoneySummary:
        """Return a member's amount due today, and payments and net savings in a range of days.

        The result has `owed_cents`, `credit_cents`, `paid_cents` and `saved_cents`. Its `saving`
        has `fees_cents`, `periods` and the comparison prices, as the JSON of `money` does.

        Raises:
            InputError: no member or several members have this name, number or id.
        """
        check_types(first=(first, date), last=(last, date))
        office = Office.open(self.folder, cache=self._cache)
        return MoneyView(office).summarize(read_records(office).find_member(member), first, last)

    def list_unmatched(self) -> list[Question]:
        """Return the bank entries that wait for a decision, each with `entry` and `candidates`."""
        return list(list_unmatched(Office.open(self.folder, cache=self._cache)))

    def list_questions(self) -> list[question_types.Question]:
        """Return the open questions, as `status` lists them, each with `id` and `finding`."""
        return list_questions(Office.open(self.folder, cache=self._cache))

    def list_history(self, member: str = "") -> list[LoggedRequest]:
        """Return all requests, or those by or about one member, the latest first.

        Each has `time`, `author`, `action`, `member`, `state` and `summary`.
        """
        return list_requests(Office.open(self.folder, cache=self._cache), member)

    def export_bookings(self, program: str, period: str | int) -> AccountantFile:
        """Return the file for `datev` or `bmd` with the bookings of a year, or of a month.

        It has `name`, `content` (bytes), `bookings` (count) and `findings`.

        Raises:
            InputError: the table of accounts is invalid or lacks something that a booking needs.
        """
        office = Office.open(self.folder, cache=self._cache)
        file = export_bookings(office, read_records(office), program, str(period))
        secure_export(self.folder)
        return file

    def read_account_table(self, program: str) -> str:
        """Return the table of accounts for `datev` or `bmd`, as TOML for `SaveAccountTable`."""
        return read_table_text(self.folder, program)

    def _open[Preview, Result](self, action: Action[Preview, Result]) -> Office:
        # The member table is how a restored backup gets its later members back.
        may_lack_members = action.name == "members" and is_restored(self.folder)
        return Office.open(self.folder, may_lack_members=may_lack_members, cache=self._cache)

    def _get_key(self, office: Office) -> SigningKey:
        check_key(self.folder)
        if self._key.public != office.public_key:  # It was replaced since it was unlocked.
            del self._key
        return self._key

    @cached_property
    def _key(self) -> SigningKey:
        if self._passphrase is None:
            return unlock_with(self.folder / KEY)
        return unlock(self.folder / KEY, self._passphrase.encode())


@contextmanager
def _advise_settings() -> Iterator[None]:
    """Restate a question about a file's format for Python, which has no `--set`."""
    try:
        yield
    except AmbiguousFormatError as question:
        # Format detection loads polars, which most actions do not need.
        from gridpact.energy.metering.detection.proposal import advise_settings

        raise advise_settings(question) from None
