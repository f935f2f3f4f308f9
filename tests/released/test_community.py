"""Community folders of released versions open, keep their accounts and bill the next month."""

import json
import re

import pytest
from tests.released.community import (
    MEMBER,
    OFFICE,
    PASSWORD,
    bill_october,
    read_open_items,
    run,
    run_office,
    serve,
    write_statement,
)
from tests.released.recordings import PASSPHRASE, copy_private, list_recordings, split_recordings
from tests.support.searches import cases


@pytest.fixture(params=list_recordings("community"))
def recording(request):
    return request.param


@pytest.fixture
def expected(released):
    return json.loads((released / "expected.json").read_bytes())


@pytest.fixture
def folder(released, tmp_path, monkeypatch):
    monkeypatch.setenv("GRIDPACT_PASSPHRASE", PASSPHRASE)
    return copy_private(released, tmp_path / "community")


def audit(folder, expected):
    """Replay the ledger, which must still contain the release's last block."""
    root = expected["record_hash"]
    report = json.loads(run(folder, "ledger", "audit", "sonnfeld/ledger", "--root", root, "--json"))
    assert report["ok"]
    return report


def test_ledger_audits_to_the_recorded_root(folder, expected):
    assert audit(folder, expected)["market_state_root"] == expected["market_state_root"]


def test_next_month_is_billed_to_the_recorded_amounts(released, folder, expected):
    assert bill_october(folder) == expected["october"]
    audit(folder, expected)
    september = sorted(released.glob("sonnfeld/documents/2024-09/*.pdf"))
    assert len(september) == 6
    for path in september:
        assert (folder / path.relative_to(released)).read_bytes() == path.read_bytes()


def test_invoice_verifies_with_the_recorded_check_code(folder, expected):
    invoice = "sonnfeld/documents/2024-09/2024-0001.pdf"
    assert "8.93" in run(folder, "verify", invoice, "--root", expected["check_code"])


def test_payments_and_sepa_batches_are_not_repeated(folder, expected):
    assert read_open_items(folder) == expected["open_items"]
    run_office(folder, "bank import", "first-statement.csv")
    run_office(folder, "bank sepa")
    assert read_open_items(folder) == expected["open_items"]
    assert len(list(folder.glob("sonnfeld/payments/*.xml"))) == 2


def test_bank_statement_settles_a_recorded_batch(released, folder, expected):
    (collection,) = released.glob("sonnfeld/payments/*-collection.xml")
    (batch_id,) = re.findall(r"<PmtInfId>(.+?)<", collection.read_text("utf-8"))
    write_statement(folder / "statement.csv", f"21.10.2024;{batch_id};8,93")
    run_office(folder, "bank import", "statement.csv")
    assert set(expected["open_items"]) - set(read_open_items(folder)) == {"2024-0001", "8.93"}
    audit(folder, expected)


def test_recovery_code_replaces_the_office_key(folder, expected, monkeypatch):
    answers = iter([expected["recovery_code"], "a new passphrase"])
    monkeypatch.setattr("typer.prompt", lambda *_, **__: next(answers))
    monkeypatch.delenv("GRIDPACT_PASSPHRASE")
    run_office(folder, "key", "--recover")
    assert audit(folder, expected)["record_hash"] != expected["record_hash"]


@cases("recording", *split_recordings(list_recordings("community")))
def test_recorded_passwords_sign_in(released, folder):
    with serve(folder) as client:

        def sign_in(name, password):
            return client.post("/sign-in", data={"name": name, "password": password})

        assert sign_in(MEMBER, "not the password").status_code == 403
        assert sign_in(MEMBER, PASSWORD).status_code == 303
        invoice = released / "sonnfeld/documents/2024-09/2024-0001.pdf"
        assert client.get("/documents/2024-0001.pdf").content == invoice.read_bytes()
        assert client.get("/documents/2024-0002.pdf").status_code == 404  # It is Ben's.
        # Only a member with a device is offered to disconnect it.
        assert "/me/device/end" in client.get("/me/device").text
        assert sign_in(OFFICE, PASSWORD).status_code == 303
        assert "Cleo Größ" in client.get("/office/members").text
