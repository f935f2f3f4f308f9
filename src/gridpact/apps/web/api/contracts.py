"""HTTP API with which a member who holds its own key reads and signs its supply contracts."""

from datetime import date

from litestar import post
from litestar.concurrency import sync_to_thread
from litestar.params import JSONBody

from gridpact.apps.client.contracts import CONTRACTS_PATH, STEP_PATH, Contract, Contracts
from gridpact.apps.client.messages import SignedRequest
from gridpact.apps.web.api.ledger import SignedTransaction
from gridpact.apps.web.api.member import SIGNED_RESPONSES, build_signed_part, read_signed
from gridpact.apps.web.framework.problems import RESPONSES
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.member.supply.reader import ContractReader
from gridpact.apps.web.member.supply.signing import take_step
from gridpact.community.actions.contracts.signed_steps import open_signed_step, take_signed_step
from gridpact.community.contracts.clauses import choose_clauses
from gridpact.community.members.terms import ledger_point_id, point_id
from gridpact.core.errors import InputError, Problem
from gridpact.ledger.supply.types import OPEN_END, ContractStep, SupplyContract
from gridpact.operations.view import StoreView


@post(CONTRACTS_PATH, status_code=200, include_in_schema=True, responses=SIGNED_RESPONSES)
async def contracts(request: WebRequest, data: JSONBody[SignedRequest]) -> Contracts:
    """Read your own contracts in an organiser's market, and the offers that are open to you."""
    context = get_context(request)

    def build(view: StoreView, member: str) -> Contracts:
        reader, party = _open_reader(context, member), view.party(member)
        holdings = [row for row in reader.person.member.holdings if row.last_day >= reader.today]
        return Contracts(
            reader.today,
            party.nonce if party else 0,
            choose_clauses(reader.office.settings),
            sorted({ledger_point_id(reader.office, row.point) for row in holdings if row.gives}),
            sorted({ledger_point_id(reader.office, row.point) for row in holdings if row.takes}),
            [_describe(reader, contract) for contract in reader.own],
            [_describe(reader, offer) for offer in reader.offers],
            {point_id(row.point): ledger_point_id(reader.office, row.point) for row in holdings},
        )

    return await read_signed(request, CONTRACTS_PATH, data, build)


@post(STEP_PATH, status_code=200, include_in_schema=True, responses=RESPONSES)
async def step(request: WebRequest, data: JSONBody[SignedTransaction]) -> Contract:
    """Submit a signed offer, withdrawal, acceptance, price or ending that is dated today."""
    return await sync_to_thread(_submit, request, data)


def contracts_api() -> Part:
    """Return the routes of an organiser's market."""
    return build_signed_part(contracts, step)


def _submit(request: WebRequest, sent: SignedTransaction) -> Contract:
    context = get_context(request)
    # This comes before the write lock, which only members may hold.
    step = open_signed_step(
        context.community.read().office, sent.envelope, sent.payload, context.today
    )
    reader = _open_reader(context, step.author.party)
    if isinstance(step.payload, ContractStep):
        contract_id = f"{step.payload.seller}.{step.payload.number}"
        if not reader.can_see(contract_id):
            text = f"{contract_id} is neither yours nor open to you; fetch the contracts again"
            raise InputError([Problem("contract", text)])
    contract, _ = take_step(
        request,
        lambda office, key: take_signed_step(office, reader.people, key, step),
        step.author.party,
    )
    return _describe(reader, contract)


def _open_reader(context: RequestContext, member: str) -> ContractReader:
    snapshot = context.community.read()
    if (person := snapshot.people.get(member)) is None or person.is_forgotten:
        raise InputError([Problem("member", f"{member} is not a member of this market")])
    return ContractReader(snapshot, person, context.today)


def _describe(reader: ContractReader, contract: SupplyContract) -> Contract:
    terms, request = contract.terms, contract.get_end_request(reader.today.isoformat())
    return Contract(
        id=contract.id,
        seller_name=reader.get_name(contract.seller),
        buyer=contract.buyer,
        is_accepted=contract.accepted is not None,
        plant=terms.plant,
        share_ppm=terms.share_ppm,
        price_micro_per_kwh=terms.price_micro_per_kwh,
        first_day=date.fromisoformat(contract.first_day),
        last_day=None if contract.last_day == OPEN_END else date.fromisoformat(contract.last_day),
        notice_days=terms.notice_days,
        through_organiser=bool(terms.through_organiser),
        clauses=terms.clauses,
        new_prices={item.first_day: item.price_micro_per_kwh for item in contract.price_changes},
        requested_last_day=date.fromisoformat(request.last_day) if request else None,
    )
