"""Verdict table rows for consensus participation reports."""

from collections.abc import Callable
from typing import Any

from tests.support.ledger_harness import AUDITOR, MARKET, OTHER_MARKET, Bench, Signed
from tests.support.participation_harness import ParticipationBench, report

from gridpact.core.model import Phase
from gridpact.ledger.scores.participation import ReportParticipation

NO_SIGNATURE = bytes(64)
Row = tuple[str, str, Callable[[Any], Signed]]


def world() -> Bench:
    """Build the fixture: two rounds have ended, and the report for the second is due."""
    bench = ParticipationBench()
    bench.end_round()
    bench.end_round()
    return bench


def reports(make: Callable[..., Row]) -> list[Row]:
    """Return the rows for participation reports; `make` builds a row."""

    def body(market: str, number: int, *names: str) -> ReportParticipation:
        signed = [(name, NO_SIGNATURE) for name in names]
        return ReportParticipation(market, number, "ann", NO_SIGNATURE, signed, 0)

    nowhere = body("lv9", 9, "ann")
    return [
        make("expired, no role, no market", AUDITOR, nowhere, None, 0),
        make("no role, no market", AUDITOR, nowhere),
        make("no market, not the last round", "ann", nowhere),
        make("not counted there, not the last round", "ann", body(OTHER_MARKET, 9, "ann")),
        make("not the last round, the leader itself", "ann", body(MARKET, 1, "ann")),
        ("reported before", "dan", _again),
        make("the leader itself, too few", "ann", body(MARKET, 2, "ann")),
        make("no validator, nobody signed", "ann", body(MARKET, 2, AUDITOR, "bob")),
        make("too few, nobody signed", "ann", body(MARKET, 2, "bob")),
        make(
            "fewer were enough, nobody signed", "ann", body(MARKET, 2, "bob", "cid", "dan", "eve")
        ),
        make("nobody signed", "ann", body(MARKET, 2, "bob", "cid")),
        ("", "ann", lambda bench: report(bench, "ann", "bob", "cid", number=2)),
    ]


def _again(bench: Bench) -> Signed:
    """Sign a second report for a round whose first report has taken effect."""
    bench.accept(report(bench, "ann", "bob", "cid", number=2))
    bench.move(Phase.FINAL)
    return report(bench, "dan", "bob", "cid", number=2)
