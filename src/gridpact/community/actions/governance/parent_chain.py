"""The founding of a parent chain, which has validators like a consortium, but no office."""

from contextlib import ExitStack, closing
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.creation import require_empty
from gridpact.community.office import INTERVAL_S, LEDGER
from gridpact.community.trading.validators import Consortium, locate_local_validators
from gridpact.core.files import written_aside
from gridpact.core.model import Role
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.anchoring.communities import PARENT
from gridpact.ledger.app import genesis5
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.genesis import DEFAULT_LIMITS, FallbackRule, Genesis, Validator
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.node.engine.local import LiveLedger
from gridpact.node.storage.store import LedgerStore

if TYPE_CHECKING:
    from pathlib import Path

_ROLES = Role.VALIDATOR | Role.OPERATOR
"""An operator sends the barrier at which a validator's new duty key takes effect."""


def create_parent_chain(folder: Path, consortium: Consortium) -> Genesis:
    """Create the first validator's folder atomically, and those of any local partners.

    Raises:
        InputError: a folder is not empty.
    """
    parties = [replace(party, roles=int(_ROLES)) for party in consortium.list_parties()]
    genesis = Genesis(
        version=genesis5.VERSION,
        app_version=RULES_VERSION,
        chain=PARENT,
        currency="XXX",  # ISO 4217: no currency
        network="",
        previous=b"",
        markets=[book_market(PARENT, INTERVAL_S)],  # A genesis needs one. It never opens.
        parties=parties,
        validators=[Validator(party.party, 1) for party in parties],
        limits=DEFAULT_LIMITS,
        fallback=FallbackRule(quorum=len(parties) // 2 + 1, delay_s=SECONDS_PER_DAY),
        seats=consortium.list_seats(),
    )
    require_empty(folder)
    partners = locate_local_validators(folder.resolve())
    with ExitStack() as stack:
        if consortium.local_partners:
            require_empty(partners)
            partners = stack.enter_context(written_aside(partners))
        aside = stack.enter_context(written_aside(folder))
        consortium.write_folders(aside, partners, genesis)
        with closing(LedgerStore.create(aside / LEDGER, genesis)) as store:
            LiveLedger(store, consortium.engine)  # writes the first state
    return genesis
