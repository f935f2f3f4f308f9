"""The `gridpact` command line. Commands parse arguments and delegate; they hold no domain logic.

`tree.py` arranges the commands in groups, and each subfolder has the commands of one subject.

Only the requested command is imported. `--help` imports those of a group, so each imports its
heavy dependencies inside its function; `verify` runs with the base dependencies alone.
"""

import atexit
import gc
import signal
import sys
from contextlib import suppress

import typer

from gridpact.apps.cli.layout import LazyGroup
from gridpact.apps.cli.tree import ROOT
from gridpact.core.startup import tune_process

__all__ = ["app", "main"]

app = typer.Typer(
    name="gridpact",
    cls=LazyGroup,
    help=ROOT.summary,
    no_args_is_help=True,
    pretty_exceptions_enable=False,
    rich_markup_mode="markdown",
    context_settings={"help_option_names": ["-h", "--help"]},
)


def _print_version(wanted: bool) -> None:
    if wanted:
        from gridpact.core.version import __version__

        typer.echo(f"gridpact {__version__}")
        raise typer.Exit


@app.callback()
def _options(
    verbose: bool = typer.Option(False, "--verbose", "-v", help="Log progress to stderr."),
    version: bool = typer.Option(
        False, "--version", callback=_print_version, is_eager=True, help="Print the version."
    ),
) -> None:
    from gridpact.apps.cli.output import configure_logging  # `--version` needs no logging

    configure_logging(verbose)


def _interrupt(*_: object) -> None:
    """Treat SIGTERM like Ctrl-C, so that commands stop the validators that they have started."""
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        # Shells start background jobs with SIGINT ignored, but SIGTERM must still stop them.
        signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.raise_signal(signal.SIGINT)


def _complete_at_first_tab() -> None:
    """Amend Typer's script for zsh, in which the first Tab of each terminal only loads it."""
    call = "[[ $funcstack[1] != _%(prog_name)s ]] || %(complete_func)s\n"
    with suppress(ImportError, KeyError):  # the table is private, and the script works without this
        from typer._completion_shared import _completion_scripts as scripts

        scripts["zsh"] = scripts["zsh"].removesuffix(call) + call


def main() -> None:
    """Run the CLI; expected errors print a message and exit, while bugs keep their traceback."""
    signal.signal(signal.SIGTERM, _interrupt)
    if sys.argv[1:] != ["--version"]:  # which needs no logging
        tune_process()
    _complete_at_first_tab()
    atexit.register(gc.freeze)  # skips the final collections, which would visit every object
    try:
        app()
    except Exception as error:  # noqa: BLE001 - what is not expected is raised again
        from gridpact.apps.cli.output import explain_failure

        sys.exit(explain_failure(error))
