"""A client with which a member reads its account and sends orders, instructions and contracts."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from datetime import date, datetime
from functools import partial
from os import PathLike
from pathlib import Path
from typing import Any

import msgspec

from gridpact.apps.client.contracts import (
    CONTRACTS_PATH,
    Contract,
    Contracts,
    choose_point,
    send_step,
)
from gridpact.apps.client.key_files import MemberKeyFile, rotate_key
from gridpact.apps.client.messages import (
    ACCOUNT_PATH,
    STATE_PATH,
    Account,
    MemberState,
    Order,
    SideName,
)
from gridpact.apps.client.rejections import advise_on_order
from gridpact.apps.client.server import Server, ServerError
from gridpact.apps.client.signer import Signer
from gridpact.apps.client.supplier_prices import build_own_prices, read_supplier_prices
from gridpact.core.arguments import PATH, check_types
from gridpact.core.codec import Name, Wire, decode
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Side, Verdict
from gridpact.core.units import MS_PER_S, QUANTITY_MAX
from gridpact.ledger.rules.keys import ballot_key
from gridpact.ledger.rules.own_prices import SetOwnPrices
from gridpact.ledger.rules.standing_instructions import SetInstructions
from gridpact.ledger.rules.transactions import (
    Ballot,
    CancelOrder,
    CastBallot,
    Kind,
    OrderPayload,
    PlaceOrder,
)
from gridpact.ledger.scores.elections import Backing, BackValidator, backing_key
from gridpact.ledger.supply.types import (
    OPEN_END,
    ContractStep,
    EndNotice,
    PriceNotice,
    ShareAcceptance,
    ShareOffer,
    SupplyTerms,
)
from gridpact.node.runtime.loops import starts_a_loop
from gridpact.operations.agents.contract import load_agent
from gridpact.operations.agents.instructions import encode_instructions

_SEND_ATTEMPTS = 3
_REJECTED = range(400, 500)
"""HTTP statuses of a request that the server has not passed on."""


class MemberClient:
    """A member's connection to a trading community, a validator or an organiser's market.

    Every method raises `InputError` if the market rejects the request, and `GridpactError` if the
    server does not respond.

    Args:
        server: address of the web app, such as `https://sonnfeld.example`.
        member: the member's id on the ledger, such as `m7`.
        key_file: the member's private key, from `gridpact meter key`.
        passphrase_file: file with the key's passphrase, if it has one.
    """

    def __init__(
        self,
        server: str,
        member: str,
        key_file: str | PathLike[str],
        passphrase_file: str | PathLike[str] | None = None,
    ) -> None:
        check_types(server=(server, str), member=(member, str), key_file=(key_file, PATH))
        self._address, self._member = server, member
        passphrase = None if passphrase_file is None else Path(passphrase_file)
        self._file = MemberKeyFile(Path(key_file), passphrase)
        self._key = self._file.unlock(self._file.path)

    def fetch_account(self) -> Account:
        """Fetch the member's balance, instructions, orders, trades and daily totals."""
        return self._call(lambda server, signer: signer.fetch(server, ACCOUNT_PATH, Account))

    def replace_instructions(self, instructions: Mapping[str, Any]) -> None:
        """Replace the standing instructions; keys that are not given return to their defaults."""

        async def send(server: Server, signer: Signer) -> None:
            stored = encode_instructions(
                load_agent(signer.market.mechanism).instructions, instructions
            )
            await _send(server, signer, Kind.STANDING_INSTRUCTIONS, SetInstructions(), stored)

        self._call(send)

    def fetch_supplier_prices(self) -> dict[str, float | str]:
        """Fetch the signed prices of the member's own supplier, as `replace_supplier_prices`."""
        state = self._call(lambda server, signer: signer.fetch(server, STATE_PATH, MemberState))
        return read_supplier_prices(state, self._member)

    def replace_supplier_prices(self, prices: Mapping[str, float | str]) -> date | None:
        """Sign the prices of the member's own supplier; one that is not given is the market's.

        Args:
            prices: `supplier_retail` in cents per kWh with network charges and all taxes,
                `supplier_feed_in` without VAT, and `supplier_time_of_day` with windows such as
                `17:00-21:00 mon-fri retail=42`.

        Returns:
            The first day on which they bind, or None if the market's terms do not let them bind.
        """

        async def send(server: Server, signer: Signer) -> date | None:
            record = build_own_prices(await signer.fetch(server, STATE_PATH, MemberState), prices)
            await _send(server, signer, Kind.OWN_PRICES, SetOwnPrices(signer.market.market), record)
            # A day may have opened meanwhile, so only the state after the signature can tell.
            day = (await signer.fetch(server, STATE_PATH, MemberState)).supplier_prices_from
            return date.fromisoformat(day) if day else None

        return self._call(send)

    def fetch_vote(self) -> tuple[str, list[str]]:
        """Fetch the validator that the member backs, or an empty name, and its ballot."""
        state = self._call(lambda server, signer: signer.fetch(server, STATE_PATH, MemberState))
        backing, ballot = (
            state.entries.get(key(self._member)) for key in (backing_key, ballot_key)
        )
        return (
            decode(Backing, backing).validator if backing else "",
            decode(Ballot, ballot).validators if ballot else [],
        )

    def back_validator(self, validator: str) -> None:
        """Choose the validator for which the member's score counts; an empty name withdraws it."""
        backing = Backing(_check_validators([validator])[0] if validator else "")
        self._call(partial(_send, kind=Kind.BACK_VALIDATOR, body=BackValidator(), payload=backing))

    def cast_ballot(self, validators: Sequence[str]) -> None:
        """Name the validators to elect; an empty ballot withdraws the previous one."""
        ballot = Ballot(_check_validators(validators))
        self._call(partial(_send, kind=Kind.BALLOT, body=CastBallot(), payload=ballot))

    def place_order(
        self,
        start: datetime,
        side: SideName,
        energy_wh: int,
        price_micro_per_kwh: int,
        *,
        limit_micro_per_kwh: int | None = None,
    ) -> Order:
        """Place an order in an order-book market, and wait until it is on the ledger.

        Args:
            start: start of the slot, with a time zone.
            side: `bid` to buy, or `offer` to sell.
            energy_wh: energy to trade, at least 1 Wh.
            price_micro_per_kwh: quote in millionths of the currency; 12 cents are 120_000.
            limit_micro_per_kwh: worst price that you accept in the second stage of `auction`; by
                default, the quote.
        """
        check_types(start=(start, datetime), side=(side, str))
        checks = (
            (
                "start",
                start,
                start.tzinfo is not None and start.timestamp() >= 0,
                "a time with a time zone",
            ),
            ("side", side, side in {"bid", "offer"}, "'bid' or 'offer'"),
            ("energy_wh", energy_wh, _is_quantity(energy_wh, 1), "a positive integer"),
            (
                "price_micro_per_kwh",
                price_micro_per_kwh,
                _is_quantity(price_micro_per_kwh, 0),
                "an integer from 0",
            ),
        )
        if problems := [
            Problem(name, f"{value!r} is not allowed; give {expected}")
            for name, value, is_valid, expected in checks
            if not is_valid
        ]:
            raise InputError(problems)
        start_s, price = int(start.timestamp()), price_micro_per_kwh
        limit = price if limit_micro_per_kwh is None else limit_micro_per_kwh
        if not _is_quantity(limit, 0) or (limit < price if side == "bid" else limit > price):
            allowed = f"{price}" if side == "bid" else f"0 to {price}"
            text = f"{limit!r} is not allowed with this quote; give an integer from {allowed}"
            raise InputError([Problem("limit_micro_per_kwh", text)])

        async def send(server: Server, signer: Signer) -> Order:
            now_ms = int(signer.market.now_s * MS_PER_S)
            payload = OrderPayload(Side[side.upper()], price, energy_wh, limit, now_ms)
            body = PlaceOrder(signer.market.market, start_s)
            nonce = await _send(server, signer, Kind.ORDER, body, payload)
            return Order(start_s, nonce, side, energy_wh, price)

        return self._call(send)

    def cancel_order(self, order: Order) -> None:
        """Cancel an order before its gate closes."""
        check_types(order=(order, Order))

        async def send(server: Server, signer: Signer) -> None:
            body = CancelOrder(signer.market.market, order.start_s, order.number)
            await _send(server, signer, Kind.CANCEL, body, None)

        self._call(send)

    def rotate_key(self) -> bytes:
        """Replace the member's key, in a market and in its file; return the new public key.

        If the call is interrupted, call it again.
        """
        return self._call(
            lambda server, signer: rotate_key(server, signer.market, self._member, self._file)
        )

    def fetch_contracts(self) -> Contracts:
        """Fetch the member's contracts in an organiser's market, and the offers open to it."""
        return self._call(
            lambda server, signer: signer.send_signed(server, CONTRACTS_PATH, Contracts),
            needs_trading=False,
        )

    def offer_share(
        self,
        share_ppm: int,
        price_micro_per_kwh: int,
        first_day: date,
        *,
        notice_days: int,
        last_day: date | None = None,
        buyer: str = "",
        plant: str = "",
        through_organiser: bool = False,
    ) -> Contract:
        """Offer a share of a plant's feed-in; the arguments are fields of `Contract`.

        `plant` can be left out if there is only one.
        """
        check_types(first_day=(first_day, date), last_day=(last_day, date | None))

        def build(contracts: Contracts) -> ShareOffer:
            terms = SupplyTerms(
                choose_point("plant", contracts.ledger_ids.get(plant, plant), contracts.plants),
                share_ppm,
                price_micro_per_kwh,
                first_day.isoformat(),
                last_day.isoformat() if last_day else OPEN_END,
                notice_days,
                buyer,
                int(through_organiser),
                contracts.clauses,
            )
            return ShareOffer(contracts.today.isoformat(), terms)

        return self._sign_step(Kind.OFFER_SHARE, build)

    def withdraw_offer(self, offer: Contract) -> None:
        """Withdraw an open offer."""
        check_types(offer=(offer, Contract))
        self._sign_step(Kind.WITHDRAW_SHARE, lambda now: ContractStep(*offer.identify(now.today)))

    def accept_offer(self, offer: Contract, first_day: date, point: str = "") -> Contract:
        """Accept exactly the terms of `offer`. `point` can be left out if there is only one."""
        check_types(offer=(offer, Contract), first_day=(first_day, date))

        def build(contracts: Contracts) -> ShareAcceptance:
            chosen = choose_point("point", contracts.ledger_ids.get(point, point), contracts.points)
            details = chosen, first_day.isoformat()
            return ShareAcceptance(*offer.identify(contracts.today), offer.build_terms(), *details)

        return self._sign_step(Kind.ACCEPT_SHARE, build)

    def change_price(
        self, contract: Contract, price_micro_per_kwh: int, first_day: date, *, reason: str = ""
    ) -> Contract:
        """Announce a new price without VAT. Give a reason for an increase; the buyer sees it."""
        check_types(contract=(contract, Contract), first_day=(first_day, date))
        details = first_day.isoformat(), price_micro_per_kwh, reason
        return self._sign_step(
            Kind.CHANGE_SUPPLY_PRICE,
            lambda now: PriceNotice(*contract.identify(now.today), *details),
        )

    def end_contract(
        self, contract: Contract, last_day: date, *, by_agreement: bool = False
    ) -> Contract:
        """Give notice, or sign an earlier last day, which applies once both have signed it."""
        check_types(contract=(contract, Contract), last_day=(last_day, date))
        details = last_day.isoformat(), int(by_agreement)
        return self._sign_step(
            Kind.END_SUPPLY, lambda now: EndNotice(*contract.identify(now.today), *details)
        )

    def _sign_step(self, kind: Kind, build: Callable[[Contracts], Wire]) -> Contract:
        return self._call(
            lambda server, signer: send_step(server, signer, kind, build), needs_trading=False
        )

    @starts_a_loop
    def _call[Result](
        self, action: Callable[[Server, Signer], Awaitable[Result]], *, needs_trading: bool = True
    ) -> Result:
        async def connect() -> Result:
            async with Server(self._address) as server:
                market = await server.market()
                if needs_trading and market.start_s is None:
                    text = "is not a market with trading members; check the address"
                    raise InputError([Problem(server.address, text)])
                signer = Signer(self._member, self._key, market, self._file.find_key)
                result = await action(server, signer)
                self._key = signer.key
                return result

        return asyncio.run(connect())


def _is_quantity(value: object, minimum: int) -> bool:
    return type(value) is int and minimum <= value <= QUANTITY_MAX


def _check_validators(names: Sequence[str]) -> list[str]:
    """Return the names, or raise InputError for one that no transaction could carry."""
    try:
        return msgspec.convert(names, list[Name])
    except msgspec.ValidationError as error:
        text = f"{names!r} is not a list of validators' names; the Ledger page has them"
        raise InputError([Problem("validators", text)]) from error


async def _send(
    server: Server, signer: Signer, kind: Kind, body: Wire, payload: Wire | None
) -> int:
    """Send one transaction and return its nonce; raise InputError if it is rejected."""
    verdict = Verdict.NONCE_USED
    for _ in range(_SEND_ATTEMPTS):
        nonce = await signer.last_nonce(server) + 1
        try:
            (verdict,) = await server.submit([signer.sign(nonce, kind, body, payload)])
        except ServerError as error:
            if error.status in _REJECTED:
                raise
            # The server's advice is to send the same bytes again, but a new call signs anew.
            text = (
                f"{error}\nThe change may still take effect. A repeated call is a new transaction, "
                "so look at the account first, once the ledger runs again."
            )
            raise ServerError(text, error.wait_s, error.status) from error
        if verdict == Verdict.ACCEPTED:
            return nonce
        if verdict != Verdict.NONCE_USED:  # The member's running agent signs with the same key.
            break
    text = f"the market rejected it: {verdict.name.lower().replace('_', ' ')}"
    if isinstance(body, PlaceOrder | CancelOrder):
        text += await advise_on_order(server, signer, verdict, body.slot_start_s)
    raise InputError([Problem(kind.name.lower().replace("_", " "), text)])
