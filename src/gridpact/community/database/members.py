"""Tables of members and their metering points."""

import json
from collections import defaultdict
from dataclasses import fields
from datetime import date
from operator import attrgetter
from typing import TYPE_CHECKING

from gridpact.community.database.mandates import save_mandates, select_mandates
from gridpact.community.invoicing.tax_profile import DEFAULT_STATUS
from gridpact.community.invoicing.types import Party
from gridpact.community.member_types import Holding, Member, Person, key_of

if TYPE_CHECKING:
    from collections.abc import Sequence
    from sqlite3 import Connection, Row

_PARTY_FIELDS = [field.name for field in fields(Party) if field.name != "id"]
_MEMBER_COLUMNS = [
    *("position", "public_key", "sealed_key", "vat_status", "account_holder", "mandate_last_used"),
    *("number", *_PARTY_FIELDS, "is_own"),
]
_SAVE_MEMBER = (
    f"INSERT INTO members (id, {', '.join(_MEMBER_COLUMNS)})"  # noqa: S608 - names of our own
    f" VALUES (?{', ?' * len(_MEMBER_COLUMNS)}) ON CONFLICT (id) DO UPDATE"
    f" SET {', '.join(f'{name} = excluded.{name}' for name in _MEMBER_COLUMNS)}"
)


_get_holding_values = attrgetter(*(field.name for field in fields(Holding)))


def select_members(db: Connection) -> list[Person]:
    """Return all members, erased ones included, in the order of the latest member table."""
    holdings = defaultdict(list)
    for row in db.execute("SELECT * FROM metering_points ORDER BY rowid"):
        holdings[row["member_id"]].append(_read_holding(row))
    mandates = select_mandates(db)
    rows = db.execute("SELECT * FROM sellers")
    sellers = {row["member_id"]: (row["plant_w"], bool(row["is_household"])) for row in rows}
    steps = defaultdict(list)
    for row in db.execute("SELECT * FROM vat_steps ORDER BY first_day"):
        steps[row["member_id"]].append((date.fromisoformat(row["first_day"]), row["status"]))
    groups: dict[str, dict[date, str]] = defaultdict(dict)
    for row in db.execute("SELECT * FROM group_steps"):
        groups[row["member_id"]][date.fromisoformat(row["first_day"])] = row["name"]
    people = []
    for row in db.execute("SELECT * FROM members ORDER BY position"):
        points = holdings[row["id"]]
        member = Member(
            Party(id=row["number"], **{name: row[name] for name in _PARTY_FIELDS}),
            tuple(point for point in points if point.takes_part),
            mandates.get(row["id"]),
            row["vat_status"],
            tuple(point for point in points if not point.takes_part),
            row["account_holder"],
            row["mandate_last_used"] and date.fromisoformat(row["mandate_last_used"]),
            *sellers.get(row["id"], (0, True)),
            tuple(steps[row["id"]]),
            is_own=bool(row["is_own"]),
        )
        if row["id"] in groups:
            member = member.with_groups(groups[row["id"]])
        people.append(Person(row["id"], row["public_key"], row["sealed_key"], member))
    return people


def save_members(db: Connection, people: Sequence[Person], stored: Sequence[Person] = ()) -> None:
    """Store all members. A member's row is updated in place, because invoices refer to it.

    Args:
        stored: the result of `select_members`. Members that equal theirs are not written again.
    """
    changed = [
        (position, person)
        for position, person in enumerate(people)
        if person not in stored[position : position + 1]
    ]
    # All old rows go first, because members may swap their metering points.
    ids = json.dumps([person.id for _, person in changed])
    db.execute(
        "DELETE FROM metering_points WHERE member_id IN (SELECT value FROM json_each(?))", (ids,)
    )
    # Members without invoices may swap numbers, and SQLite checks uniqueness after each row.
    db.executemany(
        "UPDATE members SET number = char(0) || id WHERE id = ? AND number != ?",
        ((person.id, person.member.party.id) for _, person in changed),
    )
    for position, person in changed:
        member = person.member
        keys = person.public_key, person.sealed_key
        details = (getattr(member.party, name) for name in _PARTY_FIELDS)
        last_used = member.mandate_last_used and str(member.mandate_last_used)
        billing = member.vat, member.account_holder, last_used, member.party.id
        db.execute(_SAVE_MEMBER, (person.id, position, *keys, *billing, *details, member.is_own))
        db.execute("DELETE FROM vat_steps WHERE member_id = ?", (person.id,))
        steps = ((person.id, str(day), status) for day, status in member.vat_steps)
        db.executemany("INSERT INTO vat_steps VALUES (?, ?, ?)", steps)
        db.execute("DELETE FROM group_steps WHERE member_id = ?", (person.id,))
        steps = ((person.id, str(day), name) for day, name in member.group_steps)
        db.executemany("INSERT INTO group_steps VALUES (?, ?, ?)", steps)
        for holding in member.points:
            values = (
                str(value) if isinstance(value, date) else value
                for value in _get_holding_values(holding)
            )
            db.execute(
                "INSERT INTO metering_points VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
                (person.id, key_of(holding.point), *values),
            )
    save_mandates(db, people)
    _save_sellers(db, people)


def _save_sellers(db: Connection, people: Sequence[Person]) -> None:
    rows = [
        (person.id, person.member.plant_w, person.member.is_household)
        for person in people
        if person.member.plant_w or not person.member.is_household
    ]
    db.execute("DELETE FROM sellers")
    db.executemany("INSERT INTO sellers VALUES (?, ?, ?)", rows)


def erase_member(db: Connection, member_id: str) -> None:
    """Remove a member's personal data. Its id and number stay, so that neither is used again."""
    texts = ("public_key", "sealed_key", "account_holder", *_PARTY_FIELDS)
    blanks = ", ".join(f"{name} = ''" for name in texts)
    db.execute(
        f"UPDATE members SET {blanks}, vat_status = ?, mandate_last_used = NULL WHERE id = ?",  # noqa: S608
        (DEFAULT_STATUS, member_id),
    )
    db.execute("DELETE FROM metering_points WHERE member_id = ?", (member_id,))
    db.execute("DELETE FROM identity_salts WHERE member_id = ?", (member_id,))
    db.execute("DELETE FROM mandates WHERE member_id = ?", (member_id,))
    db.execute("DELETE FROM sellers WHERE member_id = ?", (member_id,))
    db.execute("DELETE FROM technologies WHERE member_id = ?", (member_id,))
    db.execute("DELETE FROM vat_steps WHERE member_id = ?", (member_id,))
    db.execute("DELETE FROM group_steps WHERE member_id = ?", (member_id,))
    db.execute(
        "UPDATE period_facts"
        " SET content = CAST(json_remove(CAST(content AS TEXT), '$.groups.' || ?) AS BLOB)",
        (member_id,),
    )
    db.execute("DELETE FROM replaced_values WHERE member_id = ?", (member_id,))
    db.execute("DELETE FROM answers WHERE member_id = ?", (member_id,))
    db.execute("DELETE FROM operator_totals WHERE member_id = ?", (member_id,))
    db.execute("DELETE FROM correction_reasons WHERE member_id = ?", (member_id,))
    db.execute("DELETE FROM ended_holdings WHERE member_id = ?", (member_id,))
    db.execute("DELETE FROM timeline WHERE key || ':' LIKE '%:' || ? || ':%'", (member_id,))
    db.execute(
        "UPDATE sepa_items SET route = ''"
        " WHERE reference IN (SELECT reference FROM payment_references WHERE member_id = ?)",
        (member_id,),
    )


def _read_holding(row: Row) -> Holding:
    return Holding(
        point=row["point"],
        state=row["state"],
        takes=bool(row["takes"]),
        gives=bool(row["gives"]),
        first_day=date.fromisoformat(row["first_day"]),
        last_day=date.fromisoformat(row["last_day"]),
        percent=row["percent"],
        share_ppm=row["share_ppm"],
        tariff=row["tariff"],
        price_micro_per_kwh=row["price_micro_per_kwh"],
    )
