"""Transactions that change a member's meters and keys, with their golden cases."""

from tests.support.ledger_harness import AUDITOR, DAY, MARKET, METERING, OPERATOR, Bench

from gridpact.core.model import Verdict
from gridpact.ledger.accounts.key_suspension import SuspendKey
from gridpact.ledger.accounts.member_keys import KeyRequest, KeyRequests, RequestKey
from gridpact.ledger.accounts.money import BookedTransfer
from gridpact.ledger.rules.device_limits import Rating, SetRating, SetUnitLimits, UnitLimits
from gridpact.ledger.rules.meters import (
    LAST_DAY,
    DaySpan,
    MeterService,
    ServiceChange,
    ServiceDays,
    SetMeterService,
)
from gridpact.ledger.rules.suspension import Suspension
from gridpact.ledger.rules.transactions import Barrier, Kind, RegisterMeter

KEY = b"\xa5" * 32
DAYS = ServiceDays([DaySpan(DAY, LAST_DAY)])
LIFECYCLE_BODIES = {
    Kind.UNIT_LIMITS: (SetUnitLimits("ann", 7), UnitLimits(500, 9_000, -3_000, 3_000, -950)),
    Kind.METER_SERVICE: (SetMeterService("ann", "ann.meter", 7), DAYS),
    Kind.REPLACE_METER: (RegisterMeter("ann.meter", KEY, "ann", METERING, 7), None),
    Kind.REQUEST_KEY: (RequestKey(MARKET, "ann", KEY, 7), None),
    Kind.SUSPEND_KEY: (SuspendKey("ann", 1), None),
    Kind.RATING: (SetRating("ann", 7), Rating(9_000, None, 9_000)),
}
LIFECYCLE_VALUES = (
    MeterService([ServiceChange("ann.meter", 3, DAYS)]),
    KeyRequests([KeyRequest(OPERATOR, KEY, b"\x5a" * 32, 1_699_999_200)]),
    BookedTransfer(3),
    LIFECYCLE_BODIES[Kind.UNIT_LIMITS][1],
    Suspension(KEY),
    LIFECYCLE_BODIES[Kind.RATING][1],
)


def pass_barrier(bench):
    bench.accept(bench.write(OPERATOR, Kind.BARRIER, Barrier(bench.application.phase + 1)))


def apply(bench, transaction):
    """Submit a deferred transaction and return its verdict at the barrier."""
    (verdict,) = bench.told(transaction)
    if verdict != Verdict.ACCEPTED:
        return verdict
    pass_barrier(bench)
    return list(bench.events.values())[-1]


def serve(bench, owner, *spans):
    """Sign the days of service of a member's meter, given (first day, last day) pairs."""
    body = SetMeterService(owner, f"{owner}.meter", 0)
    days = ServiceDays([DaySpan(*span) for span in spans])
    return bench.write(OPERATOR, Kind.METER_SERVICE, body, days)


def world():
    bench = Bench()
    bench.join("ann", "bob")
    pass_barrier(bench)
    return bench


def _service_rows(make, odd):
    body, _ = LIFECYCLE_BODIES[Kind.METER_SERVICE]
    backwards = ServiceDays([DaySpan(LAST_DAY, DAY)])
    return [
        make("odd payload, no role", AUDITOR, body, odd),
        make("no role, ends before it begins", AUDITOR, body, backwards),
        make("ends before it begins", OPERATOR, body, backwards),
        make("", OPERATOR, body, DAYS),
    ]


def _replacement_rows(make, _):
    body, _ = LIFECYCLE_BODIES[Kind.REPLACE_METER]
    return [make("no role", METERING, body), make("", OPERATOR, body)]


def _request_rows(make, _):
    body, nowhere = RequestKey(MARKET, "ann", KEY, 0), RequestKey("lv9", "ann", KEY, 0)
    return [
        make("no role, no market", AUDITOR, nowhere),
        make("no market, another member", "bob", nowhere),
        make("another member", "bob", body),
        make("", "ann", body),
    ]


def list_limit_rows(make, odd):
    body, limits = LIFECYCLE_BODIES[Kind.UNIT_LIMITS]
    empty = UnitLimits(2, 1, 0, 0, 1000)
    return [
        make("odd payload, no role", "ann", body, odd),
        make("no role, minimum above maximum", "ann", body, empty),
        make("minimum above maximum", OPERATOR, body, empty),
        make("", OPERATOR, body, limits),
    ]


def list_rating_rows(make, odd):
    body, rating = LIFECYCLE_BODIES[Kind.RATING]
    return [
        make("odd payload, no role", "ann", body, odd),
        make("no role", "ann", body, rating),
        make("", OPERATOR, body, rating),
    ]


def list_suspension_rows(make):
    return [
        make("no role, no member", "bob", SuspendKey("nobody", 1)),
        make("no member", OPERATOR, SuspendKey("nobody", 1)),
        make("", OPERATOR, SuspendKey("ann", 1)),
    ]


ROWS = {
    Kind.METER_SERVICE: _service_rows,
    Kind.REPLACE_METER: _replacement_rows,
    Kind.REQUEST_KEY: _request_rows,
}
