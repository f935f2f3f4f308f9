"""A partner's release of readings and its acknowledgement of notices, on its folder's ledger.

Each has two steps: the first returns what is to be shown, and the second signs exactly that.
"""

import calendar
import re
from itertools import batched
from typing import TYPE_CHECKING

from gridpact.community.governance.notice_summaries import NoticeSummary, summarize_notices
from gridpact.community.governance.pending_readings import PendingSpan, select_pending_days
from gridpact.community.governance.seats import find_seat
from gridpact.community.office import MARKET, send_with_shared_keys
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.limits.approvals import count_needed_approvals, list_approvers
from gridpact.ledger.oversight.confirmations import list_releasers
from gridpact.ledger.oversight.types import (
    STATEMENTS_MAX,
    AcknowledgeNotices,
    CheckDay,
    MemberRelease,
    Releases,
)
from gridpact.ledger.rules.terms import is_date
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.rules.witness import get_witness
from gridpact.node.client.submission import wait_until_current
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.membership.layout import LEDGER
from gridpact.operations.view import StoreView, read_ledger

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence
    from pathlib import Path

    from gridpact.node.signer.keyfile import SigningKey

ALL_NOTICES = "notices"
NOTICES_AT_ONCE = 500
"""The most that `AcknowledgeNotices` takes."""


def names_days(name: str) -> bool:
    """Return whether a name has the form of a day or a month. No request's name has it."""
    return re.fullmatch("[0-9]{4}-[0-9]{1,2}(-[0-9]{1,2})?", name) is not None


def names_notices(name: str) -> bool:
    """Return whether a name has the form of one notice, or stands for all of them."""
    return name == ALL_NOTICES or name.startswith("notice-")


def plan_release(folder: Path, key: SigningKey, name: str, last_day: str = "") -> PendingSpan:
    """Return the readings that a release of a month, a day or some days of one month would accept.

    Raises:
        InputError: nothing waits on these days, or the key may not release readings.
    """
    bounds = _parse_bounds(name, last_day)
    wait_until_current(folder / LEDGER)
    with read_ledger(folder / LEDGER) as view:
        _find_releaser(view, key, name)
        days = select_pending_days(view, bounds)
    if not days:
        raise InputError([Problem(name, Message("No readings of these days wait to be accepted."))])
    return PendingSpan(days)


def release_readings(folder: Path, key: SigningKey, span: PendingSpan) -> int:
    """Release the readings of a plan, and return how many more validators must do the same.

    Raises:
        InputError: the ledger rejected a day, for example because its readings have changed.
    """
    with read_ledger(folder / LEDGER) as view:
        validator = _find_releaser(view, key, span.bounds[0])
        releasers = {validator, *span.releasers}.intersection(list_releasers(view.genesis, view))
        missing = count_needed_approvals(view.genesis, view) - len(releasers)
    author, written = Author(validator, key.sign), []
    for day in span.days:
        # The ledger compares these hashes, so a release never covers a later change.
        members = [MemberRelease(member.member, member.digest) for member in day.members]
        for batch in batched(members, STATEMENTS_MAX):
            body, payload = CheckDay(MARKET, day.day), Releases(list(batch))
            written.append(TransactionRequest(author, Kind.RELEASE_READINGS, body, payload))
    send_with_shared_keys(folder, written)
    return max(0, missing)


def plan_acknowledgement(
    folder: Path, key: SigningKey, names: Collection[str]
) -> list[NoticeSummary]:
    """Return the open notices with these names, or all of them for `ALL_NOTICES`.

    Raises:
        InputError: none of them is open, or the key may not acknowledge notices.
    """
    wait_until_current(folder / LEDGER)
    with read_ledger(folder / LEDGER) as view:
        _find_partner(view, key)
        notices = [n for n in summarize_notices(view) if ALL_NOTICES in names or n.id in names]
    if not notices:
        text = Message(
            "No such change notice is open. It may have been acknowledged, or replaced by a newer "
            "one."
        )
        raise InputError([Problem(", ".join(names), text)])
    return notices


def acknowledge_notices(
    folder: Path, key: SigningKey, notices: Sequence[NoticeSummary]
) -> list[NoticeSummary]:
    """Acknowledge some notices, and return those of them that need another partner too."""
    with read_ledger(folder / LEDGER) as view:
        author = Author(_find_partner(view, key), key.sign)
    # A notice gets a new number whenever it grows, so a number covers only what was shown.
    numbers = [summary.notice.number for summary in notices]
    bodies = (
        AcknowledgeNotices(MARKET, list(batch)) for batch in batched(numbers, NOTICES_AT_ONCE)
    )
    written = [TransactionRequest(author, Kind.ACKNOWLEDGE_NOTICES, body, None) for body in bodies]
    send_with_shared_keys(folder, written)
    with read_ledger(folder / LEDGER) as view:
        return [item for item in summarize_notices(view) if item.notice.number in numbers]


def _parse_bounds(name: str, last_day: str) -> tuple[str, str]:
    if is_date(f"{name}-01"):
        _, length = calendar.monthrange(*map(int, name.split("-")))
        return f"{name}-01", f"{name}-{length}"
    last_day = last_day or name
    if not (is_date(name) and is_date(last_day) and name[:7] == last_day[:7]):
        text = Message("Give a day such as 2026-11-03, or a month such as 2026-11.")
        raise InputError([Problem(name, text)])
    return name, last_day


def _find_releaser(view: StoreView, key: SigningKey, where: str) -> str:
    validator, releasers = find_seat(view, key.public), list_releasers(view.genesis, view)
    if not (witness := get_witness(view)):
        text = Message("No witness is named, so readings need not be accepted.")
    elif validator is not None and validator in releasers:
        return validator
    elif not releasers:
        text = Message(
            "Only a validator that is neither the office's nor the witness can accept readings, "
            "and there is none. Admit one, or remove the witness by proposal."
        )
    elif validator == witness:
        text = Message(
            "The witness cannot accept readings; it confirms those that its files have. Ask one "
            "of these validators: {names}.",
            names=", ".join(releasers),
        )
    else:
        text = Message(
            "Only a validator that is neither the office's nor the witness can accept readings. "
            "Ask one of these: {names}.",
            names=", ".join(releasers),
        )
    raise InputError([Problem(where, text)])


def _find_partner(view: StoreView, key: SigningKey) -> str:
    validator, partners = find_seat(view, key.public), list_approvers(view.genesis, view)
    if validator is None or validator not in partners:
        text = Message(
            "Only a validator that does not run the office can acknowledge a change notice: "
            "{names}.",
            names=", ".join(partners) or "-",
        )
        raise InputError([Problem("", text)])
    return validator
