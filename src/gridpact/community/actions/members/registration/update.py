"""Reading a member table into the office's database and the ledger."""

from datetime import date
from functools import cache
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, NamedTuple

from gridpact.community.actions.billing.changed_amounts import Correction, corrections
from gridpact.community.actions.billing.issuance.period_facts import store_inferred_facts
from gridpact.community.actions.members.registration.erased_rows import reject_erased_rows
from gridpact.community.actions.members.registration.ownership import (
    keep_ownership,
    require_same_ownership,
)
from gridpact.community.billing.ended_holdings import (
    compare_holdings,
    plan_records,
)
from gridpact.community.billing.issue_log import read_closed_bills, require_issued
from gridpact.community.database.connection import write_database
from gridpact.community.database.ended_holdings import read_ended_holdings, save_ended_holdings
from gridpact.community.database.members import save_members
from gridpact.community.database.replaced_values import ReplacedValue, insert_replaced_values
from gridpact.community.database.technologies import save_technologies
from gridpact.community.database.timeline import save_tariffs
from gridpact.community.facts.differences import correct_open_tariffs
from gridpact.community.facts.timeline import revert_undated
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.ledger_days import list_ended_days
from gridpact.community.members.changes import describe_differences, warn_about_past_days
from gridpact.community.members.column_mapping import read_mappings, remember_mapping
from gridpact.community.members.directory import read_people
from gridpact.community.members.enrolment import plan_enrolment
from gridpact.community.members.identity import identify_members
from gridpact.community.members.identity_hashes import (
    prepare_change,
    record_identities,
)
from gridpact.community.members.invoice_details import describe_obstacles
from gridpact.community.members.keys import key_changes
from gridpact.community.members.mandates import read_debited_mandates
from gridpact.community.members.point_terms import keep_first_days
from gridpact.community.members.recovery import recover_members
from gridpact.community.members.reversals import list_replaced_values
from gridpact.community.members.table import read_members
from gridpact.community.modes.lookup import get_mode
from gridpact.community.readings.gaps import days_with_readings, unread_points
from gridpact.community.readings.operator_points import contradictions, latest_points
from gridpact.community.readings.settlement import plan_settlement
from gridpact.community.readings.staleness import describe_waiting_days, find_stale_days
from gridpact.community.trading.agents import read_instructions, send_instructions
from gridpact.community.trading.connections import write_buses
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import DayRange, Message
from gridpact.ledger.carbon.fuels import SetFuel
from gridpact.ledger.certificates.keys import listed_key, zone_key
from gridpact.ledger.certificates.transactions import OpenZone, RegisterDevice
from gridpact.ledger.days.types import SetMembership, SettleDay
from gridpact.ledger.rules.device_limits import Rating, SetRating, SetUnitLimits, UnitLimits
from gridpact.ledger.rules.fuel_history import Fuel
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import RegisterMeter, RegisterParticipant
from gridpact.operations.carbon import read_buses

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from gridpact.community.database.ended_holdings import EndedHoldings
    from gridpact.community.member_types import Member, Person
    from gridpact.community.members.column_mapping import ColumnMapping, ColumnQuestion
    from gridpact.community.members.table import MemberTable, TableEntry
    from gridpact.community.office import Office, Task
    from gridpact.community.tariffs.steps import TariffSteps
    from gridpact.node.signer.keyfile import SigningKey


class Update(NamedTuple):
    """The changes that a member table makes."""

    people: list[Person]
    joined: list[str]
    """Names of new members, each with its state if it does not take part yet."""
    changed: list[str]
    """Names of changed members, each with its differences."""
    remarks: list[str | Message | Problem]
    """Warnings for the treasurer."""
    changes: list[Correction]
    """Amounts that change for days that were already invoiced."""
    tasks: list[Task]
    buses: Mapping[str, str]
    """Bus of the grid model by member id; empty without a model."""
    instructions: Sequence[tuple[Person, dict[str, Any]]]
    """Standing instructions that change with the table; empty unless the community trades."""
    obstacles: Sequence[Message] = ()
    """Missing details of the entered members, at which `close` would stop."""
    mapping: ColumnMapping | None = None
    """The chosen meanings of the table's columns, which are remembered."""
    questions: Sequence[ColumnQuestion] = ()
    ended: Mapping[str, EndedHoldings] = MappingProxyType({})
    """The members' metering points on ended days, before the change."""
    tariffs: Mapping[str, TariffSteps] | None = None
    """The billed tariffs, if the update corrects them."""
    unused: Sequence[str] = ()
    """The names of the table's columns that are not read."""
    replaced: Sequence[ReplacedValue] = ()
    """The members' values before the change, by which an older table is recognised later."""
    notes: Sequence[Message | Problem] = ()
    """Remarks on members that do not change. They were warnings when those were entered."""
    findings: Sequence[Finding] = ()
    """The findings on changed fuels, and on own prices that need an approval."""
    technologies: Mapping[str, str] = MappingProxyType({})
    """The changed technologies that the ledger does not record, by member id."""

    @property
    def corrections(self) -> list[str]:
        """A sentence for each amount that changes."""
        return list(map(str, self.changes))

    @property
    def settled_days(self) -> int:
        """The number of days that are settled by the update."""
        return sum(isinstance(task.body, SettleDay) for task in self.tasks)


def update_of(office: Office, path: Path, columns: Mapping[str, str] | None = None) -> Update:
    """Compare a member table with the office's records, without writing anything.

    Raises:
        InputError: the table is invalid or ambiguous.
    """
    settings, mode = office.settings, get_mode(office)
    known = read_people(office.folder)
    table = read_members(
        path,
        settings.country,
        settings.general_profile,
        has_vat_id=mode.allows_reverse_charge(settings),
        site_fields=mode.site_fields,
        known_points={holding.point for person in known for holding in person.member.points},
        chosen=columns,
        remembered=read_mappings(office.folder),
    )
    # An older table may have removed first days, which the right one then gets back.
    accepted = revert_undated(office, known)
    people = identify_entries(office, accepted, table.entries)
    people = keep_first_days(office.folder, accepted, people)
    if not table.marks_own:  # Another program's export never has the column.
        people = keep_ownership(known, people)
    update = plan_update(correct_open_tariffs(office), known, people, table.entries)
    stored = {person.id: person.member for person in known}
    notes = [
        text
        for person, texts in zip(people, table.member_warnings, strict=False)
        if stored.get(person.id) == person.member
        for text in texts
    ]
    warnings = [text for text in _warn_about_table(office, table, people) if text not in notes]
    return update._replace(
        remarks=[*warnings, *update.remarks],
        notes=notes,
        obstacles=list_obstacles(office, people),
        mapping=table.mapping,
        questions=table.questions,
        unused=table.unused,
        replaced=list_replaced_values(office, known, people, is_table=True),
    )


def list_obstacles(office: Office, people: Sequence[Person]) -> list[Message]:
    """Return the details that members lack for their documents."""
    is_allowed = get_mode(office).allows_reverse_charge(office.settings)
    return [
        text
        for person in people
        for text in describe_obstacles(
            person.member, office.settings, allows_reverse_charge=is_allowed
        )
    ]


def plan_update(
    office: Office,
    known: list[Person],
    people: list[Person],
    entries: Sequence[TableEntry],
    affected_from: Mapping[str, date] | None = None,
) -> Update:
    """Plan the database and ledger changes that turn the `known` members into `people`.

    `people` begins with the members of `entries`, in the same order.

    Args:
        affected_from: the first day on which each changed member's terms differ. With it, earlier
            days are neither checked nor settled again, unless other terms change too.
    Raises:
        InputError: the members' terms or buses are invalid, or contradict a contract.
    """
    mode = get_mode(office)
    mode.check_members(known, people)
    require_same_ownership(office, known, people)
    tasks = plan_enrolment(office, people)
    with_new_terms = {
        task.body.participant for task in tasks if isinstance(task.body, SetMembership)
    }
    open_days, days = set(office.open_days()), set(days_with_readings(office))
    # One member's terms change the shares of all others, so new terms settle every open day again.
    if affected_from and all(affected_from.get(key, date.max) < date.max for key in with_new_terms):
        days = {day for day in days if day >= min(affected_from.values())}
    elif not tasks:
        days -= open_days - find_stale_days(office, people).keys()
    sites = mode.plan_sites(people, entries)
    connecting, buses, instructions, warnings, findings, technologies = sites
    tasks, remarks = [*tasks, *connecting], [*warnings]
    try:
        require_issued(office)
    except InputError as error:  # a bill must not change between its draft and its number
        days.clear()
        remarks += [
            *error.problems,
            Message("The days are settled when you close the next period."),
        ]
    settlement = plan_settlement(office, people, days, {})
    tasks += settlement.tasks
    tasks += mode.plan_day_billing(tasks)
    before = {person.id: person.member for person in known}
    plants = {
        person.id: f"; plant of {wanted['plant_kw']:g} kW"
        for person, wanted in instructions
        if wanted.get("plant_kw") != read_instructions(office, person).get("plant_kw")
    }
    for task in tasks:
        if isinstance(task.body, SetUnitLimits) and isinstance(task.payload, UnitLimits):
            plants[task.body.owner] = f"; plant of {task.payload.p_max_w / 1000:g} kW"
        elif isinstance(task.body, SetRating) and isinstance(task.payload, Rating):
            plants[task.body.owner] = _describe_rating(task.payload)
    fuels = {
        task.body.owner: f"; fuel: {task.payload.technology or 'none'}"
        for task in tasks
        if isinstance(task.body, SetFuel) and isinstance(task.payload, Fuel)
    }
    kinds = {key: f"; {name}" for key, name in technologies.items() if name}
    old_buses = read_buses(office.folder) if buses else {}
    moves = {key: f"; bus {bus}" for key, bus in buses.items() if bus != old_buses.get(key)}
    touched = {*plants, *kinds, *fuels, *moves, *with_new_terms}
    billed = set(filter(office.settings.bills_day, open_days))
    waiting = {day: names for day, names in settlement.waiting.items() if day in billed}
    ended = plan_records(office, known, people)
    asked, ended_remarks = _check_ended_days(office, known, people, ended)
    unapplied = [*warn_about_past_days(office, before, people, asked), *ended_remarks]
    unapproved = [item.describe() for item in office.list_unapproved_prices(tasks)]
    return Update(
        people=people,
        joined=[_describe_new(person.member) for person in people if person.id not in before],
        changed=[
            person.member.name
            + (differences or "; its tariff's price or its days of participation changed")
            for person in people
            if person.id in before
            and (before[person.id] != person.member or person.id in touched)
            and (
                (
                    differences := describe_differences(before[person.id], person.member)
                    + plants.get(person.id, "")
                    + kinds.get(person.id, "")
                    + fuels.get(person.id, "")
                    + moves.get(person.id, "")
                )
                or person.id in with_new_terms
            )
        ],
        remarks=[*remarks, *describe_waiting_days(waiting), *dict.fromkeys(unapplied)],
        changes=list(corrections(office, people, tasks, ended)),
        tasks=tasks,
        buses=buses,
        instructions=instructions,
        ended=ended,
        tariffs=office.planned_tariffs,
        replaced=list_replaced_values(office, known, people, is_table=False),
        findings=[*findings, *list_findings("approval_needed", Level.WARNING, unapproved)],
        technologies=technologies,
    )


def _check_ended_days(
    office: Office,
    known: Sequence[Person],
    people: Sequence[Person],
    ended: Mapping[str, EndedHoldings],
) -> tuple[set[str], list[Message]]:
    """Return the members whose ended days a question covers, and a remark on each new one."""
    if not ended:
        return set(), []
    records, days = {**read_ended_holdings(office.folder), **ended}, list_ended_days(office)
    before, after = (compare_holdings(records, group, days) for group in (known, people))
    remarks = [
        Message(
            "The change to {name} reaches days that have ended: {days}. You will be asked whether "
            "to bill their difference.",
            name=person.member.name,
            days=DayRange(min(after[person.id]), max(after[person.id])),
        )
        for person in people
        if person.id in ended and person.id in after
    ]
    return {*before, *after}, remarks


def identify_entries(
    office: Office, known: list[Person], entries: Sequence[TableEntry]
) -> list[Person]:
    """Return the member for each entry of a member table, then the known members that it omits.

    Raises:
        InputError: as `identify_members` and `reject_erased_rows`.
    """

    @cache
    def list_printed_numbers() -> set[tuple[str, str]]:
        bills = (bill for bills in read_closed_bills(office).values() for bill in bills)
        return {(bill.member, document.member.id) for bill in bills for document in bill.documents}

    def is_number_fixed(person: Person) -> bool:
        return (person.id, person.member.party.id) in list_printed_numbers()

    entries = list(map(get_mode(office).complete_entry, entries))
    debited = read_debited_mandates(office.folder)
    people = identify_members(known, entries, office.public_key, is_number_fixed, debited)
    ids = {person.id for person in known}
    new = [entry for entry, person in zip(entries, people, strict=False) if person.id not in ids]
    reject_erased_rows(office, known, new)
    return recover_members(office, ids, people)


def _describe_rating(rating: Rating) -> str:
    parts = {"plant": rating.plant_w, "battery": rating.battery_w}
    text = "".join(f"; {name} of {w / 1000:g} kW" for name, w in parts.items() if w is not None)
    return text or ("; no feed-in, so no offers" if rating.output_w == 0 else "; plant unknown")


def _describe_new(member: Member) -> str:
    return member.name if member.holdings else f"{member.name} ({member.outside[0].state})"


def _warn_about_table(
    office: Office, table: MemberTable, people: list[Person]
) -> list[str | Message | Problem]:
    members = [person.member for person in people[: len(table.entries)]]
    warnings: list[str | Message | Problem] = [*table.warnings]
    unnumbered = [
        f"{member.name} {member.party.id}"
        for member, entry in zip(members, table.entries, strict=True)
        if not entry.member.party.id
    ]
    if 0 < len(unnumbered) < len(members) / 2:
        text = ", ".join(unnumbered)
        warnings.append(Message("Member numbers that the table lacks: {numbers}", numbers=text))
    if reported := latest_points(office.folder):
        warnings += contradictions(reported, members)
    elif unread := unread_points(office, people):
        warnings.append(
            Message(
                "metering points without any readings so far: {points}", points="; ".join(unread)
            )
        )
    return warnings


def apply_update(office: Office, update: Update, key: SigningKey) -> None:
    """Write an update to the database and then to the ledger. It can be repeated after a crash."""
    if update.tasks or update.instructions:
        office.require_node()
    office.require_approved_prices(update.tasks, key)
    prepare_change(office, update.people, key)
    if any(isinstance(task.body, SetMembership) for task in update.tasks):
        store_inferred_facts(office)
    if update.mapping:
        remember_mapping(office.folder, update.mapping)
    stored = read_people(office.folder)
    with write_database(office.folder) as db:
        save_members(db, update.people, stored)
        save_technologies(db, update.technologies)
        insert_replaced_values(db, update.replaced)
        save_ended_holdings(db, update.ended)
        if update.tariffs is not None:
            save_tariffs(db, update.tariffs)
    if update.buses:
        write_buses(office.folder, update.buses)
    office.finish(key)
    tasks = [task for task in update.tasks if not _is_registered(office, task)]
    office.write(tasks, key)
    record_identities(office, key)
    office.write(key_changes(office, update.people), key)  # completes a killed `key --member`
    send_instructions(office, update.instructions, key)


def _is_registered(office: Office, task: Task) -> bool:
    """Check whether an interrupted command has already made this registration."""
    match task.body:
        case RegisterParticipant(participant=party) | RegisterMeter(meter=party):
            return party_key(party) in office.entries
        case RegisterDevice(device=device):
            return listed_key(device) in office.entries
        case OpenZone(market=market, zone=zone):
            return zone_key(market, zone) in office.entries
    return False
