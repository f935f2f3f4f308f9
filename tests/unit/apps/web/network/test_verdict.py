"""The Ledger page has one verdict for all visitors."""

import re

from tests.support.community_folder import FIRST, day_file, take
from tests.support.sharing_consortium import found_sharing
from tests.unit.apps.web.office_client import clicking

from gridpact.apps.web.network import status
from gridpact.core.text.translation import verbatim
from gridpact.ledger.days.checks import Reason
from gridpact.node.health.metrics import Condition


def test_visitors_get_the_office_s_verdict_but_no_names(tmp_path, monkeypatch):
    partners, conditions = found_sharing(tmp_path), []
    take(partners.open(), day_file(tmp_path, FIRST))
    # No node runs here.
    monkeypatch.setattr(status, "_find_state", lambda *_: "well")
    monkeypatch.setattr(status, "read_health", lambda _: (None, conditions))
    with clicking(partners.office) as client:

        def read_verdict():
            own, public = (client.get("/network", headers=h).text for h in ({}, {"cookie": "a=b"}))
            assert "/network/approvals" not in public
            assert not re.search(r"secret remedy|point-|Sun GmbH|>[^<]*\bm2\b", public)
            (verdict,) = {re.search(r'id="verdict">(.*?)<', page)[1] for page in (own, public)}
            return verdict, 'data-condition="readings-disputed"' in public

        well, _ = read_verdict()
        partners.confirm(1, differing={"m2": Reason.DIFFERENT})
        disputed, is_explained = read_verdict()
        assert is_explained
        partners.release(1)
        assert read_verdict() == (well, False)
        conditions.append(Condition("notices-open", verbatim("open"), verbatim("secret remedy")))
        assert len({well, disputed, read_verdict()[0]}) == 3
