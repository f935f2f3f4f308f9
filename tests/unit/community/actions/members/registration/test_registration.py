"""A member table reports and writes only what it changes."""

from tests.support.community_folder import ADA, BEN, FIRST, SUN, day_file, join, new_office, take

from gridpact.community.actions.members.registration.update import update_of
from gridpact.community.members.directory import read_people
from gridpact.community.members.enrolment import require_enrolled
from gridpact.community.office import Office

HEAD = "member number;name;meter;direction;tariff\n"
ROWS = [f"1;Ada;{ADA};consumption;A\n", f"1;Ada;{SUN};generation;\n", f"2;Ada;{BEN};consumption;\n"]


def test_the_order_of_rows_is_no_change(tmp_path):
    office = new_office(tmp_path, HEAD + "".join(ROWS))
    take(office, day_file(tmp_path, FIRST, ben=True))
    before = Office.open(office.folder).entries
    table = tmp_path / "sorted.csv"
    table.write_text(HEAD + "".join(reversed(ROWS)), "utf-8")
    update = update_of(office, table)
    assert (update.changed, update.tasks) == ([], [])
    join(office, table.read_text("utf-8"))
    assert Office.open(office.folder).entries == before
    require_enrolled(office, read_people(office.folder))


def test_a_new_tariff_price_is_not_reported_for_a_namesake(tmp_path):
    office = new_office(tmp_path, HEAD + "".join(ROWS))
    path = office.folder / "community.toml"
    path.write_text(path.read_text("utf-8").replace("# Haushalt = 14", "A = 14"), "utf-8")
    update = update_of(Office.open(office.folder), tmp_path / "members.csv")
    assert update.changed == ["Ada; its tariff's price or its days of participation changed"]
