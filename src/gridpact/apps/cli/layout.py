"""The groups that import a command of the tree only when it is needed."""

from collections.abc import Iterator, MutableMapping
from datetime import date
from pkgutil import resolve_name
from typing import Any

import typer
from typer.core import TyperCommand, TyperGroup

from gridpact.apps.cli.tree import ROOT, Command, Group

TYPED_WORDS = "gridpact.typed_words"
"""The key in a context's `meta` of the words after the command's name."""
_NUMBER_REMEDIES = {
    "float_parsing": "Give a number without a unit, and with a point before any decimals.",
    "int_parsing": "Give a whole number without a unit.",
}


def _without_type(params: list[Any]) -> list[Any]:
    """Hide the type placeholder of flags, which take no value."""
    for param in params:
        if getattr(param, "is_flag", False):
            param.metavar = ""
    return params


def _explain_bad_number(cause: BaseException | None) -> str:
    """Return the value and the remedy if pydantic could not read a number, or an empty text."""
    # Newer versions of Typer convert with pydantic, whose messages leave the value out.
    for detail in getattr(cause, "errors", list)():
        if remedy := _NUMBER_REMEDIES.get(detail["type"]):
            return f"{detail['input']!r} cannot be read. {remedy}"
    return ""


class _Command(TyperCommand):
    def get_params(self, ctx: Any) -> list[Any]:
        return _without_type(super().get_params(ctx))

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Parse arguments, and explain a missing one, a text that is no number or a wrong year."""
        ctx.meta[TYPED_WORDS] = tuple(args)
        try:
            rest = super().parse_args(ctx, args)
        except typer.BadParameter as error:
            if not error.message:  # a missing parameter has no message
                error.message = getattr(error.param, "help", None) or ""
            error.message = _explain_bad_number(error.__cause__) or error.message
            raise
        for param in self.params:
            if isinstance(day := ctx.params.get(param.name or ""), date):
                # These imports would slow down the many commands without dates.
                from gridpact.community.value_checks import check_year
                from gridpact.core.errors import InputError, Problem

                if fault := check_year(day.year):
                    raise InputError([Problem(param.opts[0], fault)])
        return rest


class _Group(TyperGroup):
    def get_params(self, ctx: Any) -> list[Any]:
        return _without_type(super().get_params(ctx))


class LazyGroup(_Group):
    """A group of the tree; by default its root."""

    def __init__(self, group: Group = ROOT, **settings: Any) -> None:
        super().__init__(**settings)
        self._group = group
        self.commands = _LazyCommands(group)
        self.suggest_commands = False  # Typer would suggest hidden names too

    def list_commands(self, ctx: Any) -> list[str]:
        """Return all names, the hidden ones last, without importing the commands."""
        return list(self.commands)

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        """Find the command that the first argument names, or suggest visible spellings."""
        name = args[0]
        if name not in self.commands and not name.startswith("-") and not ctx.resilient_parsing:
            suggestions = ", ".join(map(repr, _suggest(self._group, name)))
            hint = f" Did you mean {suggestions}?" if suggestions else ""
            ctx.fail(f"No such command {name!r}.{hint}")
        return super().resolve_command(ctx, args)

    def shell_complete(self, ctx: Any, incomplete: str) -> list[Any]:
        """Complete the visible names from the tree, because importing the commands is slow."""
        plain = str.maketrans({"`": "", "'": "\N{RIGHT SINGLE QUOTATION MARK}"})  # zsh drops '
        names = {
            name: TyperCommand(name, short_help=item.summary.translate(plain))
            for name, item in self._group.visible.items()
        }
        outline = TyperGroup(name=self.name, commands=dict(names), params=self.params)
        context = outline.context_class(outline, help_option_names=ctx.help_option_names)
        return outline.shell_complete(context, incomplete)


def _suggest(group: Group, typed: str) -> list[str]:
    """Return the visible spellings, also in subgroups, whose last word resembles a typed one."""
    from difflib import get_close_matches

    spellings = {name: [name] for name in group.visible}
    for path, _ in group.walk():
        if len(path) > 1:
            spellings.setdefault(path[-1], []).append(" ".join(path))
    words = [typed] if typed in spellings else get_close_matches(typed, spellings)
    return list(dict.fromkeys(spelling for word in words for spelling in spellings[word]))[:3]


class _LazyCommands(MutableMapping[str, Any]):
    """Commands by name, each imported at its first lookup. Typer reads this mapping directly."""

    def __init__(self, group: Group) -> None:
        self._items = {**group.visible, **group.hidden}
        self._panels = {name: panel for panel, names in group.panels.items() for name in names}
        self._commands: dict[str, Any] = dict.fromkeys(self._items)

    def __getitem__(self, name: str) -> Any:
        if self._commands[name] is None:
            item = self._items[name]
            command = _make_group(name, item) if isinstance(item, Group) else _load(name, item)
            command.short_help = item.summary
            command.rich_help_panel = self._panels.get(name)
            command.hidden = name not in self._panels
            self._commands[name] = command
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


def _make_group(name: str, group: Group) -> LazyGroup:
    text = f"{group.summary}\n\n{group.details}".strip()
    return LazyGroup(group, name=name, help=text, no_args_is_help=True, rich_markup_mode="markdown")


def _load(name: str, command: Command) -> Any:
    """Import a function or Typer application, and convert it to a command."""
    target = resolve_name(command.path)
    parent = typer.Typer(rich_markup_mode="markdown", pretty_exceptions_enable=False)
    if isinstance(target, typer.Typer):
        parent.add_typer(target, name=name)
    else:
        parent.command(name, context_settings=dict(command.parsing))(target)
    _use_classes(parent)
    return typer.main.get_group(parent).commands[name]


def _use_classes(app: typer.Typer) -> None:
    for command in app.registered_commands:
        command.cls = _Command
    for group in app.registered_groups:
        group.cls = _Group
        if group.typer_instance is not None:
            _use_classes(group.typer_instance)
