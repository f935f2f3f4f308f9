"""The demo of WANG24."""

from gridpact.core.text.translation import Message
from gridpact.lab.demo_village.fuel_plants import FuelPlant
from gridpact.lab.demo_village.presets.preset import HomeRole, Preset

WANG24 = Preset(
    paper="WANG24",
    author="Wang et al.",
    title="An Exploration of the Optimization of Distributed Power Transaction Models Based on "
    "Blockchain",
    sentence=Message(
        "Homes trade in a two-stage auction, and their scores elect the delegates that propose "
        "blocks."
    ),
    watch=(
        Message("Stage 1 trades until supply and demand cross."),
        Message("Stage 2 adds trades at the mean price of stage 1."),
        Message("The delegates with the most points take turns to propose."),
    ),
    cards=("crossing", "turn", "stages", "prices", "trades"),
    suggested_homes={
        14: HomeRole(Message("Seller and its sales"), "/me/trading?side=sell"),
        19: HomeRole(Message("Buyer and its bids"), "/me/contracts"),
    },
    engine="score-dpos",
    voting="delegates",
    instructions={
        # These quotes miss the first stage, and their limits let them trade in the second.
        3: {"sell_quote": 23, "sell_above": 10},
        65: {"sell_quote": 21, "sell_above": 12},
        19: {"buy_quote": 11, "buy_below": 25},
        20: {"buy_quote": 12, "buy_below": 23},
        # The other sellers ask for more than those two buyers quote, so that stage 2 has demand.
        14: {"sell_quote": 15},
        34: {"sell_quote": 12.5},
        48: {"sell_quote": 16, "sell_above": 13},
        56: {"sell_quote": 13.5},
        81: {"sell_quote": 17},
    },
    own_quotes=(1, 17, 18, 47, 59, 79, 90),
    fuel_plants={48: FuelPlant("gas", 6000, (*range(6), *range(19, 24)))},  # It sells at night.
)
