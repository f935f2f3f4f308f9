"""Incoming messages: CMNotification, CPNotification, CMRevoke, ECMPList and EDASendError."""

import re
from datetime import date, datetime
from functools import partial
from typing import TYPE_CHECKING, NamedTuple
from xml.etree.ElementTree import Element, ParseError, fromstring

from msgspec.structs import replace

from gridpact.community.eda.events import FULL_LIST, LISTS, OPEN_END, TITLES, Event
from gridpact.community.eda.requests import ZONE
from gridpact.community.member_types import key_of
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.community.member_types import Holding
    from gridpact.community.settings import Eda

type Holders = Mapping[str, Sequence[tuple[str, Holding]]]
"""The members' ids with their terms, by metering point."""

SIGNATURE = re.compile(
    rb"<(\w+:)?(CMNotification|CPNotification|CMRevoke|ECMPList|EDASendError)[\s>]"
)
HEAD_BYTES, BYTES_MAX = 2000, 10_000_000
_REASON_LENGTH_MAX = 500


class Answer(NamedTuple):
    """The content of an incoming message."""

    events: list[Event]
    unknown_points: list[str]
    """The listed metering points that no member has."""
    names_points: bool
    """Whether the message names a metering point, by which an erasure finds its file."""


def normalize_point(point: str) -> str:
    """Return a metering point as EDA writes it."""
    return key_of(point).upper()


def find_holder(holders: Holders, point: str, day: date | None) -> tuple[str, Holding]:
    """Return the member who has a metering point on a day, or else its latest holder."""

    def rank(pair: tuple[str, Holding]) -> tuple[bool, bool, date, date]:
        holding = pair[1]
        has_day = day is not None and holding.first_day <= day <= holding.last_day
        return holding.state != "refused", has_day, holding.last_day, holding.first_day

    return max(holders[point], key=rank)


def parse_answer(
    data: bytes, eda: Eda, mode: str, holders: Holders, requests: Mapping[str, Event]
) -> Answer:
    """Read a message that is addressed to this community.

    Args:
        requests: the office's requests by the id of their conversation.
    Raises:
        InputError: the message is damaged, unknown, or meant for somebody else.
    """
    try:
        if len(data) > BYTES_MAX or b"<!DOCTYPE" in data or b"\0" in data:
            raise _reject(Message("It is too large, or has a DOCTYPE."))
        root = fromstring(data)  # noqa: S314 (without a DOCTYPE, there are no entities)
        if root.tag.endswith("EDASendError"):
            return _read_gateway_error(root, requests)
        _check_routing(root, eda, mode)
        return _read_events(root, eda, holders, requests)
    except (ParseError, ValueError, LookupError, OverflowError) as error:
        raise _reject(Message("It is damaged: {error}.", error=str(error)[:100])) from error


def _read_gateway_error(root: Element, requests: Mapping[str, Event]) -> Answer:
    """Return the request that the gateway has not delivered, together with the reason."""
    # The reason is printed in terminals, so it must have no control characters.
    text = "".join(char if char.isprintable() else " " for char in _get_text(root, "ReasonText"))
    reason = " ".join(text.split())[:_REASON_LENGTH_MAX].rstrip(".") or "?"
    match = re.search(r"MessageId=(\w+)", _get_text(root, "MailSubject"))
    request = requests.get((match[1] if match else _get_text(root, "MessageId")).upper())
    if request is None:
        raise _reject(
            Message("EDA's gateway has rejected an unknown request: {reason}.", reason=reason)
        )
    return Answer([replace(request, gateway_error=reason, is_unconfirmed=False)], [], False)


def _check_routing(root: Element, eda: Eda, mode: str) -> None:
    directory = root.find("{*}MarketParticipantDirectory")
    ids = eda.community_ids
    for name, value, expected in (
        ("DocumentMode", "" if directory is None else directory.get("DocumentMode", ""), [mode]),
        ("Receiver", _get_text(root, "Receiver/{*}MessageAddress"), [eda.participant_id]),
        ("ECID", _get_text(root, "ECID") or ids[0], ids),
    ):
        if value.upper() not in expected:
            text = Message(
                "Its {name} is {value} instead of {expected}.",
                name=name,
                value=repr(value[:40]),
                expected=", ".join(expected),
            )
            raise _reject(text)


def _read_events(
    root: Element, eda: Eda, holders: Holders, requests: Mapping[str, Event]
) -> Answer:
    code, conversation_id = _get_text(root, "MessageCode"), _get_text(root, "ConversationId")
    created = datetime.fromisoformat(_get_text(root, "DocumentCreationDateTime"))
    created = created.replace(tzinfo=created.tzinfo or ZONE).astimezone(ZONE)
    make_event = partial(
        Event,
        code=code,
        time=created,
        message_id=_get_text(root, "MessageId"),
        conversation_id=conversation_id,
    )
    # Some grid operators confirm a new factor with a list of the changed point.
    is_list = root.tag.endswith("ECMPList") and code != "ANTWORT_CPF"
    if code not in TITLES or make_event("", "").is_request or is_list != (code in LISTS):
        raise _reject(Message("Its message code {code} is not supported.", code=repr(code[:40])))
    request, events = requests.get(conversation_id), []
    if is_list:
        asked_id = request.point if request and not request.member else ""
        community_id = _get_text(root, "ECID").upper() or asked_id
        make_event = partial(make_event, community_id=community_id)
        if asked_id:
            events.append(make_event("", asked_id))
        rows = {
            normalize_point(_get_text(row, "MeteringPoint")): row
            for row in root.iterfind(".//{*}MPListData")
        }
        operator = _get_text(root, "Sender/{*}MessageAddress").upper()
        for point in holders:
            if (row := rows.get(point)) is not None:
                # Each change of the factor begins a new part with the same activation day.
                part = max(row.findall("{*}MPTimeData"), key=lambda p: _get_text(p, "DateFrom"))
                first, last = _read_span(part)
                member, _ = find_holder(holders, point, last or max(first, created.date()))
                event = make_event(member, point, first_day=first, last_day=last)
                if factor := _get_text(part, "ECPartFact"):
                    day = max(_read_day(part, "DateFrom") or first, created.date())
                    day = min(day, last or date.max)
                    event = replace(event, percent=round(float(factor)), percent_day=day)
                events.append(replace(event, consent_id=_get_text(row, "ConsentId")))
            elif code == FULL_LIST and (eda.operator_id or point[:8]) == operator:
                member, _ = find_holder(holders, point, created.date())
                events.append(make_event(member, point))
        return Answer(events, sorted(rows.keys() - holders.keys()), bool(rows))
    for part in root.findall(".//{*}ResponseData") or root.findall(".//{*}MPListData") or [root]:
        point = normalize_point(_get_text(part, "MeteringPoint"))
        last_day = _read_day(part, "ConsentEnd")
        if request and point in {"", request.point}:
            member, point = request.member, request.point
            last_day = last_day or (request.last_day if code == "ANTWORT_CCMS" else None)
        elif point in holders:
            member, _ = find_holder(holders, point, last_day)
        else:
            raise _reject(Message("It concerns no request and no metering point of a member."))
        event = make_event(
            member,
            point,
            consent_id=_get_text(part, "ConsentId"),
            responses=tuple(int(item.text or "") for item in part.iterfind("{*}ResponseCode")),
            last_day=last_day,
        )
        events.append(event)
    return Answer(events, [], bool(_get_text(root, "MeteringPoint")))


def _read_span(part: Element) -> tuple[date, date | None]:
    """Return the first and the last day of the participation that ends with a part."""
    first = date.fromisoformat(_get_text(part, "DateActivate")[:10])
    last = min(_read_day(part, name) or date.max for name in ("DateDeactivate", "DateTo"))
    return first, None if last >= OPEN_END else last


def _read_day(element: Element, name: str) -> date | None:
    text = _get_text(element, name)
    return date.fromisoformat(text[:10]) if text else None  # A zone may follow the date.


def _get_text(element: Element, name: str) -> str:
    return (element.findtext(f".//{{*}}{name}") or "").strip()


def _reject(text: Message) -> InputError:
    return InputError([Problem("", text)])
