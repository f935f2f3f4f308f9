"""Replace the office's key, and recover it when its passphrase is lost.

A copy of the key lies beside it, sealed with a recovery code. Each new code replaces the last one.
"""

from __future__ import annotations

import base64
import re
from typing import TYPE_CHECKING

from nacl.utils import random

from gridpact.community.actions.backups.copier import RECOVERY, secure_records
from gridpact.community.mail_password import reseal_mail_password
from gridpact.community.membership.directory import read_people, sealed_anew, write_people
from gridpact.community.office import KEY, OFFICE, Task, command_line
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.core.model import Party
from gridpact.core.text.translation import Message
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import Kind, RotateKey
from gridpact.node.duty_key import DUTY_KEY, SEALED_DUTY_KEY
from gridpact.node.signer.keyfile import change_passphrase, new_key, public_key, unlock

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey

NEXT = "next-key.json"  # the new key until it has replaced the old one
CODE_BYTES = 15  # 24 letters and digits in Base32


def check_key(folder: Path) -> None:
    """Raise InputError if replacing the office's key was interrupted."""
    if (folder / NEXT).exists():
        text = Message(
            "replacing the key was interrupted; run `{command}` again, with the same new "
            "passphrase",
            command=command_line("key", folder),
        )
        raise InputError([Problem(NEXT, text)])


def unseal_duty_key(folder: Path, key: SigningKey) -> None:
    """Decrypt the node's key in a restored backup; do nothing in any other folder."""
    if (sealed := folder / SEALED_DUTY_KEY).is_file():
        write_atomically(
            folder / DUTY_KEY, key.open(base64.b64decode(sealed.read_bytes())), OWNER_ONLY
        )
        sealed.unlink()


def new_code(path: Path, passphrase: bytes | None) -> str:
    """Seal a copy of a key with a new recovery code, and return the code."""
    code = base64.b32encode(random(CODE_BYTES)).decode()
    change_passphrase(path, passphrase, code.encode(), into=path.parent / RECOVERY)
    return "-".join(code[place : place + 4] for place in range(0, len(code), 4))


def recovered(folder: Path, code: str) -> SigningKey:
    """Decrypt the office's key with its recovery code, ignoring case, separators and 0/O or 1/I."""
    letters = re.sub(r"[\W_]", "", code.upper()).replace("0", "O").replace("1", "I")
    return unlock(folder / RECOVERY, letters.encode())


def replace_key(office: Office, old: SigningKey, passphrase: bytes) -> str:
    """Replace the office's key, on the ledger too, and return its recovery code.

    If the call is interrupted, call it again with the same passphrase.

    Raises:
        InputError: the passphrase is empty, or the ledger refused.
    """
    folder = office.folder
    unseal_duty_key(folder, old)
    party = office.value(party_key(OFFICE), Party)
    if party is None or party.public_key == old.public:
        (folder / NEXT).unlink(missing_ok=True)
        body = RotateKey(new_key(folder / NEXT, passphrase), 0)
        office.write([Task(Kind.ROTATE_KEY, body, None, "the office's new key")], old)
    new = unlock(folder / NEXT, passphrase)  # the one that was given first, after an interruption
    write_people(folder, sealed_anew(read_people(folder), old, public_key(folder / NEXT)))
    for account in (office.settings.mail, office.settings.mailbox):
        reseal_mail_password(folder, account, old, public_key(folder / NEXT))
    (folder / NEXT).replace(folder / KEY)
    code = new_code(folder / KEY, passphrase)
    secure_records(
        folder, new
    )  # Until the partners have this copy, only the old code opens theirs.
    return code
