"""A grid operator's files for a small radial grid without notable losses.

import - werk - anger - kirchweg - wind
           `--- schule - heizwerk
"""

import csv
from datetime import UTC, datetime, timedelta

FEEDS = {
    "anger": "werk",
    "kirchweg": "anger",
    "wind": "kirchweg",
    "schule": "werk",
    "heizwerk": "schule",
}
STATIONS = """\
station,bus,annual_mwh,pv_kw,technology
anger,anger,3000,200,
kirchweg,kirchweg,1000,800,
schule,schule,2000,0,
wind,wind,0,0,wind-onshore
heizwerk,heizwerk,0,0,gas-combined-cycle
sun,,0,1,pv-rooftop
"""
METERS = ("upstream", "wind", "heizwerk", "schule", "sun")
SLOTS = (
    # The import's g/kWh, the meters in kW, and (incoming, street) at anger, kirchweg and schule.
    (400, (900, 0, 0, 300, 0), ((400, 400), (400, 400), (400, 400))),
    (400, (400, -300, -200, 300, 0), ((267, 267), (0, 0), (380, 380))),
    (400, (400, 0, 0, 300, -0.5), ((114, 89), (0, 0), (400, 400))),
    (400, (-500, -1000, -400, 300, 0), ((0, 0), (0, 0), (370, 370))),
    (200, (400, -300, -200, None, 0), ((133, 133), (0, 0), (313, 313))),
    (200, (None, -300, -200, 300, 0), None),
    (200, (-900, 0, 0, 300, 0), None),
)
"""Quarter hours from 10:00 UTC, whose results were calculated without gridpact."""


def write_table(path, header, rows, delimiter=","):
    lines = (delimiter.join("" if cell is None else str(cell) for cell in row) for row in rows)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("\n".join([header, *lines]) + "\n", encoding="utf-8")


def format_start(slot):
    return f"{datetime(2024, 6, 3, 10, tzinfo=UTC) + timedelta(minutes=15 * slot):%Y-%m-%dT%H:%MZ}"


def write_meters(folder, rows, names=METERS):
    header = ",".join(["start", *(f"{name} (kW)" for name in names)])
    write_table(folder / "meters.csv", header, [(format_start(i), *r) for i, r in enumerate(rows)])


def write_grid(folder, feeds=FEEDS, grids=(("upstream", "werk"),), length_km=0.1):
    buses = dict.fromkeys([*feeds.values(), *feeds])
    write_table(folder / "grid/buses.csv", "bus,vn_kv", [(name, 20) for name in buses])
    write_table(
        folder / "grid/lines.csv",
        "line,from_bus,to_bus,length_km,r_ohm_per_km,x_ohm_per_km",
        [(f"to-{bus}", feed, bus, length_km, 0.1, 0.1) for bus, feed in feeds.items()],
    )
    write_table(folder / "grid/external_grids.csv", "external_grid,bus", grids)


def write_region(folder):
    write_grid(folder)
    (folder / "stations.csv").write_text(STATIONS, encoding="utf-8")
    write_meters(folder, [meters for _, meters, _ in SLOTS])
    rows = [(format_start(i), grams) for i, (grams, _, _) in enumerate(SLOTS)]
    write_table(folder / "imports.csv", "start,CO2 (g/kWh)", rows)


def read_station(folder, stem):
    """Return (incoming, street) by start, with None for an empty slot."""
    with (folder / "public/stations" / f"{stem}.csv").open(encoding="utf-8") as file:
        header, *rows = csv.reader(file)
    assert header == ["start", "incoming (g CO2/kWh)", "street (g CO2/kWh)"]
    return {start: (int(a), int(b)) if a or b else None for start, a, b in rows}
