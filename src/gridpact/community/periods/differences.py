"""Settings that differ from the facts with which a period was billed, and their adoption."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.community.database.period_facts import (
    FEES,
    PRICES,
    VAT,
    CancelledState,
    FeeSchedule,
    PeriodFacts,
)
from gridpact.community.periods.series import Series, classify_vat
from gridpact.community.readings.day_prices import (
    PriceRule,
    describe_by_day,
    describe_present_prices,
    get_settled_prices,
)
from gridpact.community.tariffs.prices import get_fee_micro
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator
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


def name_vat_fact(seller: str) -> str:
    """Return the name of the VAT status of a member, or of the community if the id is empty."""
    return f"{VAT}:{seller}" if seller else VAT


def list_differences(facts: BillingFacts, period: str) -> list[Difference]:
    """Return the differences of a period. Only prices are fixed before it is closed."""
    differences = list(compare_prices(facts.office, period))
    if period in facts.closed:
        differences += [*_compare_fees(facts, period), *_compare_vat(facts, period)]
    return differences


def list_days_to_reprice(office: Office, period: str) -> list[date]:
    """Return a period's days that the ledger can still settle at the settings' other prices."""
    days = PriceRule(office, [period]).list_repriced_days()
    return [day for day in days if office.settings.period(day) == period]


def compare_prices(office: Office, period: str) -> Iterator[Difference]:
    """Yield the difference of a period's common prices, if there is one."""
    if days := list_days_to_reprice(office, period):
        rule = PriceRule(office, [period])
        billed = describe_by_day((day, get_settled_prices(office, day)) for day in days)
        yield Difference(
            PRICES, PRICE_SUBJECT, billed, describe_by_day((day, rule.choose(day)) for day in days)
        )


def describe_settled_prices(office: Office, period: str) -> str:
    """Write the common prices at which a period's days are settled."""
    days = filter(office.settings.has_own_prices, days_between(*office.settings.days_of(period)))
    return describe_by_day(
        (day, prices) for day in days if (prices := get_settled_prices(office, day))
    )


def _compare_fees(facts: BillingFacts, period: str) -> Iterator[Difference]:
    days, recorded = facts.list_days(period), facts.get(period)
    one_off = {
        item.line.one_off_fee
        for member in facts.people
        for is_valid in (True, False)
        for item in facts.select_fees(member, period, is_valid=is_valid)
    }

    def describe(schedule: FeeSchedule) -> str:
        amounts = {"fee_per_month": schedule.per_month}
        parts = []
        for key, fee in sorted(schedule.others.items()):
            if fee.per.endswith("-month"):
                amounts[f"{key} ({fee.per})"] = fee.amount
            elif key in one_off:  # Any other goes on the next invoice by itself.
                steps = (
                    (day, f"{fee.amount[day]:g}") for day in sorted(fee.amount) if day <= days[-1]
                )
                parts.append(f"{key} {describe_by_day(steps)}")
        for name, amount in amounts.items():
            prices = [(day, get_fee_micro(amount, day) / MICRO_PER_CURRENCY) for day in days]
            if any(price for _, price in prices):
                parts.append(
                    f"{name} {describe_by_day((day, f'{price:g}') for day, price in prices)}"
                )
        return ", ".join(parts) or "0"

    billed, present = describe(recorded.fees), describe(facts.get_present(period).fees)
    if billed != present:
        yield Difference(FEES, Message("Fees"), billed, present)
    elif recorded.accepted:
        subject = Message(
            "Fees of {count} member, which were invoiced differently",
            "Fees of {count} members, which were invoiced differently",
            count=len(recorded.accepted),
        )
        yield Difference(FEES, subject, "-", present)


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
    # The community's status matters even if it has billed nothing, since a correction may follow.
    for member in list(facts.people)[:1]:
        taxed_days.setdefault(Series(member, "invoice"), set()).update((days[0], days[-1]))
    for series, own_days in taxed_days.items():
        seller = series.parties[0]
        if seller in sellers or not facts.has_parties(series):
            continue
        if any(
            classify_vat(facts.get_vat(series, day))
            != classify_vat(facts.get_present_vat(series, day))
            for day in own_days
        ):
            sellers.add(seller)
            subject = (
                Message("VAT of {name}", name=facts.people[seller].member.name)
                if seller
                else Message("VAT of the community")
            )
            billed, present = (
                describe((day, get_vat(series, day)) for day in days)
                for get_vat in (facts.get_vat, facts.get_present_vat)
            )
            yield Difference(name_vat_fact(seller), subject, billed, present)


def adopt_settings(
    facts: BillingFacts, period: str, names: Collection[str], today: date
) -> PeriodFacts:
    """Return a closed period's facts with the present fees or VAT statuses in place of some."""
    recorded, present = facts.get(period), facts.get_present(period)
    if FEES in names:
        recorded = replace(recorded, fees=present.fees, accepted=frozenset(), are_fees_final=False)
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
    edits = {
        item.fact: describe_present_prices(office, period) if item.fact == PRICES else item.present
        for item in list_differences(facts, period)
        if item.fact not in watched
    }
    return replace(
        recorded, cancelled=CancelledState(earlier.earlier_edits | edits, earlier.prices)
    )


def split_differences(
    facts: BillingFacts, period: str
) -> tuple[list[Difference], list[Difference]]:
    """Return the differences that a period's replacements adopt, and those that they do not.

    They adopt a setting that was edited after the cancellation. An earlier edit was meant for later
    periods, since the period's documents were valid then.
    """
    used = list_used_facts(series for series, name in facts.unreplaced if name == period)
    differences = (
        [item for item in list_differences(facts, period) if item.fact in used] if used else []
    )
    if (cancelled := facts.get(period).cancelled) is None:  # Version 0.2 has cancelled them.
        return [], differences
    adopted = [
        item
        for item in differences
        if item.fact != PRICES and cancelled.earlier_edits.get(item.fact) != item.present
    ]
    kept = [item for item in differences if item not in adopted]
    # New prices are on the ledger already, or else `close` stops because the days are stale.
    if (settled := describe_settled_prices(facts.office, period)) != cancelled.prices:
        adopted.insert(0, Difference(PRICES, PRICE_SUBJECT, cancelled.prices, settled))
    return adopted, kept
