"""Members' preferences for local and green sellers."""

from typing import TYPE_CHECKING

from gridpact.core.model.preferences import Preference

if TYPE_CHECKING:
    from gridpact.energy.tables.toml_table import TableReader

PREFERS = {"any": (0, 0), "near": (1, 0), "green": (0, 1), "both": (1, 1)}
AREA_MAX = 200


def read_wish(agents: TableReader) -> tuple[int, int]:
    """Read the default preference of all members, as (near, green) flags."""
    return agents.choice("prefers", PREFERS, default="any")


def read_preference(row: TableReader, usual: tuple[int, int]) -> Preference:
    """Read the area and seller preference of one participant."""
    allowed = f"a name of up to {AREA_MAX} printable ASCII characters"
    area = row.text("area", allowed, default="")
    if not area.isascii() or not area.isprintable() or len(area) > AREA_MAX:
        row.problem("area", f"{area!r} is not {allowed}; rename it")
    default = next(word for word, flags in PREFERS.items() if flags == usual)
    near, green = row.choice("prefers", PREFERS, default=default)
    if near and not area and row.has("prefers") and not row.faulty("area", "prefers"):
        row.problem(
            "prefers", "preferring nearby energy requires an area; set the participant's area"
        )
    return Preference(area, near, green)
