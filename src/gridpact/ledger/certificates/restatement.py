"""Certificates that follow the corrected readings and memberships of a real market's day.

Agents retire granular certificates as soon as they get them, so a correction that spared retired
ones would change nothing. The day is therefore done again: all its certificates are withdrawn, new
ones are issued by the corrected energy, and its trades and retirements are repeated.

Certificates of a megawatt-hour cover other days and belong to no buyer of energy. Their excess is
withdrawn from the producer, as in `withdrawal`, and what is missing is issued.
"""

from collections.abc import Mapping, Sequence

from msgspec.structs import replace

from gridpact.core.model import BillLine, SlotState
from gridpact.core.model.certificates import (
    WITHDRAWAL,
    CorrectedUse,
    DailyUse,
    Device,
    MeasuredDay,
    SlotTrades,
    UseLine,
    ZoneDay,
)
from gridpact.ledger.certificates.bundles import count_by_slot
from gridpact.ledger.certificates.devices import devices_by_owner
from gridpact.ledger.certificates.holdings import bundles_of, put_bundles
from gridpact.ledger.certificates.issuance import issue_outputs, list_uncertified, put_register
from gridpact.ledger.certificates.keys import (
    device_key,
    measured_key,
    slot_trades_key,
    use_key,
    zone_day_key,
)
from gridpact.ledger.certificates.measurements import active_wh
from gridpact.ledger.certificates.order_book import cut_to_holding, empty_books
from gridpact.ledger.certificates.own_generation import own_counts, put_own
from gridpact.ledger.certificates.plant_days import (
    count_repaid,
    get_plant_day,
    list_open_days,
    note_plant_day,
    request_billing,
)
from gridpact.ledger.certificates.premiums import premiums_on
from gridpact.ledger.certificates.pro_rata import (
    CertifiedOutput,
    list_green_buyers,
    pair_pro_rata,
)
from gridpact.ledger.certificates.restatement_plan import (
    Restatement,
    get_register,
    is_reissuable,
    read_measured,
)
from gridpact.ledger.certificates.retirement import retire_certificates
from gridpact.ledger.certificates.sales import MemberTrades, list_contracts, sum_by_member
from gridpact.ledger.certificates.trade_records import (
    NO_TRADES,
    post_changes,
    repeat_trades,
    replay_trades,
)
from gridpact.ledger.certificates.transactions import Pick, RetireCertificates, RetirePayload
from gridpact.ledger.certificates.usage import NO_USE, write_use
from gridpact.ledger.certificates.withdrawal import withdraw
from gridpact.ledger.certificates.zone_totals import Change, add_to_sums
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.interfaces import DeferredContext, rules_version
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.postings import SlotPostings


def restate(draft: Draft, plan: Restatement, premiums: Mapping[str, Sequence[BillLine]]) -> None:
    """Make a day's certificates match its latest readings.

    Args:
        premiums: the sums of the premiums that each member has paid and received for the day.
    """
    rules, day = plan.rules, plan.day
    is_reissued = _can_reissue(draft, plan, premiums)
    _store_readings(draft, plan)
    retirers = []
    if is_reissued:
        # An earlier correction may have left a member nothing to retire, which this one restores.
        earlier = (member for member, own in plan.trades.items() if own.has_retired)
        retirers = sorted({*_withdraw_all(draft, plan), *earlier})
        for owner in plan.plants:
            _clear_plant(draft, plan, owner)
        _reverse_premiums(draft, plan, premiums)
        _assign_sales(draft, plan)
    else:
        for owner, (name, _) in plan.plants.items():
            unit_wh, register = plan.zone.scheme.certificate_wh, plan.registers[owner]
            due_wh = plan.due_wh[owner]
            register = withdraw(rules, draft, owner, name, day, register, due_wh, unit_wh)
            put_register(draft, owner, day, register)
            cut_to_holding(rules, draft, owner, plan.zone_name, day)
    devices = {
        name: (owner, device)
        for owner, owned in devices_by_owner(draft).items()
        for name, device in owned.items()
        if any(plan.due_wh.get(owner, ())) and name == plan.plants[owner][0]
    }
    version = rules_version(rules, draft)
    outputs = list_uncertified(draft, rules.markets[plan.market], day, devices, version)
    outputs = [output for output in outputs if any(output.free_wh)]
    issue_outputs(rules, draft, plan.zone_name, day, outputs, is_reissue=is_reissued)
    if is_reissued:
        _repeat_trades(draft, plan, retirers)
    for member in retirers:
        payload = RetirePayload([Pick(day, None, [])], [], None)
        retire_certificates(
            DeferredContext(rules, draft, member, b""), RetireCertificates(0), payload
        )


def _can_reissue(
    draft: Draft, plan: Restatement, premiums: Mapping[str, Sequence[BillLine]]
) -> bool:
    """Return whether everything that the day's certificates have caused can be undone exactly."""
    sums = draft.get(zone_day_key(plan.zone_name, plan.day), ZoneDay) or ZoneDay([])
    valid = sum(source.issued - source.withdrawn for source in sums.sources)
    booked = {row.booked for own in plan.trades.values() for row in own.trades if row.booked}
    return (
        is_reissuable(plan.zone.scheme)
        and plan.registers.keys() == plan.shares.keys()
        # These differ if certificates were withdrawn before rules 7, which noted no plant.
        and valid == sum(_count_valid(draft, plan, owner) for owner in plan.plants)
        and not any(has_day_ended(draft, plan.market, day) for day in booked)
        and not sum(line.amount_nano for lines in premiums.values() for line in lines)
    )


def _count_valid(draft: Draft, plan: Restatement, owner: str) -> int:
    """Count a plant's certificates of the day that are held or retired."""
    withdrawn = get_plant_day(plan.rules, draft, owner, plan.day).withdrawn
    return sum(plan.registers[owner].numbered) - withdrawn


def _store_readings(draft: Draft, plan: Restatement) -> None:
    """Write the corrected readings, the zone's generation and each member's consumption."""
    market, day, nothing = plan.rules.markets[plan.market], plan.day, [0] * len(plan.starts_s)
    for owner, after in plan.registers.items():
        measured = draft.get(measured_key(owner, day), MeasuredDay)
        before = get_register(draft, owner, measured, len(nothing)) or after
        measured = measured or MeasuredDay(plan.starts_s, [], nothing, nothing, [], [], [])
        draft.put(measured_key(owner, day), replace(measured, registers=[after]))
        if owner in plan.plants:
            note_plant_day(plan.rules, draft, owner, day, before)
            _, device = plan.plants[owner]
            generated_wh, official_wh = (
                sum(active_wh(device, new, plan.opened)) - sum(active_wh(device, old, plan.opened))
                for old, new in (
                    (before.given_wh, after.given_wh),
                    (before.elsewhere_wh, after.elsewhere_wh),
                )
            )
            change = Change(generated_wh=generated_wh, elsewhere_wh=official_wh)
            add_to_sums(draft, plan.zone_name, day, device.terms.technology, change)
        use = draft.get(use_key(owner, day), DailyUse) or NO_USE
        if use.used_wh != after.taken_wh:
            slots = zip(plan.starts_s, use.used_wh or nothing, after.taken_wh, strict=True)
            write_use(
                draft,
                market,
                owner,
                day,
                starts_s=plan.starts_s,
                used_wh=after.taken_wh,
                retired_wh=use.retired_wh or nothing,
                lines=[UseLine(None, CorrectedUse(*slot)) for slot in slots if slot[1] != slot[2]],
            )


def _withdraw_all(draft: Draft, plan: Restatement) -> list[str]:
    """Withdraw the day's held and retired certificates; return the members that had retired any."""
    day, zone_name, nothing = plan.day, plan.zone_name, [0] * len(plan.starts_s)
    empty_books(plan.rules, draft, zone_name, day)
    for key in draft.group(f"certificates/{day}"):
        put_bundles(draft, owner_of(key), day, [])
    retirers = []
    for key in draft.group(f"use/{day}"):
        owner, use = owner_of(key), draft.require(key, DailyUse)
        if any(use.retired_wh):
            retirers.append(owner)
            write_use(
                draft,
                plan.rules.markets[plan.market],
                owner,
                day,
                starts_s=use.starts_s,
                used_wh=use.used_wh,
                retired_wh=nothing,
                lines=[WITHDRAWAL],
            )
            counts = [pair for pair in own_counts(draft, owner, zone_name) if pair[0] != day]
            put_own(draft, owner, zone_name, counts)
    for source in (draft.get(zone_day_key(zone_name, day), ZoneDay) or ZoneDay([])).sources:
        change = Change(retired=-source.retired, withdrawn=source.issued - source.withdrawn)
        add_to_sums(draft, zone_name, day, source.technology, change)
    return retirers


def _clear_plant(draft: Draft, plan: Restatement, owner: str) -> None:
    """Make a plant's day uncertified, and undo the deficit that it has caused or repaid."""
    register, valid = plan.registers[owner], _count_valid(draft, plan, owner)
    key = device_key(owner, plan.plants[owner][0])
    device = draft.require(key, Device)
    owed_wh = device.deficit_wh - device.carried_wh + sum(register.certified_wh) - valid
    draft.put(key, replace(device, deficit_wh=max(0, owed_wh), carried_wh=max(0, -owed_wh)))
    put_register(draft, owner, plan.day, replace(register, certified_wh=[0] * len(plan.starts_s)))
    note_plant_day(plan.rules, draft, owner, plan.day, register, withdrawn=valid)
    if -owed_wh > device.carried_wh:
        _reopen_repayments(draft, plan, owner)


def _reopen_repayments(draft: Draft, plan: Restatement, owner: str) -> None:
    """Have the days billed again that repaid a cancelled deficit, to certify their output.

    An earlier day is among them if it was issued anew while the deficit stood.
    """
    for day in list_open_days(draft, plan.market, plan.day):
        measured = draft.get(measured_key(owner, day), MeasuredDay)
        noted = get_plant_day(plan.rules, draft, owner, day)
        if measured and any(count_repaid(noted, register) > 0 for register in measured.registers):
            request_billing(draft, plan.market, day)


def _reverse_premiums(
    draft: Draft, plan: Restatement, premiums: Mapping[str, Sequence[BillLine]]
) -> None:
    start_s = plan.starts_s[0]
    postings = SlotPostings(draft, draft.require(slot_key(plan.market, start_s), SlotState).tariff)
    for owner, lines in premiums.items():
        postings.replace(owner, [replace(line, slot_start_s=start_s) for line in lines], [])
    postings.close()


def _assign_sales(draft: Draft, plan: Restatement) -> None:
    """Pair the corrected purchases and sales, which determine the first holders."""
    measured, green_buyers = read_measured(draft, plan.day), list_green_buyers(draft)
    contracts, sales, certified_wh = list_contracts(measured), [], []
    for place in range(len(plan.starts_s)):
        certified = {
            owner: CertifiedOutput(device.terms.technology, plan.due_wh[owner][place])
            for owner, (_, device) in plan.plants.items()
        }
        bought_wh = {owner: own[place].bought.total_wh for owner, own in plan.shares.items()}
        sold_wh = {owner: own[place].sold.total_wh for owner, own in plan.shares.items()}
        kept = plan.contracts.get(plan.starts_s[place], contracts[place])
        sales.append(pair_pro_rata(kept, bought_wh, sold_wh, certified, green_buyers))
        certified_wh.append({owner: output.energy_wh for owner, output in certified.items()})
    premiums = premiums_on(plan.rules, draft, plan.market, plan.day)
    traded = sum_by_member(sales, 0, premiums, certified_wh)
    for owner, before in measured.items():
        own = traded.get(owner) or MemberTrades.nothing(len(plan.starts_s))
        parts = own.bought_wh, own.sold_wh, own.sold, own.bought, own.given_up
        draft.put(
            measured_key(owner, plan.day), MeasuredDay(plan.starts_s, before.registers, *parts)
        )


def _repeat_trades(draft: Draft, plan: Restatement, retirers: Sequence[str]) -> None:
    slots, trades = len(plan.starts_s), {member: own.trades for member, own in plan.trades.items()}
    holdings = {member: bundles_of(draft, member, plan.day) for member in trades}
    held = {member: count_by_slot(bundles, slots) for member, bundles in holdings.items()}
    used_wh = {name: draft.require(use_key(name, plan.day), DailyUse).used_wh for name in retirers}
    replayed = replay_trades(trades, held, used_wh, plan.absent)
    post_changes(draft, plan.market, trades, replayed, plan.zone.scheme.certificate_wh)
    for member, bundles in repeat_trades(replayed, holdings, slots).items():
        put_bundles(draft, member, plan.day, bundles)
    for member in sorted({*trades, *retirers}):
        flags = int(member in used_wh), int(member in plan.absent)
        record = SlotTrades(replayed.get(member, []), *flags)
        if record != plan.trades.get(member, NO_TRADES):
            draft.put(slot_trades_key(member, plan.market, plan.day), record)
