"""MT940 statements with German, Dutch and free-text details."""

from datetime import date

import pytest

from gridpact.community.banking.statements import read_statements
from gridpact.core.errors import InputError

OWN, ADA = "AT611904300234573201", "AT821904300234573211"
STATEMENT = f"""\
:20:STARTUMS
:25:19043/00234573201
:28C:1/1
:60F:C261230EUR100,00
:61:2612310102CR2,30NTRFNONREF
:86:166?00GUTSCHRIFT?20EREF+{"E" * 22}?21E1?22SVWZ+2026-?230001?31{ADA}?32Ada M
üller
:61:270104D13,00NRTINONREF
:86:109?00RUECKLASTSCHRIFT?20MREF+M1?21Konto leer?22OAMT+10,00?34906
:62F:C270104EUR89,30
-
:20:NEXT
:25:{OWN}EUR
:28C:2/1
:60F:C270104EUR89,30
:61:270105C6,NTRFEREF
:86:/EREF/E2//CNTP/{ADA}/BKAUATWW/Ada///REMI/USTD//2026-0002/
:61:270106RC6,00NTRFNONREF
:86:Reversal at 10
:15:00
:61:270106C0,00NMSCNONREF
:62F:C270106EUR89,30
:86:Closing note
"""


def read(tmp_path, text):
    path = tmp_path / "s.sta"
    path.write_text(text, encoding="cp1252", newline="\r\n")
    return read_statements(path, own_iban=OWN)[0]


def test_reads_all_statements_of_a_file(tmp_path):
    statement = read(tmp_path, STATEMENT)
    german, returned, dutch, reversal = statement.rows
    assert [(row.place, row.day, row.cents) for row in statement.rows] == [
        ("s.sta:5", date(2027, 1, 2), 230),
        ("s.sta:8", date(2027, 1, 4), -1300),
        ("s.sta:16", date(2027, 1, 5), 600),
        ("s.sta:18", date(2027, 1, 6), -600),
    ]
    assert (german.name, german.iban, german.remittance) == ("Ada Müller", ADA, "2026-0001")
    assert (returned.reason, returned.mandate_id, returned.charge_cents) == ("AM04", "M1", -300)
    assert (dutch.name, dutch.iban, dutch.remittance) == ("Ada", ADA, "2026-0002")
    assert (german.end_to_end_id, dutch.end_to_end_id) == ("E" * 23 + "1", "E2")
    assert "2026-0001" in german.text
    assert reversal.text == "Reversal at 10:15:00"
    assert [row.place for row in statement.skipped] == ["s.sta:21"]


@pytest.mark.parametrize(
    ("subfield", "reason"), [("?34914", "MS03"), ("?34918", "SL01"), ("?34999", "999"), ("", "")]
)
def test_a_german_return_reason_is_translated_or_kept(tmp_path, subfield, reason):
    assert read(tmp_path, STATEMENT.replace("?34906", subfield)).rows[1].reason == reason


@pytest.mark.parametrize(
    ("old", "new", "error"),
    [
        ("CR2,30", "CR2,31", ":10: The opening balance"),
        ("CR2,30", "CR2.30", ":5: The field :61:"),
        ("2612310102", "2613310102", ":5: The field :61:"),
        (":62F:C270106EUR89,30\n", "", "lacks its opening or closing balance"),
        ("19043/00234573201", "19043/4711", "--account 19043/4711"),
        ("C261230EUR", "C261230CHF", ":4: The currency is 'CHF'"),
    ],
)
def test_rejects_a_damaged_or_foreign_statement(tmp_path, old, new, error):
    with pytest.raises(InputError, match=error):
        read(tmp_path, STATEMENT.replace(old, new))


def test_frame_bytes_around_a_short_statement_are_ignored(tmp_path):
    text = STATEMENT.partition("\n-\n")[0]
    assert read(tmp_path, f"\x01{text}\n-\x03").rows == read(tmp_path, text).rows
