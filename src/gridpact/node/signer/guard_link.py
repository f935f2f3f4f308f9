"""The link between the signer of a CometBFT validator and the guard in its node.

CometBFT talks to the signer directly, so the node cannot filter its requests. The signer therefore
reads the guard's verdict from files, and reports each signature to the node's datagram socket.
"""

import contextlib
import socket
from pathlib import Path

from gridpact.node.runtime.ports import unix_address
from gridpact.node.signer.cometbft_signer import PROPOSE, SignRequest
from gridpact.node.signer.errors import SignerRefusedError
from gridpact.node.signer.recovery import read_rollback

ASKING = "asking"
"""File that exists while no quorum has answered the node."""
INDISPENSABLE = "indispensable"
"""File that exists once the peers have confirmed that every quorum needs every voter."""
GUARD_SOCKET = "guard.sock"
REFUSED = b"refused"
"""Datagram for a request that came during the asking. Longer ones are a signature and its data."""
FLOORED = b"floored"
"""Datagram for a vote that only `INDISPENSABLE` would have permitted."""


def check_guard(folder: Path, request: SignRequest) -> None:
    """Raise SignerRefusedError if the guard forbids a signature."""
    # Read first: the node removes this file only after it has written any rollback.
    is_asking = (folder / ASKING).exists()
    rollback = read_rollback(folder)
    if rollback.shown is not None:
        raise SignerRefusedError(
            f"a peer holds a later signature, for {rollback.position}; an administrator must run "
            "`gridpact validator signer allow`"
        )
    if is_asking:
        notify_guard(folder, REFUSED)
        raise SignerRefusedError("no quorum has told this validator yet what it signed last")
    # A lock binds for a whole height, so no later round of that height is safe either.
    floor, height = rollback.floor, request.height
    if floor is None or height > floor.height:
        return
    # No round ends without an indispensable validator, so it must repeat votes that were lost on
    # the way. The peers may lack the previous commit too. A second proposal is never needed.
    is_reproposal = request.step == PROPOSE and (height, request.round, PROPOSE) <= floor.point
    if height >= floor.height - 1 and not is_reproposal:
        if (folder / INDISPENSABLE).exists():
            return
        notify_guard(folder, FLOORED)
    raise SignerRefusedError(f"height {height} may have been signed before the rollback")


def notify_guard(folder: Path, datagram: bytes) -> None:
    """Send a datagram to the node, unless it is absent or busy."""
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
        sender.setblocking(False)
        with unix_address(folder / GUARD_SOCKET) as address:
            sender.sendto(datagram, address)
