"""Creation of the folders of the demo's community and of its validators."""

import time
from functools import partial
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.actions.governance.voting import cast_vote, submit_proposal
from gridpact.community.demo_guard import DEMO
from gridpact.community.trading.grid_limits import GRID_LIMITS
from gridpact.community.trading.validators import OPERATOR, Consortium, locate_local_validators
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.tables.calendar import midnight_s
from gridpact.lab.demo_village.admission import BACKERS_PERCENT
from gridpact.lab.demo_village.presets.plain import PLAIN
from gridpact.lab.demo_village.presets.preset import Preset
from gridpact.lab.demo_village.village import (
    FIRST_DAY,
    POST_CODE,
    TOWN,
    TRADING_DAY,
    WITNESS,
    ZONE,
    build_iban,
)
from gridpact.ledger.rules.genesis import Rehearsal
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.membership.community_accounts import COMMUNITY_ACCOUNTS
from gridpact.node.membership.settings import NODE, read_settings
from gridpact.node.replica import write_settings
from gridpact.node.signer.keyfile import unlock
from gridpact.simulation.scenario import simbench

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.governance.drafts import ProposalDraft

NAME = "Sonnfeld Energie"
PARTNERS = tuple(name for name in BACKERS_PERCENT if name != OPERATOR)
GRID_G_PER_KWH = 363
"""Assumed emission factor of the public grid, in g of CO2 per kWh."""
FOUNDING_S = 30
"""Real seconds that founding usually takes; the market clock reaches its start time after them."""
_OPENING_HOURS = 2
_TERMS = {"readings": "files", "opening": f"{_OPENING_HOURS}h", "wait": "2h"}
"""The demo's market terms.

They put forecasts and settlement at night, when the work delays no visitor's trade. The wait gives
the import and the witness two real minutes.
"""

_IBAN = build_iban(1000)
_SETTINGS = f"""\
name = "{NAME}"
country = "DE"
time_zone = "{ZONE.key}"
language = "en"
sharing_from = {FIRST_DAY}
netting = true
certificates = "granular"
grid_co2_g_per_kwh = {GRID_G_PER_KWH}

[prices]
fee_per_month = 1.5

[sender]
street = "Kirchgasse 1"
post_code = "{POST_CODE}"
town = "{TOWN}"
tax_number = "000/000/00000"
iban = "{_IBAN}"
creditor_id = "DE98ZZZ09999999999"
email = "office@sonnfeld.example"
"""


def create_village(
    folder: Path,
    speed: int,
    begin_hour: int,
    *,
    has_validators: bool = False,
    parent: str = "",
    preset: Preset = PLAIN,
) -> None:
    """Create the community without members, and the folders of any partner validators.

    Args:
        speed: market seconds per second, or 0 for a stepped clock.
        parent: address of the parent chain, if there is one.
    """
    consortium = Consortium()
    if has_validators:
        consortium = Consortium(
            preset.engine,
            local_partners=len(PARTNERS),
            local_names=PARTNERS,
            voting=preset.voting,
            witness=WITNESS,
        )
    founding = Founding(
        mechanism=preset.market,
        first_day=preset.first_day,
        terms={**_TERMS, **preset.terms},
        rules=preset.rules,
        rehearsal_speed=speed,
        rehearsal_clock=_set_clock(compute_opening_s(preset), compute_begin_s(begin_hour), speed),
        grid_g_per_kwh=GRID_G_PER_KWH,
        grid=simbench.REFERENCE,
        grid_limits=preset is PLAIN,
        consortium=consortium,
    )
    settings = f'market = "{preset.market}"\n{_SETTINGS}'
    if parent:
        settings = f'parent = "{parent}"\n{settings}'
    create_community(folder, settings, founding, None, partial(_finish_folder, preset))
    for home in locate_validators(folder).values():
        write_settings(home, replace(read_settings(home), one_way_ms=preset.one_way_ms))
        if home != folder:
            (home / COMMUNITY_ACCOUNTS).write_text(_IBAN, encoding="utf-8")


def _finish_folder(preset: Preset, folder: Path) -> None:
    (folder / DEMO).write_text(preset.paper, encoding="utf-8")
    if (folder / GRID_LIMITS).exists():
        # The grid is strong. Only so narrow a range of voltage limits the largest plants by day.
        (folder / GRID_LIMITS).write_text("voltage_percent = 4\n", encoding="utf-8")


def locate_validators(folder: Path) -> dict[str, Path]:
    """Return the folders of a village's validators by name; none if it has no validators."""
    if not (folder / NODE).is_file():
        return {}
    return {OPERATOR: folder} | {name: locate_local_validators(folder) / name for name in PARTNERS}


def pass_proposal(folder: Path, draft: ProposalDraft) -> None:
    """Propose a change at a folder's node, and approve it there with its local partners' keys."""
    number = submit_proposal(folder, unlock(folder / DUTY_KEY), draft).number
    for home in sorted(locate_local_validators(folder).glob("*/")):
        cast_vote(folder, unlock(home / DUTY_KEY), number, approves=True)


def compute_begin_s(begin_hour: int) -> int:
    """Return the market time at which the demo's pages open."""
    return midnight_s(TRADING_DAY, ZONE) + begin_hour * SECONDS_PER_HOUR


def compute_opening_s(preset: Preset) -> int:
    """Return the market time at which the ledger begins."""
    return midnight_s(preset.first_day, ZONE) - _OPENING_HOURS * SECONDS_PER_HOUR


def _set_clock(opening_s: int, begin_s: int, speed: int) -> Rehearsal:
    """Return a rehearsal clock that starts by `opening_s` and reaches `begin_s` after founding."""
    if not speed:
        return Rehearsal(opening_s, int(time.time()), 0)
    lead_s = max((begin_s - opening_s) // speed + 1, FOUNDING_S)
    return Rehearsal(begin_s - lead_s * speed, int(time.time()) + FOUNDING_S - lead_s, speed)
