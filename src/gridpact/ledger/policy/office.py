"""The office's policy: the members' fees, the limit on other bookings, and the deputy.

The validators decide it by proposal. `Changes` is a released type, so the policy part of a proposal
is stored beside it, under the proposal's number.
"""

from datetime import date
from enum import IntEnum
from typing import Annotated, Literal, NamedTuple

from msgspec import Meta

from gridpact.core.codec import Name, Natural, PositiveQuantity, PublicKey, Wire
from gridpact.core.units import MICRO_PER_CURRENCY, NANO_PER_CENT, floor_divide
from gridpact.ledger.policy.allowances import AllowanceTerms
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.terms import StateReader

POLICY, POLICY_PROPOSALS, TAKEOVERS = "policy", "policy-proposals", "takeovers"
FOUNDER = "founder"
FEE_TERMS_SINCE = 8
DEFAULT_LIMIT_NANO = 250 * 100 * NANO_PER_CENT
"""Limit on a member's other bookings per period, until the validators decide on one."""
FOUNDING_FEES_MAX_MICRO = 250 * MICRO_PER_CURRENCY
"""Maximum sum of the fees that the office may record without a proposal."""
FEE_POINTS_MAX = 20
"""Metering points whose fees are explained. The office can register any number of them."""

_Label = Annotated[str, Meta(max_length=100)]


class FeeBasis(IntEnum):
    """The unit for which a fee is charged."""

    WHOLE_MONTH = 0
    """Each month in which a member takes part, even for a day."""
    MEMBER_MONTH = 1
    METER_MONTH = 2
    """Each metering point and month. Like MEMBER_MONTH, it is charged by the day."""
    JOINING = 3
    ONCE = 4
    # Rules 8 have added the following ones.
    MEMBER_QUARTER = 5
    METER_QUARTER = 6
    MEMBER_YEAR = 7
    METER_YEAR = 8
    """Like the three before it, it is due in full for each calendar quarter or year."""
    METER_JOINING = 9

    @property
    def is_per_point(self) -> bool:
        """Whether each metering point pays the fee."""
        return self.name.startswith("METER_")


_MONTHS = {
    **dict.fromkeys((FeeBasis.WHOLE_MONTH, FeeBasis.MEMBER_MONTH, FeeBasis.METER_MONTH), 1),
    **dict.fromkeys((FeeBasis.MEMBER_QUARTER, FeeBasis.METER_QUARTER), 3),
    **dict.fromkeys((FeeBasis.MEMBER_YEAR, FeeBasis.METER_YEAR), 12),
}
"""The months after which each recurring fee is due again."""


class FeeTerms(Wire, frozen=True):
    """The basis of a fee with its conditions, under rules 8. Only the office applies these."""

    basis: FeeBasis
    group: _Label
    """The group whose members pay it; empty for all members."""
    role: Literal["", "consumer", "producer"]
    is_outside_vat: Annotated[int, Meta(ge=0, le=1)]


class FeeRate(Wire, frozen=True):
    """The amount of a fee from a day on."""

    first_day: Annotated[str, Meta(max_length=10)]
    """ISO date; empty for a WHOLE_MONTH fee that has a single amount without a date."""
    amount_micro: Annotated[int, Meta(ge=0, le=10**15)]
    """Amount without VAT, in millionths of the currency."""


class MemberFee(Wire, frozen=True):
    """A fee that members pay. It is zero before its first rate."""

    key: _Label
    """Name in the office's settings. It is empty for the WHOLE_MONTH fee, and so is `text`."""
    text: _Label
    basis: FeeBasis | FeeTerms
    """A fee without conditions has a plain basis, and so the same bytes as under rules 7."""
    rates: Annotated[list[FeeRate], Meta(min_length=1)]
    """Rates in chronological order."""

    @property
    def terms(self) -> FeeTerms:
        """The basis with its conditions, if any."""
        return self.basis if isinstance(self.basis, FeeTerms) else FeeTerms(self.basis, "", "", 0)


class FeeTable(Wire, frozen=True):
    """All fees of a community, past and future, in the order in which invoices list them."""

    fees: list[MemberFee]

    @property
    def needs_rules_8(self) -> bool:
        """Whether a fee has a basis or conditions that rules 7 cannot decode."""
        return any(isinstance(f.basis, FeeTerms) or f.basis > FeeBasis.ONCE for f in self.fees)


class Deputy(Wire, frozen=True):
    """The validator that can read the copy of the office's records, and take the office over."""

    name: Name
    public_key: PublicKey
    """Ed25519 key of its passphrase-protected deputy key."""


class OfficePolicy(Wire, frozen=True):
    """Decisions about the office. Each list has one item, or none if nothing is decided."""

    fees: Annotated[list[FeeTable], Meta(max_length=1)]
    limit_nano: Annotated[list[Natural], Meta(max_length=1)]
    deputy: Annotated[list[Deputy], Meta(max_length=1)]


NO_POLICY = OfficePolicy([], [], [])


class PolicyChanges(Wire, frozen=True):
    """The decisions that a proposal replaces."""

    values: OfficePolicy
    removes_deputy: Annotated[int, Meta(ge=0, le=1)]
    allowances: Annotated[list[AllowanceTerms], Meta(max_length=1)]
    """New terms of carbon allowances, which are stored with their registry."""


class ProposePolicy(Wire, frozen=True):
    """Opens a proposal on the office's policy. The other fields are those of `Propose`."""

    changes: PolicyChanges
    effective_s: Natural
    expires_s: Natural
    reason: Annotated[str, Meta(max_length=200)]


class DeclareFees(Wire, frozen=True):
    """Records the first fees of a new community without a vote."""

    table: FeeTable


class PolicyProposal(Wire, frozen=True):
    """The policy part of the proposal with this number."""

    number: PositiveQuantity
    changes: PolicyChanges
    replaced: OfficePolicy
    """The policy as it was when the proposal was made."""


class PolicyProposals(Wire, frozen=True):
    """The policy parts of the open and the recent proposals."""

    proposals: list[PolicyProposal]


class Takeovers(Wire, frozen=True):
    """The deputies to which proposals have handed the office, oldest first."""

    deputies: list[Deputy]


class Founder(Wire, frozen=True):
    """The validator that first ran the office; absent until a consortium moves."""

    name: Name


class FeeBound(NamedTuple):
    """Upper bounds on a member's fees, without VAT and rounding, in millionths of the currency."""

    recurring_micro: int
    one_off_micro: int
    """All one-off fees up to the period's end. A member owes each of them only once."""


def get_policy(state: StateReader) -> OfficePolicy:
    """Return the decisions that have been enacted."""
    return state.get(POLICY, OfficePolicy) or NO_POLICY


def get_fees(state: StateReader) -> FeeTable | None:
    """Return the agreed fees, or None if none have been recorded yet."""
    return next(iter(get_policy(state).fees), None)


def get_limit_nano(state: StateReader) -> int:
    """Return the limit on a member's bookings and charges per period that need no approval."""
    return next(iter(get_policy(state).limit_nano), DEFAULT_LIMIT_NANO)


def get_deputy(genesis: Genesis, state: StateReader) -> Deputy | None:
    """Return the deputy, or None. A validator that is removed stops being the deputy."""
    names = get_seats(genesis, state).list_connected()
    return next((deputy for deputy in get_policy(state).deputy if deputy.name in names), None)


def list_takeovers(state: StateReader) -> list[Deputy]:
    """Return the deputies to which proposals have handed the office, oldest first."""
    stored = state.get(TAKEOVERS, Takeovers)
    return [] if stored is None else stored.deputies


def list_office_validators(genesis: Genesis, state: StateReader) -> list[str]:
    """Return the validators that run or ran the office: the first founder, then any deputies."""
    founders = [validator.party for validator in genesis.validators[:1]]
    if carried := state.get(FOUNDER, Founder):
        founders = [carried.name]
    return [*founders, *(deputy.name for deputy in list_takeovers(state))]


def has_deputy_taken_over(genesis: Genesis, state: StateReader) -> bool:
    """Return whether the named deputy runs the office, so that nobody stands in for it."""
    deputy = get_deputy(genesis, state)
    return deputy is not None and [deputy.name] == list_office_validators(genesis, state)[-1:]


def list_policy_proposals(state: StateReader) -> list[PolicyProposal]:
    """Return the policy parts of the open and the recent proposals, oldest first."""
    stored = state.get(POLICY_PROPOSALS, PolicyProposals)
    return [] if stored is None else stored.proposals


def find_policy_proposal(state: StateReader, number: int) -> PolicyProposal | None:
    """Return the policy part of a proposal, or None if it has none."""
    return next((item for item in list_policy_proposals(state) if item.number == number), None)


def change_policy(policy: OfficePolicy, changes: PolicyChanges) -> OfficePolicy:
    """Return the policy after a proposal."""
    new = changes.values
    deputy = [] if changes.removes_deputy else new.deputy or policy.deputy
    return OfficePolicy(new.fees or policy.fees, new.limit_nano or policy.limit_nano, deputy)


def compute_fee_bound(
    table: FeeTable | None, first_day: date, last_day: date, points: int
) -> FeeBound:
    """Return the most that a member with `points` metering points can owe for some days.

    Each calendar month, quarter or year that the days touch counts in full, at the highest rate of
    those days. The ledger knows no member's group, so the fees of all groups count.
    """
    recurring = one_off = 0
    first, last = first_day.isoformat(), last_day.isoformat()
    first_month, last_month = (12 * day.year + day.month - 1 for day in (first_day, last_day))
    for fee in table.fees if table else ():
        earlier = [rate.amount_micro for rate in fee.rates if rate.first_day <= first]
        within = [rate.amount_micro for rate in fee.rates if first < rate.first_day <= last]
        units = points if fee.terms.basis.is_per_point else 1
        if months := _MONTHS.get(fee.terms.basis):
            units *= floor_divide(last_month, months) - floor_divide(first_month, months) + 1
            recurring += units * max([*earlier[-1:], *within], default=0)
        else:
            # The member may have joined at an earlier rate, and not have been invoiced since.
            one_off += units * max([*earlier, *within], default=0)
    return FeeBound(recurring, one_off)
