"""Saving settings that change the price of settled days."""

from datetime import date

import pytest
from tests.support.community_folder import KEY, TABLE, TODAY, day_file, new_office, take, unlock

from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.settings.settings_file import read_settings_text, save_settings
from gridpact.community.office import Office
from gridpact.core.errors import InputError


def test_no_price_changes_while_a_close_is_interrupted(tmp_path, monkeypatch):
    office = new_office(tmp_path, TABLE.replace(";\n", ";30.11.2026\n"))
    folder, key = office.folder, unlock(office.folder / KEY)
    take(office, day_file(tmp_path, date(2026, 11, 30)))
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    with monkeypatch.context() as patch:
        # The invoices are stored at 12 cents, but do not reach the ledger.
        patch.setattr(
            "gridpact.community.actions.billing.issuance.issue._make_task", lambda *_: 1 / 0
        )
        with pytest.raises(ZeroDivisionError):
            close(office, "2026-11", key, TODAY)
    stored, entries = read_settings_text(folder), Office.open(folder).entries
    new = stored._replace(text=stored.text.replace("shared = 12", "shared = {2026-11-01 = 15}"))
    with pytest.raises(InputError, match="Close it again"):
        save_settings(Office.open(folder), new, key, lambda *_: None)
    assert (read_settings_text(folder), Office.open(folder).entries) == (stored, entries)
