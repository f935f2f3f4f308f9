"""`community deputy` and `takeover`, and a partner's rehearsal with `copy --extract`."""

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.commands import ask, ask_twice, print_recovery_code
from gridpact.apps.cli.output import progress_bar

if TYPE_CHECKING:
    from gridpact.node.office_copy.heads import Head
    from gridpact.node.signer.keyfile import SigningKey

Home = Annotated[Path, typer.Argument(help="Folder of your validator.")]
Recover = Annotated[
    bool, typer.Option("--recover", help="Open the copy with the office's recovery code.")
]
KeyPassphrase = Annotated[
    Path | None,
    typer.Option(help="File with the key's passphrase. Default: GRIDPACT_PASSPHRASE, or a prompt."),
]


def deputy(folder: Home, passphrase_file: KeyPassphrase = None) -> None:
    """Create the key with which your validator can read the copy and take over the office.

    A proposal then names the deputy. If the key exists, the command prints it again.

    Example: `gridpact community deputy node`
    """
    import shlex

    from gridpact.community.actions.backups import takeover_keys as keys

    keys.require_validator(folder)
    if not (folder / keys.DEPUTY_KEY).exists():
        keys.create_deputy_key(folder, _choose_passphrase(passphrase_file))
    nomination = keys.format_nomination(folder)
    typer.echo(f"{folder / keys.DEPUTY_KEY}: keep a copy of it and its passphrase elsewhere")
    typer.echo(
        f"propose it: gridpact validator proposal new {shlex.quote(str(folder))} --deputy "
        f"{nomination}"
    )


def takeover(
    folder: Home,
    recover: Recover = False,
    accept_older: Annotated[
        bool,
        typer.Option("--accept-older", help="Continue even if a partner may have a newer copy."),
    ] = False,
    passphrase_file: KeyPassphrase = None,
) -> None:
    """Make your running validator the office, with the last good copy of the office's database.

    The deputy does this once a proposal has handed the office over. The office itself does it on a
    new computer, with --recover.

    Example: `gridpact community takeover node`
    """
    from gridpact.community.actions.backups import takeover_keys as keys
    from gridpact.community.actions.backups.newest_copy import wait_for_newest
    from gridpact.community.actions.backups.takeover import secure_takeover, take_over
    from gridpact.community.views.backups.office_copy import format_time
    from gridpact.core.text.amounts import counted
    from gridpact.node.signer.keyfile import find_passphrase, is_sealed, unlock

    with progress_bar("asking the partners"):
        head = wait_for_newest(folder, accepts_older=accept_older)
    lost_key = passphrase = None
    readers = _Readers(folder, None if recover else lambda path: unlock(path, passphrase))
    if recover and keys.is_office_key(folder, key := readers.find(head)):
        lost_key, passphrase = key, _choose_passphrase(passphrase_file)
    elif is_sealed(path := keys.require_key_file(folder)):
        passphrase = find_passphrase(str(path), passphrase_file, ask) or b""
    readers.find(head)  # A key that opens only older generations must not decide on a fallback.
    typer.echo("Checking the copy, and taking over.")  # A progress bar would hide further prompts.
    result = take_over(folder, readers.find, passphrase, lost_key, accepts_older=accept_older)
    typer.echo(f"{folder} is the office, with the data of {format_time(result.copy)}")
    typer.echo(f"{counted(result.renewed_keys, 'key')} of members replaced")
    for finding in result.findings:
        typer.echo(f"! {finding}")
    if result.retired is not None:
        typer.echo(f"! {result.retired} has the earlier data; erasure skips it, so delete it")
    print_recovery_code(folder, result.code)  # before the wait, which a person may interrupt
    with progress_bar("copying the data"):
        findings = secure_takeover(folder, result)
    for finding in findings:
        typer.echo(f"! {finding}")
    typer.echo("Restart the node with this key's passphrase, unless GRIDPACT_PASSPHRASE gives it")
    typer.echo("that one already. Until then, it can sign nothing for the office or its members.")
    typer.echo("With the Debian package: gridpact server add NAME --url URL --store-passphrase")
    typer.echo("If a lost validator still has a seat, replace it. `gridpact validator doctor`")
    typer.echo("shows whether a standby or a deputy is missing; see `gridpact manual office-loss`.")


def extract_partner_copy(
    folder: Path, target: Path, passphrase_file: Path | None, *, recover: bool
) -> list[str]:
    """Decrypt a validator's copy into a new folder, and return the lines to print."""
    from gridpact.community.actions.backups.newest_copy import read_own_copy
    from gridpact.community.actions.backups.partner_generations import extract_copy
    from gridpact.community.views.backups.office_copy import format_time
    from gridpact.node.signer.keyfile import unlock_with

    unlock = partial(unlock_with, passphrase_file=passphrase_file, prompt=ask)
    readers = _Readers(folder, None if recover else unlock)
    readers.find(read_own_copy(folder))
    generation = extract_copy(folder, readers.find, target)
    return [
        *(f"! {finding}" for finding in generation.findings),
        f"{target}: has the data of {format_time(generation.head)}",
        f"{target}: has personal data in clear text; delete it when you are done",
    ]


class _Readers:
    """The keys that open a copy's generations. A further one is asked for when it is needed."""

    def __init__(self, folder: Path, unlock: Callable[[Path], SigningKey] | None) -> None:
        """Use the folder's key files with `unlock`, and otherwise recovery codes."""
        self._folder, self._unlock = folder, unlock
        self._keys: list[SigningKey] = []
        self._codes: dict[bytes, str] = {}
        """The code that was entered for each of the office's keys, whether or not it is right."""

    def find(self, head: Head) -> SigningKey:
        """Return a key that opens a generation, or raise InputError."""
        from gridpact.community.actions.backups import takeover_keys as keys
        from gridpact.community.views.backups.office_copy import format_time

        for key in self._keys:
            if key.public in dict(head.readers):
                return key
        if self._unlock:
            key = self._unlock(keys.find_reader_file(self._folder, head))
        else:
            if head.office_key not in self._codes:
                if self._codes:
                    text = f"The daily version of {format_time(head)} needs the code of that time."
                    typer.echo(text, err=True)
                self._codes[head.office_key] = _ask_code()
            key = keys.open_with_code(self._folder, head, self._codes[head.office_key])
        self._keys.append(key)
        return key


def _ask_code() -> str:
    return ask("Recovery code: ")


def _choose_passphrase(file: Path | None) -> bytes:
    from gridpact.node.signer.keyfile import find_passphrase

    passphrase = find_passphrase("", file, None)
    return ask_twice("New passphrase: ").encode() if passphrase is None else passphrase
