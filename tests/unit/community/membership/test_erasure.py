"""Erasure leaves nothing of a member in the office's records but its id and number."""

from __future__ import annotations

import pytest
from tests.support.community_folder import BEN, TABLE, join

from gridpact.community.database.connection import DATABASE
from gridpact.community.database.migration import ARCHIVE, MEMBERS
from gridpact.community.json_lists import write_list
from gridpact.community.membership.directory import read_people
from gridpact.community.membership.erasure import forget
from gridpact.community.office import KEY
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock

HEAD = TABLE.replace(";von\n", ";von;Straße;IBAN;Mandatsdatum;Kontoinhaber\n").replace(
    ";\n", ";;;;;\n"
)
IBANS = "AT741904300000000001", "AT471904300000000002"


def test_no_bytes_of_an_erased_member_stay_in_the_database_or_the_archive(office):
    for iban in IBANS:
        join(office, f"{HEAD}Ben Kern;{BEN};Verbrauch;;Kernweg 9;{iban};10.01.2026;Hof Kern\n")
    people = read_people(office.folder)
    write_list(office.folder / ARCHIVE / MEMBERS, people)
    forget(office, "3", unlock(office.folder / KEY))
    for path in (office.folder / DATABASE, office.folder / ARCHIVE / MEMBERS):
        data = path.read_bytes().decode("latin-1")
        assert "Ada Moser" in data
        secrets = ("Kern", BEN, BEN.lower(), *IBANS, people[2].sealed_key, people[2].public_key)
        assert [text for text in secrets if text in data] == []
    erased = read_people(office.folder)[2]
    assert (erased.is_forgotten, erased.member.party.id) == (True, "3")


def test_namesakes_are_erased_by_number_only(office):
    numbered = TABLE.replace("Name", "Mitgliedsnummer;Name").replace("Sun", "2;Sun")
    join(office, numbered.replace("Ada", "1;Ada") + f"3;Ada Moser;{BEN};Verbrauch;\n")
    with pytest.raises(InputError, match=r"m1 \(member number 1\), m3 \(member number 3\)"):
        forget(office, "Ada Moser", unlock(office.folder / KEY))
    assert not any(person.is_forgotten for person in read_people(office.folder))
