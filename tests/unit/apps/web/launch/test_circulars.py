"""A letter to all members."""

from datetime import UTC, datetime

import pytest
from tests.support.community_folder import KEY, TODAY, set_email, unlock
from tests.support.questions import perform
from tests.unit.apps.web.launch.conftest import defer_recipients, list_marks, list_messages
from tests.unit.apps.web.members.conftest import list_invalid_fields, submit
from tests.unit.apps.web.office_client import ended

from gridpact.apps.web.office.launch import circulars as pages
from gridpact.community.actions.mail import circulars
from gridpact.community.actions.members.erasure import forget
from gridpact.community.actions.requests import Request
from gridpact.community.actions.types import Session
from gridpact.community.backups.restore import mark_as_backup
from gridpact.community.members.circulars import read_circulars
from gridpact.community.members.directory import read_people
from gridpact.community.members.preferences import Preferences, save_preferences
from gridpact.community.office import Office
from gridpact.community.views.members.export import export_member

PAGE = "/office/launch/letters"
LETTER = {"subject": "Meeting #1 <b>", "text": 'On {day} at "7".\r\n\r\n$x$ #panic()\r\nAda'}


def preview(office, **changes):
    return office.post(PAGE, data=LETTER | changes)


def read_states(folder):
    (circular,) = read_circulars(folder)
    return dict(circular.states)


def run(folder, action):
    session = Session(Office.open(folder), TODAY, datetime.now(UTC), pytest.fail)
    return perform(action, session, Request("python", "test"))


def test_each_member_gets_one_letter_by_e_mail_or_on_paper(own, mail, office, monkeypatch):
    save_preferences(own, "m3", Preferences(letters_by_email=False))
    page, other_tab = preview(office), preview(office)
    assert list_marks(page, "delivery") == ["pending", "paper", "paper"]
    assert (read_circulars(own), mail.taken) == ([], [])
    for source in (page, page, other_tab):
        submit(office, source, "Send letter")
    ended(office, office.post(f"{PAGE}/1/send"))
    (message,) = list_messages(mail)
    assert (message["subject"], len(message["to"].addresses)) == (LETTER["subject"], 1)
    assert LETTER["text"] in message.get_content()
    assert read_states(own) == {"m1": "sent", "m2": "paper", "m3": "paper"}
    assert office.get(f"{PAGE}/1/print.pdf").content.startswith(b"%PDF")
    monkeypatch.setattr(pages, "write_letters", lambda *given: repr(given[-1]).encode())
    letters = office.get(f"{PAGE}/1/print.pdf").text
    assert [name in letters for name in ("Ada Moser", "Ben Moser", "Sun")] == [False, True, True]


def test_the_rest_follows_after_a_temporary_error(own, mail, office, monkeypatch):
    with monkeypatch.context() as patch:
        defer_recipients(patch)
        submit(office, preview(office), "Send letter")
    assert read_states(own) == {"m1": "pending", "m2": "paper", "m3": "pending"}
    save_preferences(own, "m3", Preferences(letters_by_email=False))
    submit(office, office.get(f"{PAGE}/1"), "Send the rest")
    assert (read_states(own), len(mail.taken)) == ({"m1": "sent", "m2": "paper", "m3": "paper"}, 1)


def test_neither_a_lost_answer_nor_a_rejection_is_repeated(own, mail):
    set_email(own, "m3", "nobody@example.org")
    mail.answers_left = 0
    for action in (circulars.WriteCircular("A", "B"), *[circulars.SendCircular(1)] * 2):
        run(own, action)
    assert read_states(own) == {"m1": "unconfirmed", "m2": "paper", "m3": "rejected"}
    assert len(mail.taken) == 1


def test_a_crash_after_a_message_has_left_does_not_repeat_it(own, mail, monkeypatch):
    update = circulars.update_delivery

    def crash(*given):
        if given[-1] == "sent":
            raise KeyboardInterrupt
        update(*given)

    run(own, circulars.WriteCircular("A", "B"))
    with monkeypatch.context() as patch:
        patch.setattr(circulars, "update_delivery", crash)
        with pytest.raises(KeyboardInterrupt):
            run(own, circulars.SendCircular(1))
    run(own, circulars.SendCircular(1))
    names = [message["to"].addresses[0].display_name for message in list_messages(mail)]
    assert names == ["Ada Moser", "Ben Moser"]


def test_bad_input_an_outdated_preview_and_a_backup_change_nothing(own, mail, office):
    assert list_invalid_fields(preview(office, subject="A\r\nBcc: x@example.org")) == ["subject"]
    assert list_invalid_fields(preview(office, text="\U0010fffd")) == ["text"]
    page = preview(office)
    assert "#panic()" in submit(office, page, "Edit").text
    set_email(own, "m2", "sun@example.org")
    assert submit(office, page, "Send letter").status_code == 422
    mark_as_backup(own, datetime.now(UTC))
    assert submit(office, preview(office), "Send letter").status_code == 422
    assert (read_circulars(own), mail.taken) == ([], [])


def test_export_and_erasure_reach_the_deliveries(own):
    action, office = circulars.WriteCircular("A", "B"), Office.open(own)
    january = TODAY.replace(month=1)
    perform(action, Session(office, january, datetime.now(UTC), pytest.fail), Request("web", "o"))
    assert export_member(office, read_people(own)[3])["circulars"][0]["subject"] == "A"
    forget(office, "m4", unlock(own / KEY))
    assert set(read_states(own)) == {"m1", "m2", "m3"}
