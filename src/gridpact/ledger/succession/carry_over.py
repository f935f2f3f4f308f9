"""The choice of the state entries that a successor chain receives, their order and their root."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from gridpact.core.codec import encode, sha256, tagged_hash
from gridpact.core.model import Party, Phase, Role, SlotState
from gridpact.ledger.kernel import Entry, Namespace, Privacy, owner_of
from gridpact.ledger.policy.moves import MOVE_PROPOSALS, PAUSE
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.grid_limits import grid_rules_key
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.seats import Seats
from gridpact.ledger.succession.types import HANDOVER, IMPORT, CarriedEntry, CarriedRow

PARTIES = frozenset({"party", "metering"})
"""Namespaces whose entries are in the public body of an import, and not in its payload."""
_CHAIN_NAMESPACES = frozenset(
    {
        *("rules", "voting", "election", "previous-election", "seats", "retired-keys"),
        *(
            "proposals",
            "policy-proposals",
            "oversight-proposals",
            "price-proposals",
            MOVE_PROPOSALS,
        ),
        *("endorsement", "participation", "accuracy"),
        *(PAUSE, HANDOVER, IMPORT),
        "bargain-carry",
    }
)
"""Namespaces that describe a chain and its validators, or lapse at midnight. None is carried."""
_CONSORTIUM_NAMESPACES = frozenset(
    {
        *("policy", "agreed-vat", "agreed-prices", "founder", "takeovers", "erasure"),
        *("witness", "witness-key", "check", "provenance", "notices", "new-points"),
        *("bookings", "series", "approvals", "identity", "identity-change"),
        *("price-request", "vacated-prices"),
    }
)
"""The partners' decisions and checks, which are carried only if the partners themselves move."""
_COMMUNITY_NAMESPACES = PARTIES | {
    *("clock", "system", "secret", "account", "booked", "closure", "member-key", "key-requests"),
    *("service", "membership", "standing-instructions", "preference", "power", "ballot"),
    *("unit-limits", "rating", "suspension", "fulfilment", "paired-day"),
    *("energy", "marks", "member-day", "day", "timed-prices", "traded-day", "day-prices"),
    *("grid-prices", "slot", "shared", "lapse", "bill", "credit", "issued", "documents"),
    *("slot-carbon", "carbon", "carbon-store", "score", "rounds", "archive", "archived-days"),
    *("allowance-plan", "allowance-scheme", "allowance-cycle", "allowance-statement"),
    *("allowances", "allowance-corrections"),
    *("goods-orders", "goods-books", "goods-trades", "goods-turnover", "goods-day"),
    *("composite", "backing", "fuel", "intensities", "carbon-day", "corrected-carbon"),
    *("own-prices", "own-price-day", "allocated-slots", "device-override"),
    *("grid-rules", "grid-limits", "grid-check", "upgrade"),
}
"""Namespaces that mean the same in every market."""
_MARKET_NAMESPACES = frozenset(
    {"terms", "schedule", "calendar", "tariff", "recent", "call", "proposal", "outcome"}
)
"""Prices, the timetable and public results of clearing, which another market has no use for."""
_ROUTING_NAMESPACES = frozenset({"routes", "connection", "paths"})
"""With grid limits, these stay behind: the office declares the routes again on the new chain."""
_MEMBER_ROLES = int(Role.MEMBER | Role.METER)


class Selection(NamedTuple):
    """The state keys that a successor chain receives, and those that prevent the handover."""

    carried: list[str]
    """Keys that the successor receives, in the order of their import."""
    obstacles: list[str]
    """Keys that prevent the handover: a successor cannot import them, and they must not be lost."""


def select_entries(
    genesis: Genesis,
    entries: Mapping[str, Entry],
    namespaces: Mapping[str, Namespace],
    *,
    keeps_market: bool,
    seats: Seats | None = None,
) -> Selection:
    """Choose the entries that a chain hands over.

    Args:
        seats: the validators that move together, or None if the office moves alone.
    """
    is_agreed = seats is not None
    founders = set(map(party_key, list_founders(genesis, seats)))  # the successor has its own
    dropped = set(_CHAIN_NAMESPACES)
    if not is_agreed:
        dropped |= _CONSORTIUM_NAMESPACES
    if not keeps_market:
        dropped |= _MARKET_NAMESPACES
    if any(grid_rules_key(market.market) in entries for market in genesis.markets):
        dropped |= _ROUTING_NAMESPACES
    carried: list[str] = []
    obstacles: list[str] = []
    for key, entry in entries.items():
        name = key.partition("/")[0]
        if key in founders or name in dropped:
            continue
        fits = keeps_market or _fits_any_market(name, entry)
        is_carried = fits and may_import(key, entry, namespaces, is_agreed=is_agreed)
        (carried if is_carried else obstacles).append(key)
    return Selection(sort_keys(carried, namespaces), sorted(obstacles))


def list_founders(genesis: Genesis, seats: Seats | None) -> list[str]:
    """Return the parties that are not carried, because the successor's genesis replaces them."""
    names = [party.party for party in genesis.parties]
    if seats is None:
        return names
    first_validators = {validator.party for validator in genesis.validators}
    return [*(name for name in names if name not in first_validators), *seats.list_active()]


def _fits_any_market(name: str, entry: Entry) -> bool:
    if name == "slot" and isinstance(entry.value, SlotState):
        return entry.value.phase == Phase.FINAL
    return name in _COMMUNITY_NAMESPACES or name in _CONSORTIUM_NAMESPACES


def may_import(
    key: str, entry: Entry, namespaces: Mapping[str, Namespace], *, is_agreed: bool = False
) -> bool:
    """Return whether a state entry is of a kind that a successor chain may import.

    New validators agree to a genesis file that shows only a root, so the imported entries must
    grant no privileged roles. Sealed entries other than secrets are excluded because they can
    describe several members, and erasing one of these members would miss the import transaction.

    Args:
        is_agreed: whether the validators have computed the root from their own ledgers.
    """
    name = key.partition("/")[0]
    if name in _CONSORTIUM_NAMESPACES:  # Erasure searches the import of the sealed notices.
        return is_agreed
    if name == "party" and isinstance(entry.value, Party):
        return is_agreed or not entry.value.roles & ~_MEMBER_ROLES
    is_sealed = namespaces[name].privacy is Privacy.SEALED
    return name not in _CHAIN_NAMESPACES and (name == "secret" or not is_sealed)


def get_owner(key: str, namespaces: Mapping[str, Namespace]) -> str:
    """Return the owner of an entry, or "" if it is public."""
    is_public = namespaces[key.partition("/")[0]].privacy is Privacy.PUBLIC
    return "" if is_public else owner_of(key)


def commit_to(item: CarriedEntry | CarriedRow) -> tuple[str, bytes]:
    """Return the key and the value hash of an entry that is handed to a successor chain."""
    if isinstance(item, CarriedRow):
        return item.entry.key, sha256(encode(item))
    return item.key, sha256(item.salt + item.value)  # as in the state; a bill commits to its lines


def sort_keys(keys: Iterable[str], namespaces: Mapping[str, Namespace]) -> list[str]:
    """Sort keys by owner, so that few transactions carry each member's entries."""
    return sorted(keys, key=lambda key: (get_owner(key, namespaces), key))


def compute_root(commitments: Sequence[tuple[str, bytes]], rest: bytes) -> bytes:
    """Return the hash-chain root of `commitments` followed by the entries whose root is `rest`.

    The root is a hash chain, so each import is checked before it takes effect, however the
    entries are divided among transactions.
    """
    for key, commitment in reversed(commitments):
        rest = tagged_hash(b"gridpact/carried/v1", rest + commitment + key.encode())
    return rest
