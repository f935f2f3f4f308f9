"""JSON and CSV of a run: exact integers, the keys that other tools rely on."""

import csv
import dataclasses
import json
from datetime import date, datetime
from pathlib import Path

import polars as pl
import pytest
from tests.unit.simulation.reports.conftest import NAN, UNSOLVED, drop_unsolved

from gridpact import __version__
from gridpact.core.errors import StoreError
from gridpact.core.model import RunResult
from gridpact.simulation.reports.export import table_files
from gridpact.simulation.reports.export.bill_columns import BILLS
from gridpact.simulation.reports.export.columns import SLOTS
from gridpact.simulation.reports.export.table_files import write_csv, write_workbook
from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.summary import run_json


def rows_of(path: Path) -> list[dict[str, str]]:
    with path.open(encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


def test_json_has_the_agreed_keys(trading_run: RunResult) -> None:
    summary = run_json(trading_run, Path("out/report.html"))
    assert all(type(value) is int for value in summary.pop("baseline").values())
    assert json.loads(json.dumps(summary)) == {
        "version": __version__,
        "scenario": '<b>&"x',
        "seed": 7,
        "market": "auction",
        "engine": "embedded",
        "consensus": None,
        "anchoring": None,
        "spot_check": None,
        "days": 1,
        "slots": 2,
        "participants": 2,
        "orders": 2,
        "trades": 1,
        "traded_wh": 500,
        "seller_gain_pct": pytest.approx(90),
        "buyer_saving_pct": pytest.approx(25),
        "energy_residual_wh": 0,
        "money_residual_nano": 0,
        "grid": None,
        "homes": None,
        "forecast": None,
        "credit_notes": {"count": 0, "change_nano": 0},
        "certificates": None,
        "allowances": None,
        "carbon": None,
        "origins": None,
        "market_state_root": "ef" * 32,
        "ledger": {
            "path": str(Path("out/a b/ledger")),
            "height": 12,
            "transactions": 1234,
            "state_root": "cd" * 32,
            "record_hash": "ab" * 32,
        },
        "timings_s": {
            "inputs": 0.5,
            "compilation": 2.0,
            "clearing": 0.25,
            "grid": None,
            "ledger": 1.0,
            "report": None,
            "trading": 3.0,
            "summary": 0.5,
            "total": 6.0,
        },
        "receipts": {"ACCEPTED": 1232, "EXPIRED": 2},
        "bytes": {"envelopes": 1_000_000, "payloads": 500_000, "store": 2_000_000},
        "sources": [f"profiles.csv {'12' * 32}"],
        "remarks": [],
        "report": str(Path("out/report.html")),
    }


def test_json_uses_the_recorded_timings(trading_run: RunResult) -> None:
    trading_run.timings_s.update(report=0.125, total=9.0)
    timings = run_json(trading_run, None)["timings_s"]
    assert isinstance(timings, dict)
    assert (timings["report"], timings["total"]) == (0.125, 9.0)


def test_json_of_an_empty_run_has_no_percentages(empty_run: RunResult) -> None:
    summary = run_json(empty_run, None)
    assert summary["seller_gain_pct"] is None
    assert summary["buyer_saving_pct"] is None
    assert summary["traded_wh"] == 0
    assert summary["report"] is None


def test_bills_csv_is_exact(trading_run: RunResult, tmp_path: Path) -> None:
    write_csv(trading_run, BILLS, tmp_path / "bills.csv")
    ann, ben = rows_of(tmp_path / "bills.csv")
    assert ann["participant"] == "ann"
    assert ann["billing_day"] == "2016-06-09"
    assert ann["sales_nano"] == "95000000"
    assert ann["total_nano"] == "5000000"
    assert ann["difference_nano"] == "15000000"
    assert ben["purchases_nano"] == "-95000000"
    assert ben["network_fees_nano"] == "-10000000"
    assert ben["grid_import_nano"] == "-90000000"
    assert ben["total_nano"] == "-195000000"
    assert ben["without_market_nano"] == "-190000001"
    assert ben["difference_nano"] == "-4999999"


def test_columns_of_the_first_release_keep_their_positions(
    full_run: RunResult, tmp_path: Path
) -> None:
    """Existing programs may read these columns by position."""
    write_csv(full_run, BILLS, tmp_path / "bills.csv")
    names = (tmp_path / "bills.csv").read_text(encoding="utf-8").splitlines()[0].split(",")
    assert names[:17] == [
        *("billing_day", "participant", "bought_wh", "sold_wh", "grid_import_wh"),
        *("grid_export_wh", "purchases_nano", "sales_nano", "network_fees_nano"),
        *("grid_import_nano", "grid_export_nano", "lost_deposits_nano", "total_nano"),
        *("corrections_nano", "without_market_nano", "difference_nano", "lines"),
    ]


def test_csv_has_amounts_in_currency_too(full_run: RunResult, tmp_path: Path) -> None:
    write_csv(full_run, BILLS, tmp_path / "bills.csv")
    ann, ben = rows_of(tmp_path / "bills.csv")
    assert (ann["to_pay_eur"], ann["total_eur"]) == ("-0.005", "0.005")
    assert (ben["to_pay_nano"], ben["to_pay_eur"]) == ("180000000", "0.18")
    assert ben["without_market_eur"] == "-0.190000001"
    write_csv(full_run, SLOTS, tmp_path / "slots.csv")
    first, second = rows_of(tmp_path / "slots.csv")
    assert (first["retail_eur_per_kwh"], first["turnover_eur"]) == ("0.3", "0.095")
    assert second["reference_price_eur_per_kwh"] == ""


def test_formula_like_text_is_escaped() -> None:
    rows: list[list[int | float | str]] = [["=1+1", "+49", "-x", "@a", "-1.5", "a=b", -2]]
    assert csv_text(["a"], rows) == "a\n'=1+1,'+49,'-x,'@a,-1.5,a=b,-2\n"


def test_workbook_opens_in_every_language(full_run: RunResult, tmp_path: Path) -> None:
    """Numbers are numbers, times are local times, and a name is never a formula."""
    ann, ben = full_run.bills
    bills = (ann, dataclasses.replace(ben, participant_id="=1+1"))
    path = tmp_path / "bills.xlsx"
    write_workbook(dataclasses.replace(full_run, bills=bills, credits=()), path)
    members, days, slots = (
        pl.read_excel(path, sheet_name=name, infer_schema_length=None)
        for name in ("members", "bills", "slots")
    )
    assert dict(zip(members["participant"], members["to_pay_eur"], strict=True)) == {
        "=1+1": 0.195,
        "ann": -0.005,
        "total": 0.19,
    }
    assert days["grid_import_kwh"].to_list() == [0.3, 0.3, 0.6]
    assert days["billing_day"].to_list() == [date(2016, 6, 9), date(2016, 6, 9), None]
    assert slots["start_local"].to_list()[0] == datetime(2016, 6, 9)  # noqa: DTZ001
    assert slots["reference_price_eur_per_kwh"].to_list() == [0.19, None]


def test_workbook_has_labels_before_ids(full_run: RunResult, tmp_path: Path) -> None:
    ann, ben = full_run.scenario.members
    members = (ann, dataclasses.replace(ben, label="=Frau Großmann"))
    scenario = dataclasses.replace(full_run.scenario, members=members)
    write_workbook(dataclasses.replace(full_run, scenario=scenario), tmp_path / "a.xlsx")
    for name in ("members", "bills"):
        sheet = pl.read_excel(tmp_path / "a.xlsx", sheet_name=name, infer_schema_length=None)
        assert sheet.columns[0] == "label"
        assert sheet["label"].to_list() == ["ann", "=Frau Großmann", "total"]
        assert sheet["participant"].to_list() == ["ann", "ben", None]


def test_same_run_gives_the_same_workbook(full_run: RunResult, tmp_path: Path) -> None:
    for name in ("one", "two"):
        write_workbook(full_run, tmp_path / name)
    assert (tmp_path / "one").read_bytes() == (tmp_path / "two").read_bytes()


def test_long_tables_are_omitted_from_the_workbook(
    full_run: RunResult, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(table_files, "ROWS_MAX", 1)
    bill = full_run.bills[:1]
    write_workbook(dataclasses.replace(full_run, bills=bill, credits=()), tmp_path / "a.xlsx")
    assert set(pl.read_excel(tmp_path / "a.xlsx", sheet_id=0)) == {"members", "bills"}


def test_slots_csv_is_exact_and_local(trading_run: RunResult, tmp_path: Path) -> None:
    write_csv(trading_run, SLOTS, tmp_path / "slots.csv")
    first, second = rows_of(tmp_path / "slots.csv")
    assert first["start_utc"] == "2016-06-08T22:00:00Z"
    assert first["start_local"] == "2016-06-09T00:00:00+02:00"
    assert first["traded_wh"] == "500"
    assert first["turnover_nano"] == "95000000"
    assert first["reference_price_micro_per_kwh"] == "190000"
    assert first["metered_net_wh"] == "-400"
    assert second["reference_price_micro_per_kwh"] == ""
    assert second["trades"] == "0"


def test_failed_write_leaves_the_old_file(
    trading_run: RunResult, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "bills.csv"
    path.write_text("old")

    def refuse(self: Path, target: Path) -> None:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(Path, "replace", refuse)
    with pytest.raises(StoreError, match=r"bills\.csv: cannot be written: No space left"):
        write_csv(trading_run, BILLS, path)
    assert path.read_text() == "old"
    assert list(tmp_path.iterdir()) == [path]


def test_missing_folder_is_an_expected_error(trading_run: RunResult, tmp_path: Path) -> None:
    with pytest.raises(StoreError, match="No such file or directory"):
        write_csv(trading_run, SLOTS, tmp_path / "none" / "slots.csv")
    assert list(tmp_path.iterdir()) == []


def test_json_of_the_grid_homes_forecast_and_corrections(full_run: RunResult) -> None:
    summary = json.loads(json.dumps(run_json(full_run, None), allow_nan=False))
    flows = ("vm_min_pu", "vm_max_pu", "loading_max_percent", "losses_wh", "from_outside_wh")
    solved = run_json(drop_unsolved(full_run), None)["grid"]
    assert summary["grid"] == solved | dict.fromkeys(flows) | {"violations": None}
    assert solved == {
        "network": "pandapower:street.json",
        "converged_slots": 1,
        "vm_min_pu": 0.9876,
        "vm_max_pu": 1.0123,
        "loading_max_percent": 104.25,
        "losses_wh": 12.5,
        "from_outside_wh": 400.0,
        "curtailed_wh": 120,
        "cuts": 1,
        "violations": 1,
    }
    assert summary["homes"] == {
        "count": 2,
        "charged_wh": 10_000,
        "discharged_wh": 9_000,
        "shortfalls": 1,
    }
    assert summary["forecast"]["skill"] == 0.125
    assert summary["forecast"]["pinball_wh"] == {"0.1": 9.5, "0.9": 11.25}
    assert summary["credit_notes"] == {"count": 1, "change_nano": 15_000_000}
    assert summary["remarks"] == ["4 gaps of <profiles> were filled"]


def test_json_has_no_nan(full_run: RunResult) -> None:
    errors = dataclasses.replace(full_run.forecast, skill=NAN)
    slots = tuple(dataclasses.replace(slot, grid=UNSOLVED) for slot in full_run.slots)
    dark = dataclasses.replace(full_run, slots=slots, forecast=errors)
    summary = json.loads(json.dumps(run_json(dark, None), allow_nan=False))
    assert summary["forecast"]["skill"] is None
    assert summary["grid"]["converged_slots"] == 0
    assert summary["grid"]["vm_min_pu"] is None
    assert summary["grid"]["losses_wh"] is None


def test_json_takes_the_time_of_the_power_flow(full_run: RunResult) -> None:
    full_run.timings_s["grid"] = 0.75
    timings = run_json(full_run, None)["timings_s"]
    assert isinstance(timings, dict)
    assert timings["grid"] == 0.75
