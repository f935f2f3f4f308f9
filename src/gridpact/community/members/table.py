"""Reader of a community's member table, which has a row per metering point or per member.

The table is a German or English spreadsheet, or an export of eegfaktura. All problems are collected
and raised together, each with its row.
"""

from collections import defaultdict
from itertools import pairwise
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.invoicing import Mandate, Party
from gridpact.community.invoicing.tax_profile import (
    DEFAULT_STATUS,
    TaxProfile,
    get_local_rules,
    get_shipped_profile,
)
from gridpact.community.member_types import Holding, Member, count_unused_numbers, key_of
from gridpact.community.members import cells
from gridpact.community.members.column_mapping import (
    ColumnMapping,
    ColumnQuestion,
    ask_about_columns,
    open_member_table,
)
from gridpact.community.members.columns import FIELDS, columns_of, plain_name
from gridpact.community.members.fee_groups import parse_groups
from gridpact.community.members.payment_methods import is_direct_debit
from gridpact.community.members.row_groups import ADDRESS, find_row, group_rows
from gridpact.community.members.rows import (
    VALUE_GUESSED,
    Row,
    mark_percentages,
    read_holdings,
    restore_integers,
)
from gridpact.community.members.sites import Site, find_site_columns, read_site
from gridpact.community.members.vat_statuses import read_statuses
from gridpact.community.value_checks import INVALID_IBAN
from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message, Plain
from gridpact.energy.tables.calendar import FIRST_DATE
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.row_tables import filled_rows

if TYPE_CHECKING:
    from collections.abc import Container, Mapping, Sequence
    from pathlib import Path

    from gridpact.community.members.columns import TableColumns
    from gridpact.energy.tables.table import Table

_PRINTED = (
    *("id", "name", "first", "last", *ADDRESS, "email"),
    *("holder", "mandate", "vat_id", "tax_number"),
)
"""Columns whose text goes on documents unchanged."""


class TableEntry(NamedTuple):
    """A member as the table describes it. Member number and mandate reference may be empty."""

    member: Member
    line: int
    """The member's first row."""
    place: str
    """File and row, for messages."""
    site: Site


class MemberTable(NamedTuple):
    """Contents of a member table."""

    entries: list[TableEntry]
    language: Literal["de", "en"]
    """Language of most column names."""
    unused: list[str]
    """Names of the columns that are not read."""
    warnings: list[Message | Problem]
    """Skipped rows, and cells that could have been meant differently."""
    mapping: ColumnMapping
    questions: list[ColumnQuestion]
    marks_own: bool = False
    """Whether a column says which rows are the community's own."""
    member_warnings: Sequence[Sequence[Message | Problem]] = ()
    """For each entry, the part of `warnings` that is about its details."""

    @property
    def members(self) -> list[Member]:
        """The members with the numbers that a new community would assign."""
        members = [entry.member for entry in self.entries]
        numbers = count_unused_numbers(member.party.id for member in members)
        return [member.with_number(member.party.id or next(numbers)) for member in members]


def read_members(
    path: Path,
    country: str = "AT",
    profile: TaxProfile | None = None,
    *,
    has_vat_id: bool = True,
    site_fields: Sequence[str] = (),
    known_points: Container[str] = (),
    chosen: Mapping[str, str] | None = None,
    remembered: Sequence[ColumnMapping] = (),
) -> MemberTable:
    """Read a member table.

    Args:
        country: the default for rows that name no country.
        profile: gives the currency and the words for VAT statuses; Austria's by default.
        has_vat_id: whether the community has the VAT id that reverse charge requires.
        site_fields: the columns about a member's plant and connection that the community uses.
        known_points: the stored metering points.
        chosen: the fields of columns, as for `open_member_table`.
    Raises:
        InputError: every problem of the table.
    """
    profile = profile or get_shipped_profile("AT")
    table, mapping = open_member_table(path, chosen or {}, remembered)
    columns, point_columns, language = find_columns(table, mapping.fields, site_fields)
    # A price column's name gives its unit, and "Nr" may only count rows. A choice settles both.
    titles = columns | {
        key: mapping.fields.get(name, name)
        for key, name in columns.items()
        if key in {"id", "price"}
    }
    header = shown(", ".join(table.header))
    if not columns.keys() & {"name", "first", "last"}:
        message = Message(
            "has no column with names of members; name one 'Name'; its columns: {columns}",
            columns=header,
        )
        raise InputError([Problem(path.name, message)])
    problem_log = ProblemLog(path.name, table.row_term)
    rows, skipped = [], []
    warnings: list[Message | Problem] = []
    for line, *raw in filled_rows(table, list(columns.values()), problem_log).iter_rows():
        texts = list(map(cells.clean_text, raw))
        if table.row_term == "line":
            texts = list(map(cells.unescape_formula, texts))
        row = Row(line, dict(zip(columns, texts, strict=True)), titles, problem_log)
        for key in ("point", *point_columns) if table.row_term != "line" else ():
            # Version 0.2 dropped a workbook's leading zeros, and readings are stored under that id.
            if row.text(key) not in known_points and row.text(key).lstrip("0") in known_points:
                row.cells[key] = row.text(key).lstrip("0")
        if row.is_filler(point_columns):
            skipped.append(str(line))
        else:
            rows.append(row)
    if skipped:
        text = ", ".join(skipped)
        warnings.append(Message("Skipped as totals or instructions: row {rows}", rows=text))
    restore_integers(rows, ["point", *point_columns], known_points)
    for key in ("percent", "share"):
        warnings += mark_percentages(rows, key, is_text=table.row_term == "line")
    reader = MemberReader(country, profile, has_vat_id, warnings)
    member_warnings = []
    entries, terms = [], defaultdict(list)
    for name, group in group_rows(rows):
        holdings = []
        for row in group:
            for holding in read_holdings(row, name, point_columns, profile):
                holdings.append(holding)
                if holding.takes_part:
                    terms[key_of(holding.point)].append((holding, name, row))
        earlier_count = len(warnings)
        line, member = group[0].line, reader.read(name, group, holdings)
        member_warnings.append(warnings[earlier_count:])
        entries.append(TableEntry(member, line, problem_log.place(line), read_site(name, group)))
    for point_terms in terms.values():
        _check_overlaps(point_terms)
    if not entries and not problem_log.count:
        problem_log.note_file(Message("has no members; give a row for each metering point"))
    unused = [name for name in table.header if name not in {*columns.values(), *mapping.fields}]
    questions = list(ask_about_columns(table, unused, columns))
    if problem_log.count:
        # An unused leaving date makes two holders of a metering point overlap.
        problems = [*problem_log.problems(), *(Problem(path.name, q.message) for q in questions)]
        has_points = "point" in columns or point_columns
        if not has_points and any(len(point_terms) > 1 for point_terms in terms.values()):
            message = Message(
                "has no column with metering points, which members with several rows need; name "
                "one 'Zählpunkt' or 'metering point'; its columns: {columns}",
                columns=header,
            )
            problems.insert(0, Problem(path.name, message))
        raise InputError(problems)
    return MemberTable(
        entries, language, unused, warnings, mapping, questions, "own" in columns, member_warnings
    )


def find_columns(
    table: Table, fields: Mapping[str, str], site_fields: Sequence[str]
) -> TableColumns:
    """Find all columns that are read. Those of one direction's points have their name as key."""
    columns = columns_of(table, fields)
    names = columns.names | {name: name for name in columns.points}
    names |= find_site_columns([name for name in table.header if name not in fields], site_fields)
    names |= {
        FIELDS[field]: name for name, field in fields.items() if FIELDS.get(field) in site_fields
    }
    return columns._replace(names=names)


def _check_overlaps(terms: Sequence[tuple[Holding, str, Row]]) -> None:
    """Report rows that hold one metering point on the same day."""
    ordered = sorted(terms, key=lambda term: (term[0].first_day, term[2].line))
    for (earlier, owner, earlier_row), (later, name, row) in pairwise(ordered):
        if earlier.last_day < later.first_day:
            continue
        place = row.problem_log.name_row(earlier_row.line)
        if earlier.point == owner == name:
            row.reject(
                Message(
                    "{name} has no metering point, here and in {row}; add them",
                    name=name,
                    row=place,
                )
            )
            continue
        is_one_each = earlier.takes != later.takes and earlier.gives != later.gives
        if owner == name and is_one_each:
            row.reject(
                Message(
                    "{point}: has one row for each direction, see {row}; write one row, and leave "
                    "its direction empty",
                    point=later.point,
                    row=place,
                )
            )
            continue
        fault = (
            Message("assigned to both {owner} and {name}", owner=owner, name=name)
            if owner != name
            else Message("assigned twice to {name}", name=name)
        )
        if later.first_day != FIRST_DATE:
            fault = Message("{fault} from {day} on", fault=fault, day=Plain(later.first_day))
        row.reject(
            Message(
                "{point}: {fault}, see {row}; enter a last day for one and a first day for the "
                "other",
                point=later.point,
                fault=fault,
                row=place,
            )
        )


def _read_is_own(name: str, rows: Sequence[Row]) -> bool:
    """Return whether a member's rows are the community's own, and report it if only some are."""
    # A row without a name continues the one above, as merged cells do.
    stated = [row for row in rows if row.name or row.text("own")] or rows
    answers = {row.read("own", cells.parse_answer, False, Message("yes or no")) for row in stated}
    if len(answers) > 1:
        rows[-1].reject(
            Message(
                "Only some rows of {name} are community-owned. Give the community's metering "
                "points a name and a member number of their own.",
                name=name,
            )
        )
    return True in answers


class MemberReader:
    """Reads a member's address, bank and tax details from any of its rows in the member table."""

    def __init__(
        self, country: str, profile: TaxProfile, has_vat_id: bool, warnings: list[Message | Problem]
    ) -> None:
        self._country, self._has_vat_id, self._warnings = country, has_vat_id, warnings
        self._profile = profile
        self._reverse_charged = {
            name for name, rule in profile.vat.items() if rule.category == "AE"
        }
        self._statuses = {
            plain_name(word): status
            for status, rule in profile.vat.items()
            for word in (*rule.words, status)
        }

    def read(self, name: str, rows: Sequence[Row], holdings: Sequence[Holding]) -> Member:
        """Return the member that these rows describe."""

        def text(key: str) -> str:
            return find_row(rows, key).text(key)

        home = find_row(rows, *ADDRESS)
        active = tuple(holding for holding in holdings if holding.takes_part)
        if active:  # Other members get no documents.
            for key in _PRINTED:
                find_row(rows, key).read(key, cells.parse_text, "", cells.TEXT_RULE)
            find_row(rows, "bic").read("bic", cells.parse_bic, "", cells.BIC_RULE)
        party = Party(
            id=text("id"),
            name=name,
            street=" ".join(filter(None, (home.text("street"), home.text("number")))),
            post_code=home.text("postcode"),
            town=home.text("town"),
            country=home.read("country", cells.parse_country, self._country, "AT, DE, CH, …"),
            vat_id=text("vat_id"),
            tax_number=text("tax_number"),
            iban=find_row(rows, "iban").read("iban", cells.parse_iban, "", INVALID_IBAN),
            bic=text("bic"),
            email=text("email"),
        )
        last_used = find_row(rows, "last_used").read(
            "last_used", cells.parse_day, FIRST_DATE, cells.DAY_RULE
        )
        mandate, is_own = self._read_mandate(party, rows), _read_is_own(name, rows)
        delivers = not is_own and any(item.gives for item in active)
        statuses = read_statuses(name, rows, self._statuses)
        timeline = statuses or self._infer_vat_status(party, rows, delivers=delivers)
        is_domestic = party.country == self._profile.country
        rules = self._profile.local if is_domestic else get_local_rules(party.country)
        if party.post_code.isdecimal() and len(party.post_code) == rules.post_code_digits - 1:
            self._warnings.append(
                Message(
                    "The postcode {postcode} of {name} has one digit too few. If a leading zero "
                    "was lost, format the column as text and enter it again.",
                    postcode=party.post_code,
                    name=name,
                )
            )
        member = Member(
            party,
            active,
            mandate,
            DEFAULT_STATUS,
            tuple(holding for holding in holdings if not holding.takes_part),
            text("holder"),
            last_used if last_used > FIRST_DATE else None,
            is_own=is_own,
        )
        return member.with_vat_timeline(timeline).with_groups(parse_groups(text("group")))

    def _read_mandate(self, party: Party, rows: Sequence[Row]) -> Mandate | None:
        signed = find_row(rows, "signed").read(
            "signed", cells.parse_day, FIRST_DATE, cells.DAY_RULE
        )
        if signed == FIRST_DATE:
            return None
        method = find_row(rows, "debit").text("debit")
        if party.iban and (
            "debit" not in rows[0].cells or is_direct_debit(rows[0].columns["debit"], method)
        ):
            return Mandate(find_row(rows, "mandate").text("mandate"), signed)
        self._warnings.append(
            Message(
                "{name} has a mandate date but pays by bank transfer. A direct debit needs an "
                "IBAN and, if the table has payment methods, the method CORE.",
                name=party.name,
            )
        )
        return None

    def _infer_vat_status(self, party: Party, rows: Sequence[Row], *, delivers: bool) -> str:
        is_business = cells.parse_business_role(find_row(rows, "role").text("role"))
        if not delivers or not (is_business or party.vat_id):
            return DEFAULT_STATUS  # the status matters only on credit notes
        status = self._statuses.get("business") if is_business and party.vat_id else None
        if status and status not in self._reverse_charged:
            self._warnings.append(
                Message(
                    "{name} is a business with a VAT id, so it gets the VAT status {status}. If "
                    "that is wrong, enter its status in a column 'USt-Status' or 'VAT status'.",
                    name=party.name,
                    status=status,
                )
            )
            return status
        if status and self._has_vat_id:
            self._warnings.append(
                Message(
                    "{name} is a business with a VAT id, so its credit notes use reverse charge. "
                    "If that is wrong, enter its status in a column 'USt-Status' or 'VAT status'.",
                    name=party.name,
                )
            )
            return status
        text = Message(
            "{name} is a business or has a VAT id, but has no VAT status, so its credit notes "
            "are those of a private person. Enter the status in a column 'USt-Status' or "
            "'VAT status'.",
            name=party.name,
        )
        self._warnings.append(Problem("", text, VALUE_GUESSED))
        return DEFAULT_STATUS
