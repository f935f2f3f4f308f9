"""What a chain starts from, in the one form that everything works with.

Files of each version are read and written by `ledger.app.genesis_files`; the shapes that released
files have are in `genesis3` and `genesis4`.
"""

from __future__ import annotations

import dataclasses
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.core.codec import Name, Natural, PositiveQuantity, PublicKey, Wire
from gridpact.core.model import CarbonRules
from gridpact.ledger.settlement.score_parts import (
    GENERATOR_FACTORS,
    PERMILLE,
    POINT_MICRO,
    PartMicro,
)
from gridpact.ledger.settlement.scores import PAPER_RULES


class GenesisParty(Wire, frozen=True):
    """A party that is there from the start."""

    party: Name
    public_key: PublicKey
    roles: Natural
    """Sum of `Role` values."""


class Validator(Wire, frozen=True):
    """A party that decides, with its voting weight in the first settlement round."""

    party: Name
    weight: PositiveQuantity


class Limits(Wire, frozen=True):
    """Caps that keep one sender from filling everybody's disk."""

    envelope_bytes: PositiveQuantity
    payload_bytes: PositiveQuantity
    block_transactions: PositiveQuantity
    slots_per_phase: PositiveQuantity
    """Most slots that one phase or tariff transaction may cover."""


class FallbackRule(Wire, frozen=True):
    """When validators may move a phase although the operator is silent."""

    quorum: PositiveQuantity
    """This many validators must ask for the same."""
    delay_s: Natural
    """`not_before` of such a phase lies at least this long after the slot's end."""


PARTICIPATION_MAX = GENERATOR_FACTORS.participation_permille
"""Thousandths: all factors sum to 1 then."""


class Scoring(Wire, frozen=True):
    """Numbers of the formulas of scores; `ledger.settlement.scores.ScoreRules` explains each."""

    smallest_permille: Annotated[int, Meta(ge=0, le=PERMILLE - 1)]
    step_micro: PartMicro
    decay_every: PositiveQuantity
    decay_micro: Annotated[int, Meta(ge=0, le=POINT_MICRO)]
    tolerance_permille: Annotated[int, Meta(ge=0, le=PERMILLE)]
    participation_permille: Annotated[int, Meta(ge=0, le=PARTICIPATION_MAX)]
    """gamma, how much taking part in decisions counts; 0: nobody reports it."""


PAPER_SCORING = Scoring(**dataclasses.asdict(PAPER_RULES), participation_permille=0)


class Market(msgspec.Struct, frozen=True):
    """One market, fixed for the life of the chain."""

    market: str
    slot_length_s: int
    mechanism: str
    """Name of a folder of `mechanisms`."""
    rules: Wire
    """Of that mechanism."""
    carbon: CarbonRules | None = None
    """None: no carbon is allotted."""
    scores: Scoring | None = None
    """None: members have no scores."""


class Genesis(msgspec.Struct, frozen=True):
    """Everything that all replicas must agree on before the first block."""

    version: int
    """Of the file: 3 or 4."""
    app_version: int
    """Of the rules that hold from the first block on."""
    chain: str
    currency: str
    network: str
    """Reference of the network model; empty without one."""
    previous: bytes
    """Record hash that an older chain ended with; empty for a new one."""
    markets: list[Market]
    parties: list[GenesisParty]
    validators: list[Validator]
    limits: Limits
    fallback: FallbackRule
    voting: str = "fixed"
    """One of `voting.POLICIES`: what a settlement round does to the weights of the validators."""
    released: Wire | None = None
    """The file as it was read, where an older version wrote it: its hash names the chain."""


Currency = Annotated[str, Meta(pattern=r"^[A-Z]{3}\Z")]
PreviousHash = Annotated[bytes, Meta(max_length=32)]

DEFAULT_LIMITS = Limits(
    envelope_bytes=4096, payload_bytes=65536, block_transactions=10_000, slots_per_phase=4096
)
