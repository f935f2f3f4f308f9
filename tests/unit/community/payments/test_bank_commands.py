"""Every `community bank` command runs to its end, with and without `--json`."""

import json
import shlex
from datetime import UTC, datetime

import pytest
from tests.support.clock import move_clock
from tests.support.questions import invoke
from typer.main import get_command

from gridpact.apps.cli import app
from gridpact.community.payments.balances import batches_of
from gridpact.community.views.books.journal_table import tabulate_journal
from gridpact.community.views.books.records import read_records

STEPS = (
    "sepa",
    "withdraw {first} --accept file_maybe_sent",
    "sepa",
    "not-executed 2026-0003 --accept not_executed --accept statement_needed",
    "import {statement}",
    "list",
    "list --unmatched",
    "return-reason E2=AM04",
    "assign E3=2026-0003",
    "refund 2026-0003",
    "ignore E4",
    "duplicate E5",
    "write-off 2026-0001",
    "undo E6",
)
STATEMENT = """Buchungstag;Verwendungszweck;Betrag
17.07.2026;RF3120260001-R2;0,96
20.07.2026;RF3120260001-R2;-0,96
21.07.2026;Strom;5,00
21.07.2026;Zinsen;0,07
21.07.2026;Kopie;0,08
"""


@pytest.mark.parametrize("options", [[], ["--json"]])
def test_every_command_runs(june, tmp_path, options):
    (statement := tmp_path / "bank.csv").write_text(STATEMENT)
    for step in STEPS:
        now = datetime(2026, 7, 3 if step.startswith(("sepa", "withdraw")) else 28, tzinfo=UTC)
        move_clock(now)
        first = next((batch.file for batch in batches_of(june) if batch.cents > 0), "")
        name, *arguments = shlex.split(step.format(first=first, statement=statement))
        words = ["community", "bank", name, str(june.folder), *arguments, *options]
        result = invoke(words)
        assert result.exit_code == 0, (result.output, result.exception)
        assert json.loads(result.stdout) if options else result.stdout
    rows = tabulate_journal(read_records(june), 2026).rows
    assert len({str(row[9]) for row in rows if row[1] == "E6"}) == 2  # A reversal has its own text.


def test_the_steps_have_every_command():
    group = get_command(app)
    for name in ("community", "bank"):
        group = group.get_command(group.context_class(group), name)
    names = group.list_commands(group.context_class(group))
    assert set(names) == {step.split()[0] for step in STEPS}
