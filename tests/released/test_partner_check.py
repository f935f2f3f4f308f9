"""A partner of any release still confirms the documents that its community issued on validators."""

import pytest
from tests.released.recordings import copy_private, list_recordings
from tests.unit.apps.cli.small_run import call


@pytest.mark.parametrize("recording", list_recordings("consortium"))
def test_documents_stay_confirmed_and_their_account_is_unconfirmed(released, tmp_path):
    partner = copy_private(released / "sonnfeld-validators" / "validator-2", tmp_path / "partner")
    pdfs = sorted(released.glob("sonnfeld/documents/*/*.pdf"))
    assert pdfs
    for pdf in pdfs:
        outcome = call("verify", pdf, "--validators", partner, "--json")
        assert outcome.code == 0, outcome.out
        assert "total" in outcome.json["confirmed"]
        assert "account" not in outcome.json["confirmed"]
