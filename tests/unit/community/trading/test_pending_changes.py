"""The office's records after its node has failed to commit a change."""

from unittest.mock import patch

import pytest
from tests.support.trading_community import found

from gridpact.community.ledger import cache as ledger_cache
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY
from gridpact.community.trading.meters import issue_device_key
from gridpact.node.client.outages import NodeDownError, Outage, explain_outage
from gridpact.node.signer.keyfile import unlock


def test_a_device_file_stays_only_if_the_ledger_may_still_get_its_key(tmp_path):
    office, path = found(tmp_path), tmp_path / "device.toml"
    person, key = read_people(office.folder)[0], unlock(office.folder / KEY)
    for is_sent in (False, True):
        error = explain_outage(office.folder, Outage.NO_QUORUM, is_sent=is_sent)
        with patch.object(ledger_cache, "send", side_effect=error), pytest.raises(NodeDownError):
            issue_device_key(office, person, "https://sonnfeld.example", path, key)
        assert path.exists() == is_sent
