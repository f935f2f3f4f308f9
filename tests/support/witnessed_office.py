"""A consortium's four folders on one embedded ledger, whose witness confirms on demand.

The members are those of `trading_invoices`, and take part from 29 November (day 29) to 3 December.
"""

from unittest.mock import patch

from tests.support import trading_invoices
from tests.support.consortium import share_one_ledger
from tests.support.partner_copies import NAMES, TABLE
from tests.support.sepa_office import configure
from tests.support.trading_community import admit, day, init, run

from gridpact.community.office import LEDGER, MARKET, Office
from gridpact.core.model import Verdict
from gridpact.ledger.days.checks import PointDifference, list_checks
from gridpact.ledger.oversight.types import (
    CheckDay,
    MemberRelease,
    MemberStatement,
    Releases,
    Statements,
)
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import TransactionRequest
from gridpact.node.duty_key import open_duty_author

WITNESS, THIRD = "validator-2", "validator-3"


def found_witnessed(parent, *options, market="auction", witness=WITNESS, table=TABLE):
    """Found the consortium. Later options override the defaults, such as `--term wait=1d`."""
    defaults = "--start", day(29), "--term", "wait=files", "--local-validators", 4
    defaults += ("--witness", witness) if witness else ()
    with patch("gridpact.community.actions.founding.EMBEDDED", "pbft"):  # allows a stepped clock
        folder = init(parent, market, *defaults, *options)
    share_one_ledger(folder)
    admit(folder, table)
    configure(Office.open(folder), language='"en"', creditor_id='"AT61ZZZ01234567890"')
    return Witnessed(parent)


class Witnessed:
    """The folders of `found_witnessed`, or a copy of them that was made with `symlinks=True`."""

    def __init__(self, parent):
        self.folders = {name: parent / path for name, path in NAMES.items()}
        self.office, self.witness, self.third, _ = self.folders.values()

    def open(self):
        return Office.open(self.office)

    def trade(self, number, hour=0):
        """Run the duties and agents until an hour of a day; 1 December is day 31."""
        trading_invoices.trade(self.office, number, hour)

    def catch_up(self, number, hour=0):
        """Like `trade`, but skip all hours except the last. A day is final three days after it."""
        trading_invoices.catch_up(self.office, number, hour)

    def report(self, number, sun=1.5, options=()):
        """Import a day's file in the office, and return the output."""
        return trading_invoices.report(self.office, number, sun, options)

    def confirm(self, *numbers, differing=None):
        """Let the witness confirm the ledger's readings of some days, without reading any file.

        Args:
            differing: a `Reason` by member id, for the members whose points it does not confirm.
        """
        for number in numbers:
            statements = []
            for item in self._list_checks(number):
                reason = (differing or {}).get(item.member)
                names = [*(point.point for point in item.file.points), *item.file.missing]
                differences = [PointDifference(name, reason) for name in names if reason]
                statements.append(MemberStatement(item.member, item.digest, differences))
            self._send(self.witness, Kind.CONFIRM_READINGS, number, Statements(statements))

    def release(self, *numbers):
        """Let the third validator release the members that keep these days from being billed."""
        for number in numbers:
            waiting = (item for item in self._list_checks(number) if not item.status.may_be_billed)
            releases = [MemberRelease(item.member, item.digest) for item in waiting]
            self._send(self.third, Kind.RELEASE_READINGS, number, Releases(releases))

    def finish_november(self):
        """Trade, import and confirm until November is ready for `close`."""
        self.trade(31)
        self.report(29)
        self.report(30)
        if self.open().witness:
            self.confirm(29, 30)
        self.catch_up(34, 1)

    def adopt(self, *options):
        """Let the office propose something, and two partners approve it."""
        number = run("validator", "proposal", "new", self.office, *options).split()[1]
        for name in (THIRD, "validator-4"):
            output = run("validator", "proposal", "approve", self.folders[name], number)
        assert "enacted" in output, output

    def _list_checks(self, number):
        office = self.open()
        return list_checks(office.view, MARKET, day(number).isoformat(), office.entries.memberships)

    def _send(self, folder, kind, number, payload):
        author = open_duty_author(folder, self.open().entries)
        request = TransactionRequest(
            author, kind, CheckDay(MARKET, day(number).isoformat()), payload
        )
        assert send(self.office / LEDGER, [request]) == [Verdict.ACCEPTED]
