"""A period is called ready to bill only if `close` works."""

import pytest
from tests.support.community_folder import ADA, BEN, BOOKED, SUN, join, month
from tests.support.tariff_settings import edit_settings
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact import Community
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.billing.issuance import readiness
from gridpact.community.backups.restore import MARK
from gridpact.community.database.connection import write_database
from gridpact.community.database.year_lock import save_locked_year
from gridpact.community.views.snapshot import CommunitySource
from gridpact.core.errors import InputError

NOVEMBER = "2026-11"


def add_unread_member(office):
    rows = f"Ada Moser;{ADA};Verbrauch\nSun GmbH;{SUN};Erzeugung\nBen;{BEN};Verbrauch\n"
    join(office, f"Name;Zählpunkt;Richtung\n{rows}")


def drop_tax_number(office):
    rows = f"Ada Moser;{ADA};Verbrauch;\nSun GmbH;{SUN};Erzeugung;standard\n"
    join(office, f"Name;Zählpunkt;Richtung;USt-Status\n{rows}")


def mark_as_backup(office):
    (office.folder / MARK).write_text('[{"made": "2026-12-01T12:00:00Z"}]')


def lock_year(office):
    with write_database(office.folder) as db:
        save_locked_year(db, 2026)


def leave_pdf(office):
    (folder := office.folder / "documents" / NOVEMBER).mkdir(parents=True)
    (folder / "2026-0001.pdf").write_bytes(b"")


def check(office):
    snapshot = CommunitySource(office.folder).read()
    stops = readiness.check_readiness(snapshot, [NOVEMBER], BOOKED)
    return {finding.code for finding in stops[NOVEMBER]} if stops else None


def is_called_ready(office, client):
    texts = [words_of(client.get(path)) for path in ("/office", "/office/closing")]
    texts.append(call("community", "status", office.folder).out)
    (is_ready,) = {"ready to bill" in text.lower() for text in texts}
    return is_ready


@pytest.mark.parametrize(
    ("spoil", "code"),
    [
        (add_unread_member, "days_outdated"),
        (lambda office: edit_settings(office, iban='""'), "document_incomplete"),
        (drop_tax_number, "document_incomplete"),
        (mark_as_backup, "restore_unconfirmed"),
        (lock_year, "year_locked"),
        (leave_pdf, "number_in_use"),
    ],
)
def test_the_obstacle_is_the_one_at_which_close_stops(office, spoil, code):
    month(office)
    with clicking(office.folder, today=BOOKED) as client:
        assert is_called_ready(office, client)
        spoil(office)
        assert not is_called_ready(office, client)
    assert check(office) == {code}
    with pytest.raises(InputError) as error:
        Community(office.folder).apply(ClosePeriod(NOVEMBER))
    assert {problem.code for problem in error.value.problems} == {code}


@pytest.mark.parametrize(
    ("iban", "codes"), [("", {"document_incomplete"}), ("AT483200000012345864", set())]
)
def test_a_large_community_is_not_drafted_for_a_status(office, monkeypatch, iban, codes):
    monkeypatch.setattr(readiness, "DRAFTS_MAX", 1)
    month(edit_settings(office, iban=f'"{iban}"'))
    with clicking(office.folder, today=BOOKED) as client:
        assert not is_called_ready(office, client)
        assert check(office) is None
        client.get(f"/office/closing/{NOVEMBER}/run")
    assert check(office) == codes
    lock_year(office)
    assert check(office) == {"year_locked"}
