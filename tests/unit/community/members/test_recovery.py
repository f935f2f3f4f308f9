"""A restored office recovers the members who joined after its backup."""

import shutil

import pytest
from tests.support.trading_community import TABLE, admit, found, run
from tests.unit.apps.cli.small_run import call

from gridpact.community.members.directory import read_people
from gridpact.community.office import LEDGER, Office
from gridpact.core.model import Party
from gridpact.ledger.rules.keys import party_key

DORA, EMIL, FINN = (
    f"{name};AT{number:031};Verbrauch;;;\n"
    for number, name in enumerate(("Dora", "Emil", "Finn"), 4)
)


@pytest.fixture
def folder(tmp_path):
    """A backup from before Dora (m4) and Emil (m5) joined, whose ledger has caught up."""
    live = found(tmp_path).folder
    run("community", "backup", live, tmp_path / "backups")
    admit(live, TABLE + DORA + EMIL)
    run("meter", "key", tmp_path / "emil.key")
    run("community", "key", live, "--member", "Emil", "--public-key", tmp_path / "emil.key")
    (backup,) = (tmp_path / "backups").iterdir()
    shutil.rmtree(backup / LEDGER)
    shutil.copytree(live / LEDGER, backup / LEDGER)
    return backup


def test_members_keep_their_ids_and_own_keys_in_any_order_of_rows(folder):
    assert "import the latest member table" in call("community", "status", folder).err
    emil = Office.open(folder, may_lack_members=True).value(party_key("m5"), Party)
    admit(folder, TABLE + FINN + EMIL + DORA)
    people = {person.member.name: person for person in read_people(folder)}
    assert [people[name].id for name in ("Dora", "Emil", "Finn")] == ["m4", "m5", "m6"]
    assert (people["Emil"].public_key, people["Emil"].sealed_key) == (emil.public_key.hex(), "")
    run("community", "instruct", folder, "Dora", "--set", "buy_below=20")


def test_a_table_without_a_lost_member_changes_nothing(folder):
    (table := folder.parent / "members.csv").write_text(TABLE + FINN + DORA, "utf-8")
    result = call("community", "members", folder, table)
    assert (result.code, "m5" in result.err, f"at{5:031}" in result.err) == (2, True, True)
    assert [person.id for person in read_people(folder)] == ["m1", "m2", "m3"]
