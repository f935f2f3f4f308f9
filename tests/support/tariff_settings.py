"""Edit a test community's settings, and close its periods."""

from __future__ import annotations

from datetime import timedelta

from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.periods.close import close
from gridpact.community.periods.issue_log import issued_documents
from gridpact.node.signer.keyfile import unlock


def edit_settings(office, append="", **values):
    """Replace top-level or price keys, append TOML, and return the reopened office."""
    path = office.folder / SETTINGS
    lines = path.read_text("utf-8").splitlines()
    for key, value in values.items():
        index = next(n for n, line in enumerate(lines) if line.startswith(f"{key} ="))
        lines[index] = f"{key} = {value}"
    path.write_text("\n".join([*lines, append, ""]), "utf-8")
    return Office.open(office.folder)


def close_period(office, period):
    """Close a period three days after its end, and return the new documents."""
    before = {entry.document.number for entry in issued_documents(office)}
    today = office.settings.days_of(period)[1] + timedelta(days=3)
    close(office, period, unlock(office.folder / KEY), today)
    documents = [entry.document for entry in issued_documents(office)]
    return [document for document in documents if document.number not in before]
