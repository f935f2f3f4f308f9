"""Inviting all members by e-mail and by letter."""

import re

import pytest
from tests.support.community_folder import set_email
from tests.unit.apps.web.conftest import PASSWORD, join
from tests.unit.apps.web.launch.conftest import (
    defer_recipients,
    list_done,
    list_marks,
    list_messages,
)
from tests.unit.apps.web.office_client import clicking, ended, words_of

from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.office.launch import invitations
from gridpact.community.views.mail.letters import Link
from gridpact.core.units import SECONDS_PER_DAY

PAGE = "/office/launch/invitations"


def send(office, **fields):
    return ended(office, office.post(f"{PAGE}/mail", data=fields))


def list_tokens(mail):
    texts = (message.get_content() for message in list_messages(mail))
    return [re.search(r"/invitation/(\S+)", text)[1] for text in texts]


@pytest.fixture
def printed(monkeypatch):
    """The token in each letter that is printed."""
    tokens, write = [], invitations.write_letters

    def note(office, title, day, letters):
        links = (part for letter in letters for part in letter.parts if isinstance(part, Link))
        tokens.extend(link.url.rpartition("/")[2] for link in links)
        return write(office, title, day, letters)

    monkeypatch.setattr(invitations, "write_letters", note)
    return tokens


def test_people_who_share_an_address_keep_their_own_logins(mail, office):
    site = office.app.state.site
    accounts, now_s = site.accounts, site.now_s()
    join(accounts, "moser@example.org", Role.OPERATOR)
    send(office)
    ada, ben = (passwords.accept(accounts, token, PASSWORD, now_s) for token in list_tokens(mail))
    assert [(item.name, item.member) for item in (ada, ben)] == [
        ("Ada Moser", "m1"),
        ("Ben Moser", "m3"),
    ]
    treasurer = passwords.authenticate(accounts, "moser@example.org", PASSWORD)
    assert (treasurer.role, treasurer.member) == (Role.OPERATOR, "")
    send(office, again="on")
    assert len(mail.taken) == 2
    assert list_marks(office.get(PAGE), "login") == ["uninvited", "active", "active"]
    assert words_of(office.get("/office/members")).count("Has signed in") == 2
    assert "members" not in list_done(office)
    office.post(f"{PAGE}/letters")
    assert "members" in list_done(office)


def test_a_member_who_is_an_office_user_gets_no_link(mail, office):
    site = office.app.state.site
    site.accounts.invite("ada", Role.OPERATOR, "m1", site.now_s())
    send(office, again="on")
    assert [
        passwords.find_invited(site.accounts, token, 0).member for token in list_tokens(mail)
    ] == ["m3"]


def test_only_those_whom_no_link_has_reached_are_invited_again(own, mail, office, monkeypatch):
    with monkeypatch.context() as patch:
        defer_recipients(patch)
        assert list_marks(send(office), "finding") == ["mail_deferred"]
    assert list_marks(office.get(PAGE), "login") == ["uninvited"] * 3
    set_email(own, "m3", "nobody@example.org")
    assert list_marks(send(office), "finding") == ["mail_rejected"]
    set_email(own, "m3", "ben@example.org")
    send(office)
    send(office)
    recipients = [message["to"].addresses[0].username for message in list_messages(mail)]
    assert recipients == ["moser", "ben"]


def test_printed_links_last_long_and_survive_later_ones(mail, office, printed):
    site = office.app.state.site
    for fields in ({}, {"everybody": "on"}):
        assert office.post(f"{PAGE}/letters", data=fields).content.startswith(b"%PDF")
    send(office, again="on")
    later_s = site.now_s() + 59 * SECONDS_PER_DAY
    members = [passwords.find_invited(site.accounts, token, later_s).member for token in printed]
    assert members == ["m2", "m1", "m3", "m2"]
    passwords.accept(site.accounts, printed[0], PASSWORD, later_s)
    assert passwords.find_invited(site.accounts, printed[3], later_s) is None


@pytest.mark.parametrize("way", ["mail", "letters"])
def test_a_local_server_invites_nobody(own, mail, way):
    with clicking(own, host="127.0.0.1") as office:
        assert office.post(f"{PAGE}/{way}").status_code == 422
        assert len(office.app.state.site.accounts.list_all()) == 1
    assert not mail.taken
