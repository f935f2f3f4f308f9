"""A short scenario whose validators are members, and the participation in its ledger."""

from collections import Counter
from pathlib import Path
from typing import NamedTuple

from tests.unit.apps.cli.small_run import SCENARIO, write_scenario

from gridpact.core.codec import decode
from gridpact.core.model import Scenario
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.keys import score_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.scores.participation import ReportParticipation
from gridpact.ledger.settlement.score_parts import ScoreParts
from gridpact.ledger.settlement.scores import PAPER_RULES
from gridpact.node import LedgerStore
from gridpact.simulation.scenario import load_scenario

DAYS = 3
HOMES = ("home-0", "home-1", "home-2", "home-3")


def scenario_in(folder: Path, market: str) -> Scenario:
    """Load a scenario of four households and four slots a day, with `market` under [market]."""
    text = SCENARIO.replace("2024-03-09", f"2024-03-05\ndays = {DAYS}")
    text = text.replace("slot_length_s = 3600", "slot_length_s = 21_600")
    return load_scenario(write_scenario(folder, f"{text}\n[market]\n{market}\n"))


class TookPart(NamedTuple):
    """Participation reports and scores read from a ledger."""

    reports: list[ReportParticipation]
    """Reports in ledger order."""
    part_micro: dict[str, int]
    """Participation score W_g of each member for which it is not zero."""


def took_part(ledger: Path) -> TookPart:
    """Read the participation from a ledger that is not running."""
    store = LedgerStore.open(ledger, writable=False)
    try:
        rows = [row for at in range(1, store.height() + 1) for row in store.transactions(at)]
        values = {key: entry.value for key, entry in store.entries() if entry is not None}
    finally:
        store.close()
    envelopes = [decode(Envelope, row.envelope) for row in rows]
    reports = [envelope.public for envelope in envelopes if envelope.kind == Kind.PARTICIPATION]
    scores = {name: values.get(score_key(name, "local")) for name in HOMES}
    return TookPart(
        [decode(ReportParticipation, public) for public in reports],
        {
            name: parts.participation_micro
            for name, parts in scores.items()
            if isinstance(parts, ScoreParts) and parts.participation_micro
        },
    )


def expected_scores(reports: list[ReportParticipation]) -> dict[str, int]:
    """Return the expected W_g; a report counts when the round after its own ends."""
    scores: Counter[str] = Counter()
    for report in reports:
        ended = report.number + 1
        if ended <= DAYS:
            for name, _ in report.acknowledged:
                scores[name] += PAPER_RULES.step_micro * (ended + 1) // ended
    return dict(scores)
