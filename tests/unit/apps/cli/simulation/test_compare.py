"""`compare markets` refuses bad input before anything is traded."""

from pathlib import Path

from tests.unit.apps.cli.small_run import SCENARIO, call, call_apart, write_scenario

from gridpact.core.output_files import FILE_LIST


def test_all_problems_of_a_scenario_come_at_once(tmp_path: Path) -> None:
    broken = SCENARIO.replace('"EUR"', '"euro"').replace("slot_length_s = 3600", "slot_length_s=7")
    scenario = write_scenario(tmp_path, broken)
    done = call("compare", "markets", scenario, "--out", tmp_path / "out")
    assert (done.code, done.out) == (2, "")
    assert "currency" in done.err
    assert "slot_length_s" in done.err
    assert not (tmp_path / "out").exists()


def test_a_scenario_that_is_not_there(tmp_path: Path) -> None:
    done = call("compare", "markets", tmp_path / "gone.toml")
    assert done.code == 2
    assert "gone.toml" in done.err


def test_an_unknown_market_is_named(tmp_path: Path) -> None:
    done = call("compare", "markets", write_scenario(tmp_path), "--market", "auction,auktion")
    assert done.code == 2
    assert "market: 'auktion'" in done.err


def test_a_folder_with_other_files_stays_as_it_is(tmp_path: Path) -> None:
    scenario = write_scenario(tmp_path)
    before = {path: path.read_bytes() for path in tmp_path.iterdir()}
    for out in (tmp_path, scenario):
        done = call("compare", "markets", scenario, "--out", out)
        assert done.code == 2
        assert str(out) in done.err
    assert {path: path.read_bytes() for path in tmp_path.iterdir()} == before


def test_every_market_in_processes_of_their_own(tmp_path: Path) -> None:
    text = SCENARIO.replace("slot_length_s = 3600", "slot_length_s = 14_400")
    scenario, out = write_scenario(tmp_path, text), tmp_path / "out"
    done = call_apart("compare", "markets", scenario, "--out", out, "--json")
    assert done.code == 0, done.err
    from gridpact.core.registry import MARKETS

    assert set(done.json["markets"]) | set(done.json["refused"]) == {"tariffs", *MARKETS}
    assert not done.json["refused"]
    assert {path.name for path in out.iterdir()} == {"index.html", "comparison.json", FILE_LIST}
    assert (out / "comparison.json").read_text(encoding="utf-8") == done.out
