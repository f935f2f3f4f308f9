"""The power limits that a scenario sets for a member's unit."""

from dataclasses import dataclass

from gridpact.core.units import PERMILLE, QUANTITY_MAX
from gridpact.ledger.rules.device_limits import UnitLimits


@dataclass(frozen=True, slots=True)
class UnitSettings:
    """`Member.settings` of a bilateral market, with the fields of `UnitLimits`."""

    p_min_w: int = 0
    p_max_w: int | None = None
    """None uses the power of the member's equipment."""
    q_min_var: int = -QUANTITY_MAX
    q_max_var: int = QUANTITY_MAX
    power_factor_permille: int = PERMILLE

    def to_limits(self, equipment_w: int) -> UnitLimits:
        """Return the limits of a member whose equipment can feed in this much power."""
        p_max_w = equipment_w if self.p_max_w is None else self.p_max_w
        reactive = self.q_min_var, self.q_max_var, self.power_factor_permille
        return UnitLimits(self.p_min_w, p_max_w, *reactive)
