"""Validating reader for TOML tables, which collects all errors and reports unknown keys.

On an error, a reader records it and returns a placeholder of the right type, so that the remaining
keys can be checked too. Returned values are valid only if `Findings.problems` stays empty.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import date, datetime
from decimal import Decimal
from typing import Any

from gridpact.core.errors import Problem, closest, shown
from gridpact.core.units import MICRO_PER_CURRENCY

NAME_PATTERN = re.compile(r"[a-z0-9][a-z0-9._-]{0,47}")
"""Pattern of valid ledger identifiers, the same as that of `codec.Name`."""
NAME_RULE = "1 to 48 of a-z, 0-9, '.', '_', '-', starting with a letter or digit"


@dataclass(slots=True)
class Findings:
    """Errors and warnings collected for one file."""

    file: str
    """File name that prefixes each message."""
    problems: list[Problem] = field(default_factory=list)
    roots: set[str] = field(default_factory=set)
    """Top-level keys that have a problem."""
    remarks: list[str] = field(default_factory=list)
    """Warnings about data skipped in the scenario's files; the scenario can still run."""

    def add(self, key: str, message: str) -> None:
        """Note a problem with the dotted `key`."""
        self.problems.append(Problem(f"{self.file}: {key}", message))
        self.roots.add(re.split(r"[.\[]", key, maxsplit=1)[0])


def short_name(key: str) -> str:
    """Return the alias under which a `_micro` key takes currency units; empty for other keys.

    >>> short_name("retail_micro_per_kwh"), short_name("deposit_micro"), short_name("days")
    ('retail', 'deposit', '')
    """
    for suffix in ("_micro_per_kwh", "_micro"):
        if key.endswith(suffix):
            return key.removesuffix(suffix)
    return ""


class TableReader:
    """Reader for one TOML table, which tracks the keys that were requested."""

    def __init__(self, values: Mapping[str, Any], findings: Findings, path: str = "") -> None:
        self._values = values
        self._findings = findings
        self._path = path
        self._asked: set[str] = set()
        self._faulty: set[str] = set()

    def where(self, key: str) -> str:
        """Return the dotted name of `key`."""
        return f"{self._path}.{key}" if self._path else key

    def problem(self, key: str, message: str) -> None:
        """Note a problem with `key`."""
        self._faulty.add(key)
        self._findings.add(self.where(key), message)

    def warn(self, *sentences: str) -> None:
        """Record warnings that need no fix."""
        self._findings.remarks.extend(sentences)

    def faulty(self, *keys: str) -> bool:
        """Whether one of `keys` has an error, so that its value is only a placeholder."""
        return not self._faulty.isdisjoint(keys)

    @property
    def is_valid(self) -> bool:
        """Whether no key of this table has a problem; those of tables inside it do not count."""
        return not self._faulty

    def has(self, key: str) -> bool:
        """Return whether `key` or its money alias is present, and mark both as known."""
        self._asked.add(key)
        short = short_name(key)
        if short:
            self._asked.add(short)
        return key in self._values or short in self._values

    def names(self) -> list[str]:
        """Return all keys of a table whose keys are user-defined names."""
        return list(self._values)

    def unknown(self) -> list[str]:
        """Return the keys that were never requested."""
        return [key for key in self._values if key not in self._asked]

    def knows(self, key: str) -> bool:
        """Return whether `key` was requested, even if the table lacks it."""
        return key in self._asked

    def get_raw(self, key: str) -> object:
        """Return the raw value of `key` without validation, or None if it is absent."""
        return self._values.get(key)

    def _refuse(self, key: str, allowed: str, remedy: str) -> None:
        value = shown(self._values[key])
        self.problem(key, f"{value} is not allowed; allowed: {allowed}; {remedy}")

    def _absent(self, key: str, allowed: str, *, required: bool) -> bool:
        if self.has(key):
            return False
        if required:
            self.problem(key, f"is missing; allowed: {allowed}; add {key} = ...")
        return True

    def integer(
        self, key: str, low: int, high: int, *, default: int | None = None, remedy: str = ""
    ) -> int:
        """Read a whole number from `low` to `high`; required without a default."""
        allowed = f"a whole number from {low} to {high}"
        if self._absent(key, allowed, required=default is None):
            return low if default is None else default
        if key not in self._values:
            return self._money(key, low, high)
        value = self._values[key]
        if short_name(key) in self._values:
            self.problem(
                key, f"sets the same value as {short_name(key)}; remove one of the two keys"
            )
        if isinstance(value, bool) or not isinstance(value, int) or not low <= value <= high:
            if isinstance(value, str):
                remedy = "write it without quotes"
            remedy = remedy or "give a number in this range"
            self._refuse(key, allowed, remedy)
            return low if default is None else default
        return value

    def _money(self, key: str, low: int, high: int) -> int:
        """Read a money alias such as `retail = 0.32` as integer micro-currency."""
        short = short_name(key)
        value = self._values[short]
        if isinstance(value, int | float) and not isinstance(value, bool):
            # str() gives the shortest decimal that round-trips, which is the value as written.
            micro = Decimal(str(value)) * MICRO_PER_CURRENCY
            if micro.is_finite() and micro == int(micro) and low <= micro <= high:
                return int(micro)
        lowest, highest = (Decimal(end) / MICRO_PER_CURRENCY for end in (low, high))
        allowed = f"a number from {lowest:f} to {highest:f}"
        self.problem(
            short,
            f"{shown(value)} is not allowed; allowed: {allowed} with at most 6 decimals; give "
            f"units of currency, as in {short} = 0.32",
        )
        self._faulty.add(key)
        return low

    def real(self, key: str, low: float, high: float, *, default: float | None = None) -> float:
        """Read a number from `low` to `high`; required without a default."""
        allowed = f"a number from {low:g} to {high:g}"
        if self._absent(key, allowed, required=default is None):
            return default or 0.0
        value = self._values[key]
        if (
            isinstance(value, bool)
            or not isinstance(value, int | float)
            or not low <= value <= high
        ):
            quoted = isinstance(value, str)
            remedy = "write it without quotes" if quoted else "give a number in this range"
            self._refuse(key, allowed, remedy)
            return default or 0.0
        return float(value)

    def boolean(self, key: str, *, default: bool) -> bool:
        """Read `true` or `false`."""
        if not self.has(key):
            return default
        value = self._values[key]
        if not isinstance(value, bool):
            self._refuse(key, "true | false", "write it without quotes")
            return default
        return value

    def text(self, key: str, allowed: str, *, default: str | None = None, joined: str = "") -> str:
        """Read a non-empty string; required without a default.

        Args:
            key: key in the table.
            allowed: description of the allowed values, for messages.
            default: value to use if the key is absent.
            joined: separator that joins a list of strings; if empty, a list is rejected.
        """
        if self._absent(key, allowed, required=default is None):
            return default or ""
        value = self._values[key]
        if joined and isinstance(value, list):
            if value and all(isinstance(text, str) and text for text in value):
                return joined.join(value)
            self._refuse(key, allowed, 'write ["..."]')
            return default or ""
        if not isinstance(value, str) or not value:
            self._refuse(key, allowed, "write it in quotes")
            return default or ""
        return value

    def name(self, key: str, *, default: str | None = None, longest: int = 48) -> str:
        """Read an identifier that the ledger takes; required without a default."""
        rule = NAME_RULE.replace("48", str(longest))
        value = self.text(key, rule, default=default)
        if value and not (NAME_PATTERN.fullmatch(value) and len(value) <= longest):
            self.problem(key, f"{shown(value)} is not a valid name; allowed: {rule}; rename it")
        return value

    def choice[Choice](
        self, key: str, choices: Mapping[str, Choice], *, default: str | None = None
    ) -> Choice:
        """Read one of the given choices; required without a default."""
        allowed = " | ".join(f'"{word}"' for word in choices)
        fallback = choices[next(iter(choices)) if default is None else default]
        if self._absent(key, allowed, required=default is None):
            return fallback
        value = self._values[key]
        if not isinstance(value, str) or value not in choices:
            hint = closest(value, choices) if isinstance(value, str) else "; write it in quotes"
            self.problem(key, f"{shown(value)} is not allowed; allowed: {allowed}{hint}")
            return fallback
        return choices[value]

    def day(self, key: str, low: date, high: date) -> date:
        """Read a required date without a time."""
        allowed = f"a date from {low} to {high}"
        if self._absent(key, allowed, required=True):
            return low
        value = self._values[key]
        if isinstance(value, datetime) or not isinstance(value, date) or not low <= value <= high:
            remedy = f"write it without quotes and without a time, {key} = 2016-06-09"
            self._refuse(key, allowed, remedy)
            return low
        return value

    def table(self, key: str) -> TableReader:
        """Return a sub-table; an empty one when the file has none."""
        value = self._values[key] if self.has(key) else {}
        if not isinstance(value, dict):
            self.problem(key, f"{shown(value)} is not a table; write [{self._header(key)}]")
            value = {}
        return TableReader(value, self._findings, self.where(key))

    def tables(self, key: str) -> list[TableReader]:
        """Return an array of tables, counted from 1 in messages; empty when the file has none."""
        value = self._values[key] if self.has(key) else []
        if not isinstance(value, list) or not all(isinstance(row, dict) for row in value):
            self.problem(
                key, f"{shown(value)} is not a list of tables; write [[{self._header(key)}]]"
            )
            value = []
        return [
            TableReader(row, self._findings, f"{self.where(key)}[{number}]")
            for number, row in enumerate(value, start=1)
        ]

    def _header(self, key: str) -> str:
        """Return the TOML header name of a sub-table, without array indices."""
        return re.sub(r"\[\d+\]", "", self.where(key))

    def refuse(self, keys: Iterable[str], reason: str) -> None:
        """Record an error for each of `keys` that is present, saying why it does not apply."""
        for key in keys:
            if self.has(key):
                self.problem(key, f"has no meaning here: {reason}; remove it")

    def finish(self) -> None:
        """Record an error for every key that was never requested."""
        for key in self.unknown():
            self.problem(
                key,
                f"is not a known key{closest(key, self._asked)}; allowed here: "
                f"{', '.join(sorted(self._asked))}; rename or remove it",
            )


def refuse_shared(rows: list[TableReader], keys: tuple[str, ...], fact: str, remedy: str) -> None:
    """Record an error for each string that occurs more than once under `keys` in the rows."""
    first: dict[str, str] = {}
    for row in rows:
        for key in keys:
            value = row.get_raw(key)
            if not isinstance(value, str) or row.faulty(key):
                continue
            if value in first:
                row.problem(key, f"{shown(value)} {fact} {first[value]} already; {remedy}")
            else:
                first[value] = row.where(key)
