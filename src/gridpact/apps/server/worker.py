"""The program that works on a folder for root, with the rights of the folder's user only."""

import sys
from collections.abc import Callable
from pathlib import Path

import msgspec

from gridpact.apps.server.inspection import inspect_folder
from gridpact.apps.server.update import update_folder
from gridpact.community.office import KEY
from gridpact.core.errors import InputError
from gridpact.node.membership.layout import SIGNER
from gridpact.node.signer.keyfile import is_sealed, unlock


def try_passphrase(folder: Path, passphrase: bytes) -> str:
    """Return why a passphrase does not open the encrypted keys of the services, if it does not."""
    keys = [folder / KEY, *(folder / SIGNER).glob("key-*.json")]
    try:
        opened = [unlock(path, passphrase) for path in keys if path.is_file() and is_sealed(path)]
    except InputError as error:
        return str(error)
    return "" if opened else "no key in this folder has a passphrase; leave the option out"


def main(task: str, folder: Path) -> None:
    """Print a task's result as JSON on the last line."""
    tasks: dict[str, Callable[[], object]] = {
        "inspect": lambda: inspect_folder(folder),
        "update": lambda: update_folder(folder),
        "unlock": lambda: try_passphrase(folder, sys.stdin.buffer.read()),
    }
    sys.stdout.write(f"\n{msgspec.json.encode(tasks[task]()).decode()}\n")


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
