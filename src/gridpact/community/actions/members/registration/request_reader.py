"""Validation of a member's change request, with the rules of the office's member form."""

from collections.abc import Iterator
from datetime import date, timedelta

from gridpact.community.actions.members.registration.field_reader import REQUIRED, read_fields
from gridpact.community.banking.sepa_area import is_outside_eea
from gridpact.community.member_types import Member
from gridpact.community.members.change_requests import Kind
from gridpact.community.members.fields import Fields
from gridpact.community.members.requested_values import (
    KEYS,
    check_last_day,
    find_last_day,
    is_same_holder,
    read_values,
)
from gridpact.community.settings import Settings
from gridpact.community.value_checks import check_year
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

NOTICE_PAST, NOTICE_AHEAD = timedelta(days=365), timedelta(days=2 * 365)
"""The range of a last day around today. A day outside it most likely has a mistyped year."""


def read_request(
    settings: Settings, member: Member, kind: Kind, fields: Fields, today: date, *, is_debit: bool
) -> dict[str, str]:
    """Return the requested values as they would be stored. Other fields are ignored.

    Raises:
        InputError: each problem's `where` is the name of a field, if it concerns only that one.
    """
    given = {key: fields.get(key, "").strip() for key in KEYS[kind]}
    if kind == "notice":
        return {"to": str(_read_last_day(member, given["to"], today))}
    if kind == "bank":
        given |= {"signed": str(today) if is_debit else "", "mandate": ""}
    problems = [Problem(key, REQUIRED) for key in given if kind != "bank" and not given[key]]
    # The stand-ins keep faults in the member's other records, which only the office can correct,
    # from rejecting the request.
    others = {"name": member.name, "point-0": "1"}
    try:
        values = read_values(read_fields(settings, others | given).member, kind)
    except InputError as error:
        raise InputError([*problems, *error.problems]) from error
    if kind == "bank":
        values = _complete_bank(member, values)
        problems += _check_bank(settings, values)
    if problems:
        raise InputError(problems)
    if values == read_values(member, kind):
        raise InputError([Problem("", Message("These are your present details already."))])
    return values


def _read_last_day(member: Member, text: str, today: date) -> date:
    last_day = find_last_day(member)
    if last_day is None or last_day < today:
        raise InputError([Problem("", Message("Your membership has ended already."))])
    first, last = today - NOTICE_PAST, min(today + NOTICE_AHEAD, last_day - timedelta(days=1))
    try:
        day = date.fromisoformat(text)
    except ValueError:
        day = date.min
    else:
        if fault := check_year(day.year) or check_last_day(member, day, today):
            raise InputError([Problem("to", fault)])
    if not first <= day <= last:
        message = Message("Enter a day from {first} to {last}.", first=first, last=last)
        raise InputError([Problem("to", message)])
    return day


def _complete_bank(member: Member, values: dict[str, str]) -> dict[str, str]:
    """Keep the BIC of an unchanged account, and the mandate if it is only amended."""
    old = read_values(member, "bank")
    if values["iban"] == old["iban"]:
        values = values | {"bic": values["bic"] or old["bic"]}
    if not (values["signed"] and old["signed"] and is_same_holder(member, values)):
        return values
    # A second consent for the same account renews a mandate that has expired or was disputed.
    is_renewal = all(values[key] == old[key] for key in ("iban", "bic", "holder"))
    if is_renewal and values["signed"] != old["signed"]:
        return values
    return values | {key: old[key] for key in ("signed", "mandate")}


def _check_bank(settings: Settings, values: Fields) -> Iterator[Problem]:
    if settings.general_profile.sepa and is_outside_eea(values["iban"]) and not values["bic"]:
        yield Problem("bic", Message("An account outside the European Economic Area needs a BIC."))
