"""The village's simulated meters, and the readings that its grid operator reports by day."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from gridpact.community.ledger_days import energy_of
from gridpact.community.membership.directory import read_people
from gridpact.community.membership.terms import ledger_point_id
from gridpact.community.trading.connections import name_meter
from gridpact.core.codec import sha256
from gridpact.core.model import Phase, Quality, Role
from gridpact.energy.tables.calendar import day_bounds
from gridpact.lab.demo_village.village import ZONE, match_households, measure_wh
from gridpact.ledger.days.derived_readings import list_meter_days
from gridpact.ledger.days.types import MarkedEnergy, MarkedPoint
from gridpact.ledger.rules.keys import UNBILLED
from gridpact.ledger.rules.transactions import BatchPayload, SlotReading
from gridpact.node.client.submitter import Author
from gridpact.node.signer.keyfile import SigningKey
from gridpact.operations.duty import Assignment, Wake
from gridpact.operations.metering import build_report, list_meters

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.ledger.days.derived_readings import MeterDay
    from gridpact.ledger.rules.genesis import Market
    from gridpact.operations.duty import Context, Request, Step
    from gridpact.operations.view import LedgerView

DEVICE_WAIT_S = 600
"""Market time for which a slot waits for a meter that is not simulated."""


def derive_meter_seed(member_id: str, office_key: SigningKey) -> bytes:
    """Return the secret of a simulated meter, which only the holder of the office's key knows."""
    return sha256(office_key.sign(sha256(f"simulated meter of {member_id}".encode())))


class SimulatedMeters:
    """The roster of the village's meters, each of which signs its own readings.

    Guests can admit members and connect real devices. The operator stands in for those meters
    while they are silent, because one missing reading would hold up everybody's settlement.
    """

    def __init__(self, folder: Path, market: Market, key: SigningKey, operator: Author) -> None:
        """Prepare the meters, whose keys derive from the office's `key`."""
        self._households = {
            person.id: household for person, household in match_households(read_people(folder))
        }
        self._meters: dict[bytes, Assignment] = {}
        """The simulated meters' assignments, keyed by each meter's public key."""
        for owner in self._households:
            name, own_key = name_meter(owner), SigningKey(derive_meter_seed(owner, key))
            report = partial(self._report, owner)
            self._meters[own_key.public] = Assignment(
                name, Author(name, own_key.sign), market, report
            )
        self._stand_in = Assignment(
            "substitutes", operator, market, self._substitute, Role.METERING_OPERATOR
        )

    def __call__(self, view: LedgerView) -> Sequence[Assignment]:
        """Return the simulated meters with valid keys, and the operator's stand-in for the rest."""
        meters = (m for m in self._meters.values() if self._is_simulated(view, m.author.party))
        return [*meters, self._stand_in]

    def _is_simulated(self, view: LedgerView, meter: str) -> bool:
        party = view.party(meter)
        return party is not None and party.public_key in self._meters

    def _report(self, owner: str, context: Context) -> Iterator[Request]:
        for plan in context.list_plans():
            if plan.list_waiting(Phase.METERED):
                for meter in list_meter_days(context.view, plan, [owner]):
                    # While the terms bill files, a device's readings are stored as unbilled.
                    starts = [s for s in meter.list_gaps() if not meter.list_readings(UNBILLED, s)]
                    yield from self._send(meter, starts, Quality.MEASURED)

    def _substitute(self, context: Context) -> Iterator[Step]:
        view = context.view
        for plan in context.list_plans():
            for meter in list_meters(view, plan) if plan.list_waiting(Phase.METERED) else ():
                if not self._is_simulated(view, meter.meter):
                    due_s = {
                        start_s: plan.compute_due_s(Phase.DELIVERED, start_s) + DEVICE_WAIT_S
                        for start_s in meter.list_gaps()
                    }
                    yield from map(Wake, due_s.values())
                    starts = [start_s for start_s in due_s if due_s[start_s] <= context.now_s]
                    yield from self._send(meter, starts, Quality.SUBSTITUTED)

    def _send(self, meter: MeterDay, starts: list[int], quality: Quality) -> Iterator[Request]:
        """Report a meter's readings for a range of slots; zeros if it is not simulated."""
        if not starts:
            return
        length_s = meter.plan.market.slot_length_s
        zeros = [0] * ((starts[-1] - starts[0]) // length_s + 1)
        energies_wh = zeros, zeros
        if household := self._households.get(meter.owner):
            energies_wh = measure_wh(household, starts[0], starts[-1] + length_s)
        readings = [SlotReading(quality, *wh) for wh in zip(*energies_wh, strict=True)]
        yield build_report(meter, starts[0], BatchPayload(1, readings), "report", None)


def measure_days(office: Office, days: Sequence[date]) -> dict[tuple[str, date], MarkedEnergy]:
    """Simulate the readings that the ledger lacks on the given days, by member and day."""
    energies = {}
    bounds_s = {day: day_bounds(day, 1, ZONE)[0] for day in days}
    for person, household in match_households(read_people(office.folder)):
        for day in (day for day in days if energy_of(office, person.id, day) is None):
            import_wh, export_wh = measure_wh(household, *bounds_s[day])
            points = [_build_point(office, household.import_point, import_wh, [])]
            if household.plant is not None:
                points.append(_build_point(office, household.export_point, [], export_wh))
            energies[person.id, day] = MarkedEnergy(1, points)
    return energies


def _build_point(
    office: Office, point: str, import_wh: list[int], export_wh: list[int]
) -> MarkedPoint:
    return MarkedPoint(ledger_point_id(office, point), import_wh, export_wh, [], [], [], [], [])
