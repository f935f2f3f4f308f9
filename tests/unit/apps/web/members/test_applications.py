"""The public application form, and the office's decision."""

from datetime import date

import pytest
from lxml import html
from tests.support.community_folder import ADA, BEN, TODAY
from tests.unit.apps.web.conftest import join, sign_in
from tests.unit.apps.web.members.conftest import change_settings, list_invalid_fields, submit
from tests.unit.apps.web.office_client import words_of

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.credentials.rate_limit import FREE
from gridpact.community.invoicing.types import Mandate
from gridpact.community.members.applications import (
    FILE,
    erase_applications,
    list_pending,
    set_accepting,
)
from gridpact.community.members.directory import read_people

CREDITOR = "AT61ZZZ01234567890"
BEN_KERN = {
    "name": "Ben <b>Kern",
    "street": "Weg 1",
    "postcode": "4020",
    "town": "Linz",
    "email": "ben@example.org",
    "consumption": BEN,
    "iban": "at61 1904 3002 3457 3201",
    "consent": "on",
}


@pytest.fixture
def form(own, office):
    change_settings(own, 'creditor_id = ""', f'creditor_id = "{CREDITOR}"')
    set_accepting(own, is_on=True)
    return office.get("/apply")


def test_the_form_is_off_until_it_is_switched_on(own, office):
    session = office.cookies.pop("session")
    assert office.post("/apply", data=BEN_KERN | {"payment": "transfer"}).status_code == 404
    assert 'href="/apply"' not in office.get("/sign-in").text
    assert not list_pending(own)
    office.cookies["session"] = session
    submit(office, office.get("/office/members/applications"), "Switch on")
    office.cookies.clear()
    assert 'href="/apply"' in office.get("/sign-in").text
    page = office.get("/apply")
    assert "mandate" not in words_of(page)  # the community has no creditor identifier
    assert "was received" in words_of(submit(office, page, "Send application", BEN_KERN))
    assert [application.consent for application in list_pending(own)] == [""]


def test_an_applicant_becomes_a_member_with_a_mandate(own, office, form):
    submit(office, form, "Send application", BEN_KERN | {"generation": BEN, "plant": "6,5"})
    review = office.get("/office/members/applications/1")
    assert "<b>Kern" not in review.text + office.get("/office/members/applications").text
    assert list_invalid_fields(submit(office, review, "Check and approve", {"from-0": ""})) == [
        "from-0"
    ]
    preview = submit(office, review, "Check and approve", {"name": "Ben Kern"})
    for _ in range(2):
        assert "Ben Kern is member 3" in words_of(submit(office, preview, "Approve"))
    _, _, person = read_people(own)
    (holding,) = person.member.holdings
    assert (holding.takes, holding.gives, holding.first_day) == (True, True, date(2027, 1, 1))
    assert person.member.mandate == Mandate("3", TODAY)
    assert office.post("/office/members/applications/1/reject").status_code == 422
    assert CREDITOR in office.get("/office/members/m3/export").json()["application"]["consent"]
    proof = words_of(office.get("/office/members/m3"))
    assert "for the account AT611904300234573201" in proof
    assert f"Creditor identifier: {CREDITOR}" in proof


def test_the_accepted_wording_of_the_terms_is_kept_until_the_member_is_erased(own, office, form):
    def publish(terms, summary="12 cents"):
        texts = {"terms": terms, "terms_summary": summary}
        return submit(office, office.get("/office/launch/legal"), "Save and publish", texts)

    assert list_invalid_fields(publish("")) == ["terms"]
    publish("First <b>wording")
    first, accepting = office.get("/apply"), BEN_KERN | {"accepts_terms": "on"}
    publish("First <b>wording", "13 cents")
    second = office.get("/apply")
    assert "13 cents" in words_of(second)
    assert "<b>wording" not in second.text
    # The first two pages were shown before the present terms, and the third is not ticked.
    for page, fields in ((form, accepting), (first, accepting), (second, BEN_KERN)):
        answer = submit(office, page, "Send application", fields)
        assert (answer.status_code, list_invalid_fields(answer)) == (422, ["accepts_terms"])
        assert not html.fromstring(answer.text).xpath("//*[@name='accepts_terms'][@checked]")
    assert not list_pending(own)
    submit(office, second, "Send application", accepting)
    publish("Later wording", "")
    review = office.get("/office/members/applications/1")
    submit(office, submit(office, review, "Check and approve"), "Approve")
    record = office.get("/office/members/m3/export").json()["application"]
    assert record["terms"] == {"text": "First <b>wording", "summary": "13 cents"}
    assert record["received"].startswith(str(TODAY))
    pages = [review, office.get("/office/members/m3")]
    join(office.app.state.site.accounts, "ben", Role.MEMBER, "m3")
    office.cookies.clear()
    sign_in(office, "ben")
    for page in (*pages, office.get("/me/details")):
        assert "First &lt;b&gt;wording" in page.text
        assert "Later wording" not in page.text
    erase_applications(own, read_people(own)[2])
    assert b"wording" not in (own / FILE).read_bytes()


def test_invalid_applications_are_not_stored(own, office, form):
    for changes, field in (
        ({"consent": ""}, "consent"),
        ({"iban": ""}, "iban"),
        ({"iban": "BR1500000000000010932840814P2"}, "iban"),
        ({"consumption": ""}, "consumption"),
        ({"plant": "5"}, "generation"),
        ({"consumption": "12345678"}, "consumption"),
        ({"generation": BEN, "plant": "-1"}, "plant"),
        ({"email": "ben"}, "email"),
        ({"name": "Ben\x00"}, "name"),
        ({"town": "x" * 201}, "town"),
    ):
        page = submit(office, form, "Send application", BEN_KERN | changes)
        assert (page.status_code, list_invalid_fields(page)) == (422, [field])
    change_settings(own, CREDITOR, "DE98ZZZ09999999999")
    assert "terms of payment have changed" in words_of(
        submit(office, form, "Send application", BEN_KERN)
    )
    assert not list_pending(own)


def test_only_the_office_learns_that_a_point_is_taken(own, office, form):
    answers = [
        submit(office, form, "Send application", BEN_KERN | {"consumption": point})
        for point in (ADA, BEN)
    ]
    assert answers[0].text == answers[1].text
    review = office.get("/office/members/applications/1")
    assert "Ada Moser has this metering point" in words_of(
        submit(office, review, "Check and approve")
    )
    submit(office, review, "Reject and delete")
    assert [application.number for application in list_pending(own)] == [2]
    assert office.get(f"/office/members/applications/{2**64}").status_code == 404


def test_applications_are_rate_limited(own, office, form):
    answers = [
        submit(office, form, "Send application", BEN_KERN | {"name": f"B{n}"})
        for n in range(FREE + 1)
    ]
    assert (answers[-1].status_code, len(list_pending(own))) == (429, FREE)
