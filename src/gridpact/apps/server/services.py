"""Control of an instance's systemd services."""

import socket
import subprocess
import time
from collections.abc import Iterable
from pathlib import Path

from gridpact.apps.server.instance import Instance
from gridpact.core.errors import GridpactError, InputError, Problem

START_TIMEOUT_S = 180


def call(*command: str | Path, stdin: bytes = b"") -> str:
    """Run a system program and return its output; raise GridpactError with its error message."""
    try:
        result = subprocess.run(command, input=stdin, capture_output=True, check=False)  # noqa: S603
    except OSError as error:
        raise GridpactError(f"cannot run {command[0]}: {error.strerror}; install it") from error
    if result.returncode:
        reason = result.stderr.decode(errors="replace").strip()
        raise GridpactError(f"`{command[0]} {command[1]}` failed: {reason}")
    return result.stdout.decode(errors="replace").strip()


def read_property(unit: str, name: str) -> str:
    """Return one property of a unit, such as ActiveState."""
    return call("systemctl", "show", "--value", "--property", name, unit)


def require_units(instance: Instance) -> None:
    """Raise InputError unless systemd has the package's units."""
    if read_property(instance.node_unit, "LoadState") != "loaded":
        text = "is missing; install the Debian package, see `gridpact manual installation`"
        raise InputError([Problem("gridpact-node@.service", text)])
    if instance.node_unit not in read_property(instance.web_unit, "Wants"):
        text = (
            "hides the package's unit; delete it, and run `systemctl daemon-reload` and "
            f"`gridpact server add {instance.name}`"
        )
        raise InputError([Problem(read_property(instance.web_unit, "FragmentPath"), text)])


def check_copy_target(instance: Instance, target: str) -> None:
    """Raise InputError for a folder that a command can write, but the confined services cannot."""
    if target in {"", "none"} or "://" in target:
        return
    places = read_property(instance.web_unit, "ReadWritePaths").split()
    allowed = [instance.home, *(Path(place.lstrip("-+")) for place in places)]
    if not any((instance.home / target).resolve().is_relative_to(p.resolve()) for p in allowed):
        text = (
            f"the services of {instance.name} cannot write to {target}; use "
            f"/media/backup/{instance.name}, as `gridpact manual server` describes"
        )
        raise InputError([Problem("--to", text)])


def is_enabled(unit: str) -> bool:
    """Return whether a service starts at boot."""
    return read_property(unit, "UnitFileState") == "enabled"


def start_services(instance: Instance, units: Iterable[str]) -> None:
    """Start the services now and at each boot, and wait until each accepts connections."""
    for unit in units:
        call("systemctl", "reenable", unit)  # An old link may point to a hand-made unit.
        call("systemctl", "start", unit)
        deadline = time.monotonic() + START_TIMEOUT_S
        while not _is_ready(instance, unit):
            if read_property(unit, "ActiveState") != "active" or time.monotonic() > deadline:
                log = "\n".join(read_log(unit).splitlines()[-5:])
                raise GridpactError(f"{unit} has not started; see `journalctl -u {unit}`\n{log}")
            time.sleep(0.3)


def _is_ready(instance: Instance, unit: str) -> bool:
    from gridpact.node.rpc.server import is_listening, rpc_socket_path

    if unit == instance.node_unit:
        return is_listening(rpc_socket_path(instance.folder))
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", int(instance.read_settings()["PORT"]))) == 0


def read_log(unit: str) -> str:
    """Return a service's output since its last start."""
    call("journalctl", "--sync")
    invocation = read_property(unit, "InvocationID")
    return call("journalctl", "--output=cat", f"_SYSTEMD_INVOCATION_ID={invocation}")
