"""`community import`, `formats` and `inbox` as users run them, with and without a terminal."""

import os
import shutil
import subprocess
import sys
from datetime import date, timedelta

import pytest
from tests.support.community_folder import ADA, SUN, day_file, new_office, take
from tests.unit.apps.cli.small_run import call

from gridpact.community.ledger_days import energy_of
from gridpact.community.office import Office

FIRST = date(2025, 6, 1)
DAY = FIRST + timedelta(7)


@pytest.fixture(scope="module")
def prepared(tmp_path_factory):
    place = tmp_path_factory.mktemp("import")
    office = new_office(place)
    take(office, *(day_file(place, FIRST + timedelta(number)) for number in range(7)))
    return office.folder


@pytest.fixture
def folder(prepared, tmp_path):
    return shutil.copytree(prepared, tmp_path / "c")


def consumption_wh(folder, day=DAY):
    energy = energy_of(Office.open(folder), "m1", day)
    return energy and sum(energy.points[0].taken_wh)


def on_a_terminal(*arguments, typed):
    """Run a command on a pseudo-terminal, and return its exit code."""
    keyboard, terminal = os.openpty()
    os.write(keyboard, typed.encode())
    command = [sys.executable, "-m", "gridpact", "community", *map(str, arguments)]
    try:
        result = subprocess.run(
            command, stdin=terminal, stdout=terminal, stderr=terminal, timeout=300, check=False
        )
    finally:
        os.close(terminal)
        os.close(keyboard)
    return result.returncode


def test_outliers_stop_a_script_until_it_accepts_each_question(folder, tmp_path):
    words = "community", "import", folder, day_file(tmp_path, DAY, sun=20), "--json"
    for options in ((), ("--accept=unusual_amount",), ("--accept=constant_factor",)):
        assert (call(*words, *options).code, consumption_wh(folder)) == (2, None)
    result = call(*words, "--accept=unusual_amount", "--accept=constant_factor")
    assert "Sun GmbH 1 160.0 16.0 !" in " ".join(result.err.split())
    assert [amount["outlier"] for amount in result.json["amounts"]] == [False, True]
    assert result.json["outliers"] == result.json["warnings"][:1] != []
    codes = [finding["code"] for finding in result.json["findings"]]
    assert codes[:2] == ["unusual_amount", "constant_factor"]
    assert (result.code, consumption_wh(folder)) == (0, 24_000)


@pytest.mark.parametrize(("typed", "code", "stored_wh"), [("\n", 2, None), ("y\n", 0, 24_000)])
def test_a_terminal_asks_before_writing_outliers(folder, tmp_path, typed, code, stored_wh):
    assert on_a_terminal("import", folder, day_file(tmp_path, DAY, sun=20), typed=typed) == code
    assert (consumption_wh(folder), (folder / "formats").exists()) == (stored_wh, code == 0)


def test_a_dry_run_shows_amounts_and_confirms_no_format(folder, tmp_path):
    before = sorted(folder.glob("[!.]*"))
    result = call("community", "import", folder, day_file(tmp_path, DAY), "--dry-run")
    assert "Ada Moser 1 24.0 24.0" in " ".join(result.out.split())
    assert sorted(folder.glob("[!.]*")) == before


def test_a_strict_dry_run_fails_on_a_warning(folder, tmp_path):
    for sun, code in ((20, 2), (2, 0)):
        path = day_file(tmp_path, DAY, sun=sun)
        assert call("community", "import", folder, path, "--dry-run", "--strict").code == code


def test_status_names_held_files_until_their_format_is_confirmed(folder):
    assert call("community", "inbox", folder).out == ""
    first, second = (day_file(folder / "inbox", DAY + timedelta(number)) for number in (0, 1))
    assert len(call("community", "inbox", folder, "--json").json["arriving"]) == 2
    call("community", "inbox", folder, "--min-age", 0)
    status = call("community", "status", folder).out
    assert f"{second} waits for you. Its format has not been confirmed yet." in status
    call("community", "import", folder, first)
    result = call("community", "inbox", folder, "--min-age", 0, "--json").json
    assert (result["repeated"], result["imported"][0]["name"]) == ([first.name], second.name)
    assert "waits for you" not in call("community", "status", folder).out


def ambiguous_file(folder, day):
    """Write a file whose numbers are plausible both in Wh and in kWh."""
    path = folder / f"{day}.csv"
    # With a base load, either unit would be a constant factor, from which no format is confirmed.
    rows = [f"{day} {hour:02}:00;{32 * (hour >= 15)};{2 * (8 <= hour < 16)}" for hour in range(24)]
    path.write_text("\n".join([f"time;{ADA};{SUN}", *rows]) + "\n", encoding="utf-8")
    return path


def test_a_decision_about_a_format_is_remembered_backed_up_and_can_be_undone(folder, tmp_path):
    first, second, third = (ambiguous_file(tmp_path, DAY + timedelta(n)) for n in range(3))
    result = call("community", "import", folder, first)
    assert (result.code, consumption_wh(folder)) == (2, None)
    assert all(f"--set unit={unit}" in result.err for unit in ("wh", "kwh"))
    assert (
        "--forget confirmed-1"
        in call(
            "community", "import", folder, first, "--set=unit=wh", "--accept=unusual_amount"
        ).out
    )
    call("community", "import", folder, second)
    assert consumption_wh(folder, DAY + timedelta(1)) == 288

    call(
        "community",
        "import",
        folder,
        second,
        "--set=unit=kwh",
        "--accept=unusual_amount",
        "--accept=readings_replaced",
    )
    listing = call("community", "formats", folder).out
    assert ("confirmed-1" in listing, "confirmed-2" in listing) == (False, True)
    call("community", "backup", folder, tmp_path / "usb")
    assert len(list(tmp_path.glob("usb/*/formats/confirmed-2.toml"))) == 1

    assert call("community", "formats", folder, "--forget", "../community").code == 2
    assert call("community", "formats", folder, "--forget", "confirmed-2").code == 0
    assert call("community", "import", folder, third).code == 2


@pytest.mark.parametrize("marks", [",.", ".,"])
def test_a_stored_format_reads_a_file_with_the_other_decimal_mark(folder, tmp_path, marks):
    for day, mark in zip((DAY, DAY + timedelta(1)), marks, strict=True):
        loads = ["0.25"] * 6 + ["1.079"] * 2 + ["0.5"] * 16
        rows = [f"{day} {h:02}:00;{load};{0.5 * (8 <= h < 16)}" for h, load in enumerate(loads)]
        path = tmp_path / f"{day}.csv"
        path.write_text("\n".join([f"time;{ADA};{SUN}", *rows]).replace(".", mark))
        result = call("community", "import", folder, path, "--accept=unusual_amount")
        assert (result.code, consumption_wh(folder, day)) == (0, 11_658), result.err
        assert [path.name for path in (folder / "formats").iterdir()] == ["confirmed-1.toml"]


def test_a_terminal_asks_which_interpretation_is_right(folder, tmp_path):
    assert on_a_terminal("import", folder, ambiguous_file(tmp_path, DAY), typed="1\ny\n") == 0
    assert (
        call(
            "community",
            "import",
            folder,
            ambiguous_file(tmp_path, FIRST),
            "--accept=unusual_amount",
        ).code
        == 0
    )
    assert consumption_wh(folder) == consumption_wh(folder, FIRST) in {288, 288_000}


def test_a_profile_that_a_user_adds_is_used(folder, tmp_path):
    (folder / "formats").mkdir()
    (folder / "formats" / "logger.toml").write_text(
        'sender = "Our logger"\n[recognise]\ncolumns = ["time"]\n[time]\ncolumns = ["time"]\n'
        f'[[columns]]\nname = "{ADA}"\nmeter = "{ADA}"\nrole = "import"\nunit = "wh"\n'
        f'[[columns]]\nname = "{SUN}"\nmeter = "{SUN}"\nrole = "export"\nunit = "wh"\n'
    )
    assert "logger: Our logger" in call("community", "formats", folder).out
    call("community", "import", folder, ambiguous_file(tmp_path, DAY), "--accept=unusual_amount")
    assert consumption_wh(folder) == 288
