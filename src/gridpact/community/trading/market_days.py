"""Billing of a trading community's final days, and the reasons why other days have to wait."""

import shlex
from collections import defaultdict
from datetime import date, datetime
from typing import TYPE_CHECKING, cast

from gridpact.community.database.connection import read_database
from gridpact.community.database.invoices import select_closed_periods
from gridpact.community.database.ledger_bills import choose_open_name
from gridpact.community.ledger.trial import TrialState
from gridpact.community.ledger.witness_rules import get_billed_day
from gridpact.community.ledger_days import settled_day, unsettled_days
from gridpact.community.members.directory import read_people
from gridpact.community.members.enrolment import plan_enrolment
from gridpact.community.office import MARKET, OFFICE, Task, command_line, node_command
from gridpact.community.readings.gaps import spans_of
from gridpact.community.readings.settlement import plan_settlement, repriced_days
from gridpact.community.readings.staleness import find_stale_days, simulate, try_task
from gridpact.core.model import BillLine, Phase, Verdict
from gridpact.core.text.translation import Message
from gridpact.ledger.allowances.keys import PLAN
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.billing.day_bills import apply_bill_day, is_due
from gridpact.ledger.days.trading import day_prices_key
from gridpact.ledger.days.types import BillDay
from gridpact.ledger.rules.interfaces import DeferredContext
from gridpact.ledger.rules.terms import ReadingSource
from gridpact.ledger.rules.timetable import compute_phase_due_s, list_plans
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.succession.agreement import find_approved_move
from gridpact.operations.tariffs import STOPPED

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from gridpact.community.office import Office


def list_unbilled_days(office: Office) -> list[date]:
    """Return the days that are final and were never billed."""
    view, prefix = office.view, day_prices_key(MARKET, "")
    names = {key.removeprefix(prefix) for key in view.keys(prefix)}
    names -= {plan.day.day for plan in list_plans(view, office.market)}
    days = map(date.fromisoformat, sorted(names))
    return [day for day in days if settled_day(office, day) is None]


def list_deferred_days(office: Office) -> list[date]:
    """Return the shared days that have all readings, and were never settled due to the witness."""
    if not office.witness:
        return []
    days = {day for day in unsettled_days(office) if office.is_shared(day)}
    days.difference_update(office.open_days())
    tasks = plan_settlement(office, read_people(office.folder), days, {}).tasks
    return [date.fromisoformat(day) for task in tasks if (day := get_billed_day(task.body))]


def plan_day_billing(office: Office, pending: Sequence[Task] = ()) -> list[Task]:
    """Plan `BILL_DAY` for the final days that are new or have changed.

    The plan includes the days that wait for the witness, which `Office.write` leaves out.

    Args:
        pending: transactions that are written just before. They settle their own shared days.
    """
    # The database also knows a period whose close was interrupted before it reached the ledger.
    with read_database(office.folder) as db:
        closed = select_closed_periods(db)
    tasks = plan_deferred_days(office, pending)
    if not (days := sorted([*office.open_days(), *list_unbilled_days(office)])):
        return tasks
    if pending:
        return tasks + _plan_traded_days(office, days, closed, pending)
    # A close asks for this plan several times, and with goods each answer bills all its days.
    inputs = days, closed, office.settings
    cached = office.entries.results.get("day_billing")
    if cached is None or cached[0] != inputs:
        cached = inputs, _plan_traded_days(office, days, closed, ())
        office.entries.results["day_billing"] = cached
    return [*tasks, *cached[1]]


def _plan_traded_days(
    office: Office, days: list[date], closed: Collection[str], pending: Sequence[Task]
) -> list[Task]:
    """Plan `BILL_DAY` for those days that are due, given the closed periods."""
    tasks = []
    calendar = office.settings.calendar
    state, rules = simulate(office, pending)[0], rules_of(office.genesis)
    # Billing one day can refund certificates or allowances on others, which are then due too.
    # So where such goods exist, the plan is tried out, and the days are checked again.
    has_goods = bool(office.entries.count("zone")) or PLAN in office.entries
    rejected = set()
    for day in days * 2 if has_goods else days:
        draft = state.draft(0)
        if day in rejected or not is_due(draft, office.market, day.isoformat()):
            continue
        period = choose_open_name(office.entries, calendar.choose_open_period(day, closed))
        body = BillDay(MARKET, day.isoformat(), period, 0)
        tasks.append(Task(Kind.BILL_DAY, body, None, f"billing of {body.day}"))
        if has_goods:
            if (
                apply_bill_day(DeferredContext(rules, draft, OFFICE, b""), body, None)
                != Verdict.ACCEPTED
            ):
                rejected.add(day)
            draft.commit()
    return tasks


def plan_deferred_days(office: Office, pending: Sequence[Task] = ()) -> list[Task]:
    """Plan the settlements that have waited for the witness, or for a vote on their prices."""
    if pending or not (office.witness or (office.has_partners and repriced_days(office))):
        return []
    # A settlement knows only the ledger's closed periods, so it waits for an interrupted close.
    with read_database(office.folder) as db:
        if not office.issued_periods().issuperset(select_closed_periods(db)):
            return []
    people, days = read_people(office.folder), set(list_deferred_days(office))
    if any(map(office.is_shared, office.open_days())):
        days.update(filter(office.is_shared, find_stale_days(office, people)))
    tasks = plan_settlement(office, people, days, {}).tasks if days else []
    # An interrupted change of members must be completed first, which `close` does.
    if tasks and (plan_enrolment(office, people) or not all(get_billed_day(t.body) for t in tasks)):
        return []
    return tasks


def project_billing(
    office: Office, tasks: Sequence[Task]
) -> tuple[Office, dict[str, list[BillLine]]]:
    """Simulate a plan that settles or bills days; return the resulting `Office` and bill lines."""
    lines: dict[str, list[BillLine]] = defaultdict(list)
    if not tasks:
        return office, lines
    state, rules = TrialState(office.entries), rules_of(office.genesis)
    for task in tasks:
        draft = state.draft(0)
        # The rules reject a day that waits for the witness.
        try_task(DeferredContext(rules, draft, OFFICE, b""), task)
        for key, values in draft.records:
            lines[key] += cast("Sequence[BillLine]", values)
        draft.commit()
    return office.with_changes(state.changes), lines


def explain_open_days(office: Office, days: Sequence[date]) -> Iterator[Message]:
    """Say for each span of days why it cannot be billed, and who has to act."""
    view, now_s = office.view, office.now_s()
    plans = {plan.day.day: plan for plan in list_plans(view, office.market)}
    reasons: dict[date, list[str]] = {}
    final_s: dict[date, int] = {}
    imported, is_stopped = _find_imported_days(office, days), (office.folder / STOPPED).exists()
    move = find_approved_move(office.genesis, view, now_s)
    unopened = "stopped" if is_stopped else "tariff"
    if move is not None and not move[1].keeps_market:
        unopened = "moving"
    for day in days:
        if (plan := plans.get(day.isoformat())) is None:
            is_final = day_prices_key(MARKET, day.isoformat()) in office.entries
            reason = "unbalanced" if is_final else unopened
        elif plan.day.count(Phase.DELIVERED) < plan.day.slots:
            reason = "phases"
        elif plan.day.count(Phase.METERED) < plan.day.slots:
            final_s[day] = plan.readings_deadline_s
            if day not in imported:
                reason = "readings"
            else:
                reason = "imported" if final_s[day] > now_s else "phases"
        else:
            final_s[day] = compute_phase_due_s(view, plan, Phase.FINAL, plan.day.start_s)
            reason = "deadline" if final_s[day] > now_s else "phases"
        reasons[day] = [reason]
    for first, last, (reason,) in spans_of(reasons):
        span = (
            first
            if first == last
            else Message("{first} to {last}", context="period", first=first, last=last)
        )
        moment = datetime.fromtimestamp(final_s.get(last, now_s), office.settings.zone)
        why = _explain(office, reason, moment)
        yield Message("Not final: {days}. {reason}", days=span, reason=why)


def _find_imported_days(office: Office, days: Sequence[date]) -> set[date]:
    """Return the days that are billed from imported meter files and have all members' readings."""
    waiting = plan_settlement(office, read_people(office.folder), days, {}).waiting
    return {
        day
        for day in set(days).difference(waiting)
        if office.terms.on(day.isoformat()).readings is ReadingSource.METERING_OPERATOR
    }


def _explain(office: Office, reason: str, final: datetime) -> Message:
    node = node_command(office.folder, office.genesis)
    return {
        "tariff": Message(
            "The price authority has set no tariff yet. Start its node: `{command}`", command=node
        ).in_browser(
            Message(
                "The market has no tariff for these days yet. Keep the server unlocked and running."
            )
        ),
        "stopped": Message(
            "Trading was stopped for a move. Finish the move, or delete {file} to trade again.",
            file=str(office.folder / STOPPED),
        ).in_browser(
            Message("Trading was stopped for a move. Ask the administrator to finish or undo it.")
        ),
        "moving": Message(
            "Trading was stopped for a move. Ask the administrator to finish or undo it."
        ),
        "phases": Message(
            "The market operator has not finished the slots. Start its node: `{command}`",
            command=node,
        ).in_browser(
            Message("The market has not finished these days. Keep the server unlocked and running.")
        ),
        "readings": Message(
            "The metering operator has not reported all readings. Import the missing ones with "
            "`{command}`, and keep the node running; after the deadline it sends estimates.",
            command=command_line("import", office.folder, "FILE"),
        ).in_browser(
            Message(
                "Readings are missing. Upload them on the Readings page. After the "
                "deadline, the market estimates them."
            )
        ),
        "imported": Message(
            "All readings are imported. The node has to run until {day}, {time}, when they become "
            "final: `{command}`",
            day=final.date(),
            time=f"{final:%H:%M}",
            command=node,
        ).in_browser(
            Message("All readings are imported. They become final on {time}.", time=final)
        ),
        "deadline": Message(
            "The market operator's node waits for later readings and carbon figures until {day}, "
            "{time}.",
            day=final.date(),
            time=f"{final:%H:%M}",
        ).in_browser(
            Message(
                "The market waits for later readings and carbon figures until {time}.", time=final
            )
        ),
        "unbalanced": Message(
            "The ledger's entries for the members do not add up. Check it with `{command}`.",
            command=shlex.join(["gridpact", "ledger", "audit", str(office.folder)]),
        ).in_browser(
            Message(
                "The ledger's entries for the members do not add up. Run an audit on the Ledger "
                "page."
            )
        ),
    }[reason]
