"""Progress appears on a terminal's stderr, and nowhere else."""

import io
import sys

import pytest

from gridpact.apps.cli.output import progress_bar


class Terminal(io.StringIO):
    def isatty(self):
        return True


def show_progress(monkeypatch, stderr, **options):
    """Print a result while a bar is shown; return what a piped stdout and stderr receive."""
    stdout = io.StringIO()
    with monkeypatch.context() as patch:
        patch.setenv("TERM", "xterm")
        patch.setattr(sys, "stdout", stdout)
        patch.setattr(sys, "stderr", stderr)
        with progress_bar("closing", **options) as show:
            show(1200, 5000)
            sys.stdout.write("result\n")
    return stdout.getvalue(), stderr.getvalue()


@pytest.mark.parametrize("animated", [True, False])
def test_a_terminal_shows_the_count_while_a_pipe_keeps_the_result(monkeypatch, animated):
    stdout, stderr = show_progress(monkeypatch, Terminal(), animated=animated)
    assert stdout == "result\n"
    assert "closing" in stderr
    assert "1,200/5,000" in stderr


@pytest.mark.parametrize(("stream", "quiet"), [(io.StringIO, False), (Terminal, True)])
def test_nothing_is_drawn_into_a_pipe_or_when_quiet(monkeypatch, stream, quiet):
    assert show_progress(monkeypatch, stream(), quiet=quiet) == ("result\n", "")
