"""Clearing of a simulated slot by validators, which take turns as the solving leader."""

import asyncio
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, cast

from gridpact.core.codec import decode
from gridpact.core.model import Certificate, Clearing, Party, Phase, Slot, Verdict
from gridpact.ledger.kernel.envelope import Envelope, open_payload
from gridpact.ledger.rules.transactions import ProposeClearing
from gridpact.markets.microgrid.agents.solver_duty import read_bids
from gridpact.markets.microgrid.bargaining import (
    CERTIFICATE_TYPES,
    clearing_key,
    rank_clearing,
    read_clearing_terms,
    summarize_clearing,
)
from gridpact.markets.microgrid.exact import window_of
from gridpact.node.devnet import LEDGER
from gridpact.node.runtime.ports import unix_address
from gridpact.operations.leaders import list_leaders
from gridpact.operations.view import StoreView, read_ledger

if TYPE_CHECKING:
    from gridpact.markets.microgrid.solver.proposal import Proposal
    from gridpact.simulation.runner.outbox import Outbox

SOLVER_SOCKET = "solver.sock"
TURN_S = 60.0
"""Real time that a validator has for a clearing; the simulated clock stands still meanwhile."""
RETRY_S = 0.1
"""Pause before connecting again to a validator that is still starting."""
NO_BIDS = "no bid was accepted"


class SolvedSlot(NamedTuple):
    """The result of solving a slot."""

    proposal: Proposal | None = None
    solver: str = ""
    """The party that signed the winning clearing."""
    refused: str = ""
    """Reason why there is no clearing."""
    passed_over: tuple[tuple[str, str], ...] = ()
    """Validators that failed to deliver the clearing in their turn, each with the reason."""


class _Submission(NamedTuple):
    """A proposed clearing as recorded in a block."""

    sender: str
    verdict: Verdict
    body: ProposeClearing
    certificate: Certificate


async def clear_by_leaders(outbox: Outbox, slot: Slot) -> SolvedSlot:
    """Close a slot's gate, give the validators their turns, and clear it."""
    await outbox.advance(slot, Phase.CLOSED)
    with _read_latest(outbox) as view:
        market, first_height = view.genesis.markets[0], view.store.height() + 1
        has_bids = bool(read_bids(view, market.market, slot.start_s))
        leaders = list_leaders(view, market, slot.start_s) if has_bids else []
    errors = {}
    for name in leaders:
        errors[name] = await announce_turn(outbox.solver_homes[name], slot.start_s, TURN_S)
        outbox.note_foreign_write()
        with _read_latest(outbox) as view:
            outbox.wallet.resume(name, cast("Party", view.party(name)).nonce)
            clearing = view.get(clearing_key(market.market, slot.start_s), Clearing)
        if clearing is not None and not clearing.left_out:
            break
    await outbox.advance(slot, Phase.CLEARED)
    if not has_bids:
        return SolvedSlot(refused=NO_BIDS)
    # Only the blocks say who solved the slot; a validator's response is not trusted with that.
    with _read_latest(outbox) as view:
        sent = list(_list_clearings(view, slot.start_s, first_height))
        outbox.verdicts.update(clearing.verdict.name for clearing in sent)
        return _read_result(view, sent, errors)


async def announce_turn(home: Path, start_s: int, timeout_s: float) -> str:
    """Let a validator solve a slot, and wait until it has; return the error, if any."""
    try:
        async with asyncio.timeout(timeout_s):
            while not (home / SOLVER_SOCKET).exists():  # noqa: ASYNC110 - in another process
                await asyncio.sleep(RETRY_S)
            with unix_address(home / SOLVER_SOCKET) as address:
                reader, writer = await asyncio.open_unix_connection(address)
            with closing(writer):
                writer.write(b"%d\n" % start_s)
                return (await reader.readline()).decode(errors="replace").strip()
    except TimeoutError:
        return f"no result after {timeout_s:g} s"
    except OSError as error:
        return f"its solver is unreachable: {error.strerror}"


@contextmanager
def _read_latest(outbox: Outbox) -> Iterator[StoreView]:
    """Open the longest validator ledger, which holds every acknowledged transaction."""
    ledgers = [home / LEDGER for home in outbox.solver_homes.values()]
    with ExitStack() as stack:
        # A validator that is still starting has no ledger yet.
        views = [stack.enter_context(read_ledger(path)) for path in ledgers if path.exists()]
        yield max(views, key=lambda view: view.store.height())


def _list_clearings(view: StoreView, start_s: int, first_height: int) -> Iterator[_Submission]:
    for height in range(first_height, view.store.height() + 1):
        for row in view.store.transactions(height):
            envelope = decode(Envelope, row.envelope)
            if envelope.kind in CERTIFICATE_TYPES and row.sealed is not None:
                body = decode(ProposeClearing, envelope.public)
                if body.slot_start_s == start_s:
                    certificate = open_payload(CERTIFICATE_TYPES[envelope.kind], row.sealed)
                    yield _Submission(envelope.sender, Verdict(row.verdict), body, certificate)


def _read_result(view: StoreView, sent: list[_Submission], errors: dict[str, str]) -> SolvedSlot:
    """Return the best accepted clearing, and why each earlier leader failed to deliver it."""
    from gridpact.markets.microgrid.solver.proposal import read_proposal

    reasons = {name: error or "it proposed nothing" for name, error in errors.items()}
    for clearing in sent:
        is_valid = clearing.verdict == Verdict.ACCEPTED
        rejection = f"its clearing was rejected with {clearing.verdict.name}"
        reasons[clearing.sender] = "another clearing ranked higher" if is_valid else rejection
    accepted = [clearing for clearing in sent if clearing.verdict == Verdict.ACCEPTED]
    if not accepted:
        refused = "no validator proposed a valid clearing"
        return SolvedSlot(refused=refused, passed_over=tuple(reasons.items()))
    best = min(accepted, key=lambda c: rank_clearing(summarize_clearing(c.body, c.certificate, [])))
    market, start_s = view.genesis.markets[0], best.body.slot_start_s
    terms = read_clearing_terms(view, view.genesis, market, start_s)
    bids = read_bids(view, market.market, start_s)
    included = [bid for owner, bid in bids.items() if owner not in best.body.left_out]
    proposal = read_proposal(window_of(terms, included), best.certificate)
    passed_over = tuple(reasons.items())[: list(reasons).index(best.sender)]
    return SolvedSlot(proposal, best.sender, "", passed_over)
