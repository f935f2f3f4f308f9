"""Open a slot on a run's ledger, publish an offer, and sign a bilateral contract.

Run `gridpact init village` and `gridpact run village --market bilateral --out out/deals` first.
"""

from contextlib import closing
from datetime import datetime
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

from gridpact.core.codec import Wire
from gridpact.core.model import Phase, Side, SlotTariff
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.kernel.envelope import countersign
from gridpact.ledger.rules.keys import CLOCK, position_key
from gridpact.ledger.rules.transactions import Kind, MovePhase, SetDayTariff
from gridpact.markets.bilateral.offers import ContractOffer
from gridpact.markets.bilateral.terms import ContractBody, ContractTerms, SignedTerms, contract_id
from gridpact.node import LedgerStore, SimulatedKeys
from gridpact.node.client.submission import send, simulated_author
from gridpact.node.client.submitter import TransactionRequest

LEDGER, MARKET, SEED = Path("out/deals/ledger"), "village", 1
NOON_S = int(datetime(2024, 6, 9, 12, tzinfo=ZoneInfo("Europe/Berlin")).timestamp())


def read_state() -> dict[str, Any]:
    """Return the ledger's entries by key."""
    with closing(LedgerStore.open(LEDGER, writable=False)) as store:
        return dict(store.entries())


def send_as(party: str, kind: Kind, body: Wire, payload: Wire | None = None) -> None:
    """Sign a transaction with a party's simulated key, send it, and print the verdict."""
    author = simulated_author(read_state(), party, SEED)
    (verdict,) = send(LEDGER, [TransactionRequest(author, kind, body, payload)])
    print(party, kind.name, verdict.name)


def move_slot(phase: Phase) -> None:
    """Move the slot to a phase, which also applies all deferred transactions."""
    number = read_state()[CLOCK].value.phase + 1
    send_as("operator", Kind.PHASE, MovePhase(MARKET, number, phase, NOON_S, 1, not_before_s=0))


def publish_offer() -> None:
    """Open a slot, since none is open after a run, and let Ben offer 1 kWh at 0.20."""
    prices = SlotTariff(320_000, 80_000, 50_000, "local", billing_day="2024-06-09")
    send_as("price-authority", Kind.DAY_TARIFF, SetDayTariff(MARKET, NOON_S, 1, 3600, prices, 0))
    move_slot(Phase.OPEN)
    offer = ContractOffer(
        MARKET, NOON_S, 1, Side.OFFER, price_micro_per_kwh=200_000, energy_wh=1_000
    )
    send_as("ben", Kind.CONTRACT_OFFER, offer)


def sign_contract() -> None:
    """Let Ada sign a contract at 0.19, and Ben submit it. Only Ben has a plant and can sell."""
    terms = ContractTerms(1, "ben", "ada", price_micro_per_kwh=190_000, energy_wh=[1_000])
    with closing(LedgerStore.open(LEDGER, writable=False)) as store:
        chain = genesis_hash(store.genesis)
    _, key_of_ada = SimulatedKeys(SEED).pair("ada")
    signature = countersign(chain, key_of_ada, contract_id(MARKET, NOON_S, terms))
    send_as("ben", Kind.CONTRACT, ContractBody(MARKET, NOON_S, 0), SignedTerms(terms, signature))
    move_slot(Phase.CLOSED)
    (deal,) = read_state()[position_key("deals", "ben", MARKET, NOON_S)].value.deals
    print(deal.counterparty, deal.energy_wh, deal.price_micro_per_kwh)


if __name__ == "__main__":
    publish_offer()
    sign_contract()
