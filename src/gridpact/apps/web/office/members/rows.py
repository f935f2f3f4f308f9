"""The rows of the member list: each member's status, balance and energy, problems first."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import date, datetime, timedelta
from threading import Lock
from typing import Literal, NamedTuple, get_args
from unicodedata import normalize

from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.apps.web.office.members.lookup import PATH
from gridpact.apps.web.office.payments.amount_links import choose_next_step
from gridpact.community.member_types import Member, Person
from gridpact.community.members.sites import Site
from gridpact.community.modes.lookup import get_mode
from gridpact.community.views.energy.types import Totals
from gridpact.community.views.payments.finances import read_finances
from gridpact.community.views.payments.open_amounts import OpenAmount
from gridpact.community.views.readings.completeness import assess_days
from gridpact.community.views.readings.devices.silence import find_silent_meters
from gridpact.community.views.snapshot import Snapshot
from gridpact.core.text.translation import Message

Status = Literal["overdue", "silent", "missing", "pending", "upcoming", "active", "former"]
"""Member statuses, in the order of the list."""
_CHIPS: dict[Status, tuple[Message, str]] = {
    "overdue": (Message("Overdue"), "bad"),
    "silent": (Message("Check reader"), "wait"),
    "missing": (Message("Readings missing"), "wait"),
    "pending": (Message("Awaiting consent"), "wait"),
    "upcoming": (Message("Starts later"), ""),
    "active": (Message("Active"), "ok"),
    "former": (Message("Former member"), ""),
}
_NO_ENERGY = Totals()


class MemberRowState(NamedTuple):
    """A member's state, which does not depend on the days for which energy is shown."""

    person: Person
    site: Site
    statuses: tuple[Status, ...]
    """The member's statuses, the most urgent first."""
    owed_cents: int
    """The open amount; positive if the member owes it, negative if the community does."""
    pays_by_debit: bool
    action: tuple[Message, str]
    """The label and the page of the most useful next step."""
    search_text: str

    @property
    def chip(self) -> tuple[Message, str]:
        """The label and the tone of the most urgent status."""
        return _CHIPS[self.statuses[0]]

    @property
    def feeds_in(self) -> bool:
        """Whether the member has a plant or a metering point that only feeds in."""
        holdings = self.person.member.holdings
        return bool(self.site.plant_w) or any(h.gives and not h.takes for h in holdings)


class MemberRow(NamedTuple):
    """A row of the list."""

    standing: MemberRowState
    energy: Totals

    @property
    def is_producer(self) -> bool:
        """Whether the member feeds in. Without directions in the table, only readings show it."""
        return self.standing.feeds_in or self.energy.export_wh > 0


def list_rows(context: RequestContext, first: date, last: date) -> list[MemberRow]:
    """Return all members with their energy on these days, problems first."""
    energy = context.folder.history.sum_members(first, last)
    standings = read_standings(context.community.read(), context.now)
    return [MemberRow(item, energy.get(key, _NO_ENERGY)) for key, item in standings.items()]


_latest: dict[tuple[object, ...], dict[str, MemberRowState]] = {}
_lock = Lock()


def read_standings(snapshot: Snapshot, now: datetime) -> Mapping[str, MemberRowState]:
    """Return the members' states by id, reusing them until the office writes."""
    # A market settles a day's last slots without the office, so the result also expires hourly.
    key = snapshot.office.folder, snapshot.office_marks, now.date(), now.hour
    with _lock:
        if key not in _latest:
            _latest.clear()
            _latest[key] = _compute_standings(snapshot, now.date())
        return _latest[key]


def _compute_standings(snapshot: Snapshot, today: date) -> dict[str, MemberRowState]:
    amounts = defaultdict(list)
    for amount in read_finances(snapshot, today).open_amounts:
        amounts[amount.member].append(amount)
    gaps, sites = (
        _find_first_gaps(snapshot, today),
        get_mode(snapshot.office).read_sites(snapshot.members),
    )
    silent = {meter.member for meter in find_silent_meters(snapshot.office, snapshot.members)}
    can_debit, standings = bool(snapshot.office.settings.sender.creditor_id), []
    for person in snapshot.members:
        member, own, party = person.member, amounts[person.id], person.member.party
        statuses = _list_statuses(
            member, own, today, has_gaps=person.id in gaps, is_silent=person.id in silent
        )
        action = Message("Open", context="verb"), f"{PATH}/{person.id}"
        if statuses[0] == "overdue":
            action = choose_next_step(own[0])
        elif statuses[0] == "missing":
            action = Message("Fill gaps"), f"/office/readings?month={gaps[person.id]:%Y-%m}"
        texts = (person.id, party.id, party.name, party.street, party.town, party.email, party.iban)
        search_text = " ".join((*texts, *(holding.point for holding in member.points))).casefold()
        owed_cents = sum(amount.due.cents for amount in own)
        by_debit = can_debit and member.mandate is not None
        standings.append(
            MemberRowState(
                person, sites[person.id], statuses, owed_cents, by_debit, action, search_text
            )
        )
    order = get_args(Status)
    standings.sort(
        key=lambda item: (
            order.index(item.statuses[0]),
            -item.owed_cents if item.statuses[0] == "overdue" else 0,
            normalize("NFKD", item.person.member.name.casefold()),  # sorts ä with a
        )
    )
    return {item.person.id: item for item in standings}


def _list_statuses(
    member: Member, amounts: Sequence[OpenAmount], today: date, *, has_gaps: bool, is_silent: bool
) -> tuple[Status, ...]:
    is_pending = any(holding.state != "refused" for holding in member.outside)
    is_active = any(holding.first_day <= today <= holding.last_day for holding in member.holdings)
    is_upcoming = any(holding.first_day > today for holding in member.holdings)
    applies: dict[Status, bool] = {
        "overdue": any(amount.state == "overdue" for amount in amounts),
        "silent": is_silent,
        "missing": has_gaps,
        "pending": is_pending,
        "upcoming": is_upcoming and not is_active,
        "active": is_active,
        "former": not (is_pending or is_active or is_upcoming),
    }
    return tuple(status for status, is_true in applies.items() if is_true)


def _find_first_gaps(snapshot: Snapshot, today: date) -> dict[str, date]:
    """Return the first day on which each member lacks readings while other meters have them."""
    days = assess_days(snapshot.office, snapshot.members, date.min, today - timedelta(1), today)
    return {
        meter.member: coverage.day
        for coverage in reversed(days)
        if len(coverage.missing) < coverage.meter_count
        for meter in coverage.missing
    }
