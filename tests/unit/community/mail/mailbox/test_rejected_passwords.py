"""IMAP and SMTP errors distinguish disabled password logins from a wrong password."""

from datetime import UTC, datetime
from imaplib import IMAP4
from threading import Thread
from unittest.mock import Mock

import pytest
from tests.support.mail_server import MailServer

from gridpact.community.mail.mailbox import imap
from gridpact.community.mail.mailbox.download import fetch_mail
from gridpact.community.mail.mailbox.state import check_mailbox
from gridpact.community.mail.server import connect
from gridpact.community.settings import Mail, Mailbox
from gridpact.core.errors import InputError


def list_remedies(text):
    return [word for word in ("with OAuth", "Create an app password") if word in str(text)]


@pytest.mark.parametrize(
    ("host", "capability", "answer", "remedies"),
    [
        ("a.example", "IDLE", "Invalid credentials", []),
        ("a.example", "IDLE", "Basic authentication is disabled.", ["with OAuth"]),
        ("a.example", "LOGINDISABLED", "", ["with OAuth"]),
        ("outlook.office365.com", "IDLE", "LOGIN failed.", ["with OAuth"]),
        ("a.example", "IDLE", "Application-specific password required", ["Create an app password"]),
    ],
)
def test_imap(tmp_path, monkeypatch, host, capability, answer, remedies):
    connection = Mock(capabilities=("IMAP4REV1", capability))
    connection.login.side_effect = IMAP4.error(answer.encode())
    monkeypatch.setattr(imap, "IMAP4_SSL", Mock(return_value=connection))
    mailbox = Mailbox(server=host, user="office")
    fetch_mail(tmp_path, mailbox, "secret", datetime(2026, 1, 1, tzinfo=UTC))
    (finding,) = check_mailbox(tmp_path, mailbox)
    assert (finding.code, list_remedies(finding.message)) == ("mailbox_login_failed", remedies)
    assert connection.login.called == (capability != "LOGINDISABLED")


@pytest.mark.parametrize(
    ("mechanism", "answer", "remedies"),
    [
        ("PLAIN", "535 5.7.139 The user credentials were incorrect.", []),
        ("PLAIN", "535 5.7.139 basic authentication is disabled.", ["with OAuth"]),
        ("XOAUTH2", "", ["with OAuth"]),
        ("PLAIN", "534 5.7.9 Application-specific password required.", ["Create an app password"]),
    ],
)
def test_smtp(mechanism, answer, remedies):
    with MailServer() as server:
        server.auth = f"250 AUTH {mechanism}"
        server.interfere = lambda command, _: answer if command.startswith("AUTH") else None
        thread = Thread(target=server.handle_request)
        thread.start()
        mail = Mail(server="127.0.0.1", port=server.server_address[1], user="office")
        with pytest.raises(InputError) as error, connect(mail, "secret", "a.example"):
            pass
        thread.join()
    assert list_remedies(error.value) == remedies
