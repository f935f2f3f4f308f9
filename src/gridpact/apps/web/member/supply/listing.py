"""The page that lists a member's plants, contracts and the offers that it can accept."""

from contextlib import suppress
from datetime import timedelta

from litestar import Response, get

from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.member.access import MEMBERS_ONLY
from gridpact.apps.web.member.supply.reader import PATH, ContractReader, Row
from gridpact.apps.web.member.supply.signing import find_obstacle, open_reader
from gridpact.community.contracts.listing import check_vat_status, has_price
from gridpact.community.contracts.supplier_duties import list_duty_warnings
from gridpact.community.member_types import Holding
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.views.contracts.savings import Estimate, estimate_saving
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.ledger.supply.terms import compute_free_share_ppm
from gridpact.ledger.supply.types import OPEN_END

ESTIMATES_MAX = 8
"""Number of offers whose saving the list computes; the others show it on their own pages."""


@get(PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def list_supplies(request: WebRequest) -> Response[str]:
    """Show the member's plants and contracts, and the offers that are open to it."""
    context = get_context(request)
    reader = open_reader(context)
    own = [reader.describe(contract, context.translator) for contract in reversed(reader.own)]
    offers = [reader.describe(offer, context.translator) for offer in reader.offers]
    offers.sort(key=lambda row: (not row.contract.buyer, row.gross_micro_per_kwh or 0))
    is_selling = any(row.is_seller and not row.is_over and has_price(row.contract) for row in own)
    holdings = reader.person.member.holdings
    return render(
        request,
        "member/supply/list.html",
        obstacle=find_obstacle(context, reader),
        plants=list_free_shares(reader),
        warnings=list_own_warnings(reader, is_selling=is_selling),
        has_sales=any(row.gives for row in holdings),
        consumes=any(row.takes and row.last_day >= context.today for row in holdings),
        current=[row for row in own if not row.is_over],
        past=[row for row in own if row.is_over],
        offers=offers,
        estimates={
            row.contract.id: list_estimates(reader, row)[0][1] for row in offers[:ESTIMATES_MAX]
        },
    )


def list_own_warnings(reader: ContractReader, *, is_selling: bool) -> list[Message]:
    """Return the warnings about the member's plants and, if it sells at a price, its VAT status."""
    vat = check_vat_status(reader.office, reader.person) if is_selling else None
    return [text for text in (vat, *list_duty_warnings(reader.office, reader.person)) if text]


def list_free_shares(reader: ContractReader) -> list[tuple[Holding, int]]:
    """Return the member's plants, each with the share that is free from tomorrow on, in ppm."""
    sold = [contract for contract in reader.own if contract.seller == reader.person.id]
    tomorrow = (reader.today + timedelta(days=1)).isoformat()
    return [
        (
            plant,
            compute_free_share_ppm(
                sold, ledger_point_id(reader.office, plant.point), tomorrow, OPEN_END
            ),
        )
        for plant in reader.list_plants()
    ]


def list_estimates(reader: ContractReader, offer: Row) -> list[tuple[Holding, Estimate | None]]:
    """Return an offer's saving at each metering point for which the member can accept it."""
    estimates = []
    for point in reader.list_points(offer.contract):
        buyer, estimate = (reader.person, point), None
        start = max(
            offer.first_day, point.first_day, min(reader.today, offer.last_day or reader.today)
        )
        with suppress(InputError):  # no saving is claimed without the seller's tax rate
            estimate = estimate_saving(
                reader.office, reader.people, offer.contract, buyer, start, reader.today
            )
        estimates.append((point, estimate))
    return estimates
