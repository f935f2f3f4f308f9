"""The validators and keys against which a running guard counts answers and checks signatures."""

from collections.abc import Callable, Collection, Mapping
from itertools import count, takewhile
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.ledger.rules.seats import compute_threshold
from gridpact.node.membership.quorum import count_tolerated_faults, has_quorum
from gridpact.node.signer.client import Ed25519Verifier
from gridpact.node.signer.folder import read_settings
from gridpact.node.signer.keyfile import key_path, public_key
from gridpact.node.signer.statements import Statement

if TYPE_CHECKING:
    from gridpact.node.membership.roster import Roster


def list_unanimous(engine: str, weights: Mapping[str, int]) -> list[str]:
    """Return the sorted voters if there are several and every quorum needs them all.

    >>> [list_unanimous(engine, dict.fromkeys("abc", 1)) for engine in ("pbft", "cometbft")]
    [[], ['a', 'b', 'c']]
    """
    can_spare_one = any(has_quorum(engine, weights, weights.keys() - {name}) for name in weights)
    return sorted(weights) if len(weights) > 1 and not can_spare_one else []


class RosterValidators:
    """Implements `Validators` for a node.

    Retired keys never count, because their thief could otherwise silence or frame a validator.

    Args:
        folder: the signer's folder.
        read_weights: returns the voters' weights, as far as the node knows them.
    """

    def __init__(
        self,
        name: str,
        engine: str,
        folder: Path,
        roster: Roster,
        read_weights: Callable[[], Mapping[str, int]],
    ) -> None:
        self._name, self._engine, self._folder = name, engine, folder
        self._roster, self._read_weights = roster, read_weights

    def list_peers(self) -> list[str]:
        """Return the names of the other validators."""
        return list(self._roster.others)

    def count_faults(self) -> int:
        """Return how many of the peers may be Byzantine."""
        return count_tolerated_faults(self._engine, len(self._roster.others))

    def is_quorum(self, names: Collection[str]) -> bool:
        """Return whether these validators are a quorum of the voters, or else of the seats.

        The seats count too, because a newcomer knows only the founders' votes until it has caught
        up, and they may have left.
        """
        if (weights := self._read_weights()) and has_quorum(self._engine, weights, names):
            return True
        seats = {seat.name: 1 for seat in self._roster.list_live()}
        if self._roster.elects_voters:
            # Unelected validators witness no votes. Only this many seats contain a quorum of every
            # set that can be elected.
            return len(seats.keys() & names) >= compute_threshold(len(seats))
        return bool(seats) and has_quorum(self._engine, seats, names)

    def list_unanimous(self) -> list[str]:
        """Return the sorted voters if every quorum needs them all, and otherwise nothing."""
        return list_unanimous(self._engine, self._read_weights())

    def get_key(self, name: str) -> bytes:
        """Return the current key of a validator that has a seat, and otherwise b""."""
        has_seat = any(seat.name == name for seat in self._roster.list_live())
        return self._roster.list_keys().get(name, b"") if has_seat else b""

    def find_key(self, statement: Statement) -> bytes | None:
        """Return the signer's current public key if it verifies the statement."""
        is_own = statement.signer == self._name
        keys = self._list_own_keys() if is_own else [self.get_key(statement.signer)]
        verify = Ed25519Verifier({}).verify_key
        return next((key for key in keys if verify(key, statement.data, statement.signature)), None)

    def _list_own_keys(self) -> list[bytes]:
        """Return the active key and its successors, which a rolled-back folder may have used."""
        paths = (key_path(self._folder, n) for n in count(read_settings(self._folder).key))
        return [public_key(path) for path in takewhile(Path.exists, paths)]
