"""The variants of the demo: the whole village, and a part of it for each paper's market."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from gridpact.community.demo_guard import DEMO
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping
    from pathlib import Path


@dataclass(frozen=True, kw_only=True)
class Preset:
    """The market, the engine and the members of a demo. Homes are named by their numbers."""

    paper: str = ""
    """Key of the paper; empty for the plain demo."""
    market: str = "auction"
    terms: Mapping[str, str] = field(default_factory=dict)
    first_hour: int = 0
    """Hour of the first day before which slots lapse, where trading them would delay the start."""
    allowances: Mapping[str, str] = field(default_factory=dict)
    """Terms of the carbon allowances; empty for none."""
    engine: str
    voting: str = "fixed"
    one_way_ms: int = 120
    """The validators' bound on a message's delay. They share one computer, on which all of them
    execute the end of a day at the same time, so BFT engines wait six seconds for a proposer."""
    parent_engine: str = ""
    """Engine of the parent chain's validators; empty if one node keeps it."""
    homes: Collection[int] = (1, 3, 14, 17, 18, 19, 20, 34, 47, 48, 56, 59, 65, 79, 81, 90)
    """The members. These live in all streets, and have six plants, so that sums are public."""
    own_quotes: Collection[int] = ()
    """Homes that draw quotes of their own."""
    instructions: Mapping[int, Mapping[str, Any]] = field(default_factory=dict)
    """Standing instructions. A home really has the battery and the generator that they name."""
    cars: Collection[int] = ()
    """Homes whose car charges on spare power."""

    def has_devices(self, number: int) -> bool:
        """Return whether a home has a car, a battery or a generator."""
        given = self.instructions.get(number, {})
        return number in self.cars or "battery" in given or "generator" in given


_ALL_HOMES = range(1, 100)
_BATTERY = {"battery": {"capacity_kwh": 15, "power_kw": 5}}
_SELLER = {"sell_allowances_above": 4}
_BUYER = {"buy_allowances_below": 8, "buy_certificates_below": 3}

PLAIN = Preset(
    engine="score-dpos",
    voting="scores",
    homes=_ALL_HOMES,
    own_quotes=_ALL_HOMES,
    instructions=dict.fromkeys((14, 50, 65), _BATTERY),
)
_PAPERS = (
    Preset(
        paper="XIONG23",
        market="bilateral",
        allowances={"per_day": "3", "trading_days": "1"},
        engine="weighted-raft",
        voting="scores",
        # Members who contract their whole forecast default whenever it was too high.
        instructions={
            3: _SELLER | {"asking_price": 15, "contract_percent": 100},
            34: _SELLER | {"asking_price": 19},
            56: _SELLER | {"asking_price": 16},
            65: _SELLER | {"asking_price": 18, "contract_percent": 80},
            81: _SELLER | {"asking_price": 17, "contract_percent": 100},
            **dict.fromkeys((17, 18, 20), _BUYER),
            **dict.fromkeys((19, 47, 59, 79), _BUYER | {"contract_percent": 100}),
        },
    ),
    Preset(
        paper="WANG24",
        engine="score-dpos",
        voting="delegates",
        # These quotes miss the first stage, and their limits let them trade in the second.
        instructions={
            3: {"sell_quote": 23, "sell_above": 10},
            65: {"sell_quote": 21, "sell_above": 12},
            19: {"buy_quote": 11, "buy_below": 25},
            20: {"buy_quote": 12, "buy_below": 23},
        },
        own_quotes=(17, 47, 56, 79),
    ),
    Preset(paper="SUN23", engine="improved-pbft", parent_engine="ea-dpos"),
    Preset(
        paper="CESDT23",
        market="requests",
        terms={"clearing": "7min"},
        first_hour=17,
        engine="pbft",
        instructions={
            3: _BATTERY | {"sell_above": 14},
            14: {"markup_percent": -10, "sell_above": 11},
            34: {"sell_above": 12},
            56: {"markup_percent": 5, "sell_above": 16},
            65: _BATTERY | {"markup_percent": -5, "sell_above": 13},
            81: {"sell_above": 15},
        },
        cars=(47, 59, 90),
    ),
    Preset(
        paper="AEPS22",
        market="microgrid",
        terms={"clearing": "7min"},
        first_hour=17,
        engine="sdbft",
        one_way_ms=60,  # Each block of this engine waits five times as long.
        homes=(3, 18, 19, 89),
        instructions={
            3: {"battery": {"capacity_kwh": 40, "power_kw": 10}},
            18: {"green": [{"percent": 60, "premium": 6}]},
            19: {"generator": {"power_kw": 4, "cost": 22, "full_load_cost": 40}},
            89: _BATTERY,
        },
    ),
)
PAPERS = {preset.paper: preset for preset in _PAPERS}


def find_preset(paper: str) -> Preset:
    """Return a paper's preset, or the plain one for no name; raise InputError if it is unknown."""
    if not paper:
        return PLAIN
    if paper.upper() not in PAPERS:
        raise InputError([Problem("--paper", f"{paper!r} is not one of: {', '.join(PAPERS)}")])
    return PAPERS[paper.upper()]


def read_preset(folder: Path) -> Preset:
    """Return the preset with which a demo's folder was founded."""
    return find_preset((folder / DEMO).read_text(encoding="utf-8"))
