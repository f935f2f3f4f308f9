"""The demo of AEPS22."""

from gridpact.core.text.translation import Message
from gridpact.lab.demo_village.presets.preset import BATTERY, HomeRole, Preset

AEPS22 = Preset(
    paper="AEPS22",
    author="Wang Dong et al.",
    title="Trusted autonomous electricity trading between microgrids with green attributes",
    sentence=Message(
        "Microgrids bargain for their cheapest joint plan, and side payments give each the same "
        "gain."
    ),
    watch=(
        Message("Together, the four microgrids pay less than alone."),
        Message("Those that save most pay the others, until all gains are equal."),
        Message("One delegate solves each plan, and the others check and sign it (SDBFT)."),
    ),
    suggested_homes={
        3: HomeRole(Message("Seller with a big battery"), "/me/schedule#schedule"),
        19: HomeRole(Message("Buyer with a generator"), "/me/schedule#schedule"),
    },
    cards=("costs", "solver", "moved", "prices", "trades", "figures"),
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
        89: BATTERY,
    },
)
