"""Two equal payments of one day, which only the balances of their statements tell apart."""

from zipfile import ZipFile

import pytest

from gridpact.community.banking.statements import read_bank_file
from gridpact.community.office import Office
from gridpact.community.payments.balances import entries_of


def write_table(path, opening, *rows):
    lines = ["Buchungsdatum;Text;Betrag;Saldo"]
    for day, euros in rows:
        opening += euros
        lines.append(f"{day:02}.12.2024;Abschlag;{euros},00;{opening},00")
    path.write_text("\n".join(lines), "utf-8")
    return path


def write_mt940(path, opening, *rows):
    closing = opening + sum(euros for _, euros in rows)
    lines = [":20:1", ":25:1234567", ":28C:1", f":60F:C2412{rows[0][0]:02}EUR{opening},00"]
    for day, euros in rows:
        lines += [f":61:2412{day:02}C{euros},00NTRFNONREF", ":86:Abschlag"]
    path.write_text("\n".join([*lines, f":62F:C2412{rows[-1][0]:02}EUR{closing},00", "-"]), "utf-8")
    return path


each_format = pytest.mark.parametrize("write", [write_table, write_mt940])


@each_format
@pytest.mark.parametrize(
    ("opening", "rows", "state"),
    [
        (135, [(3, 25), (4, 12)], "possible_duplicate"),
        (110, [(3, 25), (3, 25), (4, 12)], "unmatched"),
    ],
    ids=["following", "overlapping"],
)
def test_the_second_payment_is_stored_once(empty, tmp_path, write, opening, rows, state):
    empty.run("init", "--name", "Sonnfeld", "--unsealed")
    first = write(tmp_path / "first.txt", 100, (2, 10), (3, 25))
    second = write(tmp_path / "second.txt", opening, *rows)
    for path in (first, second, second, first):
        empty.run("bank import", path)
    entries = entries_of(Office.open(empty.folder)).values()
    assert [(entry.row.cents, entry.state) for entry in entries] == [
        *((1000, "unmatched"), (2500, "unmatched")),
        *((2500, state), (1200, "unmatched")),
    ]


@each_format
def test_an_archive_has_both_payments(tmp_path, write):
    with ZipFile(tmp_path / "all.zip", "w") as archive:
        for name, opening in (("a", 100), ("b", 125), ("b-again", 125)):
            archive.write(write(tmp_path / name, opening, (3, 25)), name)
    assert [row.balance_cents for row in read_bank_file(tmp_path / "all.zip")] == [12500, 15000]
