"""The keys in a signer's folder while they rotate: the active one, its successor and older ones.

All keys share one sign state, so a rotation cannot lead to two votes for one position.
"""

from pathlib import Path

from gridpact.core.files import sync_folder
from gridpact.core.log import get_logger
from gridpact.node.signer.folder import SETTINGS, list_keys, read_settings, use_key
from gridpact.node.signer.keyfile import SigningKey, key_path, unlock_with
from gridpact.node.storage.errors import store_errors

_log = get_logger(__name__)


class KeyRing(SigningKey):
    """The key that `signer.json` names, which may change while the signer runs.

    Args:
        passphrase_file: see `unlock_with`.
    """

    def __init__(self, folder: Path, passphrase_file: Path | None) -> None:
        self._folder, self._passphrase_file = folder, passphrase_file
        self._settings_path, self._settings = folder / SETTINGS, b""
        self._unlock_active()

    @property
    def public(self) -> bytes:  # type: ignore[override]
        """Public half of the active key."""
        return self._unlock_active().public

    def sign(self, data: bytes) -> bytes:
        """Return the active key's signature over the data."""
        return self._unlock_active().sign(data)

    def _unlock_active(self) -> SigningKey:
        with store_errors(self._folder):
            settings = self._settings_path.read_bytes()
        if settings != self._settings:
            path = key_path(self._folder, read_settings(self._folder).key)
            self._key = unlock_with(path, passphrase_file=self._passphrase_file)
            self._settings = settings
        return self._key


def find_key(folder: Path, public: bytes) -> int | None:
    """Return the number of the folder's key with this public half, or None."""
    return next((number for number, key in list_keys(folder).items() if key == public), None)


def select_key(folder: Path, public: bytes) -> bool:
    """Make a key the active one; return whether that changed anything.

    A key that the folder lacks is ignored: a validator that replays old blocks asks for erased
    keys, and needs none of them to catch up.
    """
    number = find_key(folder, public)
    if number is None or number == read_settings(folder).key:
        return False
    use_key(folder, number)
    _log.info("signing key changed", number=number, public=public.hex())
    return True


def advance_to_key(folder: Path, public: bytes) -> None:
    """Activate a key unless a later one is active, and erase its predecessors."""
    if (find_key(folder, public) or 0) > read_settings(folder).key:
        select_key(folder, public)
    erase_keys_before(folder, public)


def erase_keys_before(folder: Path, public: bytes) -> None:
    """Delete the predecessors of a key that is in force, so that they cannot be stolen later."""
    last = min(find_key(folder, public) or 0, read_settings(folder).key)
    if retired := [number for number in list_keys(folder) if number < last]:
        with store_errors(folder):
            for number in retired:
                key_path(folder, number).unlink(missing_ok=True)
            sync_folder(folder)
