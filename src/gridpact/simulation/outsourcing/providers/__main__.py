"""Entry point of a provider process, which communicates over standard input and output."""

import os
import sys
from functools import partial

from gridpact.simulation.outsourcing.providers.worker import serve

if __name__ == "__main__":
    try:
        serve(partial(os.read, sys.stdin.fileno()), sys.stdout.buffer)
    except BrokenPipeError:
        os._exit(0)  # The reader is gone; a normal exit would report the broken pipe.
