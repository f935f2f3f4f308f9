"""Exchange of the newest seats among the validators of an engine that tolerates only crashes.

Only Raft's leader sends blocks. A validator that has missed the leader's admission or key rotation
would reject it, and never get the block that says so. Any peer therefore tells it the seats. They
determine connections and keys; votes are counted only by the configuration in the log.
"""

from collections.abc import Callable

import msgspec

from gridpact.core.log import get_logger
from gridpact.node.membership.known_seats import KnownSeats
from gridpact.node.membership.roster import Roster

SEATS_CHANNEL = 14

_log = get_logger(__name__)


def send_seats(roster: Roster, send: Callable[[str, int, bytes], object], peer: str) -> None:
    """Tell a peer the seats. They never change under rules 8, whose releases lack the channel."""
    if not roster.has_certificates and (known := roster.find_changed_seats()):
        send(peer, SEATS_CHANNEL, msgspec.json.encode(known))


def receive_seats(roster: Roster, height: int, peer: str, data: bytes) -> None:
    """Adopt a peer's seats if they are newer than the local ledger, which has this height."""
    if roster.has_certificates:
        return  # the peer may be Byzantine, and commits can be fetched from any validator
    try:
        known = msgspec.json.decode(data, type=KnownSeats)
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        _log.warning("message dropped", peer=peer, reason=str(error))
        return
    if known.height > height:
        roster.learn(known)
