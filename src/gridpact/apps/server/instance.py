"""Names, paths and settings of one community or validator on this server."""

import os
import re
import socket
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from gridpact.core.errors import GridpactError, InputError, Problem, closest
from gridpact.core.files import OWNER_ONLY, read_text, write_atomically

ROOT = Path("/")
_NAME = re.compile(r"[a-z0-9][a-z0-9_-]{0,22}")  # With its prefix, a user name has up to 32 bytes.


@dataclass(frozen=True, slots=True)
class Instance:
    """A community or a partner's validator, laid out as the units in `deploy/` expect it."""

    name: str

    @property
    def user(self) -> str:
        """The system user that owns its files."""
        return f"gridpact-{self.name}"

    @property
    def home(self) -> Path:
        """The user's private directory."""
        return ROOT / "var/lib" / self.user

    @property
    def folder(self) -> Path:
        """The folder of the community or the validator."""
        return self.home / self.name

    @property
    def settings_file(self) -> Path:
        """The services' environment, which exists unless the instance was removed."""
        return ROOT / "etc/gridpact" / f"{self.name}.env"

    @property
    def removed_file(self) -> Path:
        """The settings of a removed instance, which are kept for its return."""
        return self.settings_file.with_suffix(".removed")

    @property
    def credential(self) -> Path:
        """The encrypted passphrase."""
        return ROOT / "etc/credstore.encrypted" / self.user

    @property
    def web_unit(self) -> str:
        """The service of the web app."""
        return f"gridpact@{self.name}.service"

    @property
    def node_unit(self) -> str:
        """The service of the validator."""
        return f"gridpact-node@{self.name}.service"

    @property
    def has_data(self) -> bool:
        """Whether the folder has been set up."""
        return self.folder.is_dir() and any(self.folder.iterdir())

    def list_units(self) -> list[str]:
        """Return the services that it needs, in the order in which they start."""
        units = [self.node_unit] if (self.folder / "node.json").is_file() else []
        return [*units, self.web_unit] if "URL" in self.read_settings() else units

    def read_settings(self) -> dict[str, str]:
        """Return the variables of its services."""
        pairs = (re.fullmatch(r"""\s*(\w+)=(["']?)(.*?)\2\s*""", line) for line in self._read())
        return {pair[1]: pair[3] for pair in pairs if pair}

    def write_settings(self, changes: Mapping[str, str | None]) -> None:
        """Set variables, or delete them with None, and keep the administrator's other lines."""
        lines = [line for line in self._read() if line.partition("=")[0].strip() not in changes]
        lines += [f"{key}={value}" for key, value in changes.items() if value is not None]
        self.settings_file.parent.mkdir(exist_ok=True)
        write_atomically(self.settings_file, "\n".join([*lines, ""]).encode(), OWNER_ONLY)
        self.removed_file.unlink(missing_ok=True)

    def _read(self) -> list[str]:
        path = self.settings_file if self.settings_file.exists() else self.removed_file
        return read_text(path).splitlines() if path.exists() else []


def require_root() -> None:
    """Raise InputError unless the administrator runs this program."""
    if os.geteuid() != 0:
        raise InputError([Problem("server", "only root can manage services; repeat it with sudo")])


def parse_instance(name: str) -> Instance:
    """Return the instance of a name, which need not exist; raise InputError for an invalid one."""
    if not _NAME.fullmatch(name):
        text = f"{name!r} is not allowed; use up to 23 lower-case letters, digits and hyphens"
        raise InputError([Problem("NAME", text)])
    require_root()
    return Instance(name)


def require_instance(name: str) -> Instance:
    """Return a present or removed instance, or raise InputError."""
    instance = parse_instance(name)
    if not (instance.settings_file.exists() or instance.removed_file.exists()):
        hint = closest(name, (other.name for other in list_instances()))
        text = f"{name!r} is not on this server{hint or '; see `gridpact server list`'}"
        raise InputError([Problem("NAME", text)])
    return instance


def list_instances(pattern: str = "*.env") -> list[Instance]:
    """Return the instances in the order of their names; by default without removed ones."""
    require_root()
    instances = (Instance(path.stem) for path in sorted((ROOT / "etc/gridpact").glob(pattern)))
    return [instance for instance in instances if instance.home.is_dir()]


def choose_port(instance: Instance, variable: str, ports: range) -> str:
    """Return an instance's port, or the first that neither a program nor a stopped instance has."""
    if own := instance.read_settings().get(variable):
        return own
    reserved = {other.read_settings().get(variable) for other in list_instances("*")}
    for port in ports:
        if str(port) not in reserved:
            with suppress(OSError), socket.create_server(("127.0.0.1", port)):
                return str(port)
    raise GridpactError(f"no port from {ports[0]} to {ports[-1]} is free; use another server")
