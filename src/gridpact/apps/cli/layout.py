"""The table of commands, and the group that imports a command only when it is needed."""

from __future__ import annotations

from collections.abc import Iterator, MutableMapping
from pkgutil import resolve_name
from typing import Any

import typer
from typer.core import TyperCommand, TyperGroup

PANELS = {
    "Commands": {
        "init": "gridpact.apps.cli.simulation.init:init",
        "validate": "gridpact.apps.cli.simulation.run:validate",
        "run": "gridpact.apps.cli.simulation.run:run",
        "community": "gridpact.apps.cli.office.group:community",
        "serve": "gridpact.apps.cli.serve:serve",
        "meter": "gridpact.apps.cli.meter:meter",
        "clear": "gridpact.apps.cli.markets.clear:clear",
        "compare": "gridpact.apps.cli.simulation.compare:compare",
        "sweep": "gridpact.apps.cli.simulation.sweep:sweep",
        "audit": "gridpact.apps.cli.proofs.audit:audit",
        "prove": "gridpact.apps.cli.proofs.audit:prove",
        "verify": "gridpact.apps.cli.proofs.verify:verify",
        "checker": "gridpact.apps.cli.proofs.checker:checker",
        "export": "gridpact.apps.cli.proofs.personal_data:export",
        "devnet": "gridpact.apps.cli.validators.devnet:devnet",
        "node": "gridpact.apps.cli.validators.node:node",
        "manual": "gridpact.apps.cli.manual:manual",
    },
    "Scenarios, markets and grid": {
        "schema": "gridpact.apps.cli.simulation.schema:schema",
        "offers": "gridpact.apps.cli.markets.bilateral:offers",
        "certificates": "gridpact.apps.cli.registries.certificates:certificates",
        "allowances": "gridpact.apps.cli.registries.allowances:allowances",
        "trace": "gridpact.apps.cli.energy.trace:trace",
        "route": "gridpact.apps.cli.energy.route:route",
        "outsource": "gridpact.apps.cli.energy.outsource:outsource",
    },
    "Ledger and validator operations": {
        "forget": "gridpact.apps.cli.proofs.personal_data:forget",
        "snapshot": "gridpact.apps.cli.proofs.personal_data:snapshot",
        "restore": "gridpact.apps.cli.proofs.personal_data:restore",
        "parent": "gridpact.apps.cli.validators.parent:parent",
        "anchor": "gridpact.apps.cli.validators.anchor:anchor",
        "report-fork": "gridpact.apps.cli.validators.anchor:report_fork",
        "doctor": "gridpact.apps.cli.validators.doctor:doctor",
        "alerts": "gridpact.apps.cli.validators.node:alerts",
        "proposal": "gridpact.apps.cli.validators.proposals:proposal",
        "approval": "gridpact.apps.cli.validators.approvals:approval",
        "join": "gridpact.apps.cli.validators.membership:join",
        "admit": "gridpact.apps.cli.validators.membership:admit",
        "signer": "gridpact.apps.cli.validators.node:signer",
        "duty-key": "gridpact.apps.cli.validators.duty_key:duty_key",
    },
    "Benchmarks, studies and fault tests": {
        "bench": "gridpact.apps.cli.lab.bench:bench",
        "load": "gridpact.apps.cli.validators.node:load",
        "study": "gridpact.apps.cli.lab.study:study",
        "simulate": "gridpact.apps.cli.lab.simulate:simulate",
        "replay": "gridpact.apps.cli.lab.replay:replay",
        "fuzz": "gridpact.apps.cli.lab.faults:fuzz",
        "kill": "gridpact.apps.cli.lab.faults:kill",
        "chaos": "gridpact.apps.cli.lab.chaos:chaos",
        "rehearse": "gridpact.apps.cli.lab.rehearse:rehearse",
    },
}
"""Import path of each command or command group, by heading and name, in the order of `--help`."""


def _without_type(params: list[Any]) -> list[Any]:
    """Hide the type placeholder of flags, which take no value."""
    for param in params:
        if getattr(param, "is_flag", False):
            param.metavar = ""
    return params


class _Command(TyperCommand):
    def get_params(self, ctx: Any) -> list[Any]:
        return _without_type(super().get_params(ctx))

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Parse arguments, using a missing parameter's help text as its error message."""
        try:
            return super().parse_args(ctx, args)
        except typer.BadParameter as error:
            if not error.message:  # a missing parameter has no message
                error.message = getattr(error.param, "help", None) or ""
            raise


class _Group(TyperGroup):
    def get_params(self, ctx: Any) -> list[Any]:
        return _without_type(super().get_params(ctx))


class LazyGroup(_Group):
    """The top-level group, whose commands are those of `PANELS`."""

    def __init__(self, **settings: Any) -> None:
        super().__init__(**settings)
        self.commands = _LazyCommands()

    def list_commands(self, ctx: Any) -> list[str]:
        """Return the names in the order of the table, without importing the commands."""
        return list(self.commands)


class _LazyCommands(MutableMapping[str, Any]):
    """Commands by name, each imported at its first lookup.

    Typer reads this mapping directly, for example to suggest a name after a typing error.
    """

    def __init__(self) -> None:
        self._panels = {name: panel for panel, names in PANELS.items() for name in names}
        self._commands: dict[str, Any] = dict.fromkeys(self._panels)

    def __getitem__(self, name: str) -> Any:
        if self._commands[name] is None:
            self._commands[name] = _load_command(self._panels[name], name)
        return self._commands[name]

    def get(self, name: str, default: Any = None) -> Any:
        # The inherited method would report a KeyError during an import as an unknown command.
        return self[name] if name in self._commands else default

    def __setitem__(self, name: str, command: Any) -> None:
        self._commands[name] = command

    def __delitem__(self, name: str) -> None:
        del self._commands[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._commands)

    def __len__(self) -> int:
        return len(self._commands)


def _load_command(panel: str, name: str) -> Any:
    """Import a function or Typer application, and convert it to a command."""
    target = resolve_name(PANELS[panel][name])
    parent = typer.Typer(rich_markup_mode="markdown", pretty_exceptions_enable=False)
    if isinstance(target, typer.Typer):
        parent.add_typer(target, name=name, rich_help_panel=panel)
    else:
        # `init --from meters/*.csv` is many words once the shell has expanded it.
        settings = {"allow_extra_args": name == "init"}
        parent.command(name, rich_help_panel=panel, context_settings=settings)(target)
    _use_classes(parent)
    return typer.main.get_group(parent).commands[name]


def _use_classes(app: typer.Typer) -> None:
    for command in app.registered_commands:
        command.cls = _Command
    for group in app.registered_groups:
        group.cls = _Group
        if group.typer_instance is not None:
            _use_classes(group.typer_instance)
