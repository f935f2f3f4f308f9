"""The child process that runs the workbook library under a memory limit.

The library allocates the rectangle up to a sheet's last filled cell, and aborts the process if that
fails. A start takes far longer than a small workbook, so one child serves all files and threads.
"""

import atexit
import os
import resource
import select
import subprocess
import sys
import threading
from contextlib import suppress
from multiprocessing.connection import Connection, Pipe
from typing import TYPE_CHECKING, NamedTuple

from gridpact.energy.tables.leading_zeros import keep_leading_zeros

if TYPE_CHECKING:
    import polars as pl

_IDLE_S = 60
"""Time after which an unused child exits, so that a server gets its memory back."""


class Request(NamedTuple):
    """A workbook, and the limits under which it is read."""

    data: bytes
    keeps_zeros: bool
    cells_max: int
    columns_max: int
    memory_bytes_max: int


class _Child:
    def __init__(self) -> None:
        self.connection, other_end = Pipe()
        with other_end:
            self.process = subprocess.Popen(  # noqa: S603 - this interpreter and this module
                [sys.executable, "-P", "-c", f"from {__name__} import serve; serve()"],
                stdin=other_end.fileno(),
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                # The stack of each thread counts against the memory limit.
                env=os.environ | {"POLARS_MAX_THREADS": "1", "PYTHONPATH": ":".join(sys.path)},
                start_new_session=True,  # The parent handles Ctrl-C.
            )


_child: _Child | None = None
_lock = threading.Lock()


def convert_in_child(request: Request) -> dict[str, pl.DataFrame]:
    """Return every sheet as text, by its title.

    Raises:
        MemoryError: the workbook exceeds a limit.
        ValueError: the library rejects it.
    """
    with _lock:
        is_reused = _child is not None
        response = _exchange(request)
        if is_reused and isinstance(response, int):
            # That child may have been idle for too long, or burdened by earlier workbooks.
            response = _exchange(request)
    if isinstance(response, dict):
        return response
    if isinstance(response, str):
        raise ValueError(response)  # noqa: TRY004 - the type tells the outcome
    if response < 0:
        raise MemoryError
    raise ChildProcessError(f"the process that reads workbooks ended with status {response}")


def _exchange(request: Request) -> dict[str, pl.DataFrame] | str | int:
    """Return the sheets, the library's error, or the exit status of a child that has died."""
    global _child  # noqa: PLW0603 - one child for the process
    child = _child = _child or _Child()
    try:
        child.connection.send(request)
        response: dict[str, pl.DataFrame] | str = child.connection.recv()
    except EOFError, OSError:
        status = child.process.wait()
        _stop_child()
        return status
    except BaseException:  # After Ctrl-C, the next request would get this one's response.
        _stop_child()
        raise
    return response


@atexit.register
def _stop_child() -> None:
    global _child
    child, _child = _child, None
    if child:
        child.process.kill()  # In a fork, `Popen` finds no such child and sends no signal.
        child.process.wait()
        child.connection.close()


def _reset_after_fork() -> None:
    global _lock  # noqa: PLW0603 - another thread may have held it during the fork
    _lock = threading.Lock()
    _stop_child()


os.register_at_fork(after_in_child=_reset_after_fork)


def serve() -> None:
    """Answer the parent's requests. This is the child's main function."""
    # Older releases of fastexcel use pyarrow if they can import it, which reserves 1 GB.
    sys.modules["pyarrow"] = None  # type: ignore[assignment]
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    inherited, hard = resource.getrlimit(resource.RLIMIT_DATA)
    connection = Connection(sys.stdin.fileno())
    threading.Thread(target=_exit_with_parent, daemon=True).start()
    while connection.poll(_IDLE_S):
        try:
            request = connection.recv()
            limit = min({request.memory_bytes_max, inherited} - {resource.RLIM_INFINITY})
            # macOS refuses a limit below the address space that every process has reserved.
            with suppress(ValueError):
                resource.setrlimit(resource.RLIMIT_DATA, (limit, hard))
            connection.send(_convert(request))
        except MemoryError:
            os.abort()  # as the library does
        except BaseException as error:  # noqa: BLE001 - a panic of the library is no `Exception`
            connection.send(str(error) or type(error).__name__)


def _exit_with_parent() -> None:
    """End the child as soon as the parent's socket closes, even in the middle of a workbook."""
    hangup = select.poll()
    hangup.register(sys.stdin, select.POLLHUP)
    hangup.poll()
    os._exit(0)


def _convert(request: Request) -> dict[str, pl.DataFrame]:
    import fastexcel

    data = keep_leading_zeros(request.data) if request.keeps_zeros else request.data
    # Given bytes, the library detects the format from the content instead of the file's name.
    book = fastexcel.read_excel(data)
    sheets = {}
    cells = 0
    for title in book.sheet_names:
        sheet = book.load_sheet(title, header_row=None, skip_rows=0, dtypes="string")
        cells += sheet.height * sheet.width
        if cells > request.cells_max or sheet.width > request.columns_max:
            raise MemoryError
        sheets[title] = sheet.to_polars()
    return sheets
