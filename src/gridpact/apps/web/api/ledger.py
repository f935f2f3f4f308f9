"""HTTP API for submitting signed transactions and reading public ledger state."""

import asyncio
from typing import TYPE_CHECKING, Annotated, NamedTuple

import msgspec
from litestar import get, post
from litestar.concurrency import sync_to_thread
from litestar.params import JSONBody

from gridpact.apps.client.messages import Base64
from gridpact.apps.web.data.description import Market
from gridpact.apps.web.framework.problems import RESPONSES
from gridpact.apps.web.framework.request_context import WebRequest
from gridpact.apps.web.framework.site import Part
from gridpact.core.codec import encode, sha256
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Verdict
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.kernel.key_parts import parse_namespace

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gridpact.core.codec import Wire
    from gridpact.node import EnginePort

    Redaction = Callable[[Sequence[str], Sequence[Wire | None]], list[Wire | None]]

AT_ONCE = 500
PUBLIC = {name for name, leaf in LEAVES.items() if leaf.privacy is Privacy.PUBLIC}


class Keys(msgspec.Struct, forbid_unknown_fields=True):
    """The keys of the state entries to read, such as `party/h0-a-008`."""

    keys: Annotated[
        list[Annotated[str, msgspec.Meta(max_length=200)]], msgspec.Meta(max_length=AT_ONCE)
    ]


class Values(msgspec.Struct):
    """Canonical MessagePack of each entry, null where there is none."""

    values: list[Base64 | None]


class SignedTransaction(msgspec.Struct, forbid_unknown_fields=True):
    """A signed transaction."""

    envelope: Base64
    payload: Base64 = b""
    """The sealed payload; empty for transaction types without one."""


class Transactions(msgspec.Struct, forbid_unknown_fields=True):
    """Transactions to submit. Those of one sender must be in the order of their nonces."""

    transactions: Annotated[list[SignedTransaction], msgspec.Meta(max_length=AT_ONCE)]


class TransactionResult(msgspec.Struct):
    """The result of a transaction."""

    id: str
    verdict: str
    """`accepted`, or the reason for the rejection."""


class TransactionResults(msgspec.Struct):
    """The results of the transactions, in the order of the request."""

    outcomes: list[TransactionResult]


@get("/api/market", include_in_schema=True)
async def market(request: WebRequest) -> Market:
    """Describe the market."""
    return _get_backend(request).describe()


@post("/api/ledger/values", status_code=200, include_in_schema=True, responses=RESPONSES)
async def values(request: WebRequest, data: JSONBody[Keys]) -> Values:
    """Read public entries of the state."""
    _require_public(data.keys)
    backend = _get_backend(request)
    state_values = await backend.engine().values(data.keys)
    if backend.redact is not None:
        state_values = await sync_to_thread(backend.redact, data.keys, state_values)
    return Values([None if value is None else encode(value) for value in state_values])


@post("/api/ledger/transactions", status_code=200, include_in_schema=True, responses=RESPONSES)
async def transactions(request: WebRequest, data: JSONBody[Transactions]) -> TransactionResults:
    """Submit signed transactions, and wait until each is durable or rejected."""
    return TransactionResults(await _submit_all(_get_backend(request).engine(), data.transactions))


class _Backend(NamedTuple):
    describe: Callable[[], Market]
    engine: Callable[[], EnginePort]
    redact: Redaction | None


def ledger_api(
    describe: Callable[[], Market],
    engine: Callable[[], EnginePort],
    redact: Redaction | None = None,
) -> Part:
    """Return the routes for devices and other programs."""
    backend = _Backend(describe, engine, redact)
    return Part([market, values, transactions], state={"ledger_backend": backend})


def _get_backend(request: WebRequest) -> _Backend:
    backend: _Backend = request.app.state.ledger_backend
    return backend


def _require_public(keys: Sequence[str]) -> None:
    """Raise InputError for each key of a private entry."""
    problems = [
        Problem(f"keys[{index}]", f"{key!r} is not public; allowed: {', '.join(sorted(PUBLIC))}")
        for index, key in enumerate(keys)
        if parse_namespace(key) not in PUBLIC
    ]
    if problems:
        raise InputError(problems)


async def _submit_all(
    engine: EnginePort, sent: Sequence[SignedTransaction]
) -> list[TransactionResult]:
    admissions = await asyncio.gather(
        *(engine.submit(transaction.envelope, transaction.payload) for transaction in sent)
    )
    ids = [sha256(transaction.envelope) for transaction in sent]
    pending = [
        id_ for id_, verdict in zip(ids, admissions, strict=True) if verdict == Verdict.ACCEPTED
    ]
    receipts = dict(zip(pending, await engine.receipts(pending), strict=True))
    verdicts = (
        Verdict(receipts[id_].verdict) if id_ in receipts else verdict
        for id_, verdict in zip(ids, admissions, strict=True)
    )
    return [
        TransactionResult(id_.hex(), verdict.name.lower())
        for id_, verdict in zip(ids, verdicts, strict=True)
    ]
