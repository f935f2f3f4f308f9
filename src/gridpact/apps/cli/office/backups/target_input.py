"""The address, password and recovery code of a target, as a command gets them."""

import os
import sys
from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.apps.cli.office.commands import ask
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import TEXT_BYTES_MAX

if TYPE_CHECKING:
    from gridpact.community.backups.targets.types import Target

COPY_PASSWORD = "GRIDPACT_COPY_PASSWORD"  # noqa: S105 (the name of a variable)


def read_target(address: str) -> Target:
    """Return the target at a path or a URL, with the password of the URL's user.

    Raises:
        InputError: the address is invalid, or the login is incomplete.
    """
    from gridpact.community.backups.targets.types import parse_target

    # An empty address, as from an unset variable, must not mean the working directory.
    if (address := address.strip()) and "://" not in address:
        address = os.path.abspath(os.path.expanduser(address))  # noqa: PTH100, PTH111 - keeps links
    target, password = parse_target(address), os.environ.get(COPY_PASSWORD, "")
    if target.is_server and password and not target.user:
        text = f"{COPY_PASSWORD} is set, but the address has no user. Write https://USER@host/path."
        raise InputError([Problem("target", text)])
    if not target.user or target.password:
        return target
    if not (password or sys.stdin.isatty()):
        text = f"There is no terminal to ask for the server's password. Set {COPY_PASSWORD}."
        raise InputError([Problem("target", text)])
    return replace(target, password=password or ask(f"Password of {target.user} on the server: "))


def read_recovery_code() -> str:
    """Ask for the recovery code, or read it from standard input if that is no terminal."""
    # A prompt would read from the terminal even if a pipe has the code.
    code = ask("Recovery code: ") if sys.stdin.isatty() else sys.stdin.readline(TEXT_BYTES_MAX)
    if not code.strip():
        text = "is missing; enter it at a terminal, or give it on standard input"
        raise InputError([Problem("recovery code", text)])
    return code
