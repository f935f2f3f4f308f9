"""`community answer`: the answer to one of the questions that `status` lists."""

from datetime import date
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gridpact.apps.cli.office.commands import DRY_RUN, DryRun, Folder, Passphrase
from gridpact.apps.cli.office.corrections import parse_cents
from gridpact.apps.cli.office.json_output import JsonOutput
from gridpact.apps.cli.office.runner import Accept, Runner, Strict
from gridpact.apps.cli.options import Json
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.community.actions.types import Action


def answer(
    command: typer.Context,
    folder: Folder,
    question: Annotated[str, typer.Argument(help="Id of the question, as `status` prints it.")],
    reply: Annotated[
        str, typer.Argument(metavar="ANSWER", help="One of the question's answers, such as leave.")
    ],
    reason: Annotated[
        str, typer.Option(help="For `correction bill`: the reason that members read.")
    ] = "",
    amount: Annotated[
        list[str] | None,
        typer.Option(help="For `correction bill`: a net amount that it asks for, as KEY=AMOUNT."),
    ] = None,
    passphrase_file: Passphrase = None,
    dry_run: DryRun = False,
    strict: Strict = False,
    as_json: Json = False,
    accept: Accept = None,
) -> None:
    """Answer a question that `status` lists. It returns only if its values change.

    Example: `gridpact community answer sonnfeld tariff:Social leave`
    """
    output = JsonOutput(command, as_json)
    action = _choose_action(question, reply, reason, amount or [])
    runner = Runner(command, folder, passphrase_file, strict=strict, accept=accept)
    # A dry run must not even complete an interrupted command.
    plan = action.plan(runner.office, runner.session.today) if dry_run else runner.plan(action)
    runner.report(plan.findings)
    if dry_run:
        runner.check_strict(plan)
        typer.echo(DRY_RUN)
    else:
        outcome = runner.apply(action, plan)
        runner.report(outcome.findings)
        typer.echo(str(outcome.summary))
    findings = runner.encode_findings()
    output.print(dry_run=dry_run, question=question, answer=reply, findings=findings)


def _choose_action(question: str, reply: str, reason: str, amounts: list[str]) -> Action[Any, Any]:
    """Return the action that gives an answer."""
    from gridpact.community.actions.corrections.differences import AnswerDifferences
    from gridpact.community.actions.corrections.timeline import SetFirstDay
    from gridpact.community.actions.questions import LeaveAsItIs
    from gridpact.community.actions.readings.device_replacement import ReplaceDeviceReadings
    from gridpact.community.database.answers import LEAVE
    from gridpact.community.facts.differences import BILL
    from gridpact.community.views.corrections.questions import CORRECTION, FIRST_DAY
    from gridpact.community.views.readings.devices.replacement import QUESTION, REPLACE

    if (question, reply) == (CORRECTION, BILL):
        pairs = [text.rpartition("=") for text in amounts]
        cents = {key: parse_cents(value) for key, _, value in pairs}
        if len(cents) < len(pairs):
            raise InputError([Problem("--amount", "a key is repeated; give each amount once")])
        return AnswerDifferences(is_billed=True, reason=reason, amounts=cents)
    if reason or amounts:
        text = f"only the answer `{CORRECTION} {BILL}` takes --reason and --amount"
        raise InputError([Problem(question, text)])
    if question.startswith(FIRST_DAY):
        try:
            day = date.fromisoformat(reply)
        except ValueError:
            text = f"{reply!r} is no day; write it like 2027-01-01"
            raise InputError([Problem(question, text)]) from None
        return SetFirstDay(question.removeprefix(FIRST_DAY), day)
    topic = question.partition(":")[0]
    if (topic, reply) == (QUESTION, REPLACE):
        return ReplaceDeviceReadings(question)
    if reply != LEAVE:
        other = {CORRECTION: BILL, QUESTION: REPLACE}.get(topic)
        choices = f"{other} or {LEAVE}" if other else LEAVE
        raise InputError([Problem(question, f"{reply!r} is no answer to this; write {choices}")])
    return AnswerDifferences(is_billed=False) if question == CORRECTION else LeaveAsItIs(question)
