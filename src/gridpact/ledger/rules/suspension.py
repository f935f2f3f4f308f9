"""The record that a member's key is suspended, which every check of its signature consults."""

from gridpact.core.codec import PublicKey, Wire
from gridpact.core.model import Party
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.terms import StateReader


class Suspension(Wire, frozen=True):
    """A member's suspended key. It says nothing about a later key of the member."""

    public_key: PublicKey


def suspension_key(member: str) -> str:
    """Return the state key of a member's `Suspension`."""
    return f"suspension/{member}"


def is_suspended(state: StateReader, member: str) -> bool:
    """Return whether the present key of a member is suspended."""
    suspension = state.get(suspension_key(member), Suspension)
    party = None if suspension is None else state.get(party_key(member), Party)
    return party is not None and suspension == Suspension(party.public_key)
