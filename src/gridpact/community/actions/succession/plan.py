"""The plan of a move: its checks, the successor's genesis and settings, and the carried state."""

import dataclasses
import re
import time
import tomllib
from datetime import date, timedelta
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.community import clock
from gridpact.community.actions.founding import Founding, build_genesis
from gridpact.community.actions.members.registration.editing import plan_refresh
from gridpact.community.actions.settings.settings_file import (
    edit_settings,
    parse_settings,
    read_settings_text,
)
from gridpact.community.actions.succession.obstacles import explain_obstacles
from gridpact.community.actions.succession.parts import Roots, divide_entries
from gridpact.community.backups.restore import require_confirmed_restore
from gridpact.community.billing.issue_log import require_issued
from gridpact.community.governance.carried_policy import add_policy
from gridpact.community.modes.lookup import find_mode, get_mode
from gridpact.community.office import command_line
from gridpact.community.readings.day_prices import first_unbilled_day
from gridpact.community.tariffs.agreed import build_price_table
from gridpact.community.trading.technologies import require_technologies
from gridpact.core.errors import InputError, Problem
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.carbon.factors import get_grid_mg_per_kwh
from gridpact.ledger.governance.types import list_proposals
from gridpact.ledger.rules.genesis import Genesis, Rehearsal, Succession
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.succession.carry_over import select_entries
from gridpact.markets.sharing.days.participation import get_sharing_key
from gridpact.node.engine.identity import EMBEDDED

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.community.trading.validators import Consortium
    from gridpact.ledger.kernel import Entry
    from gridpact.ledger.rules.seats import Seats

_DAY = timedelta(days=1)


class Destination(NamedTuple):
    """The choices for a community's next ledger."""

    founding: Founding
    keeps_market: bool = False
    """Whether the market continues with its terms and open slots, and only the nodes change."""
    certificates: str = ""
    """Scheme of green certificates that starts with the move."""
    options: tuple[str, ...] = ()
    """The options as they were given, with which a repeated command is compared."""


class Plan(NamedTuple):
    """Everything that a move writes."""

    genesis: Genesis
    """The successor's genesis, still without the hash of the freezing block."""
    settings: str
    """New text of the settings file."""
    roots: Roots


def plan_move(
    office: Office, destination: Destination, files: Path, parts: Path | None = None
) -> Plan:
    """Check the move of a community on one computer and plan it, without changing the community.

    Args:
        files: an empty folder, which receives the copy of a grid model.
        parts: the folder that receives the import transactions, if they are needed.

    Raises:
        InputError: a choice is wrong, or the ledger holds something that cannot be carried.
    """
    require_movable(office)
    live, keys = select_carried(office, keeps_market=destination.keeps_market)
    if problems := list(_check_nodes(destination, keys)):
        raise InputError(problems)
    genesis, settings = plan_successor(office, destination, files)
    with office.ledger() as store:
        roots = divide_entries(store, live, keys, parts)
    sharing_key = int(get_sharing_key(office.genesis, office.market))
    genesis = replace(genesis, succession=Succession(office.genesis_hash, roots.root, sharing_key))
    if len(genesis.validators) > 1:
        later_terms = office.terms.terms[1:] if destination.keeps_market else []
        parsed = parse_settings(settings, office.folder)
        prices = None
        if find_mode(parsed.market).has_shared_days(parsed):
            prices = build_price_table(parsed.prices, parsed.time_of_day)
        genesis = add_policy(genesis, parsed, prices, later_terms, first_unbilled_day(office))
    check_members(office, genesis, settings, live.keys() - keys)
    return Plan(genesis, settings, roots)


def plan_successor(office: Office, destination: Destination, files: Path) -> tuple[Genesis, str]:
    """Check the choices, and return an unlinked genesis and the settings; see `plan_move`."""
    founding = _inherit_choices(office, destination.founding)
    problems = list(founding.list_problems())
    first_day = None if destination.keeps_market else founding.first_day
    if first_day is not None:
        problems += [*check_start(office, first_day), *_check_slots(office, founding)]
    if problems:
        raise InputError(problems)
    genesis = _build_successor(office, founding, files, keeps_market=destination.keeps_market)
    return genesis, edit_market_settings(office, genesis, first_day, destination.certificates)


def select_carried(
    office: Office, *, keeps_market: bool, seats: Seats | None = None
) -> tuple[dict[str, Entry], list[str]]:
    """Return the live entries and the carried keys; raise InputError if any is an obstacle."""
    with office.ledger() as store:
        live = dict(store.entries(office.entries.loaded, LEAVES))
    keys, obstacles = select_entries(
        office.genesis, live, LEAVES, keeps_market=keeps_market, seats=seats
    )
    if problems := list(explain_obstacles(office, obstacles)):
        raise InputError(problems)
    return live, keys


def check_members(office: Office, genesis: Genesis, settings: str, dropped: Iterable[str]) -> None:
    """Raise InputError unless the members fit the successor, by planning their connections."""
    market = genesis.markets[0]
    has_column = "technology" in get_mode(office).site_fields
    if has_column and market.carbon and not office.market.carbon:
        require_technologies(office)
    successor = office.with_changes(dict.fromkeys(dropped))
    # Only a market's member table has buses and technologies, so `finish_move` asks for them.
    market = replace(market, carbon=office.market.carbon)
    successor.genesis = replace(genesis, network="", markets=[market])
    plan_refresh(successor.with_settings(parse_settings(settings, office.folder)))


def require_movable(office: Office, own_proposal: int = 0) -> None:
    """Raise InputError if the office or the validators have unfinished business."""
    require_confirmed_restore(office)
    require_issued(office)
    for proposal in list_proposals(office.view):
        if proposal.is_open(office.now_s()) and proposal.number != own_proposal:
            text = "is still open and would be lost in the move; withdraw it, or wait until it ends"
            raise InputError([Problem(f"proposal {proposal.number}", text)])


def _inherit_choices(office: Office, founding: Founding) -> Founding:
    """Fill in omitted options from the community's current prices, market and clock."""
    rehearsal = office.genesis.rehearsal
    first_day = founding.first_day or clock.today(office) + _DAY
    terms = get_mode(office).inherit_terms(first_day)
    speed, own_clock = founding.rehearsal_speed, founding.rehearsal_clock
    if rehearsal is not None:  # a rehearsal never becomes real, and its clock never goes back
        speed = rehearsal.speed if speed is None else speed
        own_clock = Rehearsal(office.now_s(), int(time.time()), speed)
    return dataclasses.replace(
        founding,
        first_day=first_day,
        terms=terms | dict(founding.terms),
        rehearsal_speed=speed,
        rehearsal_clock=own_clock,
    )


def _check_nodes(destination: Destination, keys: list[str]) -> Iterator[Problem]:
    consortium = destination.founding.consortium
    is_rehearsed = destination.founding.rehearsal_speed is not None
    if destination.keeps_market and consortium.engine == EMBEDDED and not is_rehearsed:
        text = "nothing would change; choose another --market, or add validators"
        yield Problem("move", text)
    yield from check_validator_names(consortium, keys)


def check_validator_names(consortium: Consortium, keys: list[str]) -> Iterator[Problem]:
    """Yield a problem for each validator whose name belongs to a party on the old ledger."""
    for node in consortium.list_parties():
        if party_key(node.party) in keys:
            yield Problem(node.party, "is the name of another party; choose another validator name")


def check_start(office: Office, first_day: date) -> Iterator[Problem]:
    """Yield the reasons why a new market cannot start on a day."""
    last_day = max(office.entries.list_days("day", "day-prices"), default=date.min)
    if first_day <= last_day:
        text = f"{last_day} is already settled; choose {last_day + _DAY} or a later day"
        yield Problem("--start", text)
    for terms in office.terms.terms[1:]:
        if terms.first_day > str(first_day):
            command = command_line("terms", office.folder)
            text = f"the terms from {terms.first_day} would be lost; replace them with `{command}`"
            yield Problem("--start", text)


def _check_slots(office: Office, founding: Founding) -> Iterator[Problem]:
    minutes = office.market.slot_length_s // 60
    if founding.slot_minutes != minutes and any(office.entries.list_entries("slot")):
        text = f"the days that were traded have slots of {minutes} minutes; keep that length"
        yield Problem("--slot-minutes", text)


def edit_market_settings(
    office: Office, successor: Genesis, first_day: date | None, certificates: str
) -> str:
    """Return the successor's settings, which keep the days before any new market billable."""
    text = read_settings_text(office.folder).text
    if first_day is not None:
        changes = get_mode(office).list_move_settings(first_day)
        text = _edit_top_level(text, {"market": successor.markets[0].mechanism, **changes})
    return _edit_top_level(text, {"certificates": certificates}) if certificates else text


def _edit_top_level(text: str, changes: dict[str, object]) -> str:
    """Change settings. New keys go first, since the last ones may precede a table's comment."""
    present = tomllib.loads(text)
    added = "".join(f"{key} = 0\n" for key in changes if key not in present)
    text = re.sub(r"(?m)^(?=[^#\n])", added, text, count=1)
    return edit_settings(text, {(key,): value for key, value in changes.items()})


def _build_successor(
    office: Office, founding: Founding, files: Path, *, keeps_market: bool
) -> Genesis:
    rules = office.rules_version if office.has_partners else None  # Partners keep their rules.
    genesis = build_genesis(files, founding, office.settings, office.public_key, rules)
    old, market = office.market, genesis.markets[0]
    if keeps_market:
        rehearsal = genesis.rehearsal and replace(genesis.rehearsal, start_s=office.now_s())
        first_terms = office.terms.terms[:1]
        genesis = replace(genesis, terms=first_terms or genesis.terms, rehearsal=rehearsal)
    if old.mechanism == market.mechanism and not founding.rules:
        market = replace(market, rules=old.rules, scores=old.scores or market.scores)
        market = replace(market, deviations=old.deviations)
    carbon = old.carbon
    if carbon and not keeps_market:  # The terms stay behind, and may have changed the factor.
        mg_per_kwh = get_grid_mg_per_kwh(office.view, old, genesis.terms[0].first_day)
        carbon = replace(carbon, supplier_mg_per_kwh=mg_per_kwh)
    market = replace(market, carbon=market.carbon or carbon)
    return replace(genesis, markets=[market], network=genesis.network or office.genesis.network)
