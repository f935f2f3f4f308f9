"""Settings that differ from the facts with which a period was billed, and their adoption."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec.structs import replace

from gridpact.community.database.ended_holdings import read_ended_holdings
from gridpact.community.database.period_facts import (
    FEES,
    GROUP,
    MEMBER,
    PRICES,
    TARIFF,
    VAT,
    CancelledState,
    FeeSchedule,
    PeriodFacts,
)
from gridpact.community.membership.directory import read_people
from gridpact.community.membership.fee_groups import NO_GROUP, format_groups
from gridpact.community.membership.timeline import get_tariffs
from gridpact.community.periods.ended_holdings import (
    compare_holdings,
    select_held,
)
from gridpact.community.periods.series import Series, classify_vat
from gridpact.community.readings.day_prices import (
    DayPrices,
    PriceRule,
    describe_by_day,
    describe_present_prices,
    get_settled_prices,
)
from gridpact.community.settings import get_status_on
from gridpact.community.tariffs.prices import cents_text, get_fee_micro
from gridpact.community.tariffs.steps import convert_tariffs, get_tariff_price
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.invoicing import Vat
    from gridpact.community.office import Office
    from gridpact.community.periods.facts import BillingFacts

PRICE_SUBJECT = Message("Prices for consumers/producers, in cents per kWh")


class Difference(NamedTuple):
    """A fact whose present value is not the billed one."""

    fact: str
    subject: Message
    billed: str
    present: str
    first_day: date | None = None
    last_day: date | None = None
    """The first and the last day that differ, for prices, tariffs and metering points."""
    by_day: Mapping[date, Sequence[Any]] = MappingProxyType({})
    """The billed and the present prices, fees, metering points or VAT of each day, for readers."""

    @property
    def values(self) -> str:
        """The values that an answer covers."""
        days = f" ({self.first_day} to {self.last_day})" if self.first_day else ""
        return f"{self.billed} -> {self.present}{days}"

    @property
    def member(self) -> str:
        """The id of the member whom the fact concerns, if any."""
        prefix, colon, member = self.fact.partition(":")
        return member if prefix + colon in (MEMBER, GROUP, f"{VAT}:") else ""


def name_vat_fact(seller: str) -> str:
    """Return the name of the VAT status of a member, or of the community if the id is empty."""
    return f"{VAT}:{seller}" if seller else VAT


def list_differences(
    facts: BillingFacts, period: str, *, is_quick: bool = False
) -> list[Difference]:
    """Return the differences of a period. Only prices are fixed before it is closed.

    Args:
        is_quick: whether to read the documents' VAT only if a status has changed. A changed rate
            in the tax profile is then missed.
    """
    differences = list(compare_prices(facts.office, period))
    if period in facts.closed:
        differences += compare_tariffs(facts.office, period)
        differences += _compare_members(facts, period)
        differences += _compare_fees(facts, period)
        differences += _compare_groups(facts, period)
        if not is_quick or _has_other_status(facts, period):
            differences += _compare_vat(facts, period)
    return differences


def find_price_changes(office: Office, period: str) -> dict[date, tuple[DayPrices, DayPrices]]:
    """Return the billed and the present common prices of a period's days on which they differ."""
    settings = office.settings
    days = list(filter(settings.bills_own_prices, days_between(*settings.days_of(period))))
    if not days:
        return {}
    rule = PriceRule(office, [period])
    return {
        day: (billed, present)
        for day in days
        if (billed := rule.get_billed(day)) and billed != (present := rule.choose(day))
    }


def compare_prices(office: Office, period: str) -> Iterator[Difference]:
    """Yield the difference of a period's common prices, if there is one."""
    if changes := find_price_changes(office, period):
        yield _describe_changes(PRICES, PRICE_SUBJECT, changes)


def compare_tariffs(office: Office, period: str) -> Iterator[Difference]:
    """Yield the differences of the tariffs that members have had in a closed period."""
    settings, tariffs = office.settings, get_tariffs(office)
    present = convert_tariffs(settings.tariffs)
    for name in sorted(tariffs):
        versions = tariffs[name], present.get(name, ())
        if versions[0] == versions[1]:
            continue
        holdings = [
            holding
            for person in read_people(office.folder)
            for holding in person.member.holdings
            if holding.tariff == name
        ]
        changes = {
            day: prices
            for day in filter(settings.has_own_prices, days_between(*settings.days_of(period)))
            if len(set(prices := [get_tariff_price(steps, day) for steps in versions])) > 1
            and select_held(holdings, day)
        }
        if changes:
            subject = Message("Tariff “{name}”, in cents per kWh", name=name)
            yield _describe_changes(
                f"{TARIFF}{name}", subject, changes, lambda p: "-" if p is None else cents_text(p)
            )


def _compare_members(facts: BillingFacts, period: str) -> Iterator[Difference]:
    """Yield the changes of members on a period's ended days. Open days follow them at once."""
    office = facts.office
    if records := read_ended_holdings(office.folder):
        settled = office.entries.days
        billed = filter(office.settings.bills_day, days_between(*office.settings.days_of(period)))
        days = [day for day in billed if day in settled and day not in office.entries.open_days]
        for member, changes in compare_holdings(records, facts.people.values(), days).items():
            subject = Message(
                "Metering points and prices of {name}", name=facts.people[member].member.name
            )
            yield _describe_changes(f"{MEMBER}{member}", subject, changes)


def _describe_changes(
    fact: str,
    subject: Message,
    changes: Mapping[date, Sequence[Any]],
    write: Callable[[Any], str] = str,
) -> Difference:
    billed, present = (
        describe_by_day((day, write(values[side])) for day, values in changes.items())
        for side in (0, 1)
    )
    return Difference(fact, subject, billed, present, min(changes), max(changes), changes)


def describe_settled_prices(office: Office, period: str) -> str:
    """Write the common prices at which a period's days are settled."""
    days = filter(office.settings.has_own_prices, days_between(*office.settings.days_of(period)))
    return describe_by_day(
        (day, prices) for day in days if (prices := get_settled_prices(office, day))
    )


def _compare_fees(facts: BillingFacts, period: str) -> Iterator[Difference]:
    days, recorded = facts.list_days(period), facts.get(period)
    present_fees = facts.get_present(period).fees
    if not recorded.accepted and recorded.fees == present_fees:
        return  # This saves reading all documents.
    one_off = {
        item.line.one_off_fee
        for member in facts.people
        for is_valid in (True, False)
        for item in facts.select_fees(member, period, is_valid=is_valid)
    }

    def select(schedule: FeeSchedule) -> FeeSchedule:
        # A fee that is billed late goes on the next invoice by itself.
        fees = schedule.others.items()
        own = {key: fee for key, fee in fees if not fee.is_billed_late or key in one_off}
        return replace(schedule, others=own)

    def describe(schedule: FeeSchedule) -> str:
        amounts = {"fee_per_month": schedule.per_month}
        parts = []
        for key, fee in sorted(schedule.others.items()):
            # Stored answers cover the texts of earlier releases, which must stay the same.
            basis, group = "" if fee.is_billed_late else fee.per, fee.group and f"“{fee.group}”"
            terms = filter(None, (basis, group, fee.role, "outside VAT" if fee.outside_vat else ""))
            name = f"{key} ({text})" if (text := ", ".join(terms)) else key
            if fee.cycle == "month":
                amounts[name] = fee.amount
            elif fee.is_billed_late or min(fee.amount) <= days[-1]:
                steps = (
                    (day, f"{fee.amount[day]:g}") for day in sorted(fee.amount) if day <= days[-1]
                )
                parts.append(f"{name} {describe_by_day(steps)}")
        for name, amount in amounts.items():
            prices = [(day, get_fee_micro(amount, day) / MICRO_PER_CURRENCY) for day in days]
            if any(price for _, price in prices):
                parts.append(
                    f"{name} {describe_by_day((day, f'{price:g}') for day, price in prices)}"
                )
        return ", ".join(parts) or "0"

    schedules = select(recorded.fees), select(present_fees)
    billed, present = map(describe, schedules)
    if billed != present:
        yield Difference(
            FEES, Message("Fees"), billed, present, by_day=dict.fromkeys(days, schedules)
        )
    elif recorded.accepted:
        subject = Message(
            "Fees of {count} member, which were invoiced differently",
            "Fees of {count} members, which were invoiced differently",
            count=len(recorded.accepted),
        )
        yield Difference(FEES, subject, "-", present)


def _compare_groups(facts: BillingFacts, period: str) -> Iterator[Difference]:
    """Yield the members whose present fee groups would change their fees of a period."""
    recorded, days = facts.get(period), facts.list_days(period)
    for member_id in filter(facts.people.__contains__, recorded.groups):
        member = facts.people[member_id].member
        sides = recorded.groups[member_id], member.group_steps
        steps = [tuple(step for step in side if step[0] <= days[-1]) for side in sides]
        if steps[0] == steps[1]:
            continue
        old = facts.get_billed_member(member_id, period)
        new = old.with_groups(dict(member.group_steps))
        if any(
            facts.sum_missing_fees(member_id, period, old, fees)
            != facts.sum_missing_fees(member_id, period, new, fees)
            for fees in (recorded.fees, facts.get_present(period).fees)
        ):
            subject = Message("Fee group of {name}", name=member.name)
            billed, present = (format_groups(side) or NO_GROUP for side in steps)
            by_day = {day: (old.get_group(day), new.get_group(day)) for day in days}
            yield Difference(f"{GROUP}{member_id}", subject, billed, present, by_day=by_day)


def _has_other_status(facts: BillingFacts, period: str) -> bool:
    recorded, days = facts.get(period).statuses, facts.list_days(period)
    return any(
        # Version 0.2 recorded no member's status. One with dates may reach the period.
        isinstance(status, dict)
        if party not in recorded
        else status != recorded[party]
        and any(get_status_on(status, day) != get_status_on(recorded[party], day) for day in days)
        for party, status in facts.get_present(period).statuses.items()
    )


def _compare_vat(facts: BillingFacts, period: str) -> Iterator[Difference]:
    def describe(vats: Iterable[tuple[date, Vat]]) -> str:
        return describe_by_day(
            (day, "reverse charge" if vat.category == "AE" else f"{vat.rate_permille / 10:g} %")
            for day, vat in vats
        )

    days, sellers = facts.list_days(period), set()
    taxed_days = {
        series: {
            day
            for item in lines
            if days[0].replace(day=1) <= item.first_day <= days[-1] and item.is_taxed_as_sale
            for day in (item.first_day, item.last_day)
        }
        for series, lines in facts.lines.items()
    }
    changes = {
        day
        for version in (facts.get(period), facts.get_present(period))
        for status in version.statuses.values()
        for day in (status if isinstance(status, dict) else ())
    }
    # The community's status matters even if it has billed nothing, since a correction may follow.
    for member in [name for name in facts.people if not facts.is_own(name)][:1]:
        taxed_days.setdefault(Series(member, "invoice"), set()).update((days[0], days[-1]))
    for series, own_days in taxed_days.items():
        seller = series.parties[0]
        if seller in sellers or not facts.has_parties(series):
            continue
        # A status may hold only in the middle of a line's days.
        inner = {day for day in changes if own_days and min(own_days) < day < max(own_days)}
        if any(
            classify_vat(facts.get_vat(series, day))
            != classify_vat(facts.get_present_vat(series, day))
            for day in own_days | inner
        ):
            sellers.add(seller)
            subject = (
                Message("VAT of {name}", name=facts.people[seller].member.name)
                if seller
                else Message("VAT of the community")
            )
            vats = {d: (facts.get_vat(series, d), facts.get_present_vat(series, d)) for d in days}
            billed, present = (describe((d, vats[d][side]) for d in days) for side in (0, 1))
            yield Difference(name_vat_fact(seller), subject, billed, present, by_day=vats)


def adopt_settings(
    facts: BillingFacts, period: str, names: Collection[str], today: date
) -> PeriodFacts:
    """Return a closed period's facts with some present fees, groups or VAT statuses."""
    recorded, present = facts.get(period), facts.get_present(period)
    if FEES in names:
        recorded = replace(recorded, fees=present.fees, accepted=frozenset(), are_fees_final=False)
        recorded = replace(recorded, groups=present.groups | recorded.groups)
    for member_id, person in facts.people.items():
        if f"{GROUP}{member_id}" in names:
            groups = recorded.groups | {member_id: person.member.group_steps}
            recorded = replace(recorded, groups=groups, are_fees_final=False)
    if VAT in names:
        # Of several corrections on one day, the first has replaced the status of the days before.
        replaced = {today: recorded.statuses[""]} | recorded.replaced_statuses
        recorded = replace(recorded, replaced_statuses=replaced)
    sellers = {party for party in ("", *facts.people) if name_vat_fact(party) in names}
    own = {party: present.statuses[party] for party in sellers & present.statuses.keys()}
    statuses, days = recorded.statuses | own, facts.list_days(period)
    # A rate can depend on the buyer. Its status also decides the VAT of its own sales, so a change
    # that was meant for later periods must not reach this one through another seller's correction.
    for series in filter(facts.has_parties, facts.lines):
        seller, buyer = series.parties
        if seller not in sellers or not buyer or buyer in recorded.corrected_sellers:
            continue
        if buyer not in statuses or (
            statuses[buyer] != present.statuses[buyer]
            and any(
                facts.apply_statuses(series, day, statuses) != facts.get_present_vat(series, day)
                for day in days
            )
        ):
            statuses[buyer] = present.statuses[buyer]
    return replace(
        recorded, statuses=statuses, corrected_sellers=recorded.corrected_sellers | sellers
    )


def list_used_facts(series: Iterable[Series]) -> set[str]:
    """Return the names of the facts on which the documents of some series depend."""
    names = set()
    for item in series:
        names.add(name_vat_fact(item.parties[0]))
        if not item.issuer:
            names |= {PRICES, FEES} if item.kind == "invoice" else {PRICES}
    return names


def record_cancellation(facts: BillingFacts, period: str) -> PeriodFacts:
    """Return a period's facts with the settings that differ when a document is cancelled."""
    recorded, office = facts.get(period), facts.office
    waiting = [item for item, name in facts.unreplaced if name == period]
    earlier = recorded.cancelled or CancelledState({}, describe_settled_prices(office, period))
    watched = list_used_facts(waiting if recorded.cancelled else ())
    edits = [item for item in list_differences(facts, period) if item.fact not in watched]
    return replace(recorded, cancelled=record_earlier_edits(office, period, earlier, edits))


def record_earlier_edits(
    office: Office, period: str, state: CancelledState, differences: Iterable[Difference]
) -> CancelledState:
    """Return a cancellation's state with differences that its replacement must not adopt."""
    edits = {
        item.fact: describe_present_prices(office, period) if item.fact == PRICES else item.present
        for item in differences
        if not item.fact.startswith((MEMBER, GROUP))  # No replacement adopts these personal values.
    }
    return CancelledState(state.earlier_edits | edits, state.prices)


def split_differences(
    facts: BillingFacts, period: str
) -> tuple[list[Difference], list[Difference]]:
    """Return the differences that a period's replacements adopt, and those that they do not.

    They adopt a setting that was edited after the cancellation. An earlier edit was meant for later
    periods, since the period's documents were valid then.
    """
    used = list_used_facts(series for series, name in facts.unreplaced if name == period)
    if PRICES in used:
        used |= {item.fact for item in compare_tariffs(facts.office, period)}
    differences = (
        [item for item in list_differences(facts, period) if item.fact in used] if used else []
    )
    if (cancelled := facts.get(period).cancelled) is None:  # Version 0.2 has cancelled them.
        return [], differences
    adopted = [
        item
        for item in differences
        if not item.fact.startswith((PRICES, TARIFF))
        and cancelled.earlier_edits.get(item.fact) != item.present
    ]
    kept = [item for item in differences if item not in adopted]
    # New prices are on the ledger already, or else `close` stops because the days are stale.
    if (settled := describe_settled_prices(facts.office, period)) != cancelled.prices:
        adopted.insert(0, Difference(PRICES, PRICE_SUBJECT, cancelled.prices, settled))
    return adopted, kept
