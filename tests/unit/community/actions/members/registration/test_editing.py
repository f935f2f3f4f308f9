"""Adding, changing and admitting single members."""

from datetime import UTC, date, datetime
from shutil import copytree

import pytest
from tests.support.community_folder import ADA, BEN, KEY, SUN, day_file, new_office, take, unlock

from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.members.erasure import forget
from gridpact.community.actions.members.registration import admission
from gridpact.community.actions.members.registration.admission import (
    approve_application,
    propose_fields,
    reject_application,
)
from gridpact.community.actions.members.registration.editing import plan_edit
from gridpact.community.actions.members.registration.update import apply_update
from gridpact.community.invoicing.types import Mandate
from gridpact.community.members import applications
from gridpact.community.members.applications import (
    find_application,
    find_approved,
    is_accepting,
    list_pending,
    store_application,
)
from gridpact.community.members.directory import read_people, write_people
from gridpact.community.members.enrolment import require_enrolled
from gridpact.community.members.fields import format_member
from gridpact.community.members.sites import Site
from gridpact.community.office import Office
from gridpact.community.readings.staleness import find_stale_days
from gridpact.core.errors import InputError

IBAN, OTHER_IBAN = "AT611904300234573201", "DE89370400440532013000"
NEW = {"name": "Ben Kern", "point-0": BEN, "direction-0": "consumption", "iban": IBAN}
RECEIVED = datetime(2026, 12, 1, 9, 30, tzinfo=UTC)


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    return new_office(tmp_path_factory.mktemp("editing"))


@pytest.fixture
def office(original, tmp_path):
    return Office.open(copytree(original.folder, tmp_path / "c"))


def save(office, fields, member_id=""):
    edit = plan_edit(office, fields, member_id)
    apply_update(office, edit.update, unlock(office.folder / KEY))
    return edit.person


def read_ada(office):
    return format_member(read_people(office.folder)[0].member, Site())


def list_rejected_fields(office, fields, member_id=""):
    with pytest.raises(InputError) as caught:
        plan_edit(office, fields, member_id)
    return [problem.where for problem in caught.value.problems]


@pytest.mark.parametrize(
    ("field", "value"),
    [
        *(("name", ""), ("email", "ben@"), ("iban", IBAN[:-1] + "2"), ("bic", "12"), ("id", "01")),
        *(("country", "Atlantis"), ("vat", "maybe"), ("signed", "soon"), ("mandate", "ä")),
        *(("point-0", ADA.lower()), ("point-0", "--"), ("percent-0", "0"), ("price-0", "1e9")),
        *(("share-0", "101"), ("to-0", "2026-01-01"), ("from-0", "2026-02-30")),
        *(
            ("direction-0", "up"),
            ("signed", "9999-12-31"),
            ("from-0", "0001-01-01"),
            ("state-0", "gone"),
        ),
    ],
)
def test_an_error_names_its_field(original, field, value):
    fields = NEW | {"signed": "2026-01-01", "from-0": "2026-02-01", field: value}
    assert list_rejected_fields(original, fields) == [field]


def test_unchanged_fields_plan_nothing(original):
    update = plan_edit(original, read_ada(original), "m1").update
    assert (update.people, update.tasks) == (read_people(original.folder), [])


def test_a_handover_needs_the_last_day_first(office):
    tenant = NEW | {"point-0": ADA, "from-0": "2026-12-01"}
    assert list_rejected_fields(office, tenant) == ["point-0"]
    save(office, read_ada(office) | {"to-0": "2026-11-30"}, "m1")
    assert save(office, tenant).id == "m3"
    assert list_rejected_fields(office, read_ada(office) | {"to-0": ""}, "m1") == ["point-0"]


def test_an_edit_never_turns_into_another_member(office):
    other = read_ada(office) | {"name": "Ben Kern", "point-0": BEN}
    for number in ("1", ""):
        with pytest.raises(InputError):
            plan_edit(office, other | {"id": number}, "m1")
    assert save(office, read_ada(office) | {"name": "Ada Kern"}, "m1").id == "m1"


def test_a_form_sent_twice_adds_one_member(office):
    fields = NEW | {"state-0": "requested"}
    save(office, fields)
    assert list_rejected_fields(office, fields) == ["name"]


def apply(office):
    number = store_application(office.folder, NEW, "I agree.", RECEIVED)
    return number, propose_fields(find_application(office.folder, number)) | {
        "from-0": "2027-01-01"
    }


@pytest.mark.parametrize("is_stored", [False, True])
def test_an_interrupted_approval_is_completed_once(office, monkeypatch, is_stored):
    (number, fields), key = apply(office), unlock(office.folder / KEY)

    def crash(office, update, _):
        if is_stored:
            write_people(office.folder, update.people)
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(admission, "apply_update", crash)
        with pytest.raises(KeyboardInterrupt):
            approve_application(office, number, fields, key)
    if is_stored:
        with pytest.raises(InputError, match="already a member"):
            reject_application(office, number)
    else:  # another member gets the id that the attempt had chosen
        save(office, {"name": "Cleo", "point-0": "AT9"})
    (member_id,) = {approve_application(office, number, fields, key) for _ in range(2)}
    people = read_people(office.folder)
    require_enrolled(office, people)
    assert [person.id for person in people if person.member.name == "Ben Kern"] == [member_id]
    assert len(people) == (3 if is_stored else 4)
    assert people[-1].member.mandate == Mandate(member_id[1:], date(2026, 12, 1))
    assert find_approved(office.folder, member_id).consent == "I agree."
    assert not list_pending(office.folder)


def test_a_mandate_is_not_moved_to_another_account(office):
    number, fields = apply(office)
    with pytest.raises(InputError, match=f"given for {IBAN}"):
        approve_application(
            office, number, fields | {"iban": OTHER_IBAN}, unlock(office.folder / KEY)
        )
    assert len(read_people(office.folder)) == 2


def test_applications_are_backed_up_and_deleted_without_trace(office, tmp_path):
    assert not is_accepting(office.folder)
    (number, fields), key = apply(office), unlock(office.folder / KEY)
    assert apply(office)[0] == number
    rejected = store_application(office.folder, {"name": "Cleo"}, "", RECEIVED)
    copy, _ = back_up(office.folder, tmp_path / "backups", RECEIVED)
    assert list_pending(copy) == list_pending(office.folder)
    reject_application(office, rejected)
    forget(office, approve_application(office, number, fields, key), key)
    content = (office.folder / applications.FILE).read_bytes()
    assert not any(text.encode() in content for text in ("Cleo", "Ben Kern", IBAN))


def test_pending_applications_are_limited(tmp_path, monkeypatch):
    monkeypatch.setattr(applications, "PENDING_MAX", 1)
    store_application(tmp_path, NEW, "", RECEIVED)
    with pytest.raises(InputError, match="cannot take more"):
        store_application(tmp_path, {"name": "Cleo"}, "", RECEIVED)
    assert len(list_pending(tmp_path)) == 1


def test_a_member_without_a_metering_point_id_keeps_its_readings_under_a_new_name(tmp_path):
    office = new_office(tmp_path, "Name;Richtung\nAda Moser;Verbrauch\nSun GmbH;Erzeugung\n")

    def take_day(day, name):
        path = day_file(tmp_path, day)
        path.write_text(path.read_text().replace(ADA, name).replace(SUN, "Sun GmbH"))
        return take(office, path)

    take_day(date(2026, 11, 1), "Ada Moser")
    save(office, read_ada(office) | {"name": "Ada Kern"}, "m1")
    assert find_stale_days(office, read_people(office.folder)) == {}
    assert take_day(date(2026, 11, 2), "Ada Kern") == [date(2026, 11, 2)]
