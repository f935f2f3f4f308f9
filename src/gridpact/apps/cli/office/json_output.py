"""`--json` for the commands that also print messages while they work."""

import sys
from contextlib import redirect_stdout
from dataclasses import replace
from typing import TYPE_CHECKING

import msgspec

from gridpact.apps.cli.output import print_json

if TYPE_CHECKING:
    from collections.abc import Collection

    import typer

    from gridpact.community.office import Office


class JsonOutput:
    """With `--json`, sends a command's messages to stderr and keeps stdout for its one object."""

    def __init__(self, command: typer.Context, as_json: bool) -> None:
        self._stdout = sys.stdout if as_json else None
        if as_json:
            command.with_resource(redirect_stdout(sys.stderr))

    def print(self, **values: object) -> None:
        """Print the values as one JSON object, if `--json` was given."""
        if self._stdout:
            with redirect_stdout(self._stdout):
                print_json(msgspec.to_builtins(values, enc_hook=str))

    def print_documents(self, office: Office, numbers: Collection[str], **values: object) -> None:
        """With `--json`, print the values and the invoices that have the given numbers."""
        from gridpact.community import clock
        from gridpact.community.billing.issue_log import issued_documents
        from gridpact.community.views.books.invoice_list import list_invoices
        from gridpact.community.views.books.records import read_records

        if self._stdout:
            # The books lack the invoices that buyers pay directly to a seller.
            documents = {item.document.number: item for item in issued_documents(office)}
            records = replace(read_records(office), documents=documents)
            rows = list_invoices(office, records, clock.today(office))
            invoices = [row for row in rows if row.number in numbers]
            self.print(currency=office.settings.currency, **values, invoices=invoices)
