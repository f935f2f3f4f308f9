"""Price files in the published formats give the right intervals, or an error with the cause.

The files are written here in the layout of each source; their prices are invented.
"""

import json
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest

from gridpact.core.errors import InputError
from gridpact.energy.prices.reader import PriceFormat, read_prices
from gridpact.energy.prices.units import parse_unit
from gridpact.energy.tables.fixed_point import ONE

BERLIN = ZoneInfo("Europe/Berlin")


def list_rows(first, *runs):
    """Return (start, end, cents per MWh) for runs of (count, seconds) from a local time."""
    start_s, rows = int(datetime.fromisoformat(first).replace(tzinfo=BERLIN).timestamp()), []
    for count, length_s in runs:
        for _ in range(count):
            rows.append((start_s, start_s + length_s, 1237 * len(rows) - 5001))
            start_s += length_s
    return rows


DAYS = {
    "spring": list_rows("2025-03-30", (23, 3600)),
    "spring quarters": list_rows("2026-03-29", (92, 900)),
    "autumn": list_rows("2024-10-27", (25, 3600)),
    "autumn quarters": list_rows("2025-10-26", (100, 900)),
    "switch": list_rows("2025-09-30", (24, 3600), (96, 900)),
}


def local(time_s, zone=BERLIN):
    return datetime.fromtimestamp(time_s, zone)


def entsoe_old(rows):
    lines = ['"MTU (CET/CEST)","Day-ahead Price [EUR/MWh]","Currency","BZN|DE-LU"']
    for start_s, end_s, cents in rows:
        start = local(start_s)
        end = start + (local(end_s, UTC) - local(start_s, UTC))  # on the wall clock
        lines.append(f'"{start:%d.%m.%Y %H:%M} - {end:%d.%m.%Y %H:%M}","{cents / 100}","EUR"')
        if local(end_s).hour == 3 and end.hour == 2:
            lines.append(f'"{end:%d.%m.%Y %H:%M} - {end:%d.%m.%Y} 03:00","",""')
    return "\n".join(lines)


def entsoe_new(rows, zone=BERLIN, sequences=("Without Sequence",)):
    def label(time_s):
        time = local(time_s, zone)
        is_near_change = local(time_s - 3600, zone).dst() != local(time_s + 3600, zone).dst()
        return f"{time:%d/%m/%Y %H:%M:%S}" + (f" ({time:%Z})" if is_near_change else "")

    name = "UTC" if zone is UTC else "CET/CEST"
    header = f'"MTU ({name})","Area","Sequence","Day-ahead Price (EUR/MWh)",'
    lines = [f'{header}"Intraday Period ({name})","Intraday Price (EUR/MWh)"']
    for start_s, end_s, cents in rows:
        span = f"{label(start_s)} - {label(end_s)}"
        for extra, sequence in enumerate(sequences):
            lines.append(f'"{span}","BZN|AT","{sequence}","{cents / 100 + extra:.2f}","",""')
    return "\n".join(lines)


def charts_csv(rows):
    head = (
        "\ufeffDatum (MEZ),Last,Day Ahead Auktion (DE-LU),CO2 Emissionszertifikate\n"
        ',Leistung (MW),"Preis (EUR/MWh, EUR/tCO2)","Preis (EUR/MWh, EUR/tCO2)"\n'
    )
    times = (local(start_s).isoformat(timespec="minutes") for start_s, _, _ in rows)
    return head + "".join(
        f"{t},51234.5,{r[2] / 100},70\n" for t, r in zip(times, rows, strict=True)
    )


def charts_json(rows):
    seconds, prices = [row[0] for row in rows], [row[2] / 100 for row in rows]
    content = {"license_info": "CC BY 4.0", "unix_seconds": seconds, "price": prices}
    return json.dumps({**content, "unit": "EUR / MWh", "deprecated": False})


def awattar_json(rows):
    keys = ("start_timestamp", "end_timestamp", "marketprice", "unit")
    data = [
        dict(zip(keys, (s * 1000, e * 1000, c / 100, "Eur/MWh"), strict=True)) for s, e, c in rows
    ]
    return json.dumps({"object": "list", "data": data, "url": "/at/v1/marketdata"}, indent=1)


def awattar_csv(rows):
    lines = (f"{s}000,{e}000,{cents / 100},Eur/MWh\n" for s, e, cents in rows)
    return "start_timestamp,end_timestamp,marketprice,unit\n" + "".join(lines)


def plain(rows):
    return "time,price\n" + "".join(f"{local(s).isoformat()},{c / 100}\n" for s, _, c in rows)


def spreadsheet(rows):
    lines = (f"{local(s):%d.%m.%Y;%H:%M};{f'{c / 100}'.replace('.', ',')}\r\n" for s, _, c in rows)
    return "Datum;Uhrzeit;Preis in €/MWh\r\n" + "".join(lines)


def load(folder, *texts, unit="EUR/MWh", **stated):
    paths = [folder / f"prices{number or ''}.csv" for number, _ in enumerate(texts)]
    for path, text in zip(paths, texts, strict=True):
        path.write_text(text, encoding="utf-8")
    return read_prices(paths, PriceFormat("EUR", parse_unit(unit), **stated))[0]


def read(folder, *texts, **stated):
    rows = load(folder, *texts, **stated).rows
    return [(row.start_s, row.end_s, row.value * 100 / ONE) for row in rows]


@pytest.mark.parametrize("day", DAYS)
@pytest.mark.parametrize(
    "write", [entsoe_old, entsoe_new, charts_csv, charts_json, awattar_json, awattar_csv, plain]
)
def test_each_format_gives_the_intervals_and_prices(tmp_path, write, day):
    assert read(tmp_path, write(DAYS[day])) == DAYS[day]


@pytest.mark.parametrize("day", DAYS)
@pytest.mark.parametrize("step", [1, -1], ids=["oldest first", "newest first"])
def test_local_times_use_the_stated_zone(tmp_path, day, step):
    assert read(tmp_path, spreadsheet(DAYS[day][::step]), time_zone="Europe/Berlin") == DAYS[day]


def test_the_zone_of_the_file_precedes_the_stated_one(tmp_path):
    rows = DAYS["autumn"]
    assert read(tmp_path, entsoe_new(rows, UTC), time_zone="Europe/Berlin") == rows


ROWS = list_rows("2025-06-01", (6, 3600))
TWO_AUCTIONS = entsoe_new(ROWS, sequences=("Sequence Sequence 1", "Sequence Sequence 2"))


def test_a_sequence_selects_the_auction(tmp_path):
    assert read(tmp_path, TWO_AUCTIONS, sequence=1) == ROWS
    assert read(tmp_path, TWO_AUCTIONS, sequence=2) == [(s, e, c + 100) for s, e, c in ROWS]


def test_files_may_overlap_where_they_agree(tmp_path):
    assert read(tmp_path, plain(ROWS[2:]), awattar_json(ROWS[:4])) == ROWS
    with pytest.raises(InputError, match="second price"):
        read(tmp_path, plain(ROWS), plain([(s, e, 1) for s, e, _ in ROWS]))


@pytest.mark.parametrize("missing", [slice(5, 6), slice(25, 28), slice(23, 24), slice(24, 25)])
def test_missing_rows_stay_a_gap_on_both_sides_of_the_switch(tmp_path, missing):
    rows = list(DAYS["switch"])
    del rows[missing]
    assert read(tmp_path, charts_json(rows)) == rows


def test_a_cell_without_a_price_is_a_gap(tmp_path):
    assert read(tmp_path, entsoe_old(ROWS).replace("-37.64", "n/e")) == [ROWS[0], *ROWS[2:]]
    assert read(tmp_path, charts_json(ROWS).replace("-37.64", "null")) == [ROWS[0], *ROWS[2:]]


def test_daily_prices_last_until_midnight(tmp_path):
    rows = list_rows("2025-03-29", (1, 86_400), (1, 82_800), (1, 86_400))
    text = "day,price\n" + "".join(f"{local(s):%Y-%m-%d},{c / 100}\n" for s, _, c in rows)
    assert read(tmp_path, text, time_zone="Europe/Berlin") == rows


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("-37.64", "n.a."),
        ("T01:", "T33:"),
        ("-37.64", "1,2"),
        ("64\n", "64\n2025-05-31T23:00Z,5\n"),
    ],
)
def test_a_faulty_row_leaves_a_gap_that_names_it(tmp_path, old, new):
    text = plain(ROWS).replace(old, new)
    assert read(tmp_path, text) == [ROWS[0], *ROWS[2:]]
    assert "prices.csv:3" in load(tmp_path, text).notes.explain_gap(ROWS[1][0])


@pytest.mark.parametrize(
    ("header", "cells"),
    [
        ("HourUTC,PriceArea,SpotPriceDKK,SpotPriceEUR", "DK1,7,"),
        ("Time zone: GMT\ntime,price", ""),
        ("time,price\nUTC,-", ""),
        ("time,Zeitzone,price", "UTC,"),
    ],
)
def test_the_zone_is_found_wherever_the_file_states_it(tmp_path, header, cells):
    lines = (f"\n{local(s, UTC):%Y-%m-%d %H:%M},{cells}{c / 100}" for s, _, c in ROWS)
    assert read(tmp_path, header + "".join(lines), time_zone="Europe/Berlin") == ROWS


def test_the_time_of_an_export_states_no_zone(tmp_path):
    text = "Exported at 10:00 UTC\n" + spreadsheet(ROWS)
    assert read(tmp_path, text, time_zone="Europe/Berlin") == ROWS


def test_an_offset_in_the_header_must_agree_with_the_stated_zone(tmp_path):
    text = spreadsheet(ROWS).replace("Uhrzeit", "Uhrzeit (UTC+2)")
    assert read(tmp_path, text) == read(tmp_path, text, time_zone="Europe/Berlin") == ROWS
    with pytest.raises(InputError):
        read(tmp_path, text.replace("UTC+2", "UTC+1"), time_zone="Europe/Berlin")


@pytest.mark.parametrize("day", ["autumn", "autumn quarters"])
@pytest.mark.parametrize("form", ["{0}", "{1:%H:%M}-{2:%H:%M}"])
def test_intervals_may_be_numbers_or_ranges_beside_a_date(tmp_path, day, form):
    lines = (
        f"\n{local(s):%d.%m.%Y};{form.format(number, local(s), local(e))};{c / 100}"
        for number, (s, e, c) in enumerate(DAYS[day], start=1)
    )
    assert read(tmp_path, "Day;Hour;Price" + "".join(lines), time_zone="Europe/Berlin") == DAYS[day]


@pytest.mark.parametrize("day", DAYS)
def test_smard_has_every_price_on_the_days_of_clock_changes(tmp_path, day):
    text = "Datum von;Datum bis;Preis [€/MWh]"
    for start_s, end_s, cents in DAYS[day]:
        end = local(start_s) + timedelta(seconds=end_s - start_s)  # on the wall clock
        if local(end_s).dst() > local(start_s).dst():
            end -= timedelta(days=1)
        text += f"\n{local(start_s):%d.%m.%Y %H:%M};{end:%d.%m.%Y %H:%M};{cents / 100}"
    assert read(tmp_path, text, time_zone="Europe/Berlin") == DAYS[day]


def test_the_unit_of_the_file_shows_that_three_digits_are_decimals(tmp_path):
    text = "time;ct/kWh\n2025-06-01T00:00Z;8,125\n2025-06-01T01:00Z;150\n"
    prices = load(tmp_path, text, unit="")
    assert (str(prices.unit), [row.value / ONE for row in prices.rows]) == ("ct/kWh", [8.125, 150])


REJECTED = {
    "DKK": plain(ROWS).replace("price", "SpotPriceDKK"),
    "SEK": "Currency: SEK\n" + plain(ROWS),
    "CHF": plain(ROWS).replace("price", "Rp./kWh"),
    "GBP/MWh": entsoe_old(ROWS).replace("EUR", "GBP"),
    "PLN/MWh": entsoe_old(ROWS).replace("[EUR", "[Currency").replace('"EUR"', '"PLN"'),
    "ct/kWh": awattar_json(ROWS).replace("Eur/MWh", "Cent/kWh", 1),
    "EUR/kWh": charts_json(ROWS).replace("MWh", "kWh"),
    "CHF/MWh": charts_csv(ROWS).replace("EUR/MWh", "CHF/MWh"),
    "sequence": TWO_AUCTIONS,
    "several areas": entsoe_new(ROWS).replace("BZN|AT", "BZN|NL", 1),
    "time_zone": spreadsheet(ROWS),
    "column": "time,a,b\n2025-06-01T00:00Z,1,2\n2025-06-01T01:00Z,1,2\n",
    "no other row decides": "time (UTC),price\n03/04/2025 00:00,1\n03/04/2025 01:00,2\n",
    "decimals or thousands": "time;price\n2025-06-01T00:00Z;1,234\n2025-06-01T01:00Z;2,345\n",
    "only the ends": plain(ROWS).replace("time", "period_end"),
    "does not exist": entsoe_old(DAYS["spring"]).replace('"",""', '"1","EUR"'),
    "after the start": awattar_csv([(s, s, c) for s, _, c in ROWS]),
    "too few rows": plain(ROWS[:1]),
    "no header": awattar_csv(ROWS).partition("\n")[2],
    "no rows": "time,price\n",
    "JSON": charts_json(ROWS)[:-9],
    "known form": '{"unix_seconds": [1748728800], "price": []}',
}


@pytest.mark.parametrize("cause", REJECTED)
def test_a_faulty_or_ambiguous_file_is_rejected_with_the_cause(tmp_path, cause):
    with pytest.raises(InputError, match=cause):
        read(tmp_path, REJECTED[cause])
