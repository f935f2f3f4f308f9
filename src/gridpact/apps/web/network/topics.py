"""The main topic of a block, reduced to what visitors may see, and its wording."""

from collections import defaultdict
from collections.abc import Sequence
from datetime import date, datetime
from enum import IntEnum, auto
from typing import NamedTuple

from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.apps.web.market.auction import read_auction
from gridpact.apps.web.market.privacy import is_anonymous
from gridpact.apps.web.market.reader import MARGINAL_PRICING
from gridpact.apps.web.network.contents import get_category
from gridpact.core.codec import decode
from gridpact.core.model import Phase, SlotState, Verdict
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CENT
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.kernel.envelope import Envelope, open_payload
from gridpact.ledger.rules.keys import metering_key, slot_key
from gridpact.ledger.rules.terms import is_date
from gridpact.ledger.rules.transactions import BatchPayload, Kind, MovePhase, PlaceOrderBatch
from gridpact.operations.view import StoreView


class Subject(IntEnum):
    """The subjects of transactions. A block is named after the first that it has."""

    INVOICES = auto()
    FINAL_DAY = auto()
    ELECTION = auto()
    RELEASE = auto()
    CONFIRMATION = auto()
    CLEARING = auto()
    BALLOTS = auto()
    BACKING = auto()
    DAY_BILLS = auto()
    SHARING = auto()
    ORDERS = auto()
    DAY_READINGS = auto()
    READINGS = auto()
    MEMBERS = auto()
    TARIFF = auto()
    OTHER = auto()
    SETTLEMENT = auto()
    OPENING = auto()
    ROUTINE = auto()
    """Barriers and the remaining phases, which only mark the passing of time."""
    REJECTED = auto()


_SUBJECTS = {
    Kind[name]: subject
    for subject, names in {
        Subject.INVOICES: "ISSUE_DOCUMENTS",
        Subject.ELECTION: "CONFIRM_ELECTION",
        Subject.RELEASE: "RELEASE_READINGS",
        Subject.CONFIRMATION: "CONFIRM_READINGS",
        Subject.BALLOTS: "BALLOT",
        Subject.BACKING: "BACK_VALIDATOR",
        Subject.DAY_BILLS: "BILL_DAY",
        Subject.SHARING: "SETTLE_DAY SETTLE_TIMED_DAY SETTLE_GRID_DAY",
        Subject.ORDERS: "ORDER ORDER_BATCH SEALED_ORDER BID STEPPED_BID",
        Subject.DAY_READINGS: "DAY_ENERGY MARKED_DAY_ENERGY OVERRIDE_DEVICES",
        Subject.READINGS: "READING READING_BATCH",
        Subject.MEMBERS: "REGISTER_PARTICIPANT",
        Subject.TARIFF: "TARIFF DAY_TARIFF",
        Subject.ROUTINE: "BARRIER",
    }.items()
    for name in names.split()
}
_PHASES = {
    Phase.OPEN: Subject.OPENING,
    Phase.CLEARED: Subject.CLEARING,
    Phase.SETTLED: Subject.SETTLEMENT,
    Phase.FINAL: Subject.FINAL_DAY,
}
_OF_DAYS = {Subject.FINAL_DAY, Subject.OPENING, Subject.DAY_READINGS, Subject.TARIFF}
LISTED_SLOTS_MAX = 20
"""Number of slots above which a title names their day; a day has at least 23 hourly slots."""


class Topic(NamedTuple):
    """The most notable transactions of a block, reduced to the facts that visitors may see."""

    subject: Subject
    category: Message
    transactions: int
    """Number of the transactions or orders; 0 if they concern too few members to be public."""
    times: tuple[int, ...] | tuple[date, ...]
    """The slot starts or the days that they concern, sorted."""
    price_micro_per_kwh: int | None = None
    """Mean price of a cleared slot; None if nothing was traded, or if it is hidden."""


class _Entry(NamedTuple):
    member: str
    starts_s: Sequence[int]
    day: str
    size: int = 1
    """Number of orders in a batch of orders, and otherwise 1."""


def read_topic(view: StoreView, height: int, *, shows_everything: bool) -> Topic:
    """Return the topic of a block that has transactions."""
    groups: dict[tuple[Subject, Message], list[_Entry]] = defaultdict(list)
    for stored in view.store.transactions(height):
        if stored.verdict == Verdict.ACCEPTED:
            envelope = decode(Envelope, stored.envelope)
            subject, entry = _read_entry(view, envelope, stored.sealed)
            groups[subject, get_category(envelope.kind)].append(entry)
    if not groups:
        return Topic(Subject.REJECTED, Message("Rejected transactions"), 0, ())
    subject, category = min(groups, key=lambda key: (key[0], -len(groups[key])))
    entries = groups[subject, category]
    is_counted = shows_everything or is_anonymous({entry.member for entry in entries})
    starts_s = tuple(sorted({start_s for entry in entries for start_s in entry.starts_s}))
    days = tuple(sorted({date.fromisoformat(e.day) for e in entries if is_date(e.day)}))
    price = None
    if subject is Subject.CLEARING and len(starts_s) == 1:
        price = _read_price(view, starts_s[0], shows_everything=shows_everything)
    count = sum(entry.size for entry in entries) if is_counted else 0
    return Topic(subject, category, count, days or starts_s, price)


def _read_entry(
    view: StoreView, envelope: Envelope, sealed: bytes | None
) -> tuple[Subject, _Entry]:
    subject = _SUBJECTS.get(Kind(envelope.kind), Subject.OTHER)
    if subject is Subject.OTHER and envelope.kind != Kind.PHASE:
        return subject, _Entry(envelope.sender, range(0), "")
    body = decode(KINDS[envelope.kind].body, envelope.public)
    length_s = view.genesis.markets[0].slot_length_s
    if isinstance(body, MovePhase):
        starts_s = range(body.first_start_s, body.first_start_s + body.slots * length_s, length_s)
        return _PHASES.get(body.phase, Subject.ROUTINE), _Entry("", starts_s, "")
    if isinstance(body, PlaceOrderBatch):
        return subject, _Entry(envelope.sender, body.slot_starts_s, "", len(body.slot_starts_s))
    # The office or a meter may send in a member's name, and the body then says whose.
    member = getattr(body, "participant", "") or getattr(body, "owner", envelope.sender)
    start_s = getattr(body, "slot_start_s", None) or getattr(body, "first_start_s", None)
    # Only its payload tells whether a batch has one slot or a whole day.
    is_batch = envelope.kind == Kind.READING_BATCH
    slots = len(open_payload(BatchPayload, sealed).readings) if is_batch and sealed else 1
    starts_s = range(start_s, start_s + slots * length_s, length_s) if start_s else range(0)
    return subject, _Entry(member, starts_s, getattr(body, "day", ""))


def _read_price(view: StoreView, start_s: int, *, shows_everything: bool) -> int | None:
    """Return a slot's mean price under the conditions on which the market page shows it."""
    market = view.genesis.markets[0]
    slot = view.get(slot_key(market.market, start_s), SlotState)
    if slot is None or slot.phase < Phase.CLEARED or not slot.traded_wh:
        return None
    if not shows_everything:
        members = view.list_names(metering_key(""))
        is_public = read_auction(view, market.market, start_s, members).is_public
        if market.mechanism in MARGINAL_PRICING or not is_public:
            return None
    return slot.turnover_nano // slot.traded_wh


def describe_topic(topic: Topic, context: RequestContext) -> Message:
    """Return the title of a block, such as "97 orders for 13:15"."""
    count, time = topic.transactions, _format_times(topic, context)
    if topic.price_micro_per_kwh is not None:
        cents = context.translator.format_fraction(topic.price_micro_per_kwh, MICRO_PER_CENT, 1)
        price = f"{cents}\N{NO-BREAK SPACE}{get_price_unit(context.site.currency)}"
        return Message("{time} cleared at {price}", time=time, price=price)
    counted = {
        Subject.INVOICES: Message(
            "Invoice of {count} member", "Invoices of {count} members", count=count
        ),
        Subject.BALLOTS: Message("{count} ballot cast", "{count} ballots cast", count=count),
        Subject.BACKING: Message(
            "{count} member chose a validator to back",
            "{count} members chose a validator to back",
            count=count,
        ),
        Subject.ORDERS: Message(
            "{count} order for {time}", "{count} orders for {time}", count=count, time=time
        ),
        Subject.READINGS: Message(
            "{count} reading for {time}", "{count} readings for {time}", count=count, time=time
        ),
        Subject.MEMBERS: Message("{count} member joined", "{count} members joined", count=count),
    }
    plain = {
        Subject.FINAL_DAY: Message("{time} is final", time=time),
        Subject.ELECTION: Message("Election result confirmed"),
        Subject.RELEASE: Message("Readings of {day} accepted by a partner", day=time),
        # Only the payload tells whether the witness has found differences, and that is not public.
        Subject.CONFIRMATION: Message("Readings of {day} checked by the witness", day=time),
        Subject.CLEARING: Message("{time} cleared", time=time),
        Subject.BALLOTS: Message("Ballots cast"),
        Subject.BACKING: Message("Choice of a validator to back"),
        Subject.DAY_BILLS: Message("{time} put on the bills", time=time),
        Subject.SHARING: Message("Energy of {day} shared out", day=time),
        Subject.ORDERS: Message("Orders for {time}", time=time),
        Subject.DAY_READINGS: Message("Readings of {day}", day=time),
        Subject.READINGS: Message("Readings for {time}", time=time),
        Subject.TARIFF: Message("Grid prices for {day}", day=time),
        Subject.SETTLEMENT: Message("{time} settled", time=time),
        Subject.OPENING: Message("Trading opened for {time}", time=time),
    }
    is_series = topic.subject is Subject.READINGS and len(topic.times) > 1  # counted in batches
    titles = plain | counted if count and not is_series else plain
    return titles.get(topic.subject, topic.category)


def _format_times(topic: Topic, context: RequestContext) -> str:
    """Return a slot's time, a few slots' span, or else the days."""
    translator, zone = context.translator, context.now.tzinfo
    ends = [
        time if isinstance(time, date) else datetime.fromtimestamp(time, zone)
        for time in (*topic.times[:1], *topic.times[-1:])
    ]
    moments = [end for end in ends if isinstance(end, datetime)]
    days = [moment.date() for moment in moments] or ends
    texts = [translator.format_date(day, year=False) for day in days]
    is_whole_day = topic.subject in _OF_DAYS or len(topic.times) > LISTED_SLOTS_MAX
    if moments and not is_whole_day and days[0] == days[1]:
        span = "\N{EN DASH}".join(dict.fromkeys(map(translator.format_time, moments)))
        return span if days[0] == context.today else f"{texts[0]}, {span}"
    return " \N{EN DASH} ".join(dict.fromkeys(texts))
