"""The members whose billed device is silent, or has sent nothing but zeros.

Estimates fill a silent meter's slots, so no gap shows it. This view asks who signed the readings.
"""

from datetime import date, datetime, timedelta
from itertools import chain, takewhile
from typing import TYPE_CHECKING, Literal, NamedTuple, get_args

from gridpact.community.office import LEDGER, MARKET
from gridpact.community.trading.connections import name_meter
from gridpact.core.model import Phase, SlotReadings, SlotState
from gridpact.core.text.translation import Message
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.days.trading import TradedDay, TradedSlot, traded_key
from gridpact.ledger.rules.keys import UNBILLED, position_key, slot_key
from gridpact.ledger.rules.meters import active_meters
from gridpact.ledger.rules.terms import ReadingSource, get_terms_on
from gridpact.ledger.rules.timetable import DEVICE_WAIT_S, DayPlan
from gridpact.operations.view import StoreView, read_ledger

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from datetime import tzinfo

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.operations.view import LedgerView

SEARCHED_DAYS = 7
"""Whole days before the running one in which a device's last reading is searched."""
_Days = dict[str, DayPlan | None]
"""The searched days, the latest first, with the plans of those that are not final."""
_State = Literal["silent", "long-silent", "never", "zero"]


class SilentMeter(NamedTuple):
    """A member whose device needs attention."""

    member: str
    name: str
    state: _State
    """`long-silent` if the last reading is older than the search. `never` includes members without
    a device, because the ledger does not record whether anybody holds a meter's key."""
    since: datetime
    """Start of the run of missing or zero readings, as far as it was searched."""
    open_day: date | None = None
    """The earliest day with missing readings that the market still accepts."""
    deadline: datetime | None = None
    """The time until which it accepts those of `open_day`."""

    def describe(self) -> Message:
        """Return a sentence on the device, without the member's name."""
        if self.state == "never":
            return Message("No meter reader has sent a reading yet.")
        if self.state == "long-silent":
            return Message("No reading has arrived since {time} or earlier.", time=self.since)
        if self.state == "silent":
            return Message("No reading has arrived since {time}.", time=self.since)
        return Message(
            "All readings since {time} are zero. That may be true, or the reader may have lost "
            "its meter.",
            time=self.since,
        )


class _Slot(NamedTuple):
    start_s: int
    is_sent: bool
    """Whether all of the member's meters have signed a reading of their own."""
    has_energy: bool


def find_silent_meters(office: Office, people: Iterable[Person]) -> list[SilentMeter]:
    """Return those members whose device needs attention, by state and then oldest first."""
    with read_ledger(office.folder / LEDGER) as view:
        days, zone = _list_days(view), office.settings.zone
        # A view keeps all that it has read, so each member gets its own.
        results = [_assess(StoreView(view.store), days, person, zone) for person in people if days]
    order = get_args(_State).index
    return sorted(filter(None, results), key=lambda item: (order(item.state), item.since))


def bills_devices(view: LedgerView, day: date) -> bool:
    """Return whether a community's market bills its members' own devices on a day."""
    terms = get_terms_on(view, MARKET, str(day))
    return bool(terms and terms.first_day <= str(day) and terms.readings is ReadingSource.DEVICES)


def _list_days(view: LedgerView) -> _Days:
    """Return the latest days with delivered slots, as long as their terms bill devices."""
    if not (plans := view.list_plans(view.genesis.markets[0])):
        return {}
    begun = {plan.day.day: plan for plan in plans if plan.day.count(Phase.DELIVERED)}
    last = date.fromisoformat(max(begun, default=plans[0].day.day)) - timedelta(0 if begun else 1)
    days = (last - timedelta(back) for back in range(SEARCHED_DAYS + 1))
    names = map(str, takewhile(lambda day: bills_devices(view, day), days))
    return {name: begun.get(name) for name in names}


def _assess(view: LedgerView, days: _Days, person: Person, zone: tzinfo) -> SilentMeter | None:
    length_s, who = view.genesis.markets[0].slot_length_s, (person.id, person.member.name)
    slots, missing, last_sent = _walk_back(view, days, person.id), [], None
    for slot in slots:
        if slot.is_sent:
            last_sent = slot
            break
        missing.append(slot.start_s)
    # The latest slot may have ended only this moment, so the wait counts from the first one's end.
    if missing and missing[0] - missing[-1] >= DEVICE_WAIT_S:
        since = datetime.fromtimestamp(missing[-1], zone)
        party = view.party(name_meter(person.id))
        state: _State = "silent"
        if last_sent is None:
            state = "long-silent" if party and party.nonce else "never"
        plans = [plan for plan in days.values() if plan and plan.day.end_s > missing[-1]]
        if not plans:
            return SilentMeter(*who, state, since)
        deadline = datetime.fromtimestamp(plans[-1].readings_deadline_s, zone)
        return SilentMeter(*who, state, since, date.fromisoformat(plans[-1].day.day), deadline)
    sent = (slot for slot in chain([last_sent] if last_sent else [], slots) if slot.is_sent)
    zeros = list(takewhile(lambda slot: not slot.has_energy, sent))
    if len(zeros) * length_s >= SECONDS_PER_DAY:
        return SilentMeter(*who, "zero", datetime.fromtimestamp(zeros[-1].start_s, zone))
    return None


def _walk_back(view: LedgerView, days: _Days, member: str) -> Iterator[_Slot]:
    """Yield a member's delivered slots, the latest first, back to a day without its meter."""
    for day, plan in days.items():
        traded = view.get(traded_key(member, MARKET, day), TradedDay)
        settled = {slot.start_s: slot for slot in traded.slots} if traded else {}
        if plan is None:
            if not settled:
                return
            yield from map(_summarize, reversed(settled.values()))
            continue
        opened = view.get(slot_key(MARKET, plan.day.start_s), SlotState)
        meters = {meter.meter for meter in active_meters(view, member, opened)} if opened else None
        if not meters:
            return
        # A late reading leaves the settled record as it is until `final`, but displaces the
        # estimate. So only the slots with an unbilled reading need a closer look.
        contested = set(map(int, view.list_names(f"{UNBILLED}/{member}/{MARKET}/")))
        for start_s in reversed(plan.starts[: plan.day.count(Phase.DELIVERED)]):
            if start_s in settled and start_s not in contested:
                yield _summarize(settled[start_s])
            else:
                yield _read_slot(view, member, meters, start_s)


def _summarize(slot: TradedSlot) -> _Slot:
    return _Slot(slot.start_s, bool(slot.by_device), bool(slot.import_wh or slot.export_wh))


def _read_slot(view: LedgerView, member: str, meters: set[str], start_s: int) -> _Slot:
    keys = (position_key(name, member, MARKET, start_s) for name in ("readings", UNBILLED))
    stored = filter(None, (view.get(key, SlotReadings) for key in keys))
    own = [item for entry in stored for item in entry.readings if item.sender == item.meter]
    has_energy = any(reading.import_wh or reading.export_wh for reading in own)
    return _Slot(start_s, meters <= {reading.meter for reading in own}, has_energy)
