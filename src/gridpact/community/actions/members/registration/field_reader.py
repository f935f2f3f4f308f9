"""Validation of one member's fields by the member table's parsers, with errors at the field."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from gridpact.community.actions.members.registration.dated_changes import date_changes
from gridpact.community.banking.sepa_area import is_outside_sepa
from gridpact.community.mail.server import address_of
from gridpact.community.member_types import Holding, Member, key_of
from gridpact.community.members.cells import check_written_year, parse_bic
from gridpact.community.members.fields import (
    LABELS,
    MEMBER_LABELS,
    POINT_LABELS,
    SITE_LABELS,
    Fields,
    count_points,
)
from gridpact.community.members.rows import DAY_KEYS, Row, read_holdings
from gridpact.community.members.sites import (
    CO2_G_PER_KWH_MAX,
    PLANT_KW_MAX,
    check_factor,
    read_site,
)
from gridpact.community.members.table import MemberReader, TableEntry
from gridpact.community.members.terms import point_id
from gridpact.community.modes.lookup import find_mode
from gridpact.community.settings import Settings
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import LAST_DATE
from gridpact.energy.tables.problems import ProblemLog

Errors = Iterator[tuple[str, Message]]
REQUIRED = Message("Fill in this field.")
_DAY = Message("Enter a date such as 2027-01-31.")
_REFERENCE = r"[A-Za-z0-9 +?:().,'-]+(/[A-Za-z0-9 +?:().,'-]+)*"
_RULES = {
    **dict.fromkeys(DAY_KEYS, _DAY),
    **dict.fromkeys(
        (
            "id",
            "name",
            "street",
            "postcode",
            "town",
            "email",
            "holder",
            "mandate",
            "vat_id",
            "tax_number",
        ),
        Message("This text cannot be printed on an invoice. Remove its special characters."),
    ),
    "bic": Message("A BIC has 8 or 11 letters and digits. You can leave it empty."),
    "country": Message("Enter a country code such as AT or DE."),
    "point": Message("Enter the metering point with all its letters and digits."),
    "percent": Message("Enter a whole number from 1 to 100."),
    "co2": Message("Enter a whole number from 0 to {limit}.", limit=CO2_G_PER_KWH_MAX),
    "share": Message("Enter a number from 0 to 100."),
    "price": Message("Enter a realistic price per kWh in cents, such as 12.5."),
    **dict.fromkeys(
        ("plant", "battery"), Message("Enter a power from 0 to {limit} kW.", limit=PLANT_KW_MAX)
    ),
}
# The parser learns from a column's name that prices are in cents.
_COLUMNS = {key: key for key in LABELS} | {"price": "price ct"}


@dataclass(frozen=True, slots=True)
class _FieldRow(Row):
    """A row whose errors name a field. Its `line` is the index of its metering point."""

    problems: list[Problem]

    def find_fault(self, key: str, value: object) -> Message | None:
        """Check every year, because an open end is an empty field here."""
        if key in DAY_KEYS:
            return check_written_year(self.text(key))
        return Row.find_fault(self, key, value)

    def reject_cell(self, key: str, fault: Message) -> None:
        """Report an error at its form field."""
        self.problems.append(Problem(f"{key}-{self.line}" if key in POINT_LABELS else key, fault))

    def reject_unreadable(self, key: str, rule: str | Message) -> None:
        """Report a field that cannot be parsed, with the form's advice."""
        self.reject_cell(key, _RULES.get(key, Message("Choose one of the options.")))

    def reject(self, message: str | Message) -> None:
        """Report a missing or early last day at its form field; no other error spans cells."""
        text = Message("Enter a last day that is not before the first day.")
        self.problems.append(Problem(f"to-{self.line}", text))


def read_fields(
    settings: Settings, fields: Fields, others: Sequence[Member] = (), stored: Member | None = None
) -> TableEntry:
    """Read a member from its fields.

    Args:
        others: the members whose metering points it must not hold on the same day.
        stored: the member before the edit, whose terms stay until the first day of a change.
    Raises:
        InputError: each problem's `where` is the name of a field.
    """
    problems: list[Problem] = []
    log, profile, name = ProblemLog(""), settings.general_profile, fields.get("name", "")
    details = {key: fields.get(key, "") for key in MEMBER_LABELS | SITE_LABELS}
    details["bic"] = details["bic"].replace(" ", "").upper()
    rows, holdings = [_FieldRow(0, details, _COLUMNS, log, problems)], []
    for index in range(count_points(fields)):
        cells = {key: fields.get(f"{key}-{index}", "") for key in POINT_LABELS}
        # Without the sign, 1 would be read as a fraction.
        cells |= {key: f"{cells[key]} %" for key in ("percent", "share") if cells[key]}
        holdings += read_holdings(
            _FieldRow(index, cells, _COLUMNS, log, problems), name, {}, profile
        )
    has_vat_id = find_mode(settings.market).allows_reverse_charge(settings)
    reader = MemberReader(settings.country, profile, has_vat_id, [])
    member, site = reader.read(name, rows, holdings), read_site(name, rows)
    if not problems and site.technology and (fault := check_factor(site)):
        problems.append(Problem("co2", fault))
    errors = (*_check_details(member, fields), *_check_points(name, holdings, others))
    if problems := problems + [Problem(field, text) for field, text in errors]:
        raise InputError(problems)
    if stored:
        member = date_changes(stored, member, holdings, fields)
    return TableEntry(member, 0, "", site)


def _check_details(member: Member, fields: Fields) -> Errors:
    """Yield the errors that would otherwise show only on an invoice or in a SEPA file."""
    party = member.party
    if not party.name:
        yield "name", REQUIRED
    if party.email and not address_of(party):
        yield "email", Message("Enter an e-mail address such as anna@example.org.")
    if not member.holdings and parse_bic(party.bic) is None:  # `MemberReader` checks the others.
        yield "bic", _RULES["bic"]
    if fields.get("signed") and not fields.get("iban"):
        yield "iban", Message("A direct debit needs an IBAN.")
    elif member.mandate and is_outside_sepa(party.iban):
        yield "iban", Message("A direct debit needs an account in the SEPA area.")
    if member.mandate and member.mandate.signed == LAST_DATE:
        yield "signed", _DAY
    reference = member.mandate.reference if member.mandate else ""
    if reference and (len(reference) > 35 or not re.fullmatch(_REFERENCE, reference)):
        yield "mandate", Message("Use at most 35 letters from A to Z, digits, dots and hyphens.")


def _check_points(name: str, holdings: Sequence[Holding], others: Sequence[Member]) -> Errors:
    if not holdings:
        yield "point-0", REQUIRED
    held = [(other.name, holding) for other in others for holding in other.holdings]
    for index, holding in enumerate(holdings):
        if name and not point_id(holding.point):
            yield f"point-{index}", _RULES["point"]
        if not holding.takes_part:
            continue
        key = key_of(holding.point)
        for holder, other in held:
            overlaps = other.first_day <= holding.last_day and holding.first_day <= other.last_day
            if overlaps and key_of(other.point) == key:
                yield f"point-{index}", _describe_overlap(holder, other)
        held.append((name, holding))


def _describe_overlap(holder: str, holding: Holding) -> Message:
    if holding.last_day == LAST_DATE:
        return Message(
            "{name} has this metering point. For a handover, enter their last day first, and "
            "start here on the day after.",
            name=holder,
        )
    return Message(
        "{name} has this metering point until {day}. The days must not overlap.",
        name=holder,
        day=holding.last_day,
    )
