"""Runs all checks on a folder. A part that cannot be read is a finding, and stops no other."""

import os
import shlex
from pathlib import Path

from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.node.cometbft.config import COMETBFT
from gridpact.node.duty_key import has_duties
from gridpact.node.engine.clock import is_stepped
from gridpact.node.health.conditions import Monitor
from gridpact.node.membership.known_seats import is_removal_recorded
from gridpact.node.membership.layout import LEDGER
from gridpact.node.membership.settings import NODE
from gridpact.node.p2p.probe import Probe
from gridpact.node.rpc.node_state import request_node_state
from gridpact.node.rpc.server import is_listening, rpc_socket_path
from gridpact.operations.doctor import ports
from gridpact.operations.doctor.clocks import check_clocks
from gridpact.operations.doctor.community_account import check_community_account
from gridpact.operations.doctor.conditions import check_cometbft, check_conditions
from gridpact.operations.doctor.disk import check_disk, check_office_files
from gridpact.operations.doctor.duties import check_duties
from gridpact.operations.doctor.facts import read_ledger_facts, read_validator_facts
from gridpact.operations.doctor.findings import Finding
from gridpact.operations.doctor.keys import check_keys
from gridpact.operations.doctor.removal import is_removal_reported
from gridpact.operations.doctor.rules_support import check_newer_rules
from gridpact.operations.doctor.versions import check_versions


def diagnose(folder: Path) -> dict[str, list[Finding]]:
    """Return the findings by area.

    Raises:
        InputError: the folder holds neither a ledger nor a validator, or is another user's.
    """
    # Another user cannot open the node's socket or keys, and would get false findings.
    if os.access(folder, os.F_OK) and not os.access(folder, os.R_OK | os.W_OK):
        text = "this user lacks access to it; run the command as the user who runs the node"
        raise InputError([Problem(str(folder), text)])
    is_validator = (folder / NODE).is_file()
    if not is_validator and not (folder / LEDGER).is_dir():
        text = f"has neither {NODE} nor {LEDGER}/; give the folder of a community or a validator"
        raise InputError([Problem(str(folder), text)])
    is_running = is_listening(rpc_socket_path(folder))
    node: list[Finding] = []
    network: list[Finding] = []
    validator = ledger = probes = None
    try:
        validator = read_validator_facts(folder) if is_validator else None
    except GridpactError as error:
        node.append(Finding("settings", "error", str(error), "Correct the file, and check again."))
    if validator is not None:
        network += ports.check_listeners(validator, is_running=is_running)
        try:
            probes = ports.probe_peers(validator)
        except InputError as error:
            remedy = "Repair the keys, and check again."
            network.append(Finding("peer", "error", f"No peer was asked: {error}", remedy))
    try:
        # This follows the probes, so that a validator that keeps up does not seem to be behind.
        ledger = read_ledger_facts(folder) if (folder / LEDGER).exists() else None
    except GridpactError as error:
        source = "Move it away; the peers have a copy" if is_validator else "Restore a backup"
        remedy = f"Upgrade gridpact if the ledger is too new. Otherwise it is damaged. {source}."
        node.append(Finding("ledger", "error", str(error), remedy))
    is_removed = validator is not None and (
        is_removal_recorded(folder, validator.genesis, validator.own.name)
        or is_removal_reported(validator.engine, probes or {})
    )
    if is_removed:
        message = "This validator was removed from the network, so its node cannot run."
        remedy = (
            "To return, apply under a new name with `gridpact community candidate`. In the "
            "office's folder, first ask the partners whether one of them has taken over."
        )
        node.append(Finding("process", "error", message, remedy))
    elif is_running:
        node.append(Finding("process", "ok", "The node is running."))
    elif is_validator or (has_duties(folder) and not (ledger and is_stepped(ledger.genesis))):
        remedy = f"Start it with `gridpact node {shlex.quote(str(folder))}`."
        node.append(Finding("process", "warning", "The node is stopped.", remedy))
    # A removed validator's ledger has stopped, so its conditions and duties are outdated.
    is_readable = ledger is not None and ledger.rules <= RULES_VERSION and not is_removed
    conditions = Monitor(folder).list_conditions(request_node_state(folder)) if is_readable else []
    if validator is not None and probes is not None:
        network += ports.check_peers(validator, ledger, probes, conditions, is_running=is_running)
        if is_running and ledger is not None:
            node += ports.check_height(ledger.height, probes)
    reported = set() if is_running else {"stopped"}
    if any(item.check == "quorum" and item.level == "error" for item in network):
        reported |= {"no-quorum", "not-ready"}
    duties: list[Finding] = []
    if is_readable and has_duties(folder):
        try:
            duties += check_duties(folder, is_running=is_running)
        except GridpactError as error:
            duties.append(Finding("overdue", "error", str(error), "Correct it, and check again."))
    if is_readable and validator is not None:
        duties += check_community_account(folder, validator.own.name)
    asked: dict[str, Probe] = probes or {}
    statuses = {name: probe.received for name, probe in asked.items() if probe.received}
    versions = list(check_versions(ledger, asked))
    if validator is not None and ledger is not None and not is_removed:
        versions += check_newer_rules(folder, validator.own.name, ledger, asked)
    if validator is not None and validator.engine == COMETBFT:
        versions += check_cometbft()
    areas = {
        "node": node,
        "conditions": list(check_conditions(folder, conditions, reported)),
        "duties": duties,
        "clocks": list(check_clocks(ledger, statuses)),
        "ports": network,
        "keys": list(check_keys(folder, validator, ledger)),
        "disk": [*check_disk(folder, ledger), *check_office_files(folder)],
        "versions": versions,
    }
    return {area: findings for area, findings in areas.items() if findings}
