"""The description of a proposal to move, for the validators that vote on it."""

from datetime import date
from enum import Enum
from typing import TYPE_CHECKING

from msgspec.structs import asdict

from gridpact.community.governance.printable import make_printable
from gridpact.community.trading.terms import format_terms, join_terms
from gridpact.community.trading.validators import VOTING_POLICIES
from gridpact.core.codec import CodecError, decode
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.core.user_functions import FUNCTION_PREFIX
from gridpact.ledger.app import genesis4
from gridpact.node.engine.identity import COMETBFT

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gridpact.ledger.policy.moves import MoveChanges, MoveProposal
    from gridpact.ledger.rules.genesis import Market


def read_proposed_market(changes: MoveChanges) -> Market | None:
    """Return the successor's market, or None if this installation cannot read it."""
    try:
        market = decode(genesis4.Market, changes.market)
        is_function = market.mechanism.name.startswith(FUNCTION_PREFIX)  # only for simulations
        return None if is_function else genesis4.read_market(market)
    except CodecError, InputError, KeyError:
        return None


def name_voting(policy: str) -> str:
    """Return the word of `--voting` for a policy of the genesis file."""
    return next((word for word, name in VOTING_POLICIES.items() if name == policy), policy)


def describe_move(proposal: MoveProposal) -> Iterator[Message]:
    """Describe every choice of a move, and why its last attempt failed."""
    changes = proposal.changes
    yield Message(
        "Move to a new ledger with the engine {engine} and the voting method “{voting}”",
        engine=changes.engine,
        voting=name_voting(changes.voting),
    )
    if changes.engine == COMETBFT:
        yield Message("Each validator needs CometBFT, and must also open the port after its own")
    market = read_proposed_market(changes)
    for terms in changes.terms:
        yield Message(
            "Open the market {market} on {day}, or on the day after the move if that is later. "
            "Once this is approved, no other market opens a further day.",
            market=market.mechanism if market else "?",
            day=date.fromisoformat(terms.first_day),
        )
        values = make_printable(join_terms(format_terms(terms)))
        yield Message("Market terms, in cents per kWh: {values}", values=values)
        if market is not None:
            yield Message("Market rules: {values}", values=_join(_list_rules(market)))
    if changes.certificates:
        scheme = make_printable(changes.certificates)
        yield Message("Issue green certificates under the scheme {scheme}", scheme=scheme)
    if proposal.failure:
        failure = make_printable(proposal.failure)
        yield Message("The last attempt was cancelled by {failure}", failure=failure)


def _list_rules(market: Market) -> dict[str, object]:
    values: dict[str, object] = {"slot_minutes": market.slot_length_s // 60}
    for rules in filter(None, (market.rules, market.carbon, market.scores)):
        for key, value in asdict(rules).items():
            values[key] = value.name.lower() if isinstance(value, Enum) else value
    return values if market.deviations is None else values | {"deviations": 1}


def _join(values: Mapping[str, object]) -> str:
    return make_printable(" ".join(f"{key}={value}" for key, value in values.items()))
