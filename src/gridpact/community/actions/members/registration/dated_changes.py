"""The first days of an edited member's VAT status, fee group, and terms of its points."""

from dataclasses import replace
from datetime import date, timedelta
from typing import TYPE_CHECKING, Any

from gridpact.community.member_types import key_of
from gridpact.community.members.cells import check_written_year, parse_day
from gridpact.community.members.fields import GROUP_FROM, PRICE_FROM, VAT_FROM
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.member_types import Holding, Member
    from gridpact.community.members.fields import Fields


def date_changes(stored: Member, edited: Member, rows: Sequence[Holding], fields: Fields) -> Member:
    """Return the edited member, with the stored values on the days before each change.

    Args:
        rows: the edited metering points in the order of the fields.
    Raises:
        InputError: a first day is invalid; the problem's `where` is its field.
    """
    if not edited.vat_steps and edited.vat_timeline != stored.vat_timeline:
        first_day = _read_first_day(fields, VAT_FROM)
        steps = stored.vat_steps or [(FIRST_DATE, stored.vat)]
        earlier = {day: status for day, status in steps if day < first_day}
        edited = edited.with_vat_timeline(earlier | {first_day: edited.vat})
    if isinstance(group := edited.group_timeline, str) and group != stored.group_timeline:
        first_day = _read_first_day(fields, GROUP_FROM)
        earlier = {day: name for day, name in stored.group_steps if day < first_day}
        edited = edited.with_groups(earlier | {first_day: group})
    holdings: list[Holding] = []
    for index, row in enumerate(rows):
        if not row.takes_part:
            continue
        if index < len(stored.points) and _has_new_terms(stored, stored.points[index], row):
            holdings += _split_row(stored.points[index], row, fields, f"{PRICE_FROM}-{index}")
        else:
            holdings.append(row)
    return replace(edited, holdings=tuple(holdings))


def _get_terms(row: Holding) -> dict[str, Any]:
    names = "tariff", "price_micro_per_kwh", "share_ppm", "percent"
    return {name: getattr(row, name) for name in names}


def _has_new_terms(stored: Member, old: Holding, new: Holding) -> bool:
    def identify(row: Holding) -> tuple[object, ...]:
        return key_of(row.point), row.first_day, _get_terms(row)

    # Ending a membership may reorder the rows, and then `old` is another row of the member.
    is_unchanged = identify(new) in map(identify, stored.points)
    return old.takes_part and not is_unchanged and _get_terms(old) != _get_terms(new)


def _split_row(old: Holding, new: Holding, fields: Fields, name: str) -> list[Holding]:
    first_day = _read_first_day(fields, name)
    if first_day <= new.first_day:
        return [new]
    if first_day > new.last_day:
        text = Message(
            "Enter a day up to {day}, the last of this metering point.", day=new.last_day
        )
        raise InputError([Problem(name, text)])
    earlier = replace(new, **_get_terms(old))
    return [
        replace(earlier, last_day=first_day - timedelta(days=1)),
        replace(new, first_day=first_day),
    ]


def _read_first_day(fields: Fields, name: str) -> date:
    day = parse_day(fields[name]) if fields.get(name) else FIRST_DATE
    if day is None or not FIRST_DATE <= day < LAST_DATE:
        text = check_written_year(fields[name]) or Message("Enter a date such as 2027-01-31.")
        raise InputError([Problem(name, text)])
    return day
