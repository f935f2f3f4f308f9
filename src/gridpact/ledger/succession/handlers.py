"""The last transaction of a chain, and the first ones of its successor."""

from collections.abc import Mapping, Sequence

from msgspec.structs import replace

from gridpact.core.model import Role, Verdict
from gridpact.ledger.accounts.erasures import ErasureRequest
from gridpact.ledger.archive.types import ARCHIVED_NAMESPACES
from gridpact.ledger.carbon.fuels import FUELS_SINCE
from gridpact.ledger.certificates.ceilings import CEILINGS_SINCE
from gridpact.ledger.certificates.keys import CEILINGS
from gridpact.ledger.days.checks import CHECK
from gridpact.ledger.days.overrides import OVERRIDE, OVERRIDES_SINCE
from gridpact.ledger.days.types import GRID_PRICES, GRID_PRICES_SINCE
from gridpact.ledger.kernel import Document, Draft, Entry, Privacy
from gridpact.ledger.kernel.archive import ArchivedEntry
from gridpact.ledger.kernel.snapshots import SnapshotError, entry_of
from gridpact.ledger.limits.types import SERIES, history_key, requests_key
from gridpact.ledger.oversight.settled_prices import PRICE_REQUEST, VACATED_PRICES
from gridpact.ledger.oversight.types import new_points_key, notices_key
from gridpact.ledger.policy.carried import has_hidden_terms
from gridpact.ledger.policy.moves import PAUSE, is_agreed_successor
from gridpact.ledger.policy.prices import SETTLED_PRICES_SINCE
from gridpact.ledger.rules.identities import IDENTITIES_SINCE, IDENTITY, IDENTITY_CHANGE
from gridpact.ledger.rules.interfaces import Call, KindRule, rules_version
from gridpact.ledger.rules.keys import CLOCK, UPGRADE, Leaf
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.own_prices import OWN_PRICES_SINCE
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.statements import check_lines, line_count
from gridpact.ledger.rules.upgrades import UPGRADES_SINCE
from gridpact.ledger.succession.carry_over import (
    PARTIES,
    commit_to,
    compute_root,
    get_owner,
    may_import,
    select_entries,
)
from gridpact.ledger.succession.types import (
    HANDOVER,
    IMPORT,
    NOTHING,
    CarriedEntries,
    CarriedEntry,
    CarriedRow,
    Freeze,
    Handover,
    ImportState,
    PendingImport,
)

_WHILE_PAUSED = frozenset((Kind.VOTE, Kind.CONFIRM_MOVE, Kind.CANCEL_MOVE))

_NAMESPACES_SINCE = {
    GRID_PRICES: GRID_PRICES_SINCE,
    OVERRIDE: OVERRIDES_SINCE,
    **dict.fromkeys((IDENTITY, IDENTITY_CHANGE), IDENTITIES_SINCE),
    **dict.fromkeys((PRICE_REQUEST, VACATED_PRICES), SETTLED_PRICES_SINCE),
    **dict.fromkeys(("fuel", "intensities", "carbon-day", "corrected-carbon"), FUELS_SINCE),
    **dict.fromkeys(("own-prices", "own-price-day", "allocated-slots"), OWN_PRICES_SINCE),
    CEILINGS: CEILINGS_SINCE,
    UPGRADE: UPGRADES_SINCE,
}
"""First rules version of the namespaces that are younger than the import."""


def check_open(entries: Mapping[str, Entry], kind: int) -> Verdict:
    """Reject the transactions that would change the state on its way to a successor.

    Rejections: CHAIN_FROZEN, CHAIN_PAUSED, IMPORT_PENDING.
    """
    if HANDOVER in entries:
        return Verdict.CHAIN_FROZEN
    if PAUSE in entries and kind not in _WHILE_PAUSED:
        return Verdict.CHAIN_PAUSED
    if IMPORT in entries and kind != Kind.IMPORT_STATE:
        return Verdict.IMPORT_PENDING
    return Verdict.ACCEPTED


def freeze(call: Call, body: Freeze, _: None) -> Verdict:
    """End the chain, and replace the carried entries by their root.

    The entries leave the state, so that erasing a member later needs no block on this chain.

    Rejections: NOT_MOVABLE if the chain has several validators, or an entry cannot be carried.
    """
    draft, rules = call.draft, call.rules
    entries = draft.state.entries
    carried, obstacles = select_entries(
        rules.genesis, entries, rules.leaves, keeps_market=bool(body.keeps_market)
    )
    if obstacles or len(get_seats(rules.genesis, draft).list_connected()) > 1:
        return Verdict.NOT_MOVABLE
    hand_over(draft, carried, body.archived)
    # A successor takes no approvals or histories from here, and these entries are personal too.
    limits = history_key(""), requests_key(""), f"{SERIES}/", PRICE_REQUEST, VACATED_PRICES
    identities = f"{IDENTITY}/", f"{IDENTITY_CHANGE}/"
    personal = *limits, *identities, f"{CHECK}/", new_points_key(""), notices_key("")
    for key in sorted(key for key in entries if key.startswith(personal)):
        draft.delete(key)
    return Verdict.ACCEPTED


def hand_over(draft: Draft, carried: Sequence[str], archived: bytes) -> bytes:
    """Replace the carried entries by their root, which freezes the chain, and return that root."""
    root = archived
    for key in reversed(carried):
        root = compute_root([(key, draft.state.entries[key].content())], root)
    for key in carried:
        if key != CLOCK and key.partition("/")[0] not in PARTIES:
            draft.delete(key)
    draft.put(HANDOVER, Handover(root))
    return root


def import_state(call: Call, body: ImportState, payload: CarriedEntries) -> Verdict:
    """Write the next carried entries, with the lines of any bills and statements among them.

    Rejections: IMPORT_WRONG unless an import is pending and these are exactly its next entries.
    """
    draft, owner = call.draft, body.participant
    pending = draft.get(IMPORT, PendingImport)
    items: list[CarriedEntry | CarriedRow] = [*body.parties, *payload.entries, *payload.archived]
    if pending is None or compute_root([*map(commit_to, items)], body.rest) != pending.root:
        return Verdict.IMPORT_WRONG
    names = {commit_to(item)[0].partition("/")[0] for item in items}
    if any(rules_version(call.rules, draft) < _NAMESPACES_SINCE.get(name, 0) for name in names):
        return Verdict.IMPORT_WRONG  # Earlier rules do not know this namespace.
    try:
        is_valid = (
            all(_write_entry(call, owner, item, is_party=True) for item in body.parties)
            and all(_write_entry(call, owner, item, is_party=False) for item in payload.entries)
            and all(_write_row(call, owner, row) for row in payload.archived)
        )
    except SnapshotError, IndexError, ValueError:  # a value is invalid, or a key lacks a segment
        is_valid = False
    if not (items and is_valid):
        return Verdict.IMPORT_WRONG
    progress = PendingImport(body.rest, pending.imported + 1)
    draft.put_or_delete(IMPORT, None if body.rest == NOTHING else progress)
    return Verdict.ACCEPTED


def _write_entry(call: Call, owner: str, carried: CarriedEntry, *, is_party: bool) -> bool:
    """Stage a state entry from the predecessor chain; return whether it may be imported."""
    key, leaves = carried.key, call.rules.leaves
    entry = entry_of(leaves, key, carried.salt, carried.value)
    # Imported entries overwrite the clock, system accounts and terms that the genesis wrote.
    is_taken = (owner or is_party) and call.draft.entry(key) is not None
    if is_taken or is_party != (key.partition("/")[0] in PARTIES):
        return False
    if has_hidden_terms(call.rules.genesis, entry.value):
        return False
    call.draft.adopt(key, entry)
    if isinstance(entry.value, ErasureRequest):
        call.draft.put(key, replace(entry.value, height=0))
    is_allowed = may_import(key, entry, leaves, is_agreed=is_agreed_successor(call.rules.genesis))
    return is_allowed and _write_lines(call, owner, carried, entry)


def _write_row(call: Call, owner: str, row: CarriedRow) -> bool:
    """Stage an archived entry from the predecessor chain; return whether it may be imported."""
    item = row.entry
    if item.key.partition("/")[0] not in ARCHIVED_NAMESPACES:
        return False
    archived = ArchivedEntry(item.key, row.period, row.index, item.salt, item.value, row.erased)
    call.draft.archived.append(archived)
    if row.erased:
        return not (item.salt or item.value or item.lines)
    entry = entry_of(call.rules.leaves, item.key, item.salt, item.value)
    return _write_lines(call, owner, item, entry)


def _write_lines(call: Call, owner: str, carried: CarriedEntry, entry: Entry) -> bool:
    """Stage an imported bill's or statement's lines; return whether they match it and `owner`."""
    key = carried.key
    lines = [Document(owner, key, index, *line) for index, line in enumerate(carried.lines)]
    call.draft.documents.extend(lines)
    if (lines or line_count(entry.value)) and any(check_lines(key, entry.value, lines)):
        return False
    return get_owner(key, call.rules.leaves) == owner


SUCCESSION_KINDS: dict[int, KindRule] = {
    Kind.FREEZE: KindRule(Role.OPERATOR, freeze, since=6),
    Kind.IMPORT_STATE: KindRule(Role.OPERATOR, import_state, since=6),
}
SUCCESSION_LEAVES = (
    Leaf(HANDOVER, Handover, Privacy.PUBLIC),
    Leaf(IMPORT, PendingImport, Privacy.PUBLIC),
)
