"""A member's standing in a market with scores: its score, contracts, damages and fines."""

from collections import defaultdict
from dataclasses import dataclass
from datetime import date
from itertools import takewhile
from typing import TYPE_CHECKING, Literal, NamedTuple, get_args

from msgspec.structs import replace

from gridpact.community.office import MARKET
from gridpact.community.views.trading.score_parts import Score, read_composite_score, read_score
from gridpact.core.model import Agreement, CreditNote, Side, SlotState
from gridpact.core.text.amounts import rounded_parts
from gridpact.core.text.translation import Energy, Message, join_messages
from gridpact.ledger.days.trading import day_prices_key
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.fulfilment import (
    JOINT,
    NO_FULFILMENT,
    Fulfilment,
    RoundResult,
    Shortfall,
    fulfilment_key,
)
from gridpact.ledger.rules.keys import credit_key, slot_key
from gridpact.markets.bilateral.terms import SlotDeals

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.community.office import Office
    from gridpact.operations.view import LedgerView

PenaltyKind = Literal["damages_paid", "damages_received", "fines", "fine_shares", "unrecorded"]
PENALTY_LABELS: dict[PenaltyKind, Message] = {
    "damages_paid": Message("Damages to pay"),
    "damages_received": Message("Damages to receive"),
    "fines": Message("Fines"),
    "fine_shares": Message("Share of others' fines"),
    "unrecorded": Message("Damages and fines without details"),
}


@dataclass(frozen=True, slots=True)
class Penalty:
    """An amount of damages or a fine, with its cause."""

    kind: PenaltyKind
    amount_nano: int
    """Amount after corrections; + = the member receives it."""
    is_corrected: bool = False
    shortfall: Shortfall | None = None
    """The sum of adjacent slots' shortfalls, or None for an amount of the whole day."""
    end_s: int = 0
    """End of the last of these slots, in Unix seconds."""

    @property
    def is_joint(self) -> bool:
        """Whether the amount is for contracts on which both parties fell short."""
        item = self.shortfall
        is_netted = item is not None and item.excused_wh > 0 and not self.is_corrected
        return is_netted or (item is not None and item.joint == JOINT)

    def explain(self, names: Mapping[str, str]) -> Message:
        """Return the reason for the amount. Members without a name are called by their id."""
        if (item := self.shortfall) is None:
            return _DAY_REASONS[self.kind]
        debtor, creditor = (names.get(party, party) for party in (item.debtor, item.creditor))
        missing, contracted = Energy(item.missing_wh), Energy(item.contracted_wh)
        if item.side == Side.OFFER:
            reason = Message(
                "{debtor} did not supply {missing} of the {contracted} sold to {creditor}.",
                debtor=debtor,
                missing=missing,
                contracted=contracted,
                creditor=creditor,
            )
        else:
            reason = Message(
                "{debtor} did not use {missing} of the {contracted} bought from {creditor}.",
                debtor=debtor,
                missing=missing,
                contracted=contracted,
                creditor=creditor,
            )
        if not item.excused_wh:
            return reason
        if not self.is_corrected:
            netting = Message(
                "{creditor} fell short too, so nothing is due for {energy} of that.",
                creditor=creditor,
                energy=Energy(item.excused_wh),
            )
            return join_messages(" ", reason, netting)
        correction = Message(
            "After a correction, nothing is due for {energy} of that.",
            energy=Energy(item.excused_wh),
        )
        if item.void:
            correction = Message("Nothing is due, because one party was not a member on this day.")
        return join_messages(" ", reason, correction)


_DAY_REASONS = {
    "fines": Message("More of the day's contracts was missing than the community tolerates."),
    "fine_shares": Message("Fines go to the members who fulfilled their contracts on this day."),
    "unrecorded": Message("The ledger's rules did not record the causes on this day."),
}


class StandingDay(NamedTuple):
    """A day with settled contracts."""

    day: date
    is_final: bool
    result: RoundResult | None
    """The energy that counted for the score, and the change of credit, if they are known."""
    penalties: list[Penalty]

    @property
    def total_nano(self) -> int:
        """The balance of the day's penalties; + = the member receives it."""
        return sum(penalty.amount_nano for penalty in self.penalties)


class OpenContract(NamedTuple):
    """The energy that a member has contracted with one counterparty on a day that is not final."""

    day: date
    is_sale: bool
    counterparty: str
    energy_wh: int


@dataclass(frozen=True, slots=True)
class Standing:
    """A member's current scores and contracts, and some days' results."""

    member: str
    score: Score
    composite: Score | None
    contracts: list[OpenContract]
    reserved_nano: int
    """Escrow for the worst case of its open orders and contracts. It is never invoiced."""
    days: list[StandingDay]
    """The latest day first."""

    @property
    def sums_nano(self) -> dict[PenaltyKind, int]:
        """The days' penalties by kind, rounded to cents that add up; + = the member receives."""
        sums: dict[PenaltyKind, int] = dict.fromkeys(get_args(PenaltyKind), 0)
        for penalty in (penalty for day in self.days for penalty in day.penalties):
            sums[penalty.kind] += penalty.amount_nano
        return dict(zip(sums, rounded_parts(list(sums.values()), 2), strict=True))

    @property
    def total_nano(self) -> int:
        """The balance of the days' penalties; + = the member receives it."""
        return sum(day.total_nano for day in self.days)

    @property
    def contracted_wh(self) -> int:
        """The energy of the final days' valid contracts that counted for the score."""
        return sum(day.result.sold_wh + day.result.bought_wh for day in self.days if day.result)

    @property
    def fulfilled_wh(self) -> int:
        """The part of `contracted_wh` that the meter had confirmed when the days became final."""
        results = (day.result for day in self.days if day.result)
        return sum(result.supplied_wh + result.consumed_wh for result in results)


class Period(NamedTuple):
    """The settled days of a billing period whose details the ledger still has."""

    name: str
    days: list[date]
    is_invoiced: bool


def has_standings(office: Office) -> bool:
    """Return whether the community's market scores its members."""
    return office.market.scores is not None and bool(office.genesis.terms)


def list_periods(office: Office, view: LedgerView) -> list[Period]:
    """Return the periods with days that have not ended, the latest first."""
    by_name: dict[str, list[date]] = defaultdict(list)
    for day in _list_days(view):
        by_name[office.settings.calendar.name_period(day)].append(day)
    invoiced = office.issued_periods()
    return [Period(name, days, name in invoiced) for name, days in reversed(by_name.items())]


def find_next_invoiced(periods: Sequence[Period]) -> Period | None:
    """Return the period of `list_periods` that is invoiced next, or else the latest one."""
    pending = list(takewhile(lambda period: not period.is_invoiced, periods))
    return pending[-1] if pending else next(iter(periods), None)


def read_standing(view: LedgerView, member: str, days: list[date] | None = None) -> Standing:
    """Return a member's standing with some days, by default all that have not ended."""
    account = view.get(account_key(member), Account)
    results = (_read_day(view, member, day) for day in (_list_days(view) if days is None else days))
    return Standing(
        member,
        read_score(view, member),
        read_composite_score(view, member),
        _list_contracts(view, member),
        account.escrow_nano if account else 0,
        [result for result in results if result is not None][::-1],
    )


def _list_days(view: LedgerView) -> list[date]:
    return [date.fromisoformat(name) for name in view.list_names(day_prices_key(MARKET, ""))]


def _read_day(view: LedgerView, member: str, day: date) -> StandingDay | None:
    market, name = view.genesis.markets[0], day.isoformat()
    record = view.get(fulfilment_key(member, market.market, name), Fulfilment) or NO_FULFILMENT
    is_empty = not record.shortfalls and record.result is None
    is_final = is_empty or record.result is not None
    # Rules 6 keep only the sum of penalties, also for the earlier slots on the day of an upgrade.
    note = view.get(credit_key(member, name), CreditNote)
    billed_nano = note.change.lost_deposits_nano if note else 0
    unrecorded_nano = billed_nano - record.undo_corrections().sum_nano(member) if is_final else 0
    if is_empty and not unrecorded_nano:
        return None
    penalties = list(_merge_shortfalls(member, record, market.slot_length_s))
    charged, due = record.charged, record.due
    if charged.fine_nano:
        penalties.append(Penalty("fines", -due.fine_nano, due.fine_nano != charged.fine_nano))
    if charged.share_nano:
        is_corrected = due.share_nano != charged.share_nano
        penalties.append(Penalty("fine_shares", due.share_nano, is_corrected))
    if unrecorded_nano:
        penalties.append(Penalty("unrecorded", unrecorded_nano))
    return StandingDay(day, is_final, record.result, penalties)


def _merge_shortfalls(member: str, record: Fulfilment, length_s: int) -> Iterator[Penalty]:
    """Yield one penalty for each run of slots with the same parties and price, in their order."""
    runs: dict[tuple[object, ...], list[list[Shortfall]]] = defaultdict(list)
    for item in record.shortfalls:
        own = runs[item.debtor, item.creditor, item.side, item.price_micro_per_kwh, item.joint]
        if not own or item.start_s > own[-1][-1].start_s + length_s:
            own.append([])
        own[-1].append(item)
    charged = set(record.undo_corrections().shortfalls)
    for run in sorted(
        (run for own in runs.values() for run in own), key=lambda run: run[0].start_s
    ):
        first = run[0]
        total = replace(
            first,
            contracted_wh=sum(item.contracted_wh for item in run),
            missing_wh=sum(item.missing_wh for item in run),
            excused_wh=sum(item.excused_wh for item in run),
        )
        kind: PenaltyKind = "fines" if first.joint == JOINT else "damages_paid"
        amount_nano = -total.due_nano
        if first.creditor == member:
            kind, amount_nano = "damages_received", total.due_nano
        is_corrected = not charged.issuperset(run)
        # The other party's shortfall says nothing if the member's own has outweighed it all along.
        if first.debtor == member or is_corrected or total.excused_wh < total.missing_wh:
            yield Penalty(kind, amount_nano, is_corrected, total, run[-1].start_s + length_s)


def _list_contracts(view: LedgerView, member: str) -> list[OpenContract]:
    """Return a member's bilateral contracts and microgrid agreements until they are final."""
    rows = [
        (start, deal.side == Side.OFFER, deal.counterparty, deal.energy_wh)
        for start, stored in view.scan_by_name(f"deals/{member}/{MARKET}/", SlotDeals).items()
        for deal in stored.deals
    ]
    for start, agreed in view.scan_by_name(f"agreements/{member}/{MARKET}/", Agreement).items():
        rows += ((start, True, flow.counterparty, flow.energy_wh) for flow in agreed.sales)
        rows += ((start, False, flow.counterparty, flow.energy_wh) for flow in agreed.purchases)
    sums_wh: dict[tuple[date, bool, str], int] = defaultdict(int)
    for start, is_sale, counterparty, energy_wh in rows:
        if slot := view.get(slot_key(MARKET, int(start)), SlotState):
            sums_wh[date.fromisoformat(slot.tariff.billing_day), is_sale, counterparty] += energy_wh
    return [OpenContract(*key, sums_wh[key]) for key in sorted(sums_wh, reverse=True)]
