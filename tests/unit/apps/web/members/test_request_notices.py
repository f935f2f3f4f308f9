"""The office hears of applications and change requests by e-mail, but not too often."""

from datetime import date, timedelta

import pytest
from tests.support.folder_templates import copy_office
from tests.support.monthly_run import (
    ADDRESS,
    TREASURER,
    copy_community,
    list_mails,
    noon,
    open_session,
    poll,
    serve_mail,
)
from tests.support.questions import perform
from tests.support.sepa_office import build_office

from gridpact.community.actions.members.change_requests import RequestChange
from gridpact.community.actions.requests import Request
from gridpact.community.members.applications import store_application

DAY = date(2026, 6, 30)
NOW, LINK = noon(DAY), f"{ADDRESS}/office/members/applications"


@pytest.fixture
def server():
    with serve_mail() as server:
        yield server


@pytest.fixture
def folder(tmp_path, server):
    (tmp_path / "original").mkdir()
    return copy_community(copy_office(build_office, tmp_path / "original").folder, tmp_path, server)


def count_notices(folder, server, **later):
    poll(folder, NOW + timedelta(**later))
    return sum(LINK in mail.get_content() for mail in list_mails(server, TREASURER))


def request_address(folder, member):
    fields = {"street": "Lindenweg 9", "postcode": "4020", "town": "Linz", "country": "AT"}
    perform(RequestChange(member, "address", fields), open_session(folder, DAY), Request("web", ""))


def test_a_request_is_reported_once_and_without_personal_values(folder, server):
    assert count_notices(folder, server) == 0
    request_address(folder, "m1")
    assert not server.taken  # The member has not waited for the mail server.
    assert count_notices(folder, server) == 1
    request_address(folder, "m3")
    assert [count_notices(folder, server, minutes=n) for n in (59, 60, 120)] == [1, 2, 2]
    assert not any(word in data for data in server.taken for word in (b"Ada", b"Lindenweg"))


def test_the_public_form_causes_one_e_mail_a_day(folder, server):
    for hours in range(3):
        store_application(folder, {"name": f"Spam {hours}"}, "", NOW)
        assert count_notices(folder, server, hours=hours) == 1
    assert [count_notices(folder, server, days=n) for n in (1, 2)] == [2, 2]
    assert not any(b"Spam" in data for data in server.taken)


def test_a_deferred_notice_is_sent_later(folder, server):
    request_address(folder, "m1")
    server.interfere = lambda line, _: "451 later" if line == "." else None
    assert count_notices(folder, server) == 0
    server.interfere = lambda *_: None
    assert count_notices(folder, server, minutes=20) == 1
