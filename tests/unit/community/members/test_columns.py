"""Recognition of a member table's columns by their names."""

import pytest

from gridpact.community.members.column_mapping import open_member_table
from gridpact.community.members.columns import columns_of


@pytest.mark.parametrize(
    ("name", "key"),
    [
        ("Teilnahme-\nfaktor", "percent"),
        ("Mitglieds-Nummer", "id"),
        ("Konto\ninhaber", "holder"),
        ("aktiv seit", "from"),
        ("seit", "from"),
    ],
)
def test_other_spellings_are_recognised(tmp_path, name, key):
    path = tmp_path / "members.csv"
    path.write_text(f'Liste\nName;Zähl-punkt;"{name}"\nAda;AT1;1\n', encoding="utf-8")
    table, _ = open_member_table(path, {}, [])
    assert columns_of(table, {}).names == {"name": "Name", "point": "Zähl-punkt", key: name}
