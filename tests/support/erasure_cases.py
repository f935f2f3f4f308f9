"""Requests and confirmations of erasures, with their golden cases, and a search for remains."""

from contextlib import suppress

from tests.support.ledger_harness import AUDITOR, OPERATOR, Bench
from tests.support.lifecycle_cases import pass_barrier

from gridpact.core.files import walk_files
from gridpact.ledger.accounts.erasures import ErasureRequest, NameErasure
from gridpact.ledger.rules.transactions import CloseAccount, Kind

ERASURE_BODIES = {
    Kind.REQUEST_ERASURE: (NameErasure("ann"), None),
    Kind.CONFIRM_ERASURE: (NameErasure("ann"), None),
}
ERASURE_VALUES = (ErasureRequest(7, 1_699_999_200, ["val-1", "val-3"]),)


def close_account(bench, member):
    return bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount(member, 0))


def request(bench, member):
    return bench.write(OPERATOR, Kind.REQUEST_ERASURE, NameErasure(member))


def confirm(bench, validator, member):
    return bench.write(validator, Kind.CONFIRM_ERASURE, NameErasure(member))


def world():
    """Ann's erasure is requested and confirmed by val-2, Bob has left, and Cy is a member."""
    bench = Bench()
    bench.join("ann", "bob", "cy")
    pass_barrier(bench)
    bench.accept(close_account(bench, "ann"), close_account(bench, "bob"))
    pass_barrier(bench)
    bench.accept(request(bench, "ann"), confirm(bench, "val-2", "ann"), time_s=50)
    return bench


def find_files(folder, needles):
    """Return the files under a folder that contain any of the byte strings."""
    names = []
    for path in sorted(walk_files(folder)):
        with suppress(FileNotFoundError):  # A running node replaces files.
            data = path.read_bytes()
            if any(needle in data for needle in needles):
                names.append(path.relative_to(folder).as_posix())
    return names


def _request_rows(make, _):
    return [
        make("no role, open account", AUDITOR, NameErasure("cy")),
        make("open account", OPERATOR, NameErasure("cy")),
        make("requested", OPERATOR, NameErasure("ann")),
        make("", OPERATOR, NameErasure("bob")),
    ]


def _confirmation_rows(make, _):
    return [
        make("no role, not requested", OPERATOR, NameErasure("bob")),
        make("not requested", "val-1", NameErasure("bob")),
        make("confirmed", "val-2", NameErasure("ann")),
        make("", "val-1", NameErasure("ann")),
    ]


ROWS = {Kind.REQUEST_ERASURE: _request_rows, Kind.CONFIRM_ERASURE: _confirmation_rows}
