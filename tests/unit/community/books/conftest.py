"""A VAT-registered community around New Year 2025, with a cancellation and a returned payment.

Every hour Ada takes 1 kWh and Ben 2 kWh at 12 cents, and Sun gives 3 kWh at 10 cents. Each member
pays 1 EUR a month, and all amounts carry 20 % VAT. In cents, as net + VAT:

| period, date of issue | Ada | Ben | Sun's fee | Sun's credit note |
| 30 November, 2 December | 388 + 78 | 676 + 135 | 100 + 20 | 720 + 144 |
| December, 3 January | 9028 + 1806 | 17956 + 3591 | 100 + 20 | 22320 + 4464 |

Ada and Sun are paid up on 16 December, and Ada's payment is returned on 2 January. Ben's first
invoice is cancelled and replaced on 10 January.
"""

import json
import shutil
from datetime import date, datetime, timedelta

import pytest
from tests.support.clock import ClockDate, restore_clock
from tests.support.community_folder import ADA, BEN, SUN, join, take, with_sender
from tests.unit.apps.cli.small_run import call

from gridpact.community.office import Office

ADA_IBAN, SUN_IBAN = "AT483200000012345864", "AT026000000001349870"
MEMBERS = f"""\
Name;Zählpunkt;Richtung;Straße;PLZ;Ort;E-Mail;IBAN;UID;USt-Status
Ada Moser;{ADA};Verbrauch;Weg 1;4020;Linz;ada@example.org;{ADA_IBAN};;
=Ben #Kern;{BEN};Verbrauch;Weg 2;4020;Linz;ben@example.org;;;
Sun GmbH;{SUN};Erzeugung;Weg 3;4020;Linz;;{SUN_IBAN};ATU13585627;standard
"""


class Community:
    """Runs commands on a folder, on a day of the test's choice."""

    today = ClockDate()

    def __init__(self, folder):
        self.folder = folder
        self.today = date(2025, 2, 1)

    def call(self, command, *arguments):
        return call("community", *command.split(), self.folder, *arguments)

    def run(self, command, *arguments):
        outcome = self.call(command, *arguments)
        assert outcome.code == 0, outcome.out + outcome.err
        return outcome.out

    def json(self, command, *arguments):
        return json.loads(self.run(command, *arguments, "--json"))

    def invoices(self):
        return {row["number"]: row for row in self.json("invoices")["invoices"]}

    def import_statement(self, *rows):
        path = self.folder.parent / "statement.csv"
        path.write_text("\n".join(["Buchungsdatum;Text;Betrag", *rows]) + "\n", "utf-8")
        self.run("bank import", path)

    def edit_settings(self, old, new):
        path = self.folder / "community.toml"
        assert old in path.read_text("utf-8")
        path.write_text(path.read_text("utf-8").replace(old, new), "utf-8")


def build(community, vat="standard", members=MEMBERS, options=()):
    community.run("init", "--name", "Sonnfeld", "--unsealed", *options)
    settings = community.folder / "community.toml"
    settings.write_text(with_sender(settings.read_text("utf-8")), "utf-8")
    community.edit_settings("delivered = 12", "delivered = 10")
    community.edit_settings("fee_per_month = 0", "fee_per_month = 1")
    community.edit_settings('vat = "small_business"', f'vat = "{vat}"')
    community.edit_settings('creditor_id = ""', 'creditor_id = "AT61ZZZ01234567890"')
    office = Office.open(community.folder)
    join(office, members)
    start = datetime.fromisoformat("2024-11-01T00:00+01:00")
    rows = [
        f"{(start + timedelta(hours=hour)).isoformat()};{'1;2;3' if hour >= 29 * 24 else '0;0;0'}"
        for hour in range(61 * 24)
    ]
    path = community.folder.parent / "readings.csv"
    path.write_text("\n".join([f"Zeit;{ADA} kWh;{BEN} kWh;{SUN} kWh", *rows]))
    take(office, path)
    community.run("close", "2024-11", "--date", "2024-12-02")


@pytest.fixture(scope="package")
def template(tmp_path_factory):
    with restore_clock():
        community = Community(tmp_path_factory.mktemp("books") / "c")
        build(community)
        community.run("close", "2024-12", "--date", "2025-01-03", "--accept", "unusual_total")
        references = {number: row["reference"] for number, row in community.invoices().items()}
        community.import_statement(
            f"16.12.2024;{references['2024-0001']} {ADA_IBAN};4,66",
            f"16.12.2024;{references['2024-0003']} {SUN_IBAN};1,20",
            f"16.12.2024;{references['2024-0004']} {SUN_IBAN};-8,64",
            f"02.01.2025;Rücklastschrift AM04 {references['2024-0001']} {ADA_IBAN};-4,66",
        )
        community.today = date(2025, 1, 10)
        community.run("cancel", "2024-0002")
        community.run("close", "2024-11", "--date", "2025-01-10")
    return community.folder


@pytest.fixture
def community(template, tmp_path):
    return Community(shutil.copytree(template, tmp_path / "c"))


@pytest.fixture
def empty(tmp_path):
    return Community(tmp_path / "c")
