"""`gridpact serve` with a clock that a test sets forward, and with short pauses between its checks.

The first argument names a file with the clock's lead in seconds.
"""

import sys
import time
from pathlib import Path

from gridpact.apps.cli import app
from gridpact.apps.web.office.billing import run_watcher
from gridpact.apps.web.office.readings import watcher

if __name__ == "__main__":
    lead, read_time = Path(sys.argv[1]), time.time
    time.time = lambda: read_time() + float(lead.read_text())
    watcher.POLL_S = run_watcher.POLL_S = 0.3
    app(["serve", *sys.argv[2:]])
