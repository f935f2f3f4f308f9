"""The creation of a community's folder, with its keys and its genesis file."""

import shutil
import time
from contextlib import ExitStack
from dataclasses import dataclass, field
from datetime import date, datetime, timedelta
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.creation import LIMITS, create_folder, create_ledger, require_empty
from gridpact.community.modes.lookup import find_mode
from gridpact.community.office import INTERVAL_S, KEY, MARKET, OFFICE, SETTINGS
from gridpact.community.settings import CO2_MAX, CONTRACTS, SHARING, read_settings
from gridpact.community.trading.grid_limits import GRID_LIMITS, GRID_LIMITS_TEMPLATE
from gridpact.community.trading.terms import build_first_terms, build_sharing_terms, change_terms
from gridpact.community.trading.validators import Consortium, locate_local_validators
from gridpact.core.errors import EXTRAS, InputError, Problem, closest, install
from gridpact.core.files import written_aside
from gridpact.core.model import CarbonRules, Role
from gridpact.core.registry import MARKETS, load
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.tables.toml_table import Findings, TableReader
from gridpact.ledger.app import genesis5
from gridpact.ledger.app.genesis_files import GENESIS_VERSION
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.genesis import (
    FallbackRule,
    Genesis,
    GenesisParty,
    Market,
    Rehearsal,
    Validator,
)
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.markets.sharing.rules import MIDDLE, SharingKey, SharingRules
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.signer.keyfile import public_key

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from gridpact.community.modes.base import Mode
    from gridpact.community.settings import Settings
    from gridpact.ledger.rules.terms import MarketTerms

GRID = "grid"
"""Name of the community's copy of its grid model: a folder, or a file with `.json` added."""
SPEED_MAX = 86_400
_OFFICE_ROLES = Role.OPERATOR | Role.METERING_OPERATOR | Role.ISSUER


@dataclass(frozen=True, slots=True, kw_only=True)
class Founding:
    """The choices that go into a community's genesis file."""

    mechanism: str = SHARING
    """A market design, `SHARING` or `CONTRACTS`."""
    key: SharingKey = SharingKey.DYNAMIC
    """The permanent key by which a sharing community divides its energy."""
    first_day: date | None = None
    """First trading day; by default tomorrow."""
    slot_minutes: int = 15
    terms: Mapping[str, str] = field(default_factory=dict)
    """Values that differ from the default terms; see `change_terms`."""
    rules: Mapping[str, object] = field(default_factory=dict)
    """Settings of the market design, with the names and types of a scenario's `[market]`."""
    rehearsal_speed: int | None = None
    """Market seconds per second: 0 for a stepped clock, or None for the wall clock."""
    rehearsal_clock: Rehearsal | None = None
    """The rehearsal's clock, unless it starts now at the opening of the first day."""
    grid_g_per_kwh: float | None = None
    """Emission factor of the grid, or None if no carbon is allocated."""
    grid: str = ""
    """Reference of the grid model, for the map, carbon tracing and grid limits."""
    grid_limits: bool = False
    """Whether the grid operator limits connections where the grid model would be overloaded."""
    consortium: Consortium = field(default_factory=Consortium)

    @property
    def mode(self) -> type[Mode]:
        """The kind of community. Without a market, only `key` and `consortium` apply."""
        return find_mode(self.mechanism)

    @property
    def has_node(self) -> bool:
        """Whether a node runs the ledger. Otherwise the office's commands write it themselves."""
        return self.mode.has_market or bool(self.consortium.list_founders())

    def list_problems(self) -> Iterator[Problem]:
        """Yield the choices that are not allowed."""
        if not self.mode.has_market:
            return
        if self.mechanism not in MARKETS:
            hint = closest(self.mechanism, MARKETS)
            yield Problem(
                "--market", f"{self.mechanism!r} is not one of: {', '.join(MARKETS)}{hint}"
            )
        else:
            missing = [p for p in MARKETS[self.mechanism].solver_packages if find_spec(p) is None]
            if missing:
                text = f"{self.mechanism} needs {missing[0]}; {install(EXTRAS[missing[0]])}"
                yield Problem("--market", text)
        if self.slot_minutes < 1 or 60 % self.slot_minutes:
            text = f"{self.slot_minutes} does not divide an hour; use 1, 5, 15, 30 or 60"
            yield Problem("--slot-minutes", text)
        if self.rehearsal_speed == 0 and self.consortium.engine != EMBEDDED:
            yield Problem(
                "--rehearsal",
                "a validator network cannot use a stepped clock; give a speed such as 60",
            )
        if not 0 <= (self.rehearsal_speed or 0) <= SPEED_MAX:
            yield Problem(
                "--rehearsal", f"{self.rehearsal_speed} is too fast; use at most {SPEED_MAX}"
            )
        if not 0 <= (self.grid_g_per_kwh or 0) <= CO2_MAX:
            text = f"{self.grid_g_per_kwh} is not allowed; give 0 to {CO2_MAX} g of CO2 per kWh"
            yield Problem("--carbon", text)
        if 0 < (self.grid_g_per_kwh or 0) < 1:  # No grid is so clean.
            text = f"{self.grid_g_per_kwh} looks like kg; give g of CO2 per kWh, such as 200"
            yield Problem("--carbon", text)
        if "carbon" in self.terms:
            text = f"is set with its own option at first; use --carbon {self.terms['carbon']}"
            yield Problem("--term carbon", text)
        if self.grid_limits and not self.grid:
            yield Problem("--grid-limits", "needs a grid model; add --grid")
        if self.consortium.witness and self.terms.get("readings") == "devices":
            text = "confirms only the grid operator's files; bill those with --readings files"
            yield Problem("--witness", text)


def create_community(
    folder: Path,
    settings: str,
    founding: Founding,
    passphrase: bytes | None,
    finish: Callable[[Path], None] = lambda _: None,
    profile: Path | None = None,
) -> Genesis:
    """Create a community's folder atomically.

    Args:
        settings: text of its `community.toml`.
        passphrase: encrypts the office's key; with None, anyone who can read the folder can sign.
        finish: called with the temporary folder just before it is renamed.
        profile: the community's own tax profile, which is copied into the folder.

    Raises:
        InputError: a folder is not empty, or the passphrase, a choice or the grid model is wrong.
    """
    consortium, partners = founding.consortium, locate_local_validators(folder.resolve())
    with ExitStack() as stack:
        if consortium.local_partners:
            require_empty(partners)
            partners = stack.enter_context(written_aside(partners))
        aside = stack.enter_context(create_folder(folder, settings, passphrase, profile))
        chosen, office_key = read_settings(aside / SETTINGS), public_key(aside / KEY)
        genesis = build_genesis(aside, founding, chosen, office_key)
        if founding.grid_limits:
            (aside / GRID_LIMITS).write_text(GRID_LIMITS_TEMPLATE, "utf-8")
        if founding.has_node:
            consortium.write_folders(aside, partners, genesis)
        create_ledger(aside, genesis, consortium.engine)
        finish(aside)
    return genesis


def preview_terms(founding: Founding, settings: Settings) -> MarketTerms:
    """Return a new market's initial terms without creating it; raise InputError if invalid."""
    return _choose_terms(founding, _define_market(founding), settings, RULES_VERSION)


def build_genesis(
    folder: Path,
    founding: Founding,
    settings: Settings,
    office_key: bytes,
    rules: int | None = None,
) -> Genesis:
    """Return the genesis of a community's ledger, and copy its grid model into `folder`.

    Args:
        rules: the version of the rules that the default terms must suit; by default the newest.
    """
    market = _define_market(founding)
    roles = _OFFICE_ROLES if founding.mode.has_market else _OFFICE_ROLES & ~Role.ISSUER
    if not founding.has_node:
        roles |= Role.VALIDATOR
    genesis = Genesis(
        version=GENESIS_VERSION,
        app_version=RULES_VERSION,
        chain=MARKET,
        currency=settings.currency,
        network=_copy_grid(founding.grid, folder) if founding.grid else "",
        previous=b"",
        markets=[market],
        parties=[GenesisParty(OFFICE, office_key, int(roles))],
        validators=[Validator(OFFICE, 1)],
        limits=LIMITS,
        fallback=FallbackRule(quorum=1, delay_s=SECONDS_PER_DAY),
    )
    if not founding.has_node:
        return genesis
    terms = _choose_terms(founding, market, settings, rules or RULES_VERSION)
    rehearsal = founding.rehearsal_clock
    if rehearsal is None and founding.rehearsal_speed is not None and terms.timetable is not None:
        opening_s = terms.start_s - terms.timetable.open_s
        rehearsal = Rehearsal(opening_s, int(time.time()), founding.rehearsal_speed)
    genesis = replace(genesis, version=genesis5.VERSION, terms=[terms], rehearsal=rehearsal)
    return assign_validators(genesis, founding.consortium)


def assign_validators(genesis: Genesis, consortium: Consortium) -> Genesis:
    """Return a community's genesis with these validators, in place of any that it has."""
    nodes = consortium.list_parties()
    return replace(
        consortium.apply_voting(genesis),
        parties=[genesis.parties[0], *nodes],
        validators=[Validator(node.party, 1) for node in nodes],
        fallback=FallbackRule(quorum=len(nodes) // 2 + 1, delay_s=SECONDS_PER_DAY),
        seats=consortium.list_seats(),
    )


def _define_market(founding: Founding) -> Market:
    if not founding.mode.has_market:
        key = SharingKey.CONTRACTS if founding.mechanism == CONTRACTS else founding.key
        return Market(MARKET, INTERVAL_S, SHARING, SharingRules(key, MIDDLE, [], []))
    length_s, definition = founding.slot_minutes * 60, MARKETS[founding.mechanism].definition
    if definition:
        market: Market = load(definition)(MARKET, length_s)
    else:
        market = book_market(MARKET, length_s, mechanism=founding.mechanism)
    market = _apply_rules(market, founding.rules)
    if founding.grid_g_per_kwh is None:
        return market
    return replace(market, carbon=CarbonRules(0, round(founding.grid_g_per_kwh * 1000)))


def _apply_rules(market: Market, rules: Mapping[str, object]) -> Market:
    findings = Findings("--rule")
    table = TableReader(rules, findings)
    if reader := MARKETS[market.mechanism].rules:
        market = load(reader)(market, table)
        table.finish()
    else:
        table.refuse(rules, f"{market.mechanism} has no configurable rules")
    if findings.problems:
        raise InputError(findings.problems)
    return market


def _choose_terms(
    founding: Founding, market: Market, settings: Settings, rules: int
) -> MarketTerms:
    if not founding.mode.has_market:
        return build_sharing_terms(market, settings.time_zone)
    today = datetime.fromtimestamp(time.time(), settings.zone).date()
    first_day = founding.first_day or today + timedelta(days=1)
    if not 2000 <= first_day.year < 2100:
        raise InputError([Problem("--start", f"{first_day} is not in this century; correct it")])
    if first_day < today and founding.rehearsal_speed is None:
        text = f"{first_day} has passed; choose {today} or a later day, or add --rehearsal"
        raise InputError([Problem("--start", text)])
    terms = build_first_terms(market, first_day, settings.time_zone, rules)
    return change_terms(terms, founding.terms, market, settings.general_profile.max_price)


def _copy_grid(reference: str, folder: Path) -> str:
    """Check a grid model, copy its files into the folder, and return its reference there."""
    from gridpact.energy.grid.reference import load_network  # slow to import, and rarely needed

    load_network(reference, Path())
    form, _, source = (part.strip() for part in reference.partition(":"))
    if form == "simbench":
        return f"{form}:{source}"
    if form == "csv":
        (folder / GRID).mkdir()
        for path in Path(source).glob("*.csv"):
            shutil.copyfile(path, folder / GRID / path.name)
        return f"{form}:{GRID}"
    shutil.copyfile(source, folder / f"{GRID}.json")
    return f"{form}:{GRID}.json"
