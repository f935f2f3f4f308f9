"""The log of EDA messages by metering point, and the state that follows from it."""

from datetime import date, datetime
from typing import TYPE_CHECKING

import msgspec
from msgspec.structs import replace

from gridpact.community.json_lists import read_list, write_list
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

EVENTS = "eda-messages.json"
REGISTER, REQUEST_DATA, REVOKE = "ANFORDERUNG_ECON", "ANFORDERUNG_PT", "AUFHEBUNG_CCMS"
REQUEST_LIST, CHANGE_FACTOR = "ANFORDERUNG_ECP", "ANFORDERUNG_CPF"
FULL_LIST, OPEN_END = "SENDEN_ECP", date(2099, 12, 31)
"""Programs write a missing last day as `OPEN_END` or as a later day, such as 9999-12-31."""
LISTS = (FULL_LIST, "ABSCHLUSS_ECON", "ABSCHLUSS_ECOF")
ENDINGS = ("ANTWORT_CCMS", "AUFHEBUNG_CCMC", "AUFHEBUNG_CCMI")
REJECTIONS = (
    *("ABLEHNUNG_ECON", "ABBRUCH_ECON", "ABLEHNUNG_CCMS"),
    *("ABLEHNUNG_ECP", "ABLEHNUNG_CPF"),
)
TITLES = {
    REGISTER: Message("Registration requested"),
    "ANTWORT_ECON": Message("Waiting for the member's consent"),
    "ZUSTIMMUNG_ECON": Message("The member has consented"),
    "ABLEHNUNG_ECON": Message("Registration rejected"),
    "ABBRUCH_ECON": Message("Registration cancelled"),
    **dict.fromkeys(LISTS, Message("On the participation list")),
    REQUEST_DATA: Message("Readings requested"),
    "ANTWORT_PT": Message("Request for readings accepted"),
    "ABLEHNUNG_PT": Message("Request for readings rejected"),
    REVOKE: Message("Revocation requested"),
    "ANTWORT_CCMS": Message("Revocation confirmed"),
    "ABLEHNUNG_CCMS": Message("Revocation rejected"),
    "AUFHEBUNG_CCMC": Message("Revoked by the member"),
    "AUFHEBUNG_CCMI": Message("Ended by the grid operator"),
    REQUEST_LIST: Message("Participation list requested"),
    "ABLEHNUNG_ECP": Message("Request for the participation list rejected"),
    CHANGE_FACTOR: Message("New participation factor requested"),
    "ANTWORT_CPF": Message("New participation factor confirmed"),
    "ABLEHNUNG_CPF": Message("New participation factor rejected"),
}
"""The known message codes of ebUtilities."""
_STAGES = {REGISTER: 0, REVOKE: 0, "ANTWORT_ECON": 1, "ZUSTIMMUNG_ECON": 2}
_LAST_STAGE = 3
"""The order of the messages in a conversation. All other codes end it."""
_REGISTERED, _ALREADY_REGISTERED = {"ANTWORT_ECON", "ZUSTIMMUNG_ECON", *LISTS}, 156
_REASONS = {
    56: Message("unknown metering point"),
    82: Message("invalid dates"),
    86: Message("another process is running"),
    104: Message("wrong direction"),
    156: Message("already registered"),
    172: Message("the member has declined"),
    173: Message("the member has not answered in time"),
    177: Message("no consent"),
    181: Message("unknown community ID"),
    185: Message("outside the community's area"),
    188: Message("the participation factors would exceed 100 %"),
}
"""The meanings of frequent response codes."""


class Event(msgspec.Struct, frozen=True, omit_defaults=True):
    """A sent or received message, as far as it concerns one metering point."""

    member: str
    """Empty in a request for the participation list, and in the answer to that request."""
    point: str
    """The metering point; without a member, the community id, as in EDA's own messages."""
    code: str
    time: datetime
    message_id: str
    conversation_id: str
    consent_id: str = ""
    responses: tuple[int, ...] = ()
    first_day: date | None = None
    """In a participation list, None means that the point is missing from it."""
    last_day: date | None = None
    is_unconfirmed: bool = False
    """Whether the mail server has not confirmed that it took this request."""
    community_id: str = ""
    """The id that a participation list names."""
    percent: int | None = None
    """The participation factor that a change requests, or the latest one that a list has."""
    percent_day: date | None = None
    """A day on which a listed factor applies."""
    gateway_error: str = ""
    """The reason for which EDA's gateway has rejected this request."""

    @property
    def is_request(self) -> bool:
        """Whether the office has sent the message."""
        return self.code in {REGISTER, REQUEST_DATA, REVOKE, REQUEST_LIST, CHANGE_FACTOR}

    @property
    def is_rejection(self) -> bool:
        """Whether the message shows that a request has failed and needs the office's attention."""
        return self.code in REJECTIONS or bool(self.gateway_error)

    @property
    def is_state(self) -> bool:
        """Whether the message tells if a metering point takes part."""
        return bool(self.member) and not self.code.endswith(("_PT", "_CPF"))

    @property
    def is_missing(self) -> bool:
        """Whether it is a participation list that lacks the point."""
        return self.code in LISTS and not self.first_day

    def describe(self) -> Message:
        """Return the event in words, with its days and the reasons for a rejection."""
        if self.code == FULL_LIST and not self.member:
            return Message("Participation list received")
        if self.is_missing:
            return Message("Missing from the participation list")
        parts = [TITLES[self.code]]
        if self.percent is not None:
            parts.append(Message("factor {percent} %", percent=self.percent))
        if self.first_day:
            parts.append(Message("first day {day}", day=self.first_day))
        if self.last_day:
            parts.append(Message("last day {day}", day=self.last_day))
        for number in self.responses if self.code in {*REJECTIONS, "ABLEHNUNG_PT"} else ():
            code = Message("response code {number}", number=str(number))
            parts.append(join_messages(": ", code, _REASONS.get(number, "")))
        if self.is_unconfirmed:
            parts.append(Message("the e-mail may not have been sent"))
        if self.gateway_error:
            parts.append(Message("rejected by EDA's gateway: {reason}", reason=self.gateway_error))
        return join_messages(", ", *parts)


def read_events(folder: Path, member: str = "") -> list[Event]:
    """Return the events of all members or of one, the oldest first."""
    return [
        replace(event, last_day=None) if event.last_day and event.last_day >= OPEN_END else event
        for event in read_list(folder / EVENTS, Event)
        if member in {"", event.member}
    ]


def record_events(folder: Path, new: Sequence[Event]) -> None:
    """Add events, each only once. A participation list replaces an older one of its id."""
    ordered = sorted([*read_events(folder), *new], key=_get_position)
    requests = {(event.point, event.conversation_id) for event in ordered if event.is_request}
    events: dict[tuple[str, ...], Event] = {}
    for event in ordered:
        # A list that answers a request stays, or the request would count as unanswered again.
        if event.code in LISTS and (event.point, event.conversation_id) not in requests:
            events.pop((event.member, event.point, ""), None)  # Earlier releases stored no id.
            events[event.member, event.point, event.community_id] = event
        elif event.is_request:
            events[event.member, event.point, event.message_id] = event
        else:  # A repeated message may have a later time, but is no news.
            events.setdefault((event.member, event.point, event.code, event.message_id), event)
    kept = sorted(events.values(), key=_get_position)
    write_list(folder / EVENTS, kept)


def remove_event(folder: Path, event: Event) -> None:
    """Remove a request that was not sent."""
    kept = [item for item in read_events(folder) if item.message_id != event.message_id]
    write_list(folder / EVENTS, kept)


def erase_events(folder: Path, member: str) -> None:
    """Remove a member's events."""
    if events := read_events(folder):
        write_list(folder / EVENTS, [event for event in events if event.member != member])


def list_unanswered(events: Sequence[Event]) -> list[Event]:
    """Return the requests that have no answer from the grid operator or the gateway."""
    answered = {
        item.conversation_id for item in events if item.gateway_error or not item.is_request
    }
    return [event for event in events if event.is_request and event.conversation_id not in answered]


def find_listings(events: Sequence[Event]) -> dict[tuple[str, str], Event]:
    """Return the listed participation that began last, by member and metering point."""
    listed = [event for event in events if event.code in LISTS and event.first_day]
    listed.sort(key=lambda event: event.first_day or date.min)
    return {(event.member, event.point): event for event in listed}


def drop_other_lists(events: Sequence[Event], ids: Sequence[str]) -> list[Event]:
    """Remove the lists that say nothing about a point, because it belongs to another id."""
    homes = {key: event.community_id for key, event in find_listings(events).items()}
    has_all = {event.community_id for event in events if event.code == FULL_LIST} >= set(ids)

    def counts(event: Event) -> bool:
        if home := homes.get((event.member, event.point)):
            return event.community_id == home
        return has_all or not event.is_missing  # The point may be on a list that has not come.

    return [event for event in events if len(ids) < 2 or event.code not in LISTS or counts(event)]


def find_states(events: Sequence[Event]) -> dict[tuple[str, str], Event]:
    """Return the latest event about each participation, by member and metering point."""
    events = [event for event in events if event.is_state]
    # Within a conversation the stage decides, since clocks differ and times can be equal.
    reached = {
        (event.point, event.conversation_id): _get_stage(event)
        for event in sorted(events, key=_get_stage)
    }
    states: dict[tuple[str, str], Event] = {}
    for event in events:
        before = states.get((event.member, event.point))
        # A list that lacks an ended point only confirms the end, and does not name its day.
        is_repeat = before and before.code in ENDINGS and before.last_day and event.is_missing
        # A list need not have a participation that has yet to begin.
        if before and before.code in LISTS and before.first_day and event.is_missing:
            is_repeat = before.first_day > event.time.date()
        # A failed registration is the reason why a list lacks the point, so its warning stays.
        if before and before.is_rejection and before.code.endswith("_ECON") and event.is_missing:
            is_repeat = True
        # The answer "already registered" to a second request leaves the first one in force.
        if before and _ALREADY_REGISTERED in event.responses and event.code in REJECTIONS:
            is_repeat = before.code in _REGISTERED and not before.is_missing
        if not is_repeat and _get_stage(event) == reached[event.point, event.conversation_id]:
            states[event.member, event.point] = event
    return states


def _get_stage(event: Event) -> int:
    return _STAGES.get(event.code, _LAST_STAGE)


def _get_position(event: Event) -> tuple[float, int, str]:
    """Return a key by which the order of events does not depend on that of their arrival."""
    return event.time.timestamp(), list(TITLES).index(event.code), event.message_id
