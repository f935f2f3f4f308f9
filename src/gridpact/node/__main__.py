"""Entry point of a validator process: `python -m gridpact.node FOLDER`."""

import asyncio
import os
import signal
import sys
import threading
from collections.abc import Coroutine
from pathlib import Path

from gridpact.core.errors import GridpactError
from gridpact.core.startup import tune_process


def end_with_parent() -> None:
    """Wait until standard input closes, then send SIGTERM to this process."""
    os.read(sys.stdin.fileno(), 1)
    os.kill(os.getpid(), signal.SIGTERM)


def run_process(validator: Coroutine[None, None, None]) -> None:
    """Run a validator as this process, and exit with a message if it fails."""
    tune_process()
    from gridpact.node.devnet import CHILD
    from gridpact.node.runtime.logs import log_as_json

    log_as_json()
    if CHILD in sys.argv:
        threading.Thread(target=end_with_parent, daemon=True).start()
    try:
        asyncio.run(validator)
    except GridpactError as error:
        sys.stderr.write(f"{error}\n")
        sys.exit(1)


if __name__ == "__main__":
    tune_process()
    from gridpact.node.devnet import serve_home

    run_process(serve_home(Path(sys.argv[1])))
