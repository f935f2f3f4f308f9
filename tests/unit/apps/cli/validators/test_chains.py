"""`validator devnet --chains` validates its arguments before it removes anything."""

from dataclasses import replace
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call, write_scenario

from gridpact.apps.cli.validators.chains import chains_of
from gridpact.core.errors import InputError
from gridpact.core.model import Plant
from gridpact.core.output_files import FILE_LIST
from gridpact.simulation.scenario import builtin_scenario


def test_networks_are_made_once_and_replaced_only_by_sound_ones(tmp_path: Path) -> None:
    out = tmp_path / "net"
    made = chains_of(out, "", 1, 2, replace=False)
    assert list(made.networks) == ["master", "community-1", "community-2"]
    assert {network.engine for network in made.slaves.values()} == {"improved-pbft"}
    names = [home.name for home in out.rglob("genesis.json")]
    for chains, replaces, reason in (
        (3, False, "is 2; omit --chains"),
        (99, True, r"99 is not in 1\.\.16"),
    ):
        with pytest.raises(InputError, match=reason):
            chains_of(out, "", 1, chains, replace=replaces)
    assert [home.name for home in out.rglob("genesis.json")] == names
    assert len(chains_of(out, "", 1, 0, replace=False).slaves) == 2
    (out / "notes.txt").touch()
    assert chains_of(out, "pbft", 1, 1, replace=True).slaves["community-1"].engine == "pbft"
    assert {path.name for path in out.iterdir()} == {
        "master",
        "community-1",
        "notes.txt",
        FILE_LIST,
    }


@pytest.mark.parametrize("name", ["packages/community-1.box", "notes/mine.txt"])
def test_trading_chains_are_replaced_with_their_tracing_job(tmp_path: Path, name: str) -> None:
    chains_of(out := tmp_path / "net", "", 1, 1, builtin_scenario(), replace=False)
    (file := out / "trace" / name).parent.mkdir(parents=True)
    file.touch()
    chains_of(out, "", 1, 1, replace=True)
    assert file.exists() == (file.suffix == ".txt")


def test_a_folder_of_something_else_stays(tmp_path: Path) -> None:
    (tmp_path / "letters").mkdir()
    with pytest.raises(InputError):
        chains_of(tmp_path, "", 1, 2, replace=True)
    assert (tmp_path / "letters").is_dir()


def test_trading_needs_new_chains_and_a_scenario_that_can_be_traced(tmp_path: Path) -> None:
    out = tmp_path / "net"
    chains_of(out, "", 1, 2, replace=False)
    names = sorted(out.rglob("*"))
    bare = write_scenario(tmp_path)
    for options, reason in (
        (("--out", out, "--trade", "built-in"), "trading needs new ones"),
        (("--out", out, "--trade", bare, "--replace"), "add [network] and [carbon]"),
        (("--out", tmp_path / "other", "--trade", "built-in"), "requires --chains"),
    ):
        done = call("validator", "devnet", *options)
        assert done.code == 2
        assert reason in " ".join(done.err.split())
    assert sorted(out.rglob("*")) == names
    assert not (tmp_path / "other").exists()


def test_chains_reject_a_scenario_with_a_fuel(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    village = builtin_scenario()
    first, *others = village.members
    burning = replace(village, members=(replace(first, plant=Plant("gas")), *others))
    monkeypatch.setattr("gridpact.simulation.scenario.builtin_scenario", lambda: burning)
    done = call(
        "validator", "devnet", "--chains", 2, "--out", tmp_path / "net", "--trade", "built-in"
    )
    assert done.code == 2
    assert "fuel" in done.err
    assert not (tmp_path / "net").exists()


def test_all_that_tracing_lacks_is_said_at_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("gridpact.apps.cli.validators.devnet.find_spec", lambda _: None)
    done = call(
        "validator",
        "devnet",
        "--chains",
        2,
        "--out",
        tmp_path / "net",
        "--trade",
        write_scenario(tmp_path),
    )
    assert done.code == 2
    assert "add [network] and [carbon]" in done.err
    assert "needs scipy; install it" in done.err
    assert not (tmp_path / "net").exists()
