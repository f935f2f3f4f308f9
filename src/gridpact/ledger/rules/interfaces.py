"""Interfaces between the ledger, its transaction handlers and its market mechanisms.

They share a module because they refer to each other: a mechanism brings handlers, and a handler
looks up its market's mechanism. `docs/extending.md` shows how to implement them.
"""

from __future__ import annotations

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
from gridpact.ledger.rules.transactions import CancelOrder, Claim
from gridpact.ledger.settlement.score_parts import ScoreParts
from gridpact.ledger.settlement.scores import Board, Delivery

RULES_VERSION = 5
"""Newest version of the rules: what kinds, mechanisms and effects there are."""
RELEASED_RULES = 4
"""Version of the rules that chains with a genesis file of version 3 keep for ever."""
KNOWN_RULES = range(RELEASED_RULES, RULES_VERSION + 1)
"""Versions of the rules that this gridpact can run."""


@dataclass(slots=True)
class Rules:
    """What holds on a chain, in the form that handlers ask for."""

    genesis: Genesis
    kinds: Mapping[int, KindRule]
    mechanisms: Mapping[str, Mechanism]
    leaves: Mapping[str, Leaf]
    before_final: tuple[BeforeFinal, ...] = ()
    """What registers keep of slots that are about to become final."""
    score_parts: tuple[ScorePart, ...] = ()
    """What registers give to members' scores at the end of a settlement round."""
    markets: dict[str, Market] = field(init=False)
    places: dict[str, int] = field(init=False)
    """Of each market in the genesis file, as the clock counts them."""

    def __post_init__(self) -> None:
        """Look everything up once."""
        self.markets = {market.market: market for market in self.genesis.markets}
        self.places = {name: place for place, name in enumerate(self.markets)}

    @property
    def aligned(self) -> bool:
        """Whether slots start at multiples of their length, as in genesis files of version 3."""
        return self.genesis.version == 3

    def mechanism(self, market: str) -> Mechanism:
        """Return what kind of market this is."""
        return self.mechanisms[self.markets[market].mechanism]


class Call(msgspec.Struct):
    """One transaction being executed."""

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
    """salt || payload, or empty."""
    chain: bytes
    """Genesis hash."""
    signed: Callable[[bytes, bytes, bytes], bool]
    """Tell whether a public key has signed some data, given its signature."""

    def countersigned(self, public_key: bytes, statement: bytes, signature: bytes) -> bool:
        """Tell whether a public key has signed a statement for this chain."""
        return self.signed(public_key, countersign_digest(self.chain, statement), signature)

    def wait(self) -> None:
        """Put the transaction among the claims that the next barrier decides.

        Registrations, keys, roles, deposits and tariffs would let the order of transactions
        inside a phase matter; as claims they do not.
        """
        claim = Claim(
            self.envelope.kind,
            self.body.submitted_ms,  # type: ignore[attr-defined]  # each kind that waits has it
            self.envelope.public,
            b"" if self.payload is None else encode(self.payload),
        )
        salt = self.sealed[:SALT_BYTES] if self.sealed else sha256(self.transaction_id)
        self.draft.put(claim_key(self.sender, self.envelope.nonce), claim, salt)


@dataclass(frozen=True, slots=True)
class Claimed:
    """One claim taking effect at a barrier."""

    rules: Rules
    draft: Draft
    sender: str
    salt: bytes
    """Of the claim's payload."""
    nonce: int = 0
    """Of the transaction that waited."""


BeforeFinal = Callable[[Draft, Rules, Market, range], None]
"""Read slots, given their starts, while readings and contracts are still in the state."""
ScorePart = Callable[[Draft, Rules, Board], Mapping[str, ScoreParts]]
"""Return the board with one part of each member's score as the register has it."""
Handler = Callable[[Call, Any, Any], Verdict]
"""Judge a transaction with its body and payload, and write what it changes."""
Effect = Callable[[Claimed, Any, Any], Verdict]
"""Apply a claim with its body and payload; it may still be refused."""
Entering = Callable[[Draft, str, Any], None]
"""Write what an accepted claim, given its sender and body, changes about parties and meters."""


def nobody(_: Wire) -> tuple[str, ...]:
    """Say that a payload is about its sender alone."""
    return ()


@dataclass(frozen=True, slots=True)
class KindRule:
    """One kind of transaction: who may send it, what it does and when."""

    roles: Role
    """The sender holds at least one of these; no role: any registered party."""
    handler: Handler
    """The types of its parameters are the shapes of body and payload."""
    effect: Effect | None = None
    """With one, what the handler accepts waits for the next barrier, and this is done there."""
    rank: int = 0
    """Order of effects at a barrier. Ranks of released kinds never change."""
    enters: Entering | None = None
    """Of kinds that change parties or meters; replayed by itself where payloads are gone."""
    since: int = RELEASED_RULES
    """Version of the rules from which on the kind exists."""
    contradicts: Callable[[Draft, Rules, Any, Any], bool] | None = None
    """Whether the state, with body and payload, shows that an honest sender would have sent
    something else: no honest replica votes for a block with it."""
    names: Callable[[Any], Collection[str]] = nobody
    """Members whom a payload is about besides the sender: it goes when any of them is forgotten."""
    body: type[Wire] = field(init=False)
    payload: type[Wire] | None = field(init=False)

    def __post_init__(self) -> None:
        """Read the shapes off the handler."""
        _, body, payload, _ = get_type_hints(self.handler).values()
        object.__setattr__(self, "body", body)
        object.__setattr__(self, "payload", None if payload is NoneType else payload)


def rules_version(rules: Rules, draft: Draft) -> int:
    """Return the version of the rules that is in force."""
    raised = draft.get(RULES, RulesInForce)
    return rules.genesis.app_version if raised is None else raised.version


def latest_closed_s(rules: Rules, clock: Clock, body: Wire) -> int:
    """Start of the latest slot whose gate has closed: in the body's market, or in any."""
    market = getattr(body, "market", "")
    place = rules.places.get(market)
    return max(clock.closed_s) if place is None else clock.closed_s[place]


def slots_of_range(rules: Rules, market: Market, first_start_s: int, slots: int) -> range | None:
    """Return the starts of a range of slots.

    Returns:
        None when it is misaligned where slots are aligned, longer than the limits allow, or ends
        beyond 64 bits.
    """
    length_s = market.slot_length_s
    end_s = first_start_s + slots * length_s
    too_long = slots > rules.genesis.limits.slots_per_phase or not fits_int64(end_s)
    if too_long or (rules.aligned and first_start_s % length_s):
        return None
    return range(first_start_s, end_s, length_s)


Step = Callable[[Draft, Market, int, SlotState], SlotState]
"""Move a slot, given its start, one phase on and return its new public state."""
Steps = Mapping[tuple[Phase, Phase], Step]
"""(phase before, phase asked for) -> step. A pair that goes back, such as from `cleared` to `open`,
gives a slot another gate."""


class Sale(NamedTuple):
    """Energy that one member sold to another in a slot."""

    trade: int | None
    """Number of the trade in its slot, as bills name it; None where energy is shared without."""
    seller: str
    buyer: str
    energy_wh: int


class EndedRound(NamedTuple):
    """A billing day whose last slot is final, where members have scores."""

    tariff: SlotTariff
    """Of one of its slots: names day and region."""
    before: Board
    after: Board
    """Once its contracts have moved scores."""
    traders: Collection[str]
    """Who had contracts in it."""
    defaulters: Collection[str]
    """Who of them kept less than the tolerance excuses."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Mechanism:
    """One kind of market, as every replica computes it."""

    name: str
    """As in genesis files and on the command line."""
    rules: type[Wire]
    """What a genesis file fixes about such a market."""
    steps: Callable[[Market], Steps]
    """All ways from `open` to `final`."""
    cancel: Callable[[Call, CancelOrder], bool]
    """Take back the sender's order of this nonce; False when there is none."""
    residual_wh: Callable[[Draft, str, int, SlotState], int]
    """How far a slot, given market and start, is from every traded Wh having two sides."""
    purchases_wh: Callable[[Draft, Market, int, SlotState], Mapping[str, tuple[int, int]]]
    """(from members, from outside): what each member bought and used in a slot, given its start,
    by the latest readings. Contractual carbon follows it."""
    sales: Callable[[Draft, Market, int, SlotState], Sequence[Sale]] = lambda *_: ()
    """What members sold to each other in a settled slot, given its start, by the latest readings,
    in the order of trades. Certificates follow it, and money of corrections after `final`."""
    unmetered_wh: Callable[[Draft, str, int, str, list[Reading]], int] = lambda *_: 0
    """Net injection of a member in a slot that its meters do not see."""
    kinds: Mapping[int, KindRule] = field(default_factory=dict)
    leaves: tuple[Leaf, ...] = ()
    """What it holds in the state besides what all markets have."""
    deliveries: Callable[[Draft, Market, int, SlotState], Sequence[Delivery]] = lambda *_: ()
    """What came of each contract of a slot, given its start, by the latest readings; scores follow
    it."""
    end_round: Callable[[Draft, Market, EndedRound], None] = lambda *_: None
    """Settle what is owed for a whole billing day."""
    problems: Callable[[Market], list[str]] = lambda _: []
    """What does not fit together in its rules."""
    audit: Callable[[State, Iterable[str]], list[str]] = lambda *_: []
    """Return the violations of the market's own invariants, given the keys that a block changed."""
    any_tariff: Callable[[Market], bool] = lambda _: False
    """Whether slots may have prices that leave members no room to trade."""
    since: int = 5
    """Version of the rules from which on it exists."""
