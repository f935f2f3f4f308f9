"""The passwords of the community's e-mail accounts, stored encrypted for the office's key."""

import base64
from contextlib import suppress
from pathlib import Path

import msgspec
from nacl.exceptions import CryptoError

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.members.directory import seal_for_office
from gridpact.community.settings import Mail, Mailbox
from gridpact.node.signer.keyfile import SigningKey

FILES = {Mail: "mail-password.json", Mailbox: "mailbox-password.json"}


class _Login(msgspec.Struct, frozen=True):
    server: str
    user: str
    sealed_password: str


def store_mail_password(
    folder: Path, mail: Mail | Mailbox, password: str, office_key: bytes
) -> None:
    """Store the password of a mail account, encrypted for the office's public key."""
    login = _Login(mail.server, mail.user, seal_for_office(password.encode(), office_key))
    write_list(folder / FILES[type(mail)], [login])


def has_mail_password(folder: Path, mail: Mail | Mailbox) -> bool:
    """Return whether a password is stored for a mail account."""
    return bool(_list_logins(folder, mail))


def read_mail_password(folder: Path, mail: Mail | Mailbox, key: SigningKey) -> str:
    """Return the stored password of a mail account, or an empty text if there is none."""
    for login in _list_logins(folder, mail):
        with suppress(CryptoError, ValueError):
            return key.open(base64.b64decode(login.sealed_password)).decode()
    return ""


def reseal_mail_password(
    folder: Path, mail: Mail | Mailbox, old: SigningKey, office_key: bytes
) -> None:
    """Encrypt the password for a new key of the office, unless that was done already."""
    if password := read_mail_password(folder, mail, old):
        store_mail_password(folder, mail, password, office_key)


def _list_logins(folder: Path, mail: Mail | Mailbox) -> list[_Login]:
    logins = read_list(folder / FILES[type(mail)], _Login)
    # Otherwise anybody who can edit the settings could have it sent to a server of their own.
    return [login for login in logins if (login.server, login.user) == (mail.server, mail.user)]
