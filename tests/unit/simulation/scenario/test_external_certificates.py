"""Files from other registries are read in the forms that users save, and errors are reported."""

from datetime import UTC, datetime
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
from tests.unit.simulation.scenario.test_certificate_files import ROW

from gridpact.core.errors import InputError
from gridpact.simulation.scenario.certificate_files import FORMS, certificates_csv
from gridpact.simulation.scenario.external_certificates import CertifiedPeriod, read_certified

VIENNA = ZoneInfo("Europe/Vienna")
HEAD = "installation,production_start,production_end\n"
NOON = "2024-03-09T12:00Z,2024-03-09T13:00Z\n"


def write_certificates(folder: Path, data: str | bytes) -> Path:
    file = folder / "theirs.csv"
    file.write_bytes(data.encode() if isinstance(data, str) else data)
    return file


def seconds(text: str) -> int:
    return int(datetime.fromisoformat(text).replace(tzinfo=UTC).timestamp())


@pytest.mark.parametrize("form", FORMS)
def test_exported_file_round_trips(form: str, tmp_path: Path) -> None:
    file = write_certificates(tmp_path, certificates_csv([ROW], form))
    assert read_certified(file, None) == [CertifiedPeriod("roof", ROW.start_s, ROW.end_s, False)]


def test_a_file_as_a_spreadsheet_saves_it(tmp_path: Path) -> None:
    """Title, empty rows, semicolons, code page 1252, local days: March began at 23:00 UTC."""
    text = (
        "Herkunftsnachweise für März;;;\n;;;\n"
        "Installation;Production start;Production end;Status\n"
        "ROOF;01.03.2024;31.03.2024;aktiv\n;;;\n"
        "roof;01.04.2024;30.04.2024;withdrawn\n"
        "mill;28.03.2024 00:00;28.03.2024 24:00;aktiv\n"
    )
    march = seconds("2024-02-29T23:00"), seconds("2024-03-31T22:00")
    a_day = seconds("2024-03-27T23:00"), seconds("2024-03-28T23:00")
    assert read_certified(write_certificates(tmp_path, text.encode("cp1252")), VIENNA) == [
        CertifiedPeriod("roof", *march, official=True),
        CertifiedPeriod("mill", *a_day, official=True),
    ]


def test_repeated_hour_is_covered_in_full(tmp_path: Path) -> None:
    file = write_certificates(tmp_path, HEAD + "roof,2024-10-27 02:00,2024-10-27 02:30\n")
    (record,) = read_certified(file, VIENNA)
    assert (record.start_s, record.end_s) == (
        seconds("2024-10-27T00:00"),
        seconds("2024-10-27T01:30"),
    )


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("a,b\n1,2\n", r"theirs.csv: has the columns 'a, b', but needs device_id, .*rename"),
        (
            HEAD + "roof," + NOON + "roof,soon,x\n",
            r"csv:3: production_start 'soon' is not a valid time",
        ),
        (HEAD + "roof,2024-03-09 12:00,2024-03-09T13:00Z\n", "'2024-03-09 12:00' has no time zone"),
        (HEAD + "roof,2024-03-09T13:00Z,2024-03-09T12:00Z\n", "not after its start"),
        (HEAD + "," + NOON, "installation is empty; write the device's id"),
        (HEAD + "roof\n", "csv:2: has 1 fields, the header has 3"),
        (
            HEAD + "roof," + NOON + "roof,5/6/2024,5/6/2024\n",
            r"csv:3: production_start '5/6/2024' is ambiguous",
        ),
        ("", "has no header"),
    ],
)
def test_bad_files_are_refused_by_name(text: str, said: str, tmp_path: Path) -> None:
    with pytest.raises(InputError, match=said):
        read_certified(write_certificates(tmp_path, text), None)
