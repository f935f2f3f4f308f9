"""A backup made while the web app was in use can be restored and served."""

from datetime import UTC, date, datetime, timedelta

from tests.support.community_folder import KEY, day_file, take, unlock
from tests.support.site_client import connect
from tests.unit.apps.web.conftest import NAMES, sign_in

from gridpact.apps.sites.folder import open_site
from gridpact.community.actions.backups import folders as backup
from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.backups.restore import confirm_restore
from gridpact.community.office import Office


def test_members_sign_in_after_a_restore_and_the_next_month_closes(
    ada, folder, tmp_path, monkeypatch
):
    copied = backup.copy_ledger

    def copy_ledger(ledger, target):
        """Copy it while somebody signs in, which writes to the folder."""
        height = copied(ledger, target)
        assert sign_in(ada, NAMES["m2"]).status_code == 303
        return height

    monkeypatch.setattr(backup, "copy_ledger", copy_ledger)
    monkeypatch.setattr(backup, "TRIES", 1)
    monkeypatch.setattr(backup, "PAUSE_S", 0.0)
    copy, _ = back_up(folder, tmp_path / "usb", datetime(2026, 12, 3, tzinfo=UTC))
    (folder / backup.LAST).unlink()  # Other tests share the folder, and expect no backup of it.
    restored = copy.rename(tmp_path / "sonnfeld")

    site = open_site(restored)
    with connect(site) as client:
        assert sign_in(client, NAMES["m1"]).headers["location"] == "/me"
        assert "/me/invoices/2026-0001" in client.get("/me").text
        assert client.get("/documents/2026-0001.pdf").content.startswith(b"%PDF")
        office = Office.open(restored)
        days = (date(2026, 12, 2) + timedelta(days=n) for n in range(30))
        take(office, *(day_file(tmp_path, day) for day in days))
        confirm_restore(office)
        close(office, "2026-12", unlock(restored / KEY), date(2027, 1, 3))
        assert client.get("/documents/2027-0003.pdf").content.startswith(b"%PDF")
    site.accounts.close()
