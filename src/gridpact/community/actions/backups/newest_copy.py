"""Making sure that a validator holds the newest copy that any of its partners has."""

import shlex
import time
from collections.abc import Iterator
from pathlib import Path

from gridpact.community.actions.backups.snapshots import COUPLED
from gridpact.community.actions.backups.takeover_keys import require_validator
from gridpact.community.findings import build_stop
from gridpact.community.office import KEY, LEDGER, command_line
from gridpact.community.views.backups.office_copy import open_store, read_partner_status
from gridpact.core.errors import Problem
from gridpact.ledger.rules.seats import get_seats
from gridpact.node.candidacy import CANDIDATE, read_candidate, require_started
from gridpact.node.client.submission import wait_until_current
from gridpact.node.office_copy.heads import Head
from gridpact.node.office_copy.store import CopyStore
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.signer.keyfile import public_key
from gridpact.operations.view import read_ledger

WAIT_S = 30.0


def read_own_copy(folder: Path) -> Head:
    """Return the head of a folder's copy, or raise InputError."""
    require_started(folder)
    if (signed := open_store(folder).read_head()) is None:
        text = "has no copy of the office's database; its running node fetches one from the others"
        raise build_stop("copy_missing", [Problem(str(folder), text)])
    return signed.head


def wait_for_newest(folder: Path, *, accepts_older: bool = False) -> Head:
    """Return the newest copy that the validators have, once the folder's node has fetched it.

    Raises:
        InputError: the node does not run, the folder is the office, or a newer copy may exist.
    """
    require_validator(folder)
    require_started(folder)
    if not is_listening(rpc_socket_path(folder)):
        text = f"its node does not run; start it first: gridpact node {shlex.quote(str(folder))}"
        raise build_stop("node_stopped", [Problem(str(folder), text)])
    wait_until_current(folder / LEDGER)
    if _runs_office(folder):
        command = command_line("key", folder, "--recover")
        text = f"runs the office already; if its passphrase is lost, run `{command}`"
        raise build_stop("office_present", [Problem(str(folder), text)])
    store, deadline = open_store(folder), time.monotonic() + WAIT_S
    while doubt := next(_list_doubts(folder, store), ""):
        if time.monotonic() > deadline:
            if accepts_older:
                break
            text = f"{doubt}; try again, or add --accept-older to continue with the copy it has"
            raise build_stop("copy_uncertain", [Problem(str(folder), text)])
        time.sleep(0.2)
    return read_own_copy(folder)


def _runs_office(folder: Path) -> bool:
    """Return whether the folder is the office, and has records that it can continue with."""
    status = read_partner_status(folder)
    return (
        status is not None
        and status.is_office
        and status.state not in {"diverged", "replaced"}
        and COUPLED.isdisjoint(status.damaged)
        and status.head is not None
        and status.head.head.office_key == public_key(folder / KEY)
    )


def _list_doubts(folder: Path, store: CopyStore) -> Iterator[str]:
    """Yield the reasons to think that a partner has a newer copy."""
    peers, own = store.read_peers(), store.read_head()
    with read_ledger(folder / LEDGER) as view:
        active = get_seats(view.genesis, view).list_active()
    silent = sorted({*active} - {*peers.linked, read_candidate(folder / CANDIDATE).name})
    if peers.is_fetching:
        yield "is still fetching a newer copy"
    if len(silent) > 1:  # One of them is the lost office.
        yield f"has not heard which copies {' and '.join(silent)} hold"
    for name, position in sorted(peers.held.items()):
        is_other = own is None or not (own.includes(position) or own.supersedes(position))
        if name in peers.linked and is_other:
            yield f"cannot verify the other copy that {name} reports"
