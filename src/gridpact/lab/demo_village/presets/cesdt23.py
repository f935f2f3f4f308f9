"""The demo of CESDT23."""

from gridpact.core.text.translation import Message
from gridpact.lab.demo_village.presets.preset import BATTERY, HomeRole, Preset

CESDT23 = Preset(
    paper="CESDT23",
    author="Wang et al.",
    title="CE-SDT: A new blockchain-based distributed community energy trading mechanism",
    sentence=Message(
        "Homes request energy, neighbours offer it near a suggested price, and load moves out of "
        "the grid's peak."
    ),
    watch=(
        Message("The suggested price follows recent trades, supply and demand."),
        Message("Grid power is expensive from 17:00 to 21:00."),
        Message("Cars that charge on spare power lower the grid's peak."),
    ),
    suggested_homes={
        65: HomeRole(Message("Seller with a battery"), "/me/schedule#battery-modes"),
        47: HomeRole(Message("Spare power for a car"), "/me/schedule#spare"),
    },
    cards=("suggestion", "peak", "requests", "moved", "cars", "figures"),
    market="requests",
    terms={"clearing": "7min", "time_of_day": "17:00-21:00 retail=42"},
    rules={"scarcity_percent": 15},
    first_hour=17,
    engine="pbft",
    instructions={
        3: BATTERY | {"sell_above": 14},
        14: {"markup_percent": -10, "sell_above": 11},
        34: {"sell_above": 12},
        56: {"markup_percent": 5, "sell_above": 16},
        65: BATTERY | {"markup_percent": -5, "sell_above": 13},
        81: {"sell_above": 15},
    },
    cars=(47, 59, 90),
)
