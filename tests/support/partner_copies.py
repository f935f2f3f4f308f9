"""A consortium's four folders on one embedded ledger, whose copy exchanges run on demand."""

import shutil
import time
from datetime import timedelta
from types import SimpleNamespace
from unittest.mock import patch

from tests.support import trading_invoices
from tests.support.clock import move_clock
from tests.support.copy_exchange import exchange_copies
from tests.support.sepa_office import configure
from tests.support.trading_community import admit, day, init, run

from gridpact.community.actions.backups import copier, newest_copy
from gridpact.community.actions.backups.office_key import new_code
from gridpact.community.office import KEY, LEDGER, OFFICE, Office
from gridpact.community.views.backups import office_copy
from gridpact.node.candidacy import CANDIDATE
from gridpact.node.office_copy import status, store
from gridpact.operations.view import read_ledger

NAMES = {"operator": "c"} | {f"validator-{n}": f"c-validators/validator-{n}" for n in (2, 3, 4)}
TABLE = trading_invoices.TABLE.replace("01.12.2026", "03.12.2026")


def found_partners(parent):
    """Found a consortium whose November is ready for `close`; return the recovery code."""
    options = "--start", day(29), "--term", "wait=1d", "--term", "correction_days=1"
    with patch("gridpact.community.actions.founding.EMBEDDED", "pbft"):  # allows a stepped clock
        folder = init(parent, "auction", "--local-validators", 4, *options)
    for path in NAMES.values():
        (parent / path / "node.json").unlink()
    admit(folder, TABLE)
    configure(Office.open(folder), language='"en"', creditor_id='"AT61ZZZ01234567890"')
    for number in (29, 30):
        trading_invoices.trade(folder, number + 1)
        trading_invoices.report(folder, number)
    trading_invoices.trade(folder, 32, 1)
    return new_code(folder / KEY, None)


class Partners:
    """The folders of `found_partners`. Whenever a command waits for them, they exchange copies."""

    def __init__(self, parent, monkeypatch):
        self.folders = {name: parent / path for name, path in NAMES.items()}
        self.office, self.deputy, self.third, _ = self.folders.values()
        self.offline = set()
        self._ledger = shutil.move(self.office / LEDGER, parent / LEDGER)
        for folder in self.folders.values():
            (folder / LEDGER).unlink(missing_ok=True)
            (folder / LEDGER).symlink_to(self._ledger)
        monkeypatch.setattr(status, "NODE", CANDIDATE)
        monkeypatch.setattr(office_copy, "runs_by_itself", lambda _: True)
        self._waited_s = 0
        clock = SimpleNamespace(time=time.time, monotonic=lambda: self._waited_s, sleep=self._wait)
        for module in (copier, newest_copy):
            monkeypatch.setattr(module, "is_listening", lambda _: True)
            monkeypatch.setattr(module, "time", clock)
        self.exchange()

    def exchange(self):
        """Let the validators that are online exchange copies; return the bytes that they sent."""
        with read_ledger(self._ledger) as view:
            office, height = view.party(OFFICE), view.store.height()
        stores = {
            name: office_copy.open_store(folder)
            for name, folder in self.folders.items()
            if name not in self.offline and folder.exists()
        }
        return exchange_copies(stores, office, height)

    def pass_days(self, count):
        """Advance the calendar by which generations are kept, and let the validators see that."""
        move_clock(store.read_today() + timedelta(count))
        self.exchange()

    def adopt(self, *options):
        """Let the three partners adopt a proposal."""
        number = run("validator", "proposal", "new", self.deputy, *options).split()[1]
        for name in ("validator-3", "validator-4"):
            output = run("validator", "proposal", "approve", self.folders[name], number)
        assert "enacted" in output, output

    def name_deputy(self, folder):
        self.adopt("--deputy", run("community", "deputy", folder).split()[-1])

    def _wait(self, _):
        self._waited_s += 25
        self.exchange()
