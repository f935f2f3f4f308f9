"""Reading the scenario keys of the bilateral market."""

from typing import TYPE_CHECKING

from gridpact.core.units import NANO_PER_MICRO, PERMILLE, QUANTITY_MAX
from gridpact.ledger.rules.device_limits import compute_output_range
from gridpact.markets.bilateral.rules import (
    DEFAULT_RULES,
    PENALTIES,
    BilateralRules,
    FineMode,
    JointDefault,
    PenaltyRules,
    Split,
)
from gridpact.markets.bilateral.settings import BilateralConfig
from gridpact.markets.order_book.unit_settings import UnitSettings
from gridpact.simulation.scenario.market_settings import OF_ORDERS, SettingsReader

if TYPE_CHECKING:
    from gridpact.energy.tables.toml_table import TableReader

SPLITS = {"first": Split.FIRST, "pro-rata": Split.PRO_RATA}
FINES = {"scaled": FineMode.SCALED, "points": FineMode.POINTS}
JOINT_DEFAULTS = {"shared": JointDefault.SHARED, "free": JointDefault.FREE}
FEE_MAX_MICRO = 10**9
PERMILLE_MAX = 100_000
"""Upper limit of the fine settings, in thousandths of the loss: a hundred times the loss."""


class BilateralSettings(SettingsReader):
    """Reader of the `[market]` keys for reading splits, fees and penalties."""

    scored = True
    any_prices = True

    def market(self, market: TableReader, agents: TableReader) -> BilateralConfig:
        """Read the rules for accepting contracts and penalising defaults."""
        market.refuse(OF_ORDERS, "members sign contracts with each other and place no orders")
        return BilateralConfig(
            read_rules(market, PENALTIES.joint_default),
            market.integer("contract_percent", 1, 100) if market.has("contract_percent") else None,
            omits_joint_default=not market.has("joint_default"),
        )

    def member(self, row: TableReader, slot_length_s: int) -> UnitSettings:
        """Read [participant.limits]."""
        table, high = row.table("limits"), QUANTITY_MAX
        unit = UnitSettings(
            table.integer("p_min_w", 0, high, default=0),
            table.integer("p_max_w", 0, high) if table.has("p_max_w") else None,
            table.integer("q_min_var", -high, high, default=-high),
            table.integer("q_max_var", -high, high, default=high),
            table.integer("power_factor_permille", -PERMILLE, PERMILLE, default=PERMILLE),
        )
        # The equipment's power is unknown until the profiles are read, so assume the worst case.
        if table.is_valid and compute_output_range(unit.to_limits(0)) is None:
            given = ", ".join(f"{key} = {table.get_raw(key)}" for key in table.names())
            row.problem(
                "limits",
                f"no output satisfies {given}; give a p_max_w that reaches the minimum, and a "
                "power factor other than 0 whose reactive power is between q_min_var and q_max_var",
            )
        table.finish()
        return unit


def read_rules(market: TableReader, joint_default: JointDefault) -> BilateralRules:
    """Read the keys that scenarios and communities share, given the default of `joint_default`."""
    joint_name = joint_default.name.lower()
    default_contracts = DEFAULT_RULES.contracts_per_slot
    fee_micro = market.integer("handling_fee_micro", 0, FEE_MAX_MICRO, default=0)
    return BilateralRules(
        contracts_per_slot=market.integer("contracts_per_slot", 1, 1000, default=default_contracts),
        handling_fee_nano=fee_micro * NANO_PER_MICRO,
        split=market.choice("split", SPLITS, default="first"),
        penalties=PenaltyRules(
            fine=market.choice("fine", FINES, default="scaled"),
            fine_permille=_permille(market, "fine_permille", PENALTIES.fine_permille),
            floor_permille=_permille(market, "fine_floor_permille", PENALTIES.floor_permille),
            joint_default=market.choice("joint_default", JOINT_DEFAULTS, default=joint_name),
        ),
        scored_pair_wh=market.integer(
            "scored_pair_wh", 1, QUANTITY_MAX, default=DEFAULT_RULES.scored_pair_wh
        ),
    )


def _permille(market: TableReader, key: str, default: int) -> int:
    return market.integer(key, 0, PERMILLE_MAX, default=default)
