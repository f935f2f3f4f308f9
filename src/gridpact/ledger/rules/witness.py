"""The witness: the validator that confirms the office's readings from its own copy of the files."""

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Name, PublicKey, Wire
from gridpact.core.model import Role
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.terms import ReadingSource, StateReader, TermsHistory, terms_key

OVERSIGHT_SINCE = 8
"""First version of the rules that has a witness, notices to the partners and an agreed VAT."""
WITNESS, WITNESS_KEY = "witness", "witness-key"
VALIDATORS_MIN = 3
"""A witness needs the office's validator beside it, and a third one that can release a day."""


class Witness(Wire, frozen=True):
    """The validator that is named as witness; absent without one."""

    name: Name


class WitnessKey(Wire, frozen=True):
    """The secret of the metering points' pseudonyms, as the office has given it to the witness."""

    reader: PublicKey
    """The witness's duty key."""
    box: Annotated[bytes, Meta(max_length=256)]
    """The secret in a sealed box for that key."""


def get_witness(state: StateReader) -> str:
    """Return the named witness, or "".

    It stays named if it loses its seat or takes the office over, so that no day goes unchecked
    before the validators have decided. Until then, every day needs a release.
    """
    witness = state.get(WITNESS, Witness)
    return "" if witness is None else witness.name


def list_first_witnesses(genesis: Genesis) -> list[str]:
    """Return the parties that a genesis file marks as witness. A valid file has at most one."""
    # A witness needs terms, which a file of version 4 does not have.
    if genesis.app_version < OVERSIGHT_SINCE or genesis.version < 5:
        return []
    return [party.party for party in genesis.parties if party.roles & Role.WITNESS]


def bills_only_files(state: StateReader, market: str, time_s: int) -> bool:
    """Return whether a market's present and later terms all bill the grid operator's files."""
    if (history := state.get(terms_key(market), TermsHistory)) is None:
        return False
    later = history.terms[history.terms.index(history.at(time_s)) :]
    return all(terms.readings == ReadingSource.METERING_OPERATOR for terms in later)
