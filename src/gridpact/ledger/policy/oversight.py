"""The validators' decisions under rules 8: the witness, and the community's VAT status.

`PolicyChanges` is a released type, so these parts of a proposal are stored beside it too.
"""

from datetime import date, timedelta
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Name, Natural, PositiveQuantity, Wire
from gridpact.ledger.rules.terms import StateReader

AGREED_VAT, OVERSIGHT_PROPOSALS = "agreed-vat", "oversight-proposals"
VAT_DAYS = 400
"""Days for which an ended VAT rate is still allowed, since a yearly invoice may be late."""


class VatRate(Wire, frozen=True):
    """The community's VAT status from a day on."""

    first_day: Annotated[str, Meta(max_length=10)]
    """ISO date; empty for the status from the beginning."""
    status: Annotated[str, Meta(max_length=100)]
    """Its name in the office's tax profile, which the ledger does not interpret."""
    permille: Annotated[int, Meta(ge=0, le=1000)]
    """The highest rate that the community's invoices have under this status."""


class VatTable(Wire, frozen=True):
    """The community's VAT statuses, past and future, in chronological order."""

    rates: Annotated[list[VatRate], Meta(min_length=1, max_length=50)]


class OversightChanges(Wire, frozen=True):
    """The decisions that a proposal replaces. Each list has one item, or none to keep it."""

    witness: Annotated[list[Name], Meta(max_length=1)]
    removes_witness: Annotated[int, Meta(ge=0, le=1)]
    vat: Annotated[list[VatTable], Meta(max_length=1)]


class ProposeOversight(Wire, frozen=True):
    """Opens a proposal on the witness or the VAT status. The other fields are as in `Propose`."""

    changes: OversightChanges
    effective_s: Natural
    expires_s: Natural
    reason: Annotated[str, Meta(max_length=200)]


class DeclareVat(Wire, frozen=True):
    """Records the community's first VAT status without a vote."""

    table: VatTable


class OversightProposal(Wire, frozen=True):
    """The part of the proposal with this number that concerns the witness or the VAT status."""

    number: PositiveQuantity
    changes: OversightChanges
    replaced_vat: Annotated[list[VatTable], Meta(max_length=1)]
    """The agreed statuses when the proposal was made."""


class OversightProposals(Wire, frozen=True):
    """Those parts of the open and the recent proposals."""

    proposals: list[OversightProposal]


def get_vat(state: StateReader) -> VatTable | None:
    """Return the agreed VAT statuses, or None if none have been recorded yet."""
    return state.get(AGREED_VAT, VatTable)


def list_oversight_proposals(state: StateReader) -> list[OversightProposal]:
    """Return the oversight parts of the open and the recent proposals, oldest first."""
    stored = state.get(OVERSIGHT_PROPOSALS, OversightProposals)
    return [] if stored is None else stored.proposals


def find_oversight_proposal(state: StateReader, number: int) -> OversightProposal | None:
    """Return the oversight part of a proposal, or None if it has none."""
    return next((item for item in list_oversight_proposals(state) if item.number == number), None)


def find_vat_permille(table: VatTable | None, today: date) -> int:
    """Return the highest rate that an invoice of today may have; 0 if none is recorded."""
    if table is None:
        return 0
    first, last = (today - timedelta(VAT_DAYS)).isoformat(), today.isoformat()
    earlier = [rate.permille for rate in table.rates if rate.first_day <= first]
    within = [rate.permille for rate in table.rates if first < rate.first_day <= last]
    return max([*earlier[-1:], *within], default=0)
