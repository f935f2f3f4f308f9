"""Goal: documents have the amounts that somebody computes by hand from the same files.

Method: two days on which something is fed in and taken at noon only, so that every sum is small.
"""

from collections.abc import Mapping
from dataclasses import replace
from datetime import date
from pathlib import Path

import pytest
from tests.support.exchange_report import (
    ALLOCATED,
    GIVEN,
    GIVEN_PART,
    SHARE,
    SURPLUS_PART,
    TAKEN,
    TAKEN_PART,
    write_report,
)
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.billing.drafts import Prices
from gridpact.community.views.billing.preview import Preview, preview
from gridpact.community.views.billing.preview_pages import write_pages
from gridpact.core.errors import InputError
from gridpact.core.text.formatting import NO_BREAK

PRICES = Prices(retail=300_000, feed_in=60_000, network_fee=40_000, taken=120_000)
ADA, BEN, CYD, SUN = (f"AT00300000000000000000000000000{end:02d}" for end in (1, 2, 3, 11))
NOON = {ADA: 6, BEN: 3, CYD: 1, SUN: 10}
TABLE = f"""\
Name;Zählpunkt;Richtung;von;bis;Anteil
ada;{ADA};Bezug;;;50
ben;{BEN};Bezug;;;30
cyd;{CYD};Bezug;;;20
sun;{SUN};Einspeisung;;;
"""


def at_noon(kwh: float | None) -> list[float | None]:
    """Two days of hours."""
    return ([0.0] * 12 + [kwh] + [0.0] * 11) * 2


def write_meters(folder: Path, noon: Mapping[str, float] = NOON, hours: int = 48) -> Path:
    """Write a column for each metering point."""
    ways = {SUN: "Einspeisung"}
    rows = ["Zeit;" + ";".join(f"{point} {ways.get(point, 'Bezug')} kWh" for point in noon)]
    for hour in range(hours):
        cells = (f"{at_noon(kwh)[hour]:.3f}".replace(".", ",") for kwh in noon.values())
        rows.append(f"{1 + hour // 24:02d}.06.2025 {hour % 24:02d}:00;{';'.join(cells)}")
    path = folder / "juni.csv"
    path.write_text("\n".join(rows))
    return path


def look(folder: Path, *files: Path, table: str = TABLE, key: str = "dynamic") -> Preview:
    members = folder / "members.csv"
    members.write_text(table)
    return preview(members, files, PRICES, key=key)


def cents(found: Preview) -> dict[str, list[int]]:
    """What each member's documents come to."""
    return {
        one.member.name: [document.total_cents for document in one.documents]
        for one in found.outcomes
    }


@pytest.mark.parametrize(
    ("key", "expected"),
    [
        ("dynamic", {"ada": [144], "ben": [72], "cyd": [24], "sun": [240]}),
        ("static", {"ada": [120], "ben": [72], "cyd": [24], "sun": [216]}),
        ("static-then-dynamic", {"ada": [144], "ben": [72], "cyd": [24], "sun": [240]}),
    ],
)
def test_energy_is_shared_by_the_key(
    tmp_path: Path, key: str, expected: dict[str, list[int]]
) -> None:
    """Of 10 kWh a day 6, 3 and 1 are needed; shares of 50, 30 and 20 % leave one."""
    found = look(tmp_path, write_meters(tmp_path), key=key)
    assert cents(found) == expected
    assert found.remarks == []


def test_the_community_gains_what_its_members_gain(tmp_path: Path) -> None:
    """Each shared kWh brings 0.30 - 0.04 - 0.06 EUR, however the price divides it."""
    found = look(tmp_path, write_meters(tmp_path))
    assert sum(one.gain_nano for one in found.outcomes) == 20 * 200_000_000
    (invoice,) = found.outcomes[0].documents
    assert (invoice.number, invoice.elsewhere_cents) == ("", 312)
    assert [(day.community_wh, day.grid_wh) for day in invoice.days] == [(6000, 0)] * 2


def test_the_monthly_fee_is_on_previews(tmp_path: Path) -> None:
    """Also for dan, who takes no energy; it lessens what members gain."""
    (tmp_path / "members.csv").write_text(f"{TABLE}dan;;;;;\n")
    arguments = tmp_path / "members.csv", [write_meters(tmp_path)]
    free, found = (
        preview(*arguments, replace(PRICES, fee_per_month=fee)) for fee in (0, 1_500_000)
    )
    assert cents(found) == {
        "ada": [294],
        "ben": [222],
        "cyd": [174],
        "sun": [150, 240],
        "dan": [150],
    }
    for before, after in zip(free.outcomes, found.outcomes, strict=True):
        assert after.gain_nano == before.gain_nano - 1_500_000_000
        assert after.gain_cents == before.gain_cents - 150
    told = "the files do not cover whole months, but the documents charge the full monthly fee"
    assert [told in one.remarks for one in (free, found)] == [False, True]


def test_only_days_of_participation_are_billed(tmp_path: Path) -> None:
    """The meter of ben is cyd's from the second day on; ada left before the first."""
    table = (
        "Name;Zählpunkt;Richtung;von;bis;Teilnahmefaktor\n"
        f"ada;{ADA};Bezug;;31.05.2025;100\n"
        f"ben;{BEN};Bezug;;01.06.2025;100\n"
        f"cyd;{BEN};Bezug;02.06.2025;;50\n"
        f"sun;{SUN};Einspeisung;;;100\n"
    )
    found = look(tmp_path, write_meters(tmp_path), table=table)
    assert cents(found) == {"ada": [], "ben": [36], "cyd": [18], "sun": [54]}
    (invoice,) = found.outcomes[2].documents
    assert invoice.lines[0].first_day == invoice.lines[0].last_day == date(2025, 6, 2)
    assert [remark.replace(NO_BREAK, " ") for remark in found.remarks] == [
        (
            f"juni.csv, column {CYD} Bezug kWh: consumption of 2 kWh is skipped, because it "
            "belongs to no member"
        )
    ]


def test_a_member_that_takes_what_the_others_do_is_billed(tmp_path: Path) -> None:
    """Only the sum of all, which is no member's, is left out."""
    noon = {"Summe": 12, ADA: 6, BEN: 5, CYD: 1, SUN: 12}
    found = look(tmp_path, write_meters(tmp_path, noon))
    assert cents(found) == {"ada": [144], "ben": [120], "cyd": [24], "sun": [288]}
    assert "not used: Summe Bezug kWh (the sum of other columns)" in "".join(found.findings)
    named = TABLE.replace(ADA, "ada").replace(BEN, "ben").replace(CYD, "cyd")
    noon = {"ada": 6, "ben": 5, "cyd": 1, SUN: 12}
    assert cents(look(tmp_path, write_meters(tmp_path, noon), table=named))["ada"] == [144]


def test_members_without_readings_are_named(tmp_path: Path) -> None:
    meters = write_meters(tmp_path, {ADA: 6, SUN: 10})
    found = look(tmp_path, meters, table=TABLE + "dan;;;;;\n")
    assert found.remarks == [f"no readings at all: ben, {BEN}; cyd, {CYD}; dan"]
    with pytest.raises(InputError, match="No series belongs to a member"):
        look(tmp_path, meters, table="Name\ndan\n")


def test_files_belong_to_members_by_name_or_number(tmp_path: Path) -> None:
    """A file tells its metering point above the header, or is called like a member.

    That a plant fed in only the member table knows.
    """
    for name, above, kwh in (("export", f"Zählpunkt;{ADA}\n", 6), ("sun", "", 8)):
        rows = [f"2025-06-{1 + h // 24:02d} {h % 24:02d}:00;{at_noon(kwh)[h]}" for h in range(48)]
        (tmp_path / f"{name}.csv").write_text("\n".join([f"{above}Zeit;kWh", *rows]))
    found = look(tmp_path, tmp_path / "export.csv", tmp_path / "sun.csv")
    assert cents(found) == {"ada": [144], "ben": [], "cyd": [], "sun": [144]}


def test_a_column_belongs_to_the_short_id_that_it_equals(tmp_path: Path) -> None:
    table = "Name;Zählpunkt;Richtung\nada;load_1;Bezug\nada;pv_1;Einspeisung\nben;load_12;Bezug\n"
    rows = [f"2025-06-01 {hour:02d}:00,1,{4 * (hour == 12)},5" for hour in range(24)]
    (path := tmp_path / "homes.csv").write_text("\n".join(["start,load_1,pv_1,load_12", *rows]))
    # Ada uses one of her four kWh herself.
    assert cents(look(tmp_path, path, table=table)) == {"ada": [36], "ben": [36]}


def report(folder: Path, *, point: str = SUN, share: float = 1.0, first: int = 1) -> Path:
    """The operator's split of the same two days, in hours."""
    columns = {}
    for who, name in ((ADA, "ada"), (BEN, "ben"), (CYD, "cyd")):
        columns[who, name, TAKEN] = at_noon(2 * NOON[who])
        columns[who, name, TAKEN_PART] = at_noon(NOON[who])
        columns[who, name, SHARE] = at_noon(NOON[who] + 1)
        columns[who, name, ALLOCATED] = at_noon(NOON[who] * share)
    columns[point, "sun", GIVEN] = at_noon(20)
    columns[point, "sun", GIVEN_PART] = at_noon(10)
    columns[point, "sun", SURPLUS_PART] = at_noon(10 - 10 * share)
    return write_report(folder / f"report-{first}.xlsx", columns, minutes=60)


def test_what_the_grid_operator_allocated_is_billed(tmp_path: Path) -> None:
    found = look(tmp_path, report(tmp_path))
    assert cents(found) == {"ada": [144], "ben": [72], "cyd": [24], "sun": [240]}
    assert (found.differences, found.remarks) == ([], [])


def test_another_split_is_listed_and_not_billed(tmp_path: Path) -> None:
    found = look(tmp_path, report(tmp_path, share=0.5))
    assert cents(found) == {"ada": [72], "ben": [36], "cyd": [12], "sun": [120]}
    assert len(found.differences) == 6
    assert found.differences[0] == ("2025-06-01 12:00", ADA, 3000, 6000)


def test_energy_of_a_stranger_is_named(tmp_path: Path) -> None:
    found = look(tmp_path, report(tmp_path, point="AT0099"))
    assert [remark.replace(NO_BREAK, " ") for remark in found.remarks] == [
        f"no readings at all: sun, {SUN}",
        "AT0099, which belongs to no member, delivered 20.0 kWh; this energy is not billed",
    ]


def test_reports_that_differ_are_refused(tmp_path: Path) -> None:
    """The same report twice changes nothing."""
    one, again = report(tmp_path), report(tmp_path, first=2)
    assert cents(look(tmp_path, one, again)) == cents(look(tmp_path, one))
    with pytest.raises(
        InputError, match=rf"of {ADA} differs from report-1.xlsx .* 2025-06-01 12:00"
    ):
        look(tmp_path, one, report(tmp_path, share=0.5, first=3))
    with pytest.raises(InputError, match=r"juni.csv: has no allocation"):
        look(tmp_path, one, write_meters(tmp_path))


def test_a_corrected_file_beside_the_first_is_refused(tmp_path: Path) -> None:
    """Together they would be billed as twice the energy."""
    first = write_meters(tmp_path, {ADA: 6}).rename(tmp_path / "2025-06.csv")
    second = write_meters(tmp_path, {ADA: 7}).rename(tmp_path / "2025-06 (1).csv")
    with pytest.raises(InputError, match=f"{ADA} differs from 2025-06.csv"):
        look(tmp_path, first, second)


def test_prices_of_tariffs_are_those_of_the_table(tmp_path: Path) -> None:
    table = f"Name;Zählpunkt;Tarif;Preis ct\nada;{ADA};Haus;\nben;{BEN};Haus;15\nsun;{SUN};;\n"
    (tmp_path / "members.csv").write_text(table)
    arguments = tmp_path / "members.csv", [write_meters(tmp_path)]
    found = preview(*arguments, replace(PRICES, tariffs={"Haus": 200_000}, delivered=100_000))
    assert cents(found) == {"ada": [240], "ben": [90], "sun": [180]}
    with pytest.raises(InputError, match=r"Huas is not a tariff in members.csv; it has: Haus"):
        preview(*arguments, replace(PRICES, tariffs={"Huas": 200_000}))


def test_a_community_that_pays_on_top_is_told(tmp_path: Path) -> None:
    """Members pay 0.10 and 0.11 EUR for 20 kWh, Sun gets 0.12; cyd takes nothing."""
    table = f"name;meter;tariff\nada;{ADA};home\nben;{BEN};shop\ncyd;;\nsun;{SUN};\n"
    (tmp_path / "members.csv").write_text(table)
    meters = str(write_meters(tmp_path, {ADA: 12, BEN: 0, SUN: 10}))
    out = tmp_path / "out"
    arguments = ["community", "try", str(tmp_path / "members.csv"), meters, "--out", str(out)]
    said = (
        CliRunner()
        .invoke(app, [*arguments, "--price", "home=10ct", "--price", "shop=0.11"])
        .output.replace(NO_BREAK, " ")
    )
    assert "ct/kWh: 10 to 12 from the community (12 is the default for new communities), " in said
    assert (
        "2 of 4 members gain, in total 4.20 EUR\nmembers pay 2.00 EUR and receive 2.40 EUR\n"
        in said
    )
    assert "! the community pays 0.40 EUR on top\n" in said
    page = (out / "who-gained.html").read_text("utf-8")
    assert "The community pays €0.40 on top." in page.replace(NO_BREAK, " ")
    assert (
        "Assumed, in cents per kWh: 10\N{EN DASH}12 from the community, 32 from own suppliers, "
        "8 for feed-in, 5 network fee."
    ) in page
    assert "Readings are missing or estimated for: cyd." in page


def test_a_fee_above_all_gains_is_called_a_loss(tmp_path: Path) -> None:
    (tmp_path / "members.csv").write_text(TABLE)
    prices = replace(PRICES, fee_per_month=5_000_000)
    found = preview(tmp_path / "members.csv", [write_meters(tmp_path)], prices, language="en")
    write_pages(found, tmp_path)
    page = (tmp_path / "who-gained.html").read_text("utf-8")
    lost = found.translator.format_cents(-sum(one.gain_cents for one in found.outcomes))
    assert f"<h1>Lost {lost} together</h1>" in page
    assert "this much worse off" in page
    assert "Membership fee: €5.00 per month." in page


def test_days_that_lack_readings_are_named(tmp_path: Path) -> None:
    """An hour is missing, with nothing before it to take its energy from."""
    path = write_meters(tmp_path)
    lines = path.read_text().splitlines()
    path.write_text("\n".join([*lines[:5], *lines[6:]]))
    found = look(tmp_path, path)
    (remark,) = found.remarks
    assert remark.startswith(
        f"some readings missing on 1 of 2 days, first on 2025-06-01: ada, {ADA}"
    )
    assert cents(found) == {"ada": [144], "ben": [72], "cyd": [24], "sun": [240]}
    assert found.outcomes[0].documents[0].notes[0].startswith("An 1 von 2 Tagen")
    write_pages(found, tmp_path)
    page = (tmp_path / "wer-gewinnt.html").read_text("utf-8")
    assert "Messwerte fehlen oder sind geschätzt bei: ada, ben, cyd, sun." in page


def test_no_bill_is_made_where_nothing_tells_who_feeds_in(tmp_path: Path) -> None:
    """Once the files tell that all is consumption, it is right that nothing is shared."""
    table = "\n".join(["Name;Zählpunkt", f"ada;{ADA}", f"sun;{SUN}"]) + "\n"
    meters = write_meters(tmp_path, {ADA: 6, SUN: 9})
    silent = meters.read_text().replace(" Bezug", "").replace(" Einspeisung", "")
    meters.write_text(silent)
    with pytest.raises(InputError, match="add a column 'Richtung' or 'direction'"):
        look(tmp_path, meters, table=table)
    meters.write_text(silent.replace(" kWh", " Verbrauch kWh"))
    assert any("nothing was fed in" in one for one in look(tmp_path, meters, table=table).remarks)
    told = "\n".join(["Name;Zählpunkt;Art", f"ada;{ADA};Bezug", f"sun;{SUN};Einspeisung"])
    meters.write_text(silent)
    assert cents(look(tmp_path, meters, table=told + "\n")) == {"ada": [144], "sun": [144]}


def test_the_days_of_a_member_add_up_its_metering_points(tmp_path: Path) -> None:
    """Ada also has Ben's meter, so she gets 6 + 3 kWh on each day."""
    table = TABLE.replace("ben;", "ada;")
    (invoice,) = look(tmp_path, write_meters(tmp_path), table=table).outcomes[0].documents
    assert [(day.community_wh, day.grid_wh) for day in invoice.days] == [(9000, 0)] * 2
    assert invoice.total_cents == 216
