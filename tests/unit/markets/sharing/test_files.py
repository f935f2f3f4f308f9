"""Reading, allocating, writing and comparing sharing files; every error names its line."""

from pathlib import Path

import pytest

from gridpact.core.errors import InputError
from gridpact.core.units import QUANTITY_MAX
from gridpact.energy.tables.calendar import parse_zone
from gridpact.ledger.days.types import Participation, Share
from gridpact.markets.sharing.io.allocations import (
    Allocations,
    Difference,
    allocate,
    by_hour,
    differences,
    read_allocation,
    read_metered,
    shares_over_time,
    write_allocations,
)
from gridpact.markets.sharing.io.terms import list_unnamed_meters, read_terms
from gridpact.markets.sharing.rules import ALWAYS_S, MIDDLE, SharingKey, SharingRules

UTC, VIENNA = parse_zone("+00:00"), parse_zone("Europe/Vienna")
DYNAMIC = SharingRules(SharingKey.DYNAMIC, MIDDLE, [], [])
QUARTERS = """\
start,meter,import_kwh,export_kwh
2024-06-01 12:00,ada,0.3,
2024-06-01 12:00,sun,0,1.2
2024-06-01 12:15,ada,0.9,
2024-06-01 12:15,sun,0.0004,0.6
"""


def write_meters(folder: Path, text: str, name: str = "meters.csv") -> Path:
    path = folder / name
    path.write_text(text)
    return path


def allocate_file(folder: Path, text: str = QUARTERS) -> Allocations:
    return allocate(DYNAMIC, read_metered(write_meters(folder, text), UTC))


def complaints(error: pytest.ExceptionInfo[InputError]) -> list[str]:
    return [str(problem) for problem in error.value.problems]


def test_quarters_are_split_one_by_one(tmp_path: Path) -> None:
    result = allocate_file(tmp_path)
    assert result.metered.meters == ["ada", "sun"]
    assert result.allocated_wh.tolist() == [[300, 0], [600, 0]]
    assert result.surplus_wh.tolist() == [[0, 900], [0, 0]]


def test_hourly_netting_shares_more_than_quarter_hours(tmp_path: Path) -> None:
    result = allocate(DYNAMIC, by_hour(read_metered(write_meters(tmp_path, QUARTERS), UTC)))
    assert result.metered.labels == ["2024-06-01 12:00"]
    assert result.allocated_wh.tolist() == [[1200, 0]]
    assert result.surplus_wh.tolist() == [[0, 600]]


def test_semicolons_bring_decimal_commas(tmp_path: Path) -> None:
    text = "meter;start;export_kwh;import_wh\na;2024-06-01T00:00Z;0,5;7\nb;2024-06-01T00:00Z;0;9\n"
    assert allocate_file(tmp_path, text).surplus_wh.tolist() == [[484, 0]]


def test_other_columns_are_ignored(tmp_path: Path) -> None:
    text = "start,meter,import_wh,export_wh,shared_kwh\n2024-06-01 00:00,a,1,0,x\n"
    assert list(read_metered(write_meters(tmp_path, text), UTC).amounts) == ["import", "export"]


def test_the_repeated_hour_is_resolved_per_meter(tmp_path: Path) -> None:
    rows = "".join(
        f"2024-10-27 {hour},{meter},1,{wh}\n"
        for meter in "ab"
        for hour, wh in (("01:00", 0), ("02:00", 1), ("02:00", 2), ("03:00", 0))
    )
    text = "start,meter,import_wh,export_wh\n" + rows
    result = read_metered(write_meters(tmp_path, text), VIENNA)
    assert [later - result.starts_s[0] for later in result.starts_s] == [0, 3600, 7200, 10_800]
    assert result.amounts["export"][:, 0].tolist() == [0, 1, 2, 0]
    with pytest.raises(InputError, match="a has 2024-10-27 02:00 twice"):
        read_metered(write_meters(tmp_path, text), UTC)


def test_all_problems_are_reported_with_their_lines(tmp_path: Path) -> None:
    text = """\
start,meter,import_wh,export_wh
yesterday,a,1,0
2024-06-01 00:00,,1,0
2024-06-01 00:00,b,-1,0
2024-06-01 00:00,c,1,much
2024-06-01 00:00,d,99999999999,0
"""
    with pytest.raises(InputError) as error:
        read_metered(write_meters(tmp_path, text), UTC)
    result = complaints(error)
    assert [message.partition(": ")[0] for message in result] == [
        f"meters.csv:{n}" for n in range(2, 7)
    ]
    for words, complaint in zip(
        ("'yesterday' is not a valid time", "has no meter", "'-1'", "'much'", "'99999999999'"),
        result,
        strict=True,
    ):
        assert words in complaint


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("start,meter,import_wh\n", "has no column 'export_wh' or 'export_kwh'"),
        ("time,meter,import_wh,export_wh\n", "has no column 'start'"),
        ("start,meter,import_wh,import_kwh,export_wh\n", "has import_wh and import_kwh"),
        ("start,meter,import_wh,export_wh\n", "has no rows"),
        (QUARTERS + "2024-06-01 12:15,sun,0,1\n", "sun has 2024-06-01 12:15 twice"),
        (QUARTERS + "2024-06-01 12:30,sun,,1\n", "import_kwh is empty, and sun has numbers"),
        (
            QUARTERS + "2024-06-01 12:30,sun,0,1\n2024-06-01 12:45,ada,1,\n",
            "ada has no row for 2024-06-01 12:30",
        ),
    ],
)
def test_tables_with_holes_are_refused(tmp_path: Path, text: str, words: str) -> None:
    with pytest.raises(InputError) as error:
        read_metered(write_meters(tmp_path, text), UTC)
    assert words in complaints(error)[0]


def test_shares_may_stand_beside_the_energies(tmp_path: Path) -> None:
    text = """\
start,meter,import_wh,export_wh,share_percent
2024-06-01 00:00Z,a,100,0,12.5
2024-06-01 00:15Z,a,100,0,50
2024-06-01 00:30Z,a,100,0,0
2024-06-01 00:00Z,p,0,100,0
2024-06-01 00:15Z,p,0,100,0
2024-06-01 00:30Z,p,0,100,0
"""
    metered = read_metered(write_meters(tmp_path, text), UTC)
    rules = SharingRules(SharingKey.STATIC, MIDDLE, [], shares_over_time(metered))
    # 12.5 Wh: the unshared part has the same remainder and comes later
    assert allocate(rules, metered).allocated_wh[:, 0].tolist() == [13, 50, 0]


def test_terms_have_days_factors_and_shares(tmp_path: Path) -> None:
    text = """\
meter,from,to,participation_percent,priority,share_percent,plant
a,2024-06-01,2024-06-30,50,2,12.5,
b,,,,,,
b,,,,,40,sun
"""
    terms = read_terms(write_meters(tmp_path, text, "terms.csv"), VIENNA)
    june, july = 1_717_192_800, 1_719_784_800
    assert terms.participations == [
        Participation("a", june, july, 50, 2),
        Participation("b", 0, ALWAYS_S, 100, QUANTITY_MAX),
    ]
    assert terms.shares == [
        Share("a", "", june, july, 125_000),
        Share("b", "sun", 0, ALWAYS_S, 400_000),
    ]
    assert list_unnamed_meters(terms, ["a", "b", "c", "sun"]) == ["c"]


def test_terms_name_every_wrong_field(tmp_path: Path) -> None:
    text = """\
meter,from,to,participation_percent,priority,share_percent,plant
,2024-02-30,,,,,
a,2024-06-02,2024-06-01,,,,
a,,,101,-1,,
a,,,,,100.1,
a,,,50,,10,sun
a,,,,,,sun
"""
    with pytest.raises(InputError) as error:
        read_terms(write_meters(tmp_path, text, "terms.csv"), UTC)
    result = complaints(error)
    expected = (
        (2, "has no meter"),
        (2, "from '2024-02-30' is not a valid date"),
        (3, "ends on 2024-06-01, before it begins"),
        (4, "participation_percent '101'"),
        (4, "priority '-1'"),
        (5, "share_percent '100.1'"),
        (6, "sets a share of a plant"),
        (7, "names a plant but no share_percent"),
    )
    assert len(result) == len(expected)
    for complaint, (line, words) in zip(result, expected, strict=True):
        assert complaint.startswith(f"terms.csv:{line}: {words}")


def test_a_split_agrees_with_itself(tmp_path: Path) -> None:
    result = allocate_file(tmp_path)
    write_allocations(tmp_path / "out.csv", result)
    assert (tmp_path / "out.csv").read_text().splitlines()[:3] == [
        "start,meter,import_wh,allocated_wh,export_wh,surplus_wh",
        "2024-06-01 12:00,ada,300,300,0,0",
        "2024-06-01 12:00,sun,0,0,1200,900",
    ]
    assert list(differences(result, read_allocation(tmp_path / "out.csv", UTC))) == []


def test_names_of_meters_stay_text_in_a_spreadsheet(tmp_path: Path) -> None:
    write_allocations(
        tmp_path / "out.csv", allocate_file(tmp_path, QUARTERS.replace("ada", "=1+1"))
    )
    assert "2024-06-01 12:00,'=1+1,300,300,0,0" in (tmp_path / "out.csv").read_text()


def test_every_difference_is_listed_by_time_and_meter(tmp_path: Path) -> None:
    theirs = """\
start,meter,allocated_kwh,surplus_kwh
2024-06-01 12:00,ada,0.301,0
2024-06-01 12:00,sun,0,0.9
2024-06-01 12:30,eve,0.005,0
"""
    path = write_meters(tmp_path, theirs, "operator.csv")
    result = allocate_file(tmp_path)
    late = Difference("2024-06-01 12:15", "ada", "allocated", 600, None)
    new = Difference("2024-06-01 12:30", "eve", "allocated", None, 5)
    assert list(differences(result, read_allocation(path, UTC))) == [
        Difference("2024-06-01 12:00", "ada", "allocated", 300, 301),
        late,
        new,
    ]
    assert list(differences(result, read_allocation(path, UTC), tolerance_wh=1)) == [late, new]
