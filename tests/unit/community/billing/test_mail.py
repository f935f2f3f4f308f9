"""Each document goes out once, by a mail server that the test runs on this machine."""

import ssl
import threading
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from email import message_from_bytes, policy
from ipaddress import ip_address
from pathlib import Path

import msgspec
import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from tests.support.clock import read_system_time
from tests.support.community_folder import ADA, SUN, TODAY, join, month, set_email
from tests.support.document_cases import INVOICE
from tests.support.mail_server import DENIED, PASSWORD, USER, MailServer
from typer.testing import CliRunner

from gridpact import Community
from gridpact.apps.cli import app
from gridpact.community.actions.billing.documents import SendDocuments
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.billing import mail as sending
from gridpact.community.billing.issue_log import DOCUMENTS, read_bills
from gridpact.community.billing.mail import letters_of, send_letters
from gridpact.community.database.connection import write_database
from gridpact.community.database.invoices import ClosedBill, insert_bill
from gridpact.community.invoicing import Party
from gridpact.community.mail import server as mail_server
from gridpact.community.mail.server import address_of
from gridpact.community.members.directory import read_people
from gridpact.community.members.preferences import Preferences, save_preferences
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.settings import Mail
from gridpact.core.errors import InputError
from gridpact.core.tls import explain_certificate_error
from gridpact.node.signer.keyfile import unlock

NOW = datetime(2026, 12, 4, 9, tzinfo=UTC)
PERIOD = "2026-11"


Start = Callable[..., MailServer]


@pytest.fixture
def start() -> Iterator[Start]:
    servers = []

    def run(tls: ssl.SSLContext | None = None) -> MailServer:
        server = MailServer(tls)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        servers.append(server)
        return server

    yield run
    for server in servers:
        server.shutdown()
        server.server_close()


def save_bills(office, bills):
    (office.folder / DOCUMENTS / PERIOD).mkdir(parents=True, exist_ok=True)
    with write_database(office.folder) as db:
        for bill in bills:
            insert_bill(db, PERIOD, bill)


@pytest.fixture
def issued(office: Office, monkeypatch: pytest.MonkeyPatch) -> Office:
    """Ada, Ben and Cem have an invoice each, Sun has no address."""
    names = ("Ada", "Ben", "Cem", "Sun")
    rows = [f"{name};AT{n};{name.lower()}@a.example" for n, name in enumerate(names, start=10)]
    rows[-1] = "Sun;AT13;sun at home"
    before = f"Ada Moser;{ADA};\nSun GmbH;{SUN};\n"
    join(office, f"Name;Zählpunkt;E-Mail\n{before}" + "\n".join(rows) + "\n")
    papers = [
        ClosedBill(f"m{n}", n, [replace(INVOICE, number=f"2026-000{n}", reference=f"R{n}")], b"")
        for n in (3, 4, 5, 6)
    ]
    save_bills(office, papers)
    for one in papers:
        page = office.folder / DOCUMENTS / PERIOD / f"{one.documents[0].number}.pdf"
        page.write_bytes(b"%PDF")
    monkeypatch.setattr(sending, "require_issued", lambda _: None)
    return office


def settle(office: Office, server: MailServer, user: str = "") -> None:
    """Write the server into the settings."""
    mail = Mail("127.0.0.1", server.server_address[1], user, "kasse@a.example")
    office.settings = msgspec.structs.replace(office.settings, mail=mail)


def write_settings(office: Office, server: MailServer) -> None:
    """The same for commands, which read them from the folder."""
    path = office.folder / SETTINGS
    text = path.read_text().replace('server = ""', 'server = "localhost"')
    text = text.replace("port = 587", f"port = {server.server_address[1]}")
    path.write_text(text.replace('email = ""', 'email = "kasse@a.example"'))


def send(office: Office, *again: str, password: str = "") -> dict[str, str]:
    """Send what is left; return what was said about each member."""
    letters = [one for one in letters_of(office, PERIOD, again) if one.address and one.documents]
    results = send_letters(office, PERIOD, letters, password, NOW)
    return {letter.name: str(error or "") for letter, error in results}


def list_statuses(office: Office, *again: str) -> dict[str, str]:
    """Send what is left; return the kind of each member's failure."""
    letters = [one for one in letters_of(office, PERIOD, again) if one.address and one.documents]
    results = send_letters(office, PERIOD, letters, "", NOW)
    return {letter.name: failure.status if failure else "" for letter, failure in results}


def numbers(server: MailServer) -> list[str]:
    """Of the documents that the server has."""
    messages = [message_from_bytes(data, policy=policy.default) for data in server.taken]
    return [part.get_filename()[:-4] for one in messages for part in one.iter_attachments()]


def test_a_refused_address_is_named_and_tried_again(issued: Office, start: Start) -> None:
    """Ben's address is wrong, and is corrected; the others get nothing twice."""
    server = start()
    settle(issued, server)
    ben = next(person.id for person in read_people(issued.folder) if "Ben" in person.member.name)
    set_email(issued.folder, ben, "nobody@example.org")
    assert send(issued) == {"Ada": "", "Ben": "refused: 550 no such person", "Cem": ""}
    set_email(issued.folder, ben, "ben@example.org")
    assert (send(issued), send(issued)) == ({"Ben": ""}, {})
    assert numbers(server) == ["2026-0003", "2026-0005", "2026-0004"]


def test_a_server_that_refuses_everybody_is_told_once(issued: Office, start: Start) -> None:
    server = start()
    write_settings(issued, server)
    server.relays = False
    said = CliRunner().invoke(app, ["community", "send", str(issued.folder), PERIOD])
    _, *told = said.output.splitlines()
    assert (said.exit_code, told) == (
        1,
        [f"! not sent to anybody (see [mail] in {SETTINGS}): refused: {DENIED}", "0 messages sent"],
    )


def test_what_was_cancelled_before_it_went_out_stays(issued: Office) -> None:
    """Sun has no address, and may have had the cancelled invoice on paper."""
    papers = read_bills(issued, PERIOD)
    for number, old in ((7, papers[0]), (8, papers[3])):
        cancels = old.documents[0].number
        new = replace(old.documents[0], number=f"2026-000{number}", cancels=cancels)
        papers.append(ClosedBill(old.member, number, [new], b"", f"{PERIOD}.cancelled-{cancels}"))
        (issued.folder / DOCUMENTS / PERIOD / f"{new.number}.pdf").write_bytes(b"%PDF")
    save_bills(issued, papers[4:])
    assert [one.numbers for one in letters_of(issued, PERIOD)] == [
        "2026-0004",
        "2026-0005",
        "2026-0008",
    ]


def test_who_may_have_a_message_gets_no_second_one(issued: Office, start: Start) -> None:
    """The server takes Ben's message and hangs up without an answer."""
    server = start()
    settle(issued, server)
    server.answers_left = 1
    assert list_statuses(issued) == {"Ada": "", "Ben": "unconfirmed", "Cem": ""}
    assert {one.name: one.unanswered for one in letters_of(issued, PERIOD)} == {
        "Ben": ["2026-0004"],
        "Sun": [],
    }
    assert send(issued) == {}
    assert numbers(server) == ["2026-0003", "2026-0004", "2026-0005"]
    assert send(issued, "2026-0004") == {"Ben": ""}
    assert send(issued) == {}


def refuse(command: str, reply: str, after: int = 0) -> Callable[[str, int], str | None]:
    return lambda line, count: reply if command in line.upper() and count >= after else None


@pytest.mark.parametrize(
    ("command", "reply"),
    [
        ("MAIL", "421 too many messages"),
        ("MAIL", "550 too many messages"),
        ("RSET", ""),
        ("RCPT", "452 too many recipients"),
        ("RCPT", ""),
        ("DATA", "421 come back"),
        ("QUIT", ""),
    ],
)
def test_a_limit_per_connection_costs_no_message(issued, start, command, reply):
    server = start()
    settle(issued, server)
    server.interfere = refuse(command, reply, after=2)
    assert list_statuses(issued) == {"Ada": "", "Ben": "", "Cem": ""}
    assert numbers(server) == ["2026-0003", "2026-0004", "2026-0005"]
    assert server.connections == (1 if command == "QUIT" else 2)


@pytest.mark.parametrize(
    ("command", "reply", "connections"),
    [
        ("CONNECT", "421 busy", 1),
        ("AUTH", "454 temporary failure", 1),
        ("MAIL FROM", "451 rate limit", 1),
        ("RCPT", "450 greylisted", 1),
        ("RCPT", "", 2),
        ("DATA", "451 later", 1),
        ("END", "451 later", 1),
    ],
)
def test_a_temporary_error_keeps_the_messages_pending(issued, start, command, reply, connections):
    server = start()
    settle(issued, server, USER)
    server.interfere = lambda line, _: refuse(command, reply)("END" if line == "." else line, 0)
    letters = [letter for letter in letters_of(issued, PERIOD) if letter.address]
    failures = [failure for _, failure in send_letters(issued, PERIOD, letters, PASSWORD, NOW)]
    assert [failure.to_finding("A").code for failure in failures] == ["mail_deferred"] * 3
    assert not any("password" in str(failure) for failure in failures)
    assert server.connections == connections
    server.interfere = lambda *_: None
    assert send(issued, password=PASSWORD) == {"Ada": "", "Ben": "", "Cem": ""}
    assert len(server.taken) == 3


def test_one_greylisted_recipient_does_not_hold_up_the_others(issued, start):
    server = start()
    settle(issued, server)
    server.interfere = refuse("BEN@", "450 greylisted")
    assert list_statuses(issued) == {"Ada": "", "Ben": "deferred", "Cem": ""}


def test_a_quota_defers_the_rest_and_a_failed_repetition_is_not_pending(issued, start):
    server = start()
    settle(issued, server)
    server.interfere = lambda line, _: refuse("MAIL", "550 quota", 1)(line, len(server.taken))
    assert list_statuses(issued) == {"Ada": "", "Ben": "deferred", "Cem": "deferred"}
    server.interfere = refuse("DATA", "451 later")
    assert list_statuses(issued, "2026-0003")["Ada"] == "deferred"
    assert list(list_statuses(issued)) == ["Ben", "Cem"]


def test_a_member_who_chose_paper_gets_no_e_mail(issued, start):
    settle(issued, start())
    save_preferences(issued.folder, "m4", Preferences(invoices_by_email=False))
    assert list(send(issued)) == ["Ada", "Cem"]
    printed = sending.by_hand(issued, letters_of(issued, PERIOD))
    assert {item.name: item.wants_paper for item in printed} == {"Ben": True, "Sun": False}


def test_a_wrong_password_and_a_server_that_is_away_are_named(issued: Office, start: Start) -> None:
    server = start()
    settle(issued, server, USER)
    with pytest.raises(InputError, match=r"535[\s\S]*and the password"):
        send(issued, password=PASSWORD[1:])
    assert len(send(issued, password=PASSWORD)) == 3
    sender = msgspec.structs.replace(issued.settings.mail, sender="stranger@a.example")
    issued.settings = msgspec.structs.replace(issued.settings, mail=sender)
    with pytest.raises(InputError, match=r"127.0.0.1:\d+: 530 log in first; see \[mail\]"):
        send(issued, "2026-0003", password=PASSWORD)
    server.server_close()
    assert list_statuses(issued, "2026-0003") == {"Ada": "deferred"}


def tls_for(folder: Path) -> ssl.SSLContext:
    """A certificate of this machine, in `cert.pem`."""
    key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name([])
    now, here = read_system_time(), x509.IPAddress(ip_address("127.0.0.1"))
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1)
    builder = builder.not_valid_before(now - timedelta(1)).not_valid_after(now + timedelta(1))
    builder = builder.add_extension(x509.SubjectAlternativeName([here]), critical=True)
    pem = serialization.Encoding.PEM
    secret = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    path = folder / "cert.pem"
    path.write_bytes(secret + builder.sign(key, hashes.SHA256()).public_bytes(pem))
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(path)
    return context


def test_other_machines_get_nothing_unless_it_is_encrypted(
    issued: Office, start: Start, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """The server of the test is taken for another machine."""
    monkeypatch.setattr(mail_server, "LOCAL_HOSTS", set())
    open_server, server = start(), start(tls_for(tmp_path))
    settle(issued, open_server, USER)
    with pytest.raises(InputError, match="STARTTLS"):
        send(issued, password=PASSWORD)
    settle(issued, server, USER)
    with pytest.raises(InputError) as rejection:
        send(issued, password=PASSWORD)
    assert rejection.value.problems[0].message == str(explain_certificate_error(rejection.value))
    assert open_server.taken == server.taken == []
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "cert.pem"))
    assert len(send(issued, password=PASSWORD)) == len(server.taken) == 3


def test_the_command_says_who_gets_what(
    office: Office, start: Start, monkeypatch: pytest.MonkeyPatch
) -> None:
    server = start()
    write_settings(office, server)
    rows = f"Ada Moser;{ADA};Verbrauch;ada@a.example\nSun GmbH;{SUN};Erzeugung;\n"
    join(office, "Name;Zählpunkt;Richtung;E-Mail\n" + rows)
    month(office)
    close(office, PERIOD, unlock(office.folder / KEY), TODAY)
    said = [
        CliRunner().invoke(app, ["community", "send", str(office.folder), PERIOD, *more]).output
        for more in (["--dry-run"], [], [])
    ]
    printed = "print for Sun GmbH, who has no valid e-mail address: 2026-0002\n"
    assert said == [
        printed + "would go to Ada Moser, ada@a.example: 2026-0001\n",
        printed + "sent to Ada Moser: 2026-0001\n1 message sent\n",
        printed + "0 messages sent\n",
    ]
    message = message_from_bytes(server.taken[0], policy=policy.default)
    body = message.get_body()
    assert body is not None
    assert (
        "Rechnung 2026-0001: Zu zahlen bis 17.\xa0Dezember 2026, 28,80\xa0€" in body.get_content()
    )
    assert str(message["to"]) == "Ada Moser <ada@a.example>"


@pytest.mark.parametrize("mechanism", ["PLAIN", "LOGIN"])
def test_a_password_with_an_umlaut_is_sent_as_utf8(start, mechanism):
    server = start()
    server.auth, server.password = f"250 AUTH {mechanism}", "für-den-Test§"
    mail = Mail("127.0.0.1", server.server_address[1], USER)
    with mail_server.connect(mail, server.password, "a.example") as connection:
        assert connection.noop()[0] == 250
    with pytest.raises(InputError, match="535 wrong"), mail_server.connect(mail, "ö", "a.example"):
        pass


@pytest.mark.parametrize(
    ("cell", "address"),
    [
        ("b@example.org; c@example.org", "b@example.org"),
        ("anna@müller.example", "anna@xn--mller-kva.example"),
        ("anna@straße.example", ""),
        ("anna@example..org", ""),
    ],
)
def test_the_first_address_of_a_cell_is_used_with_an_ascii_domain(cell, address):
    assert address_of(Party(id="1", name="Anna", email=cell)) == address


def test_nothing_is_sent_twice_after_the_record_is_lost(issued: Office, start: Start) -> None:
    server = start()
    write_settings(issued, server)
    community = Community(issued.folder)
    community.apply(SendDocuments(PERIOD))
    (issued.folder / DOCUMENTS / PERIOD / sending.SENT).unlink()
    for again in ([], ["2026-0004"], []):
        community.apply(SendDocuments(PERIOD, again))
    assert numbers(server) == ["2026-0003", "2026-0004", "2026-0005", "2026-0004"]
