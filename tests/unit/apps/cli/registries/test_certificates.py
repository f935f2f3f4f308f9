"""Goal: a run with certificates, from the command line to a claim that is proved offline."""

import json
from pathlib import Path

import polars as pl
import pytest
from tests.unit.apps.cli.small_run import call, write_scenario


@pytest.fixture(scope="module")
def run(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The folder of a run in which one member has a roof."""
    folder = tmp_path_factory.mktemp("certificates")
    scenario = write_scenario(folder)
    told = call("run", scenario, "--certificates", "granular", "--out", folder / "out")
    assert told.code == 0, told.err
    return folder / "out"


def root_of(run: Path) -> str:
    record_hash: str = json.loads((run / "run.json").read_text())["ledger"]["record_hash"]
    return record_hash


def user(run: Path) -> str:
    """Return the member with the highest share of consumption matched by certificates."""
    scores = call("ledger", "certificates", "show", run, "--json").json["members_permille"]
    return max(scores, key=lambda name: scores[name] or 0)


def test_run_json_has_the_sums(run: Path) -> None:
    sums = json.loads((run / "run.json").read_text())["certificates"]
    assert sums["issued"] == sums["generated_wh"] > sums["retired"] > 0
    assert 0 < sums["matched_permille"] < 1_000


def test_the_ledger_audits(run: Path) -> None:
    assert call("ledger", "audit", run).code == 0


def test_a_claim_is_verified_offline_and_a_changed_one_refused(run: Path, tmp_path: Path) -> None:
    proof, root = tmp_path / "use.proof", root_of(run)
    assert call("ledger", "prove", run, "--use", user(run), "-o", proof).code == 0
    told = call("verify", proof, "--root", root)
    assert told.code == 0
    assert f"use of {user(run)} on 2024-03-09" in told.out
    assert "internal claims" in told.out
    shown = call("verify", proof, "--root", root, "--json").json
    matched = [0] * len(shown["value"]["used_wh"])
    for line in shown["lines"]:
        matched = [a + b for a, b in zip(matched, line["retired"]["energy_wh"], strict=True)]
    assert matched == shown["value"]["retired_wh"]
    document = json.loads(proof.read_text())
    document["state"]["documents"] *= 2
    proof.write_text(json.dumps(document))
    assert call("verify", proof, "--root", root).code == 1


def test_sums_scores_and_files(run: Path, tmp_path: Path) -> None:
    shown = call("ledger", "certificates", "show", run, "--json").json
    sums = json.loads((run / "run.json").read_text())["certificates"]
    assert shown["matched_permille"] == sums["matched_permille"]
    assert sum(row["residual_wh"] for row in shown["sums"]) == 0
    file = tmp_path / "theirs.csv"
    assert (
        call("ledger", "certificates", "export", user(run), run, "--form", "eu-go", "-o", file).code
        == 0
    )
    assert call("ledger", "certificates", "compare", run, file).code == 1
    ours = file.read_text()
    file.write_text(ours.replace("pv.", "another."))
    told = call("ledger", "certificates", "compare", run, file)
    assert told.code == 2
    assert "none of its devices is registered here, such as 'another." in told.err
    both = ours.replace("2024-03-09", "2023-03-09") + "".join(
        line.replace("pv.", "another.") for line in ours.splitlines(keepends=True)[1:]
    )
    file.write_text(both)
    told = call("ledger", "certificates", "compare", run, file)
    assert told.code == 0
    assert "not registered here: another." in told.out


def test_a_claim_is_followed_to_its_reading(run: Path, tmp_path: Path) -> None:
    """Follow a proof to the device, its owner, and the owner's reading at that time."""
    proof, root = tmp_path / "a.proof", root_of(run)
    listed = call("ledger", "certificates", "devices", run, "--json").json["devices"]
    owners = {entry["owner"] for entry in listed}
    scores = call("ledger", "certificates", "show", run, "--json").json["members_permille"]
    buyer = next(name for name, score in scores.items() if score and name not in owners)
    assert call("ledger", "prove", run, "--use", buyer, "-o", proof).code == 0
    claim = call("verify", proof, "--root", root).out.splitlines()
    line = next(line for line in claim if ", trade " in line)
    roof = next(entry for entry in listed if f" of {entry['device']} (" in line)
    named = f"{roof['device']}: pv-rooftop of {roof['capacity_w']} W, location {roof['location']}"
    assert any(text.startswith(named) for text in claim)
    key = f"measured/{roof['owner']}/2024-03-09"
    assert call("ledger", "prove", run, "--state", key, "-o", proof).code == 0
    seen = call("verify", proof, "--root", root).out.splitlines()
    time = line.split("  ")[1]
    reading = next(text for text in seen if text.startswith(f"  {time}"))
    assert f"device/{roof['device']} exported" in reading
    assert "by trade" in reading


def test_scores_by_the_hour_add_up(run: Path) -> None:
    shown = call("ledger", "certificates", "show", run, "--hours", "--json").json
    hours, whole = shown["hours"], call("ledger", "certificates", "show", run, "--json").json
    assert len(hours) == 24
    assert hours[0]["start_utc"] == "2024-03-08T23:00:00Z"
    for number, hour in enumerate(hours):
        members = [member_hours[number] for member_hours in shown["members_hours"].values()]
        assert hour["used_wh"] == sum(row["used_wh"] for row in members)
    sums = [sum(hour[name] for hour in hours) for name in ("retired_wh", "used_wh")]
    assert whole["matched_permille"] == 1_000 * sums[0] // sums[1]
    lines = call(
        "ledger", "certificates", "show", run, "--hours", "--time-zone", "+01:00"
    ).out.splitlines()
    noon = next(line.split() for line in lines if line.startswith("12:00"))
    assert noon[1:] == [
        str(hours[12][key]) for key in ("used_wh", "retired_wh", "matched_permille")
    ]
    assert call("ledger", "certificates", "show", run, "--hours", "--time-zone", "Mars").code == 2
    table = pl.read_parquet(run / "tables/uses_by_hour.parquet").filter(participant=user(run))
    of_user = shown["members_hours"][user(run)]
    assert table["matched_permille"].to_list() == [row["matched_permille"] for row in of_user]
    page = (run / "report.html").read_text(encoding="utf-8")
    assert "Certificates by hour of the day" in page


def test_bad_input_is_named(run: Path, tmp_path: Path) -> None:
    out = tmp_path / "out"
    for arguments, said in (
        (("run", "--certificates", "rec", "--out", out), "granular, eu-go, cn-gec"),
        (("ledger", "certificates", "export", "nobody", run, "-o", out), "nobody"),
        (
            ("ledger", "certificates", "export", user(run), run, "--form", "x", "-o", out),
            "energytag",
        ),
    ):
        told = call(*arguments)
        assert (told.code, out.exists()) == (2, False)
        assert said in told.err


def test_a_members_page_says_how_much_is_green(run: Path) -> None:
    page = (run / "members" / f"{user(run)}.html").read_text(encoding="utf-8")
    score = call("ledger", "certificates", "show", run, "--json").json["members_permille"][
        user(run)
    ]
    assert f"{score // 10}.{score % 10}" in page
    assert f"{user(run)}-2024-03-09-use.proof" in page
