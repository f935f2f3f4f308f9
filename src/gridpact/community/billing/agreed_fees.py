"""The fees by which the office bills: in a consortium, those that the validators have agreed."""

from datetime import date
from typing import TYPE_CHECKING, NamedTuple, get_args

from gridpact.community.tariffs.fees import Basis, Fee
from gridpact.community.tariffs.prices import get_fee_micro
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.policy.office import FeeBasis, FeeRate, FeeTable, FeeTerms, MemberFee, get_fees
from gridpact.ledger.rules.seats import separates_duties

if TYPE_CHECKING:
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings

_BASES: dict[Basis, FeeBasis] = {n: FeeBasis[n.upper().replace("-", "_")] for n in get_args(Basis)}
_NAMES = {basis: name for name, basis in _BASES.items()}


class Fees(NamedTuple):
    """Fees in the form of the settings: `prices.fee_per_month`, and the tables of `[fees]`."""

    per_month: float | dict[date, float]
    others: dict[str, Fee]


def get_configured_fees(settings: Settings) -> Fees:
    """Return the fees of `community.toml`."""
    return Fees(settings.prices.fee_per_month, settings.fees)


def get_billed_fees(office: Office) -> Fees:
    """Return the agreed fees, or the configured ones if the validators have decided on none."""
    agreed = get_fees(office.view) if are_fees_governed(office) else None
    if agreed is None or is_same_table(agreed, build_fee_table(office.settings)):
        return get_configured_fees(office.settings)
    return read_fee_table(agreed)


def are_fees_governed(office: Office) -> bool:
    """Return whether fees change only by proposal."""
    return separates_duties(rules_of(office.genesis), office.view)


def is_same_table(first: FeeTable, second: FeeTable) -> bool:
    """Return whether two tables have the same fees. Their order needs no approval."""
    return {fee.key: fee for fee in first.fees} == {fee.key: fee for fee in second.fees}


def build_fee_table(settings: Settings) -> FeeTable:
    """Return the fees of the settings in the ledger's form."""
    per_month, others = get_configured_fees(settings)
    monthly = [MemberFee("", "", FeeBasis.WHOLE_MONTH, _list_rates(per_month))] if per_month else []
    named = (
        MemberFee(key, fee.text, _build_basis(fee), _list_rates(fee.amount))
        for key, fee in others.items()
    )
    return FeeTable([*monthly, *named])


def read_fee_table(table: FeeTable) -> Fees:
    """Return the fees of the ledger in the form of the settings."""
    per_month: float | dict[date, float] = 0.0
    others = {}
    for fee in table.fees:
        if not fee.rates[0].first_day:
            per_month = fee.rates[0].amount_micro / MICRO_PER_CURRENCY
            continue
        amounts = {
            date.fromisoformat(rate.first_day): rate.amount_micro / MICRO_PER_CURRENCY
            for rate in fee.rates
        }
        if fee.basis == FeeBasis.WHOLE_MONTH:
            per_month = amounts
        else:
            terms = fee.terms
            conditions = terms.group, terms.role, bool(terms.is_outside_vat)
            others[fee.key] = Fee(fee.text, _NAMES[terms.basis], amounts, *conditions)
    return Fees(per_month, others)


def _build_basis(fee: Fee) -> FeeBasis | FeeTerms:
    conditions = fee.group, fee.role, int(fee.outside_vat)
    return FeeTerms(_BASES[fee.per], *conditions) if any(conditions) else _BASES[fee.per]


def _list_rates(amount: float | dict[date, float]) -> list[FeeRate]:
    if not isinstance(amount, dict):
        return [FeeRate("", get_fee_micro(amount, date.min))]
    return [FeeRate(day.isoformat(), get_fee_micro(amount, day)) for day in sorted(amount)]
