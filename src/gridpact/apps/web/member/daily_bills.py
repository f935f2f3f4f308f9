"""A member's daily bills and their proofs, in a market without an office that issues invoices."""

from contextlib import suppress
from datetime import date
from threading import Lock
from typing import NamedTuple

from litestar import Response, get
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import MEMBERS_ONLY
from gridpact.core.model import Bill, CreditNote
from gridpact.ledger.app.proof_values import with_genesis
from gridpact.ledger.kernel.proofs import proof_bytes
from gridpact.ledger.rules.keys import bill_key, credit_key
from gridpact.node.verification.prover import prove_state

CORRECTED, PROOF = "-corrected", ".proof"
"""File name suffixes, as in `2016-06-09-corrected.proof`."""
_PROVING = Lock()
"""A proof takes the whole state into memory, so only one is built at a time."""


class DailyBill(NamedTuple):
    """The original or corrected bill of one day."""

    name: str
    """The billing day as the ledger names it."""
    is_corrected: bool
    total_nano: int
    """Positive if the member receives it."""

    @property
    def day(self) -> date | str:
        """The date; a market's operator may also give billing days other names."""
        with suppress(ValueError):
            return date.fromisoformat(self.name)
        return self.name

    @property
    def file(self) -> str:
        """The name under which its proof is served."""
        return f"{self.name}{CORRECTED if self.is_corrected else ''}{PROOF}"


@get("/me/invoices", guards=MEMBERS_ONLY, sync_to_thread=True)
def show_daily_bills(request: WebRequest) -> Response[str]:
    """List the member's daily bills."""
    return render(request, "member/daily_bills.html", bills=list_daily_bills(get_context(request)))


@get(
    "/documents/{name:str}", guards=MEMBERS_ONLY, media_type="application/json", sync_to_thread=True
)
def send_proof(request: WebRequest, name: FromPath[str]) -> Response[bytes]:
    """Serve the proof of a member's own bill; the file name includes the block height."""
    context = get_context(request)
    day, suffix, _ = name.partition(PROOF)
    make_key = credit_key if day.endswith(CORRECTED) else bill_key
    key = make_key(context.member, day.removesuffix(CORRECTED))
    with _PROVING, context.folder.read_ledger() as view:
        last = view.store.last_filled()
        if not suffix or last is None or view.value(key) is None:
            raise NotFoundException
        data = proof_bytes(with_genesis(prove_state(view.store, key), view.genesis))
    # The checker page reads the name from this form of the header.
    headers = {"content-disposition": f'attachment; filename="{day}-block-{last[0]}{PROOF}"'}
    return Response(data, media_type="application/json", headers=headers)


def list_daily_bills(context: RequestContext) -> list[DailyBill]:
    """Return the signed-in member's bills, newest first, each correction before its original."""
    with context.folder.read_ledger() as view:
        bills = view.scan_by_name(bill_key(context.member, ""), Bill)
        notes = view.scan_by_name(credit_key(context.member, ""), CreditNote)
    rows = [DailyBill(day, False, bill.total_nano) for day, bill in bills.items()]
    rows += [
        DailyBill(day, True, note.billed_nano + note.change.total_nano)
        for day, note in notes.items()
    ]
    return sorted(rows, reverse=True)
