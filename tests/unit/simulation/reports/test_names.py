"""Labels of members: read from the scenario, shown in place of ids, which stay in the markup."""

from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import write_scenario

from gridpact.core.errors import InputError
from gridpact.simulation.reports.names import member_name
from gridpact.simulation.scenario import load_scenario


def test_a_label_is_read_and_is_optional(tmp_path: Path) -> None:
    path = write_scenario(tmp_path)
    given = 'id = "home-1"\n'
    text = path.read_text(encoding="utf-8")
    assert given in text
    path.write_text(text.replace(given, f'{given}label = "Frau Großmann"\n'), encoding="utf-8")
    labels = {member.participant_id: member.label for member in load_scenario(path).members}
    assert labels["home-1"] == "Frau Großmann"
    assert {label for name, label in labels.items() if name != "home-1"} == {""}
    path.write_text(text.replace(given, f"{given}label = 7\n"), encoding="utf-8")
    with pytest.raises(InputError, match=r"label.*a display name"):
        load_scenario(path)


def test_a_name_keeps_the_id_and_is_escaped() -> None:
    assert member_name("ann", {}) == "ann"
    assert member_name("ann", {"ann": "A & B"}) == '<bdi title="ann">A &amp; B</bdi>'
