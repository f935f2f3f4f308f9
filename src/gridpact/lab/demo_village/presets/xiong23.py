"""The demo of XIONG23."""

from datetime import timedelta

from gridpact.core.text.translation import Message
from gridpact.lab.demo_village.fuel_plants import FuelPlant
from gridpact.lab.demo_village.presets.preset import HomeRole, Preset
from gridpact.lab.demo_village.village import FIRST_TRADING_DAY

_SELLER = {"sell_allowances_above": 4, "contract_percent": 80}
_BUYER = {"buy_allowances_below": 8, "buy_certificates_below": 3, "contract_percent": 80}
_GAS_BUYER = {"buy_allowances_below": 8, "contract_percent": 80, "prefer": ["m1"]}
_BACKERS = {
    "utility": (3, 14, 34, 90),
    "town": (65, 56, 59),
    "cooperative": (81, 48),
    "operator": (17, 18, 47),
    "bank": (19, 20, 79),
    "": (1,),  # The gas unit backs nobody, or it would outweigh any seller.
}
"""Each failing seller is the largest backer of its validator, so that its loss shows."""

XIONG23 = Preset(
    paper="XIONG23",
    author="Xiong et al.",
    title="Power trading Raft consensus mechanism considering green certificate and carbon "
    "emission weights",
    sentence=Message(
        "Members earn points by keeping contracts and by green conduct, and the points weight the "
        "votes in Raft."
    ),
    watch=(
        Message("Each day one solar plant fails. Its owner pays and loses points."),
        Message("The validator that this owner backs loses votes."),
        Message("Buyers of power from gas need more carbon allowances."),
    ),
    suggested_homes={
        3: HomeRole(
            Message("Seller whose plant failed"), f"/me/standing?period={FIRST_TRADING_DAY:%Y-%m}"
        ),
        18: HomeRole(Message("Buyer that needs allowances"), "/me/allowances"),
    },
    cards=("defaults", "allowances", "election", "prices", "trades", "figures"),
    market="bilateral",
    # Sellers earn points on this day, so that they have some to lose on the next.
    first_day=FIRST_TRADING_DAY - timedelta(days=1),
    allowances={"per_day": "0.5", "per_kwh": "280", "trading_days": "1"},
    engine="weighted-raft",
    voting="scores",
    # Offers are forecast from the day before yesterday, so of three plants none foresees its turn.
    failing=(3, 65, 81),
    backing={home: name for name, homes in _BACKERS.items() for home in homes},
    fuel_plants={1: FuelPlant("gas", 6_000, range(6, 20))},
    instructions={
        1: _SELLER | {"asking_price": 20, "sell_to": ["m5", "m14"]},  # Homes 18 and 79.
        3: _SELLER | {"asking_price": 15, "contract_percent": 60},
        65: _SELLER | {"asking_price": 16},
        81: _SELLER | {"asking_price": 16},
        34: _SELLER | {"asking_price": 19},
        56: _SELLER | {"asking_price": 18},
        **dict.fromkeys((17, 19, 20, 47, 59), _BUYER),
        **dict.fromkeys((18, 79), _GAS_BUYER),
    },
)
