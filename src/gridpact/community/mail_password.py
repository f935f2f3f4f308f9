"""The password of the community's e-mail account, stored encrypted for the office's key."""

from __future__ import annotations

import base64
from contextlib import suppress
from pathlib import Path

import msgspec
from nacl.exceptions import CryptoError

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.membership.directory import seal_for_office
from gridpact.community.settings import Mail
from gridpact.node.signer.keyfile import SigningKey

FILE = "mail-password.json"


class _Login(msgspec.Struct, frozen=True):
    server: str
    user: str
    sealed_password: str


def store_mail_password(folder: Path, mail: Mail, password: str, office_key: bytes) -> None:
    """Store the password of a mail account, encrypted for the office's public key."""
    login = _Login(mail.server, mail.user, seal_for_office(password.encode(), office_key))
    write_list(folder / FILE, [login])


def read_mail_password(folder: Path, mail: Mail, key: SigningKey) -> str:
    """Return the stored password of a mail account, or an empty text if there is none."""
    for login in read_list(folder / FILE, _Login):
        # Otherwise anybody who can edit the settings could have it sent to a server of their own.
        if (login.server, login.user) == (mail.server, mail.user):
            with suppress(CryptoError, ValueError):
                return key.open(base64.b64decode(login.sealed_password)).decode()
    return ""


def reseal_mail_password(folder: Path, mail: Mail, old: SigningKey, office_key: bytes) -> None:
    """Encrypt the password for a new key of the office, unless that was done already."""
    if password := read_mail_password(folder, mail, old):
        store_mail_password(folder, mail, password, office_key)
