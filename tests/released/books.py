"""Recorder of a sharing community's bookkeeping, up to a locked year.

September 2024 is invoiced, and its prices and fees are corrected afterwards. The corrections wait
for October's documents, which are issued in 2025. From 0.4.0 on, the community is a cooperative
with an encrypted copy, and the question about another corrected price is still open.
"""

import json
from datetime import date
from pathlib import Path

from tests.released.community import (
    admit_members,
    at_time,
    bill_september,
    create_community,
    import_readings,
    read_october,
    run_office,
    write_expected,
)
from tests.released.target import TARGET, attach_target, record_target
from tests.unit.apps.cli.small_run import call

STATEMENT = """\
Buchungsdatum;Text;Betrag;Saldo
02.12.2024;2024-0002;5,00;107,00
03.12.2024;Spende;20,00;127,00
04.12.2024;Vorauszahlung;150,00;277,00
"""
QUARTERLY_FEE = """\
[fees.dues]
text = "Mitgliedsbeitrag"
per = "member-quarter"
amount = {2024-09-24 = 6}
outside_vat = true

"""


def edit_settings(folder: Path, old: str, new: str) -> None:
    path = folder / "sonnfeld/community.toml"
    settings = path.read_text("utf-8")
    assert old in settings
    path.write_text(settings.replace(old, new), "utf-8")


def correct_september(folder: Path) -> None:
    edit_settings(folder, "shared = 12", "shared = 13")
    edit_settings(folder, "fee_per_month = 0", "fee_per_month = 2")
    for subject in ("prices", "fees"):
        run_office(folder, "correct", "2024-09", subject)


def enter_balances(folder: Path, table: str, day: str, *options: str) -> None:
    (folder / "balances.csv").write_text(table, "utf-8")
    run_office(folder, "opening", "balances.csv", "--date", day, *options)


def list_questions(folder: Path) -> list[str]:
    status = json.loads(run_office(folder, "status", "--json"))
    return [question["id"] for question in status["questions"]]


def record(folder: Path) -> None:
    with at_time("2024-09-20 10:00"):
        recovery_code = create_community(folder)
        edit_settings(folder, "[sender]", f"{QUARTERLY_FEE}[sender]")
        edit_settings(folder, 'vat = "small_business"', 'vat = "standard"')
        edit_settings(folder, 'tax_number = "12 345/6789"', 'vat_id = "ATU12345675"')
        admit_members(folder)
        balances = "Ada Moser;12.50\nBen Kern;-30.00\nBank account;100.00\n"
        enter_balances(folder, balances, "2024-09-19")
        enter_balances(folder, "Ben Kern;100\n", "2024-09-19", "--shares", "earlier")
        enter_balances(folder, "Ada Moser;50\n", "2024-09-19", "--shares", "new")
    bill_september(folder)
    with at_time("2024-11-04 10:00"):
        run_office(folder, "remind")
        correct_september(folder)
        import_readings(folder, date(2024, 10, 4), 28)
    with at_time("2024-12-20 10:00"):
        (folder / "december.csv").write_text(STATEMENT, "utf-8")
        run_office(folder, "bank import", "december.csv")
        run_office(folder, "bank assign", "E4=Ada Moser")
        run_office(folder, "bank write-off", "2024-0006")
        enter_balances(folder, "Cleo Größ;50\n", "2024-12-20", "--shares", "new")
        enter_balances(folder, "Ben Kern;40\n", "2024-12-20", "--shares", "repaid")
    with at_time("2025-01-10 10:00"):
        table = run_office(folder, "accountant table", "bmd")
        (folder / "accounts.toml").write_text(table, "utf-8")
        run_office(folder, "accountant table", "bmd", "--save", "accounts.toml")
        run_office(folder, "lock", 2024)
    with record_target(folder) as target:
        with at_time("2025-01-10 11:00"):
            run_office(folder, "copy", "--to", target)
        with at_time("2025-01-11 10:00"):  # The next day gives the copy a second generation.
            prices = "{2024-09-24 = 10, 2024-09-28 = 11}"
            edit_settings(folder, "delivered = 10", f"delivered = {prices}")
            enter_balances(folder, "Cash;0\n", "2025-01-11")
            questions = list_questions(folder)
    write_expected(folder, resume, recovery_code=recovery_code, questions=questions)


def resume(folder: Path) -> dict[str, object]:
    """Close October in the open year; return its documents and the locked year's balances."""
    is_cooperative = (folder / TARGET).is_dir()
    with at_time("2025-01-12 10:00"):
        if is_cooperative:
            attach_target(folder)
            run_office(folder, "answer", "correction", "bill", "--reason", "Beschluss")
        backdated = ("close", "sonnfeld", "2024-10", "--date", "2024-12-30")
        assert "year_locked" in call("community", *backdated, cwd=folder).err
        # Before 0.4.0, the price rose without a first day after October had been settled.
        undated = () if is_cooperative else ("--accept", "setting_differs")
        run_office(folder, "close", "2024-10", *undated)
        run_office(folder, "accountant export", "bmd", 2024)
        rows = json.loads(run_office(folder, "books", 2024, "--json"))["balances"]
        if is_cooperative:
            assert json.loads(run_office(folder, "copy", "--json"))["state"] == "current"
    balances = {row["account"]: row["closing_cents"] for row in rows if row["closing_cents"]}
    return {"documents": read_october(folder), "balances": balances}
