"""`community key` and `community approve`: replace the key of the office or of a member."""

from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.office.commands import (
    Folder,
    Passphrase,
    ask,
    ask_twice,
    print_recovery_code,
)
from gridpact.apps.cli.office.runner import Accept, Runner
from gridpact.core.errors import InputError, Problem


def key(
    command: typer.Context,
    folder: Folder,
    passphrase_file: Passphrase = None,
    lost: Annotated[
        bool, typer.Option("--recover", help="Use the recovery code instead of a lost passphrase.")
    ] = False,
    member: Annotated[
        str | None,
        typer.Option(metavar="NAME", help="Replace the key of this member, not the office's."),
    ] = None,
    public_key: Annotated[
        str | None,
        typer.Option(
            metavar="HEX|FILE",
            help="Public key of a member who keeps their own private key. Without it, the office "
            "generates and keeps a new key.",
        ),
    ] = None,
    suspend: Annotated[
        bool, typer.Option("--suspend", help="Stop the member's lost or stolen key at once.")
    ] = False,
    resume: Annotated[
        bool, typer.Option("--resume", help="Lift the suspension of the member's key.")
    ] = False,
    new_passphrase_file: Annotated[
        Path | None,
        typer.Option(help="File with the passphrase of the office's new key. Default: ask."),
    ] = None,
    accept: Accept = None,
) -> None:
    """Replace the office's signing key, passphrase and recovery code, or a member's key.

    The ledger records the new key. Existing documents and proofs stay valid, and a running node and
    web app continue. See `gridpact manual keys`.

    Example: `gridpact community key sonnfeld`
    """
    from gridpact.community.actions.trading.member_devices import ResumeMemberKey, SuspendMemberKey

    of_member = {"--public-key": public_key, "--suspend": suspend, "--resume": resume}
    given = [name for name, value in of_member.items() if value not in (None, False)]
    if given and member is None:
        raise InputError([Problem(given[0], "applies only to a member's key; add --member")])
    if len(given) > 1:
        raise InputError([Problem(given[1], f"cannot be combined with {given[0]}; give one")])
    if (lost or new_passphrase_file) and member is not None:
        text = "applies only to the office's key; run it without --member first"
        raise InputError([Problem("--recover" if lost else "--new-passphrase-file", text)])
    member_key = None if public_key is None else _read_key(public_key, "--public-key")
    # A restored backup needs the current key before it can take later members back.
    runner = Runner(
        command, folder, passphrase_file, may_lack_members=member is None, accept=accept
    )
    if member is None:
        _replace_office_key(runner, passphrase_file, new_passphrase_file, is_lost=lost)
    elif resume:
        typer.echo(str(runner.run(ResumeMemberKey(member)).summary))
    elif suspend:
        typer.echo(str(runner.run(SuspendMemberKey(member)).summary))
        typer.echo(
            "Its open orders are cancelled, and billing continues. Check the member's standing "
            "instructions and contracts.\nThen replace the key, or lift this with --resume."
        )
    else:
        _replace_member_key(runner, member, member_key)


def _replace_office_key(
    runner: Runner, passphrase_file: Path | None, new_passphrase_file: Path | None, *, is_lost: bool
) -> None:
    from gridpact.community.actions.backups.office_key import (
        decrypt_with_recovery_code,
        replace_key,
    )
    from gridpact.community.office import KEY
    from gridpact.node.signer.keyfile import find_passphrase, unlock_with

    office, folder = runner.office, runner.office.folder
    if is_lost:
        old = decrypt_with_recovery_code(folder, ask("Recovery code: "))
    else:
        old = unlock_with(folder / KEY, passphrase_file=passphrase_file, prompt=ask)
    if new_passphrase_file is None:
        passphrase = ask_twice("New passphrase: ").encode()
    else:
        passphrase = find_passphrase(KEY, new_passphrase_file, None) or b""
    code = replace_key(office, old, passphrase)
    typer.echo(f"the ledger has the office's new key {office.public_key.hex()}")
    print_recovery_code(folder, code)
    typer.echo(
        "A running node or web app continues, but needs the new passphrase at its next start."
    )
    typer.echo("Make a new backup, because earlier ones have the old key.")
    _warn_of_old_code(folder)


def _warn_of_old_code(folder: Path) -> None:
    """Say which generations on the target the new recovery code does not open."""
    from gridpact.community.actions.backups.target_copier import update_target
    from gridpact.community.backups.targets.local_state import read_target_status
    from gridpact.community.office import command_line
    from gridpact.community.views.backups.office_copy import read_partner_status
    from gridpact.node.office_copy.store import GENERATION_DAYS

    if read_partner_status(folder) is not None:  # The replacement has waited only for the partners.
        update_target(folder)
    if (status := read_target_status(folder)) is None or status.head is None:
        return
    if status.state != "current":
        typer.echo(
            f"! So far, only the old recovery code opens the copy at {status.target}. Keep both "
            f"codes, and run `{command_line('copy', folder)}` as soon as the destination works."
        )
    typer.echo(
        f"The copy's earlier daily versions need the old code, and expire in {GENERATION_DAYS} "
        "days."
    )


def _replace_member_key(runner: Runner, member: str, public_key: bytes | None) -> None:
    from gridpact.community.actions.trading.member_devices import ReplaceMemberKey
    from gridpact.community.members.keys import (
        is_key_pending,
        is_key_suspended,
        needs_key_approval,
    )
    from gridpact.community.office import LEDGER, command_line
    from gridpact.ledger.accounts.member_keys import KEY_DELAY_DAYS
    from gridpact.node.client.submission import runs_by_itself

    office, folder = runner.office, runner.office.folder
    person = runner.run(ReplaceMemberKey(member, public_key)).result
    if not is_key_pending(office, person):
        holder = "the office" if public_key is None else "the member alone"
        typer.echo(f"the ledger has the new key of {person.member.name}, {person.public_key}")
        typer.echo(f"{holder} holds the private key")
        return
    state = "suspended" if is_key_suspended(office, person) else "valid"
    moment = f"After {KEY_DELAY_DAYS} trading days"
    if needs_key_approval(office, person):
        moment = "Once a partner validator has approved it"
    typer.echo(
        f"{person.member.name} signs with a key of their own, which stays {state} for now.\n"
        f"The ledger has announced the new key, {person.public_key}.\n"
        f"{moment}, put it in force with: {command_line('members', folder, 'FILE')}"
    )
    if runs_by_itself(folder / LEDGER):
        typer.echo(
            "A partner validator can end the wait with: "
            f"gridpact community approve FOLDER {person.id} KEY"
        )


def approve(
    folder: Annotated[Path, typer.Argument(help="Folder of your running validator.")],
    member: Annotated[str, typer.Argument(help="Id of the member on the ledger, such as m7.")],
    public_key: Annotated[
        str, typer.Argument(metavar="KEY", help="The new public key, as the member confirmed it.")
    ],
) -> None:
    """Approve, as a partner validator, the key that the office announced for a member.

    The office can then replace the member's lost key without waiting.

    Example: `gridpact community approve node m7 ada.key`
    """
    from gridpact.community.actions.governance.voting import approve_key

    approve_key(folder, member, _read_key(public_key, "KEY"))
    typer.echo("approved; the office puts the key in force with `gridpact community members`")


def _read_key(text: str, where: str) -> bytes:
    """Read a public key from its hexadecimal digits, or from the file that has the key."""
    from gridpact.community.members.keys import parse_public_key
    from gridpact.node.signer.keyfile import public_key

    hint = Problem(where, "give 64 hexadecimal digits, or the file that has the key")
    try:
        key_bytes = bytes.fromhex(text)
    except ValueError:
        try:
            key_bytes = public_key(Path(text))
        except InputError as error:
            raise InputError([*error.problems, hint]) from error
    if parse_public_key(key_bytes.hex()) is None:
        raise InputError([Problem(text, "is not an Ed25519 public key"), hint])
    return key_bytes
