"""The Austrian report, as the EDA portal and eegfaktura write it."""

from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from tests.support.exchange_report import ALLOCATED, GIVEN, SHARE, SURPLUS, TAKEN, TAKEN_PART
from xlsxwriter import Workbook

from gridpact.core.errors import InputError
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.types import Flag, ReadOptions

HEADER = [["MeteringpointID", "AT1", "AT1"], ["Metercode", TAKEN, ALLOCATED]]
CODED_HEADER = [
    ["MeteringpointID", "AT1", "MM", "AT1", "MM"],
    ["Metercode", TAKEN, "", ALLOCATED, ""],
]
SPRING, SUMMER, AUTUMN = "2026-03-29", "2026-06-01", "2026-10-25"


def list_times(day):
    """Return the local time of each quarter hour that the day has."""
    zone = ZoneInfo("Europe/Vienna")
    start = datetime.fromisoformat(day).replace(tzinfo=zone).astimezone(UTC)
    times = ((start + timedelta(minutes=15 * index)).astimezone(zone) for index in range(100))
    return [f"{time:%Y-%m-%d %H:%M}" for time in times if str(time.date()) == day]


def list_96_times(day):
    return [f"{day} {index // 4:02}:{index % 4 * 15:02}" for index in range(96)]


def read_file(path):
    data = read_meter_files([path], ReadOptions("Europe/Vienna"))
    return {f"{series.meter} {series.role}": series for series in data.series}


def read_rows(tmp_path, rows):
    path = tmp_path / "report.csv"
    path.write_text("\n".join(";".join(map(str, row)) for row in rows), "utf-8")
    return read_file(path)


@pytest.mark.parametrize(("day", "count"), [(SPRING, 92), (AUTUMN, 100)])
def test_a_report_that_follows_the_clocks_is_read_row_by_row(tmp_path, day, count):
    rows = [[time, 1, index / 1000] for index, time in enumerate(list_times(day))]
    allocated = read_rows(tmp_path, HEADER + rows)["AT1 allocated"]
    assert allocated.energy_wh.tolist() == list(range(count))
    assert not allocated.flags.any()


@pytest.mark.parametrize("cell", ["", 0])
def test_the_skipped_hour_of_96_rows_may_be_empty_or_zero(tmp_path, cell):
    rows = [[time, *[cell if " 02:" in time else 0.1] * 2] for time in list_96_times(SPRING)]
    allocated = read_rows(tmp_path, HEADER + rows)["AT1 allocated"]
    assert (allocated.energy_wh.tolist(), allocated.flags.any()) == ([100] * 92, False)


def test_energy_in_the_skipped_hour_is_rejected_with_its_line(tmp_path):
    rows = [[time, 0.1, 0.1] for time in list_96_times(SPRING)]
    with pytest.raises(InputError, match=r"report.csv:11.*02:00 does not exist"):
        read_rows(tmp_path, HEADER + rows)


def test_the_repeated_hour_of_96_rows_holds_the_energy_of_both_passes(tmp_path):
    rows = [[time, *[0.201 if " 02:" in time else 0.1] * 2] for time in list_96_times(AUTUMN)]
    allocated = read_rows(tmp_path, HEADER + rows)["AT1 allocated"]
    assert allocated.energy_wh.tolist() == [100] * 8 + [101] * 4 + [100] * 88
    assert allocated.flags.tolist() == [0] * 8 + [Flag.SPLIT] * 8 + [0] * 84


def test_an_hour_that_the_portals_report_lacks_stays_a_gap(tmp_path):
    rows = [[time, 0.1, "L1", 0.1, "L1"] for time in list_96_times(AUTUMN)]
    allocated = read_rows(tmp_path, CODED_HEADER + rows)["AT1 allocated"]
    assert (allocated.energy_wh.sum(), (allocated.flags == Flag.MISSING).sum()) == (9600, 4)


def test_each_column_has_its_own_quality_codes(tmp_path):
    rows = [[time, 0.1, "L1", 0.1, "L1"] for time in list_times(SUMMER)]
    rows[1][2], rows[2][4], rows[3][4] = "L2", "L3", "L0"
    series = read_rows(tmp_path, CODED_HEADER + rows)
    assert series["AT1 import"].flags[:4].tolist() == [0, Flag.SUBSTITUTE, 0, 0]
    assert series["AT1 allocated"].flags[:4].tolist() == [0, 0, Flag.PROVISIONAL, Flag.MISSING]
    rows[4][2] = "L9"
    with pytest.raises(InputError, match="'L9' is not a known quality code"):
        read_rows(tmp_path, CODED_HEADER + rows)


def test_eegfaktura_has_its_quality_codes_on_a_second_sheet(tmp_path):
    times, path = list_96_times(AUTUMN), tmp_path / "report.xlsx"
    sheets = {
        "Energiedaten": HEADER + [[time, 0.2, 0.1] for time in times],
        "QoV Log": [
            ["MeteringpointID", "AT1", "QoV", "AT1", "QoV"],
            CODED_HEADER[1],
            [times[8], 0.2, "L2", 0.1, "L3"],
        ],
    }
    with Workbook(path) as book:
        for title, rows in sheets.items():
            sheet = book.add_worksheet(title)
            for index, row in enumerate(rows):
                sheet.write_row(index + 1, 0, row)
    series = read_file(path)
    assert series["AT1 allocated"].energy_wh.sum() == 9600
    assert (series["AT1 allocated"].flags == Flag.PROVISIONAL).nonzero()[0].tolist() == [8, 12]
    assert (series["AT1 import"].flags == Flag.SUBSTITUTE).nonzero()[0].tolist() == [8, 12]


def write_export(path, blocks, red=(), counted=()):
    """Write a day as eegfaktura does, whose readings follow empty rows.

    Args:
        blocks: a metering point and the quarter-hours in which it has values, for each member.
        red: the block and the quarter-hour of each provisional allocation.
        counted: the points for which the summary counts such values.
    """
    with Workbook(path) as book:
        summary, sheet = book.add_worksheet("Summary"), book.add_worksheet("Energiedaten")
        yellow, l3 = (book.add_format({"bg_color": rgb}) for rgb in ("#FFFF00", "#FF5429"))
        summary.write_row(11, 0, ["Verbrauchszählpunkt", "Name", "L0", "L2", "L3", TAKEN])
        sheet.write_column(1, 0, ["MeteringpointID", "Name", "Metercode"])
        sheet.write_column(10, 0, list_96_times(SUMMER))
        for block, (point, quarters) in enumerate(blocks):
            summary.write_row(12 + block, 0, [point, "", "", 5, 1 if point in counted else "", 9])
            column = 1 + 2 * block
            sheet.write_column(1, column, [point, f"Member {block}", TAKEN])
            sheet.write_column(1, column + 1, [point, f"Member {block}", ALLOCATED])
            for quarter in quarters:
                sheet.write(10 + quarter, column, 0.2, yellow)
                colour = l3 if (block, quarter) in red else None
                sheet.write(10 + quarter, column + 1, quarter / 1000, colour)
    return path


def list_provisional(series):
    flagged = {name: (each.flags == Flag.PROVISIONAL).nonzero()[0] for name, each in series.items()}
    return {name: slots.tolist() for name, slots in flagged.items() if len(slots)}


def test_only_the_red_values_of_eegfaktura_are_provisional(tmp_path):
    blocks = [(f"AT{number}", range(96)) for number in range(15)]  # The columns reach beyond Z.
    path = write_export(tmp_path / "r.xlsx", blocks, {(0, 0), (14, 48), (14, 95)}, {"AT0", "AT14"})
    assert list_provisional(read_file(path)) == {"AT0 allocated": [0], "AT14 allocated": [48, 95]}


def test_an_export_that_has_lost_its_colours_is_rejected(tmp_path):
    path = write_export(tmp_path / "r.xlsx", [("AT1", range(96))], counted={"AT1"})
    with pytest.raises(InputError, match="AT1"):
        read_file(path)


@pytest.mark.parametrize("end", [40, 50])
def test_the_blocks_of_a_point_that_changed_hands_are_joined(tmp_path, end):
    blocks = [("AT1", range(end)), ("AT2", range(96)), ("AT1", range(40, 96))]
    series = read_file(write_export(tmp_path / "r.xlsx", blocks, {(0, 3), (2, 70)}, {"AT1"}))
    assert series["AT1 allocated"].energy_wh.tolist() == list(range(96))
    assert series["AT1 import"].energy_wh.tolist() == [200] * 96
    assert list_provisional(series) == {"AT1 allocated": [3, 70]}


def read_columns(tmp_path, *columns):
    """Read a day on which each (point, meter code, kWh) is constant, beside AT1's allocation."""
    points, codes, values = zip(("AT1", ALLOCATED, 0.1), *columns, strict=True)
    rows = [["MeteringpointID", *points], ["Metercode", *codes]]
    series = read_rows(tmp_path, rows + [[time, *values] for time in list_times(SUMMER)])
    return {name: int(series[name].energy_wh[0]) for name in series}


def test_only_the_energy_within_the_participation_factor_is_read(tmp_path):
    columns = ("AT1", TAKEN_PART, 0.2), ("AT1", TAKEN, 0.4), ("AT1", SHARE, 1), ("TOTAL", GIVEN, 9)
    assert read_columns(tmp_path, *columns) == {"AT1 import": 200, "AT1 allocated": 100}


def test_early_exports_give_generation_the_code_of_consumption(tmp_path):
    energies_wh = read_columns(tmp_path, ("AT2", TAKEN, 0.4), ("AT2", SURPLUS, 0.3))
    assert energies_wh == {"AT1 allocated": 100, "AT2 export": 400, "AT2 surplus": 300}


@pytest.mark.parametrize(
    ("column", "error"),
    [
        (("AT1", ALLOCATED, 0.2), "two different values for AT1"),
        (("AT2", SURPLUS, 0.2), "surplus of AT2 but not its generation"),
    ],
)
def test_inconsistent_columns_are_rejected(tmp_path, column, error):
    with pytest.raises(InputError, match=error):
        read_columns(tmp_path, column)
