"""Section of a member's page with the commands that prove and verify each daily bill."""

from collections.abc import Sequence
from typing import NamedTuple

from gridpact.core.model import RunResult
from gridpact.core.text.amounts import counted, money_fixed
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import period_text
from gridpact.simulation.reports.commands import bill_commands, credit_commands
from gridpact.simulation.reports.page.elements import command_list

PAPERS_SHOWN_MAX = 100
"""Maximum number of proofs listed; a whole year would make every page too long."""


AFTER, BEFORE = " after corrections", " before corrections"


class ProofSubject(NamedTuple):
    """Subject of one proof: a daily bill, before or after corrections."""

    participant_id: str
    day: str
    state: str
    """Empty, or `AFTER` or `BEFORE` where the day's bill was corrected."""
    total_nano: int
    """Total of the bill, + when the member receives it."""


def papers_by_member(result: RunResult) -> dict[str, list[ProofSubject]]:
    """List the provable bills by member and day, each corrected total before the original one."""
    corrected = {(note.participant_id, note.day) for note in result.credits}
    papers = []
    for bill in result.bills:
        state = BEFORE if (bill.participant_id, bill.day) in corrected else ""
        papers.append(ProofSubject(bill.participant_id, bill.day, state, bill.bill.total_nano))
    for credit in result.credits:
        total_nano = credit.note.billed_nano + credit.note.change.total_nano
        papers.append(ProofSubject(credit.participant_id, credit.day, AFTER, total_nano))
    members: dict[str, list[ProofSubject]] = {}
    for paper in sorted(papers):  # "after" sorts before "before"
        members.setdefault(paper.participant_id, []).append(paper)
    return members


def proofs_section(result: RunResult, papers: Sequence[ProofSubject], digits: int) -> Html:
    """Render the commands for each of a member's bills; all but the first are collapsed."""
    if result.ledger.path is None or not papers:
        return Html()
    first, *others = (_render_proof(result, paper, digits) for paper in papers[:PAPERS_SHOWN_MAX])
    rest = Html()
    if others:
        cut = (
            ""
            if len(papers) <= PAPERS_SHOWN_MAX
            else "For a later day, use the same commands with its date."
        )
        rest = tag(
            "details",
            tag("summary", counted(len(others), "more proof")),
            *others,
            tag("p", cut) if cut else Html(),
        )
    return tag(
        "section",
        tag("h2", "Check it yourself"),
        tag(
            "p",
            "The ledger's operator creates the proof. You check it on your own computer with "
            "the program gridpact, without the ledger and without trusting anybody.",
        ),
        first,
        rest,
    )


def _render_proof(result: RunResult, paper: ProofSubject, digits: int) -> Html:
    """Render the statement that a proof establishes, and the commands that make and verify it."""
    commands = credit_commands if paper.state == AFTER else bill_commands
    amount = money_fixed(abs(paper.total_nano), digits)
    due = "you get" if paper.total_nano > 0 else "to pay"
    return joined(
        tag(
            "p",
            f"These commands prove the bill for {period_text(paper.day)}{paper.state}: {due} ",
            tag("b", amount, NO_BREAK, result.scenario.currency),
            class_="proves",
        ),
        command_list(
            (command.purpose, command.line)
            for command in commands(result, paper.participant_id, paper.day)
        ),
    )
