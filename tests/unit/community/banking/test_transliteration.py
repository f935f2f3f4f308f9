"""Names keep their letters on the way to the bank, and are recognized on the way back."""

from unicodedata import normalize

import pytest
from tests.support.sepa_office import TABLE, Run, build_office, close_month

from gridpact.community.banking.mentions import split_names
from gridpact.community.banking.sepa_rules import make_end_to_end_id
from gridpact.community.banking.sepa_xml import to_latin

NAMES = {
    "Işık Yıldız": "Isik Yildiz",  # noqa: RUF001
    "Þóra Sæther": "Thora Saether",
    "Ħili Lebœuf": "Hili Leboeuf",
    "Özge Groß & Söhne": "Oezge Gross + Soehne",
    "O\u2019Neil\u2013Đurić": "O'Neil-Duric",
}


@pytest.mark.parametrize(("name", "written"), NAMES.items())
def test_a_name_is_transliterated_and_found_in_the_statement(name, written):
    assert to_latin(name) == to_latin(normalize("NFD", name)) == to_latin(f"{name} ☀") == written
    assert split_names(name) == split_names(written.upper())


def test_no_european_letter_is_dropped():
    assert all(map(to_latin, filter(str.isalpha, map(chr, range(0x180)))))


def test_a_payout_has_the_whole_name(tmp_path):
    name = next(iter(NAMES))
    office = build_office(tmp_path, TABLE.replace("Sun GmbH", name))
    close_month(office, 6)
    assert Run(office, 7, 3).texts("Cdtr/Nm", "payout") == [NAMES[name]]


def test_ids_keep_their_released_spelling():
    assert make_end_to_end_id("Sæther/Łódź\u2013Größe") == "Sther-LodzGroesse"
