"""Reading and comparing the members' records of a day."""

import msgspec

from gridpact.core.codec import Wire
from gridpact.core.model import BillLine
from gridpact.ledger.days.types import MemberDay
from gridpact.ledger.kernel import Draft, owner_of


def read_by_member[WireType: Wire](
    draft: Draft, what: str, market: str, day: str, wire_type: type[WireType]
) -> dict[str, WireType]:
    """Return a day's state entries of one type, by member."""
    keys = sorted(draft.group(f"{what}/{market}/{day}"), key=owner_of)
    return {owner_of(key): draft.require(key, wire_type) for key in keys}


def diff_lines(before: MemberDay | None, now: MemberDay) -> list[BillLine]:
    """Return a member's bill lines to post: all on first settlement, later only corrections."""
    if before is None:
        return now.lines
    times = now.settled - 1
    gone = [line for line in before.lines if line not in now.lines]
    new = [line for line in now.lines if line not in before.lines]
    return [
        *(
            msgspec.structs.replace(line, correction=-times, amount_nano=-line.amount_nano)
            for line in gone
        ),
        *(msgspec.structs.replace(line, correction=times) for line in new),
    ]
