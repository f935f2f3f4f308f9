"""Members with the same name are told apart by their member numbers."""

from tests.support.community_folder import ADA, SUN, join, month, new_office
from tests.support.tariff_settings import close_period
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.invoicing.pdf import page_of

TABLE = f"""member number;name;meter;direction;town
11;Anna Huber;{ADA};consumption;Linz
12;Anna Huber;{SUN};generation;Graz
"""


def test_documents_and_commands_show_the_member_number(tmp_path):
    def run(command, *arguments):
        return CliRunner().invoke(app, ["community", command, str(office.folder), *arguments])

    office = new_office(tmp_path, TABLE)
    month(office)
    invoice, credit_note = close_period(office, "2026-11")
    assert page_of(invoice)["facts"][0].endswith("Mitgliedsnummer 11")
    assert page_of(credit_note)["facts"][0].endswith("Mitgliedsnummer 12")
    assert "Anna Huber (no. 11) owes 28.80 EUR" in run("status").output
    assert "Anna Huber (no. 12)" in run("invoices").output
    result = run("account", "Anna Huber", "2026")
    error = " ".join(f"{result.output} {result.exception}".split())
    assert "11 (Anna Huber, Linz, id m1); 12 (Anna Huber, Graz, id m2)" in error

    join(office, TABLE.replace("11;Anna Huber", "11;Anna Lang"))
    status = run("status").output
    assert "Anna Lang owes 28.80 EUR" in status
    assert "Anna Huber gets 24.00 EUR" in status
    assert "Anna Huber (no. 11)" in run("invoices").output  # the name on the document
