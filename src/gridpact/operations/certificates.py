"""The issuer's duties to issue and expire certificates, and members' retirements."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from datetime import date, timedelta
from functools import lru_cache
from typing import cast

from gridpact.core.model import Phase, SlotState
from gridpact.core.model.certificates import (
    FREE,
    DailyUse,
    Device,
    FinalSlots,
    Holding,
    MeasuredDay,
    Scheme,
    Zone,
    ZoneDay,
)
from gridpact.ledger.certificates.ceilings import CEILINGS_SINCE, needs_ceilings
from gridpact.ledger.certificates.devices import LOAD, output_max_wh
from gridpact.ledger.certificates.issuance import list_uncertified
from gridpact.ledger.certificates.keys import (
    ceilings_key,
    final_slots_key,
    holding_key,
    measured_key,
    use_key,
    zone_day_key,
    zone_key,
)
from gridpact.ledger.certificates.transactions import (
    Ceilings,
    ExpireCertificates,
    IssueCertificates,
    IssuePayload,
    Pick,
    RetireCertificates,
    RetirePayload,
    StateCeilings,
)
from gridpact.ledger.days.trading import PRO_RATA_SINCE, has_estimated_output
from gridpact.ledger.days.types import CommunityDay, day_key
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import SIMULATION_RULES
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.terms import StateReader, TermsHistory, terms_key
from gridpact.ledger.rules.timetable import Schedule, schedule_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.rules.upgrades import read_opening_version
from gridpact.operations.daylight import Region, is_night, read_regions
from gridpact.operations.duty import Context, Request
from gridpact.operations.goods import read_rules_version
from gridpact.operations.view import LedgerView

RETIREMENT_DAYS = 120
"""Number of past days whose certificates an agent retires, which covers late readings."""
Devices = Mapping[str, tuple[str, Device]]
"""The owner and record of each device, by device id."""


def issue_certificates(context: Context) -> Iterator[Request]:
    """Certify the measured output of every final day since the last one that has certificates.

    A day's ceilings are stated as soon as it opens, and at the latest before its certificates.
    """
    view, market = context.view, context.market
    schedule = view.get(schedule_key(market.market), Schedule)
    devices = view.scan("device/", Device)
    if schedule is None or not schedule.last_day or not devices:
        return
    if view.pending(Kind.ISSUE_CERTIFICATES) or view.pending(Kind.CERTIFICATE_CEILINGS):
        return
    last_day = find_last_final_day(schedule)
    for zone in sorted({device.terms.zone for device in devices.values()}):
        of_zone = {
            key.split("/")[2]: (key.split("/")[1], device)
            for key, device in devices.items()
            if device.terms.zone == zone and device.terms.technology != LOAD
        }
        bounded = _sum_bounded_output_wh(view, market, of_zone)
        for plan in context.list_plans() if bounded else ():
            if plan.day.count(Phase.OPEN):  # A day that waits for its grid limits has no slots yet.
                yield from _plan_ceilings(context, zone, plan.day.day, plan.starts, bounded)
        # Oldest first, because energy short of a whole certificate is carried to the next day.
        for day in reversed(list(_list_uncertified_days(view, market, zone, last_day, of_zone))):
            measured = {
                name: (owner, device)
                for name, (owner, device) in of_zone.items()
                if not has_estimated_output(view, market.market, owner, day)
            }
            final = cast("FinalSlots", view.value(final_slots_key(day)))
            terms = cast("TermsHistory", view.value(terms_key(market.market))).on(day)
            due_s = final.starts_s[-1] + market.slot_length_s
            due_s += terms.timetable.readings_s if terms.timetable else 0
            starts = range(final.starts_s[0], final.starts_s[-1] + 1, market.slot_length_s)
            ceilings = list(_plan_ceilings(context, zone, day, starts, bounded))
            version = read_rules_version(view)
            for request in ceilings or plan_issuance(view, market, zone, day, measured, version):
                yield request._replace(due_s=due_s)


def _sum_bounded_output_wh(view: LedgerView, market: Market, devices: Devices) -> dict[str, int]:
    """Return the highest output in a slot of each member that needs ceilings."""
    by_owner: dict[str, list[Device]] = defaultdict(list)
    for owner, device in devices.values() if read_rules_version(view) >= CEILINGS_SINCE else ():
        by_owner[owner].append(device)
    return {
        owner: sum(output_max_wh(plant.terms, market.slot_length_s) for plant in plants)
        for owner, plants in by_owner.items()
        if needs_ceilings(view, owner, plants)
    }


def _plan_ceilings(
    context: Context, zone: str, day: str, starts: range, output_wh: Mapping[str, int]
) -> Iterator[Request]:
    """Yield ceilings that rule out the members' export at night, unless the ledger has them."""
    view, market = context.view, context.market.market
    time_zone = cast("TermsHistory", view.value(terms_key(market))).on(day).time_zone
    if not output_wh or (region := read_regions().get(time_zone)) is None:
        return
    slot = view.get(slot_key(market, starts.start), SlotState)
    if slot is None or read_opening_version(view, read_rules_version(view), slot) < CEILINGS_SINCE:
        return
    for owner, max_wh in output_wh.items():
        ceilings = Ceilings(owner, starts.start, _list_ceilings_wh(region, starts, max_wh))
        if view.get(ceilings_key(owner, market, day), Ceilings) != ceilings:
            what = f"state the ceilings for the certificates of {day}"
            yield Request(Kind.CERTIFICATE_CEILINGS, StateCeilings(zone, day, 0), ceilings, what)


@lru_cache(maxsize=2**12)  # The duty asks for every unfinished day after every block.
def _list_ceilings_wh(region: Region, starts: range, max_wh: int) -> list[int]:
    return [0 if is_night(region, at_s, at_s + starts.step) else max_wh for at_s in starts]


def expire_certificates(context: Context) -> Iterator[Request]:
    """Remove the certificates that can no longer be retired, oldest first."""
    view, market = context.view, context.market.market
    schedule = view.get(schedule_key(market), Schedule)
    if schedule is None or not schedule.last_day or view.pending(Kind.EXPIRE_CERTIFICATES):
        return
    for key, zone in view.scan(zone_key(market, ""), Zone).items():
        name = key.rpartition("/")[2]
        # The ledger counts from a day's last slot; one more day covers a change of the clocks.
        day, unexpired = _add_days(find_last_final_day(schedule), -zone.scheme.valid_days - 1), []
        while view.value(final_slots_key(day)) is not None:
            sources = (view.get(zone_day_key(name, day), ZoneDay) or ZoneDay([])).sources
            if any(sums.expired for sums in sources):
                break
            if any(sums.issued > sums.retired + sums.withdrawn for sums in sources):
                unexpired.append(day)
            day = _add_days(day, -1)
        for day in reversed(unexpired):
            what = f"remove the expired certificates of {day}"
            yield Request(Kind.EXPIRE_CERTIFICATES, ExpireCertificates(name, day, 0), what=what)


def find_last_final_day(schedule: Schedule) -> str:
    """Return the last day up to which all days are final, so that certificates can be issued."""
    return _add_days(schedule.days[0].day, -1) if schedule.days else schedule.last_day


def plan_issuance(
    state: StateReader,
    market: Market,
    zone: str,
    day: str,
    devices: Devices,
    version: int = SIMULATION_RULES,
) -> list[Request]:
    """Return the issuance for the devices' uncertified output of a day, if there is any."""
    outputs = list_uncertified(state, market, day, devices, version)
    outputs = [output for output in outputs if any(output.free_wh)]
    if not outputs:
        return []
    energy_wh = sum(sum(output.free_wh) for output in outputs)
    payload = IssuePayload([output.name for output in outputs], energy_wh)
    what = f"issue the certificates of {day}"
    return [Request(Kind.ISSUE_CERTIFICATES, IssueCertificates(zone, day, 0), payload, what)]


def plan_retirements(view: LedgerView, member: str, last_day: str) -> Iterator[Request]:
    """Yield a member's certificate retirements for the `RETIREMENT_DAYS` days up to `last_day`."""
    for back in reversed(range(RETIREMENT_DAYS)):
        yield from plan_retirement(view, member, _add_days(last_day, -back))


def plan_retirement(view: LedgerView, member: str, day: str) -> list[Request]:
    """Return the retirement of a member's certificates of one production day, if any can retire.

    In a scheme that does not match by slot, they cover the latest consumption up to that day.
    """
    holding = view.get(holding_key(member, day), Holding)
    if holding is None or not holding.bundles:
        return []
    zone = holding.bundles[0].origin.zone
    zones = (view.get(zone_key(market.market, zone), Zone) for market in view.genesis.markets)
    scheme = next(filter(None, zones)).scheme
    days = [_add_days(day, -back) for back in range(1 if scheme.same_slot else scheme.valid_days)]
    uses = {name: use for name in days if (use := view.get(use_key(member, name), DailyUse))}
    return build_retirement(scheme, day, holding, uses)


def build_retirement(
    scheme: Scheme, day: str, holding: Holding, uses: Mapping[str, DailyUse]
) -> list[Request]:
    """Return the request that retires held certificates against uncertified consumption.

    Args:
        day: production day of the holding.
        uses: the member's consumption by day, in the order in which it is to be covered.
    """
    uncovered_wh = {
        name: [used - retired for used, retired in zip(use.used_wh, use.retired_wh, strict=True)]
        for name, use in uses.items()
    }
    free = [bundle.counts for bundle in holding.bundles if bundle.locked_by == FREE]
    if scheme.same_slot:
        used_days = []
        matches = any(
            count and energy_wh >= scheme.certificate_wh
            for counts in free
            for count, energy_wh in zip(counts, uncovered_wh.get(day, ()), strict=False)
        )
    else:
        used_days = [name for name, energies_wh in uncovered_wh.items() if any(energies_wh)]
        matches = bool(free) and sum(map(sum, uncovered_wh.values())) >= scheme.certificate_wh
    if not matches:
        return []
    payload = RetirePayload([Pick(day, None, [])], used_days, None)
    what = f"retire the certificates of {day}"
    return [Request(Kind.RETIRE_CERTIFICATES, RetireCertificates(0), payload, what)]


def _list_uncertified_days(
    view: LedgerView, market: Market, zone: str, last_day: str, devices: Devices
) -> Iterator[str]:
    """Yield the final days with output, newest first, back to one that has been certified."""
    scheme = cast("Zone", view.value(zone_key(market.market, zone))).scheme
    # Billing a day issues what is missing, and only billing knows which corrections are estimates.
    is_restated = read_rules_version(view) >= PRO_RATA_SINCE and not any(
        device.terms.submetered for _, device in devices.values()
    )
    for back in range(scheme.valid_days):
        day = _add_days(last_day, -back)
        billed = view.get(day_key(market.market, day), CommunityDay)
        # An ended day no longer shows which output was estimated, and cannot bill premiums.
        if view.value(final_slots_key(day)) is None or (billed is not None and billed.ended):
            return
        if view.value(zone_day_key(zone, day)) is None or (billed is not None and is_restated):
            continue
        for owner, _ in devices.values():
            measured = view.get(measured_key(owner, day), MeasuredDay)
            if measured and any(any(register.certified_wh) for register in measured.registers):
                return
        yield day


@lru_cache(maxsize=2**12)  # Every agent asks for the same days.
def _add_days(day: str, days: int) -> str:
    return (date.fromisoformat(day) + timedelta(days)).isoformat()
