"""Settings for a process that gridpact owns, as opposed to a program that imports it."""

import gc
import os
import sys
from contextlib import suppress
from importlib import import_module


def tune_process() -> None:
    """Set up the process of a command, validator or signer. Call it before importing their code."""
    import tempfile  # `--version` imports this module, but needs neither of these.

    from gridpact.core.scratch import choose_temporary_folder

    # Libraries write large files too: Litestar spools each upload. SQLite prefers /var/tmp itself.
    with suppress(FileNotFoundError):  # Many commands also work where nothing is writable.
        tempfile.tempdir = str(choose_temporary_folder())
    gc.set_threshold(50_000, 20, 50)  # Imports and ledgers allocate many objects, but few cycles.
    # OpenBLAS's idle threads would spin for 2^28 cycles after numpy's import, instead of 2^20.
    os.environ.setdefault("OPENBLAS_THREAD_TIMEOUT", "20")
    if "rich" in sys.modules:
        return
    # structlog imports rich for coloured tracebacks, which no log of ours has. That takes a
    # quarter of a signer's start. An entry of None makes the import fail.
    sys.modules["rich"] = None  # type: ignore[assignment]
    try:
        import_module("structlog")
    finally:
        del sys.modules["rich"]
