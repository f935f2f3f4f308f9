"""A dishonest or an absent witness delays a month until its release, and changes no amount."""

import shutil

import pytest
from tests.support.trading_community import run
from tests.support.witnessed_office import Witnessed, found_witnessed
from tests.unit.apps.cli.small_run import call

from gridpact.community.backups.origin import ORIGIN
from gridpact.community.billing.issue_log import issued_documents
from gridpact.ledger.days.checks import Reason

LIES = dict.fromkeys(("m1", "m2"), Reason.DIFFERENT) | {"m4": Reason.NOT_IN_FILES}


def list_amounts(consortium):
    issued = issued_documents(consortium.open())
    return [(item.member, item.document.lines, item.document.total_cents) for item in issued]


@pytest.mark.parametrize("wait", ["files", "1d"], ids=["slots-wait", "wait-has-passed"])
def test_a_month_waits_for_the_release_and_then_equals_its_honest_twin(tmp_path, monkeypatch, wait):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    (parent := tmp_path / "honest").mkdir()
    honest = found_witnessed(parent, "--term", f"wait={wait}")
    honest.trade(31)
    honest.report(29)
    honest.report(30)
    dishonest, absent = (
        Witnessed(
            shutil.copytree(
                parent, tmp_path / name, symlinks=True, ignore=shutil.ignore_patterns(ORIGIN)
            )
        )
        for name in ("dishonest", "absent")
    )
    honest.confirm(29, 30)
    dishonest.confirm(29, 30, differing=LIES)
    last_day = 34 if wait == "files" else 32
    honest.catch_up(last_day, 1)
    run("community", "close", honest.office, "2026-11")
    expected = list_amounts(honest)
    assert {member for member, _, total_cents in expected if total_cents} == {*LIES, "m3"}

    for faulty in (dishonest, absent):
        faulty.catch_up(last_day, 1)
        assert call("community", "close", faulty.office, "2026-11").code != 0
        assert call("validator", "approval", "approve", faulty.witness, "2026-11").code != 0
        assert list_amounts(faulty) == []
        run("validator", "approval", "approve", faulty.third, "2026-11")
        faulty.trade(last_day, 2)
        run("community", "close", faulty.office, "2026-11")
        assert list_amounts(faulty) == expected
