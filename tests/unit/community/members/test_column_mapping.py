"""Columns of a member table that a person maps, or is asked about."""

import pytest
from tests.support.community_folder import ADA, SUN
from tests.support.front_ends import open_front_end
from tests.unit.community.members.test_table import read_table

from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.actions.members.registration.update import update_of
from gridpact.community.members.column_mapping import ColumnMapping
from gridpact.community.members.directory import read_people
from gridpact.core.errors import InputError

MANDATE = "AT483200000012345864;01.02.2026"


@pytest.mark.parametrize(
    ("column", "cells", "field"),
    [
        ("Zahlt per", ("Bankeinzug", "Überweisung"), "payment"),
        ("SEPA-Lastschrift", ("ja", "nein"), "payment"),
        ("Vertragsende", ("", "30.11.2026"), "to"),
        ("Geburtstag", ("01.02.1980", "30.11.1990"), None),
        ("Newsletter", ("ja", "nein"), None),
    ],
)
def test_a_column_on_which_money_may_depend_is_asked_about(tmp_path, column, cells, field):
    text = f"Name;IBAN;Mandatsdatum;{column}\nAda;{MANDATE};{cells[0]}\nBen;{MANDATE};{cells[1]}"
    questions = read_table(tmp_path, text).questions
    assert [item.field for item in questions] == ([field] if field else [])
    table = read_table(tmp_path, text, chosen={column: field or "ignore"})
    ada, ben = table.members
    assert (table.questions, table.unused, bool(ada.mandate)) == ([], [], True)
    assert (ben.mandate is None) == (field == "payment")
    assert (ben.holdings[0].last_day.year == 2026) == (field == "to")


def test_an_unused_mandate_date_is_asked_about(tmp_path):
    text = f'Name;IBAN;"SEPA-Mandat\nseit"\nAda;{MANDATE}'
    (question,) = read_table(tmp_path, text).questions
    table = read_table(tmp_path, text, chosen={"SEPA-Mandat seit": question.field})
    assert (table.questions, bool(table.members[0].mandate)) == ([], True)


def test_an_overlap_names_the_unused_leaving_date_that_would_end_it(tmp_path):
    text = f"Name;Messpunkt;von;Gekündigt per\nAda;{ADA};;30.11.2026\nBen;{ADA};01.12.2026;"
    with pytest.raises(InputError, match="Gekündigt per=to"):
        read_table(tmp_path, text)
    assert len(read_table(tmp_path, text, chosen={"Gekündigt per": "to"}).members) == 2


def test_a_remembered_choice_overrides_a_known_name_only_in_the_same_table(tmp_path):
    fields = {"Wer": "name", "Ort": "ignore", "Contract": "price"}
    remembered = [ColumnMapping(list(fields), fields)]
    (ada,) = read_table(tmp_path, "Wer;Ort;Contract\nAda;Dach;0,12", remembered=remembered).members
    assert (ada.party.town, ada.holdings[0].price_micro_per_kwh) == ("", 120_000)
    (ada,) = read_table(tmp_path, "Wer;Ort\nAda;Linz", remembered=remembered).members
    assert (ada.name, ada.party.town) == ("Ada", "Linz")


@pytest.mark.parametrize("chosen", [{"C": "to"}, {"A": "colour"}, {"A": "town", "B": "town"}])
def test_an_impossible_choice_is_rejected(tmp_path, chosen):
    with pytest.raises(InputError):
        read_table(tmp_path, "Name;A;B\nAda;x;y", chosen=chosen)


@pytest.mark.parametrize("channel", ["command", "web", "python"])
def test_every_front_end_maps_a_column_and_remembers_it(office, tmp_path, channel):
    path = tmp_path / "club.csv"
    rows = f"Ada Moser;{ADA};Verbrauch;30.11.2026\nSun GmbH;{SUN};Erzeugung;\n"
    path.write_text(f"Name;Zählpunkt;Richtung;Ende\n{rows}", "utf-8")

    def use_pages(pages):
        page = pages.upload("/office/members", path)
        assert 'data-finding="column_doubtful"' in page.text
        pages.submit(f"{page.url.path}?name-3=Ende&field-3=to", "/office/members/table/[^?]*")

    with open_front_end(channel, office.folder) as user:
        command = ["members", path, "--column", "Ende=to", "--json"]
        user.do(ImportMembers(path, {"Ende": "to"}), command, use_pages)
    assert read_people(office.folder)[0].member.holdings[0].last_day.year == 2026
    update = update_of(office.open(office.folder), path)
    assert (update.changed, update.questions) == ([], [])
