"""Overdue invoices are reminded once per level, and never while the money may be on its way."""

import json
from datetime import date, timedelta
from email import message_from_bytes, policy
from pathlib import Path

import pytest
from tests.unit.community.billing.test_mail import start  # noqa: F401 - a fixture
from tests.unit.community.books.conftest import MEMBERS, build

from gridpact.community.members.preferences import Preferences, save_preferences


def remind(community, *options):
    report = community.json("remind", *options)
    items = {
        item["number"]: (item["level"], item["cents"])
        for letter in report["reminders"]
        for item in letter["items"]
    }
    return items, {row["number"]: row["reason"] for row in report["skipped"]}


def test_levels_rise_only_after_each_deadline(community):
    community.today = date(2025, 1, 17)  # December's invoices are due today
    assert remind(community, "--dry-run") == ({"2024-0001": (1, 466)}, {})
    assert not (community.folder / "reminders").exists()
    assert remind(community) == ({"2024-0001": (1, 466)}, {})
    assert remind(community) == ({}, {"2024-0001": "deadline_running"})
    community.today += timedelta(15)
    assert remind(community)[0] == {
        "2024-0001": (2, 466),
        "2025-0005": (1, 10834),
        "2025-0006": (1, 21547),
        "2025-0007": (1, 120),
        "2025-0010": (1, 811),
    }
    assert len(list(community.folder.glob("reminders/*.pdf"))) == 4
    community.today += timedelta(15)
    assert remind(community)[0]["2024-0001"] == (3, 466)
    community.today += timedelta(15)
    assert remind(community)[1] == {"2024-0001": "last_level"}


def test_a_cancelled_invoice_is_not_reminded(community):
    community.run("cancel", "2025-0006")
    community.today += timedelta(60)
    assert set(remind(community)[0]) == {"2024-0001", "2025-0005", "2025-0007", "2025-0010"}


def test_an_unassigned_payment_of_the_same_amount_holds_a_reminder_back(community):
    community.import_statement("20.01.2025;Strom;+215,47")
    assert remind(community)[1] == {"2025-0006": "unassigned_payment", "2025-0010": "may_have_paid"}


def test_a_restored_backup_reminds_nobody(community, tmp_path):
    community.folder = Path(community.json("backup", tmp_path / "backups")["backup"])
    assert "is a backup" in community.call("remind").err
    assert not (community.folder / "reminders").exists()


def test_a_direct_debit_is_not_reminded_before_or_after_it_is_sent(empty):
    header, ada, *others = MEMBERS.splitlines()
    table = [f"{header};Mandatsdatum", f"{ada};01.11.2024", *(f"{row};" for row in others)]
    build(empty, members="\n".join(table))
    assert remind(empty, "--dry-run")[1] == {"2024-0001": "direct_debit"}
    empty.run("bank sepa")
    assert remind(empty) == ({"2024-0002": (1, 811), "2024-0003": (1, 120)}, {})


@pytest.fixture
def server(community, start):  # noqa: F811
    server = start()
    community.edit_settings('server = ""', 'server = "127.0.0.1"\nsender = "eg@example.org"')
    community.edit_settings("port = 587", f"port = {server.server_address[1]}")
    return server


def test_each_reminder_is_mailed_at_most_once(community, server):
    community.edit_settings('user = ""', 'user = "wrong"')
    assert community.call("remind", "--send").code == 2
    community.edit_settings('user = "wrong"', 'user = ""')
    server.answers_left = 1  # it receives the second message, but hangs up
    outcome = community.call("remind", "--send")
    assert outcome.code == 1
    assert "Kern is unconfirmed" in outcome.err
    community.run("remind", "--send")
    first, _ = (message_from_bytes(data, policy=policy.default) for data in server.taken)
    assert first["Subject"] == "Sonnfeld: Zahlungserinnerung"
    (attachment,) = first.iter_attachments()
    letter = community.folder / "reminders/reminder-0001.pdf"
    assert attachment.get_content() == letter.read_bytes()


def test_a_deferred_reminder_is_sent_later_and_one_for_paper_never(community, server):
    save_preferences(community.folder, "m2", Preferences(invoices_by_email=False))
    server.interfere = lambda line, _: "451 later" if line == "." else None
    outcome = community.call("remind", "--send", "--json")
    assert (outcome.code, [row["mail"] for row in json.loads(outcome.out)["mailed"]]) == (
        1,
        ["unsent"],
    )
    server.interfere = lambda *_: None
    community.run("remind", "--send")
    assert [b"ada@example.org" in data for data in server.taken] == [True]


def test_an_outdated_reminder_is_not_mailed(community, server):
    community.run("remind")
    community.run("cancel", "2025-0005")
    assert [row["id"] for row in community.json("remind", "--send")["mailed"]] == [2]
    assert len(server.taken) == 1
