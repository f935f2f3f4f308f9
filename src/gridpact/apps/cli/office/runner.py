"""The terminal's side of an action: its lock, progress bar, findings and confirmation."""

import os
import shlex
import sys
from dataclasses import replace
from functools import wraps
from inspect import Signature, signature
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

import typer

from gridpact.apps.cli.layout import TYPED_WORDS
from gridpact.apps.cli.office.commands import Folder, Passphrase, open_key, open_office
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import progress_bar
from gridpact.community import clock
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Sequence

    from gridpact.community.actions.types import Action, ActionOutcome, Plan
    from gridpact.community.findings import Finding

MAIL_PASSWORD = "GRIDPACT_MAIL_PASSWORD"  # noqa: S105 (the name of a variable)
PasswordFile = Annotated[
    Path | None,
    typer.Option(help=f"File with the password of the e-mail account. Default: {MAIL_PASSWORD}."),
]
Strict = Annotated[
    bool, typer.Option("--strict", help="Change nothing, and fail, if there is a warning.")
]
Accept = Annotated[
    list[str] | None,
    typer.Option(metavar="ANSWER", help="Answer to a question, as the stopped command prints it."),
]


class Runner:
    """Runs actions on a community, which stays locked until the command ends.

    Args:
        quiet: whether the command prints only JSON, without progress bars and findings.
        as_json: whether the command prints JSON through `output`, and its messages to stderr.
    """

    def __init__(
        self,
        command: typer.Context,
        folder: Path,
        passphrase_file: Path | None = None,
        *,
        quiet: bool = False,
        as_json: bool = False,
        strict: bool = False,
        accept: Sequence[str] | None = None,
        may_lack_members: bool = False,
    ) -> None:
        from gridpact.community.actions.types import Session

        self.output = JsonOutput(command, as_json)
        # Registered before the lock is taken, so that it runs after the lock is released.
        self._has_applied = False
        command.call_on_close(self._anchor_changes)
        self.findings: list[Finding] = []
        office = self.office = open_office(
            folder, command, may_lack_members=may_lack_members, reported=self.findings
        )
        self.session = Session(
            office,
            clock.today(office),
            clock.now(office),
            lambda: open_key(office, passphrase_file),
            read_mail_password=lambda: read_mail_password(None),
            accepted=accept or (),
        )
        self._name, self.quiet, self._strict = command.info_name or "", quiet, strict
        self._command = command

    def _anchor_changes(self) -> None:
        if self._has_applied and self.office.settings.parent:
            from gridpact.community.actions.governance.anchoring import anchor_if_due

            status = anchor_if_due(self.office.folder)
            if status and status.contact.error and not self.quiet:
                retry = shlex.join(["gridpact", "ledger", "anchor", str(self.office.folder)])
                typer.echo(f"! not anchored: {status.contact.error}; `{retry}` retries", err=True)

    def plan[Preview, Result](self, action: Action[Preview, Result]) -> Plan[Preview]:
        """Plan an action."""
        from gridpact.community.actions.execution import make_plan

        if action.finishes_first and self.office.has_pending:
            _ = self.session.key  # The bar would draw over the prompt.
        with progress_bar("checking", quiet=self.quiet):
            return make_plan(action, self.session)

    def report(self, findings: Iterable[Finding]) -> None:
        """Print findings, and keep them for `--json`."""
        for finding in findings:
            self.findings.append(finding)
            if not self.quiet:
                typer.echo(str(finding) if finding.level == "note" else f"! {finding}")

    def check_strict[Preview](self, plan: Plan[Preview]) -> None:
        """Raise InputError if the command has `--strict` and the plan has a warning."""
        from gridpact.community.actions.execution import require_no_warnings

        if self._strict:
            require_no_warnings(plan, self.session, "--strict")

    def apply[Preview, Result](
        self, action: Action[Preview, Result], plan: Plan[Preview]
    ) -> ActionOutcome[Result]:
        """Apply a plan, once its questions are accepted."""
        from gridpact.community.actions import execution, requests
        from gridpact.community.views.backups.office_copy import UNCONFIRMED

        # No command may ask about a warning that it has not shown.
        self.report([finding for finding in plan.questions if finding not in self.findings])
        self.check_strict(plan)
        can_ask = sys.stdin.isatty() and sys.stderr.isatty() and not self.quiet
        # Only a person who is asked releases files that the copy lacks.
        accepted = self.session.accepted
        if not can_ask or any(answer.startswith(UNCONFIRMED) for answer in accepted):
            execution.require_released(action, self.office.folder, plan.findings)
        if unanswered := execution.list_unanswered(action, plan, accepted):
            if not can_ask:
                wrong = execution.list_wrong_answers(plan, accepted, unanswered)
                means = f"with the command below.\n  {self._repeat_command(unanswered, wrong)}"
                raise execution.build_unanswered_stop(unanswered, means, are_shown=not self.quiet)
            if not typer.confirm("Continue despite the warnings?", err=True):
                raise InputError([Problem(self._name, "cancelled; nothing was written")])
        if plan.needs_key:
            _ = self.session.key
        request = requests.Request("command", requests.get_system_user())
        self._has_applied = True
        with progress_bar(str(action.title).lower(), quiet=self.quiet) as self.session.progress:
            outcome = execution.apply_plan(action, plan, self.session, request, unanswered)
        if can_ask or self._strict:
            return self._hold_back(action, outcome)
        execution.require_released(action, self.office.folder, outcome.findings)
        return outcome

    def _repeat_command(self, answers: Iterable[str], wrong: Collection[str]) -> str:
        """Return the command line of this command, with some answers and without the wrong ones."""
        words: list[str] = []
        for word in self._command.meta[TYPED_WORDS]:
            if word in wrong and words[-1:] == ["--accept"]:
                words.pop()
            elif word not in {f"--accept={answer}" for answer in wrong}:
                words.append(word)
        end = words.index("--") if "--" in words else len(words)
        words[end:end] = (word for answer in answers for word in ("--accept", answer))
        return f"{self._command.command_path} {shlex.join(words)}"

    def _hold_back[Preview, Result](
        self, action: Action[Preview, Result], outcome: ActionOutcome[Result]
    ) -> ActionOutcome[Result]:
        """Keep a command from printing files that the copy lacks, unless a person agrees."""
        from gridpact.community.actions import execution, requests
        from gridpact.community.actions.backups.office_copy import ReleaseFiles
        from gridpact.community.findings import build_stop
        from gridpact.community.office import command_line
        from gridpact.community.views.backups.office_copy import UNCONFIRMED

        held = next((item for item in outcome.findings if item.code == UNCONFIRMED), None)
        if held is None:
            return outcome
        reasons = [item for item in outcome.findings if item.code == "copy_behind"]
        others = [
            item for item in outcome.findings if item.code not in {UNCONFIRMED, "copy_behind"}
        ]
        self.report(reasons)  # The answer depends on them.
        if self._strict or not typer.confirm(f"! {held}\nSend the files without a copy?", err=True):
            self.report(others)
            release = command_line("copy", self.office.folder, "--release")
            text = (
                f"is done, but its files wait until they are copied, or a person runs `{release}`"
            )
            raise build_stop(UNCONFIRMED, [Problem(self._name, text), Problem("", held.message)])
        request = requests.Request("command", requests.get_system_user())
        execution.perform(
            ReleaseFiles(), self.session, request, confirmed=[ReleaseFiles.confirmation]
        )
        released = action.check_released_files(self.office, outcome.result)
        return replace(outcome, findings=others + [item for item in released if item not in others])

    def run[Preview, Result](self, action: Action[Preview, Result]) -> ActionOutcome[Result]:
        """Plan and apply an action, and print its findings."""
        plan = self.plan(action)
        self.report(plan.findings)
        outcome = self.apply(action, plan)
        # A step of the monthly run repeats checks of its plan.
        self.report(item for item in outcome.findings if item not in plan.findings)
        return outcome

    def encode_findings(self) -> list[dict[str, object]]:
        """Return the reported findings for `--json`."""
        return [finding.to_json() for finding in self.findings]


def pass_runner(
    *flags: Literal["passphrase_file", "strict", "as_json"], quiet: bool = False
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Give a command FOLDER, `--accept` and more flags, and pass a Runner as its first argument.

    A command that must check its arguments before it takes the lock creates the Runner itself.

    Args:
        quiet: whether `--json` makes the Runner quiet, instead of moving messages to stderr.
    """

    def decorate(function: Callable[..., None]) -> Callable[..., None]:
        @wraps(function)
        def run(command: typer.Context, folder: Path, **values: Any) -> None:
            options = {name: values.pop(name) for name in (*flags, "accept")}
            if quiet:
                options["quiet"] = options.pop("as_json")
            function(Runner(command, folder, **options), **values)

        # Typer reads a command's parameters from its signature and annotations.
        shared = signature(_declare_options).parameters
        _, *own = signature(function).parameters.values()
        last = (shared[name] for name in (*flags, "accept"))
        parameters = [shared["command"], shared["folder"], *own, *last]
        run.__annotations__ = {item.name: item.annotation for item in parameters}
        run.__signature__ = Signature(parameters)  # type: ignore[attr-defined]
        del run.__wrapped__  # It would lead readers of the annotations to the shorter signature.
        return run

    return decorate


def _declare_options(
    command: typer.Context,
    folder: Folder,
    passphrase_file: Passphrase = None,
    strict: Strict = False,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Hold the parameters that `pass_runner` adds to commands."""


def read_mail_password(file: Path | None) -> str:
    """Return the password of the e-mail account, or an empty text without one."""
    from gridpact.core.files import read_text

    if file is None:
        return os.environ.get(MAIL_PASSWORD, "")
    return read_text(file).rstrip("\r\n")
