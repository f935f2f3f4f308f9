"""Checks of the software of this validator and its peers against present and proposed rules."""

from collections.abc import Iterator, Mapping

from gridpact.core.version import __version__
from gridpact.ledger.kernel.versions import is_newer
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.node.p2p.probe import Probe
from gridpact.operations.doctor.facts import LedgerFacts
from gridpact.operations.doctor.findings import Finding


def check_versions(ledger: LedgerFacts | None, probes: Mapping[str, Probe]) -> Iterator[Finding]:
    """Report the versions, and the validators that must upgrade."""
    message = f"This is gridpact {__version__}, which has the rules up to version {RULES_VERSION}."
    if ledger is not None and is_newer(ledger.writer):
        message += f" The ledger was last written by gridpact {ledger.writer}."
        yield Finding("software", "warning", message, f"Install gridpact {ledger.writer} or newer.")
    else:
        yield Finding("software", "ok", message)
    needed = 0
    if ledger is not None:
        yield from _check_rules(ledger)
        needed = max([ledger.rules, *(p.request.changes.rules for p in ledger.proposals)])
    for name, result in probes.items():
        remedy = f"Ask the administrator of {name} to upgrade."
        if result.received is not None:
            status = result.received.status
            message = f"{name} runs gridpact {status.software}"
            if status.rules < needed:
                message += f", which has the rules up to version {status.rules}, not {needed}."
                yield Finding("peer-software", "warning", message, remedy)
            elif status.software != __version__:
                remedy = "Upgrade this validator." if is_newer(status.software) else remedy
                yield Finding("peer-software", "warning", f"{message}, not {__version__}.", remedy)
            else:
                yield Finding("peer-software", "ok", f"{message} too.")


def _check_rules(ledger: LedgerFacts) -> Iterator[Finding]:
    message = f"Rules version {ledger.rules} is in force at block {ledger.height}."
    if ledger.rules > RULES_VERSION:
        yield Finding("rules", "error", message, "Install a newer gridpact.")
    else:
        yield Finding("rules", "ok", message)
    for proposal in ledger.proposals:
        rules = proposal.request.changes.rules
        message = f"Proposal {proposal.number} asks for rules version {rules}"
        if rules > RULES_VERSION:
            remedy = "Install a newer gridpact, or this validator stops when it is enacted."
            yield Finding("upgrade", "error", f"{message}, which this software lacks.", remedy)
        elif rules:
            yield Finding("upgrade", "ok", f"{message}, which this software has.")
