"""The state of a community's market and node, and the work that is overdue."""

import re
import shlex
from datetime import datetime
from typing import TYPE_CHECKING

from gridpact.community.governance.fee_checks import check_fees
from gridpact.community.governance.price_checks import check_agreed_prices
from gridpact.community.governance.seats import list_awaiting_vote
from gridpact.community.governance.vat_checks import check_vat
from gridpact.community.members.keys import describe_pending_keys
from gridpact.community.office import LEDGER, MARKET, node_command
from gridpact.community.payments.approval_summaries import read_requests
from gridpact.community.trading.unconfirmed_days import (
    check_billed_days,
    list_unconfirmed_days,
)
from gridpact.community.trading.unconfirmed_texts import describe_unconfirmed
from gridpact.core.text.amounts import counted
from gridpact.ledger.oversight.types import list_due_notices
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.timetable import Schedule, schedule_key
from gridpact.node.client.submission import read_peer_status, runs_by_itself
from gridpact.node.engine.clock import is_stepped
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.operations.duty import OverdueWork
from gridpact.operations.overdue import report_overdue_work

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office


def describe_market(office: Office, people: Sequence[Person]) -> Iterator[str]:
    """Yield lines on the market's clock, its unfinished days, its node, votes and overdue work."""
    kind = "rehearsal" if office.is_rehearsal else "market"
    yield f"{office.market.mechanism} {kind}; its time is {_format_time(office, office.now_s())}"
    schedule = office.value(schedule_key(MARKET), Schedule)
    if schedule is None or not schedule.last_day:
        yield f"first trading day: {office.terms.terms[0].first_day}"
    elif schedule.days:
        first, last = schedule.days[0].day, schedule.days[-1].day
        yield f"not final yet: {first}" + (f" to {last}" if last != first else "")
    yield from describe_node(office, people)


def describe_node(office: Office, people: Sequence[Person]) -> Iterator[str]:
    """Yield lines on the ledger's node, its witness, votes and overdue work."""
    if not is_listening(rpc_socket_path(office.folder)):
        command = node_command(office.folder, office.genesis)
        if is_stepped(office.genesis):
            yield f"the clock is stepped; advance it with `{command}`"
        else:
            yield f"! the node is not running; start it: {command}"
    elif runs_by_itself(office.folder / LEDGER):
        yield from _describe_network(office)
    yield from describe_pending_keys(office, people)
    yield from (f"! {finding}" for finding in (*check_fees(office), *check_vat(office)))
    yield from (f"! {finding}" for finding in check_agreed_prices(office))
    yield from _describe_oversight(office)
    for item in list_awaiting_vote(office.folder):
        command = shlex.join(["gridpact", "validator", "proposal", "list", str(office.folder)])
        yield (
            f"! proposal {item.number} by {item.proposer} needs your vote before "
            f"{item.expires:%Y-%m-%d %H:%M}; read it: {command}"
        )
    yield from _describe_requests(office, people)
    for what, since_s, responsible in list_overdue_work(office, people):
        since = f" since {_format_time(office, since_s)}" if since_s else ""
        yield f"! overdue{since}: {what}; responsible: {responsible}"


def _format_time(office: Office, time_s: int) -> str:
    return f"{datetime.fromtimestamp(time_s, office.settings.zone):%Y-%m-%d %H:%M}"


def _describe_oversight(office: Office) -> Iterator[str]:
    waiting = describe_unconfirmed(office, list_unconfirmed_days(office))
    yield from (f"! {text}" for text in (*waiting, *check_billed_days(office)))
    if count := len(list_due_notices(office.view, MARKET, office.now_s())):
        command = shlex.join(["gridpact", "validator", "approval", "list", str(office.folder)])
        yield f"{counted(count, 'change notice')} for a partner to acknowledge; see `{command}`"


def _describe_requests(office: Office, people: Sequence[Person]) -> Iterator[str]:
    names = {person.id: person.member.name for person in people}
    for request in read_requests(office.folder):
        advice = str(request.advise_office())
        if request.is_payment and not request.missing:
            command = shlex.join(["gridpact", "validator", "approval", "book", str(office.folder)])
            advice += f" To book it now: {command}"
        yield f"! request {request.id}: {request.describe(names.get(request.member, ''))}. {advice}"


def _describe_network(office: Office) -> Iterator[str]:
    advice = f"see `{shlex.join(['gridpact', 'validator', 'doctor', str(office.folder)])}`"
    if (peers := read_peer_status(office.folder)) is None:
        yield f"! the node does not answer; {advice}"
        return
    seats = get_seats(office.genesis, office.view)
    if absent := sorted(set(seats.list_active()) - {peers.name, *peers.connected}):
        yield f"! validators that cannot be reached: {', '.join(absent)}; {advice}"


def list_overdue_work(office: Office, people: Sequence[Person]) -> list[OverdueWork]:
    """Return the market's overdue work, with the names of members."""
    names = {person.id: person.member.name for person in people if not person.is_forgotten}

    def insert_names(text: str) -> str:
        # The ledger knows members only by pseudonyms such as m1.
        return re.sub(r"\bm[0-9]+\b(?!-)", lambda match: names.get(match[0], match[0]), text)

    return [
        OverdueWork(insert_names(what), since_s, insert_names(responsible))
        for what, since_s, responsible in report_overdue_work(office.folder)
    ]
