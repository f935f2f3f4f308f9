"""The progress bar of all long commands. It is imported only for a terminal."""

import sys
from typing import TYPE_CHECKING

from rich.progress import BarColumn, Progress, ProgressColumn
from rich.text import Text

if TYPE_CHECKING:
    from rich.console import Console
    from rich.progress import Task


class _StatusColumn(ProgressColumn):
    """The count and the estimated time left where they are known, and the elapsed time."""

    def render(self, task: Task) -> Text:
        """Return the text behind the bar."""
        parts = [f"{task.completed:,.0f}/{task.total:,.0f}"] if task.total else []
        if elapsed_s := int(task.elapsed or 0):
            parts.append(f"{_format_duration(elapsed_s)} elapsed")
        if remaining_s := task.time_remaining:
            parts.append(f"{_format_duration(remaining_s)} left")
        return Text("  ".join(parts), no_wrap=True)


def _format_duration(duration_s: float) -> str:
    minutes, seconds = divmod(int(duration_s), 60)
    return f"{minutes}:{seconds:02}"


def build_bar(console: Console, *, animated: bool = True) -> Progress:
    """Return a bar that disappears when it ends. Without a total it pulses."""
    return Progress(
        "{task.description}",
        BarColumn(),
        _StatusColumn(),
        console=console,
        transient=True,
        auto_refresh=animated,
        refresh_per_second=5,
        # Rich prints redirected output above the bar, on stderr, where a pipe would miss it.
        redirect_stdout=sys.stdout.isatty(),
    )
