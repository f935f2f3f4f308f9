"""The requests and responses with which a member reads its own data, for server and client."""

from typing import Annotated, Any, Literal

import msgspec
from msgspec import Meta

from gridpact.core.codec import Name, tagged_hash
from gridpact.operations.agents.battery import BatteryReport
from gridpact.operations.agents.dispatch import Dispatch
from gridpact.operations.agents.scarcity import Coverage

ACCOUNT_PATH = "/api/member/account"
CHALLENGE_PATH = "/api/member/challenge"
STATE_PATH = "/api/member/state"
Base64 = Annotated[bytes, Meta(extra_json_schema={"extra": {"format": "byte"}})]
SideName = Literal["bid", "offer"]


class Challenge(msgspec.Struct, frozen=True):
    """A random value for one signed request."""

    challenge: Annotated[str, Meta(pattern=r"^[0-9a-f]{64}$")]
    """The challenge in hexadecimal. It is valid once, on this server, for five minutes."""


class SignedRequest(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A member's proof that it holds its key."""

    member: Annotated[str, Meta(pattern=r"^[a-z0-9][a-z0-9._-]{0,47}$")]
    """The member's id on the ledger, such as `m7`; under `/api/device`, the device's id."""
    challenge: Annotated[str, Meta(pattern=r"^[0-9a-f]{64}$")]
    """The value that `POST /api/member/challenge` returned."""
    signature: Annotated[str, Meta(pattern=r"^[0-9a-f]{128}$")]
    """Ed25519 signature of the request's digest, in hexadecimal."""


def compute_request_digest(genesis: str, path: str, member: Name, challenge: str) -> bytes:
    """Return the digest that a member signs; its tag differs from those of all ledger signatures.

    Args:
        genesis: the ledger's genesis hash in hexadecimal.
    """
    return tagged_hash(
        b"gridpact/member-request/v1", f"{genesis} {path} {member} {challenge}".encode()
    )


class Order(msgspec.Struct, frozen=True):
    """One of the member's orders in an order book."""

    start_s: int
    """Start of the slot, in Unix seconds."""
    number: int
    """The nonce of the order's transaction. Together with the slot, it identifies the order."""
    side: SideName
    """`bid` for an order to buy, or `offer` for an order to sell."""
    energy_wh: int
    """Energy in Wh."""
    price_micro_per_kwh: int
    """Limit price in millionths of the currency per kWh."""


class Trade(msgspec.Struct, frozen=True):
    """Energy that the member agreed to buy or sell. Meter readings decide how much of it counts."""

    start_s: int
    """Start of the slot, in Unix seconds."""
    side: SideName
    """`bid` if the member buys, or `offer` if it sells."""
    energy_wh: int
    """Energy in Wh."""
    amount_nano: int
    """Payment for the energy in billionths of the currency, without the network fee."""


class DayTotals(msgspec.Struct, frozen=True):
    """The member's settled energy and money of one day."""

    day: str
    """The local date, such as `2026-11-01`."""
    bought_wh: int
    """Energy from other members."""
    sold_wh: int
    """Energy to other members."""
    amount_nano: int
    """Net amount in billionths of the currency; positive if the member receives it."""


class Account(msgspec.Struct, frozen=True):
    """A member's balance, instructions, orders and trades."""

    member: str
    """The member's id on the ledger."""
    mechanism: str
    """Design of the market, such as `auction`."""
    balance_nano: int
    """Balance in billionths of the currency, including reserved money; negative for a debt."""
    reserved_nano: int
    """Part of the balance that is reserved for orders and trades."""
    instructions: dict[str, Any]
    """The standing instructions that the member has given."""
    orders: list[Order]
    """Orders in slots that are not yet final."""
    trades: list[Trade]
    """Trades in slots that are not yet final."""
    days: list[DayTotals]
    """Totals of the settled slots of each day, before later corrections."""
    schedule: list[Dispatch]
    """The planned trades and device dispatch, in the markets `microgrid` and `blocks`."""


class MemberState(msgspec.Struct, frozen=True):
    """The ledger entries that a member's agent needs, all from one block."""

    genesis: Base64
    """Canonical bytes of the genesis file."""
    now_s: int
    """Market time, in Unix seconds."""
    entries: dict[str, Base64]
    """Canonical MessagePack of public and own entries, without past slots and others' sums."""
    battery: BatteryReport | None = None
    """The state of charge that the member's home has reported within the last hour."""
    planned_net_wh: dict[int, int] = {}
    """Expected export minus import by the start of the slot, if the member's battery has a plan."""
    coverage: dict[int, Coverage] = {}
    """By the start of the slot, the permille of demand that neighbours usually meet and of supply
    that they take. A slot is absent if its sums are withheld or its quotes ignore scarcity."""
    vat_permille: int | None = None
    """The VAT on the member's purchases; null on a server without the office's settings."""
    supplier_prices_from: str | None = None
    """The day from which the prices of the member's own supplier bind if they are signed now, such
    as `2026-11-01`; null if the terms do not let them bind."""
