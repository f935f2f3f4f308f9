"""The parts of grid operators' messages that are recorded or set aside instead of billed."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.connection import write_database
from gridpact.community.database.operator_totals import StoredTotal, save_operator_totals
from gridpact.community.findings import Finding, Level
from gridpact.community.membership.directory import read_people
from gridpact.community.readings.operator_totals import convert_totals, list_holders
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
    holders, totals = list_holders(read_people(office.folder)), []
    names: defaultdict[tuple[Cause, str], list[tuple[str, Message]]] = defaultdict(list)
    for path, content in contents.items():
        totals += (own := list(convert_totals(content.totals, holders, office.settings.zone)))
        remarks = list(content.remarks)
        if any(total.kind != "withdrawal" for total in content.totals) or not (
            remarks or content.curves
        ):
            remarks.append(Remark(Cause.NOT_NEEDED, _RECORDED if own else _NOT_COMPARED))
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
