"""The parts of grid operators' messages that are recorded or set aside instead of billed."""

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.connection import write_database
from gridpact.community.database.operator_totals import (
    StoredTotal,
    read_operator_totals,
    save_operator_totals,
)
from gridpact.community.findings import Finding, Level
from gridpact.community.members.directory import read_people
from gridpact.community.readings.operator_totals import convert_totals, find_withdrawn, list_holders
from gridpact.core.text.translation import Message, join_messages, verbatim
from gridpact.energy.metering.messages.content import Cause, Remark

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.energy.metering.messages.content import Content

_RECORDED = Message("Its totals or register readings are recorded, as a check of the readings.")
_NOT_COMPARED = Message(
    "Its totals or register readings are set aside, because no member has their metering point or "
    "they do not refer to midnight."
)
_WITHDRAWN = Message("It withdraws totals or register readings, which are no longer compared.")
_NOT_FOUND = Message("It withdraws a message of which no totals or register readings are recorded.")


class Unbilled(NamedTuple):
    """The totals in some files, and the findings on everything but their readings."""

    totals: list[StoredTotal]
    findings: list[Finding]

    def save(self, folder: Path) -> None:
        """Store the totals."""
        if self.totals:
            with write_database(folder) as db:
                save_operator_totals(db, self.totals)


def examine_unbilled(office: Office, contents: Mapping[Path, Content]) -> Unbilled:
    """Convert the files' totals, and give one finding for all files with the same remark."""
    holders, zone = list_holders(read_people(office.folder)), office.settings.zone
    rows = {path: list(convert_totals(contents[path].totals, holders, zone)) for path in contents}
    totals = [row for own in rows.values() for row in own]
    names: defaultdict[tuple[Cause, str], list[tuple[str, Message]]] = defaultdict(list)
    for path, content in contents.items():
        remarks, kinds = list(content.remarks), {total.kind for total in content.totals}
        if "withdrawal" in kinds:
            withdrawn = find_withdrawn([*read_operator_totals(office.folder), *totals], rows[path])
            remarks.append(Remark(Cause.NOT_NEEDED, _WITHDRAWN if withdrawn else _NOT_FOUND))
        if kinds - {"withdrawal"}:
            is_recorded = any(row.kind != "withdrawal" for row in rows[path])
            remarks.append(Remark(Cause.NOT_NEEDED, _RECORDED if is_recorded else _NOT_COMPARED))
        for cause, text in remarks:
            names[cause, str(text)].append((path.name, text))
    findings = []
    for (cause, _), ((name, text), *others) in names.items():
        message = join_messages(
            ": ", verbatim(f"{name} (+{len(others)})" if others else name), text
        )
        if cause is Cause.NOT_NEEDED:
            findings.append(Finding("message_not_billed", Level.NOTE, message))
        elif cause is Cause.UNKNOWN:
            findings.append(Finding("unknown_message", Level.WARNING, message))
        else:
            findings.append(Finding("message_not_billed", Level.WARNING, message))
    return Unbilled(totals, findings)
