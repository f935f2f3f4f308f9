"""An instance's passphrase as an encrypted systemd credential."""

import os
from base64 import b64decode

from gridpact.apps.server.instance import Instance
from gridpact.apps.server.services import call
from gridpact.apps.server.users import run_task
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.node.signer.keyfile import CREDENTIAL, PASSPHRASE


def check_passphrase(instance: Instance, passphrase: bytes) -> None:
    """Raise InputError if the passphrase is empty, or does not open the instance's key."""
    if not passphrase:
        raise InputError([Problem("passphrase", "is empty; enter at least one character")])
    if instance.has_data and (reason := run_task(instance, "unlock", passphrase)):
        raise InputError([Problem("--store-passphrase", reason)])


def encrypt_passphrase(passphrase: bytes) -> bytes:
    """Return a credential that only this machine can decrypt."""
    # The units hide all devices, including a TPM, so the key is systemd's file on this host.
    options = "--with-key=host", f"--name={CREDENTIAL}"
    return call("systemd-creds", "encrypt", *options, "-", "-", stdin=passphrase).encode()


def load_passphrase(instance: Instance) -> dict[str, str]:
    """Return the variable that gives a command the stored passphrase, unless one is set already.

    Raises:
        GridpactError: this machine cannot decrypt it, or it no longer opens the key.
    """
    if PASSPHRASE in os.environ | instance.read_settings() or not instance.credential.exists():
        return {}
    options = "--transcode=base64", f"--name={CREDENTIAL}"  # `call` would strip its spaces.
    passphrase = b64decode(call("systemd-creds", "decrypt", *options, instance.credential, "-"))
    check_passphrase(instance, passphrase)
    return {PASSPHRASE: os.fsdecode(passphrase)}


def replace_credential(instance: Instance, credential: bytes | None) -> None:
    """Store or delete the credential, and delete a plain passphrase from the settings."""
    if credential is None:
        instance.credential.unlink(missing_ok=True)
    else:
        instance.credential.parent.mkdir(mode=0o700, exist_ok=True)
        write_atomically(instance.credential, credential, OWNER_ONLY)
    instance.write_settings({PASSPHRASE: None})
