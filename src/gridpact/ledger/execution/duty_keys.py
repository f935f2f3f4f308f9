"""The transactions that a duty key may send on a ledger that separates duties from money.

A duty key is the key of a party with a validator's seat. It lies unencrypted on a computer that
runs unattended, so it may send only what follows from the ledger or is checked against it. The
restriction follows the seat and not the roles. It therefore holds from the block that raises the
rules, and no role that a proposal grants can lift it.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

from gridpact.core.codec import Wire
from gridpact.core.model import Party, Phase, Role, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.carbon.factors import list_import_mg_per_kwh
from gridpact.ledger.certificates.ceilings import needs_ceilings
from gridpact.ledger.certificates.devices import devices_by_owner, devices_of
from gridpact.ledger.certificates.transactions import Ceilings, IssueCertificates, IssuePayload
from gridpact.ledger.certificates.zones import certified_market
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.days.derived_readings import MeterDay, compute_estimates_due_s, list_meter_days
from gridpact.ledger.days.device_gaps import (
    awaits_files,
    list_deadline_batches,
    list_early_estimates,
)
from gridpact.ledger.days.trading import has_estimated_output
from gridpact.ledger.days.types import midnight_s
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.policy.moves import is_agreed_successor
from gridpact.ledger.rules.interfaces import Rules, rules_version
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.schedule import DAY_MAX_S
from gridpact.ledger.rules.seats import get_seats, separates_duties
from gridpact.ledger.rules.terms import StateReader, get_terms_on, is_date
from gridpact.ledger.rules.timetable import DayPlan, estimates_early, find_plan, schedule_key
from gridpact.ledger.rules.transactions import (
    AllotMemberCarbon,
    AllotSlotCarbon,
    BatchPayload,
    Kind,
    MovePhase,
    ReportBatch,
    SetDayTariff,
)
from gridpact.ledger.rules.witness import get_witness

DRIFT_MAX_S = DAY_MAX_S - SECONDS_PER_DAY
"""Largest distance of a day's end from the time of day at which its terms started."""
_READING_KINDS = frozenset(
    (Kind.READING, Kind.READING_BATCH, Kind.CORRECT_READING, Kind.DEVICE_READINGS)
)


class Submission(NamedTuple):
    """A transaction that is being executed, or a deferred one at its barrier."""

    rules: Rules
    draft: Draft
    sender: str
    time_s: int | None
    """Header time of the block; None at a barrier."""

    def find_plan(self, market: str, start_s: int) -> DayPlan | None:
        """Return the unfinished day that has a slot with this start, or None."""
        known = self.rules.markets.get(market)
        return None if known is None else find_plan(self.draft, known, start_s)

    def has_timetable(self, market: str) -> bool:
        """Return whether a market's phases follow a timetable."""
        return self.draft.entry(schedule_key(market)) is not None

    def estimates_early(self, plan: DayPlan) -> bool:
        """Return whether a day's silent devices are estimated before its readings deadline."""
        version = rules_version(self.rules, self.draft)
        return estimates_early(self.draft, plan.market.market, plan.day.start_s, version)

    def awaits_files(self, plan: DayPlan) -> bool:
        """Return whether a day's readings must stay open, because a file is not reported yet."""
        owners = map(owner_of, self.draft.group("metering"))
        return self.estimates_early(plan) and awaits_files(self.draft, plan, owners)


def check_duty_key(sent: Submission, kind: int, body: Wire, payload: Wire | None) -> Verdict:
    """Check that a transaction is not one that its sender's duty key must not send.

    Rejections: DUTY_KEY_FORBIDDEN, NOT_DERIVED.
    """
    # With a witness, the office too may give slots only the readings that follow from the files.
    is_witnessed = kind in _READING_KINDS and get_witness(sent.draft)
    if not (is_witnessed or is_restricted(sent.rules, sent.draft, sent.sender)):
        return Verdict.ACCEPTED
    # Only the office can make a validator a member, which then acts for its own account.
    if sent.rules.kinds[kind].roles == Role.MEMBER:
        return Verdict.ACCEPTED
    if kind == Kind.IMPORT_STATE and is_agreed_successor(sent.rules.genesis):
        return Verdict.ACCEPTED  # The genesis commits to every byte of it.
    if kind not in DUTY_KINDS:
        return Verdict.DUTY_KEY_FORBIDDEN
    is_derived = DUTY_KINDS[kind]
    if is_derived is None or is_derived(sent, body, payload):
        return Verdict.ACCEPTED
    return Verdict.NOT_DERIVED


def is_restricted(rules: Rules, state: StateReader, party: str) -> bool:
    """Return whether a party signs with a duty key on a ledger that separates duties."""
    if not separates_duties(rules, state):
        return False
    # A removed validator has lost its roles, but may have left deferred transactions behind.
    seats = get_seats(rules.genesis, state)
    return any(seat.name == party for seat in (*seats.active, *seats.joining, *seats.former))


def _is_timed_phase(sent: Submission, body: MovePhase, _: None) -> bool:
    """Return whether the timetable, or else a quorum of validators, decides on the phase."""
    plan = sent.find_plan(body.market, body.first_start_s) if body.phase == Phase.FINAL else None
    if plan is not None and sent.awaits_files(plan):
        return False
    roles = sent.draft.require(party_key(sent.sender), Party).roles
    return sent.has_timetable(body.market) or not roles & Role.OPERATOR


def _is_day_of_terms(sent: Submission, body: SetDayTariff, _: None) -> bool:
    """Return whether the day has terms, which fix its prices, and ends near midnight."""
    day = body.tariff.billing_day
    terms = get_terms_on(sent.draft, body.market, day)
    if terms is None or not (sent.has_timetable(body.market) and is_date(day)):
        return False
    # The ledger knows no time zone, so it cannot tell on which days the clocks change.
    due_start_s = terms.start_s + midnight_s(day) - midnight_s(terms.first_day)
    length_s = (body.slots - 1) * sent.rules.markets[body.market].slot_length_s + body.last_length_s
    start_drift_s = body.first_start_s - due_start_s
    end_drift_s = start_drift_s + length_s - SECONDS_PER_DAY
    # Days that drifted further under earlier rules must be able to return.
    return abs(end_drift_s) <= DRIFT_MAX_S or abs(end_drift_s) < abs(start_drift_s)


def _is_derived_batch(sent: Submission, body: ReportBatch, payload: BatchPayload) -> bool:
    """Return whether the batch is the office's complete file, or estimates that are due."""
    draft, plan = sent.draft, sent.find_plan(body.market, body.first_start_s)
    if plan is None or sent.time_s is None:
        return False
    meters = list_meter_days(draft, plan, [body.owner])
    meter = next((meter for meter in meters if meter.meter == body.meter), None)
    if meter is None:
        return False
    is_early = sent.estimates_early(plan)
    if is_early and _is_early_estimate(meter, body.first_start_s, payload, sent.time_s):
        return True
    if plan.day.count(Phase.DELIVERED) < plan.day.slots:
        return False
    file = meter.find_billed_file()
    if file is not None and not meter.awaits_witness():
        return (body.first_start_s, payload) == (plan.day.start_s, meter.build_file_batch(file))
    owners = map(owner_of, draft.group("metering"))
    is_due = sent.time_s >= compute_estimates_due_s(draft, plan, owners, sent.time_s)
    list_batches = list_deadline_batches if is_early else MeterDay.list_late_batches
    return is_due and (body.first_start_s, payload) in list_batches(meter)


def _is_early_estimate(meter: MeterDay, first_s: int, payload: BatchPayload, time_s: int) -> bool:
    # Later slots may have become due since the duty planned the batch, so it need not name them.
    waiting = meter.plan.list_waiting(Phase.METERED)
    if first_s not in waiting:
        return False
    starts = waiting[waiting.index(first_s) :][: len(payload.readings)]
    is_due = all(time_s >= meter.plan.compute_estimate_due_s(start_s) for start_s in starts)
    return is_due and list_early_estimates(meter, starts) == [(first_s, payload)]


def _is_due_carbon(sent: Submission, body: AllotMemberCarbon | AllotSlotCarbon, _: object) -> bool:
    """Return whether the deadline has passed for the readings, which an allocation closes."""
    plan = sent.find_plan(body.market, body.first_start_s)
    if plan is None or plan.day.count(Phase.SETTLED) < plan.day.slots:
        return False
    return sent.time_s is None or sent.time_s >= plan.readings_deadline_s


def _is_due_slot_carbon(sent: Submission, body: AllotSlotCarbon, _: None) -> bool:
    """Return whether the totals are due, lie within one day, and use that day's intensities."""
    plan = sent.find_plan(body.market, body.first_start_s)
    if plan is None or plan.market.carbon is None or not _is_due_carbon(sent, body, None):
        return False
    if sent.time_s is not None and sent.awaits_files(plan):
        return False
    starts = plan.starts[plan.starts.index(body.first_start_s) :][: len(body.slots)]
    due_mg_per_kwh = list_import_mg_per_kwh(sent.draft, plan.market, plan.day.day, starts)
    return [slot.import_mg_per_kwh for slot in body.slots] == due_mg_per_kwh


def _is_measured_output(sent: Submission, body: IssueCertificates, payload: IssuePayload) -> bool:
    """Return whether no estimate would get certificates, which can carry premiums."""
    draft, market = sent.draft, certified_market(sent.rules, sent.draft)
    # An ended day no longer shows which output was estimated. An empty list means all devices.
    if market is None or not payload.devices or has_day_ended(draft, market, body.day):
        return False
    named = set(payload.devices)
    return not any(
        has_estimated_output(draft, market, owner, body.day)
        for owner, devices in devices_by_owner(draft).items()
        if not named.isdisjoint(devices)
    )


def _has_solar_battery(sent: Submission, _: Wire, ceilings: Ceilings) -> bool:
    """Return whether the member needs ceilings. The ledger cannot compute the sun's height."""
    devices = devices_of(sent.draft, ceilings.owner)
    return needs_ceilings(sent.draft, ceilings.owner, devices.values())


DUTY_KINDS: dict[int, Callable[[Submission, Any, Any], bool] | None] = {
    # The timetable.
    Kind.PHASE: _is_timed_phase,
    Kind.BARRIER: None,
    Kind.DAY_TARIFF: _is_day_of_terms,
    Kind.READING_BATCH: _is_derived_batch,
    # Solver results, which every replica verifies.
    Kind.CLEARING: None,
    Kind.STORAGE_CLEARING: None,
    Kind.BLOCK_PROPOSAL: None,
    # The grid: limits leave the guaranteed power, and every replica recomputes the paths.
    Kind.GRID_LIMITS: None,
    Kind.PATHS: None,
    # Carbon and certificates.
    Kind.MEMBER_CARBON: _is_due_carbon,
    Kind.SLOT_CARBON: _is_due_slot_carbon,
    Kind.ISSUE_CERTIFICATES: _is_measured_output,
    Kind.CERTIFICATE_CEILINGS: _has_solar_battery,
    Kind.EXPIRE_CERTIFICATES: None,
    Kind.ADVANCE_CYCLE: None,
    Kind.MATCH_BOOKS: None,
    # Votes and approvals, of which one changes nothing.
    Kind.PROPOSE: None,
    Kind.PROPOSE_POLICY: None,
    Kind.PROPOSE_COMMUNITY: None,
    Kind.PROPOSE_OVERSIGHT: None,
    Kind.PROPOSE_PRICES: None,
    Kind.VOTE: None,
    Kind.PROPOSE_MOVE: None,
    Kind.CONFIRM_MOVE: None,
    Kind.CANCEL_MOVE: None,
    Kind.ENACT: None,
    Kind.REQUEST_KEY: None,
    Kind.DECIDE_APPROVAL: None,
    Kind.CONFIRM_READINGS: None,
    Kind.RELEASE_READINGS: None,
    Kind.ACKNOWLEDGE_NOTICES: None,
    # A validator's statements about itself and its work.
    Kind.TAKE_SEAT: None,
    Kind.CONFIRM_ELECTION: None,
    Kind.ROTATE_KEY: None,
    Kind.ROTATE_SEAT_KEY: None,
    Kind.CONFIRM_ERASURE: None,
    Kind.PARTICIPATION: None,
    Kind.CARBON_REPORT: None,
}
"""The kinds that a duty key may send, each with the condition that its handler does not check.

A kind that is not listed is rejected. The sender still needs the kind's role.
"""
