"""The agents that the office runs for members whose keys it holds."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import NoReturn

from nacl.exceptions import CryptoError

from gridpact.community.database.pseudonyms import read_pseudonyms
from gridpact.community.ledger.witness_rules import find_keyless_witness, seal_witness_key
from gridpact.community.member_types import Person
from gridpact.community.members.battery_reports import read_battery_report
from gridpact.community.members.directory import read_people
from gridpact.community.office import (
    LEDGER,
    MARKET,
    OFFICE,
    is_moving,
)
from gridpact.community.trading.agents import is_in_custody, open_author
from gridpact.community.trading.own_prices import RecordCache, needs_signing
from gridpact.community.views.energy.coverage import forecast_coverage
from gridpact.community.views.energy_history.market_plan import forecast_planned_wh
from gridpact.core.errors import InputError, Problem
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import metering_key
from gridpact.ledger.rules.own_prices import OwnPrices, SetOwnPrices
from gridpact.ledger.rules.suspension import is_suspended
from gridpact.ledger.rules.terms import only_shares
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.client.submitter import Author
from gridpact.node.signer.keyfile import SigningKey
from gridpact.operations.agents.member import MemberAgent
from gridpact.operations.agents.scarcity import Coverage
from gridpact.operations.duty import Assignment, Context, Request
from gridpact.operations.planner import Roster
from gridpact.operations.view import LedgerView, read_ledger


def office_agents(folder: Path, key: SigningKey) -> Roster:
    """Return the roster of the agents whose members' keys the office holds.

    It also has the office's one duty, which is to give a new witness its key.

    Args:
        key: the office's key, which unseals the members' keys.
    """
    return _OfficeAgents(folder, key)


class _OfficeAgents:
    """Keeps one agent for each member whose key on the ledger is in the office's custody."""

    def __init__(self, folder: Path, key: SigningKey) -> None:
        self._folder, self._key = folder, key
        self._public_keys: dict[str, bytes] = {}
        self._assignments: dict[tuple[str, bytes], Assignment] = {}
        """The agents, keyed by member and public key, so that they keep their state on reloads."""
        self._coverage: dict[int, Coverage] = {}
        self._coverage_phase = -1
        self._records = RecordCache(folder)

    def __call__(self, view: LedgerView) -> Sequence[Assignment]:
        names = [] if only_shares(view, MARKET) else view.list_names(metering_key(""))
        suspended = {name for name in view.list_names("suspension/") if is_suspended(view, name)}
        public_keys = {
            name: party.public_key
            for name in names
            if name not in suspended and (party := view.party(name))
        }
        if public_keys != self._public_keys:
            known = self._assignments
            self._assignments = {
                identity: known.get(identity) or self._assign(person, view.genesis.markets[0])
                for person in read_people(self._folder)
                if is_in_custody(person, public_keys.get(person.id))
                for identity in [(person.id, public_keys[person.id])]
            }
            self._public_keys = public_keys
        # Prices come before the duties' tariff, so they hold for a day that opens in this round.
        agents = [*self._list_price_signers(view), *self._assignments.values()]
        # The first member table and a move bring the key, and must not lose a nonce to this duty.
        is_due = find_keyless_witness(view) and view.keys("membership/")
        office = view.party(OFFICE) if is_due and not is_moving(self._folder) else None
        if office is not None and office.public_key == self._key.public:
            author, market = Author(OFFICE, self._key.sign), view.genesis.markets[0]
            agents.append(Assignment("witness's key", author, market, self._share_witness_key))
        return agents

    def _list_price_signers(self, view: LedgerView) -> Iterator[Assignment]:
        """Yield an assignment for each member whose record differs from its stored prices."""
        records = self._records.read(view)
        for (member, _), agent in self._assignments.items():
            record = records.get(member)
            if record and agent.duty is not _demand_restart and needs_signing(view, member, record):
                duty = partial(_sign_prices, record)
                yield Assignment(f"prices of {member}", agent.author, agent.market, duty)

    def _share_witness_key(self, context: Context) -> Iterator[Request]:
        secret = read_pseudonyms(self._folder).secret
        if body := seal_witness_key(find_keyless_witness(context.view), secret):
            yield Request(Kind.WITNESS_KEY, body, what="give the witness its key")

    def _assign(self, person: Person, market: Market) -> Assignment:
        name = f"agent of {person.id}"
        try:
            author = open_author(person, self._key)
        except CryptoError:
            return Assignment(name, Author(person.id, self._key.sign), market, _demand_restart)
        agent = MemberAgent(
            author,
            owns_orders=True,
            read_battery=partial(read_battery_report, self._folder, person.id),
            read_planned_wh=partial(forecast_planned_wh, self._folder),
            read_coverage=self._read_coverage,
        )
        return Assignment(name, author, market, agent)

    def _read_coverage(self, context: Context) -> Mapping[int, Coverage]:
        """Return the coverage, which all agents share until the next barrier."""
        if context.view.phase != self._coverage_phase:
            # The store can lag behind the agents' view, and lack the day that has just opened.
            with read_ledger(self._folder / LEDGER) as stored:
                self._coverage = forecast_coverage(context.view, stored.store, context.now_s)
            self._coverage_phase = context.view.phase
        return self._coverage


def _sign_prices(record: OwnPrices, context: Context) -> Iterator[Request]:
    what = f"sign the supplier's prices of {context.party}"
    yield Request(Kind.OWN_PRICES, SetOwnPrices(MARKET), record, what)


def _demand_restart(_: Context) -> NoReturn:
    text = "was replaced, so the member's key cannot be opened; restart the node"
    raise InputError([Problem("the office's key", text)])
