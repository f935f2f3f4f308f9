"""Erasure of a participant: closes the account, deletes personal data and retains legal totals.

There are two atomic steps: a block that closes the account, then the deletion of rows, with the
state at that block as the new base. The database is rewritten only afterwards. A crash at any point
leaves a ledger that passes an audit, and repeating the command completes the erasure.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from nacl.bindings import crypto_sign, crypto_sign_BYTES

from gridpact.core.codec import CodecError, decode
from gridpact.core.errors import InputError, Problem, StoreError, invariant
from gridpact.core.model import BillLine, Clock, LineKind, Party, Phase, Role, SlotState, Verdict
from gridpact.ledger.allowances.keys import is_bound
from gridpact.ledger.allowances.types import AllowanceHolding
from gridpact.ledger.app.application import Application, Candidate
from gridpact.ledger.kernel import Account, Document, Entry, account_key, owner_of
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.ledger.kernel.entries import Entries
from gridpact.ledger.kernel.envelope import Transaction
from gridpact.ledger.rules.keys import CLOCK, closure_key
from gridpact.ledger.rules.transactions import CloseAccount, Kind, MovePhase
from gridpact.ledger.settlement.bills import SUMMED_WITH
from gridpact.ledger.succession.types import HANDOVER
from gridpact.node.engine.embedded import simulated_time
from gridpact.node.engine.identity import EMBEDDED, stored_engine
from gridpact.node.engine.local import LiveLedger
from gridpact.node.privacy.personal_data import require_participant, scan_payloads
from gridpact.node.storage.store import ErasureScope, LedgerStore
from gridpact.node.storage.tables import TOTALS
from gridpact.node.transactions.keys import SimulatedKeys
from gridpact.node.transactions.signing import (
    Author,
    Position,
    TransactionRequest,
    number_transactions,
    sign_transaction,
)
from gridpact.node.verification.audit_checkpoint import discard_audit


@dataclass(frozen=True, slots=True)
class Forgotten:
    """Report of the deleted and the retained data."""

    participant: str
    already: bool
    """Whether the data had already been erased."""
    height: int
    """Height of the last block, whose state is now the base for replay."""
    payloads: int
    """Number of deleted transaction payloads."""
    documents: int
    """Number of deleted lines of bills, credit notes and carbon statements."""
    state_entries: int
    """Number of personal entries removed from the state."""
    totals: dict[str, dict[LineKind, int]]
    """Retained totals in nano-currency, by year and line kind."""


def forget_participant(folder: Path, participant: str, seed: int) -> Forgotten:
    """Close an account on a simulated ledger and erase its owner's personal data.

    Args:
        folder: the ledger, which no other process may have open.
        seed: the scenario's seed, from which the operator's key is derived.

    Raises:
        InputError: the participant is unknown, the seed is wrong or the account is still in use;
            nothing was changed.
        StoreError: a write failed, or another program has the ledger open.
    """
    with closing(LedgerStore.open(folder)) as store:
        application = LiveLedger(store, EMBEDDED).application
        entries = application.state.entries
        require_participant(entries, participant)
        removed_entries = 0
        if closure_key(participant) not in entries:
            operator, key = _operator(entries, SimulatedKeys(seed), seed)
            _require_own_blocks(store)
            removed_entries = _close(store, application, participant, operator, key)
        return _remove(store, application, participant, removed_entries)


def remove_closed(folder: Path, participant: str) -> Forgotten:
    """Erase the data of a member whose account is closed; raises like `forget_participant`."""
    with closing(LedgerStore.open(folder)) as store:
        return remove_closed_from(LiveLedger(store, EMBEDDED), participant)


def remove_closed_from(ledger: LiveLedger, participant: str) -> Forgotten:
    """Erase a closed account's data from a ledger that is open; call it between two blocks."""
    # A frozen ledger has handed all accounts over to its successor.
    if ledger.application.state.entries.keys().isdisjoint({closure_key(participant), HANDOVER}):
        raise InputError([Problem(participant, "has an open account; close it first")])
    return _remove(ledger.store, ledger.application, participant, 0)


def _require_own_blocks(store: LedgerStore) -> None:
    """Reject a replicated ledger, to which this process cannot add blocks alone."""
    engine = stored_engine(store)
    if engine != EMBEDDED:
        text = (
            f"its blocks are produced by the engine {engine}; close the account by a transaction "
            "first"
        )
        raise InputError([Problem(str(store.folder), text)])


def _operator(entries: Entries, keys: SimulatedKeys, seed: int) -> tuple[str, bytes]:
    """Return an operator whose key is derived from the seed, and its signing key."""
    operators = [
        (owner_of(key), value.public_key)
        for key in entries.list_keys("party/")
        if isinstance(value := entries[key].value, Party) and Role.OPERATOR in Role(value.roles)
    ]
    for party, public_key in operators:
        public, signing = keys.pair(party)
        if public == public_key:
            return party, signing
    text = (
        f"{seed} is not the seed of any operator's key on this ledger; give the seed of its "
        "scenario"
    )
    raise InputError([Problem("--seed", text)])


def _close(
    store: LedgerStore, application: Application, participant: str, operator: str, key: bytes
) -> int:
    """Commit a block that closes the account; return the number of personal entries removed."""
    entries = application.state.entries
    before = {
        name: entries[name]
        for name in entries
        if name == CLOCK or name.startswith("slot/") or f"/{participant}/" in f"{name}/"
    }
    clock, party = before[CLOCK].value, application.party(operator)
    invariant(
        isinstance(clock, Clock) and party is not None, "the state lacks the clock or the operator"
    )
    if not isinstance(clock, Clock) or party is None:
        return 0
    market, start_s = final_slot(before)
    author = Author(operator, lambda digest: crypto_sign(digest, key)[:crypto_sign_BYTES])
    barrier, expiry_s = MovePhase(market, 0, Phase.FINAL, start_s, 1, 0), max(clock.closed_s)
    transactions = [
        TransactionRequest(
            author, Kind.CLOSE_ACCOUNT, CloseAccount(participant, 0), None, expiry_s
        ),
        TransactionRequest(author, Kind.PHASE, barrier, None, expiry_s),
    ]
    candidates = []
    for item in number_transactions(transactions, Position(clock.phase, {operator: party.nonce})):
        raw, _ = sign_transaction(application.genesis_hash, *item)
        transaction = application.readable(raw)
        if isinstance(transaction, Transaction):
            candidates.append(Candidate(transaction, b"", party.public_key, True))
    proposal, chosen = application.prepare_proposal(candidates, simulated_time())
    invariant(
        len(chosen) == len(transactions),
        "a transaction of the block that closes the account was rejected",
    )
    result = application.finalize_block(proposal, list(chosen))
    verdicts = {event.subject: Verdict(event.verdict) for event in result.events}
    verdict = verdicts[f"claim/{operator}/{party.nonce + 1}"]
    if verdict != Verdict.ACCEPTED:
        raise InputError([Problem(participant, _explain_rejection(before, participant, verdict))])
    store.save_block(proposal, chosen, result)
    application.commit(result)
    deleted = [name for name, entry in result.changes.items() if entry is None and name in before]
    return sum(before[name].salt != b"" and owner_of(name) == participant for name in deleted)


def final_slot(entries: Mapping[str, Entry]) -> tuple[str, int]:
    """Return the market and start of the latest final slot, for a no-op phase change to name."""
    final = [
        (int(key.split("/")[2]), key.split("/")[1])
        for key in entries
        if key.startswith("slot/")
        and isinstance(slot := entries[key].value, SlotState)
        and slot.phase == Phase.FINAL
    ]
    if not final:
        text = "no slot is final yet, so there is no barrier at which anything could take effect"
        raise InputError([Problem("ledger", text)])
    start_s, market = max(final)
    return market, start_s


def _explain_rejection(entries: dict[str, Entry], participant: str, verdict: Verdict) -> str:
    entry = entries.get(account_key(participant))
    account = entry.value if entry is not None else None
    slots = sum(
        isinstance(entry.value, SlotState) and entry.value.phase < Phase.FINAL
        for entry in entries.values()
    )
    reasons = [f"{slots} slots are not final"]
    if isinstance(account, Account):
        reasons.append(
            f"its account holds {account.available_nano} nano available and {account.escrow_nano} "
            "nano in escrow"
        )
    bound = [
        key.split("/")[2]
        for key, entry in entries.items()
        if isinstance(entry.value, AllowanceHolding)
        and owner_of(key) == participant
        and is_bound(entry.value)
    ]
    if bound:
        reasons.append(
            f"it owes or has used allowances of {', '.join(sorted(bound))} in a carbon cycle"
        )
    return (
        f"cannot be erased yet: {verdict.name}; {', '.join(reasons)}. Settle what it owes and "
        "move its slots to final; nothing was changed"
    )


def _remove(
    store: LedgerStore, application: Application, participant: str, removed_entries: int
) -> Forgotten:
    """Delete the participant's rows, then wipe their bytes from the files."""
    payloads = [seq for seq in scan_payloads(store, participant) if seq is not None]
    documents = sum(1 for _ in _read_documents(store, participant))
    base_keys = store.stream_rows("SELECT key FROM private_base_state")
    # A list, because a cursor that stays open would keep the database from being rewritten.
    in_base = [key for (key,) in base_keys if owner_of(key) == participant]
    already = not (payloads or documents or in_base)
    if not already:
        delete_rows(store, participant, payloads)
    discard_audit(store.folder)
    store.wipe()
    return Forgotten(
        participant,
        already,
        application.height,
        len(payloads),
        documents,
        removed_entries,
        store.annual_totals(participant),
    )


def delete_rows(store: LedgerStore, participant: str, payloads: list[int]) -> None:
    """Atomically replace a closed account's rows by annual totals, and checkpoint the state.

    Args:
        payloads: the sequence numbers from `scan_payloads`.
    """
    totals = _annual_totals(store, _read_documents(store, participant))
    height = store.height()
    tip = (height, record_hash(store.record(height)))
    store.forget(ErasureScope(participant, payloads, totals), tip)


def _read_documents(store: LedgerStore, participant: str) -> Iterator[Document]:
    return (line for series in store.series_of(participant) for line in store.documents(series))


def _annual_totals(
    store: LedgerStore, documents: Iterable[Document]
) -> dict[str, dict[LineKind, int]]:
    """Sum bill lines by calendar year of the billing day and by kind, in nano-currency.

    The lines are read instead of the bills, because only they remain after an account is closed.
    """
    totals: dict[str, dict[LineKind, int]] = defaultdict(lambda: dict.fromkeys(TOTALS, 0))
    for document in documents:
        if document.series.startswith(("carbon/", "use/")):  # not subject to legal retention
            continue
        try:
            line = decode(BillLine, document.data)
        except CodecError as error:
            raise StoreError(
                f"{store.folder}: a line of {document.series!r}: {error}; run `gridpact ledger "
                "audit`"
            ) from error
        year = totals[document.series.split("/")[2].partition("-")[0]]
        kind = SUMMED_WITH.get(line.kind, line.kind)
        if kind in year:
            year[kind] += line.amount_nano
    return dict(totals)
