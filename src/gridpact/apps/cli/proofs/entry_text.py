"""The verification of a proved entry or transaction, and its result for the terminal."""

from typing import TYPE_CHECKING, NamedTuple

import typer

from gridpact.apps.cli.output import print_json
from gridpact.apps.cli.proofs.statement_text import plain, print_statement
from gridpact.core.model import Verdict
from gridpact.ledger.app.anchor_proofs import check_anchored, read_anchored
from gridpact.ledger.app.proof_values import currency_of, open_claim
from gridpact.ledger.kernel.proofs import check_proof, read_proof

if TYPE_CHECKING:
    from gridpact.ledger.app.proof_values import Statement

_ANCHOR_TEXT = """\
anchored by {community} on {time}, on the parent chain {parent}
this is the unsigned answer of {source}, and counts only if {community} is your community"""


class VerifiedEntry(NamedTuple):
    """A proved entry or transaction, with the facts that the output states about its block."""

    statement: Statement | None
    currency: str
    facts: dict[str, object]
    """The output of `--json`."""
    heading: str
    """The block hash and its height."""
    texts: list[str]
    """Further lines about the block."""


def verify_entry(
    data: bytes, root: bytes, anchor: dict[str, object] | None, *, is_anchored: bool = False
) -> VerifiedEntry:
    """Verify a proof file; raise ProofError if it is invalid.

    Args:
        anchor: the facts of the anchor from which `root` was taken, if any.
        is_anchored: whether the file was written by `ledger prove --anchored`.
    """
    facts: dict[str, object] = {"ok": True, "trusted": "parent" if anchor else "root"}
    texts = []
    if anchor:
        facts["anchor"] = anchor
        texts.append(_ANCHOR_TEXT.format(**anchor))
    if is_anchored:
        anchored = read_anchored(data)
        file, over = anchored.claim, check_anchored(anchored, root)
        proved, height = over.proved, over.master_height
        chain = proved.record.genesis.hex()
        facts |= {"chain": chain, "anchored_height": over.height, "master_height": height}
        texts.append(
            f"which anchors block {over.height} of the chain {chain}, "
            f"and with it block {proved.record.height}"
        )
    else:
        file = read_proof(data)
        proved = check_proof(file, root)
        height = proved.record.height
    facts["height"] = proved.record.height
    if currency := currency_of(file, proved.record):
        facts["currency"] = currency
    statement = open_claim(proved.state) if proved.state is not None else None
    if statement is not None:
        lines = (*statement.lines, *statement.carbon, *statement.use)
        facts |= {"key": statement.key, "value": plain(statement.value)}
        facts["lines"] = [plain(line) for line in lines]
    if proved.receipt is not None:
        facts["transaction"] = proved.receipt.transaction.hex()
        facts["verdict"] = Verdict(proved.receipt.verdict).name
        texts.append(f"transaction {facts['transaction']} has the result {facts['verdict']}")
    heading = f"under the block hash {root.hex()} (block {height})"
    return VerifiedEntry(statement, currency, facts, heading, texts)


def print_entry(entry: VerifiedEntry, *, as_json: bool) -> None:
    """Print a verified entry or transaction."""
    if as_json:
        print_json(entry.facts)
        return
    typer.echo("\n".join([f"proof ok: {entry.heading}", *entry.texts]))
    if entry.statement is not None:
        print_statement(entry.statement, entry.currency)
