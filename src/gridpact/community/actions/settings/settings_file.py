"""Changes to `community.toml` that keep its comments and never overwrite another person's edit."""

from collections.abc import Callable, Mapping
from datetime import date
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

import msgspec
import tomlkit
from tomlkit.items import InlineTable, Item

from gridpact.community.actions.members.registration.editing import plan_refresh
from gridpact.community.actions.members.registration.update import apply_update
from gridpact.community.billing.issue_log import require_issued
from gridpact.community.ledger_days import unsettled_days
from gridpact.community.members.cells import check_written_year, parse_iban
from gridpact.community.members.directory import read_people
from gridpact.community.members.enrolment import plan_enrolment
from gridpact.community.office import SETTINGS, Office
from gridpact.community.readings.intervals import align_intervals
from gridpact.community.readings.settlement import plan_settlement, repriced_days
from gridpact.community.readings.updates import plan_reports
from gridpact.community.settings import Settings, read_settings
from gridpact.community.value_checks import INVALID_IBAN, check_year
from gridpact.core.codec import sha256
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import read_bytes, write_atomically
from gridpact.core.text.translation import Message
from gridpact.node.signer.keyfile import SigningKey

Changes = Mapping[tuple[str, ...], Any]
"""New values by the path of their key. None removes a key, and a dict holds dated values."""
CONFLICT = Message(
    "Somebody else has changed the settings meanwhile. Open this page again to see their changes."
)


class SettingsText(NamedTuple):
    """A text of the settings file, with LF line endings."""

    text: str
    version: str
    """Hash of the stored file on which the text is based."""


def read_settings_text(folder: Path) -> SettingsText:
    """Read a community's settings file."""
    data = read_bytes(folder / SETTINGS)
    return SettingsText(data.decode("utf-8-sig").replace("\r\n", "\n"), sha256(data).hex())


def edit_settings(text: str, changes: Changes) -> str:
    r"""Return a valid TOML text with changed values.

    >>> edit_settings("[mail]\nport = 587 # or 465\n", {("mail", "port"): 25})
    '[mail]\nport = 25 # or 465\n'
    """
    document = tomlkit.parse(text)
    for (*parents, key), value in changes.items():
        table: Any = document
        for name in parents:
            if name not in table:
                is_inline = isinstance(table, InlineTable)
                # `[fees.entry]` needs no header `[fees]` before it.
                has_header = name == parents[-1]
                table[name] = {} if is_inline else tomlkit.table(is_super_table=not has_header)
            table = table[name]
        if value is None:
            table.pop(key, None)
        elif isinstance(value, dict):
            steps = (f"{day} = {_build_item(value[day]).as_string()}" for day in sorted(value))
            table[key] = tomlkit.value(f"{{{', '.join(steps)}}}")
        else:
            table[key] = _build_item(value)
    return document.as_string()


def _build_item(value: Any) -> Item:
    """Convert a value to TOML; whole numbers, which the settings read as floats, get no `.0`."""
    is_whole = isinstance(value, float) and value.is_integer()
    item: Item = tomlkit.item(int(value) if is_whole else value)
    return item


def parse_settings(text: str, folder: Path) -> Settings:
    """Parse a settings text whose tax profile, if it names one, is in `folder`.

    Raises:
        InputError: with all problems in the text.
    """
    with TemporaryDirectory() as temporary:
        path = Path(temporary) / SETTINGS
        path.write_text(text, encoding="utf-8")
        return read_settings(path, folder)


def check_settings(office: Office, new: SettingsText) -> Office:
    """Return the community as it would be with a new text, without changing anything.

    Raises:
        InputError: the file has changed since, or the text is invalid, contradicts the records or
            changes the parent chain.
    """
    if read_settings_text(office.folder).version != new.version:
        raise InputError([Problem("", CONFLICT)])
    settings = parse_settings(new.text, office.folder)
    # A web account must not make the server call an address, nor end the anchoring of its work.
    if settings.parent != office.settings.parent:
        message = Message("Only the server's administrator can change this, in the file itself.")
        raise InputError([Problem("parent", message)])
    # Reading the file checks less, because every stored file must still open.
    changes = find_changes(office.folder, new)
    faults = (Problem(key, fault) for key, v in changes.items() if (fault := _check_value(key, v)))
    if problems := list(faults):
        raise InputError(problems)
    return office.with_settings(settings)


def find_changes(folder: Path, new: SettingsText) -> dict[str, object]:
    """Return the changed values of a valid text by their dotted keys; None for a removed one."""
    texts = read_settings_text(folder).text, new.text
    old, values = (_flatten(msgspec.toml.decode(text)) for text in texts)
    return {key: values.get(key) for key in old | values if old.get(key) != values.get(key)}


def _flatten(table: dict[str, object], prefix: str = "") -> dict[str, object]:
    values: dict[str, object] = {}
    for key, value in table.items():
        is_table = isinstance(value, dict)
        values |= _flatten(value, f"{prefix}{key}.") if is_table else {prefix + key: value}  # type: ignore[arg-type]
    return values


def _check_value(key: str, value: object) -> Message | None:
    if key == "sender.iban" and value:
        return None if parse_iban(str(value)) else INVALID_IBAN
    if isinstance(value, date):
        return check_year(value.year)
    # The key of a dated value ends with its first day.
    return None if value is None else check_written_year(key.rpartition(".")[2])


def save_settings(
    office: Office, new: SettingsText, key: SigningKey, progress: Callable[[int, int], None]
) -> int:
    """Replace the settings, and settle unbilled days that get another price or become shared.

    The caller holds the folder's lock. Returns the number of days that were settled again.

    Raises:
        InputError: as `check_settings`, or days would be settled while a close is interrupted.
    """
    office.finish(key)
    old, office.settings = office.settings, check_settings(office, new).settings
    update = None
    # Tariffs and certificates take effect through the members' registration on the ledger.
    if (old.tariffs, old.certificates) != (office.settings.tariffs, office.settings.certificates):
        update = plan_refresh(office)
    people, shared = read_people(office.folder), []
    if old.sharing_from != office.settings.sharing_from:
        shared = list(filter(office.is_shared, unsettled_days(office)))
    aligned = align_intervals(office, people, {}, shared).stored
    if update or shared or repriced_days(office):
        require_issued(office)  # a bill must not change between its draft and its number
    office.require_approved_prices(update.tasks if update else (), key)
    path = office.folder / SETTINGS
    ending = "\r\n" if b"\r\n" in path.read_bytes() else "\n"
    write_atomically(path, new.text.replace("\n", ending).encode(), path.stat().st_mode & 0o777)
    if update is not None:
        apply_update(office, update, key)
    tasks = plan_settlement(office, people, [*shared, *repriced_days(office)], aligned).tasks
    office.write([*plan_reports(aligned), *tasks], key, progress)
    return len(tasks) + (update.settled_days if update else 0)


def has_outdated_days(office: Office) -> bool:
    """Return whether prices or tariffs that were edited by hand have not reached the ledger."""
    return bool(repriced_days(office) or plan_enrolment(office, read_people(office.folder)))


def settle_outdated_days(
    office: Office, key: SigningKey, progress: Callable[[int, int], None]
) -> None:
    """Bring edited tariffs to the ledger, and settle the unbilled days that get another price."""
    people = read_people(office.folder)
    if plan_enrolment(office, people):
        apply_update(office, plan_refresh(office), key)
    office.write(plan_settlement(office, people, repriced_days(office), {}).tasks, key, progress)
