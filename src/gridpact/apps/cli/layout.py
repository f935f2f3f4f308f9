"""Every command of `gridpact` under its heading in `--help`: what an operator needs comes first."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import typer
from typer.core import TyperCommand, TyperGroup

from gridpact.apps.cli.energy.outsource import outsource
from gridpact.apps.cli.energy.route import route
from gridpact.apps.cli.energy.trace import trace
from gridpact.apps.cli.lab.bench import bench
from gridpact.apps.cli.lab.chaos import chaos
from gridpact.apps.cli.lab.faults import fuzz, kill
from gridpact.apps.cli.lab.replay import replay
from gridpact.apps.cli.lab.simulate import simulate
from gridpact.apps.cli.lab.study import study
from gridpact.apps.cli.manual import manual
from gridpact.apps.cli.markets.bilateral import offers
from gridpact.apps.cli.markets.clear import clear
from gridpact.apps.cli.meter import meter
from gridpact.apps.cli.office.group import community
from gridpact.apps.cli.proofs.audit import audit, prove
from gridpact.apps.cli.proofs.checker import checker
from gridpact.apps.cli.proofs.personal_data import export, forget, restore, snapshot
from gridpact.apps.cli.proofs.verify import verify
from gridpact.apps.cli.registries.allowances import allowances
from gridpact.apps.cli.registries.certificates import certificates
from gridpact.apps.cli.serve import serve
from gridpact.apps.cli.simulation.compare import compare
from gridpact.apps.cli.simulation.init import init
from gridpact.apps.cli.simulation.run import run, validate
from gridpact.apps.cli.simulation.schema import schema
from gridpact.apps.cli.simulation.sweep import sweep
from gridpact.apps.cli.validators.anchor import anchor, report_fork
from gridpact.apps.cli.validators.devnet import devnet
from gridpact.apps.cli.validators.membership import admit, join
from gridpact.apps.cli.validators.node import load, node, signer

if TYPE_CHECKING:
    from collections.abc import Callable

PANELS: dict[str, tuple[Callable[..., None] | typer.Typer, ...]] = {
    "Commands": (
        *(
            init,
            validate,
            run,
            community,
            serve,
            meter,
            clear,
            compare,
            sweep,
            audit,
            prove,
            verify,
            checker,
            export,
            devnet,
            node,
            manual,
        ),
    ),
    "Scenarios, markets and grid": (
        *(schema, offers, certificates, allowances, trace, route, outsource),
    ),
    "Keeping ledgers and validators": (
        *(forget, snapshot, restore, anchor, report_fork, join, admit, signer),
    ),
    "Laboratory": (bench, load, study, simulate, replay, fuzz, kill, chaos),
}
"""Commands and groups of them, in the order in which they are shown."""


def _name(command: Callable[..., None] | typer.Typer) -> str:
    if isinstance(command, typer.Typer):
        return str(command.info.name)
    return command.__name__.replace("_", "-")


_ORDER = [_name(command) for panel in PANELS.values() for command in panel]


def _without_type(params: list[Any]) -> list[Any]:
    """Show no type beside a switch, which takes no value."""
    for param in params:
        if getattr(param, "is_flag", False):
            param.metavar = ""
    return params


class _Command(TyperCommand):
    def get_params(self, ctx: Any) -> list[Any]:
        return _without_type(super().get_params(ctx))

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Say what belongs in an option or argument that is missing, in the words of its help."""
        try:
            return super().parse_args(ctx, args)
        except typer.BadParameter as error:
            if not error.message:  # as of a missing one
                error.message = getattr(error.param, "help", None) or ""
            raise


class _Group(TyperGroup):
    def get_params(self, ctx: Any) -> list[Any]:
        return _without_type(super().get_params(ctx))


class _Main(_Group):
    def list_commands(self, ctx: Any) -> list[str]:
        return sorted(super().list_commands(ctx), key=_ORDER.index)


def add_commands(app: typer.Typer) -> None:
    """Add every command under its heading."""
    for panel, commands in PANELS.items():
        for command in commands:
            if isinstance(command, typer.Typer):
                app.add_typer(command, rich_help_panel=panel)
            else:
                # `init --from meters/*.csv` is many words once the shell has read it.
                settings = {"allow_extra_args": command is init}
                app.command(rich_help_panel=panel, context_settings=settings)(command)
    _use_classes(app)
    app.info.cls = _Main


def _use_classes(app: typer.Typer) -> None:
    for command in app.registered_commands:
        command.cls = _Command
    for group in app.registered_groups:
        group.cls = _Group
        if group.typer_instance is not None:
            _use_classes(group.typer_instance)
