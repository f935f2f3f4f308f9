"""The witness's import of the grid operator's files, by command or from its inbox."""

from collections import defaultdict
from contextlib import suppress
from itertools import batched
from typing import TYPE_CHECKING, NamedTuple

from nacl.exceptions import CryptoError

from gridpact.community.office import MARKET, SETTINGS
from gridpact.community.readings.formats import load_formats, remember_formats
from gridpact.community.readings.import_log import hash_file
from gridpact.community.readings.inbox import read_file_state
from gridpact.community.readings.operator_values import list_operator_values
from gridpact.community.witness.messages import store_messages
from gridpact.community.witness.points import PointMatcher, read_member_points
from gridpact.community.witness.store import KnownFile, open_store
from gridpact.core.errors import InputError, Problem
from gridpact.energy.metering.folders import describe_skipped, expand_folders
from gridpact.energy.metering.messages.content import Cause
from gridpact.energy.metering.messages.files import is_message_file, scan_file
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.types import ReadOptions
from gridpact.energy.tables.calendar import parse_zone
from gridpact.ledger.rules.terms import TermsHistory, terms_key
from gridpact.ledger.rules.witness import WITNESS_KEY, WitnessKey, get_witness
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.membership.layout import LEDGER, WITNESS
from gridpact.node.signer.keyfile import public_key, unlock_with
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.community.readings.inbox import FileState
    from gridpact.community.witness.points import Labels
    from gridpact.community.witness.store import WitnessStore
    from gridpact.energy.metering.types import MeterData
    from gridpact.operations.view import LedgerView

BATCH = 200
"""Number of the inbox's files that share one write to the disk."""
HOUSEHOLD_METERS_MAX = 2


class WitnessImport(NamedTuple):
    """The result of giving files to the witness."""

    days: list[date]
    notes: list[str]
    """Sentences on how the files were read."""
    points: int | None
    """Number of the ledger's metering points on those days; None before the office's key."""
    strangers: list[str]
    """The meters on those days that belong to no member."""
    new_formats: list[Path]


def is_witness(folder: Path, view: LedgerView) -> bool:
    """Return whether the ledger names a folder's validator, and the folder has no office."""
    party = view.party(name) if (name := get_witness(view)) else None
    if party is None or (folder / SETTINGS).is_file():
        return False
    return party.public_key == public_key(folder / DUTY_KEY)


def get_time_zone(view: LedgerView) -> str:
    """Return the zone of the ledger's days, or "" if the office has not set any terms yet."""
    history = view.get(terms_key(MARKET), TermsHistory)
    return "" if history is None else history.terms[-1].time_zone


def build_matcher(folder: Path, store: WitnessStore, view: LedgerView) -> PointMatcher:
    """Return the search among the present members' points, and store what an erasure needs."""
    points, sealed = read_member_points(view), view.get(WITNESS_KEY, WitnessKey)
    secret = stored = store.read_secret()
    if sealed is not None:
        with suppress(CryptoError):  # It is for an earlier duty key, or for another witness.
            secret = unlock_with(folder / DUTY_KEY).open(sealed.box)
    store.remember_points(points)
    if secret is not None and secret != stored:
        store.save_secret(secret)
    return PointMatcher(secret, set().union(*points.values()))


def import_files(
    folder: Path, files: Sequence[Path], settings: Mapping[str, str], *, is_dry_run: bool = False
) -> WitnessImport:
    """Store the values of some files, which the witness's node then compares with the ledger.

    Args:
        files: meter files, or folders that contain them.
        settings: format details that the files do not state. They are remembered.

    Raises:
        InputError: this is not the witness's folder, or a file cannot be read.
    """
    notes, files = list(map(str, describe_skipped(files))), expand_folders(files)
    with read_ledger(folder / LEDGER) as view:
        if not (is_witness(folder, view) and (time_zone := get_time_zone(view))):
            text = (
                "is the folder of a partner that its ledger does not name as witness. If it is the "
                "witness, start its node and let it catch up first; see `gridpact manual witness`"
            )
            raise InputError([Problem(str(folder), text)])
        with open_store(folder) as store, store.transaction(is_kept=not is_dry_run):
            matcher = build_matcher(folder, store, view)
    messages = dict.fromkeys(filter(is_message_file, files))
    tables = [path for path in files if path not in messages]
    data = _read_tables(folder, tables, settings, time_zone, matcher) if tables else None
    days: set[date] = set()
    with open_store(folder) as store, store.transaction(is_kept=not is_dry_run):
        delivery = _record_files(store, files)
        if data is not None:
            days = _store_tables(store, data, delivery, time_zone)
            notes += map(str, (*(item.description for item in data.formats), *data.notes))
        for path in messages:
            content = scan_file(path)
            days |= store_messages(store, path, content, delivery, time_zone)
            notes += (f"{path.name}: {remark.text}" for remark in content.remarks)
        series = store.read_series()
        present = {series[number] for day in days for number, _ in store.read_values(str(day))}
    formats = remember_formats(folder / WITNESS, data.formats) if data and not is_dry_run else []
    if not matcher.points:
        return WitnessImport(sorted(days), notes, None, [], formats)
    points = {point for labels in present for point in matcher.match(labels)}
    strangers = sorted({labels[0] for labels in present if not matcher.match(labels)})
    return WitnessImport(sorted(days), notes, len(points), strangers, formats)


def read_inbox(
    folder: Path,
    store: WitnessStore,
    files: Mapping[Path, FileState],
    time_zone: str,
    matcher: PointMatcher,
    *,
    retries_held: bool,
) -> None:
    """Store and delete the inbox's files, or hold them with the reason.

    Args:
        files: the files that are complete, oldest first.
        retries_held: whether the formats or the members have changed since the last call.
    """
    held = set()
    for paths in batched(list(files), BATCH):
        with store.transaction():
            results = {
                path: _read_inbox_file(folder, store, path, time_zone, matcher, retries_held)
                for path in paths
            }
        # After a crash at this point, the next pass knows the files by their digests.
        for path, file in results.items():
            if file.problem:
                held.add(file.sha256)
            elif read_file_state(path) == files[path]:
                path.unlink(missing_ok=True)
    for file in store.list_held():
        if file.sha256 not in held:  # Somebody has deleted or replaced it.
            store.delete_file(file.sha256)


def _read_inbox_file(
    folder: Path,
    store: WitnessStore,
    path: Path,
    time_zone: str,
    matcher: PointMatcher,
    retries_held: bool,
) -> KnownFile:
    name = path.name.encode(errors="replace").decode()
    file = KnownFile(name, store.choose_delivery())  # The name stands in if it cannot be opened.
    try:
        digest = hash_file(path)
        known = store.find_file(digest)
        if known is not None and not known.problem:
            return known  # Reading it again could undo a later correction.
        if known is not None and not retries_held and path.with_name(known.name).exists():
            return known
        file = KnownFile(digest, (known or file).delivery)
        if is_message_file(path):
            content = scan_file(path)
            store_messages(store, path, content, file.delivery, time_zone)
            # Holding a file is the only way in which the witness's inbox can name it.
            if not content.curves and (texts := content.list_texts(Cause.UNKNOWN, Cause.TEST)):
                raise InputError([Problem(path.name, texts[0])])
        else:
            data = _read_tables(folder, [path], {}, time_zone, matcher)
            _store_tables(store, data, file.delivery, time_zone)
    except InputError as error:
        problem = str(error).encode(errors="replace").decode()
        file = (store.find_file(file.sha256) or file)._replace(name=name, problem=problem)
    if file != store.find_file(file.sha256):  # Each write makes the node start another pass.
        store.save_file(file)
    return file


def _record_files(store: WitnessStore, files: Sequence[Path]) -> int:
    """Record files that a person imports as one delivery, and return its number."""
    digests = list(map(hash_file, files))
    held = [file for file in map(store.find_file, digests) if file is not None and file.problem]
    # A held file must not undo the corrections that have arrived while it waited.
    is_answer = len(held) == len(digests)
    delivery = max(file.delivery for file in held) if is_answer else store.choose_delivery()
    for digest in digests:
        store.save_file(KnownFile(digest, delivery))
    return delivery


def _read_tables(
    folder: Path,
    files: Sequence[Path],
    settings: Mapping[str, str],
    time_zone: str,
    matcher: PointMatcher,
) -> MeterData:
    formats = list(load_formats(folder / WITNESS).values())
    meter_of = matcher.identify_column
    # The witness knows no directions, and must not hold a plant's file because of its low prices.
    options = ReadOptions(
        time_zone, settings, formats, meter_of, only_feeds_in=lambda _: True, fill_whole_days=False
    )
    return read_meter_files(files, options)


def _store_tables(store: WitnessStore, data: MeterData, delivery: int, time_zone: str) -> set[date]:
    """Store the values of tables or reports, and return their days."""
    all_values = list(list_operator_values(data, parse_zone(time_zone), delivery))
    meters: defaultdict[str, set[str]] = defaultdict(set)
    for series, _ in all_values:
        meters[series.origin.partition(", column ")[0]].add(series.meter)
    days: set[date] = set()
    for series, by_day in all_values:
        labels: Labels = (series.meter, *series.labels)
        # The name and the heading of a file with many meters identify none of them, and could
        # keep an erased member's id beside the values of others.
        if len(meters[series.origin.partition(", column ")[0]]) > HOUSEHOLD_METERS_MAX:
            labels = labels[:3]
        number = store.add_series(labels)
        for day, values in by_day.items():
            store.add_values(number, day, values)
        days.update(by_day)
    store.mark_changed(days)
    return days
