"""The genesis of a consortium's successor, which each validator derives from its own ledger."""

from itertools import count
from typing import TYPE_CHECKING, cast

from msgspec.structs import replace

from gridpact.community.governance.move_texts import read_proposed_market
from gridpact.community.office import OFFICE
from gridpact.consensus.engines import NETWORK_ENGINES
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Party, Role
from gridpact.ledger.app.genesis6 import remove_policy
from gridpact.ledger.app.genesis_files import genesis_from_json, genesis_hash, genesis_to_json
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.policy.moves import AGREED_CHAIN
from gridpact.ledger.rules.genesis import GenesisParty, Succession, Validator
from gridpact.ledger.rules.interfaces import rules_version
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.succession.carry_over import list_founders
from gridpact.ledger.succession.types import NOTHING
from gridpact.markets.sharing.days.participation import get_sharing_key
from gridpact.node.engine.identity import COMETBFT
from gridpact.node.replica.folders import check_genesis

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.ledger.policy.moves import ConfirmMove, MoveChanges
    from gridpact.ledger.rules.genesis import Genesis, Seat
    from gridpact.operations.view import LedgerView


def derive_genesis(
    view: LedgerView,
    changes: MoveChanges,
    confirmations: Sequence[tuple[str, ConfirmMove]] = (),
    previous: bytes = NOTHING,
) -> Genesis:
    """Return the successor's genesis. Validators with different releases must get the same bytes.

    Args:
        confirmations: those that froze the chain. Without them, the result is only a trial.
        previous: hash of the block that froze it.

    Raises:
        InputError: no validator could run this successor.
    """
    old = view.genesis
    seats = get_seats(old, view)
    present = old.markets[0]
    market = read_proposed_market(changes)
    if market is None or changes.engine not in NETWORK_ENGINES:
        text = "names a market or an engine that is not installed here"
        raise InputError([Problem("proposal", text)])
    if changes.keeps_market:
        market = replace(present, scores=present.scores or market.scores)
    root = confirmations[0][1].root if confirmations else NOTHING
    genesis = replace(
        remove_policy(old),  # Today's policy arrives with the carried entries.
        app_version=rules_version(rules_of(old), view),
        chain=AGREED_CHAIN,
        network=changes.network,
        previous=previous,
        markets=[replace(market, market=present.market)],
        parties=[_describe_party(view, name, changes) for name in list_founders(old, seats)],
        validators=[Validator(name, 1) for name in seats.list_active()],
        fallback=replace(old.fallback, quorum=len(seats.active) // 2 + 1),
        voting=changes.voting,
        terms=changes.terms or old.terms,
        seats=list(_adapt_seats(seats.active, changes.engine, dict(confirmations))),
        succession=Succession(genesis_hash(old), root, int(get_sharing_key(old, present))),
    )
    if changes.engine != COMETBFT:
        check_genesis(genesis, changes.engine)
    return genesis_from_json(genesis_to_json(genesis), "proposal")


def _describe_party(view: LedgerView, name: str, changes: MoveChanges) -> GenesisParty:
    party = cast("Party", view.party(name))
    roles = party.roles & ~int(Role.WITNESS)  # Today's witness arrives with the carried entries.
    if name == OFFICE and not changes.keeps_market:
        roles |= int(Role.ISSUER)
    return GenesisParty(name, party.public_key, roles)


def _adapt_seats(
    seats: Sequence[Seat], engine: str, confirmations: Mapping[str, ConfirmMove]
) -> Iterator[Seat]:
    """Yield the seats with or without the id and the port of a CometBFT node."""
    taken = {(seat.host, port) for seat in seats for port in (seat.port, seat.node_port)}
    for seat in seats:
        if engine != COMETBFT:
            yield replace(seat, node_id="", node_port=0)
            continue
        port = seat.node_port or next(n for n in count(seat.port) if (seat.host, n) not in taken)
        taken.add((seat.host, port))
        node_id = confirmations[seat.name].node_id if confirmations else seat.name
        yield replace(seat, node_id=node_id, node_port=port)
