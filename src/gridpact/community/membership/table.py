"""Read a community's member table, which has a row for each metering point or for each member.

It may come from a spreadsheet, in German or English, or from eegfaktura. Errors are collected and
raised together, each with its row.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, replace
from functools import partial
from itertools import pairwise
from typing import TYPE_CHECKING, Literal, NamedTuple, TypeVar

from gridpact.community.invoicing import Mandate, Party
from gridpact.community.invoicing.tax_profile import DEFAULT_STATUS, TaxProfile, get_shipped_profile
from gridpact.community.membership.cells import (
    DAY_RULE,
    POINT_RULE,
    day_in,
    describe_prices,
    iban_in,
    parse_country,
    percent_in,
    point_in,
    ppm_in,
    price_in,
    ways_in,
)
from gridpact.community.membership.columns import LANDMARKS, columns_of, plain_name
from gridpact.community.membership.types import Holding, Member, State, key_of
from gridpact.core.errors import InputError, Problem, shown
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE
from gridpact.energy.tables.problems import Complaints
from gridpact.energy.tables.reader import open_table
from gridpact.energy.tables.row_tables import filled_rows
from gridpact.markets.sharing.rules import WHOLE_PERCENT

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence
    from pathlib import Path

    from gridpact.community.membership.cells import Ways

ONCE = ("email", "iban", "bic", "debit", "mandate", "signed", "vat", "vat_id", "tax_number")
"""Columns in which all rows of a member agree, or are empty."""
COLLECTED = {"core", "lastschrift", "sepa lastschrift", "einzug", "direct debit"}
"""Ways of payment that are direct debits. With others, B2B among them, a member transfers."""
STATES: dict[State, str] = {
    "requested": "angefragt, requested, angemeldet, anmeldung, neu, new, init, approved",
    "awaiting consent": "zustimmung ausstehend, awaiting consent, pending",
    "active": "aktiv, active, activated, registered",
    "refused": "abgelehnt, refused, rejected, invalid, aborted",
    "left": "ausgetreten, left, inaktiv, inactive, revoked, archived",
}
"""Words for the state of a metering point in member tables, those of eegfaktura among them."""
_LEFT_OUT = "[###"
"""Beginning of the rows in eegfaktura's template that are not about members."""
_SUMS = {"summe", "gesamt", "total"}
"""Words that mark a row as a sum."""

Value = TypeVar("Value")


class MemberTable(NamedTuple):
    """Contents of a member table."""

    members: list[Member]
    language: Literal["de", "en"]
    """Language of most of its columns."""
    unused: list[str]
    """Names of columns that are not read."""


def read_members(path: Path, country: str = "AT", profile: TaxProfile | None = None) -> MemberTable:
    """Read a member table. `country` is the community's, for rows that name none.

    `profile` gives the words for VAT statuses and the currency. The default, Austria's, has the
    words of all shipped profiles.

    Raises:
        InputError: all that is wrong with it.
    """
    profile = profile or get_shipped_profile("AT")
    table = open_table(path, landmarks=LANDMARKS)
    names, points, language = columns_of(table)
    columns = names | {name: name for name in points}
    header = shown(", ".join(table.header))
    if not columns.keys() & {"name", "first", "last"}:
        message = "has no column with names of members; name one 'Name'; its columns: "
        raise InputError([Problem(path.name, message + header)])
    complaints = Complaints(path.name, table.place)
    frame = filled_rows(table, list(columns.values()), complaints)
    rows = (
        _Row(
            line,
            dict(zip(columns, map(str.strip, cells), strict=True)),
            columns,
            complaints,
            profile,
        )
        for line, *cells in frame.iter_rows()
        if not any(cell.startswith(_LEFT_OUT) or cell.casefold() in _SUMS for cell in cells)
    )
    members = _Rows(complaints, points).members(rows, country)
    if not members and not complaints.count:
        complaints.note_file("has no members; give a row for each metering point")
    if complaints.count:
        problems = complaints.problems()
        if "point" not in columns and not points and any(len(one.holdings) > 1 for one in members):
            message = "has no column with metering points, which members with several rows need"
            named = f"name one 'Zählpunkt' or 'metering point'; its columns: {header}"
            problems.insert(0, Problem(path.name, f"{message}; {named}"))
        raise InputError(problems)
    unused = [name for name in table.header if name not in columns.values()]
    return MemberTable(members, language, unused)


@dataclass(frozen=True, slots=True)
class _Row:
    """The cells of a row by the keys of `COLUMNS`."""

    line: int
    cells: Mapping[str, str]
    columns: Mapping[str, str]
    complaints: Complaints
    profile: TaxProfile

    def text(self, key: str) -> str:
        """Return a cell, empty where the table has no such column."""
        return self.cells.get(key, "")

    def read(
        self, key: str, value_in: Callable[[str], Value | None], empty: Value, rule: str
    ) -> Value:
        """Read a cell, and note one that is wrong."""
        text = self.text(key)
        value = value_in(text) if text else empty
        if value is None and text:
            what = f"{self.columns[key]} {shown(text)} is not allowed"
            self.complaints.note(self.line, f"{what}; allowed: {rule}; correct it")
        return empty if value is None else value


class _Rows:
    """Reads rows into members, notes what is wrong and goes on."""

    def __init__(self, complaints: Complaints, points: Mapping[str, Ways]) -> None:
        self._complaints, self._points = complaints, points
        self._held: dict[str, list[tuple[Holding, str, int]]] = defaultdict(list)

    def members(self, rows: Iterable[_Row], country: str) -> list[Member]:
        """Put the rows of each member together, in the order of the table."""
        found: defaultdict[str, list[tuple[_Row, Holding]]] = defaultdict(list)
        name = ""
        for row in rows:
            own = " ".join(filter(None, (row.text("first"), row.text("last")))) or row.text("name")
            name = own or name  # below a member's first row the name is often left out
            if not name:
                self._complaints.note(row.line, "has no name; write whose metering point it is")
                continue
            for holding in self._holdings(row, name):
                found[name].append((row, holding))
                if holding.takes_part:
                    self._held[key_of(holding.point)].append((holding, name, row.line))
        for held in self._held.values():
            self._check_hands(sorted(held, key=lambda each: each[0].first_day))
        return [
            _member(name, place, country, *zip(*rows_of_one, strict=True))
            for place, (name, rows_of_one) in enumerate(found.items(), 1)
        ]

    def _check_hands(self, held: Sequence[tuple[Holding, str, int]]) -> None:
        """Refuse a metering point that two rows have on the same day."""
        for (one, owner, before), (other, name, line) in pairwise(held):
            if one.last_day < other.first_day:
                continue
            place = f"{self._complaints.unit} {before}"
            if one.point == owner == name:
                message = f"{name} has no metering point, here and in {place}; add them"
                self._complaints.note(line, message)
                continue
            whose = f"{owner} and {name} both have it" if owner != name else f"{name} has it twice"
            since = "" if other.first_day == FIRST_DATE else f" from {other.first_day} on"
            message = f"{other.point}: {whose}{since}, see {place}"
            self._complaints.note(line, f"{message}; give one a last day and the other a first")

    def _holdings(self, row: _Row, name: str) -> list[Holding]:
        """Read a row's metering points; the columns in which they are say their directions."""
        common = self._holding(row, name)
        found: dict[str, tuple[str, bool, bool]] = {}
        for column, (takes, gives) in self._points.items():
            if not row.text(column):
                continue
            point = row.read(column, point_in, name, POINT_RULE)
            if (takes and not common.takes) or (gives and not common.gives):
                said = f"{row.columns['direction']} {shown(row.text('direction'))}"
                message = f"{said} contradicts {column!r}, which has {point}; correct one of them"
                self._complaints.note(row.line, message)
            _, took, gave = found.get(key_of(point), (point, False, False))
            found[key_of(point)] = point, took or takes, gave or gives
        # A share is of what the community generates, so only one metering point gets it.
        sharing = next((point for point, takes, _ in found.values() if takes), "")
        return [
            replace(
                common,
                point=point,
                takes=takes,
                gives=gives,
                share_ppm=common.share_ppm if point == sharing else 0,
            )
            for point, takes, gives in found.values()
        ] or [common]

    def _holding(self, row: _Row, name: str) -> Holding:
        ways = row.read("direction", ways_in, (True, True), "consumption, generation, or both")
        first_day = row.read("from", day_in, FIRST_DATE, DAY_RULE)
        last_day = row.read("to", day_in, LAST_DATE, DAY_RULE)
        if last_day < first_day:
            message = f"{name} leaves on {last_day}, before joining on {first_day}; correct a day"
            self._complaints.note(row.line, message)
        active: State = "active"
        state = row.read("state", _state_in, active, ", ".join(STATES.values()))
        if state == "left" and last_day == LAST_DATE:
            message = (
                f"{name} has left, but no last day is given; write it in a column 'bis' or 'to'"
            )
            self._complaints.note(row.line, message)
        in_cents = "ct" in row.columns.get("price", "").casefold()
        price = partial(price_in, cents=in_cents, profile=row.profile)
        return Holding(
            point=row.read("point", point_in, name, POINT_RULE),
            state=state,
            takes=ways[0],
            gives=ways[1],
            first_day=first_day,
            last_day=last_day,
            percent=row.read(
                "percent", percent_in, WHOLE_PERCENT, "a whole number from 1 to 100 %"
            ),
            share_ppm=row.read("share", ppm_in, 0, "0 to 100 %"),
            tariff=row.text("tariff"),
            price_micro_per_kwh=row.read("price", price, None, describe_prices(row.profile)),
        )


def _state_in(text: str) -> State | None:
    return next(
        (one for one, words in STATES.items() if plain_name(text) in words.split(", ")), None
    )


def _member(
    name: str, place: int, country: str, rows: Sequence[_Row], holdings: Sequence[Holding]
) -> Member:
    """Read what any of a member's rows says about it, besides the metering points."""

    def row_with(*keys: str) -> _Row:
        return next((row for row in rows if any(map(row.text, keys))), rows[0])

    def text(key: str) -> str:
        return row_with(key).text(key)

    for key in ONCE:
        first = row_with(key)
        for row in rows:
            if row.text(key) and key_of(row.text(key)) != key_of(first.text(key)):
                what = f"{name} has {row.columns[key]} {shown(row.text(key))}"
                other = f"{shown(first.text(key))} in {row.complaints.unit} {first.line}"
                remedy = "correct one, or tell two members apart by their names"
                row.complaints.note(row.line, f"{what}, but {other}; {remedy}")
                break
    number = text("id") or str(place)
    home = row_with("street", "number", "postcode", "town")
    party = Party(
        id=number,
        name=name,
        street=" ".join(filter(None, (home.text("street"), home.text("number")))),
        post_code=home.text("postcode"),
        town=home.text("town"),
        country=row_with("country").read("country", parse_country, country, "a code such as AT"),
        vat_id=text("vat_id"),
        tax_number=text("tax_number"),
        iban=row_with("iban").read("iban", iban_in, "", "an IBAN with all its digits"),
        bic=text("bic"),
        email=text("email"),
    )
    signed = row_with("signed").read("signed", day_in, FIRST_DATE, DAY_RULE)
    last_used = row_with("last_used").read("last_used", day_in, FIRST_DATE, DAY_RULE)
    collected = "debit" not in rows[0].cells or plain_name(text("debit")) in COLLECTED
    mandate = None
    if collected and party.iban and signed > FIRST_DATE:
        mandate = Mandate(text("mandate") or number, signed)
    vat_words = {
        plain_name(word): status
        for status, rule in rows[0].profile.vat.items()
        for word in (*rule.words, status)
    }
    status = row_with("vat").read(
        "vat", lambda word: vat_words.get(plain_name(word)), DEFAULT_STATUS, ", ".join(vat_words)
    )
    return Member(
        party,
        tuple(one for one in holdings if one.takes_part),
        mandate,
        status,
        tuple(one for one in holdings if not one.takes_part),
        text("holder"),
        last_used if last_used > FIRST_DATE else None,
    )
