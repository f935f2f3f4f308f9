"""The carbon score component: which members have it, and from when."""

from tests.support.allowance_harness import UNIT_UG, AllowanceBench, allocation
from tests.support.ledger_harness import MARKET

from gridpact.core.model import Phase, Verdict
from gridpact.ledger.allowances.scoring import score_cycles
from gridpact.ledger.allowances.types import Basis
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import PAPER_SCORING
from gridpact.ledger.rules.keys import score_key
from gridpact.ledger.scores.scoring import scores_of
from gridpact.ledger.settlement.score_parts import ScoreParts


def parts_now(bench: AllowanceBench) -> dict[str, int | None]:
    """W_ce of each member, if a settlement round ended now."""
    draft = Draft(bench.application.state, 0)
    board = score_cycles(draft, bench.application.rules, scores_of(draft, MARKET))
    return {name: parts.carbon_micro for name, parts in board.items()}


def test_the_last_closed_cycle_counts_until_the_next_one_closes() -> None:
    """Left after emissions: Ann 1, Bob 6; Dan gets allowances in the second cycle only.

    Source: [XIONG23], eq. (21), (22).
    """
    bench = AllowanceBench("ann", "bob", "dan", "eve", scores=PAPER_SCORING)
    assert set(parts_now(bench).values()) == {None}
    bench.accept(bench.part("ann", 10), bench.part("bob", 10))
    bench.accept(bench.opening(allocation(Basis.STATED, 20)))
    bench.barrier()
    assert parts_now(bench) == {"ann": 0, "bob": 0, "dan": None, "eve": None}
    bench.accept(bench.emitted("ann", 9 * UNIT_UG), bench.emitted("bob", 4 * UNIT_UG))
    bench.accept(bench.verification())
    bench.barrier()
    assert bench.by_claim(bench.closing()) == Verdict.ACCEPTED
    closed = {"ann": 0, "bob": 100_000_000, "dan": None, "eve": None}
    assert parts_now(bench) == closed
    bench.accept(bench.part("dan", 5, 2))
    bench.accept(bench.opening(allocation(Basis.STATED, 5), 2, "2024-01-01", "2024-01-31"))
    bench.barrier()
    assert parts_now(bench) == closed | {"dan": 0}
    bench.accept(bench.emitted("dan", 0, 2), bench.verification(2))
    bench.barrier()
    assert bench.by_claim(bench.closing(2)) == Verdict.ACCEPTED
    assert parts_now(bench) == {"ann": None, "bob": None, "dan": 0, "eve": None}


def test_settlement_round_updates_the_carbon_component() -> None:
    bench = AllowanceBench("ann", "bob", scores=PAPER_SCORING)
    bench.accept(bench.part("ann", 10))
    bench.accept(bench.opening(allocation(Basis.STATED, 10)))
    bench.open()
    bench.walk(Phase.DELIVERED)
    bench.accept(bench.reading("ann"), bench.reading("bob"))
    bench.walk(Phase.FINAL)
    assert bench.value(score_key("ann", MARKET), ScoreParts).carbon_micro == 0
    assert bench.entry(score_key("bob", MARKET)) is None, "nothing of it has moved"
