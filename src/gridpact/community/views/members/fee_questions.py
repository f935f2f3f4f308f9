"""The questions about fees: a billed fee with a new date or name, and groups that do not match."""

from collections import Counter
from datetime import date
from itertools import product
from typing import TYPE_CHECKING

from gridpact.community.billing.agreed_fees import get_billed_fees
from gridpact.community.billing.fees import list_one_off_fees
from gridpact.community.billing.series import Series
from gridpact.community.findings import Finding, Level
from gridpact.community.modes.lookup import get_mode
from gridpact.community.question_types import Question
from gridpact.community.readings.day_prices import first_unbilled_day
from gridpact.community.tariffs.fees import charge_one_off, get_fee_name
from gridpact.core.text.translation import Message, Plain, join_messages

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.member_types import Member
    from gridpact.community.office import Office
    from gridpact.community.tariffs.fees import Fee


def ask_about_fees(office: Office) -> Iterator[Question]:
    """Yield a question for each billed fee with a new name or date, such as next year's."""
    fees = get_billed_fees(office).others
    if not any(fee.per in {"once", "joining"} for fee in fees.values()):
        return
    facts = get_mode(office).read_facts()
    yield from _ask_about_replaced_fees(facts)
    for key, fee in fees.items():
        if fee.per != "once" or not (billed_days := _list_other_days(facts, key, fee)):
            continue
        day = min(fee.amount)
        text = Message(
            "The fee “{fee}” was billed for {billed}, and now has the date {day}. Members who "
            "were billed do not pay it again. To bill it again, set the date in [fees.{key}] back "
            "to {billed}, and add a copy named [fees.{new_key}] with the date {day}.",
            fee=fee.text,
            billed=Plain(max(billed_days)),
            day=Plain(day),
            key=key,
            new_key=_choose_key(facts, key, day),
        )
        finding = Finding("one_off_fee_moved", Level.CONFIRM, text)
        yield Question(f"fee:{key}", finding, day.isoformat(), first_day=day)


def _ask_about_replaced_fees(facts: BillingFacts) -> Iterator[Question]:
    """Yield a question for each fee that members owe for the day of a billed one that is gone."""
    late = {key: fee for key, fee in facts.fees.others.items() if fee.is_billed_late}
    first_days: dict[tuple[str, str], date] = {}
    for member, person in facts.people.items():
        lines = [i for i in facts.one_off_lines.get(Series(member, "invoice"), ()) if i.is_valid]
        billed = list_one_off_fees(lines)
        gone = {key for key in billed if get_fee_name(key) not in facts.fees.others}
        for charge, item in product(charge_one_off(person.member, late) if gone else (), lines):
            is_due = charge.price_micro and charge.one_off_fee not in billed
            if is_due and item.line.one_off_fee in gone and item.first_day == charge.day:
                pair = charge.one_off_fee, str(item.line.one_off_fee)
                first_days[pair] = min(charge.day, first_days.get(pair, date.max))
    for (key, old_key), day in sorted(first_days.items()):
        text = Message(
            "The fee “{fee}” will also be billed to members who were billed [fees.{old_key}], "
            "which is gone from the settings. If it is the same fee, name its table "
            "[fees.{old_key}] again.",
            fee=late[key].text,
            old_key=old_key,
        )
        finding = Finding("one_off_fee_replaced", Level.CONFIRM, text)
        yield Question(f"fee:{key}:replaces:{old_key}", finding, first_day=day)


def ask_about_groups(office: Office, members: Sequence[Member]) -> Iterator[Question]:
    """Yield a question for each group that no fee names, and each fee whose group is empty."""
    fees, unbilled = office.settings.fees, first_unbilled_day(office)
    named = {fee.group for fee in fees.values()}
    first_days: dict[str, date] = {}
    for member in (member for member in members if member.group_steps and not member.is_own):
        for day in (unbilled, *(day for day, _ in member.group_steps if day > unbilled)):
            if (name := member.get_group(day)) and any(h.last_day >= day for h in member.holdings):
                first_days[name] = min(day, first_days.get(name, day))
    for name in sorted(first_days.keys() - named):
        text = Message("No fee names the fee group “{group}”.", group=name)
        if "" in named or office.settings.prices.fee_per_month:
            common = Message("All members pay the fees that name no group, whatever theirs is.")
            text = join_messages(" ", text, common)
        finding = Finding("group_without_fee", Level.CONFIRM, text)
        yield Question(f"group:{name}", finding, first_day=first_days[name])
    # A group that its last member has left is no typing mistake.
    used = {name for member in members if not member.is_own for _, name in member.group_steps}
    for key, fee in fees.items() if members else ():
        last_day = max(fee.amount)
        has_ended = last_day < unbilled and (fee.per == "once" or not fee.amount[last_day])
        if fee.group and fee.group not in used and not has_ended:
            text = Message(
                "Nobody pays the fee “{fee}”, because no member has the fee group “{group}”.",
                fee=fee.text,
                group=fee.group,
            )
            finding = Finding("fee_without_members", Level.CONFIRM, text)
            yield Question(f"fee-group:{key}", finding, fee.group, first_day=min(fee.amount))


def _list_other_days(facts: BillingFacts, key: str, fee: Fee) -> set[date]:
    """Return the other days for which a fee is billed to members who take part on its day."""
    days: set[date] = set()
    for member, person in facts.people.items():
        if any(charge_one_off(person.member, {key: fee})):
            billed_milli = Counter[date]()
            for item in facts.one_off_lines.get(Series(member, "invoice"), ()):
                if item.is_valid and item.line.one_off_fee == key:
                    billed_milli[item.first_day] += item.line.quantity_milli
            days.update(+billed_milli)  # A correction may have taken the fee back.
    return days - {min(fee.amount)}


def _choose_key(facts: BillingFacts, key: str, day: date) -> str:
    """Return a key for the copy of a fee."""
    return f"{key}-{day}" if f"{key}-{day.year}" in facts.fees.others else f"{key}-{day.year}"
