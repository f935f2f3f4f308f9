"""The lines outside the state to which bills, credit notes and statements commit."""

from collections.abc import Iterator

from gridpact.core.codec import Wire
from gridpact.core.model import Bill, CarbonStatement, CreditNote
from gridpact.core.model.certificates import DailyUse
from gridpact.ledger.kernel import Document, owner_of
from gridpact.ledger.kernel.envelope import SALT_BYTES
from gridpact.ledger.kernel.trees import Frontier, leaf_hash


def line_count(value: Wire) -> int:
    """Return how many lines a state value commits to."""
    statement = find_statement(value)
    return statement.lines if statement is not None else 0


def check_lines(series: str, value: Wire, documents: list[Document]) -> Iterator[str]:
    """Yield the problems in the lines of a bill, credit note or statement."""
    statement = find_statement(value)
    if statement is None:
        yield f"{series!r} has lines and is no bill"
        return
    frontier = Frontier()
    for index, document in enumerate(documents):
        if (document.index, document.owner) != (index, owner_of(series)):
            yield f"document {document.index} of {series!r} is out of place"
        if len(document.salt) != SALT_BYTES:
            yield f"document {document.index} of {series!r} has a salt of another length"
        frontier = frontier.append(leaf_hash(document.salt + document.data))
    if (frontier.count, list(frontier.hashes)) != (statement.lines, statement.frontier):
        yield f"documents of {series!r} are not the lines that it commits to"


def find_statement(value: Wire) -> Bill | CarbonStatement | DailyUse | None:
    """Return the bill or statement that commits to a state value's lines, or None."""
    if isinstance(value, CreditNote):
        return value.change
    return value if isinstance(value, Bill | CarbonStatement | DailyUse) else None
