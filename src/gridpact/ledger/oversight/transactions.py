"""Registry of the transaction kinds and state entries of the partners' oversight."""

from gridpact.core.model import Role
from gridpact.ledger.days.checks import CHECK, MemberCheck
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.oversight import confirmations, identities, notices, settled_prices
from gridpact.ledger.oversight.types import (
    NEW_POINTS,
    NOTICES,
    PROVENANCE,
    NewPoints,
    Notices,
    Provenance,
)
from gridpact.ledger.policy.prices import SETTLED_PRICES_SINCE
from gridpact.ledger.rules.identities import (
    IDENTITIES_SINCE,
    IDENTITY,
    IDENTITY_CHANGE,
    Identity,
    IdentityChange,
)
from gridpact.ledger.rules.interfaces import KindRule
from gridpact.ledger.rules.keys import Leaf, of_kind, of_slot
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.witness import OVERSIGHT_SINCE, WITNESS, WITNESS_KEY, Witness, WitnessKey

OVERSIGHT_KINDS: dict[int, KindRule] = {
    Kind.WITNESS_KEY: KindRule(
        Role.OPERATOR, confirmations.share_witness_key, since=OVERSIGHT_SINCE
    ),
    Kind.CONFIRM_READINGS: KindRule(
        Role.VALIDATOR,
        confirmations.confirm_readings,
        since=OVERSIGHT_SINCE,
        names=confirmations.list_named_members,
    ),
    Kind.RELEASE_READINGS: KindRule(
        Role.VALIDATOR,
        confirmations.release_readings,
        since=OVERSIGHT_SINCE,
        names=confirmations.list_named_members,
    ),
    Kind.ACKNOWLEDGE_NOTICES: KindRule(
        Role.VALIDATOR, notices.acknowledge_notices, since=OVERSIGHT_SINCE
    ),
    Kind.RECORD_IDENTITY: KindRule(
        Role.OPERATOR,
        identities.record_identity,
        effect=identities.apply_identity,
        rank=67,  # after registrations
        since=IDENTITIES_SINCE,
    ),
    Kind.REQUEST_PRICES: KindRule(
        Role.OPERATOR, settled_prices.request_prices, since=SETTLED_PRICES_SINCE
    ),
}
OVERSIGHT_LEAVES = (
    Leaf(WITNESS, Witness, Privacy.PUBLIC),
    Leaf(WITNESS_KEY, WitnessKey, Privacy.PUBLIC),
    Leaf(CHECK, MemberCheck, Privacy.OWNED, of_slot, keeps_open=lambda check: bool(check.used)),
    Leaf(PROVENANCE, Provenance, Privacy.PUBLIC),
    Leaf(NOTICES, Notices, Privacy.SEALED),
    Leaf(NEW_POINTS, NewPoints, Privacy.OWNED),
    Leaf(IDENTITY, Identity, Privacy.OWNED),
    Leaf(IDENTITY_CHANGE, IdentityChange, Privacy.OWNED, of_kind),
    Leaf(settled_prices.PRICE_REQUEST, settled_prices.PriceRequest, Privacy.OWNED),
    Leaf(settled_prices.VACATED_PRICES, settled_prices.VacatedPrices, Privacy.OWNED, of_kind),
)
