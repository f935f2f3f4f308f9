"""The witness's part of `validator doctor`."""

from typing import TYPE_CHECKING

from gridpact.community.office import command_line
from gridpact.community.readings.inbox import INBOX
from gridpact.community.witness.files import is_witness
from gridpact.community.witness.mailbox import list_mailbox_problems
from gridpact.community.witness.store import DATABASE, open_store
from gridpact.core.errors import GridpactError
from gridpact.node.membership.layout import LEDGER
from gridpact.operations.doctor.findings import Finding
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from pathlib import Path

HELD_SHOWN = 5


def check_witness(folder: Path) -> list[Finding]:
    """Report the days of the witness's files, its key, its held files and its mailbox."""
    try:
        with read_ledger(folder / LEDGER) as view:
            if not is_witness(folder, view) or not (folder / DATABASE).is_file():
                return []
    except GridpactError:  # The checks of the ledger and of the keys name the cause.
        return []
    try:
        with open_store(folder) as store:
            days, secret = list(store.read_revisions()), store.read_secret()
            held = [file for file in store.list_held() if (folder / INBOX / file.name).exists()]
    except GridpactError as error:
        remedy = f"Delete {folder / DATABASE}, and give the witness the open days' files again."
        return [Finding("witness", "error", str(error), remedy)]
    span = f"has files from {days[0]} to {days[-1]}" if days else "has no file of an open day"
    findings = [Finding("witness", "ok", f"This validator is the witness, and {span}.")]
    if secret is None:
        message = "The office has not sent the key of the pseudonyms, so nothing is compared."
        findings.append(Finding("witness_key", "warning", message, "Ask it to start its node."))
    for file in held[:HELD_SHOWN]:
        command = command_line("import", folder, folder / INBOX / file.name)
        reason = " ".join(file.problem.removeprefix(f"{file.name}: ").split())
        remedy = f"Run `{command}`, or delete the file."
        findings.append(
            Finding("witness_file", "warning", f"{file.name} is held: {reason}", remedy)
        )
    if held[HELD_SHOWN:]:
        message = f"{len(held) - HELD_SHOWN} more files are held."
        findings.append(Finding("witness_file", "warning", message))
    mailbox = list_mailbox_problems(folder)
    return findings + [Finding("witness_mailbox", "warning", text) for text in mailbox]
