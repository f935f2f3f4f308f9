"""Every replica recomputes the path hash and votes against blocks with a different one."""

import pytest
from tests.support.ledger_harness import MARKET, NEVER, OPERATOR, SLOT, Bench
from tests.support.path_cases import NEXT_S, ROUTES, SENT, state, world

from gridpact.core.model import AccountMode, Phase, Verdict
from gridpact.ledger.app.application import Candidate
from gridpact.ledger.rules.paths import (
    Connection,
    PathsPayload,
    Routes,
    RoutesPayload,
    SetRoutes,
    connection_key,
    paths_key,
)
from gridpact.ledger.rules.transactions import CloseAccount, Kind

OTHER = PathsPayload(bytes(32))


def votes_for(bench: Bench, *transactions: tuple[bytes, bytes]) -> bool:
    """Return whether an honest delegate approves a block with these transactions."""
    proposal = bench.proposal(transactions, NEVER)
    return bench.application.process_proposal(proposal, bench.candidates(transactions))


def verdict_of(bench: Bench, transaction: tuple[bytes, bytes]) -> Verdict:
    """Return a transaction's verdict in a block that was committed regardless."""
    (receipt,) = bench.decide(transaction, time_s=NEVER).receipts
    return Verdict(receipt.verdict)


def test_delegates_approve_their_own_hash_and_no_other() -> None:
    """Source: [WANG24], 3.3.2."""
    bench = world()
    assert votes_for(bench, state(bench, SENT))
    bench.wallet.resume(OPERATOR, bench.party(OPERATOR).nonce)
    bad = state(bench, OTHER)
    assert not votes_for(bench, bad)
    candidate = bench.candidate(*bad)
    assert isinstance(candidate, Candidate)
    assert bench.application.check_tx(candidate) == Verdict.PATHS_WRONG
    assert bench.application.prepare_proposal([candidate], NEVER)[1] == []
    assert verdict_of(bench, bad) == Verdict.PATHS_WRONG


def test_hash_is_stored_at_the_barrier() -> None:
    bench = world()
    bench.accept(state(bench, SENT))
    assert bench.entry(paths_key(MARKET, SLOT)) is None
    bench.accept(
        *(bench.reading(name, slot_s=at) for name in ("ann", "dan") for at in (SLOT, NEXT_S))
    )
    bench.move(Phase.METERED, slots=2)
    assert bench.value(paths_key(MARKET, SLOT), PathsPayload) == SENT


@pytest.mark.parametrize(
    "routes",
    [
        RoutesPayload(Routes([0, 1], []), ROUTES.members),
        RoutesPayload(ROUTES.routes, ROUTES.members[:1]),
        RoutesPayload(Routes([0, 1], [("line-7", 0, 1, 1_000, 40)]), ROUTES.members),
    ],
    ids=["no branch", "a member without supply", "a thin line"],
)
def test_unroutable_trades_have_no_valid_hash(routes: RoutesPayload) -> None:
    bench = world()
    bench.accept(bench.write(OPERATOR, Kind.ROUTES, SetRoutes(MARKET, 0), routes))
    bench.open(first_s=SLOT + 90_000)
    assert verdict_of(bench, state(bench, SENT)) == Verdict.PATHS_WRONG


def test_closure_deletes_the_connection_point() -> None:
    bench = Bench()
    bench.join("ann", "dan", mode=AccountMode.POSTPAID)
    bench.accept(bench.write(OPERATOR, Kind.ROUTES, SetRoutes(MARKET, 0), ROUTES))
    bench.open()
    assert bench.value(connection_key("dan", MARKET), Connection).busbar == 1
    bench.walk(Phase.DELIVERED)
    bench.accept(*(bench.reading(name) for name in ("ann", "dan")))
    bench.walk(Phase.FINAL)
    bench.accept(bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount("dan", 0)))
    bench.open(first_s=SLOT + 900)
    assert bench.entry(connection_key("dan", MARKET)) is None
    bench.accept(bench.write(OPERATOR, Kind.ROUTES, SetRoutes(MARKET, 0), ROUTES))
    waits = f"claim/{OPERATOR}/{bench.party(OPERATOR).nonce}"
    bench.open(first_s=SLOT + 1_800)
    assert bench.events[waits] == Verdict.UNKNOWN_PARTY
    assert bench.entry(connection_key("ann", MARKET)) is not None
