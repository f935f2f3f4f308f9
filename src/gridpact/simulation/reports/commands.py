"""Shell commands that verify or compare a run, as shown in the HTML report and in the terminal."""

import shlex
from dataclasses import dataclass

from gridpact.core.model import RunResult
from gridpact.ledger.rules.keys import credit_key
from gridpact.simulation.reports.papers import PAPER_MARKETS

PROGRAM = "gridpact"
NO_LEDGER = (
    "The memory engine keeps no ledger, so this run cannot be audited or proved. For that, use "
    "another engine, such as embedded."
)


@dataclass(frozen=True, slots=True)
class Command:
    """Shell command with a description."""

    purpose: str
    """Description of the command, used as a heading."""
    words: tuple[str, ...]
    """Program, options and values; an option and its value form one item."""

    @property
    def line(self) -> str:
        """The whole command on one line."""
        return " ".join(self.words)

    def broken(self, width: int) -> str:
        """Wrap the command to `width` with backslash continuations, breaking only between items."""
        lines = [self.words[0]]
        for word in self.words[1:]:
            if len(lines[-1]) + len(word) + len("  \\") > width:
                lines[-1] += " \\"
                lines.append(f"  {word}")
            else:
                lines[-1] += f" {word}"
        return "\n".join(lines)


def sharing_command(result: RunResult) -> Command | None:
    """Return the command that compares the run's market with plain sharing.

    There is none for sharing itself, or for a run without a scenario file, such as a microgrid day.
    """
    scenario = result.scenario
    path = scenario.argument
    if path is None or scenario.mechanism == "sharing":
        return None
    words = (PROGRAM, "compare markets", path and shlex.quote(path))
    markets = f"--market {shlex.quote(scenario.mechanism)},sharing"
    day = " on one day" if scenario.days > 1 else ""
    return Command(
        f"See what this market adds to plain sharing{day}", (*filter(None, words), markets)
    )


def paper_markets_command(result: RunResult, program: str = PROGRAM) -> Command | None:
    """Return the command that compares the papers' markets; None without a scenario file."""
    if (path := result.scenario.argument) is None:
        return None
    markets = f"--market {','.join(PAPER_MARKETS)}"
    words = filter(None, (program, "compare markets", path and shlex.quote(path), markets))
    return Command("Compare the papers' four markets", tuple(words))


def checking_commands(result: RunResult, program: str = PROGRAM) -> list[Command]:
    """Return commands that audit the ledger, prove one bill and verify the proof.

    Like the other functions here, it returns no commands for a run without a ledger.
    """
    if result.ledger.path is None:
        return []
    ledger, root = shlex.quote(str(result.ledger.path)), result.ledger.record_hash
    commands = [
        Command("Audit the whole ledger", (program, "ledger audit", ledger, f"--root {root}"))
    ]
    if result.bills:
        participant = result.bills[0].participant_id
        day = max(bill.day for bill in result.bills if bill.participant_id == participant)
        claim = f"--bill {participant}"
        if any(
            (credit.participant_id, credit.day) == (participant, day) for credit in result.credits
        ):
            # The bill was corrected, so the credit note holds the amount that is due.
            claim = f"--state {shlex.quote(credit_key(participant, day))}"
        purposes = "Prove one member's bill", "Verify the proof, without the ledger"
        commands += _build_proof_commands(result, claim, f"{participant}.proof", program, purposes)
    return commands


def bill_commands(result: RunResult, participant: str, day: str) -> tuple[Command, ...]:
    """Return commands that prove a day's bill and verify the proof without the ledger."""
    claim = f"--bill {shlex.quote(participant)} --day {day}"
    return _build_proof_commands(result, claim, f"{participant}-{day}.proof")


def credit_commands(result: RunResult, participant: str, day: str) -> tuple[Command, ...]:
    """Return commands that prove and verify the credit note for a day's bill."""
    claim = f"--state {shlex.quote(credit_key(participant, day))}"
    return _build_proof_commands(result, claim, f"{participant}-{day}-corrected.proof")


def use_commands(result: RunResult, participant: str, day: str) -> tuple[Command, ...]:
    """Return commands that prove and verify a member's daily consumption and its certificates."""
    claim = f"--use {shlex.quote(participant)} --day {day}"
    return _build_proof_commands(result, claim, f"{participant}-{day}-use.proof")


def _build_proof_commands(
    result: RunResult,
    claim: str,
    file: str,
    program: str = PROGRAM,
    purposes: tuple[str, str] = ("Make the proof", "Check it"),
) -> tuple[Command, ...]:
    if result.ledger.path is None:
        return ()
    ledger, root = shlex.quote(str(result.ledger.path)), result.ledger.record_hash
    proof = shlex.quote(file)
    return (
        Command(purposes[0], (program, "ledger prove", ledger, claim, f"-o {proof}")),
        Command(purposes[1], (program, "verify", proof, f"--root {root}")),
    )
