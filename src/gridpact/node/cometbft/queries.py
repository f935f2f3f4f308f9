"""ABCI queries: public values with proofs, for any client of CometBFT's RPC port.

Personal values are not served. Their owners have proof files, and the operator has the ledger.
"""

from gridpact.core.codec import encode
from gridpact.ledger.app.application import Application
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.kernel.proofs import StateClaim, proof_bytes, state_proof
from gridpact.node.cometbft.messages import RequestQuery, ResponseQuery
from gridpact.node.storage.store import LedgerStore

STATE = "/state"
"""Query path for a state key in `data`; returns its value or, with `ledger prove`, a proof file."""
RECEIPT = "/receipt"
"""Query path for a transaction id in `data`; returns its receipt."""
UNKNOWN_PATH, UNKNOWN_KEY, PERSONAL, NO_BLOCK = 1, 2, 3, 4
"""Error codes of query responses."""


def answer_query(
    application: Application, store: LedgerStore, height: int, request: RequestQuery
) -> ResponseQuery:
    """Answer a query on the latest state, between two blocks; older states are not kept.

    Args:
        height: CometBFT's height.
        request: see `STATE` and `RECEIPT`.
    """
    if request.path == RECEIPT:
        location = store.find_transaction(request.data)
        if location is None:
            return _error_response(UNKNOWN_KEY, "no block contains this transaction", height)
        return ResponseQuery(0, "", request.data, encode(location[1]), height)
    if request.path != STATE:
        return _error_response(
            UNKNOWN_PATH, f"{request.path!r} is not {STATE} or {RECEIPT}", height
        )
    try:
        key = request.data.decode("ascii")
    except UnicodeDecodeError:
        return _error_response(UNKNOWN_KEY, "a key must be ASCII text", height)
    namespace = LEAVES.get(key.partition("/")[0])
    if namespace is None:
        return _error_response(UNKNOWN_KEY, f"{key!r} has an unknown key prefix", height)
    if namespace.privacy is not Privacy.PUBLIC:
        return _error_response(
            PERSONAL, "queries do not return personal values; use a proof file", height
        )
    return _state(application, store, height, key, prove=request.prove)


def _state(
    application: Application, store: LedgerStore, height: int, key: str, *, prove: bool
) -> ResponseQuery:
    entry, path = application.query(key)
    value = None if entry is None else entry.encoded
    if prove and application.height == 0:
        return _error_response(NO_BLOCK, "nothing can be proved before the first block", height)
    if prove:
        record = store.record(application.height)
        claim = StateClaim(key=key, salt=b"", value=value, path=encode(path), documents=[])
        proof = proof_bytes(state_proof(record, claim))
        return ResponseQuery(0, "", key.encode(), proof, height)
    if value is None:
        return _error_response(UNKNOWN_KEY, f"{key!r} is not in the state", height)
    return ResponseQuery(0, "", key.encode(), value, height)


def _error_response(code: int, text: str, height: int) -> ResponseQuery:
    return ResponseQuery(code=code, log=text, height=height)
