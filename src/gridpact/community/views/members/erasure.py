"""The obstacles to a member's erasure, and the progress of erasures."""

from collections.abc import Iterator
from datetime import date, timedelta

from gridpact.community.billing.day_endings import list_history_days, list_old_days, precedes_market
from gridpact.community.billing.issue_log import list_unreplaced, read_closed_bills
from gridpact.community.findings import Finding, Level
from gridpact.community.member_types import Person
from gridpact.community.members.directory import read_people
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import MARKET, Office
from gridpact.community.payments.ledger_balances import sum_pending_nano
from gridpact.community.payments.other_items import read_shares
from gridpact.community.readings.copies import list_remaining
from gridpact.community.readings.staleness import find_stale_days
from gridpact.community.views.corrections.pending import list_waiting_rows
from gridpact.community.views.trading.allowances import list_allowance_obstacles
from gridpact.core.model import Phase, SlotState
from gridpact.core.text.translation import DayRange, Message, Money
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.days.goods import GOODS_DAY, goods_day_key
from gridpact.ledger.days.trading import traded_key
from gridpact.ledger.days.types import energy_key, member_day_key
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.meters import active_meters
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.terms import is_date
from gridpact.ledger.supply.bills import parse_seller
from gridpact.operations.erasures import list_outstanding, read_requests


def describe_erasures(office: Office, member: str = "") -> Iterator[Message]:
    """Yield the outstanding steps of all erasures, or the full status of one member's erasure."""
    view = office.view
    former = [seat.name for seat in get_seats(office.genesis, view).former]
    requests = read_requests(view)
    # A backup from before the erasure brings the member back into the office's records.
    for person in read_people(office.folder) if requests and not member else ():
        if person.id in requests and not person.is_forgotten:
            yield Message(
                "{member} was erased on the ledger, but is still in the office's database. Erase "
                "the member again.",
                member=person.id,
            )
    for erased, request in requests.items():
        outstanding = list_outstanding(view, request)
        if member != erased and (member or not outstanding):
            continue
        yield Message(
            "Erasure of {member}: confirmed by {confirmed}; outstanding: {outstanding}.",
            member=erased,
            confirmed=", ".join(request.confirmed) or Message("nobody"),
            outstanding=", ".join(outstanding) or Message("nobody"),
        )
        if removed := [name for name in former if name not in request.confirmed]:
            yield Message(
                "Former validators receive no request. Ask them to delete their folders: {names}.",
                names=", ".join(removed),
            )
    for item in list_remaining(office.folder):
        if member in ("", item.member):
            yield Message(
                "{file} may still have data of {member}. Delete it, or remove the data from it.",
                file=item.path,
                member=item.member,
            )
    if member and office.settings.mailbox.server:
        yield Message(
            "The mailbox at {server} may still have e-mails with readings of {member}. Delete "
            "them there.",
            server=office.settings.mailbox.server,
            member=member,
        )


def list_days_to_end(office: Office, person: Person, today: date | None) -> list[date]:
    """Return the days that a member's erasure ends: the old ones up to its last readings.

    A member need not wait for the time that began with the invoice. In a market, a close has
    already ended these days. Nobody waits for the days before the first billed one, unless they
    were traded.
    """
    if today is None:
        return []
    history = list_history_days(office, office.settings.first_billed_day or date.min)
    days = [day for day in history if precedes_market(office, day)]
    if not get_mode(office).has_voted_term:
        days += list_old_days(office, today)
    last_day = max(_list_member_days(office, person), default=date.min)
    return [day for day in days if day <= last_day]


def check_erasure(office: Office, person: Person, today: date) -> Iterator[Finding]:
    """Yield the consequences that a person confirms before an erasure that is possible."""
    if person.is_forgotten or any(list_obstacles(office, person, today)):
        return
    text = Message(
        "An erasure cannot be undone, and the member can still dispute recent direct debits. "
        "Export the data first if you may need the proof of the mandate, or if the member has "
        "asked for a copy."
    )
    yield Finding("erasure_final", Level.CONFIRM, text)
    if days := list_days_to_end(office, person, today):
        text = Message(
            "Afterwards, nobody's readings of these days can be corrected: {days}.",
            days=DayRange(days[0], days[-1]),
        )
        yield Finding("erasure_ends_days", Level.NOTE, text)


def list_obstacles(office: Office, person: Person, today: date | None = None) -> Iterator[Message]:
    """Yield the reasons why a member cannot be erased yet.

    Args:
        today: the day of the erasure; without it, every open day of the member is an obstacle.
    """
    view = office.view
    yield from get_mode(office).list_erasure_obstacles(person)
    # The slots on disk are archived, and so final.
    slots = (entry.value for _, entry in office.entries.list_loaded("slot"))
    if open_days := [
        slot.tariff.billing_day
        for slot in slots
        if isinstance(slot, SlotState)
        and slot.phase < Phase.FINAL
        and active_meters(view, person.id, slot)
    ]:
        yield Message(
            "The member takes part on {day}, which is not final yet. End the membership, "
            "and wait until that day has been invoiced.",
            day=date.fromisoformat(max(open_days)),
        )
    ending = list_days_to_end(office, person, today)
    if days := [day for day in _list_member_days(office, person) if day not in ending]:
        yield _explain_open_day(office, days[-1])
    if ending and (stale := find_stale_days(office, read_people(office.folder)).keys() & ending):
        yield Message(
            "Members, prices or readings have changed since {day} was settled. Import the member "
            "table again first.",
            day=min(stale),
        )
    yield from list_allowance_obstacles(view, person.id)
    closed, ending_periods = read_closed_bills(office), set(map(office.settings.period, ending))
    for period in closed:
        for bill, document in list_unreplaced(closed, period):
            if period in ending_periods or person.id in (bill.member, parse_seller(bill.bill)):
                yield Message(
                    "{number} is cancelled and has no replacement yet. Close {period} again first.",
                    number=document.number,
                    period=period,
                )
    if list_waiting_rows(office, person.id):
        yield Message(
            "A correction or a manual row waits for the member. Close the next period first."
        )
    if (shares := read_shares(office.folder).get(person.id)) and shares.held_cents:
        yield Message(
            "The member holds shares of {amount}. Repay them first, under Reports (on the command "
            "line: `gridpact community opening --shares repaid`).",
            amount=Money(shares.held_cents * NANO_PER_CENT, office.settings.currency),
        )
    account = office.value(account_key(person.id), Account)
    balance_nano = account.available_nano if account else 0
    if office.settings.first_billed_day:  # The erasure takes back the amounts of earlier days.
        balance_nano += sum_pending_nano(office, person.id)
    # A market's slots post to daily bills, which are copied onto those of periods.
    own = (key for key in office.entries.bills if key.member == person.id and not is_date(key.name))
    bills = (key for key in own if office.settings.bills_period(key.period))
    if periods := sorted(key.name for key in bills if key not in office.entries.issued):
        names = ", ".join(dict.fromkeys(name.partition(".from-")[0] for name in periods))
        yield Message("The member has a bill for {periods}. Close it first.", periods=names)
    elif balance_nano:
        amount = Money(abs(balance_nano), office.settings.currency)
        if balance_nano < 0:
            yield Message(
                "The member owes {amount}. Book the payment first, or write it off (on the "
                "command line: `gridpact community bank write-off`).",
                amount=amount,
            )
        else:
            yield Message(
                "The member is owed {amount}. Book the payout first, or write it off (on the "
                "command line: `gridpact community bank write-off`).",
                amount=amount,
            )


def _list_member_days(office: Office, person: Person) -> list[date]:
    """Return the days of which the ledger's state has a member's readings or results, in order."""
    return [
        day
        for day in office.entries.list_days("energy", "member-day", "traded-day", GOODS_DAY)
        if any(
            make_key(person.id, MARKET, day.isoformat()) in office.entries
            for make_key in (energy_key, member_day_key, traded_key, goods_day_key)
        )
    ]


def _explain_open_day(office: Office, day: date) -> Message:
    end = day + timedelta(days=office.settings.correction_days + 1)
    if get_mode(office).has_voted_term:
        return Message(
            "The energy of {day} can still be corrected. On or after {end}, close any billing "
            "period, and then erase the member.",
            day=day,
            end=end,
        )
    return Message(
        "The energy of {day} can still be corrected. Erase the member on or after {end}, once "
        "that day is invoiced.",
        day=day,
        end=end,
    )
