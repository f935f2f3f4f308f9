"""Read a member table into the ledger: new members, and changed terms of others."""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.membership.directory import matched, read_people, write_people
from gridpact.community.membership.enrolment import plan_enrolment
from gridpact.community.membership.keys import key_changes
from gridpact.community.membership.table import read_members
from gridpact.community.membership.terms import split_by_price
from gridpact.community.membership.types import key_of
from gridpact.community.office import SETTINGS, Task
from gridpact.community.periods.corrections import Correction, corrections
from gridpact.community.readings.gaps import days_with_readings, unread_points
from gridpact.community.readings.operator_points import contradictions, latest_points
from gridpact.community.readings.settlement import settling
from gridpact.community.readings.staleness import find_stale_days
from gridpact.community.tariffs.prices import cents_text
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import RegisterParticipant
from gridpact.markets.sharing.days.types import (
    ReportDay,
    SettleDay,
)

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.community.membership.types import Holding, Member, Person
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings
    from gridpact.node.signer.keyfile import SigningKey


class Update(NamedTuple):
    """Changes that a member table makes."""

    people: list[Person]
    joined: list[str]
    """Names of new members, with the state of those that do not take part yet."""
    changed: list[str]
    """Names of members with changed rows or prices, with what differs."""
    remarks: list[str]
    """Warnings for the treasurer, a sentence each."""
    changes: list[Correction]
    """What members get or owe for days that were invoiced."""
    tasks: list[Task]

    @property
    def corrections(self) -> list[str]:
        """Write a sentence for each change."""
        return list(map(str, self.changes))


def update_of(office: Office, table: Path) -> Update:
    """Compare a member table with the ledger.

    All days that can be corrected are settled again, since one member's terms change the share of
    the others.

    Raises:
        InputError: all that is wrong with the table.
    """
    known = read_people(office.folder)
    before = {one.id: one.member for one in known}
    members, _, unused = read_members(table, office.settings.country, office.settings.tax_profile)
    people = matched(known, members, office.public_key)
    tasks = plan_enrolment(office, people)
    asked = {task.what for task in tasks}
    open_days = set(office.open_days())
    days = set(days_with_readings(office))
    if not tasks:
        days -= open_days - find_stale_days(office, people).keys()
    tasks += settling(office, people, days, {}).tasks
    remarks = [f"columns that are not used: {', '.join(unused)}"] if unused else []
    if reported := latest_points(office.folder):
        remarks.extend(contradictions(reported, members))
    elif unread := unread_points(office, people):
        remarks.append(f"no readings so far, while others have some: {'; '.join(unread)}")
    return Update(
        people=people,
        joined=[
            one.member.name + ("" if one.member.holdings else f" ({one.member.outside[0].state})")
            for one in people
            if one.id not in before
        ],
        changed=[
            one.member.name
            + (_differences(before[one.id], one.member) or "; the price of its tariff, or its days")
            for one in people
            if one.id in before and (one.member != before[one.id] or one.member.name in asked)
        ],
        remarks=[
            *remarks,
            *_remarks(office.settings, [one.member for one in people if not one.is_forgotten]),
        ],
        changes=list(corrections(office, people, tasks)),
        tasks=tasks,
    )


def _differences(before: Member, after: Member) -> str:
    """Say what differs: the name, metering points and their terms, and other columns by name."""
    text = f"; {before.name} before" if before.name != after.name else ""
    old, new = ({key_of(one.point): one for one in each.points} for each in (before, after))
    for key, one in (old | new).items():
        if key not in old or key not in new:
            text += f"; metering point {'added' if key in new else 'removed'}: {one.point}"
            continue
        was = _terms(old[key])
        changes = [
            f"{what}{was[what]} before, {value} now"
            for what, value in _terms(one).items()
            if value != was[what]
        ]
        text += f"; {one.point}: {', '.join(changes)}" * bool(changes)
    columns = "street", "post_code", "town", "email", "iban", "bic", "vat_id", "tax_number"
    pairs = [(name, getattr(before.party, name), getattr(after.party, name)) for name in columns]
    pairs += [("mandate", before.mandate, after.mandate), ("VAT status", before.vat, after.vat)]
    others = [name.replace("_", " ") for name, was, now in pairs if was != now]
    return text + f"; other {', '.join(others)}" * bool(others)


def _terms(one: Holding) -> dict[str, object]:
    """Return what a row says about its metering point."""
    price = one.price_micro_per_kwh
    return {
        "": one.state,
        "first day ": "none" if one.first_day == FIRST_DATE else one.first_day,
        "last day ": "none" if one.last_day == LAST_DATE else one.last_day,
        "tariff ": one.tariff or "none",
        "price ": "none" if price is None else f"{cents_text(price)} ct/kWh",
        "participation ": f"{one.percent} %",
        "share ": f"{one.share_ppm / 10_000:g} %",
        "direction ": " and ".join(["consumption"] * one.takes + ["generation"] * one.gives),
    }


def _remarks(settings: Settings, members: Sequence[Member]) -> Iterator[str]:
    """Write sentences on how members pay, and on tariffs and taxes that are in doubt."""
    collected = [one for one in members if one.mandate]
    if collected and not settings.sender.creditor_id:
        yield f"no direct debits: {SETTINGS} has no creditor_id, so all members transfer"
    elif collected:
        yield f"{len(collected)} of {len(members)} members pay by direct debit"
    tariffs = {one.tariff for member in members for one in member.holdings} - {""}
    if unpriced := sorted(tariffs - settings.tariffs.keys()):
        yield f"tariffs at the common price, as {SETTINGS} has none: {', '.join(unpriced)}"
    if unknown := sorted(settings.tariffs.keys() - tariffs):
        yield f"tariffs that no member has: {', '.join(unknown)}"
    yield from _below_cost(settings, members)
    for one in members:
        gives = any(held.gives for held in one.holdings)
        if gives and one.party.vat_id and one.vat == "private":
            yield f"{one.name} has a VAT id and no VAT status: its credit notes are without VAT"


def _below_cost(settings: Settings, members: Sequence[Member]) -> Iterator[str]:
    """Name those who pay less for shared energy than others get for it."""

    def price(one: Holding, common: int) -> int:
        return [common, *(each for _, each in split_by_price(one, settings))][-1]

    held = [(member, one) for member in members for one in member.holdings]
    shared, delivered = settings.prices.on(LAST_DATE)
    got = max((price(one, delivered) for _, one in held if one.gives), default=0)
    low = {
        f"{one.tariff or member.name} pays {cents_text(paid)}"
        for member, one in held
        if one.takes and (paid := price(one, shared)) < got
    }
    if low:
        text = f"{'; '.join(sorted(low))} ct/kWh, while others get up to {cents_text(got)}"
        yield f"{text}: the community pays the difference"


def apply_update(office: Office, update: Update, key: SigningKey) -> None:
    """Write the member list, then the transactions."""
    write_people(office.folder, update.people)
    office.finish(key)
    tasks = [task for task in update.tasks if not _is_registered(office, task)]
    # Readings are accepted only for a member whose terms took effect in an earlier block.
    for _, group in groupby(tasks, lambda task: isinstance(task.body, ReportDay | SettleDay)):
        office.write(list(group), key)
    office.write(key_changes(office, update.people), key)  # of a `key --member` that was killed


def _is_registered(office: Office, task: Task) -> bool:
    """Tell whether an interrupted command has registered this member already."""
    body = task.body
    return isinstance(body, RegisterParticipant) and party_key(body.participant) in office.entries
