"""Test communities with other prices, fees and tax profiles."""

from datetime import timedelta
from pathlib import Path

from tests.support.community_folder import ADA, SUN, join
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.node.signer.keyfile import unlock

SWITZERLAND = Path(__file__).parents[2] / "examples/tax-profiles/switzerland.toml"
IBAN = "CH9300762011623852957"
SWISS_MEMBERS = f"""Name;Zählpunkt;Richtung;Ort;USt-Status;Steuernummer;IBAN;Mandatsdatum
Ada Moser;{ADA};Verbrauch;Hochdorf;;;{IBAN};01.10.2026
Sun GmbH;{SUN};Erzeugung;Hitzkirch;MWST-pflichtig;CHE-116.281.710;{IBAN};
"""


def init(folder, *options):
    arguments = ["community", "init", folder, "--name", "LEG Seetal", "--unsealed", *options]
    return CliRunner().invoke(app, list(map(str, arguments)))


def new_swiss_office(tmp_path):
    result = init(tmp_path / "c", "--tax-profile", SWITZERLAND, "--time-zone", "Europe/Zurich")
    assert result.exit_code == 0, result.output
    office = edit_settings(
        Office.open(tmp_path / "c"),
        vat='"standard"',
        town='"Hochdorf"',
        tax_number='"CHE-107.787.577"',
        iban='"CH5604835012345678009"',
        creditor_id='"CH51ZZZ12345678901"',
        fee_per_month=2,
    )
    join(office, SWISS_MEMBERS)
    return office


def time_table(key="midday", hours="10:00-14:00", shared="2026-01-01 = 8", delivered=6, more=""):
    return (
        f'[time_of_day.{key}]\nhours = "{hours}"\nshared = {{{shared}}}\n'
        f"delivered = {delivered}\n{more}\n"
    )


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
