"""`approval`: list and decide the office's large bookings, readings and change notices."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.commands import Passphrase
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json
from gridpact.apps.cli.validators.proposals import Folder, Key, open_duty_key

if TYPE_CHECKING:
    from gridpact.community.payments.approval_summaries import BookingSummary, RequestSummary

approval = typer.Typer(
    name="approval",
    help="List and approve the office's large bookings, unconfirmed readings and change notices.",
)
RequestId = Annotated[str, typer.Argument(help="The request as `list` names it, such as m2-1.")]
Subject = Annotated[
    str,
    typer.Argument(
        help="A request such as m2-1, a day such as 2026-11-03, a month such as 2026-11, a change "
        "notice such as notice-3, or `notices` for all."
    ),
]


@approval.command("list")
def list_(folder: Folder, as_json: Json = False) -> None:
    """Show the readings, change notices and requests that wait, and 100 days of manual bookings.

    Example: `gridpact validator approval list stadtwerk`
    """
    from gridpact.apps.cli.validators.oversight import print_notices, print_pending
    from gridpact.community.governance.notice_summaries import summarize_notices
    from gridpact.community.governance.pending_readings import encode_days, read_pending_days
    from gridpact.community.payments.approval_summaries import (
        sum_undocumented_bills,
        summarize_bookings,
        summarize_requests,
    )
    from gridpact.core.text.amounts import money_with_code
    from gridpact.ledger.oversight.confirmations import list_releasers
    from gridpact.ledger.rules.witness import get_witness
    from gridpact.node.candidacy import require_started
    from gridpact.node.client.submission import wait_until_current
    from gridpact.node.membership.layout import LEDGER
    from gridpact.operations.view import read_ledger

    require_started(folder)
    wait_until_current(folder / LEDGER)
    with read_ledger(folder / LEDGER) as view:
        requests, bookings = summarize_requests(view), summarize_bookings(view)
        days, notices = read_pending_days(view), summarize_notices(view)
        witness, undocumented = get_witness(view), sum_undocumented_bills(view)
        releasers = list_releasers(view.genesis, view) if witness else []
    if as_json:
        print_json(
            {
                "requests": [*map(_encode_request, requests)],
                "bookings": [*map(_encode_booking, bookings)],
                "witness": witness or None,
                "releasers": releasers,
                "days": encode_days(days),
                "notices": [notice.to_json() for notice in notices],
                "undocumented": [
                    {
                        "member": name,
                        "debit_nano": debit.amount_nano,
                        "credit_nano": credit.amount_nano,
                    }
                    for name, (debit, credit) in undocumented.items()
                ],
            }
        )
        return
    if witness:
        print_pending(folder, days, releasers)
    print_notices(notices)
    for request in requests:
        _print_request(request)
    if not requests:
        typer.echo("no requests for approval")
    typer.echo(
        "manual bookings, less what VAT and the agreed fees could explain:"
        if bookings
        else "no manual bookings"
    )
    for item in bookings:
        sides = (("credited", item.credit), ("debited", item.debit))
        amounts = " and ".join(
            f"{money_with_code(*amount)} {verb}" for verb, amount in sides if amount.amount_nano
        )
        basis = (
            f"approved by {', '.join(item.approvals)}"
            if item.approvals
            else "within the approval threshold"
        )
        typer.echo(f"  {item.time:%Y-%m-%d} {item.member}: {item.reason}, {amounts}, {basis}")
    if undocumented:
        typer.echo("bills without a document, which only the community's own points should have:")
    for name, (debit, credit) in undocumented.items():
        unbilled, unpaid = money_with_code(*debit), money_with_code(*credit)
        typer.echo(f"  {name}: {unbilled} not invoiced and {unpaid} not credited so far")


@approval.command()
def approve(folder: Folder, request: Subject, key: Key = None, as_json: Json = False) -> None:
    """Allow one booking, accept readings or acknowledge change notices. Ask for the evidence first.

    For readings and change notices, it shows what it accepts, and asks if it runs in a terminal.

    Example: `gridpact validator approval approve stadtwerk m2-1`
    """
    from gridpact.apps.cli.validators.oversight import acknowledge, release
    from gridpact.community.actions.governance.oversight import names_days, names_notices

    if names_days(request):
        release(folder, open_duty_key(folder, key), request, as_json=as_json)
    elif names_notices(request):
        acknowledge(folder, open_duty_key(folder, key), request, as_json=as_json)
    else:
        _answer(folder, request, key, approves=True, as_json=as_json)


@approval.command()
def reject(folder: Folder, request: RequestId, key: Key = None, as_json: Json = False) -> None:
    """Reject a request, or take your approval back. In the office's folder, withdraw a request.

    Example: `gridpact validator approval reject stadtwerk m2-1`
    """
    _answer(folder, request, key, approves=False, as_json=as_json)


@approval.command()
def book(command: typer.Context, folder: Folder, passphrase_file: Passphrase = None) -> None:
    """In the office's folder, put the approved payments on the ledger. `serve` does so by itself.

    Example: `gridpact validator approval book sonnfeld`
    """
    from gridpact.apps.cli.office.runner import Runner
    from gridpact.community.actions.payments.bank import BookPayments
    from gridpact.community.payments.approval_summaries import read_requests

    Runner(command, folder, passphrase_file).run(BookPayments())
    if not (payments := [request for request in read_requests(folder) if request.is_payment]):
        typer.echo("all payments are on the ledger")
    for request in payments:
        _print_request(request)


def _answer(folder: Path, request: str, key: Path | None, *, approves: bool, as_json: bool) -> None:
    from gridpact.community.actions.governance.approvals import answer_request

    summary = answer_request(folder, open_duty_key(folder, key), request, approves=approves)
    if as_json:
        print_json({"requests": [_encode_request(summary)] if summary else []})
    elif summary is None:
        typer.echo(f"request {request}: {'used' if approves else 'withdrawn'}")
    else:
        _print_request(summary)


def _print_request(request: RequestSummary) -> None:
    from gridpact.core.text.amounts import counted

    needs = f", needs {counted(request.missing, 'more approval')}" if request.missing else ""
    typer.echo(f"request {request.id}: {request.state}{needs}")
    typer.echo(f"  {request.describe()}")
    if request.is_document:
        typer.echo("  this is the documents' total, less the energy that they bill without VAT")
    for name, validators in (("approved", request.approvals), ("rejected", request.rejections)):
        if validators:
            typer.echo(f"  {name}: {', '.join(validators)}")
    typer.echo(f"  expires: {request.expires:%Y-%m-%d %H:%M}")


def _encode_request(request: RequestSummary) -> dict[str, object]:
    from msgspec.structs import asdict

    names = ("id", "member", "state", "missing", "approvals", "rejections", "undecided", "currency")
    return {name: getattr(request, name) for name in names} | {
        "purpose": "own_price" if request.prices else request.booking.purpose.name.lower(),
        "prices": [*map(asdict, request.prices)],
        "amount_nano": request.booking.amount_nano,
        "expires": request.expires.isoformat(),
    }


def _encode_booking(booking: BookingSummary) -> dict[str, object]:
    return {
        "member": booking.member,
        "time": booking.time.isoformat(),
        "purpose": booking.purpose.name.lower(),
        "credit_nano": booking.credit.amount_nano,
        "debit_nano": booking.debit.amount_nano,
        "approvals": booking.approvals,
    }
