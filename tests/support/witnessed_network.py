"""Running validators with a witness: of an auction, and of a community that does not trade."""

from datetime import date

from tests.support.dishonest_office import DishonestOffice
from tests.support.node_runs import HOUR_S, at, read_phase
from tests.support.trading_community import day, init, run

from gridpact.community.office import LEDGER, MARKET
from gridpact.community.trading.validators import locate_local_validators
from gridpact.core.model import Bill, Clock, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.days.checks import read_check
from gridpact.ledger.days.types import Membership, membership_key, midnight_s
from gridpact.ledger.oversight.types import NoticeKind, list_notices
from gridpact.ledger.rules.keys import CLOCK, bill_key
from gridpact.node.client.submission import wait_until_current
from gridpact.node.health.office_conditions import check_office
from gridpact.node.health.stored_state import StoredState
from gridpact.operations.view import read_ledger

OK = Verdict.ACCEPTED
ADA, SUN, BEN = MEMBERS = "m1", "m2", "m3"
VOTERS = "voter-1", "voter-2", "voter-3"
"""Members that the office invents. They have meters, but no energy."""
PERIOD, HELD_PERIOD = "2026-11", "held-back"
"""The periods on which the office bills the falsified day, and the day before it."""
LOWEST_MICRO, HIGHEST_MICRO, RETAIL_MICRO = 80_000, 270_000, 320_000
"""The terms' band of prices per kWh, and their retail price."""
DISPUTED, NOTICES_OPEN = "readings-disputed", "notices-open"
SPEED, GATES_MAX = 5400, 100


class Network:
    """The validators, of which the second is the witness and the third decides for the partners."""

    def __init__(self, parent, processes):
        # With four validators, nobody could lose an election.
        options = ["--local-validators", 5, "--engine", "pbft", "--voting", "ballots"]
        options += ["--witness", "validator-2", "--certificates", "granular"]
        options += ["--rehearsal", SPEED, "--term", "opening=8h", "--term", "gate=3h"]
        self._start(init(parent, "auction", *options, "--term", "wait=2h"), processes)
        self.number = 0
        """The trading day that the office tries to falsify."""

    def _start(self, folder, processes, **options):
        self.parent, self.folder = folder.parent, folder
        self.partners = sorted(locate_local_validators(self.folder).iterdir())
        self.witness, self.third, *_ = self.partners
        for home in (self.folder, *self.partners):
            processes.start(home.name, "node", home)
        self.wait_until = processes.wait_until
        self.office = DishonestOffice(self.folder, processes.wait_until, **options)

    @property
    def day(self):
        return day(self.number)

    @property
    def held_day(self):
        """The day before, whose file the office holds back."""
        return day(self.number - 1)

    def open_view(self):
        return read_ledger(self.folder / LEDGER)

    def read_term(self, member):
        return self.office.read(membership_key(member, MARKET), Membership).participations[0]

    def read_bill(self, member, period):
        return self.office.read(bill_key(member, period), Bill)

    def read_closed_s(self):
        """Return the start of the last slot whose gate has closed."""
        return self.office.read(CLOCK, Clock).closed_s[0]

    def read_notices(self):
        with self.open_view() as view:
            return list_notices(view, MARKET)

    def follow_gates(self):
        """Yield the start of the last closed slot, and again after each further gate."""
        for _ in range(GATES_MAX):
            yield (closed_s := self.read_closed_s())
            self.wait_until(lambda closed_s=closed_s: self.read_closed_s() > closed_s)
        raise AssertionError(f"none of {GATES_MAX} slots allowed the attempt")

    def attempt_in_open_slot(self, member, build, *retried):
        """Sign `build(start_s)` as a member. A closed gate, or a `retried` verdict, repeats it."""
        retried = {*retried, Verdict.GATE_CLOSED, Verdict.UNKNOWN_SLOT}
        transactions = (build(closed_s + 4 * HOUR_S) for closed_s in self.follow_gates())
        verdicts = (self.office.attempt_as(member, *transaction) for transaction in transactions)
        return next(verdict for verdict in verdicts if verdict not in retried)

    def wait_for_phase(self, hour, phase):
        """Wait for a slot of the falsified day; a negative hour lies in the day before."""
        self.wait_until(lambda: read_phase(self.folder, at(self.number, hour)) >= phase)

    def wait_for_status(self, checked_day, status, *members):
        def has_status():
            with self.open_view() as view:
                checks = (read_check(view, MARKET, name, str(checked_day)) for name in members)
                return all(item.status == status for item in checks)

        self.wait_until(has_status)

    def list_conditions(self):
        """Return each partner's conditions that concern readings and notices."""
        conditions = []
        for home in self.partners:
            self.wait_until(lambda home=home: wait_until_current(home / LEDGER))
            with read_ledger(home / LEDGER) as view:
                names = {item.name for item in check_office(home, StoredState(view.store))}
            conditions.append(names & {DISPUTED, NOTICES_OPEN})
        return conditions

    def require_conditions(self, *expected):
        assert self.list_conditions() == [set(expected)] * len(self.partners)

    def require_notices(self, *expected):
        """Require these kinds and members, and every partner's warning; then acknowledge them."""
        assert {(item.kind, item.member) for item in self.read_notices()} == set(expected)
        if expected:
            assert all(NOTICES_OPEN in names for names in self.list_conditions())
            self.approve("notices")

    def require_no_notice_of_recent_days(self):
        """Require no notice, unless the clock has made a changed day older than yesterday."""
        notices = self.read_notices()
        for notice in notices:
            assert notice.kind == NoticeKind.BACKDATED_MEMBERSHIP
            assert midnight_s(notice.day) + 2 * SECONDS_PER_DAY <= notice.time_s
        if notices:
            self.approve("notices")

    def approve(self, name):
        run("validator", "approval", "approve", self.third, name)
        self.wait_until(lambda: wait_until_current(self.folder / LEDGER))


class SharingNetwork(Network):
    """Three validators of a community that shares by a key or by contracts, on the wall clock."""

    day, held_day = date(2024, 6, 30), date(2024, 6, 29)

    def __init__(self, parent, processes, market):
        folder = parent / "c"
        options = "--local-validators", 3, "--witness", "validator-2", "--unsealed"
        run("community", "init", folder, "--name", "Sonnfeld", "--market", market, *options)
        self._start(folder, processes, sends_barriers=True)
