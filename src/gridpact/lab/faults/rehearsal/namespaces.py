"""Hosts in Linux network namespaces, joined by veth pairs and a bridge.

Everything lives in a user namespace of its own, which has no rights on the machine's network. No
namespace has a name: each is held by a process that ends when its pipe closes. So nothing is left
behind, however the program ends.
"""

import subprocess
from collections.abc import Collection, Sequence

from gridpact.core.errors import InputError, Problem

HOLD = ("sh", "-c", "echo ready && exec cat")
BRIDGES = ("main", "island")


class Switch:
    """Two bridges in a namespace. Hosts on different bridges cannot reach each other."""

    def __init__(self) -> None:
        """Create the bridges.

        Raises:
            InputError: this system does not allow it.
        """
        self.addresses: dict[str, str] = {}
        """The IPv4 address of each host."""
        self._holders: dict[str, subprocess.Popen[bytes]] = {}
        """The process that keeps each host's namespace; the empty name is the switch itself."""
        try:
            self._hold("", ["unshare", "--map-root-user", "--net"])
            for bridge in BRIDGES:
                self._configure("", f"link add name {bridge} up type bridge")
        except OSError as error:
            self.close()
            text = (
                f"cannot be created: {error}. They need Linux with unprivileged user namespaces, "
                "and the packages iproute2 and util-linux"
            )
            raise InputError([Problem("network namespaces", text)]) from error

    def add_host(self, name: str) -> str:
        """Connect a new host to the main bridge, and return its address."""
        number = len(self.addresses) + 1
        self.addresses[name] = address = f"10.0.0.{number}"
        pid = self._hold(name, self.wrap("", ["unshare", "--net"]))
        self._configure(
            "",
            f"link add name port{number} type veth peer name eth0 netns {pid}",
            f"link set dev port{number} master main up",
        )
        self._configure(
            name, f"address add {address}/24 dev eth0", "link set dev eth0 up", "link set dev lo up"
        )
        return address

    def partition(self, island: Collection[str]) -> None:
        """Isolate these hosts by silently dropping packets; an empty set heals the partition."""
        self._configure(
            "",
            *(
                f"link set dev port{number} master {BRIDGES[name in island]}"
                for number, name in enumerate(self.addresses, start=1)
            ),
        )

    def wrap(self, name: str, command: Sequence[str]) -> list[str]:
        """Return the command line that runs a command on a host until its parent ends."""
        target = str(self._holders[name].pid)
        enter = ["nsenter", "--target", target, "--user", "--net", "--preserve-credentials"]
        return [*enter, "setpriv", "--pdeathsig", "KILL", *command]

    def close(self) -> None:
        """Release all namespaces. The kernel removes each when its last process has ended."""
        while self._holders:
            self._holders.popitem()[1].communicate()

    def _hold(self, name: str, prefix: Sequence[str]) -> int:
        pipe = subprocess.PIPE
        # In its own session, Ctrl-C does not end it before the commands that need it.
        self._holders[name] = holder = subprocess.Popen(  # noqa: S603 - fixed commands
            [*prefix, *HOLD], stdin=pipe, stdout=pipe, stderr=pipe, start_new_session=True
        )
        if holder.stdout is None or not holder.stdout.readline():
            raise OSError(self._holders.pop(name).communicate()[1].decode().strip())
        return holder.pid

    def _configure(self, name: str, *commands: str) -> None:
        command, script = self.wrap(name, ["ip", "-batch", "-"]), "\n".join(commands)
        result = subprocess.run(  # noqa: S603 - fixed commands
            command, input=script, capture_output=True, text=True, check=False
        )
        if result.returncode:
            raise OSError(result.stderr.strip())
