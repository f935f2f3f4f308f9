"""Checks of a folder's private keys: their permissions, and their match with the ledger."""

import os
import shlex
from collections.abc import Iterator
from pathlib import Path

from gridpact.core.errors import GridpactError
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.rules.seats import Seats
from gridpact.node import signer
from gridpact.node.cometbft.config import COMETBFT, NODE_KEY, read_node_id
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.membership.accepted_keys import find_current_key, read_rotations
from gridpact.node.membership.layout import GENESIS, SIGNER
from gridpact.node.p2p.identity import client_context
from gridpact.node.runtime.private_files import KEYS
from gridpact.node.signer.key_ring import find_key
from gridpact.node.signer.keyfile import public_key
from gridpact.operations.doctor.facts import LedgerFacts, ValidatorFacts
from gridpact.operations.doctor.findings import Finding

_KEY_FILES = (*KEYS, DUTY_KEY, "office-key.json", NODE_KEY)
_REPLACE = "Put the original back. If it is lost, replace this validator by a proposal."


def check_keys(
    folder: Path, validator: ValidatorFacts | None, ledger: LedgerFacts | None
) -> Iterator[Finding]:
    """Check the keys without unlocking any."""
    paths = [path for pattern in _KEY_FILES for path in sorted(folder.glob(pattern))]
    modes = {path: path.stat().st_mode & 0o777 for path in paths if os.name != "nt"}
    if exposed := [path for path, mode in modes.items() if mode & 0o077]:
        names = ", ".join(f"{path.relative_to(folder)} (mode {modes[path]:o})" for path in exposed)
        remedy = f"Run `chmod 600 {shlex.join(map(str, exposed))}`, and check again."
        yield Finding("permissions", "error", f"Other users have access to {names}.", remedy)
        return  # the readers of key files reject these
    if modes:
        yield Finding("permissions", "ok", f"Only the owner can read the key files ({len(modes)}).")
    if validator is not None:
        yield from _check_validator(folder, validator, ledger)
    if ledger is not None and (exposure := ledger.exposure) is not None:
        yield Finding("single-key", "warning", exposure.risk, exposure.describe_remedy(folder))
    if ledger is not None and (folder / DUTY_KEY).is_file():
        yield from _check_duty_key(folder, validator, ledger)


def _check_validator(
    folder: Path, validator: ValidatorFacts, ledger: LedgerFacts | None
) -> Iterator[Finding]:
    genesis, name = validator.genesis, validator.own.name
    if ledger is not None and (chain := genesis_hash(ledger.genesis)) != genesis_hash(genesis):
        message = f"{GENESIS} does not match the ledger, whose chain is {chain.hex()[:16]}."
        yield Finding("genesis", "error", message, f"Copy ledger/{GENESIS} over it.")
    seats = Seats(list(genesis.seats), [], []) if ledger is None else ledger.seats
    seat = next((s for s in (*seats.active, *seats.joining, *seats.former) if s.name == name), None)
    if seat is not None or genesis.seats:
        yield _rate_seat(name, seats)
    try:
        client_context(validator.own, validator.link_key, [])
    except GridpactError as error:
        yield Finding("certificate", "error", str(error), _REPLACE)
    else:
        if seat is not None and seat.certificate not in (b"", validator.own.fingerprint()):
            message = f"The certificate in node.json does not match the seat of {name}."
            yield Finding("certificate", "error", message, _REPLACE)
        else:
            also = " and the seat" if seat is not None and seat.certificate else ""
            message = f"{validator.link_key.name} matches the certificate{also}."
            yield Finding("certificate", "ok", message)
    if validator.engine == COMETBFT:
        yield _check_node_key(folder, "" if seat is None else seat.node_id)
    if seat is not None and seat.consensus_key:
        yield _check_signer(folder, seat.consensus_key, "its seat")
    else:
        yield _check_signer(folder, validator.consensus_key, "its settings")


def _rate_seat(name: str, seats: Seats) -> Finding:
    if name in seats.list_active():
        return Finding("seat", "ok", f"{name} has one of {len(seats.active)} seats.")
    if name in seats.list_connected():
        remedy = "Keep it running; it takes its seat once it has caught up."
        return Finding("seat", "warning", f"{name} is admitted, but does not vote yet.", remedy)
    if any(seat.name == name for seat in seats.former):
        remedy = "To return, apply under a new name with `gridpact community candidate`."
        return Finding("seat", "error", f"{name} was removed from the network.", remedy)
    remedy = (
        "Ask a validator for `gridpact validator proposal new --admit`, and keep this one running."
    )
    return Finding("seat", "warning", f"{name} has no seat on this folder's ledger.", remedy)


def _check_node_key(folder: Path, expected: str) -> Finding:
    try:
        node_id = read_node_id(folder)
    except GridpactError as error:
        return Finding("node-key", "error", str(error), _REPLACE)
    if expected not in ("", node_id):
        message = f"CometBFT has the node ID {node_id[:16]}, but the seat has {expected[:16]}."
        return Finding("node-key", "error", message, _REPLACE)
    return Finding("node-key", "ok", f"CometBFT has the node ID {node_id[:16]}.")


def _check_signer(folder: Path, expected: bytes, source: str) -> Finding:
    try:
        info = signer.show(folder / SIGNER)
        expected = find_current_key(read_rotations(folder), info.settings.name, expected)
    except GridpactError as error:
        return Finding("signer", "error", str(error), _REPLACE)
    message = f"The signer has the key {info.public.hex()[:16]}"
    if expected != info.public and (find_key(folder / SIGNER, expected) or 0) > info.settings.key:
        remedy = (
            "Keep the validator running, or in a fixed set repeat `gridpact validator signer "
            "accept`."
        )
        return Finding("signer", "warning", f"{message}, and a rotation is under way.", remedy)
    if expected not in (b"", info.public):
        message += f", but the key in {source} is {expected.hex()[:16]}."
        return Finding("signer", "error", message, _REPLACE)
    if info.behind is not None and info.allowed is None:
        message = "The signer stays silent, because the log is older than its last signature."
        command = f"gridpact validator signer allow {shlex.quote(str(folder))}"
        return Finding("signer", "error", message, f"If no other copy runs, run `{command}`.")
    return Finding("signer", "ok", f"{message}, as in {source}." if expected else f"{message}.")


def _check_duty_key(
    folder: Path, validator: ValidatorFacts | None, ledger: LedgerFacts
) -> Iterator[Finding]:
    remedy = (
        "Restore it from a backup, or replace it with `gridpact validator proposal new "
        "--replace-key`."
    )
    try:
        key = public_key(folder / DUTY_KEY)
    except GridpactError as error:
        yield Finding("duty-key", "error", str(error), remedy)
        return
    if owners := [name for name, party_key in ledger.party_keys.items() if party_key == key]:
        if validator is None or validator.own.name in owners:
            yield Finding("duty-key", "ok", f"{DUTY_KEY} signs for the party {owners[0]}.")
        else:
            message = f"{DUTY_KEY} signs for {owners[0]}, not for {validator.own.name}."
            yield Finding("duty-key", "error", message, remedy)
    elif validator is None or validator.own.name in ledger.party_keys:  # else not admitted yet
        message = f"No party of the ledger has the key in {DUTY_KEY}, {key.hex()[:16]}."
        yield Finding("duty-key", "error", message, remedy)
