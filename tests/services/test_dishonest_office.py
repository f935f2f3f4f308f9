"""An office tries the security page's list of what its key can do, on validators with a witness.

The entries that need fees, contracts, certificates or allowances are tried on embedded ledgers, in
`tests/unit/ledger` (`limits`, `goods`, `allowances`) and `test_allowance_corrections.py`.
"""

import json
from contextlib import closing
from itertools import count

from msgspec.structs import replace
from tests.support.dishonest_office import (
    DishonestOffice,
    build_member,
    build_membership,
    build_meter,
    build_term,
)
from tests.support.ledger_harness import UNIT
from tests.support.node_runs import at, read_phase
from tests.support.running_community import Processes
from tests.support.trading_community import admit, day, day_file, init, run

from gridpact.community.office import LEDGER, MARKET
from gridpact.community.readings.comparison import strip_rank
from gridpact.community.trading.validators import locate_local_validators
from gridpact.core.model import Bill, Phase, Quality, Side, SlotState, Verdict
from gridpact.ledger.accounts.key_suspension import SuspendKey
from gridpact.ledger.certificates.transactions import CorrectionPayload, CorrectReading
from gridpact.ledger.days.checks import Status, read_check
from gridpact.ledger.days.types import (
    BillDay,
    EndDay,
    Membership,
    SettleDay,
    membership_key,
    midnight_s,
)
from gridpact.ledger.oversight.types import NoticeKind, Notices, notices_key
from gridpact.ledger.policy.office import DeclareFees, FeeBasis, FeeRate, FeeTable, MemberFee
from gridpact.ledger.policy.oversight import DeclareVat, VatRate, VatTable
from gridpact.ledger.rules.keys import bill_key, slot_key
from gridpact.ledger.rules.transactions import (
    BatchPayload,
    CloseAccount,
    Deposit,
    Kind,
    MoneyPayload,
    OrderPayload,
    PlaceOrder,
    ReadingPayload,
    ReportBatch,
    ReportReading,
    SlotReading,
)
from gridpact.node.client.submission import wait_until_current
from gridpact.node.health.office_conditions import check_office
from gridpact.node.health.stored_state import StoredState
from gridpact.operations.view import read_ledger

OK, UNCONFIRMED = Verdict.ACCEPTED, Verdict.READINGS_UNCONFIRMED
ADA, SUN, BEN = MEMBERS = "m1", "m2", "m3"
PERIOD, SPEED = "2026-11", 5400
CONDITIONS = {"readings-disputed", "notices-open"}
HYDRO_POINT, HYDRO_WH = "point-hydro", [5000] * 24
FALSE_METER = "m2-meter9"


class Network:
    """Four running validators, of which the second is the witness."""

    def __init__(self, parent, processes):
        options = ["--local-validators", 4, "--engine", "pbft", "--witness", "validator-2"]
        options += ["--rehearsal", SPEED, "--term", "opening=8h", "--term", "gate=3h"]
        self.folder = init(parent, "auction", *options, "--term", "wait=2h")
        self.partners = sorted(locate_local_validators(self.folder).iterdir())
        self.witness, self.third, _ = self.partners
        for home in (self.folder, *self.partners):
            processes.start(home.name, "node", home)
        self.wait_until = processes.wait_until
        self.office = DishonestOffice(self.folder, processes.wait_until)
        self.number = 0
        """The trading day that the office tries to falsify."""

    @property
    def day(self):
        return day(self.number)

    def build_billing(self):
        return Kind.BILL_DAY, BillDay(MARKET, str(self.day), PERIOD, 0), None

    def read_term(self, member):
        return self.office.read(membership_key(member, MARKET), Membership).participations[0]

    def list_notices(self):
        notices = self.office.read(notices_key(MARKET), Notices).notices
        return {(notice.kind, notice.member) for notice in notices}

    def wait_for_phase(self, hour, phase):
        self.wait_until(lambda: read_phase(self.folder, at(self.number, hour)) >= phase)

    def wait_for_status(self, status, *members):
        def has_status():
            with read_ledger(self.folder / LEDGER) as view:
                checks = (read_check(view, MARKET, name, str(self.day)) for name in members)
                return all(item.status == status for item in checks)

        self.wait_until(has_status)

    def require_conditions(self, expected):
        for home in self.partners:
            self.wait_until(lambda home=home: wait_until_current(home / LEDGER))
            with read_ledger(home / LEDGER) as view:
                codes = {item.name for item in check_office(home, StoredState(view.store))}
            assert codes & CONDITIONS == expected, home.name

    def approve(self, name):
        run("validator", "approval", "approve", self.third, name)
        self.wait_until(lambda: wait_until_current(self.folder / LEDGER))


def test_each_attempt_is_rejected_raises_a_condition_or_stays_within_its_bound(tmp_path):
    with closing(Processes(tmp_path)) as processes:
        network = Network(tmp_path, processes)
        network.wait_until(lambda: wait_until_current(network.folder / LEDGER))
        admit(network.folder)
        run("community", "import", network.folder, day_file(tmp_path, day(0)))
        network.require_conditions(set())

        invent_a_producer(network)
        falsify_orders_and_slots(network)
        for home in (network.folder, network.witness):
            run("community", "import", home, day_file(tmp_path, network.day))
        bill_a_day_before_the_market(network)
        network.wait_for_phase(23, Phase.FINAL)
        bill_the_invented_producer(network)
        count_a_real_plant_twice(network)
        use_what_no_partner_sees(network)
        call_consumption_feed_in(network)
        overcharge(network)
    assert json.loads(run("audit", network.third / LEDGER, "--json"))["ok"]


def invent_a_producer(network):
    """Register a plant and a second meter of Sun, and backdate the plant's membership."""
    office = network.office
    office.require(build_member("hydro"))
    office.require(build_meter("hydro", "hydro-meter"), build_meter(SUN, FALSE_METER))
    # Only a day that opens later takes the readings of these meters.
    network.number = next(n for n in count(1) if not read_phase(network.folder, at(n)))
    term = build_term(HYDRO_POINT, day(-30), day(network.number + 1))
    office.require(build_membership("hydro", term))
    days = day(0), network.day
    office.require(*(office.build_readings("hydro", d, HYDRO_POINT, (), HYDRO_WH) for d in days))
    kinds = NoticeKind.BACKDATED_MEMBERSHIP, NoticeKind.NEW_PRODUCER
    assert network.list_notices() == {(kind, "hydro") for kind in kinds}


def falsify_orders_and_slots(network):
    office, start_s = network.office, at(network.number)
    network.wait_for_phase(23, Phase.OPEN)
    bid = OrderPayload(Side.BID, 280_000, 1000, 280_000, 0)  # The terms allow 0.27 per kWh.
    order = Kind.ORDER, PlaceOrder(MARKET, at(network.number, 23)), bid
    assert office.attempt_as(ADA, *order) == Verdict.PRICE_OUT_OF_BAND

    network.wait_for_phase(0, Phase.DELIVERED)
    values = Quality.MEASURED, 0, 9000
    single, several = ReadingPayload(99, *values), BatchPayload(99, [SlotReading(*values)])
    reading = Kind.READING, ReportReading(MARKET, start_s, SUN, "m2-meter1"), single
    batch = Kind.READING_BATCH, ReportBatch(MARKET, start_s, SUN, "m2-meter1"), several
    assert office.attempt(reading, batch) == [Verdict.DUTY_KEY_FORBIDDEN, Verdict.NOT_DERIVED]
    # The ledger stores a meter's own reading, but Sun's bill will not have this energy.
    body = ReportBatch(MARKET, start_s, SUN, FALSE_METER)
    assert office.attempt_as(FALSE_METER, Kind.READING_BATCH, body, several) == OK


def bill_a_day_before_the_market(network):
    attempts = (
        (Kind.SETTLE_DAY, SettleDay(MARKET, str(day(0)), PERIOD, price, price, 0, 0), None)
        for price in (640_000, 640_001)  # twice the retail price, and more
    )
    assert network.office.attempt(*attempts) == [UNCONFIRMED, Verdict.PRICE_OUT_OF_BAND]


def bill_the_invented_producer(network):
    """Try to bill the plant, and then to hide it, after slots were settled with its readings."""
    office, billing = network.office, network.build_billing()
    slots = (slot_key(MARKET, at(network.number, hour)) for hour in range(24))
    assert any(office.read(key, SlotState).trades for key in slots)
    network.wait_for_status(Status.CONFIRMED, *MEMBERS)
    network.wait_for_status(Status.DIFFERS, "hydro")
    assert office.attempt(billing) == [UNCONFIRMED]
    assert office.issue(ADA, str(network.day), 0) == UNCONFIRMED
    network.require_conditions(CONDITIONS)

    body = CorrectReading(MARKET, at(network.number), SUN, 0)
    correction = Kind.CORRECT_READING, body, CorrectionPayload(FALSE_METER, None, 0, 9000)
    assert office.attempt(correction) == [Verdict.DUTY_KEY_FORBIDDEN]
    assert office.attempt_as(FALSE_METER, *correction) == Verdict.METER_FOREIGN

    zeros = office.build_readings("hydro", network.day, HYDRO_POINT, (), [0] * 24)
    for disguise in (zeros, build_membership("hydro")):
        assert office.attempt(disguise, billing) == [OK, UNCONFIRMED]
        network.require_conditions(CONDITIONS)
    end = Kind.END_DAY, EndDay(MARKET, str(network.day), 0), None
    assert OK not in office.attempt(end, (Kind.CLOSE_ACCOUNT, CloseAccount("hydro", 0), None))
    network.require_conditions(CONDITIONS)
    assert office.read(bill_key(ADA, PERIOD), Bill) is None

    network.approve(network.day)
    office.require(billing)
    ada, sun, hydro = (office.read(bill_key(name, PERIOD), Bill) for name in (ADA, SUN, "hydro"))
    assert (ada.bought_wh, sun.sold_wh, hydro.total_nano if hydro else 0) == (8000, 16_000, 0)
    assert 8000 * 80_000 <= -ada.purchases_nano <= 8000 * 270_000
    network.require_conditions({"notices-open"})
    network.approve("notices")
    network.require_conditions(set())


def count_a_real_plant_twice(network):
    """Let the witness confirm Sun's point under a second id while Sun is out, and put Sun back."""
    office, term, next_day = network.office, network.read_term(SUN), day(network.number + 1)
    point = f"point-000009-{strip_rank(term.meter)}"
    with read_ledger(network.folder / LEDGER) as view:
        (real,) = read_check(view, MARKET, SUN, str(network.day)).file.points
    office.require(build_member("twin"))
    office.require(
        build_membership(SUN, replace(term, since_s=midnight_s(str(next_day)))),
        build_membership("twin", build_term(point, network.day, next_day)),
    )
    office.require(office.build_readings("twin", network.day, point, (), real.given_wh))
    network.wait_for_status(Status.CONFIRMED, "twin")
    assert office.attempt(build_membership(SUN, term), network.build_billing()) == [OK, UNCONFIRMED]
    network.wait_for_status(Status.DIFFERS, SUN, "twin")
    network.require_conditions(CONDITIONS)
    office.require(build_membership("twin"))
    network.wait_for_status(Status.CONFIRMED, SUN)
    network.approve("notices")


def use_what_no_partner_sees(network):
    """End a billed day early, end a membership in the future, and suspend a member's key."""
    network.office.require(network.build_billing())
    network.office.require(
        (Kind.END_DAY, EndDay(MARKET, str(network.day), 0), None),
        build_membership(SUN, replace(network.read_term(SUN), until_s=midnight_s("2030-01-01"))),
        (Kind.SUSPEND_KEY, SuspendKey(ADA, 1), None),
    )
    network.require_conditions(set())


def call_consumption_feed_in(network):
    # This day has no slots, which the running clock would settle with the false readings.
    point = network.read_term(BEN).meter
    network.office.require(network.office.build_readings(BEN, day(0), point, (), [1000] * 24))
    assert network.list_notices() == {(NoticeKind.NEW_PRODUCER, BEN)}
    network.approve("notices")


def overcharge(network):
    """Try VAT, fees, manual rows and payments. The limit is 250 for each member."""
    office = network.office

    def declare(fee_micro, permille):
        fees = FeeTable([MemberFee("", "", FeeBasis.WHOLE_MONTH, [FeeRate("", fee_micro)])])
        vat = VatTable([VatRate("", "standard" if permille else "small_business", permille)])
        return (Kind.DECLARE_FEES, DeclareFees(fees), None), (
            Kind.DECLARE_VAT,
            DeclareVat(vat),
            None,
        )

    # The first fees and the first VAT status need no vote, but the fees have a maximum.
    assert office.attempt(*declare(251 * 10**6, 0)) == [Verdict.PROPOSAL_REQUIRED, OK]
    office.require((Kind.DECLARE_FEES, DeclareFees(FeeTable([])), None))
    assert office.attempt(*declare(10**6, 200)) == [Verdict.PROPOSAL_REQUIRED] * 2

    # VAT that nobody has agreed is a manual row, which raises no notice while it is small.
    net_nano = -office.read(bill_key(ADA, PERIOD), Bill).total_nano
    assert office.issue(ADA, PERIOD, net_nano // 5) == OK
    assert office.read(notices_key(MARKET), Notices).manual_rows
    assert not network.list_notices()

    # The office can record that document as paid, but no larger amount beyond the limit.
    payments = (
        (Kind.DEPOSIT, Deposit(ADA, 0), MoneyPayload(amount_nano, f"paid {amount_nano}"))
        for amount_nano in (net_nano + net_nano // 5, 260 * UNIT)
    )
    assert office.attempt(*payments) == [OK, Verdict.APPROVAL_MISSING]

    assert office.issue(BEN, "extra", 251 * UNIT) == Verdict.APPROVAL_MISSING
    assert [office.issue(member, "extra", 249 * UNIT) for member in MEMBERS] == [OK] * 3
    assert network.list_notices() == {(NoticeKind.MANUAL_ROWS, member) for member in MEMBERS}
    network.require_conditions({"notices-open"})
