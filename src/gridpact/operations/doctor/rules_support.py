"""Whether the validators could follow an upgrade of the rules, according to their own reports.

A validator ignores a request for rules that its release lacks, and tells nobody. The request then
stays pending and holds up all later transactions of its sender, so it must not be sent too early.
The reports are unverified, and consensus never depends on them.
"""

import shlex
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.consensus.state_machine import Finality
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, join_messages
from gridpact.core.version import __version__
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.ledger.rules.seats import GOVERNANCE_SINCE
from gridpact.node.client.outages import NodeDownError
from gridpact.node.client.submission import read_peer_status, require_node, runs_by_itself
from gridpact.node.membership.layout import LEDGER
from gridpact.node.membership.quorum import has_quorum
from gridpact.node.p2p.probe import Probe
from gridpact.node.rpc.node_state import request_node_state
from gridpact.node.runtime.loops import starts_a_loop
from gridpact.operations.doctor.facts import LedgerFacts, read_ledger_facts, read_validator_facts
from gridpact.operations.doctor.findings import Finding
from gridpact.operations.doctor.ports import probe_peers


@dataclass(frozen=True, slots=True)
class RulesSupport:
    """The validators that lack one version of the rules, or that may lack it."""

    version: int
    outdated: dict[str, str]
    """The version of gridpact by validator, for those whose release lacks the rules."""
    unreachable: list[str]
    has_quorum: bool
    """Whether the other validators can commit blocks without these."""

    def describe(self) -> Message:
        """Name the validators."""
        releases = [f"{name} (gridpact {software})" for name, software in self.outdated.items()]
        outdated = Message(
            "The software of {names} lacks rules version {version}.",
            names=", ".join(releases),
            version=self.version,
        )
        unreachable = Message(
            "{names} does not answer, and may lack rules version {version}.",
            "{names} do not answer, and may lack rules version {version}.",
            count=len(self.unreachable),
            names=", ".join(self.unreachable),
            version=self.version,
        )
        return join_messages(
            " ", outdated if self.outdated else "", unreachable if self.unreachable else ""
        )

    def warn(self) -> Message | None:
        """Return a warning for the voters, or None if all validators have the rules."""
        if not (self.outdated or self.unreachable):
            return None
        effect = Message(
            "A validator with older software stops when the new rules version takes effect, and "
            "continues after its upgrade."
        )
        return join_messages(" ", self.describe(), effect)


@starts_a_loop
def survey_rules(folder: Path, version: int) -> RulesSupport:
    """Ask a folder's peers for their releases; raise InputError if its settings are invalid."""
    if not runs_by_itself(folder / LEDGER):
        return RulesSupport(version, {}, [], has_quorum=True)
    validator, ledger = read_validator_facts(folder), read_ledger_facts(folder)
    releases = _read_releases(validator.own.name, ledger, probe_peers(validator))
    outdated, unreachable, ready = {}, [], []
    for name, release in releases.items():
        if release is None:
            unreachable.append(name)
        elif release[0] < version:
            outdated[name] = release[1]
        else:
            ready.append(name)
    weights = ledger.weights
    if not ENGINES[validator.engine].weighted:
        node = request_node_state(folder)  # Only the engine knows the committee that it has chosen.
        weights = dict.fromkeys(node.voters if node and node.voters else weights, 1)
    return RulesSupport(
        version, outdated, unreachable, has_quorum(validator.engine, weights, ready)
    )


def check_newer_rules(
    folder: Path, own_name: str, ledger: LedgerFacts, probes: Mapping[str, Probe]
) -> Iterator[Finding]:
    """Report if all validators have the next version of the rules, and nobody has proposed it."""
    if ledger.rules < GOVERNANCE_SINCE:  # These rules have no proposals; the office raises them.
        return
    version = ledger.rules + 1  # A proposal cannot skip a version.
    releases = _read_releases(own_name, ledger, probes).values()
    is_supported = all(release is not None and release[0] >= version for release in releases)
    if is_supported and all(item.request.changes.rules != version for item in ledger.proposals):
        message = (
            f"All validators could adopt rules version {version}. Until they do, the ledger lacks "
            "its features and safeguards."
        )
        command = f"gridpact validator proposal new {shlex.quote(str(folder))} --rules {version}"
        yield Finding("upgrade", "warning", message, f"Propose it with `{command}`.")


def _read_releases(
    own_name: str, ledger: LedgerFacts, probes: Mapping[str, Probe]
) -> dict[str, tuple[int, str] | None]:
    """Return each validator's newest rules and its version of gridpact, or None if unknown."""
    releases = {
        name: (probe.received.status.rules, probe.received.status.software)
        for name, probe in probes.items()
        if probe.received is not None
    }
    releases[own_name] = RULES_VERSION, __version__
    return {name: releases.get(name) for name in ledger.seats.list_connected()}


def require_quorum(folder: Path, version: int) -> RulesSupport:
    """Check that enough validators have these rules to commit blocks, and return the survey.

    Raises:
        InputError: too few have them; a `NodeDownError` if the node can commit nothing at all.
    """
    try:
        require_node(folder / LEDGER)  # This waits for peers that restart after their upgrade.
    except NodeDownError as error:
        if (support := survey_rules(folder, version)).warn():
            error.add_problem(Problem("", support.describe()))
        raise
    support = survey_rules(folder, version)
    if not support.has_quorum:
        advice = Message(
            "The others are too few to run the ledger, so nothing was sent. Try again once these "
            "validators run an upgraded gridpact."
        )
        raise _build_error(support, advice)
    return support


def require_support(folder: Path, version: int) -> RulesSupport:
    """Check that a request for these rules can be committed; raises as `require_quorum`."""
    support = require_quorum(folder, version)
    if support.outdated and (leader := _find_trusted_leader(folder)) in support.outdated:
        advice = Message(
            "{name} is the leader and would ignore the request, so nothing was sent. Try again "
            "once it runs an upgraded gridpact.",
            name=leader,
        )
        raise _build_error(support, advice)
    return support


def _find_trusted_leader(folder: Path) -> str:
    """Return Raft's leader, or "". Byzantine engines replace a leader that ignores a request."""
    engine = read_validator_facts(folder).engine
    if not ENGINES[engine].protocol or protocol_of(engine).finality is not Finality.CRASH:
        return ""
    status = read_peer_status(folder)
    return status.leader if status else ""


def _build_error(support: RulesSupport, advice: Message) -> InputError:
    text = join_messages(" ", support.describe(), advice)
    return InputError([Problem("", text, "rules_unsupported")])
