"""Causes and remedies for orders that the market rejects."""

from gridpact.apps.client.messages import STATE_PATH, MemberState
from gridpact.apps.client.server import Server
from gridpact.apps.client.signer import Signer
from gridpact.core.codec import decode
from gridpact.core.model import SlotState, Verdict
from gridpact.ledger.app.genesis_files import genesis_from_bytes
from gridpact.ledger.rules.keys import slot_key
from gridpact.markets.order_book.ledger.terms import terms_of

_ADVICE = {
    Verdict.TOO_MANY_ORDERS: (
        ". You already have as many orders in this slot as the market allows, including those "
        "of your agent. Find one in fetch_account().orders and remove it with cancel_order()"
    ),
    Verdict.BEYOND_DEVICES: (
        ". With your other offers and sales of this slot, it exceeds the power of your plant and "
        "battery. Offer less, or ask the office to correct their power in the member table"
    ),
    Verdict.BEYOND_GRID_LIMIT: (
        ". With your other orders and trades of this slot, it exceeds the grid operator's limit "
        "for your connection. Order less"
    ),
    Verdict.GATE_CLOSED: ". Orders close before their slot begins; choose a later slot",
    Verdict.MECHANISM_WRONG: ". This market has no order book; use replace_instructions()",
}


async def advise_on_order(server: Server, signer: Signer, verdict: Verdict, start_s: int) -> str:
    """Return the sentences to append to the name of a rejection; empty if there is no advice."""
    if verdict == Verdict.UNKNOWN_SLOT:
        return (
            f". Slots begin every {signer.market.slot_length_s // 60} minutes from midnight, and "
            "exist only once their day has opened; give the start of such a slot, or try later"
        )
    if verdict != Verdict.PRICE_OUT_OF_BAND:
        return _ADVICE.get(verdict, "")
    state = await signer.fetch(server, STATE_PATH, MemberState)
    market = genesis_from_bytes(state.genesis).markets[0]
    slot = state.entries.get(slot_key(market.market, start_s))
    band = terms_of(market).band(decode(SlotState, slot).tariff) if slot else None
    if not band:
        return ". The slot's tariff allows no price; choose another slot"
    return (
        f". Give price_micro_per_kwh from {band[0]:_} to {band[-1]:_}, in millionths of "
        f"{signer.market.currency} per kWh; 12 cents are 120_000"
    )
