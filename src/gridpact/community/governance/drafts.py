"""Proposals as people write them, such as `network_fee=4` or `stadtwerk=operator`."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta, tzinfo
from typing import TYPE_CHECKING, Any, get_args, get_type_hints

import msgspec

from gridpact.community.governance.oversight_drafts import OversightDraft
from gridpact.community.governance.policy_drafts import PolicyDraft, require_policy
from gridpact.community.governance.price_drafts import read_proposed_prices
from gridpact.community.members.keys import parse_public_key
from gridpact.community.office import OFFICE
from gridpact.community.trading.terms_update import find_changeable_day, revise_terms
from gridpact.community.trading.validators import check_names
from gridpact.consensus.engines import ENGINES
from gridpact.core.codec import encode
from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.model import Role
from gridpact.core.text.translation import Message, verbatim
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.tables.calendar import parse_zone
from gridpact.ledger.anchoring.communities import CommunityChange, ProposeCommunity
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.governance.communities import find_community_obstacle
from gridpact.ledger.governance.handlers import LIFETIME_MAX_S
from gridpact.ledger.governance.types import NO_CHANGES, Changes, KeyChange, Propose, RoleChange
from gridpact.ledger.policy.office import ProposePolicy, get_deputy
from gridpact.ledger.policy.oversight import ProposeOversight
from gridpact.ledger.policy.prices import ProposePrices
from gridpact.ledger.rules.interfaces import RULES_VERSION, rules_version
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.terms import MarketTerms, get_terms
from gridpact.node.devnet import find_engine
from gridpact.operations.governance import check_changes
from gridpact.operations.overdue import read_market_time_s

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.node.candidacy import Candidate
    from gridpact.operations.view import StoreView

LIFETIME_S = 14 * SECONDS_PER_DAY
"""Default time for which a proposal stays open after it could first take effect."""
ROLES = {
    str(Role(value).name).lower().replace("_", "-"): value
    for value in get_args(get_type_hints(RoleChange)["role"])
}
"""The roles that a proposal can grant, by the names that people type."""
REASON_MAX = 200
_ENVELOPE_BYTES = 256
"""Bytes of a transaction that are reserved for its sender, nonce and signature."""
_PRICE_MAX_CENTS = 100_000
"""Highest price in a proposal, in cents per kWh. The office's tax profile may set a lower one."""
_NO_POLICY, _NO_OVERSIGHT = PolicyDraft(), OversightDraft()
ProposalRequest = Propose | ProposePolicy | ProposePrices | ProposeOversight | ProposeCommunity
"""The body of a transaction that opens a proposal."""


def find_zone(view: StoreView) -> tzinfo:
    """Return the time zone of a ledger's market, or UTC if it has no terms."""
    terms = get_terms(view, view.genesis.markets[0].market, 0)
    return UTC if terms is None else parse_zone(terms.time_zone)


@dataclass(frozen=True, slots=True, kw_only=True)
class ProposalDraft:
    """The options of a new proposal. Times without a zone are those of the market."""

    terms: Mapping[str, str] = field(default_factory=dict)
    grant: Sequence[tuple[str, str]] = ()
    revoke: Sequence[tuple[str, str]] = ()
    """Roles to revoke, as pairs of a party and a name in `ROLES`; `grant` has the same form."""
    keys: Sequence[tuple[str, str]] = ()
    """Pairs of a party and its new public key in hexadecimal."""
    admit: Sequence[Candidate] = ()
    remove: Sequence[str] = ()
    rules: int = 0
    hands_over: bool = False
    """Whether the office gets the deputy's key."""
    policy: PolicyDraft = _NO_POLICY
    communities: Sequence[CommunityChange] = ()
    """The request or the expulsion of a parent chain's community; at most one."""
    start: datetime | None = None
    """The first day of new terms, or the time before which other changes do not take effect."""
    expiry: datetime | None = None
    reason: str = ""
    max_price_cents: float = _PRICE_MAX_CENTS
    oversight: OversightDraft = _NO_OVERSIGHT
    prices_of: Path | None = None
    """The community's folder whose configured prices are proposed."""

    def build(self, view: StoreView) -> ProposalRequest:
        """Return the body of the transaction that opens this proposal.

        Raises:
            InputError: a choice is wrong, or the ledger would reject the proposal.
        """
        self._check_support(find_engine(view.store), rules_version(rules_of(view.genesis), view))
        if len(self.reason) > REASON_MAX or not self.reason.isprintable():
            text = f"give one line of at most {REASON_MAX} characters"
            raise InputError([Problem("--reason", text)])
        request: ProposalRequest
        if self.communities:
            change, times = self.communities[0], self._choose_times(view, NO_CHANGES)
            if obstacle := find_community_obstacle(view.genesis, view, change):
                raise InputError([Problem("proposal", obstacle.text)])
            request = ProposeCommunity(change, *times, self.reason)
        elif self.prices_of:
            times = self._choose_times(view, NO_CHANGES)
            request = ProposePrices(read_proposed_prices(view, self.prices_of), *times, self.reason)
        elif self.policy != _NO_POLICY:
            times = self._choose_times(view, NO_CHANGES)
            request = ProposePolicy(self.policy.build(view), *times, self.reason)
        elif self.oversight != _NO_OVERSIGHT:
            times = self._choose_times(view, NO_CHANGES)
            request = ProposeOversight(self.oversight.build(view), *times, self.reason)
        else:
            changes = self._build_changes(view)
            request = Propose(changes, *self._choose_times(view, changes), self.reason)
        if len(encode(request)) + _ENVELOPE_BYTES > view.genesis.limits.envelope_bytes:
            raise InputError([Problem("proposal", "is too large; split it into several proposals")])
        return request

    def _build_changes(self, view: StoreView) -> Changes:
        roles = [_parse_role(view, *pair, granted=1) for pair in self.grant]
        roles += [_parse_role(view, *pair, granted=0) for pair in self.revoke]
        keys = [_parse_key(*pair) for pair in self.keys]
        changes = Changes(
            self._revise_terms(view) if self.terms else [],
            roles,
            [*keys, self._hand_over(view)] if self.hands_over else keys,
            [candidate.to_admission() for candidate in self.admit],
            list(self.remove),
            self.rules,
        )
        if obstacle := check_changes(view, changes):
            raise InputError([Problem("proposal", obstacle.text)])
        return changes

    def _hand_over(self, view: StoreView) -> KeyChange:
        require_policy(view)
        deputy, office = get_deputy(view.genesis, view), view.party(OFFICE)
        if deputy is None:
            text = Message("No deputy is named, so nobody can take the office over.")
        elif office is not None and office.public_key == deputy.public_key:
            text = Message("{name} has the office already.", name=deputy.name)
        elif deputy.name in self.remove or any(name == OFFICE for name, _ in self.keys):
            text = verbatim("cannot be combined with the deputy's removal or another office key")
        else:
            return KeyChange(OFFICE, deputy.public_key)
        raise InputError([Problem("--hand-over", text)])

    def _check_support(self, engine: str, version: int) -> None:
        problems = list(check_names([candidate.name for candidate in self.admit]))
        if (self.admit or self.remove) and not ENGINES[engine].follows_seats(version):
            text = _explain_fixed_seats(engine, version)
            raise InputError([Problem("--admit" if self.admit else "--remove", text)])
        for candidate in self.admit:
            if candidate.engine != engine:
                text = (
                    f"{candidate.name} is a candidate for the engine {candidate.engine}; it must "
                    f"create a new candidate file with --engine {engine}"
                )
                problems.append(Problem("--admit", text))
        if self.rules > RULES_VERSION:
            text = (
                f"this release supports rules up to version {RULES_VERSION}, not {self.rules}; "
                "upgrade gridpact on every validator first"
            )
            problems.append(Problem("--rules", text))
        others = (self.grant, self.revoke, self.keys, self.admit, self.remove, self.rules)
        has_others = any(others) or self.hands_over
        text = "cannot be combined with other changes; make a separate proposal for those"
        is_combined = has_others or self.terms or self.policy != _NO_POLICY or self.communities[1:]
        if self.prices_of and (is_combined or self.communities or self.oversight != _NO_OVERSIGHT):
            problems.append(Problem("--prices", text))
        elif self.oversight != _NO_OVERSIGHT and (is_combined or self.communities):
            problems.append(Problem("--witness, --no-witness and --vat", text))
        elif self.communities and is_combined:
            problems.append(Problem("--admit-community and --expel", text))
        elif self.policy != _NO_POLICY and (has_others or self.terms):
            problems.append(Problem("--fees, --limit, --deputy and --allowances", text))
        elif self.terms and has_others:
            problems.append(Problem("--term", text))
        if problems:
            raise InputError(problems)

    def _revise_terms(self, view: StoreView) -> list[MarketTerms]:
        market = view.genesis.markets[0]
        if get_terms(view, market.market, 0) is None:
            text = "this ledger has no market terms to change; leave out this option"
            raise InputError([Problem("--term", text)])
        first_day: date | None = self.start and self.start.date()
        if self.start is not None and self.start.time() != datetime.min.time():
            text = f"terms start at midnight; give a day such as {first_day}"
            raise InputError([Problem("--from", text)])
        if first_day is None and len(get_seats(view.genesis, view).active) > 1:
            example = find_changeable_day(view, market) + timedelta(seconds=LIFETIME_S)
            text = f"give the first day, with time for the others to approve, such as {example}"
            raise InputError([Problem("--from", text)])
        revised = revise_terms(view, market, self.terms, first_day, self.max_price_cents)
        before = get_terms(view, market.market, revised[0].start_s)
        dates = {"first_day": revised[0].first_day, "start_s": revised[0].start_s}
        if before is not None and msgspec.structs.replace(before, **dates) == revised[0]:
            raise InputError(
                [Problem("--term", f"these values are already in force on {dates['first_day']}")]
            )
        return revised

    def _choose_times(self, view: StoreView, changes: Changes) -> tuple[int, int]:
        """Return the times from which the proposal can take effect, and at which it expires."""
        zone, now_s = find_zone(view), read_market_time_s(view)
        start_s, expiry_s = (
            0 if time is None else int(time.replace(tzinfo=zone).timestamp())
            for time in (self.start, self.expiry)
        )
        if self.start is not None and start_s < now_s and not changes.terms:
            text = f"{self.start:%Y-%m-%d %H:%M} has passed; give a later time, or omit it"
            raise InputError([Problem("--from", text)])
        effective_s = 0 if changes.terms else start_s
        earliest_s, latest_s = max(now_s, effective_s), now_s + LIFETIME_MAX_S - SECONDS_PER_DAY
        if self.expiry is None:
            expiry_s = earliest_s + LIFETIME_S
        if not earliest_s < expiry_s <= latest_s:
            first, last = (
                datetime.fromtimestamp(time_s, zone) for time_s in (earliest_s, latest_s)
            )
            text = (
                f"a proposal must expire after {first:%Y-%m-%d %H:%M}, when it can take effect, "
                f"and by {last:%Y-%m-%d}"
            )
            raise InputError([Problem("--from" if self.expiry is None else "--expires", text)])
        if changes.terms and (times := changes.terms[0].timetable) is not None:
            # Once their first day has opened, the terms can no longer take effect.
            opening_s = changes.terms[0].start_s - times.open_s
            expiry_s = min(expiry_s, opening_s) if opening_s > now_s else expiry_s
        return effective_s, expiry_s


def _explain_fixed_seats(engine: str, version: int) -> str:
    if not ENGINES[engine].changes_seats:
        return (
            f"the engine {engine} cannot change its validators. To move to one that can, see "
            "`gridpact manual moving`"
        )
    return (
        f"{engine} changes its validators from rules version {ENGINES[engine].seats_since}, and "
        f"this ledger has version {version}; first adopt a proposal with only --rules {version + 1}"
    )


def _parse_role(view: StoreView, name: str, role: str, granted: Any) -> RoleChange:
    option, party = "--grant" if granted else "--revoke", view.party(name)
    if role == "witness":
        instead = f"--witness {name}" if granted else "--no-witness"
        raise InputError([Problem(option, f"the witness is not a role; use {instead} instead")])
    if role not in ROLES:
        text = f"{role!r} is not one of: {', '.join(ROLES)}{closest(role, ROLES)}"
        raise InputError([Problem(option, text)])
    if party is not None and bool(party.roles & ROLES[role]) == granted:
        text = f"{name} {'already has' if granted else 'does not have'} the role {role}"
        raise InputError([Problem(option, text)])
    return RoleChange(name, ROLES[role], granted)


def _parse_key(name: str, text: str) -> KeyChange:
    if (key := parse_public_key(text)) is None:
        message = f"{text!r} is not an Ed25519 public key; give its 64 hexadecimal digits"
        raise InputError([Problem("--replace-key", message)])
    return KeyChange(name, key)
