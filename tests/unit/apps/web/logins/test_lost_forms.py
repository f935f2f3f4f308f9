"""A form that is sent after its session has ended comes back with its text."""

import re
from dataclasses import replace
from pathlib import Path

import lxml.html
import pytest
from tests.support.community_folder import KEY, unlock
from tests.support.folder_templates import copy_office
from tests.support.sepa_office import NEW_IBAN, build_office
from tests.support.site_client import connect
from tests.support.web_forms import read_form, submit
from tests.unit.apps.web.conftest import PASSWORD, join, sign_in

from gridpact.apps import web
from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.framework import drafts
from gridpact.apps.web.framework.form_filling import fill_form
from gridpact.apps.web.sign_in.auth import FRESH_S
from gridpact.community.members.change_requests import list_pending_requests

ADDRESS, BANK, SEND = "/me/details/address", "/me/details/bank", "Send request"
STREET = '"><b>Weg & 7'


@pytest.fixture
def client(tmp_path):
    folder = copy_office(build_office, tmp_path).folder
    clock = [1_782_900_000]  # 1 July 2026
    site = replace(open_site(folder, unlock(folder / KEY)), now_s=lambda: clock[0])
    with connect(site) as client:
        client.headers["accept-language"] = "en"
        client.clock, client.site = clock, site
        join(site.accounts, "ada", Role.MEMBER, "m1")
        sign_in(client, "ada")
        yield client
    site.accounts.close()


def send_late(client, path=ADDRESS, button=SEND, **values):
    """Open a form, lose the session, send the form, and return the sign-in page."""
    page = client.get(path)
    client.site.accounts.end_session(client.cookies["session"])
    return submit(client, page, button, **values)


def sign_in_again(client, page, name="ada"):
    return submit(client, page, "Sign in", name=name, password=PASSWORD)


def test_the_form_comes_back_filled_and_is_not_sent_by_itself(client):
    page = sign_in_again(client, send_late(client, street=STREET, postcode="4020", town="Linz"))
    assert read_form(page, SEND)[1]["street"] == [STREET]
    assert "<b>Weg" not in page.text
    assert list_pending_requests(client.site.folder.path) == []
    submit(client, page, SEND)
    (request,) = list_pending_requests(client.site.folder.path)
    assert (request.new["street"], request.new["postcode"]) == (STREET, "4020")
    assert 'id="draft"' not in client.get(ADDRESS).text


def test_a_form_that_needs_a_fresh_sign_in_keeps_its_text(client):
    page = client.get(BANK)
    client.clock[0] += FRESH_S + 1
    page = sign_in_again(client, submit(client, page, SEND, iban=NEW_IBAN, payment="transfer"))
    values = read_form(page, SEND)[1]
    assert (values["iban"], values["payment"]) == ([NEW_IBAN], ["transfer"])


@pytest.mark.parametrize("case", ["other user", "other browser", "other site", "too late"])
def test_the_text_reaches_nobody_else_and_expires(client, case):
    if case == "other site":
        client.headers["origin"] = "https://example.org"
    page, name = send_late(client, town="Linz-Urfahr"), "ada"
    client.headers.pop("origin", None)
    if case == "other user":
        join(client.site.accounts, name := "ben", Role.MEMBER, "m3")
    elif case == "other browser":
        client.cookies.clear()
    elif case == "too late":
        client.clock[0] += drafts.KEPT_S
    page = sign_in_again(client, page, name)
    assert page.url.path == ADDRESS
    assert "Linz-Urfahr" not in page.text


def test_a_password_is_not_kept(client):
    join(client.site.accounts, "office", Role.OPERATOR)
    sign_in(client, "office")
    values = {"user": "postbox", "password": "the mailbox's secret"}
    page = send_late(client, "/office/settings/mail", "Save", **values)
    assert "postbox" in repr(vars(client.site.drafts))
    assert "secret" not in repr(vars(client.site.drafts))
    assert 'value="postbox"' in sign_in_again(client, page, "office").text


def test_every_password_field_has_a_name_that_drafts_leave_out():
    pattern = r'forms\.field\(form, "(\w+)".*(?:"password"[,)]|one-time-code|Recovery code)'
    templates = Path(web.__file__).parent.glob("templates/**/*.html")
    names = {name for path in templates for name in re.findall(pattern, path.read_text("utf-8"))}
    assert {"passphrase", "current", "code"} <= names
    assert all(map(drafts.SECRET_FIELD.search, names))


PAGE = """<form method="post" action="/a"><input type="checkbox" name="other" checked></form>
<form id="f" method="post" action="/a?x=1"><input type="hidden" name="version" value="1">
<details><textarea name="text">\nold</textarea></details>
<select name="kind"><option value="a" selected>A</option><option value="b">B</option></select>
<input type="checkbox" name="box" value="1" checked><input type="checkbox" name="box" value="2">
</form><input name="day" form="f" value="">"""
SENT = {"version": ["1"], "text": ["a</textarea>"], "kind": ["b"], "box": ["2"], "day": ["3"]}


def test_each_kind_of_field_is_filled():
    page, rest = fill_form(PAGE, "/", "/a", SENT | {"row-2": ["added"]})
    html = lxml.html.fromstring(page)
    first, second = ({name: text.strip() for name, text in f.form_values()} for f in html.forms)
    assert first == {"other": "on"}
    assert second == {"version": "1", "text": "a</textarea>", "kind": "b", "box": "2"}
    assert html.xpath("//input[@name='day']/@value") == ["3"]
    assert html.xpath("//details[@open]")
    assert rest == ["added"]


def test_the_doctype_and_line_breaks_stay_and_a_control_character_becomes_a_space():
    sent = SENT | {"text": ["\r\nnew\vline"]}
    page, _ = fill_form(f"<!doctype html>{PAGE}<textarea>\nother</textarea>", "/", "/a", sent)
    assert page.lower().startswith("<!doctype html>")
    assert re.findall(r"(?s)<textarea.*?>(.*?)<", page) == ["\n\nnew line", "\nother"]


def test_text_for_a_record_that_has_changed_is_only_shown():
    page = PAGE.partition("\n")[2]
    assert fill_form(page, "/", "/a", {"version": ["0"], "text": ["mine"]}) == (page, ["mine"])
