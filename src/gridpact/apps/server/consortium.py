"""Founding on a server: the office's genesis file, and a partner's application and start."""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from pathlib import Path
from urllib.parse import urlsplit

from gridpact.apps.server import MANAGED
from gridpact.apps.server.instance import Instance, choose_port, parse_instance, require_instance
from gridpact.apps.server.services import require_units, start_services
from gridpact.apps.server.users import export_file, provide_user, run_gridpact, run_task

_PEER_PORTS = range(7101, 7301, 2)  # CometBFT also takes the next port.


def _run_step(instance: Instance, command: str, options: Sequence[str], **variables: str) -> None:
    words = ["community", command, instance.name, *options]
    if code := run_gridpact(instance, words, **variables, **{MANAGED: "1"}):
        raise SystemExit(code)  # The command has printed the reason.


def find_option(options: Sequence[str], name: str) -> str:
    """Return the last value of an option that is passed on to another command, or an empty text.

    >>> find_option(["--port", "7101", "--name", "x", "--port=7200"], "--port")
    '7200'
    """
    words = [word for option in options for word in option.split("=", 1)]
    return dict(pairwise(words)).get(name, "")


def _choose_peer_port(instance: Instance, options: Sequence[str]) -> str:
    return find_option(options, "--port") or choose_port(instance, "PEER_PORT", _PEER_PORTS)


def found_community(
    instance: Instance, url: str, options: Sequence[str], passphrase: bytes | None
) -> dict[str, str]:
    """Run `community init`, and return the settings that reserve a validator's port."""
    settings = {}
    if find_option(options, "--validator"):
        settings["PEER_PORT"] = port = _choose_peer_port(instance, options)
        options = ["--host", urlsplit(url).hostname or "", "--port", port, *options]
    variables = {} if passphrase is None else {"GRIDPACT_PASSPHRASE": passphrase.decode()}
    _run_step(instance, "init", options, **variables)
    return settings


def export_genesis(instance: Instance) -> Iterator[str]:
    """Write the genesis file into the working directory, and yield what to do with it."""
    export_file(instance, "genesis.json", file := Path(f"{instance.name}.genesis.json"))
    yield f"Send {file} to the partners, and compare the chain with theirs. Each runs:"
    yield f"  gridpact server join NAME --genesis {file}"


def apply_for_seat(name: str, host: str, options: Sequence[str]) -> Iterator[str]:
    """Create a partner's user, keys and candidate file, and yield the lines to print."""
    instance = parse_instance(name)
    require_units(instance)
    port, file = _choose_peer_port(instance, options), f"{name}.candidate"
    with provide_user(instance):
        defaults = ["--name", name, "--host", host, "--port", port, "--output", file]
        _run_step(instance, "candidate", [*defaults, *options])
        instance.write_settings({"PEER_PORT": port})
    run_task(instance, "update")  # records the version for the list
    export_file(instance, "candidate.json", Path(file))
    yield f"Open TCP port {port} for the other validators. With the office's genesis file, run:"
    yield f"  gridpact server join {name} --genesis FILE"


def join_consortium(name: str, genesis: Path, options: Sequence[str]) -> Iterator[str]:
    """Complete a partner's folder, start its service, and yield the lines to print."""
    instance = require_instance(name)
    _run_step(instance, "join", ["--genesis", str(genesis.absolute()), *options])
    instance.write_settings({})  # This brings back a removed instance.
    start_services(instance, instance.list_units())
    yield f"{name} is running, and starts with this machine. Once all have joined, check it:"
    yield f"  gridpact server run {name} validator doctor {name}"
