"""The verification of a contract's PDF, and its result for the terminal."""

from decimal import Decimal
from typing import TYPE_CHECKING

import typer

from gridpact.apps.cli.output import print_json
from gridpact.apps.cli.proofs.statement_text import plain
from gridpact.community.contracts.proof import verify_contract
from gridpact.core.text.translation import Translator
from gridpact.ledger.kernel.check_code import digits_from
from gridpact.ledger.supply.types import (
    OPEN_END,
    WHOLE_PPM,
    PriceNotice,
    ShareAcceptance,
    ShareOffer,
)

if TYPE_CHECKING:
    from gridpact.community.contracts.proof import Payload


def print_verified_contract(data: bytes, code: str, *, as_json: bool) -> None:
    """Verify a contract's proof and print its signed steps; raise ProofError if it is invalid."""
    verified = verify_contract(data, digits_from(code, "--root"))
    contract = f"{verified.acceptance.seller}.{verified.acceptance.number}"
    if as_json:
        steps = [
            {"party": party, "transaction": transaction.hex(), "signed": plain(payload)}
            for party, transaction, payload in verified.steps
        ]
        facts = {
            "ok": True,
            "trusted": "root",
            "height": verified.height,
            "currency": verified.currency,
            "unchecked": ["names", "addresses", "other_changes", "page"],
        }
        print_json(facts | {"contract": contract, "steps": steps})
        return
    typer.echo(f"proof ok: under the block hash {verified.root.hex()} (block {verified.height})")
    typer.echo(f"Contract {contract} has these signatures:")
    translator = Translator("en", currency=verified.currency)
    for party, _, payload in verified.steps:
        typer.echo(f"  {payload.signed_day} {party} {_describe(payload, translator)}")
    typer.echo(
        "Compare them with the printed page. The proof covers no names or addresses, and does not "
        "show that there are no other changes."
    )


def _describe(payload: Payload, translator: Translator) -> str:
    if isinstance(payload, ShareOffer):
        terms = payload.terms
        until = "on" if terms.last_day == OPEN_END else f"to {terms.last_day}"
        payment = "through the organiser" if terms.through_organiser else "directly"
        return (
            f"offers {Decimal(100 * terms.share_ppm) / WHOLE_PPM} % of {terms.plant} at "
            f"{translator.format_cents_per_kwh(terms.price_micro_per_kwh)} without VAT, from "
            f"{terms.first_day} {until}; notice period in days: {terms.notice_days}; paid "
            f"{payment}; text {terms.clauses}"
        )
    if isinstance(payload, ShareAcceptance):
        return f"accepts these terms for {payload.point} from {payload.first_day}"
    if isinstance(payload, PriceNotice):
        price = translator.format_cents_per_kwh(payload.price_micro_per_kwh)
        reason = f"; reason: {payload.reason!r}" if payload.reason else ""
        return f"changes the price to {price} from {payload.first_day}{reason}"
    if payload.by_agreement:
        return f"agrees to end the contract after {payload.last_day}, if the other party signs too"
    return f"ends the contract after {payload.last_day}"
