"""A released folder whose `issued.json` was lost, or was written again with other numbers."""

import shutil
from datetime import date

import pytest
from tests.support.community_folder import TODAY, month

from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.billing.issuance.rebuild import rebuild_period
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.json_lists import write_list
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock

PERIOD = "2026-11"


def list_totals(office):
    return [(row.document.number, row.document.total_cents) for row in issued_documents(office)]


def test_a_lost_list_is_rebuilt_with_the_numbers_and_totals_of_the_ledger(office):
    folder, key = office.folder, unlock(office.folder / KEY)
    month(office)
    paths = close(office, PERIOD, key, TODAY)
    totals, listing = list_totals(office), paths[0].with_name("issued.json")
    with pytest.raises(InputError, match="has a record of this period"):
        rebuild_period(folder, PERIOD, TODAY)
    write_list(folder / "members.json", read_people(folder))  # back to format 1
    for path in folder.glob("office.*"):
        path.unlink()
    listing.write_text(
        listing.read_text("utf-8").replace('"first_number": 1', '"first_number": 3'), "utf-8"
    )
    with pytest.raises(InputError, match=r"numbers begin with 0001\. Move the folder"):
        Office.open(folder)
    shutil.rmtree(listing.parent)
    with pytest.raises(InputError, match=f"community rebuild .* {PERIOD} --date"):
        Office.open(folder)
    with pytest.raises(InputError, match="not between the end of the period and today"):
        rebuild_period(folder, PERIOD, date(2026, 11, 30))
    settings = (folder / SETTINGS).read_text("utf-8")
    (folder / SETTINGS).write_text(
        settings.replace("fee_per_month = 0", "fee_per_month = 1"), "utf-8"
    )
    with pytest.raises(InputError, match="totals differ"):
        rebuild_period(folder, PERIOD, TODAY)
    (folder / SETTINGS).write_text(settings, "utf-8")
    assert rebuild_period(folder, PERIOD, TODAY) == listing
    office = Office.open(folder)
    assert (close(office, PERIOD, key, TODAY), list_totals(office)) == (paths, totals)
