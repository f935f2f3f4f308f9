"""An in-memory ledger whose validators trade and earn score for consensus participation."""

from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Any

import msgspec
from tests.support.ledger_harness import (
    DAY,
    LENGTH_S,
    MARKET,
    SLOT,
    TARIFF,
    Bench,
    Signed,
    decided_by,
)

from gridpact.core.model import AccountMode, Phase
from gridpact.ledger.kernel.envelope import countersign
from gridpact.ledger.rules.genesis import PAPER_SCORING
from gridpact.ledger.rules.keys import score_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.scores.participation import ReportParticipation, acknowledgement, waited_for
from gridpact.ledger.settlement.score_parts import ScoreParts
from gridpact.node import SimulatedKeys

DECIDING = ("ann", "bob", "cid", "dan", "eve")
SCORING = msgspec.structs.replace(PAPER_SCORING, participation_permille=300)


def report(
    bench: Bench,
    leader: str,
    *names: str,
    number: int,
    sender: str = "",
    said: Sequence[bytes] = (),
    keys_of: Mapping[str, str] = MappingProxyType({}),
    listed: Sequence[str] = (),
    chain: bytes = b"",
) -> Signed:
    """Sign a report of the validators that acknowledged a leader's decision.

    Args:
        bench: The ledger.
        leader: The leader of the round.
        names: The acknowledging validators.
        number: The round number.
        sender: The sender of the report; by default the leader.
        said: Overrides the statement that each validator signs.
        keys_of: Maps a validator to the party whose key signs in its place.
        listed: Overrides the names that the leader signs.
        chain: Overrides the genesis hash in all countersignatures.
    """

    def sign(name: str, statement: bytes) -> bytes:
        key = bench.keys.pair(keys_of.get(name, name))[1]
        return countersign(chain or bench.application.genesis_hash, key, statement)

    said = said or [acknowledgement(MARKET, number, leader)] * len(names)
    body = ReportParticipation(
        MARKET,
        number,
        leader,
        sign(leader, waited_for(MARKET, number, list(listed or names))),
        [(name, sign(name, acknowledged)) for name, acknowledged in zip(names, said, strict=True)],
        0,
    )
    return bench.write(sender or leader, Kind.PARTICIPATION, body)


class ParticipationBench(Bench):
    """A ledger with five member validators, before the end of the first settlement round."""

    def __init__(self) -> None:
        keys = SimulatedKeys(7)
        genesis = decided_by(DECIDING, keys)
        first, second = genesis.markets
        markets = [msgspec.structs.replace(first, scores=SCORING), second]
        super().__init__(msgspec.structs.replace(genesis, markets=markets), keys)
        self.join(*DECIDING, mode=AccountMode.POSTPAID)
        self.rounds = 0

    def end_round(self) -> None:
        """Let a billing day of one slot pass in which nobody trades."""
        first_s = SLOT + self.rounds * LENGTH_S
        day = DAY if not self.rounds else f"day-{self.rounds}"
        self.open(first_s=first_s, prices=msgspec.structs.replace(TARIFF, billing_day=day))
        self.walk(Phase.DELIVERED, first_s=first_s)
        self.accept(*(self.reading(name, slot_s=first_s) for name in DECIDING))
        self.walk(Phase.FINAL, first_s=first_s)
        self.rounds += 1

    def report(self, leader: str, *names: str, **more: Any) -> Signed:
        """Sign a participation report, by default for the last round that ended."""
        return report(self, leader, *names, **{"number": self.rounds, **more})

    def part(self, name: str) -> int:
        """W_g in millionths of a point."""
        key = score_key(name, MARKET)
        held = self.value(key, ScoreParts) if self.entry(key) is not None else None
        return 0 if held is None else held.participation_micro
