"""A member's green certificates: holdings, trades, the matched share of a month, and its proof."""

from collections import Counter
from datetime import date, datetime, time, timedelta
from typing import NamedTuple

from gridpact.community.office import MARKET
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Phase, Side
from gridpact.core.model.certificates import (
    ON_OFFER,
    DailyUse,
    Device,
    Holding,
    MeasuredDay,
    Scheme,
    Zone,
)
from gridpact.core.text.times import zone_of
from gridpact.core.units import PERMILLE, floor_divide
from gridpact.ledger.app.certificate_statements import (
    encode_statement,
    list_statement_keys,
    list_use_keys,
    verify_statement,
)
from gridpact.ledger.certificates.hourly_matching import Coverage, matched_by, matched_permille
from gridpact.ledger.certificates.keys import (
    REGISTER,
    device_key,
    holding_key,
    measured_key,
    month_of,
    use_key,
    zone_key,
)
from gridpact.ledger.days.goods import GoodsDay, goods_day_key
from gridpact.ledger.goods.books import BOOKS_SINCE, get_books
from gridpact.ledger.kernel.blocks import read_record, record_hash
from gridpact.ledger.kernel.proofs import ProofError
from gridpact.ledger.rules.terms import TermsHistory, terms_key
from gridpact.ledger.rules.timetable import Schedule, compute_phase_due_s, list_plans, schedule_key
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.prover import prove_states
from gridpact.operations.certificate_orders import find_usable_ask
from gridpact.operations.certificates import find_last_final_day
from gridpact.operations.goods import read_rules_version
from gridpact.operations.view import LedgerView


class HeldCertificates(NamedTuple):
    """A member's certificates of one month of production and one technology."""

    month: str
    technology: str
    energy_wh: int
    offered_wh: int
    """The part that is on offer."""


class CertificateTrade(NamedTuple):
    """The sum of a member's purchases, or of its sales, on one day."""

    day: date
    is_sale: bool
    energy_wh: int
    amount_nano: int


class CertificateAccount(NamedTuple):
    """A member's certificates, with its consumption in one month."""

    scheme: Scheme
    months: list[str]
    """The months with final consumption, the latest first."""
    month: str
    """The month of `used_wh` and `hours`; empty if there is none yet."""
    days: list[date]
    """The days of that month with final readings, in order."""
    used_wh: int
    matched_wh: int
    hours: dict[int, Coverage]
    """Consumption by local hour of the day; empty unless the scheme matches by slot."""
    holdings: list[HeldCertificates]
    valid_until: dict[str, date]
    """For each month of `holdings`, the day on which the first of its certificates expires."""
    holds_only_own: bool
    """Whether all held certificates are from the member's own plants."""
    trades: list[CertificateTrade]
    """The trades of the days that can still be corrected, the latest first."""
    is_traded: bool
    """Whether the ledger's rules let agents buy and sell certificates."""
    has_offers: bool
    """Whether any certificates are on offer."""
    usable_ask_micro: int | None
    """The lowest price per kWh of the offers that could cover the member's consumption."""

    @property
    def matched_permille(self) -> int | None:
        """The share of the month's consumption that retired certificates cover."""
        return floor_divide(PERMILLE * self.matched_wh, self.used_wh) if self.used_wh else None

    @property
    def held_wh(self) -> int:
        """The energy of all certificates that the member holds."""
        return sum(holding.energy_wh for holding in self.holdings)


class PlantYield(NamedTuple):
    """The certificates that a member's plant has earned on some days."""

    technology: str
    certified_wh: int
    sold_with_energy_wh: int
    """The part that went to the buyers of the energy."""


class CertificateStatement(NamedTuple):
    """The file of a statement, and the block under which it verifies."""

    data: bytes
    height: int
    block_hash: str


def has_certificates(view: LedgerView) -> bool:
    """Return whether a community issues certificates."""
    return view.value(zone_key(MARKET, MARKET)) is not None


def read_certificates(view: LedgerView, member: str, month: str = "") -> CertificateAccount | None:
    """Return a member's account for a month, by default its latest; None without certificates."""
    zone, terms = (
        view.get(zone_key(MARKET, MARKET), Zone),
        view.get(terms_key(MARKET), TermsHistory),
    )
    if zone is None or terms is None:
        return None
    months = sorted(set(map(month_of, view.list_names(use_key(member, "")))), reverse=True)
    month = month or next(iter(months), "")
    uses = _read_uses(view, member, month)
    held = view.scan_by_name(holding_key(member, ""), Holding)
    plants = {bundle.origin.device for holding in held.values() for bundle in holding.bundles}
    time_zone = zone_of(terms.terms[-1].time_zone)
    hours = matched_by(
        uses.values(), lambda start_s: datetime.fromtimestamp(start_s, time_zone).hour
    )
    trades = [
        CertificateTrade(
            date.fromisoformat(day), item.side == Side.OFFER, item.quantity_milli, item.amount_nano
        )
        for day, goods in view.scan_by_name(goods_day_key(member, MARKET, ""), GoodsDay).items()
        for item in goods.sums
        if item.register == REGISTER and (item.quantity_milli or item.amount_nano)
    ]
    has_offers = bool(get_books(view, REGISTER).asks)
    ask_micro = None
    if has_offers and (schedule := view.get(schedule_key(MARKET), Schedule)):
        ask_micro = find_usable_ask(view, member, MARKET, zone, find_last_final_day(schedule))
    return CertificateAccount(
        scheme=zone.scheme,
        months=months,
        month=month,
        days=list(uses),
        used_wh=sum(hour.used_wh for hour in hours.values()),
        matched_wh=sum(hour.matched_wh for hour in hours.values()),
        hours=dict(sorted(hours.items())) if zone.scheme.same_slot else {},
        holdings=_sum_holdings(held, zone.scheme),
        valid_until={
            month_of(day): date.fromisoformat(day) + timedelta(zone.scheme.valid_days)
            for day in sorted(held, reverse=True)  # A month's earliest day comes last, and stays.
            if held[day].bundles
        },
        holds_only_own=plants <= set(view.list_names(device_key(member, ""))),
        trades=trades[::-1],
        is_traded=read_rules_version(view) >= BOOKS_SINCE,
        has_offers=has_offers,
        usable_ask_micro=ask_micro,
    )


def read_plant_yield(
    view: LedgerView, member: str, account: CertificateAccount
) -> PlantYield | None:
    """Return the yield on the days of an account; None without a registered plant."""
    if (plant := view.get(device_key(member, f"{member}-plant"), Device)) is None:
        return None
    certified_wh = sold_wh = 0
    for day in account.days:
        if measured := view.get(measured_key(member, str(day)), MeasuredDay):
            registers = (register.certified_wh for register in measured.registers)
            slots_wh = list(map(sum, zip(*registers, strict=True)))
            certified_wh += sum(slots_wh)
            sold_wh += sum(map(min, slots_wh, measured.sold_wh, strict=False))
    return PlantYield(
        plant.terms.technology, certified_wh, sold_wh if account.scheme.with_trades else 0
    )


def read_matched_permille(view: LedgerView, member: str, month: str) -> int | None:
    """Return the share of a month's consumption that certificates cover; None without any."""
    return matched_permille(_read_uses(view, member, month).values())


def find_first_final_day(view: LedgerView, joined_on: date) -> date | None:
    """Return the earliest date on which the next day of a membership can become final.

    The result is None if the market has no timetable or no unfinished day.
    """
    plans = list_plans(view, view.genesis.markets[0])
    history = view.get(terms_key(MARKET), TermsHistory)
    if not plans or history is None:
        return None
    terms = history.on(str(max(joined_on, date.fromisoformat(plans[0].day.day))))
    zone = zone_of(terms.time_zone)
    if plan := next((plan for plan in plans if plan.day.day >= str(joined_on)), None):
        final_s = compute_phase_due_s(view, plan, Phase.FINAL, plan.day.start_s)
    elif terms.timetable is None:
        return None
    else:  # The member joins on a day that the market has not opened yet.
        end = datetime.combine(joined_on + timedelta(days=1), time(), zone)
        final_s = int(end.timestamp()) + terms.timetable.readings_s
    return datetime.fromtimestamp(final_s, zone).date()


def write_statement(store: LedgerStore, member: str, month: str) -> CertificateStatement:
    """Prove a member's consumption and retired certificates of a month.

    Raises:
        InputError: the member has no final day in that month, or an archived month is incomplete.
    """
    proofs = prove_states(store, list_statement_keys(MARKET, member, month))
    record, data = read_record(proofs[0].record), encode_statement(MARKET, member, month, proofs)
    try:
        verify_statement(data, record_hash(record))
    except ProofError as error:
        text = f"{month!r} cannot be proved, because {error}; choose another month"
        raise InputError([Problem("month", text)]) from error
    return CertificateStatement(data, record.height, record_hash(record).hex())


def _read_uses(view: LedgerView, member: str, month: str) -> dict[date, DailyUse]:
    return {
        date.fromisoformat(key.removeprefix(use_key(member, ""))): use
        for key in list_use_keys(member, month)
        if (use := view.get(key, DailyUse))
    }


def _sum_holdings(held: dict[str, Holding], scheme: Scheme) -> list[HeldCertificates]:
    held_wh: Counter[tuple[str, str]] = Counter()
    offered_wh: Counter[tuple[str, str]] = Counter()
    for day, holding in held.items():
        for bundle in holding.bundles:
            group = month_of(day), bundle.origin.technology
            energy_wh = sum(bundle.counts) * scheme.certificate_wh
            held_wh[group] += energy_wh
            offered_wh[group] += energy_wh if bundle.locked_by == ON_OFFER else 0
    groups = sorted(held_wh, reverse=True)
    return [HeldCertificates(*group, held_wh[group], offered_wh[group]) for group in groups]
