"""The duty that confirms a validator's erasures, and the list of those that are outstanding."""

from collections.abc import Iterator
from pathlib import Path

from gridpact.ledger.accounts.erasures import ERASURE_LEAF, ErasureRequest, NameErasure
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.seats import get_seats
from gridpact.node.membership.layout import LEDGER, WITNESS
from gridpact.node.privacy.eraser import RETRY_S, read_erased
from gridpact.operations.duty import Context, OverdueWork, Request, Step, Wake
from gridpact.operations.view import LedgerView


def read_requests(view: LedgerView) -> dict[str, ErasureRequest]:
    """Return the requested erasures by member."""
    requests = view.scan(f"{ERASURE_LEAF.name}/", ErasureRequest)
    return {owner_of(key): request for key, request in requests.items()}


def list_outstanding(view: LedgerView, request: ErasureRequest) -> list[str]:
    """Return the active and joining validators that have not confirmed an erasure."""
    names = get_seats(view.genesis, view).list_connected()
    return sorted(name for name in names if name not in request.confirmed)


def confirm_erasures(folder: Path, context: Context) -> Iterator[Step]:
    """Confirm each erasure that the validator in this folder has completed."""
    view = context.view
    if context.market != view.genesis.markets[0]:
        return  # duties run once per market, but erasures belong to the whole ledger
    for member, request in read_requests(view).items():
        if context.party not in list_outstanding(view, request):
            continue
        # A witness also has the grid operator's values, which its own duty erases.
        stores = [LEDGER, WITNESS] if (folder / WITNESS).is_dir() else [LEDGER]
        if all(member in read_erased(folder / name) for name in stores):
            what = f"confirm an erasure: {member}"
            yield Request(Kind.CONFIRM_ERASURE, NameErasure(member), what=what)
        else:
            # No block announces that the validator has finished.
            speed = 1 if view.genesis.rehearsal is None else view.genesis.rehearsal.speed
            yield Wake(context.now_s + max(1, round(RETRY_S * speed)))


def list_unconfirmed_erasures(context: Context) -> Iterator[Step]:
    """Yield an overdue item for each validator that has not confirmed an erasure."""
    for member, request in read_requests(context.view).items():
        for name in list_outstanding(context.view, request):
            yield OverdueWork(f"confirm an erasure: {member}", request.requested_s, name)
