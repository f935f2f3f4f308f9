"""Prompt for the interpretation of a meter file whose format is ambiguous."""

import sys
from typing import TYPE_CHECKING

import typer

from gridpact.apps.cli.output import progress_bar

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping


def can_ask() -> bool:
    """Test whether there is a terminal on which the user can answer a question."""
    return sys.stdin.isatty() and sys.stderr.isatty()


def read_with_questions[Result](
    read: Callable[[Mapping[str, str]], Result], settings: Mapping[str, str]
) -> Result:
    """Call `read` with the settings, and add the user's choice whenever a file is ambiguous.

    Raises:
        AmbiguousFormatError: a file is ambiguous, and there is no terminal on which to ask.
    """
    from gridpact.energy.metering.types import AmbiguousFormatError

    while True:
        try:
            with progress_bar("reading files"):
                return read(settings)
        except AmbiguousFormatError as error:
            if not can_ask():
                raise
            typer.echo("\n".join(map(str, error.problems)), err=True)
            choices = {str(n): choice for n, choice in enumerate(error.interpretations, start=1)}
        # There is no default, because pressing Enter must not decide a bill.
        answer = ""
        while answer not in choices:
            answer = typer.prompt(f"Which is right (1 to {len(choices)})", err=True).strip()
        settings = {**settings, **choices[answer].settings}
