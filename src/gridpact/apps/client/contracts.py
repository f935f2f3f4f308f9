"""A member's supply contracts in the HTTP API: the messages, and the signing of a step."""

from base64 import b64encode
from collections.abc import Callable, Sequence
from datetime import date
from http import HTTPStatus

import msgspec

from gridpact.apps.client.server import Server, ServerError
from gridpact.apps.client.signer import Signer
from gridpact.core.codec import CodecError, Wire, decode, encode
from gridpact.core.errors import InputError, Problem
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.supply.types import OPEN_END, SupplyStep, SupplyTerms

CONTRACTS_PATH = "/api/member/contracts"
STEP_PATH = "/api/member/contracts/step"


class Contract(msgspec.Struct, frozen=True, kw_only=True):
    """An open offer, or the contract that it became."""

    id: str
    """The seller's ledger id and a number, such as `m7.2`."""
    seller_name: str
    """The seller's name."""
    buyer: str
    """The ledger id of the buyer or addressee; empty for an offer to anybody."""
    is_accepted: bool
    """Whether a buyer has accepted the offer, which makes it a contract."""
    plant: str
    """The seller's metering point."""
    share_ppm: int
    """Share of the plant's feed-in, in millionths."""
    price_micro_per_kwh: int
    """The offered price without VAT, in millionths of the currency; 0 for a gift."""
    first_day: date
    """The first day of supply."""
    last_day: date | None
    """The last day of supply; null without an end."""
    notice_days: int
    """Notice period for ending and for a new price."""
    through_organiser: bool
    """Whether the buyer pays the organiser instead of the seller."""
    clauses: str
    """Version of the contract text, which the web app shows."""
    new_prices: dict[str, int]
    """Announced prices by their first day."""
    requested_last_day: date | None
    """An earlier last day that only one party has signed."""

    def identify(self, today: date) -> tuple[str, str, int]:
        """Return the date, seller and contract number that begin each action on this contract."""
        seller, _, number = self.id.partition(".")
        return today.isoformat(), seller, int(number)

    def build_terms(self) -> SupplyTerms:
        """Return the terms of an open offer, as an acceptance repeats them."""
        return SupplyTerms(
            self.plant,
            self.share_ppm,
            self.price_micro_per_kwh,
            self.first_day.isoformat(),
            self.last_day.isoformat() if self.last_day else OPEN_END,
            self.notice_days,
            self.buyer,
            int(self.through_organiser),
            self.clauses,
        )


class Contracts(msgspec.Struct, frozen=True):
    """A member's contracts, with the values that it needs to sign a step."""

    today: date
    """The organiser's date, which every step must bear."""
    nonce: int
    """The member's last nonce."""
    clauses: str
    """Version of the contract text for new offers."""
    plants: list[str]
    """The member's metering points that feed in."""
    points: list[str]
    """The member's metering points that consume."""
    own: list[Contract]
    """The member's contracts, and the offers that it has made."""
    offers: list[Contract]
    """The offers that the member can accept."""
    ledger_ids: dict[str, str] = {}
    """The ids in `plants` and `points` by metering point. On validators, they are pseudonyms."""


def choose_point(field: str, point: str, points: Sequence[str]) -> str:
    """Return the named metering point, or else the only one; raise InputError if there is none."""
    if not point and len(points) == 1:
        return points[0]
    if point not in points:
        text = f"choose one of {', '.join(points)}" if points else "you have no such metering point"
        raise InputError([Problem(field, text)])
    return point


async def send_step(
    server: Server, signer: Signer, kind: Kind, build: Callable[[Contracts], Wire]
) -> Contract:
    """Fetch the member's contracts, then sign and submit the action that `build` returns.

    Raises:
        InputError: a value is out of range, or the organiser rejects the step.
    """
    contracts = await signer.send_signed(server, CONTRACTS_PATH, Contracts)
    payload, field = build(contracts), kind.name.lower().replace("_", " ")
    try:
        decode(type(payload), encode(payload))
    except (CodecError, OverflowError, TypeError) as error:
        text = f"{payload!r} has a value that is not allowed: {error}"
        raise InputError([Problem(field, text)]) from error
    signed = signer.sign(contracts.nonce + 1, kind, SupplyStep(signer.market.market), payload)
    body = {"envelope": b64encode(signed[0]).decode(), "payload": b64encode(signed[1]).decode()}
    try:
        return await server.request("POST", STEP_PATH, body, Contract)
    except ServerError as error:
        if error.status != HTTPStatus.UNPROCESSABLE_ENTITY:
            raise
        raise InputError([Problem(field, str(error))]) from error
