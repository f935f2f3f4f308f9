"""The folder that the web app serves, with its ledger and any node, office or simulation."""

from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from datetime import UTC, datetime, tzinfo
from functools import cached_property
from pathlib import Path
from typing import Literal

from gridpact.apps.web.data.audits import AuditRunner
from gridpact.apps.web.data.community import Community
from gridpact.apps.web.data.ledger import LedgerSource
from gridpact.apps.web.data.simulation import SimulationSource
from gridpact.community import demo_guard
from gridpact.community.modes.base import Mode
from gridpact.community.modes.lookup import find_mode
from gridpact.community.office import LEDGER
from gridpact.community.settings import CONTRACTS
from gridpact.community.views.energy_history.service import History
from gridpact.consensus.engines import ENGINES
from gridpact.energy.tables.calendar import parse_zone
from gridpact.lab.demo_village.presets import read_preset
from gridpact.lab.demo_village.presets.preset import Preset
from gridpact.ledger.rules.terms import get_terms
from gridpact.ledger.scores.elections import FIXED
from gridpact.node.devnet import find_engine
from gridpact.node.health.conditions import STALLED_AFTER_S
from gridpact.node.membership.settings import NODE
from gridpact.node.rpc.node_state import request_node_state
from gridpact.operations.overdue import read_market_time_s
from gridpact.operations.view import StoreView, read_ledger


@dataclass(frozen=True)
class MarketFolder:
    """A folder with a ledger: a community, a validator or a running simulation."""

    path: Path
    node: LedgerSource | None = None
    """Connection to the ledger's node; None in a simulation or if no node runs the ledger."""
    community: Community | None = None
    """The office's records; None if the folder has no office."""
    simulation: SimulationSource | None = None
    """The scenario that trades in this process, if any."""
    is_demo: bool = False
    """Whether the members are invented, so that guests may see and act as any of them."""
    history: History = field(init=False)
    """The members' energy and money over time."""

    def __post_init__(self) -> None:
        source = self.community.source if self.community else None
        history = History(self.path / LEDGER, self.read_ledger, source, is_demo=self.is_demo)
        object.__setattr__(self, "history", history)

    @cached_property
    def audits(self) -> AuditRunner:
        """The audits of the ledger."""
        return AuditRunner(self.path)

    @cached_property
    def paper(self) -> Preset | None:
        """The preset of a paper's demo; None in the plain demo and in every other folder."""
        if not (self.is_demo and demo_guard.is_demo(self.path)):
            return None
        preset = read_preset(self.path)
        return preset if preset.paper else None

    @property
    def has_market(self) -> bool:
        """Whether a market runs on the ledger, as opposed to an office that shares by a key."""
        if self.node is None:
            return self.simulation is not None
        return all(terms.has_trading for terms in self.node.genesis.terms)

    @property
    def has_bargain(self) -> bool:
        """Whether the market is a bargain between microgrids, which pays transfers."""
        with self.read_ledger() as view:
            return any(market.mechanism == "microgrid" for market in view.genesis.markets)

    @cached_property
    def lacks_office(self) -> bool:
        """Whether real members' figures lack what only the office knows, such as their VAT."""
        return self.community is None and not self.history.shows_everything

    @cached_property
    def has_validators(self) -> bool:
        """Whether pages speak of validators: false for a community with its ledger on one computer.

        The engine, like the mode, never changes while the folder is served.
        """
        if self.community is None:
            return True
        if self.node is None:
            return False
        with self.read_ledger() as view:
            return len(view.genesis.validators) > 1 or ENGINES[find_engine(view.store)].network

    @cached_property
    def has_elections(self) -> bool:
        """Whether members of a community vote on its validators, which only its founding sets."""
        if self.community is None or self.node is None:
            return False
        with self.read_ledger() as view:
            return view.genesis.voting != FIXED

    @cached_property
    def mode(self) -> type[Mode]:
        """The kind of community, which never changes while it is served. Without one, it trades."""
        return find_mode(self.community.read().office.settings.market if self.community else "")

    @property
    def has_contracts(self) -> bool:
        """Whether members sell to each other by contract, with the office as their organiser."""
        return self.mode.name == CONTRACTS

    @property
    def uses_sepa(self) -> bool:
        """Whether the community's country has direct debits and SEPA files."""
        return not self.community or self.community.read().office.settings.general_profile.sepa

    @property
    def writes_bank_files(self) -> bool:
        """Whether payouts go into files for the bank, instead of being listed for a person."""
        return not self.community or self.community.read().office.settings.writes_bank_files

    def find_pause(self) -> Literal["stopped", "no-quorum", "stalled"] | None:
        """Return why this server's validator records nothing; None if it does, or there is none."""
        if not (self.path / NODE).is_file():
            return None
        if (node := request_node_state(self.path)) is None:
            return "stopped"
        if not node.has_quorum:
            return "no-quorum"
        return "stalled" if node.stalled_s >= STALLED_AFTER_S else None

    def read_ledger(self) -> AbstractContextManager[StoreView]:
        """Open a snapshot of the ledger. Keep it briefly, because a reader blocks checkpoints."""
        if self.simulation is not None:
            self.simulation.require_started()
        return read_ledger(self.path / LEDGER)

    def read_time(self, wall_s: int) -> datetime:
        """Return the market time in the members' time zone."""
        if self.simulation is not None:
            return datetime.fromtimestamp(self.simulation.market.now().time_s, self.simulation.zone)
        if self.community is not None and not self.has_market:
            return datetime.fromtimestamp(wall_s, self.community.read().office.settings.zone)
        with self.read_ledger() as view:
            is_rehearsal = view.genesis.rehearsal is not None
            now_s = read_market_time_s(view) if is_rehearsal else wall_s
            terms = get_terms(view, view.genesis.markets[0].market, now_s)
        zone: tzinfo = UTC
        if terms is not None:
            zone = parse_zone(terms.time_zone)
        elif self.community is not None:
            zone = self.community.read().office.settings.zone
        return datetime.fromtimestamp(now_s, zone)
