"""Replace the office's key, and recover it when its passphrase is lost.

A copy of the key lies beside it, sealed with a recovery code. Each new code replaces the last one.
"""

import base64
import re
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, cast

from nacl.utils import random

from gridpact.community.actions.backups.copier import secure_records
from gridpact.community.actions.backups.records import RECOVERY
from gridpact.community.actions.backups.running_key import hand_over
from gridpact.community.actions.backups.unconfirmed_code import discard_code
from gridpact.community.mail.password import reseal_mail_password
from gridpact.community.members.directory import read_people, sealed_anew, write_people
from gridpact.community.office import KEY, LEDGER, OFFICE, Task, command_line
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.core.model import Party, Verdict
from gridpact.core.text.translation import Message
from gridpact.ledger.rules.transactions import Barrier, Kind, RotateKey
from gridpact.node.client.submission import send, wait_until_current
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.duty_key import DUTY_KEYS, SEALED
from gridpact.node.signer.keyfile import change_passphrase, new_key, public_key, unlock
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey

NEXT = "next-key.json"  # the new key until it has replaced the old one
CODE_BYTES = 15  # 24 letters and digits in Base32
_BARRIER_ATTEMPTS = 5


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
    """Decrypt the node's keys in a restored backup; do nothing in any other folder."""
    for sealed in folder.glob(f"{DUTY_KEYS}{SEALED}"):
        content = key.open(base64.b64decode(sealed.read_bytes()))
        write_atomically(sealed.with_suffix(".json"), content, OWNER_ONLY)
        sealed.unlink()


def new_code(path: Path, passphrase: bytes | None) -> str:
    """Seal a copy of a key with a new recovery code, and return the code."""
    code = base64.b32encode(random(CODE_BYTES)).decode()
    discard_code(path.parent)
    change_passphrase(path, passphrase, code.encode(), into=path.parent / RECOVERY)
    return "-".join(code[place : place + 4] for place in range(0, len(code), 4))


def decrypt_with_recovery_code(folder: Path, code: str) -> SigningKey:
    """Decrypt the office's key with its recovery code, ignoring case, separators and 0/O or 1/I."""
    letters = re.sub(r"[\W_]", "", code.upper()).replace("0", "O").replace("1", "I")
    return unlock(folder / RECOVERY, letters.encode())


def open_recovery_file(content: bytes, code: str) -> SigningKey:
    """Decrypt the office's key that the head of a copy carries; raise InputError if that fails."""
    with TemporaryDirectory() as temporary:
        write_atomically(Path(temporary) / RECOVERY, content, OWNER_ONLY)
        return decrypt_with_recovery_code(Path(temporary), code)


def replace_key(office: Office, old: SigningKey, passphrase: bytes) -> str:
    """Replace the office's key, on the ledger too, and return its recovery code.

    If the call is interrupted, call it again with the same passphrase.

    Raises:
        InputError: the passphrase is empty, or the ledger has neither the old key nor the new one.
    """
    folder = office.folder
    unseal_duty_key(folder, old)
    if (folder / NEXT).exists():
        _settle_rotation(folder, old)
        office.read(may_lack_members=True)
    if _read_ledger_key(folder) == old.public:
        (folder / NEXT).unlink(missing_ok=True)
        body = RotateKey(new_key(folder / NEXT, passphrase), 0)
        office.write([Task(Kind.ROTATE_KEY, body, None, "the office's new key")], old)
    # Nothing may be encrypted for a key that the ledger does not have.
    if not (folder / NEXT).exists() or _read_ledger_key(folder) != public_key(folder / NEXT):
        text = Message(
            "The ledger has another key for the office than this folder. `gridpact manual keys` "
            "explains how to continue with a newer key file, or by proposal."
        )
        raise InputError([Problem(KEY, text)])
    new = unlock(folder / NEXT, passphrase)  # the one that was given first, after an interruption
    write_people(folder, sealed_anew(read_people(folder), old, new.public))
    for account in (office.settings.mail, office.settings.mailbox):
        reseal_mail_password(folder, account, old, new.public)
    hand_over(folder, old, new)
    write_atomically(folder / KEY, (folder / NEXT).read_bytes(), OWNER_ONLY)
    code = new_code(folder / KEY, passphrase)
    (folder / NEXT).unlink()  # Last, so that a folder with an outdated recovery code says so.
    secure_records(
        folder, new
    )  # Until the partners have this copy, only the old code opens theirs.
    return code


def _read_ledger_key(folder: Path) -> bytes:
    wait_until_current(folder / LEDGER)
    with read_ledger(folder / LEDGER) as view:
        return cast("Party", view.party(OFFICE)).public_key


def _settle_rotation(folder: Path, old: SigningKey) -> None:
    """Return once the rotation of an interrupted run has taken effect, or never can.

    It may still wait for a block or a barrier. A new barrier applies it, or else uses its nonce.
    """
    barrier = TransactionRequest(Author(OFFICE, old.sign), Kind.BARRIER, Barrier(0), None)
    for _ in range(_BARRIER_ATTEMPTS):
        if _read_ledger_key(folder) != old.public:
            return
        if send(folder / LEDGER, [barrier]) == [Verdict.ACCEPTED]:
            return
    raise StoreError(f"{folder}: the ledger accepted no barrier; repeat the command")
