"""A community whose June is billed and due on 17 July.

Ada owes 0.96 by direct debit (2026-0001), Sun gets 1.60 (2026-0002), and Ben owes 0.96 by transfer
(2026-0003).
"""

from datetime import date
from shutil import copytree

import pytest
from tests.support.sepa_office import TABLE, build_office, close_month
from tests.unit.apps.web.office_client import clicking

from gridpact.community.office import Office
from gridpact.community.views.books.records import read_records

TODAY = date(2026, 7, 20)


@pytest.fixture(scope="session")
def june_folder(tmp_path_factory):
    table = TABLE.replace("M-3;11.01.2026", ";").replace("Ben Kern", "Ben <b>Kern")
    office = build_office(tmp_path_factory.mktemp("june"), table)
    close_month(office, 6)
    return office.folder


@pytest.fixture
def june(june_folder, tmp_path):
    return copytree(june_folder, tmp_path / "c")


@pytest.fixture
def office(june):
    with clicking(june, today=TODAY) as client:
        yield client


def write_statement(folder, *rows, name="bank.csv"):
    lines = [f"17.07.2026;{text};{amount};EUR" for text, amount in rows]
    (folder / name).write_text("\n".join(["Buchungsdatum;Text;Betrag;Währung", *lines]), "utf-8")
    return folder / name


def read_journal(folder):
    return read_records(Office.open(folder)).journal


def sum_account(folder, account):
    return sum(row.change_of(account) for row in read_journal(folder))
