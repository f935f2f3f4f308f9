"""Storage of a participant's sealed orders and their deposits."""

from gridpact.core.model import Seal, SlotSeals
from gridpact.ledger.kernel import Leg, account_key
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.transactions import CancelOrder


def seals_key(sender: str, market: str, start_s: int) -> str:
    """State key of a participant's sealed orders in one slot."""
    return position_key("seals", sender, market, start_s)


def seals_of(call: Call, market: str, start_s: int) -> list[Seal]:
    """Return the sender's sealed orders in one slot, by nonce."""
    stored = call.draft.get(seals_key(call.sender, market, start_s), SlotSeals)
    return stored.seals if stored is not None else []


def store_seals(call: Call, market: str, start_s: int, seals: list[Seal]) -> None:
    """Replace the sender's sealed orders in one slot."""
    key = seals_key(call.sender, market, start_s)
    call.draft.put_or_delete(key, SlotSeals(seals) if seals else None)


def cancel_seal(call: Call, body: CancelOrder) -> bool:
    """Cancel a sealed order and release its deposit; return False if the nonce is unknown."""
    seals = seals_of(call, body.market, body.slot_start_s)
    for seal in seals:
        if seal.nonce == body.order_nonce:
            deposit = seal.deposit_nano
            call.draft.post(Leg(account_key(call.sender), deposit, -deposit))
            remaining = [other for other in seals if other is not seal]
            store_seals(call, body.market, body.slot_start_s, remaining)
            return True
    return False
