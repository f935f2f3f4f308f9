"""Bank statement files: format detection, ZIP archives and size limits."""

import io
import zipfile
import zlib
from collections import Counter
from collections.abc import Mapping
from pathlib import Path, PurePosixPath

from gridpact.community.banking.items import BankRow, SkippedRow, Statement
from gridpact.community.banking.readers.camt import read_camt
from gridpact.community.banking.readers.cells import read_csv_rows, read_workbook_rows
from gridpact.community.banking.readers.mapping import ColumnQuestionError
from gridpact.community.banking.readers.options import CHOICES, ReadOptions, rejection
from gridpact.community.banking.readers.swift import is_mt940, read_mt940, remove_frame
from gridpact.community.banking.readers.table import read_table
from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message
from gridpact.energy.tables.dialect import decode_text
from gridpact.energy.tables.problems import unreadable_file

SIZE_MAX_MB = 100
"""Limit for a file, and for the unpacked contents of an archive or a workbook."""
ARCHIVE_FILES_MAX = 2_000
_ZIP, _XLS, _PDF = b"PK", b"\xd0\xcf\x11\xe0", b"%PDF"
_ZIP_ERRORS = (zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, ValueError)


def read_statements(
    path: Path,
    mappings: Mapping[str, str] | None = None,
    is_replay: bool = False,
    /,
    *,
    currency: str = "EUR",
    own_iban: str = "",
    **answers: str | None,
) -> list[Statement]:
    """Read a CAMT, MT940, CSV or XLSX file, or a ZIP archive with several of them.

    Args:
        mappings: the remembered columns of tables, by the key of their layout.
        is_replay: whether to repeat an earlier reading, as in `ReadOptions`.
        currency: the community's currency; a statement in another one is rejected.
        own_iban: the community's account; a statement of another one is rejected.
        answers: `direction`, `debit_mark`, `date_order`, `decimal_mark`, `fees`, `account`,
            `columns` and `qr_iban`, as in `ReadOptions`.
    Raises:
        InputError: a row is invalid, the balances do not agree, or the file is ambiguous.
    """
    for option, choices in CHOICES.items():
        if (answer := answers.get(option)) and answer not in choices:
            message = Message(
                "{value} is not allowed. Choose one of these: {choices}.",
                value=shown(answer),
                choices=", ".join(choices),
            )
            raise rejection(f"--{option.replace('_', '-')}", message)
    return _read_path(
        path,
        ReadOptions(
            currency=currency,
            own_iban=own_iban,
            mappings=mappings or {},
            is_replay=is_replay,
            **answers,
        ),
    )


def read_bank_file(path: Path, **answers: str) -> list[BankRow]:
    """Read the booked rows of a statement in euros, in the file's order.

    A row that several files of an archive repeat is returned once.

    Args:
        answers: the options that an error asks for, such as `date_order="dmy"` for
            `--date-order dmy`.
    Raises:
        InputError: the file is not a statement, or rows cannot be read with certainty.
    """
    rows: dict[tuple[BankRow, int | None, int], BankRow] = {}
    for statement in read_statements(path, **answers):
        # An archive can report a row in both a statement and a notification.
        repeats: Counter[tuple[BankRow, int | None]] = Counter()
        for row in statement.rows:
            key = row, row.balance_cents
            repeats[key] += 1
            rows.setdefault((*key, repeats[key]), row)
    return list(rows.values())


def list_parts(data: bytes) -> list[bytes]:
    """Return the files of an archive that may be statements, or else the file itself.

    Raises:
        InputError: the archive is damaged or too large.
    """
    try:
        if not _is_zip(data) or _is_workbook(data):
            return [data]
        return [
            content
            for name, content in _unpack(data, "", is_sample=True)
            if not (PurePosixPath(name).name.startswith(".") or content.startswith(_PDF))
        ]
    except _ZIP_ERRORS as error:
        raise InputError([Problem("", str(error))]) from error


def is_spreadsheet(data: bytes) -> bool:
    """Tell whether a file is an XLSX or XLS workbook."""
    try:
        return data.startswith(_XLS) or _is_workbook(data)
    except _ZIP_ERRORS:
        return False


def _read_path(path: Path, options: ReadOptions) -> list[Statement]:
    try:
        _check_size(path.stat().st_size, path.name)
        data = path.read_bytes()
    except OSError as error:
        raise unreadable_file(path, error) from error
    try:
        if not _is_zip(data) or _is_workbook(data):
            return [_read_file(data, path.name, options)]
        return _read_archive(data, path.name, options)
    except _ZIP_ERRORS as error:
        if not _is_zip(data):
            raise
        message = Message(
            "The ZIP file cannot be unpacked: {error}. Download it again, or unpack it yourself.",
            error=str(error)[:200],
        )
        raise rejection(path.name, message) from error


def _read_archive(data: bytes, name: str, options: ReadOptions) -> list[Statement]:
    files = [
        (inner, content)
        for inner, content in _unpack(data, name)
        # macOS and other systems add hidden files with metadata.
        if not PurePosixPath(inner).name.startswith(".")
    ]
    workbooks = (content for _, content in files if _is_zip(content))
    _check_size(sum(_unpacked_size(content) for content in workbooks), name)
    if all(content.startswith(_PDF) for _, content in files):
        message = Message("The ZIP file holds no statement. Download CAMT.053, MT940 or CSV.")
        raise rejection(name, message)
    statements: list[Statement] = []
    problems: list[Problem] = []
    for inner, content in files:
        printable = "".join(character if character.isprintable() else "?" for character in inner)
        if content.startswith(_PDF):  # Banks add a printable copy of the statement.
            skipped = SkippedRow(printable, "no_transaction", "PDF")
            statements.append(Statement(printable, (), (skipped,)))
            continue
        try:
            statements.append(_read_file(content, printable, options))
        except ColumnQuestionError:
            raise
        except InputError as error:
            problems += error.problems
    if problems:
        raise InputError(problems)
    return statements


def _read_file(data: bytes, name: str, options: ReadOptions) -> Statement:
    if _is_workbook(data):
        _check_size(_unpacked_size(data), name)
        return read_table(read_workbook_rows(data, name), name, options)
    if data.startswith(_XLS):
        return read_table(read_workbook_rows(data, name), name, options)
    if _is_zip(data) or data.startswith(_PDF):
        message = Message(
            "PDF files and nested ZIP files are not read. Download CAMT.053, MT940 or CSV."
        )
        raise rejection(name, message)
    text = decode_text(remove_frame(data), name)
    if text.lstrip().startswith("<"):
        return read_camt(data, name, options)
    if is_mt940(text):
        return read_mt940(text, name, options)
    return read_table(read_csv_rows(text, name), name, options)


def _is_zip(data: bytes) -> bool:
    return data.startswith((_ZIP + b"\x03\x04", _ZIP + b"\x05\x06"))


def _is_workbook(data: bytes) -> bool:
    return _is_zip(data) and "xl/workbook.xml" in zipfile.ZipFile(io.BytesIO(data)).namelist()


def _unpacked_size(data: bytes) -> int:
    return sum(member.file_size for member in zipfile.ZipFile(io.BytesIO(data)).infolist())


def _unpack(data: bytes, name: str, *, is_sample: bool = False) -> list[tuple[str, bytes]]:
    """Unpack an archive in memory, after checking the sizes that it declares."""
    _check_size(_unpacked_size(data), name)
    files = []
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        members = [member for member in archive.infolist() if not member.is_dir()]
        # An archive with too many statements must be recognised, to be rejected for that reason.
        if len(members) > ARCHIVE_FILES_MAX and not is_sample:
            raise _too_large(name)
        for member in members[:ARCHIVE_FILES_MAX]:
            # Only for these methods does zipfile stop at the requested size.
            if member.compress_type not in {zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED}:
                raise zipfile.BadZipFile("unsupported compression method")
            with archive.open(member) as stream:
                files.append((member.filename, stream.read(member.file_size + 1)))
    return files


def _check_size(size: int, name: str) -> None:
    if size > SIZE_MAX_MB * 1_000_000:
        raise _too_large(name)


def _too_large(name: str) -> InputError:
    message = Message(
        "The limits are {size} MB after unpacking and {files} files in an archive. "
        "Download a shorter period.",
        size=SIZE_MAX_MB,
        files=ARCHIVE_FILES_MAX,
    )
    return rejection(name, message)
