"""E-mails with attachments, the settings that fetch them, and a mailbox in memory."""

from contextlib import nullcontext
from datetime import UTC, datetime
from email.message import EmailMessage
from email.policy import SMTP
from email.utils import make_msgid

from gridpact.community.actions.settings.settings_file import edit_settings, read_settings_text
from gridpact.community.mail.mailbox.imap import Envelope
from gridpact.community.office import SETTINGS

OPERATOR, SENT = "data@netz.example", datetime(2025, 11, 2, 5, tzinfo=UTC)
PARTICIPANT, COMMUNITY_ID = "RC100123", "AT00000000000RC100123000000000001"


def build_mail(*files, sender=OPERATOR, sent=SENT):
    """Return an e-mail with attachments, each given as a name and its bytes."""
    mail = EmailMessage(SMTP)
    mail["From"], mail["Date"] = sender, sent
    mail["Message-ID"] = make_msgid(domain="netz.example")
    mail.set_content("Your readings are attached.")
    for name, data in files:
        mail.add_attachment(data, "application", "octet-stream", filename=name)
    return mail.as_bytes()


def set_table(folder, table, /, **values):
    changes = {(table, key): value for key, value in values.items()}
    (folder / SETTINGS).write_text(edit_settings(read_settings_text(folder).text, changes), "utf-8")


def set_mailbox(folder, /, **values):
    defaults = {"server": "127.0.0.1", "user": "office", "senders": [OPERATOR]}
    set_table(folder, "mailbox", **defaults | values)


def set_eda(folder, smtp_port, user):
    set_mailbox(folder, user=user)
    ids = {"participant_id": PARTICIPANT, "community_id": COMMUNITY_ID}
    set_table(folder, "eda", smtp_port=smtp_port, **ids)


class MemoryFolder:
    """Takes the place of the IMAP server in tests of the front ends."""

    uid_validity = 1

    def __init__(self, monkeypatch, *mails):
        self.mails, self.passwords = list(mails), []
        monkeypatch.setattr("gridpact.community.mail.mailbox.download.open_mailbox", self._open)

    def _open(self, _mailbox, password):
        self.passwords.append(password)
        return nullcontext(self)

    def list_uids(self, first):
        return list(range(first, len(self.mails) + 1))

    def read_envelopes(self, uids):
        mails = {uid: self.read_message(uid) for uid in uids}
        return [Envelope(uid, len(mail), mail) for uid, mail in mails.items()]

    def read_message(self, uid):
        return self.mails[uid - 1]
