"""Labels, hints and units of the standing instructions, by key."""

from typing import NamedTuple

from gridpact.core.text.translation import Message

PRICE = "price"
"""Stands for the price unit of the site's currency, as `price/kg` does for allowances."""


class Label(NamedTuple):
    """The texts of a field or of a group of fields."""

    text: Message
    unit: str = ""
    hint: Message | None = None


_UNTIL_READINGS = Message("Used for forecasts until there are readings.")
_MEMBER_IDS = Message(
    "Ledger IDs such as m7, separated by spaces. Neighbours find theirs on their Account page."
)
_PROFILE = Message("Replaces the forecast: 1, 24, 48 or 96 values for a day, separated by spaces.")
LABELS = {
    "trade": Label(Message("Trade automatically for me")),
    "buy": Label(Message("Bid for the energy that I expect to need")),
    "sell": Label(Message("Offer my expected surplus")),
    "prefer_green": Label(Message("Buy from plants with green certificates first")),
    "retire_certificates": Label(Message("Use my green certificates for my own consumption")),
    "certificate_premium": Label(
        Message("Premium for certificates"),
        PRICE,
        Message("What you pay to take over certificates for energy that has none."),
    ),
    "sell_certificates_above": Label(
        Message("Sell spare certificates for at least"), PRICE, Message("If empty, none are sold.")
    ),
    "buy_certificates_below": Label(
        Message("Buy missing certificates for at most"),
        PRICE,
        Message("If empty, none are bought."),
    ),
    "buy_allowances_below": Label(Message("Buy missing allowances for at most"), "price/kg"),
    "sell_allowances_above": Label(Message("Sell spare allowances for at least"), "price/kg"),
    "annual_kwh": Label(Message("Annual consumption"), "kWh", _UNTIL_READINGS),
    "plant_kw": Label(
        Message("Power of the plant"),
        "kW",
        Message("Until there are readings, forecasts assume that its output follows the sun."),
    ),
    "contract_percent": Label(
        Message("Share of the forecast to contract"), "%", Message("A shortfall costs damages.")
    ),
    "asking_price": Label(
        Message("Asking price"), PRICE, Message("If empty, the middle of the price range.")
    ),
    "sell_to": Label(Message("Sell only to"), hint=_MEMBER_IDS),
    "buy_from": Label(Message("Buy only from"), hint=_MEMBER_IDS),
    "prefer": Label(Message("Preferred sellers, in this order"), hint=_MEMBER_IDS),
    "markup_percent": Label(
        Message("Markup on the suggested price"), "%", Message("Cheaper offers sell first.")
    ),
    "blocks": Label(
        Message("Block order"),
        hint=Message("A load or generator that runs without interruption, or not at all."),
    ),
    "power_kw": Label(Message("Power", context="electrical"), "kW"),
    "minutes": Label(Message("Duration"), "min"),
    "side": Label(Message("Kind", context="block order")),
    "start": Label(Message("Earliest start"), hint=Message("A time from 00:00 to 24:00.")),
    "end": Label(Message("Latest end"), hint=Message("A time from 00:00 to 24:00.")),
    "price": Label(
        Message("Price limit"), PRICE, Message("If empty, any price that beats the grid.")
    ),
    "days": Label(Message("Days of the week"), hint=Message("If none is ticked, every day.")),
    "load_kw": Label(Message("Load profile"), "kW", _PROFILE),
    "generation_kw": Label(Message("Generation profile"), "kW", _PROFILE),
    "generator": Label(Message("Generator"), hint=Message("It supplies only your own load.")),
    "cost": Label(Message("Cost at low power"), PRICE),
    "full_load_cost": Label(Message("Cost at full power"), PRICE),
    "battery": Label(
        Message("Battery"),
        hint=Message("It gets a plan for the market, which your home automation must follow."),
    ),
    "capacity_kwh": Label(Message("Capacity"), "kWh"),
    "efficiency_percent": Label(Message("Efficiency in each direction"), "%"),
    "reserve_percent": Label(Message("Reserve"), "%"),
    "allow_grid_charging": Label(Message("Also charge from neighbours and the grid")),
    "midnight_percent": Label(Message("Charge at midnight"), "%"),
    "green": Label(
        Message("Demand for green energy"), hint=Message("List the steps by falling premium.")
    ),
    "percent": Label(Message("Share of the load"), "%"),
    "premium": Label(Message("Highest premium"), PRICE),
}
SIDES = {"buy": Message("Load", context="block order"), "sell": Message("Generator")}
