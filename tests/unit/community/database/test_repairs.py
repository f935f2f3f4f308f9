"""Folders of format 1 with shared ids, shared numbers or row numbers are repaired on import."""

import json

import pytest
from tests.released.recordings import PASSPHRASE, copy_private, unpack_recording

from gridpact.community.billing.issue_log import (
    issued_documents,
    list_unreplaced,
    read_closed_bills,
)
from gridpact.community.members.directory import read_people
from gridpact.community.members.keys import replace_member_key
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import account_items
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock

RELEASED = "0.1.0/community"


@pytest.fixture
def folder(tmp_path):
    return copy_private(unpack_recording(RELEASED), tmp_path / "community") / "sonnfeld"


def edit_json(path, change):
    values = json.loads(path.read_bytes())
    change(values)
    path.write_text(json.dumps(values))


def read_numbers(folder):
    return {person.id: person.member.party.id for person in read_people(folder)}


def test_a_sorted_table_gets_the_numbers_of_its_first_invoices_back(folder):
    def sort(people):
        people.reverse()
        for row, person in enumerate(people, 1):
            person["member"]["party"]["id"] = str(row)
            if mandate := person["member"]["mandate"]:
                mandate["reference"] = str(row)

    before = read_numbers(folder)
    edit_json(folder / "members.json", sort)
    assert read_numbers(folder) == before
    debited = [person.member for person in read_people(folder) if person.member.mandate]
    assert debited
    assert all(member.mandate.reference == member.party.id for member in debited)


def test_two_members_with_one_number_are_told_apart(folder):
    def share_number(people):
        people[0]["member"]["party"]["id"] = people[1]["member"]["party"]["id"] = "70"

    edit_json(folder / "members.json", share_number)
    numbers = read_numbers(folder)
    assert numbers["m1"] == "70"
    assert len(set(numbers.values())) == len(numbers)
    office = Office.open(folder)
    owners = {issued.document.reference: issued.member for issued in issued_documents(office)}
    assert all(item.member.id == numbers[owners[item.reference]] for item in account_items(office))


def test_a_shared_id_is_split_and_its_second_document_cancelled(folder):
    def split(people):
        twin = json.loads(json.dumps(people[0]))
        twin["member"]["party"] |= {"name": "Twin", "id": "99"}
        twin["member"]["holdings"][0]["point"] = "AT99"
        twin["member"]["holdings"][1:] = []
        people.append(twin)

    def bill_twice(bills):
        twin = json.loads(json.dumps(bills[0])) | {"first_number": 7}
        document = twin["documents"][0] | {"number": "2024-0007", "reference": "2024-0007"}
        document["buyer"] |= {"name": "Twin", "id": "99"}
        bills.append(twin | {"documents": [document]})

    edit_json(folder / "members.json", split)
    edit_json(folder / "documents/2024-09/issued.json", bill_twice)
    office, twin = Office.open(folder), read_people(folder)[-1]
    assert twin.id == f"m{len(read_people(folder))}"
    documents = [issued.document for issued in issued_documents(office) if issued.member == twin.id]
    assert [(d.number, d.cancels) for d in documents] == [
        ("2024-0007", ""),
        ("2024-0008", "2024-0007"),
    ]
    assert list_unreplaced(read_closed_bills(office), "2024-09") == []


def test_members_get_the_communitys_country(folder):
    path = folder / "community.toml"
    path.write_text(path.read_text().replace('country = "AT"', 'country = "DE"'))
    assert {person.member.party.country for person in read_people(folder)} == {"DE"}


def test_the_first_write_raises_the_rules(folder):
    office = Office.open(folder)
    assert office.rules_version == 5
    replace_member_key(office, "m1", None, unlock(folder / KEY, PASSPHRASE.encode()))
    assert Office.open(folder).rules_version == RULES_VERSION
    assert audit_ledger(folder / "ledger").ok
