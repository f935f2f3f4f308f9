"""Interfaces between the ledger, its transaction handlers and its market mechanisms.

They share a module because they refer to each other: a mechanism brings handlers, and a handler
looks up its market's mechanism. `docs/contributing/extending.md` shows how to implement them.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from types import NoneType
from typing import Any, NamedTuple, get_type_hints

import msgspec

from gridpact.core.codec import Wire, encode, sha256
from gridpact.core.model import Clock, Phase, Reading, Role, SlotState, SlotTariff, Verdict
from gridpact.core.units import fits_int64
from gridpact.ledger.kernel import Draft, State
from gridpact.ledger.kernel.envelope import SALT_BYTES, Envelope, countersign_digest
from gridpact.ledger.rules.genesis import Genesis, Market
from gridpact.ledger.rules.keys import RULES, Leaf, RulesInForce, claim_key
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.transactions import CancelOrder, Claim
from gridpact.ledger.settlement.readings import metered_net_wh
from gridpact.ledger.settlement.score_parts import ScoreParts
from gridpact.ledger.settlement.scores import Board, Delivery

RULES_VERSION = 11
"""Latest version of the rules, which determines the available transactions and mechanisms."""
SIMULATION_RULES = 5
"""Version of the chains of experiments, and the oldest one for a scenario of version 1."""
GENESIS3_RULES = 4
"""Version of the rules that chains with a version 3 genesis file keep permanently."""
KNOWN_RULES = range(GENESIS3_RULES, RULES_VERSION + 1)
"""Versions of the rules that this gridpact can run."""


@dataclass(slots=True)
class Rules:
    """A chain's genesis, transaction types, mechanisms and namespaces, indexed for handlers."""

    genesis: Genesis
    kinds: Mapping[int, KindRule]
    mechanisms: Mapping[str, Mechanism]
    leaves: Mapping[str, Leaf]
    before_final: tuple[BeforeFinal, ...] = ()
    """Registry hooks that read slots just before they become final."""
    score_parts: tuple[ScorePart, ...] = ()
    """Registry hooks that update members' scores at the end of a settlement round."""
    markets: dict[str, Market] = field(init=False)
    places: dict[str, int] = field(init=False)
    """Index of each market in the genesis file, and therefore in `Clock.closed_s`."""

    def __post_init__(self) -> None:
        """Build the market indexes."""
        self.markets = {market.market: market for market in self.genesis.markets}
        self.places = {name: index for index, name in enumerate(self.markets)}

    @property
    def aligned(self) -> bool:
        """Whether slots start at multiples of their length, as in genesis files of version 3."""
        return self.genesis.version == 3

    def mechanism(self, market: str) -> Mechanism:
        """Return the mechanism of a market."""
        return self.mechanisms[self.markets[market].mechanism]

    def compute_injection_wh(
        self, draft: Draft, market: str, start_s: int, owner: str, readings: list[Reading]
    ) -> int:
        """Return a member's net injection in a slot, including energy that bypasses its meters."""
        net_wh = metered_net_wh(readings)
        if self.markets[market].community_rules is not None:
            return net_wh  # As in a real market, the meter sits at the connection.
        return net_wh + self.mechanism(market).unmetered_wh(draft, market, start_s, owner, readings)


class Call(msgspec.Struct):
    """The execution context that a transaction handler receives."""

    rules: Rules
    draft: Draft
    envelope: Envelope
    sender: str
    """Party id of the signer."""
    transaction_id: bytes
    roles: Role
    """Roles of the sender."""
    body: Wire
    payload: Wire | None
    sealed: bytes
    """Sealed payload (salt || payload); empty if there is none."""
    chain: bytes
    """Genesis hash."""
    signed: Callable[[bytes, bytes, bytes], bool]
    """Signature verifier, called with a public key, the signed data and the signature."""
    time_s: int = 0
    """Header time of the block. Only markets with a timetable may depend on it."""
    height: int = 0
    """Height of the block. It is recorded in a request for erasure, and decides no verdict."""

    def verify_countersignature(
        self, public_key: bytes, statement: bytes, signature: bytes
    ) -> bool:
        """Return whether `signature` is a valid countersignature of a statement on this chain."""
        return self.signed(public_key, countersign_digest(self.chain, statement), signature)

    def wait(self) -> None:
        """Defer the transaction to the next barrier by storing it as a `Claim`.

        Registrations, keys, roles, deposits and tariffs affect other senders. Applying them
        immediately would make the state depend on the order of transactions within a phase.
        """
        claim = Claim(
            self.envelope.kind,
            self.rules.kinds[self.envelope.kind].priority(self.sender, self.body),
            self.envelope.public,
            b"" if self.payload is None else encode(self.payload),
        )
        salt = self.sealed[:SALT_BYTES] if self.sealed else sha256(self.transaction_id)
        self.draft.put(claim_key(self.sender, self.envelope.nonce), claim, salt)


@dataclass(frozen=True, slots=True)
class DeferredContext:
    """The execution context of a deferred transaction at its barrier."""

    rules: Rules
    draft: Draft
    sender: str
    salt: bytes
    """Salt of the deferred transaction's payload."""
    nonce: int = 0
    """Nonce of the deferred transaction."""
    time_s: int = 0
    """Header time of the barrier's block. The limit on bookings and grid limits use it."""
    cache: dict[str, Any] = field(default_factory=dict)
    """Indexes that consecutive effects of one transaction type share, and must keep up to date."""


BeforeFinal = Callable[[Draft, Rules, Market, range], None]
"""Hook that reads slots, given their starts, before readings and contracts are archived."""
ScorePart = Callable[[Draft, Rules, Board], Mapping[str, ScoreParts]]
"""Hook that returns all members' scores with the registry's own component updated."""
Handler = Callable[[Call, Any, Any], Verdict]
"""Function that validates a transaction's body and payload and stages its writes."""
Effect = Callable[[DeferredContext, Any, Any], Verdict]
"""Function that applies or rejects a deferred transaction; its writes are never rolled back."""
Entering = Callable[[Draft, str, Any], None]
"""Function that applies an accepted deferred transaction's public changes to parties and meters."""


def nobody(_: Wire) -> tuple[str, ...]:
    """Return no members, for payloads that concern only their sender."""
    return ()


@dataclass(frozen=True, slots=True)
class KindRule:
    """The definition of a transaction type: permitted roles, handler and deferred effect."""

    roles: Role
    """Roles of which the sender needs at least one; if empty, any registered party may send."""
    handler: Handler
    """Handler, whose parameter annotations define the types of the body and the payload."""
    effect: Effect | None = None
    """Deferred effect. If set, an accepted transaction is applied by it at the next barrier."""
    rank: int = 0
    """Order of the effect at a barrier, lowest first. Ranks of released types never change."""
    priority: Callable[[str, Any], int] = lambda _, body: getattr(body, "submitted_ms", 0)
    """Returns the order within the type, given sender and body; by default the signed time."""
    enters: Entering | None = None
    """Public part of the effect on parties or meters, replayed alone once payloads are erased."""
    since: int = GENESIS3_RULES
    """Version of the rules that introduced the type."""
    contradicts: Callable[[Draft, Rules, Any, Any], bool] | None = None
    """Predicate that is true if the state shows that an honest sender would not have sent this
    body and payload. Honest replicas do not vote for a block with such a transaction.
    """
    names: Callable[[Any], Collection[str]] = nobody
    """Returns the other members that a payload concerns; erasing any of them erases the payload."""
    body: type[Wire] = field(init=False)
    payload: type[Wire] | None = field(init=False)

    def __post_init__(self) -> None:
        """Derive the body and payload types from the handler's annotations."""
        _, body, payload, _ = get_type_hints(self.handler).values()
        object.__setattr__(self, "body", body)
        object.__setattr__(self, "payload", None if payload is NoneType else payload)


def rules_version(rules: Rules, draft: StateReader) -> int:
    """Return the version of the rules that is in force."""
    raised = draft.get(RULES, RulesInForce)
    return rules.genesis.app_version if raised is None else raised.version


def latest_closed_s(rules: Rules, clock: Clock, body: Wire) -> int:
    """Return the start of the latest closed slot in the body's market, or else in any market."""
    market = getattr(body, "market", "")
    index = rules.places.get(market)
    return max(clock.closed_s) if index is None else clock.closed_s[index]


def slots_of_range(rules: Rules, market: Market, first_start_s: int, slots: int) -> range | None:
    """Return the start times of a range of slots.

    Returns:
        None if the range is misaligned on a chain with aligned slots, exceeds the genesis limit, or
        ends beyond 64 bits.
    """
    length_s = market.slot_length_s
    end_s = first_start_s + slots * length_s
    too_long = slots > rules.genesis.limits.slots_per_phase or not fits_int64(end_s)
    if too_long or (rules.aligned and first_start_s % length_s):
        return None
    return range(first_start_s, end_s, length_s)


Step = Callable[[Draft, Market, int, SlotState], SlotState]
"""Function that advances a slot, given its start, by one phase and returns its public state."""
Steps = Mapping[tuple[Phase, Phase], Step]
"""Phase transitions by (current phase, requested phase). A backward transition, such as from
`cleared` to `open`, reopens the slot's gate.
"""


class Sale(NamedTuple):
    """Energy that one member sold to another in a slot."""

    trade: int | None
    """Trade number within the slot, as on bills; None for energy shared without a trade."""
    seller: str
    buyer: str
    energy_wh: int


class EndedRound(NamedTuple):
    """A scored settlement round: a billing day whose last slot is final."""

    tariff: SlotTariff
    """Tariff of one of the round's slots, which identifies the day and the region."""
    before: Board
    after: Board
    """Scores after the round's deliveries have been applied."""
    traders: Collection[str]
    """Members with contracts in the round."""
    defaulters: Collection[str]
    """Traders whose delivery shortfall exceeded the tolerance."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Mechanism:
    """The deterministic ledger side of a market mechanism."""

    name: str
    """Name used in genesis files and on the command line."""
    rules: type[Wire]
    """Type of the mechanism's parameters in the genesis file."""
    steps: Callable[[Market], Steps]
    """Returns all phase transitions from `open` to `final`."""
    cancel: Callable[[Call, CancelOrder], bool]
    """Cancels the sender's order with the given nonce; returns False if there is none."""
    residual_wh: Callable[[Draft, str, int, SlotState], int]
    """Returns a slot's energy mismatch, given market and start; 0 if every Wh has two sides."""
    purchases_wh: Callable[[Draft, Market, int, SlotState], Mapping[str, tuple[int, int]]]
    """Returns the energy (from members, external) that each member bought and used in a slot,
    according to the latest readings. Market-based carbon is computed from it.
    """
    sales: Callable[[Draft, Market, int, SlotState], Sequence[Sale]] = lambda *_: ()
    """Returns the sales between members in a settled slot, in trade order, according to the latest
    readings. Certificate transfers and payments for corrections after `final` are based on them.
    """
    list_order_nonces: Callable[[Call, str, int], Sequence[int]] = lambda *_: ()
    """Returns the nonces of the sender's orders that `cancel` takes, given market and start."""
    unmetered_wh: Callable[[Draft, str, int, str, list[Reading]], int] = lambda *_: 0
    """Returns a member's unmetered net injection in a slot."""
    kinds: Mapping[int, KindRule] = field(default_factory=dict)
    leaves: tuple[Leaf, ...] = ()
    """State namespaces that the mechanism adds to the core ones."""
    deliveries: Callable[[Draft, Market, int, SlotState], Sequence[Delivery]] = lambda *_: ()
    """Returns each contract's delivery in a slot according to the latest readings, for scoring."""
    end_round: Callable[[Draft, Market, EndedRound], None] = lambda *_: None
    """Settles the amounts that are due per billing day."""
    problems: Callable[[Market], list[str]] = lambda _: []
    """Returns the validation errors of a market's parameters."""
    has_plant_shares: Callable[[Market], bool] | None = None
    """Returns whether members' shares name a plant, if the mechanism divides energy by shares."""
    audit: Callable[[State, Iterable[str]], list[str]] = lambda *_: []
    """Returns the violations of the mechanism's invariants, given the keys changed by a block."""
    any_tariff: Callable[[Market], bool] = lambda _: False
    """Returns whether tariffs without a price spread for local trading are allowed."""
    needs_clearing_window: bool = False
    """Whether solver results or offers arrive between gate closure and clearing."""
    clears_whole_days: bool = False
    """Whether the slots that opened together must be closed and cleared together."""
    window_key: Callable[[str, int], str] | None = None
    """Returns the key of a slot's solver result or call for offers, which a lapse deletes."""
    negative_retail: bool = True
    """Whether the mechanism can settle a slot whose retail price is negative."""
    since: int = 5
    """Version of the rules that introduced the mechanism."""
    has_supply_contracts: Callable[[Market], bool] = lambda _: False
    """Returns whether members sell shares of their feed-in by signed contracts."""
