"""Table of the members' direct debit mandates, with their earlier versions."""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.invoicing.types import Mandate

if TYPE_CHECKING:
    from collections.abc import Sequence
    from sqlite3 import Connection

    from gridpact.community.member_types import Person


class MandateVersion(NamedTuple):
    """A mandate together with the account that it was given for."""

    mandate: Mandate
    iban: str


def select_mandates(db: Connection) -> dict[str, Mandate]:
    """Return the current mandates by member id."""
    return {
        row["member_id"]: Mandate(row["reference"], date.fromisoformat(row["signed"]))
        for row in db.execute("SELECT * FROM mandates WHERE is_current")
    }


def select_mandate_versions(db: Connection) -> dict[str, list[MandateVersion]]:
    """Return each member's mandates in the order in which they were first entered."""
    versions = defaultdict(list)
    for row in db.execute("SELECT * FROM mandates ORDER BY id"):
        mandate = Mandate(row["reference"], date.fromisoformat(row["signed"]))
        versions[row["member_id"]].append(MandateVersion(mandate, row["iban"]))
    return dict(versions)


def select_debited_mandates(db: Connection) -> dict[str, set[Mandate]]:
    """Return each member's mandates that banks know from a debit, by gridpact or before it."""
    debited = defaultdict(set)
    for member_id, reference, signed in db.execute(
        "SELECT member_id, reference, signed FROM mandates JOIN members ON members.id = member_id"
        " WHERE signed <= mandate_last_used OR EXISTS ("
        "  SELECT 1 FROM sepa_items JOIN sepa_batches ON sepa_batches.id = batch_id"
        "  WHERE mandate_id = mandates.id AND state != 'withdrawn')"
    ):
        debited[member_id].add(Mandate(reference, date.fromisoformat(signed)))
    return dict(debited)


def save_mandates(db: Connection, people: Sequence[Person]) -> None:
    """Make the mandates of `people` the current ones, and keep the earlier versions."""
    db.execute("UPDATE mandates SET is_current = 0")
    for person in people:
        if mandate := person.member.mandate:
            version = MandateVersion(mandate, person.member.party.iban)
            row_id = ensure_mandate(db, person.id, version)
            db.execute("UPDATE mandates SET is_current = 1 WHERE id = ?", (row_id,))
        elif person.is_forgotten:
            db.execute("DELETE FROM mandates WHERE member_id = ?", (person.id,))


def ensure_mandate(db: Connection, member_id: str, version: MandateVersion) -> int:
    """Return the row id of a mandate's version, which is added if it is new."""
    mandate, iban = version
    key = member_id, mandate.reference, str(mandate.signed), "".join(iban.split()).upper()
    db.execute("INSERT OR IGNORE INTO mandates VALUES (NULL, ?, ?, ?, ?, 0)", key)
    query = "SELECT id FROM mandates WHERE (member_id, reference, signed, iban) = (?, ?, ?, ?)"
    return int(db.execute(query, key).fetchone()[0])
