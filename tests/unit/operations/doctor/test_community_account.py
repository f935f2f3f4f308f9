"""The doctor asks a partner, but not the office, to state the community's account."""

from tests.support.issued_documents import ACCOUNT
from tests.unit.operations.doctor.consortium import OWN, D, create_consortium, examine

from gridpact.node.membership.community_accounts import COMMUNITY_ACCOUNTS
from gridpact.operations.doctor.community_account import check_community_account


def test_a_partner_is_asked_for_a_valid_account(tmp_path):
    create_consortium(tmp_path)
    home = tmp_path / OWN
    (home / COMMUNITY_ACCOUNTS).unlink()

    def list_levels():
        return [problem.partition(":")[0] for problem in examine(home, "community-account")]

    assert list_levels() == ["warning"]
    assert not list(check_community_account(home, D))
    for text, levels in (("# none yet", ["warning"]), (ACCOUNT[:-1], ["error"]), (ACCOUNT, [])):
        (home / COMMUNITY_ACCOUNTS).write_text(text)
        assert list_levels() == levels
