"""Replacement of metering point numbers by pseudonyms, before other validators get the state.

A successor imports exactly what the frozen ledger hands over. So the office renames the metering
points on the copy that it is about to freeze, with its ordinary transactions.
"""

from itertools import batched
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.actions.succession.parts import divide_entries
from gridpact.community.database.ledger_bills import choose_open_name
from gridpact.community.database.pseudonyms import Pseudonyms
from gridpact.community.ledger_days import energy_of
from gridpact.community.office import AT_ONCE, MARKET, Task
from gridpact.community.readings.day_prices import PriceRule
from gridpact.community.readings.settlement import build_settlement
from gridpact.community.readings.updates import plan_report
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Clock
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.days.types import (
    BillDay,
    DayEnergy,
    DayMarks,
    MarkedEnergy,
    MemberDay,
    Membership,
    SetMembership,
)
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.kernel.key_parts import parse_day
from gridpact.ledger.rules.keys import CLOCK
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.ledger.succession.carry_over import select_entries
from gridpact.ledger.supply.renaming import PointNames, RenamePoints
from gridpact.ledger.supply.types import Supplies
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import TransactionRequest
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from pathlib import Path

    from gridpact.community.actions.succession.parts import Roots
    from gridpact.community.office import Office
    from gridpact.ledger.kernel import Entry
    from gridpact.node.client.submitter import Author


def rename_points(
    office: Office, copy: Path, author: Author, parts: Path, *, keeps_market: bool
) -> tuple[Pseudonyms, Roots]:
    """Give the metering points pseudonyms on a copy of the ledger, and store its `parts` anew.

    Raises:
        InputError: a day cannot be settled again, so its results would keep the numbers.
    """
    plain_ids = {name for _, name in _list_point_ids(office.entries.loaded)}
    pseudonyms = Pseudonyms.create(plain_ids)
    tasks = [*_plan_terms(office, pseudonyms), *_plan_readings(office, pseudonyms)]
    tasks += _plan_contracts(office, pseudonyms)
    tasks += _plan_days(office)
    phase = (office.value(CLOCK, Clock) or Clock(0, [])).phase
    for barrier, batch in enumerate(batched(tasks, AT_ONCE), phase + 1):
        written = [TransactionRequest(author, *task[:3]) for task in batch]
        send(copy, [*written, TransactionRequest(author, Kind.BARRIER, Barrier(barrier), None)])
    with read_ledger(copy) as view:
        live = dict(view.store.entries(office.entries.loaded, LEAVES))
        # This also finds what any rejected transaction has left.
        if left := sorted({key for key, name in _list_point_ids(live) if name in plain_ids}):
            text = (
                "cannot be settled again, so the validators would get its metering point numbers; "
                "import the readings that `gridpact community status` lists as missing"
            )
            raise InputError([Problem(left[0], text)])
        keys, _ = select_entries(office.genesis, live, LEAVES, keeps_market=keeps_market)
        return pseudonyms, divide_entries(view.store, live, keys, parts)


def _list_point_ids(entries: Mapping[str, Entry]) -> Iterator[tuple[str, str]]:
    """Yield each state key with the metering points that its value names."""
    for key, entry in entries.items():
        if isinstance(value := entry.value, Membership):
            yield from ((key, term.meter) for term in value.participations)
        elif isinstance(value, Supplies):
            yield from ((key, name) for _, name in _list_contract_points(value))
        elif isinstance(value, DayEnergy | DayMarks | MemberDay):
            yield from ((key, item.point) for item in value.points)


def _list_contract_points(supplies: Supplies) -> Iterator[tuple[str, str]]:
    for contract in supplies.contracts:
        yield contract.seller, contract.terms.plant
        if contract.point:
            yield contract.buyer, contract.point


def _plan_contracts(office: Office, pseudonyms: Pseudonyms) -> Iterator[Task]:
    sellers = office.view.scan("supply/", Supplies).values()
    for member, name in sorted({pair for item in sellers for pair in _list_contract_points(item)}):
        names = PointNames([(name, pseudonyms.hide(name))])
        yield Task(Kind.RENAME_POINTS, RenamePoints(member), names, member)


def _plan_terms(office: Office, pseudonyms: Pseudonyms) -> Iterator[Task]:
    hide = pseudonyms.hide
    for member, old in office.entries.memberships.items():
        terms = Membership(
            [replace(term, meter=hide(term.meter)) for term in old.participations],
            [replace(s, meter=hide(s.meter), plant=s.plant and hide(s.plant)) for s in old.shares],
            [replace(price, point=hide(price.point)) for price in old.prices],
        )
        yield Task(Kind.MEMBERSHIP, SetMembership(MARKET, member, 0), terms, member)


def _plan_readings(office: Office, pseudonyms: Pseudonyms) -> Iterator[Task]:
    for key in office.entries.select("energy", DayEnergy):
        member, day = owner_of(key), parse_day(key)
        if old := energy_of(office, member, day):
            points = [replace(item, point=pseudonyms.hide(item.point)) for item in old.points]
            yield plan_report(member, day, MarkedEnergy(old.version + 1, points))


def _plan_days(office: Office) -> Iterator[Task]:
    """Settle or bill the open days again, since their results name the points."""
    # A price that is entered for an open period, but not applied yet, would later need a vote.
    prices = PriceRule(office)
    closed, calendar = office.issued_periods(), office.settings.calendar
    for day in office.open_days():
        period = choose_open_name(office.entries, calendar.choose_open_period(day, closed))
        sums, name = office.entries.days[day], day.isoformat()
        if not office.is_shared(day):
            yield Task(Kind.BILL_DAY, BillDay(MARKET, name, period, 0), None, name)
        else:
            yield build_settlement(day, period, prices.choose(day), stated=bool(sums.stated))
