"""A member keeps its id and its number, or the table is rejected with the rows at fault."""

from datetime import date

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from gridpact.community.invoicing import Mandate
from gridpact.community.member_types import Member, Person
from gridpact.community.members.identity import identify_members
from gridpact.community.members.table import read_members
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import SigningKey

OFFICE_KEY = SigningKey(bytes(32)).public
HEAD = "member number;name;meter;from;to;street;iban;mandate date\n"
ADA = ";Ada;P1;;;Weg 1;AT741904300000000001;2026-01-10\n"
BEN = ";Ben;P2;;;Weg 2;;\n;Ben;P3;;;Weg 2;;\n"


@pytest.fixture(scope="module")
def read(tmp_path_factory):
    path = tmp_path_factory.mktemp("identity") / "members.csv"

    def read_table(known, rows, *, is_invoiced=True):
        path.write_text(HEAD + rows, "utf-8")
        entries = read_members(path).entries
        return identify_members(known, entries, OFFICE_KEY, lambda _: is_invoiced, {})

    return read_table


@pytest.fixture
def known(read):
    return read([], ADA + BEN)


def summarise(people):
    return {person.id: (person.member.party.id, person.member.name) for person in people}


def test_sorting_keeps_numbers_and_mandate_references(read, known):
    people = read(known, ";Aaron;P9;;;;;\n" + BEN + ADA)
    assert summarise(people) == {"m1": ("1", "Ada"), "m2": ("2", "Ben"), "m3": ("3", "Aaron")}
    assert people[2].member.mandate == Mandate("1", date(2026, 1, 10))


@pytest.mark.parametrize(
    ("rows", "expected"),
    [
        (ADA.replace("Ada", "Ada Moser") + BEN, {"m1": ("1", "Ada Moser")}),
        (
            ";Eva;P1;2026-07-01;;;;\n;Ada Moser;P1;;2026-06-30;;;\n" + BEN,
            {"m1": ("1", "Ada Moser"), "m3": ("3", "Eva")},
        ),
        (
            ADA + ";Solar GmbH;P3;;;;;\n2;Ben Kern;P2;;;;;\n",
            {"m2": ("2", "Ben Kern"), "m3": ("3", "Solar GmbH")},
        ),
        ("48;Ada;P7;;;Au 19;;\n001" + ADA + BEN, {"m1": ("1", "Ada"), "m3": ("48", "Ada")}),
        (";Ben;P1;;;;;\n;Ada;P2;;;;;\n", {}),
    ],
    ids=["rename", "rename and handover", "split", "namesake", "swap"],
)
def test_changes_keep_the_identity(read, known, rows, expected):
    assert summarise(read(known, rows)) == summarise(known) | expected


@pytest.mark.parametrize(
    ("rows", "message"),
    [
        (
            ADA + ";Ben Kern;P2;;;;;\n;Solar GmbH;P3;;;;;\n",
            r"csv:3: Several rows could belong to Ben: 3 \(Ben Kern\), 4 \(Solar GmbH\)\. Enter 2",
        ),
        (";Both;P1;;;;;\n;Both;P2;;;;;\n", r"csv:2: .* several members: Ada \(1\), Ben \(2\)"),
        (";Ada Moser;P1;;;;;\n;Ada;P7;;;;;\n" + BEN, "Several rows could belong to Ada"),
        ("17" + ADA + BEN, "csv:2: Ada has the permanent member number 1"),
        (ADA + BEN + "1;Eva;P7;;;;;\n", "csv:5: Member number 1 belongs to Ada"),
        ("1;Eva;P1;2026-07-01;;;;\n" + BEN, "csv:2: Member number 1 belongs to Ada"),
        (";Eva;P1;2026-07-01;;;;\n" + BEN, "Ada is not in the table"),
        ("7" + ADA + "7;Ben;P2;;;;;\n", "csv:3: Ben has member number 7, and so does Ada in row 2"),
        (ADA + BEN + ";Ada;P7;;;Au 19;;\n", "csv:5: Ada has another address in row 2"),
        ("1" + ADA + "9;Ada;P7;;;;;\n;Ada;P8;;;;;\n", "csv:4: Several members are called Ada"),
    ],
)
def test_an_ambiguous_table_is_rejected_with_its_rows(read, known, rows, message):
    with pytest.raises(InputError, match=message):
        read(known, rows)


def test_a_number_can_be_corrected_until_it_is_on_an_invoice(read, known):
    people = read(known, "2" + ADA + "1" + BEN, is_invoiced=False)
    assert summarise(people) == {"m1": ("2", "Ada"), "m2": ("1", "Ben")}
    assert people[0].member.mandate.reference == "2"


def test_a_handover_is_taken_back_by_reading_the_old_table(read, known):
    handover = ";Ada;P1;;2026-06-30;;;\n;Eva;P1;2026-07-01;;;;\n" + BEN
    undone = read(read(known, handover), ADA + BEN)
    assert (undone[2].id, undone[2].member.points) == ("m3", ())
    assert summarise(read(undone, handover)) == summarise(undone)


def test_the_number_of_an_erased_member_is_not_used_again(read, known):
    known = [known[0], Person("m2", "", "", Member(known[1].member.party, ()))]
    assert summarise(read(known, ADA + ";Eva;P7;;;;;\n"))["m3"] == ("3", "Eva")
    with pytest.raises(InputError, match="belonged to a member who was erased"):
        read(known, ADA + "2;Eva;P7;;;;;\n")


@settings(max_examples=15, deadline=None, derandomize=True)
@given(st.permutations(range(5)), st.sets(st.integers(0, 4)), st.sets(st.integers(0, 4)))
def test_any_order_renames_and_partial_numbers_keep_each_member(read, order, renamed, numbered):
    known = read([], "".join(f";Name {n};P{n};;;;;\n" for n in range(5)))
    rows = "".join(
        f"{n + 1 if n in numbered else ''};{'New' if n in renamed else 'Name'} {n};P{n};;;;;\n"
        for n in order
    )
    assert {
        person.member.holdings[0].point: (person.id, person.member.party.id, person.public_key)
        for person in read(known, rows)
    } == {f"P{n}": (f"m{n + 1}", str(n + 1), known[n].public_key) for n in range(5)}
