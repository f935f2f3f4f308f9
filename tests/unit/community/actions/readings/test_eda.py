"""EDA requests, the grid operator's answers, and the states that follow."""

from datetime import date, datetime, timedelta
from email import message_from_bytes, policy
from threading import Thread
from xml.etree.ElementTree import fromstring

import pytest
from tests.support.clock import move_clock
from tests.support.community_folder import ADA, BEN, BOOKED, SUN, TABLE, join, month
from tests.support.mail_server import PASSWORD, USER, MailServer, Session
from tests.support.mailbox_cases import COMMUNITY_ID, PARTICIPANT, set_eda, set_table
from tests.support.questions import apply_after_stop
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking

from gridpact import Community
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.mail.mailbox import PASSWORD_VARIABLE
from gridpact.community.actions.members.edits import EraseMember
from gridpact.community.actions.readings.eda import SendEdaRequest
from gridpact.community.actions.readings.meter_files import ProcessInbox
from gridpact.community.eda import limits
from gridpact.community.eda.events import EVENTS, find_states, read_events
from gridpact.community.eda.requests import ZONE
from gridpact.community.members.directory import read_people
from gridpact.community.office import SETTINGS, Office
from gridpact.community.readings.inbox import describe_held_days, list_held
from gridpact.community.views.members.export import export_member
from gridpact.community.views.readings.eda import check_points, list_messages
from gridpact.core.errors import InputError
from gridpact.core.text.translation import DayRange

LATER = date(2027, 2, 1)
REGISTER = SendEdaRequest("register", ADA, LATER)
SECOND_ID = f"{COMMUNITY_ID[:-1]}2"


@pytest.fixture
def server(office, monkeypatch):
    monkeypatch.setenv(PASSWORD_VARIABLE, PASSWORD)
    with MailServer() as server:
        Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        set_eda(office.folder, server.server_address[1], USER)
        yield server
        server.shutdown()


@pytest.fixture
def community(office, server):
    return Community(office.folder)


def read_sent(server):
    """Return the latest e-mail, and the values of its XML by element."""
    mail = message_from_bytes(server.taken[-1], policy=policy.default)
    root = fromstring(next(mail.iter_attachments()).get_content())  # noqa: S314
    return mail, {item.tag.partition("}")[2]: item.text for item in root.iter()}


def write_answer(root, code, body, day=1, conversation="C1"):
    return (
        f'<?xml version="1.0"?><a:{root} xmlns:a="a" xmlns="b">'
        '<a:MarketParticipantDirectory DocumentMode="PROD"><RoutingHeader>'
        "<Sender><MessageAddress>AT000000</MessageAddress></Sender>"
        f"<Receiver><MessageAddress>{PARTICIPANT}</MessageAddress></Receiver>"
        f"<DocumentCreationDateTime>2020-01-{day:02}T12:55:57.4017420Z</DocumentCreationDateTime>"
        f"</RoutingHeader><a:MessageCode>{code}</a:MessageCode></a:MarketParticipantDirectory>"
        f"<a:ProcessDirectory><MessageId>M{day}</MessageId>"
        f"<ConversationId>{conversation}</ConversationId>{body}</a:ProcessDirectory></a:{root}>"
    )


def write_notification(code, response, day, conversation, fields=""):
    body = f"<ResponseData>{fields}<ResponseCode>{response}</ResponseCode></ResponseData>"
    return write_answer("CMNotification", code, body, day, conversation)


def write_list(code, *points, day=1):
    rows = "".join(
        f"<MPListData><MeteringPoint>{point}</MeteringPoint><ConsentId>K1</ConsentId><MPTimeData>"
        "<DateFrom>2020-01-01</DateFrom><DateTo>9999-12-31</DateTo>"
        "<DateActivate>2019-05-01</DateActivate></MPTimeData></MPListData>"
        for point in points
    )
    return write_answer("ECMPList", code, f"<ECID>{COMMUNITY_ID}</ECID>{rows}", day)


def write_gateway_error(message_id):
    return (
        f"<EDASendError><MailSubject>[EC_PODLIST MessageId={message_id.lower()}]</MailSubject>"
        "<ReasonText>Schema\n  &lt;b&gt;inactive</ReasonText></EDASendError>"
    )


def list_codes(community, action):
    return [finding.code for finding in community.plan(action).findings]


def receive(community, *messages):
    (inbox := community.folder / "inbox").mkdir(exist_ok=True)
    for number, text in enumerate(messages):
        (inbox / f"{number}.xml").write_text(text)
    return [finding.code for finding in community.apply(ProcessInbox(4e9, 0)).findings]


def get_state(community, member="m1", point=ADA):
    return find_states(read_events(community.folder))[member, point]


def list_warnings(community):
    findings = check_points(Office.open(community.folder), read_people(community.folder))
    return [(finding.code, finding.values["point"]) for finding in findings]


def test_a_superfluous_registration_does_not_hide_the_consent(community, server):
    first, second = (community.apply(REGISTER).result for _ in range(2))
    consent = write_notification("ZUSTIMMUNG_ECON", 175, 2, first, "<ConsentId>K1</ConsentId>")
    receive(community, consent, write_notification("ABLEHNUNG_ECON", 156, 3, second))
    assert (get_state(community).consent_id, list_warnings(community)) == ("K1", [])


def test_a_point_is_registered_and_revoked_whatever_the_order_of_the_answers(community, server):
    sent = community.apply(REGISTER).result
    mail, values = read_sent(server)
    assert (mail["To"], mail["From"]) == ("AT000000@edanet.at", f"{PARTICIPANT}@edanet.at")
    assert mail["Subject"] == f"[EC_REQ_ONL_02.40 MessageId={sent}]"
    assert f"Subject: {mail['Subject']}".encode() in server.taken[-1].splitlines()
    assert max(map(len, next(mail.iter_attachments()).get_payload().splitlines())) == 76
    names = "ConversationId", "MeteringPoint", "DateFrom", "ECID", "EnergyDirection"
    assert [values[name] for name in names] == [sent, ADA, str(LATER), COMMUNITY_ID, "CONSUMPTION"]
    assert get_state(community).code == "ANFORDERUNG_ECON"
    assert "eda_request_pending" in [finding.code for finding in community.plan(REGISTER).findings]
    consent = write_notification("ZUSTIMMUNG_ECON", 175, 2, sent, "<ConsentId>K1</ConsentId>")
    assert receive(community, consent) == []
    receive(community, write_notification("ANTWORT_ECON", 99, 1, sent), consent)
    assert (get_state(community).code, len(read_events(community.folder))) == ("ZUSTIMMUNG_ECON", 3)
    receive(community, write_list("ABSCHLUSS_ECON", ADA, day=3))
    assert (get_state(community).first_day, list_warnings(community)) == (date(2019, 5, 1), [])

    sent = community.apply(SendEdaRequest("revoke", ADA, last_day=LATER)).result
    _, values = read_sent(server)
    assert (values["ConsentId"], values["ConsentEnd"]) == ("K1", str(LATER))
    receive(community, write_notification("ANTWORT_CCMS", 176, 4, sent))
    assert get_state(community).last_day == LATER
    assert (list_warnings(community), list_held(community.folder)) == ([("eda_differs", ADA)], [])
    with clicking(community.folder) as client:
        assert "<dt>EDA</dt>" in client.get("/office/members/m1").text
        assert 'data-finding="eda_differs"' in client.get("/office/members/m1/eda").text


def test_a_request_for_readings_covers_whole_local_days(community, server):
    days = date(2026, 10, 24), date(2026, 10, 25)
    sent = community.apply(SendEdaRequest("request-data", SUN, *days)).result
    _, values = read_sent(server)
    span = values["DateTimeFrom"], values["DateTimeTo"]
    assert span == ("2026-10-24T00:00:00+02:00", "2026-10-26T00:00:00+01:00")
    body = "<ResponseData><ResponseCode>82</ResponseCode></ResponseData>"
    receive(community, write_answer("CPNotification", "ABLEHNUNG_PT", body, 1, sent))
    assert (read_events(community.folder, "m2")[0].responses, list_warnings(community)) == (
        (82,),
        [],
    )


def test_rejections_revocations_and_lists_are_compared_with_the_table(community):
    sent = community.apply(REGISTER).result
    ended = f"<MeteringPoint>{SUN}</MeteringPoint><ConsentEnd>2026-12-20</ConsentEnd>"
    rejection = write_notification("ABLEHNUNG_ECON", 185, 1, sent)
    receive(community, rejection, write_answer("CMRevoke", "AUFHEBUNG_CCMC", ended, 2))
    assert list_warnings(community) == [("eda_rejected", ADA), ("eda_differs", SUN)]
    assert receive(community, write_list("SENDEN_ECP", SUN, BEN, day=3)) == ["eda_unknown_points"]
    assert get_state(community).first_day is None
    assert get_state(community, "m2", SUN).consent_id == "K1"


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("PROD", "SIMU"),
        (f">{PARTICIPANT}<", ">RC999999<"),
        (COMMUNITY_ID, "AT9"),
        ("SENDEN_ECP", "ANFORDERUNG_CPF"),
        ("2019-05-01", "soon"),
        ("?><", "?><!DOCTYPE a [<!ENTITY b 'c'>]><"),
    ],
)
def test_an_answer_that_cannot_be_used_is_held(community, old, new):
    message = write_list("SENDEN_ECP", ADA).replace(old, new)
    assert receive(community, message) == ["eda_answer_unused"]
    (held,) = list_held(community.folder)
    assert (read_events(community.folder), held.reason, len(held.details)) == ([], "eda", 1)
    assert not list(describe_held_days(community.folder, DayRange(LATER, LATER)))


def test_nothing_is_sent_without_valid_values_and_a_confirmation(community, server):
    for action in (
        SendEdaRequest("register", BEN, LATER),
        SendEdaRequest("register", ADA),
        SendEdaRequest("register", ADA, date(2026, 1, 1)),
        SendEdaRequest("request-data", ADA, BOOKED, BOOKED),
        SendEdaRequest("revoke", ADA, last_day=LATER),
        SendEdaRequest("register", ADA, LATER, None, "wrong password"),
    ):
        with pytest.raises(InputError):
            community.apply(action)
    assert call("community", "eda", "register", community.folder, ADA, "--from", LATER).code == 2
    assert (server.taken, read_events(community.folder)) == ([], [])


def test_a_request_whose_acceptance_is_unknown_is_marked(community, server):
    server.answers_left = 0
    with pytest.raises(InputError):
        community.apply(REGISTER)
    assert get_state(community).is_unconfirmed


def test_export_and_erasure_reach_the_members_messages(office, community):
    join(office, f"{TABLE}Ben Kern;{BEN};Verbrauch;\n")
    receive(community, write_list("SENDEN_ECP", ADA, BEN))
    exported = export_member(office, read_people(office.folder)[2])["eda_messages"]
    assert [(item["point"], item["code"]) for item in exported] == [(BEN, "SENDEN_ECP")]
    community.apply(EraseMember("m3"), accept=["erasure_final"])
    for path in (office.folder / EVENTS, office.folder / "inbox/imported/0.xml"):
        assert (ADA in path.read_text(), BEN in path.read_text()) == (True, False)


@pytest.mark.parametrize("day", [2, 3])
def test_a_receipt_never_hides_the_answer_that_follows_it(community, day):
    sent = community.apply(REGISTER).result
    receive(community, write_notification("ABLEHNUNG_ECON", 172, 2, sent))
    receive(community, write_notification("ANTWORT_ECON", 99, day, sent).replace(">M", ">N"))
    assert list_warnings(community) == [("eda_rejected", ADA)]


def test_a_later_list_keeps_a_request_answered_and_a_last_day_known(community):
    sent = community.apply(REGISTER).result
    ended = f"<MeteringPoint>{SUN}</MeteringPoint><ConsentEnd>2019-12-20</ConsentEnd>"
    done = write_list("ABSCHLUSS_ECON", ADA).replace(">C1<", f">{sent}<")
    receive(community, done, write_answer("CMRevoke", "AUFHEBUNG_CCMC", ended, 2, "C2"))
    receive(community, write_list("SENDEN_ECP", ADA, day=3))
    assert get_state(community).code == "SENDEN_ECP"
    assert get_state(community, "m2", SUN).last_day == date(2019, 12, 20)


def test_a_list_is_compared_with_a_point_that_has_left_the_table(office, community):
    head = "Name;Zählpunkt;Richtung;bis\n"
    join(office, f"{head}Ada Moser;{ADA};Verbrauch;31.10.2026\nSun GmbH;{SUN};Erzeugung;\n")
    path = office.folder / SETTINGS
    path.write_text(path.read_text().replace("[eda]", '[eda]\noperator_id = "AT001000"'))
    message = write_list("SENDEN_ECP", ADA).replace(">AT000000<", ">AT001000<")
    receive(community, message.replace("2020-01-01T", "2026-12-01T"))
    assert list_warnings(community) == [("eda_differs", ADA), ("eda_differs", SUN)]


def test_after_a_handover_a_message_concerns_the_holder_of_its_day(office, community):
    receive(community, write_list("SENDEN_ECP", ADA, SUN))
    rows = f"Ada Moser;{ADA};Verbrauch;;{LATER}\nBen Kern;{ADA};Verbrauch;2027-02-02;\n"
    join(office, f"Name;Zählpunkt;Richtung;von;bis\n{rows}Sun GmbH;{SUN};Erzeugung;;\n")
    assert community.plan(SendEdaRequest("revoke", ADA, last_day=LATER)).member == "m1"
    ended = f"<MeteringPoint>{ADA}</MeteringPoint><ConsentEnd>{LATER}</ConsentEnd>"
    receive(community, write_answer("CMRevoke", "AUFHEBUNG_CCMI", ended, 2, "C2"))
    assert (get_state(community).last_day, read_events(office.folder, "m3")) == (LATER, [])


def test_a_request_that_the_server_rejects_is_not_recorded(community, server):
    server.relays = False
    with pytest.raises(InputError):
        community.apply(REGISTER)
    assert read_events(community.folder) == []


def test_a_sent_request_is_no_failure_if_the_server_ends_with_an_error(community, monkeypatch):
    say = Session.say
    monkeypatch.setattr(Session, "say", lambda self, text: say(self, text.replace("221", "421")))
    assert community.apply(REGISTER).result == get_state(community).message_id


def test_the_commands_name_the_wrong_value_and_no_field(community):
    result = call("community", "eda", "register", community.folder, ADA, "--from", "2026-02-01")
    assert ("February" in result.err, "first_day" in result.err) == (True, False)


def test_the_gateways_error_is_recorded_on_its_request(community):
    report = write_gateway_error(community.apply(REGISTER).result)
    assert receive(community, report, report) == ["eda_gateway_error"] * 2
    (event,) = read_events(community.folder)
    assert (event.code, event.gateway_error) == ("ANFORDERUNG_ECON", "Schema <b>inactive")
    assert (list_warnings(community), list_held(community.folder)) == ([("eda_rejected", ADA)], [])
    assert list_codes(community, REGISTER) == ["eda_request"]
    community.apply(REGISTER)
    assert list_warnings(community) == []
    assert receive(community, write_gateway_error("RC1")) == ["eda_answer_unused"]
    assert [held.reason for held in list_held(community.folder)] == ["eda"]


def test_a_failed_registration_is_shown_until_a_list_has_the_point(community):
    def write_later(*points, day):
        return write_list("SENDEN_ECP", *points, day=day).replace(">2020-01-", ">2090-01-")

    receive(community, write_gateway_error(community.apply(REGISTER).result))
    receive(community, write_later(SUN, day=1))
    assert list_warnings(community) == [("eda_rejected", ADA)]
    receive(community, write_later(ADA, SUN, day=2))
    assert list_warnings(community) == []


def test_a_listed_point_that_no_member_has_is_named(community):
    (inbox := community.folder / "inbox").mkdir(exist_ok=True)
    (inbox / "list.xml").write_text(write_list("SENDEN_ECP", ADA, BEN))
    (finding,) = community.apply(ProcessInbox(4e9, 0)).findings
    assert (BEN in str(finding), ADA in str(finding)) == (True, False)


def test_a_rejected_request_for_readings_is_shown_for_two_weeks(community):
    request = SendEdaRequest("request-data", SUN, date(2026, 11, 1), date(2026, 11, 1))
    receive(community, write_gateway_error(community.apply(request).result))
    assert list_warnings(community) == [("eda_rejected", SUN)]
    later = read_events(community.folder)[0].time + timedelta(14)
    move_clock(later)
    assert list_warnings(community) == []


def test_the_last_day_of_2099_is_an_open_end(community):
    receive(community, write_list("SENDEN_ECP", ADA, SUN).replace("9999-", "2099-"))
    assert (get_state(community).last_day, list_warnings(community)) == (None, [])
    path = community.folder / EVENTS  # as an earlier release has stored it
    path.write_text(
        path.read_text().replace('"first_day"', '"last_day": "2099-12-31", "first_day"')
    )
    assert list_warnings(community) == []


def test_a_request_has_a_window_of_days():
    def accepts(code, first=None, last=None):
        return not list(limits.check_days(code, first, last, BOOKED))

    # Christmas Day, New Year's Day and Epiphany are weekdays, so 30 working days end on 2 February.
    days = BOOKED - timedelta(1), BOOKED, BOOKED + timedelta(1), date(2027, 2, 2), date(2027, 2, 3)
    assert [accepts("ANFORDERUNG_ECON", day) for day in days] == [0, 0, 1, 1, 0]
    assert [accepts("AUFHEBUNG_CCMS", last=day) for day in days] == [0, 1, 1, 1, 0]
    assert [accepts("ANFORDERUNG_CPF", day) for day in days] == [0, 0, 1, 0, 0]


def test_a_factor_is_changed_in_office_hours():
    times = (17, 8), (17, 9), (17, 16), (17, 17), (19, 12), (25, 12)
    findings = [
        list(
            limits.check_sending("ANFORDERUNG_CPF", {}, [], datetime(2026, 12, *time, tzinfo=ZONE))
        )
        for time in times
    ]
    assert list(map(len, findings)) == [1, 0, 0, 1, 1, 1]


def test_points_and_todays_requests_count_towards_the_daily_limit(community, monkeypatch):
    now = datetime(2026, 12, 17, 12, tzinfo=ZONE)
    move_clock(now)
    monkeypatch.setattr(limits, "MESSAGES_NEAR_MAX", 6)
    assert "eda_daily_limit" not in list_codes(community, REGISTER)
    community.apply(REGISTER)
    assert "eda_daily_limit" in list_codes(community, REGISTER)
    move_clock(now + timedelta(1))
    assert "eda_daily_limit" not in list_codes(community, REGISTER)


def test_the_list_is_requested_and_then_a_factor_is_changed(office, community, server):
    rows = f"Ada Moser;{ADA};Verbrauch;40\nSun GmbH;{SUN};Erzeugung;100\n"
    join(office, f"Name;Zählpunkt;Richtung;Teilnahmefaktor\n{rows}")
    change, request = SendEdaRequest("change-factor", ADA), SendEdaRequest("request-list")
    with pytest.raises(InputError):  # Only a list has the day on which the participation began.
        community.plan(change)
    sent = community.apply(request).result
    receive(community, write_notification("ABLEHNUNG_ECP", 181, 1, sent))
    assert list_warnings(community) == [("eda_rejected", COMMUNITY_ID)]
    assert call("community", "eda", "request-list", community.folder, "--yes").code == 0
    mail, values = read_sent(server)
    assert (mail["To"], values["MeteringPoint"]) == ("AT000000@edanet.at", COMMUNITY_ID)
    answer = write_list("SENDEN_ECP", ADA, SUN, day=2).replace(">C1<", f">{values['MessageId']}<")
    receive(community, answer, write_list("SENDEN_ECP", ADA, SUN, day=3))
    assert (list_codes(community, request), list_warnings(community)) == (["eda_request"], [])

    assert call("community", "eda", "change-factor", community.folder, ADA, "--yes").code == 0
    _, values = read_sent(server)
    names = "ECID", "ECPartFact", "DateFrom", "DateActivate"
    assert [values[name] for name in names] == [COMMUNITY_ID, "40", "2026-12-18", "2019-05-01"]
    receive(community, write_notification("ABLEHNUNG_CPF", 188, 4, values["MessageId"]))
    assert list_warnings(community) == [("eda_rejected", ADA)]
    sent = community.apply(change).result
    receive(community, write_list("ANTWORT_CPF", ADA, day=5).replace(">C1<", f">{sent}<"))
    assert "eda_request_pending" not in list_codes(community, change)
    assert (get_state(community).code, list_warnings(community)) == ("SENDEN_ECP", [])


def test_each_community_id_has_its_own_list_and_requests(community, server):
    def write_second(*points, day):
        return write_list("SENDEN_ECP", *points, day=day).replace(COMMUNITY_ID, SECOND_ID)

    with clicking(community.folder) as client:
        set_table(community.folder, "eda", community_id=[COMMUNITY_ID, SECOND_ID.lower()])
        assert f'value="{SECOND_ID}"' in client.get("/office/members/m1/eda").text
    for chosen in ("", f"{COMMUNITY_ID[:-1]}3"):
        with pytest.raises(InputError):
            community.plan(SendEdaRequest("register", ADA, LATER, community_id=chosen))
    receive(community, write_list("SENDEN_ECP", ADA))
    assert list_warnings(community) == []  # The other point may be on the second list.
    receive(community, write_second(day=2))
    assert list_warnings(community) == [("eda_differs", SUN)]
    receive(community, write_second(SUN, day=3), write_list("SENDEN_ECP", ADA, day=4))
    assert list_warnings(community) == []
    shown = list_messages(Office.open(community.folder))
    assert [(event.point, event.is_missing) for event in shown] == [(SUN, False), (ADA, False)]
    community.apply(SendEdaRequest("change-factor", SUN))
    assert read_sent(server)[1]["ECID"] == SECOND_ID
    options = "--from", LATER, "--community-id", SECOND_ID, "--yes"
    assert call("community", "eda", "register", community.folder, ADA, *options).code == 0
    assert read_sent(server)[1]["ECID"] == SECOND_ID


@pytest.mark.parametrize(
    ("first_day", "last_day", "factor", "asks"),
    [
        ("2026-11-01", "9999-12-31", 100, False),
        ("2019-05-01", "2026-11-30", 100, False),
        ("2026-11-10", "9999-12-31", 100, True),
        ("2019-05-01", "2026-11-20", 100, True),
        ("2019-05-01", "9999-12-31", 40, True),
    ],
)
def test_a_list_that_disputes_billed_days_stops_the_invoices(
    office, community, first_day, last_day, factor, asks
):
    month(office)
    message = write_list("SENDEN_ECP", ADA, SUN).replace("9999-12-31", last_day, 1)
    part = f"<ECPartFact>{factor}</ECPartFact><DateActivate>{first_day}"
    receive(community, message.replace("<DateActivate>2019-05-01", part, 1))
    assert len(community.list_questions()) == asks
    if asks:
        apply_after_stop(community.folder, ClosePeriod("2026-11"), "eda_differs")
    else:
        community.apply(ClosePeriod("2026-11"))
    assert community.list_questions() == []


def test_a_factor_that_changes_after_the_list_raises_no_question(office, community):
    rows = f"Ada Moser;{ADA};Verbrauch;40;;2026-11-09\nAda Moser;{ADA};Verbrauch;70;2026-11-10;\n"
    head = "Name;Zählpunkt;Richtung;Teilnahmefaktor;von;bis\n"
    join(office, f"{head}{rows}Sun GmbH;{SUN};Erzeugung;100;;\n")
    month(office)
    part = "<ECPartFact>40</ECPartFact><DateActivate>"
    receive(community, write_list("SENDEN_ECP", ADA, SUN).replace("<DateActivate>", part, 1))
    assert (get_state(community).percent, community.list_questions()) == (40, [])
