"""Recording of the EDA answers and the gateway's error reports in the inbox."""

from typing import TYPE_CHECKING

from gridpact.community.actions.succession.rehearsal import is_copy
from gridpact.community.eda.answers import (
    BYTES_MAX,
    HEAD_BYTES,
    SIGNATURE,
    normalize_point,
    parse_answer,
)
from gridpact.community.eda.events import read_events, record_events
from gridpact.community.findings import Finding, Level, list_stops
from gridpact.community.members.directory import read_people
from gridpact.community.readings.inbox import IMPORTED, INBOX, is_complete, move_file, scan_inbox
from gridpact.core.errors import InputError, shown
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.eda.answers import Holders
    from gridpact.community.member_types import Holding
    from gridpact.community.office import Office

_POINTS_MAX = 10
"""Number of metering points that a warning names."""


def read_answers(office: Office, now_s: float, min_age_s: int) -> tuple[int, dict[str, Finding]]:
    """Record and archive the inbox's EDA answers; return their number, and findings by file name.

    An answer that cannot be used stays in the inbox, which then holds it for a person.
    """
    folder, eda = office.folder, office.settings.eda
    files = scan_inbox(folder) if eda.participant_id else {}
    contents = {
        path: data
        for path, state in files.items()
        if is_complete(state, now_s, min_age_s) and (data := _read_if_answer(path))
    }
    if not contents:
        return 0, {}
    holders = list_holders(folder)
    requests = {event.conversation_id: event for event in read_events(folder) if event.is_request}
    answers, findings = {}, {}
    for path, data in contents.items():
        try:
            answers[path] = parse_answer(data, eda, get_document_mode(office), holders, requests)
        except InputError as error:
            head = Message("The EDA message {name} was not used.", name=path.name)
            text = join_messages(" ", head, list_stops(error)[0].message)
            findings[path.name] = Finding("eda_answer_unused", Level.WARNING, text)
    if answers:
        record_events(folder, [event for answer in answers.values() for event in answer.events])
    for path, answer in answers.items():
        for event in answer.events:
            if event.gateway_error:
                text = join_messages(": ", event.point, event.describe())
                findings[path.name] = Finding("eda_gateway_error", Level.WARNING, text)
        if points := answer.unknown_points:
            text = Message(
                "The participation list {name} has metering points that no member has ({number}): "
                "{points}.",
                name=path.name,
                number=len(points),
                points=", ".join(map(shown, points[:_POINTS_MAX]))
                + (", …" if points[_POINTS_MAX:] else ""),
            )
            findings[path.name] = Finding("eda_unknown_points", Level.WARNING, text)
        if answer.names_points:
            move_file(path, folder / INBOX / IMPORTED)
        else:  # It may have the member's name, and an erasure could not find it.
            path.unlink(missing_ok=True)
    return len(answers), findings


def _read_if_answer(path: Path) -> bytes:
    try:
        with path.open("rb") as file:
            head = file.read(HEAD_BYTES)
            return head + file.read(BYTES_MAX) if SIGNATURE.search(head) else b""
    except OSError:  # The inbox reports why the file cannot be read.
        return b""


def list_holders(folder: Path) -> Holders:
    """Return the members and their terms by metering point."""
    holders: dict[str, list[tuple[str, Holding]]] = {}
    for person in read_people(folder):
        for holding in person.member.points:
            holders.setdefault(normalize_point(holding.point), []).append((person.id, holding))
    return holders


def get_document_mode(office: Office) -> str:
    """Return whether messages are real (PROD) or tests (SIMU)."""
    return "SIMU" if office.is_rehearsal or is_copy(office.folder) else "PROD"
