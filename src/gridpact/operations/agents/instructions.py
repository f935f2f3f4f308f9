"""Standing instructions: the settings by which a member's agent trades.

The ledger stores them as a JSON object that it does not interpret. Each market extends
`Instructions` with its own keys, all of which have defaults. A released key keeps its name and
meaning, because stored instructions must stay readable.
"""

import re
from collections.abc import Mapping
from typing import Annotated, Any, get_args, get_type_hints

import msgspec
from msgspec import Meta

from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.units import MICRO_PER_CENT
from gridpact.ledger.rules.standing_instructions import DOCUMENT_BYTES_MAX, StoredInstructions
from gridpact.operations.agents.battery import HomeBattery

PRICE_CENTS_MAX = 200
Cents = Annotated[float, Meta(ge=0, le=PRICE_CENTS_MAX)]
"""A price in hundredths of the currency per kWh."""
ALLOWANCE_CENTS_MAX = 200
CentsPerKg = Annotated[float, Meta(ge=0, le=ALLOWANCE_CENTS_MAX, description="cents per kg")]
"""A price of carbon allowances in hundredths of the currency per kg of CO2."""


class Instructions(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The instructions that apply in every market."""

    trade: bool = True
    """Whether the agent sends orders and preferences. Switch it off to send them yourself."""
    retire_certificates: bool = True
    """Whether the agent retires certificates against the member's consumption."""
    prefer_green: bool = False
    """Whether to buy from plants with certificates first; the volume stays the same."""
    certificate_premium: Cents = 0
    """Cents per kWh that the member pays to take over certificates for uncertified energy."""
    sell_certificates_above: Cents | None = None
    """Lowest price in cents per kWh for spare certificates; by default, none are sold."""
    buy_certificates_below: Cents | None = None
    """Highest price in cents per kWh for missing certificates; by default, none are bought."""
    buy_allowances_below: CentsPerKg | None = None
    """Highest price in cents per kg for missing carbon allowances; by default, none are bought."""
    sell_allowances_above: CentsPerKg | None = None
    """Lowest price in cents per kg for spare carbon allowances; by default, none are sold."""
    annual_kwh: Annotated[float, Meta(ge=0, le=10**8)] | None = None
    """Annual consumption in kWh, for forecasts until there are readings."""
    plant_kw: Annotated[float, Meta(ge=0, le=10**5)] | None = None
    """Peak power of the solar plant in kW, for forecasts until there are readings."""


class PriceLimits(Instructions, frozen=True, kw_only=True):
    """The instructions for a market in which members name prices."""

    sell: bool = True
    """Whether to offer a forecast surplus."""
    buy: bool = True
    """Whether to bid for a forecast demand."""
    sell_above: Cents | None = None
    """Lowest selling price in cents per kWh; by default, the feed-in tariff."""
    buy_below: Cents | None = None
    """Highest buying price in cents per kWh, before the network fee; by default, the price at
    which the grid is equally expensive."""


class HomeInstructions(PriceLimits, frozen=True, kw_only=True):
    """The instructions for a market that leaves the operation of a battery to its owner."""

    battery: HomeBattery | None = None
    """A battery that plans for the market. It must report its state of charge."""


class BookInstructions(HomeInstructions, frozen=True, kw_only=True):
    """The instructions for a market with an order book."""

    sell_quote: Cents | None = None
    """Price to ask in cents per kWh, in place of the default quote. A higher `sell_above` takes
    precedence."""
    buy_quote: Cents | None = None
    """Price to bid in cents per kWh, in place of the default quote. A lower `buy_below` takes
    precedence."""


def convert_cents(cents: float) -> int:
    """Convert a price in cents per kWh to micro-units per kWh."""
    return round(cents * MICRO_PER_CENT)


def list_keys_of_type(schema: type[Instructions], wanted: object) -> list[str]:
    """Return the keys that have a type such as `Cents`, also if they are optional."""
    hints = get_type_hints(schema, include_extras=True)
    return [key for key, hint in hints.items() if wanted in (hint, *get_args(hint))]


def parse_instructions[InstructionsType: Instructions](
    schema: type[InstructionsType], table: Mapping[str, Any]
) -> InstructionsType:
    """Validate instructions given as a TOML table or JSON object.

    A market checks combinations of keys in `__post_init__`, by raising ValueError.

    Raises:
        InputError: a key is unknown or has an invalid value.
    """
    names = schema.__struct_fields__
    problems = [
        Problem(key, f"is not an instruction{closest(key, names)}; allowed: {', '.join(names)}")
        for key in table
        if key not in names
    ]
    if problems:
        raise InputError(problems)
    try:
        return msgspec.convert(table, schema)
    except msgspec.ValidationError as error:
        reason, _, path = str(error).partition(" - at `$.")
        key = path.rstrip("`")
        value: Any = table
        for part in re.findall(r"\w+", key):  # a path such as blocks[0].power_kw
            value = value[int(part) if part.isdigit() else part]
        if re.match(r"Expected `float[^`]*`, got", reason):
            reason = "Give a number without a unit or commas, such as 12.5"
        if not isinstance(value, Mapping) or (key in table and reason.startswith("Expected")):
            reason = f"{value!r} is not allowed. {reason}"
        raise InputError([Problem(key or "instructions", reason)]) from error


def encode_instructions(schema: type[Instructions], table: Mapping[str, Any]) -> StoredInstructions:
    """Validate instructions and return their stored form, which holds only the given keys.

    Raises:
        InputError: as `parse_instructions`, or they are too long.
    """
    values = msgspec.to_builtins(parse_instructions(schema, table))
    document = msgspec.json.encode({key: values[key] for key in table}, order="sorted")
    if len(document) > DOCUMENT_BYTES_MAX:
        text = f"are {len(document):,} bytes long; shorten them to at most {DOCUMENT_BYTES_MAX:,}"
        raise InputError([Problem("instructions", text)])
    return StoredInstructions(document)


def decode_instructions(stored: StoredInstructions | None) -> dict[str, Any]:
    """Return the keys that a member has set, without validating them.

    Raises:
        InputError: the member has stored something other than a JSON object.
    """
    if stored is None:
        return {}
    try:
        return msgspec.json.decode(stored.document, type=dict[str, Any])
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        text = "the stored instructions are not a JSON object; replace them"
        raise InputError([Problem("instructions", text)]) from error
