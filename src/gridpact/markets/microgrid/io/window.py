"""Reading a microgrid window from JSON, with powers in kW, energies in kWh and prices per kWh.

Numbers are parsed as decimals and rounded once. All problems are reported together.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from decimal import Decimal
from pathlib import Path
from typing import Any

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import DATA_BYTES_MAX, read_bytes
from gridpact.core.model.microgrids import (
    PERIODS_MAX,
    STEPS_MAX,
    GreenStep,
    MicrogridBid,
    MicrogridTerms,
    Storage,
    Turbine,
)
from gridpact.core.quantize import whole_from_decimal
from gridpact.core.units import MICRO_PER_CURRENCY, QUANTITY_MAX, UWH_PER_KWH, WH_PER_KWH
from gridpact.markets.microgrid.demand_steps import fit_steps, with_steps
from gridpact.markets.microgrid.settings import (
    compute_highest_cost,
    derive_default_price,
    leave_headroom,
)

PICO_PER_WH2 = 10**6
"""Pico-currency per Wh^2 in one currency per kWh^2."""
CONTENT_MAX_KWH = 2 * 10**9
END_PRICE = "end_price_usd_per_kwh"
LOSS = "shortage_loss_usd_per_kwh"
DIGITS_MAX = 40
"""Largest decimal exponent; the exact value of a larger number could exhaust the memory."""
SERIES = ("load_kw", "green_demand_kw", "renewable_kw")
CONTENTS = ("e_min_kwh", "e_max_kwh", "e_start_kwh", "e_end_min_kwh")
NO_DEVICES = {
    "turbine": dict.fromkeys(("a_usd_per_kw2h", "b_usd_per_kwh", "p_max_kw"), Decimal(0)),
    "storage": dict.fromkeys(("p_max_kw", *CONTENTS), Decimal(0)),
}
NO_LOSSES = dict.fromkeys(("charge", "discharge"), Decimal(1))


@dataclass(frozen=True, slots=True)
class MicrogridWindow:
    """Contents of a window file: the terms, and M bids for the same periods."""

    ids: tuple[str, ...]
    terms: MicrogridTerms
    bids: tuple[MicrogridBid, ...]
    has_integer_ids: bool = False
    """Whether all ids were written as integers."""


def load_microgrids(path: Path) -> MicrogridWindow:
    """Load the terms and bids of a file like `gridpact/data/microgrids/aeps22.json`.

    Green demand is capped at the load, reducing its lowest steps first. The file gives the energy
    inside the storage, which is converted to deliverable energy at the output.

    Raises:
        InputError: the file cannot be read, or is invalid; all problems are listed.
    """
    try:
        document = _parse_json(read_bytes(path, DATA_BYTES_MAX))
    except (OSError, ValueError, ArithmeticError, RecursionError) as error:
        message = f"cannot be read: {error}; give a JSON file"
        raise InputError([Problem(f"{path}", message)]) from error
    return _read_window(document, path.name)


def convert_window(content: Mapping[str, Any], name: str) -> MicrogridWindow:
    """Read a dictionary with the keys of a window file, whose lists may be arrays or series.

    Raises:
        InputError: all problems, at `name`.
    """
    try:
        document = _parse_json(json.dumps(content, skipkeys=True, default=_convert_for_json))
    except (ValueError, RecursionError) as error:
        raise InputError([Problem(name, f"cannot be read: {error}; correct it")]) from error
    return _read_window(document, name)


def _parse_json(text: str | bytes) -> object:
    return json.loads(text, parse_float=Decimal, parse_int=Decimal, parse_constant=Decimal)


def _convert_for_json(value: Any) -> Any:
    """Convert arrays, series and NumPy's numbers; the reader reports any other value as text."""
    if isinstance(value, Mapping):
        return dict(value)
    if hasattr(value, "tolist"):
        return value.tolist()
    return value.to_list() if hasattr(value, "to_list") else str(value)


def _read_window(document: object, name: str) -> MicrogridWindow:
    reader = _Reader(name)
    window = reader.window(document)
    if reader.problems:
        raise InputError(reader.problems)
    return window


class _Reader:
    """Field parser that collects problems and continues with a placeholder value."""

    def __init__(self, file: str) -> None:
        self.file = file
        self.problems: list[Problem] = []

    def note(self, where: str, message: str) -> None:
        self.problems.append(Problem(f"{self.file}: {where}", message))

    def window(self, document: object) -> MicrogridWindow:
        top = self.table("the file", document)
        retail = self.whole_list("retail_usd_per_kwh", top, MICRO_PER_CURRENCY, signed=True)
        periods = len(retail)
        feed_in = self.whole("feed_in_usd_per_kwh", top, MICRO_PER_CURRENCY, signed=True)
        step = self.number("step_h", top)
        if not 0 < step <= 24:
            self.note(
                "step_h",
                f"{step} h is not a valid period length; allowed: above 0, up to 24; correct it",
            )
            step = Decimal(1)
        listed = top.get("microgrids")
        if not isinstance(listed, list) or not listed:
            self.note("microgrids", "must be a list of at least one microgrid")
            listed = []
        if not any(isinstance(entry, dict) and "storage" in entry for entry in listed):
            top.setdefault("storage_efficiency", NO_LOSSES)
        efficiency = self.table("storage_efficiency", top.get("storage_efficiency"))
        permille = [
            self.whole(f"storage_efficiency.{name}", efficiency, 1000, low=1, high=1000)
            for name in ("charge", "discharge")
        ]
        fee = self.whole("network_fee_per_side_usd_per_kwh", top, MICRO_PER_CURRENCY)
        end = self.whole(END_PRICE, top, MICRO_PER_CURRENCY) if END_PRICE in top else None
        ids, bids = [], []
        for number, entry in enumerate(listed):
            where = f"microgrids[{number}]"
            table = self.add_defaults(where, self.table(where, entry), periods)
            ids.append(str(table.get("id", "")))
            if not ids[-1] or ids[-1] in ids[:-1]:
                self.note(
                    f"{where}.id", f"{ids[-1]!r} is not a unique name; give each microgrid its own"
                )
            bids.append(self.bid(where, table, periods, step, permille))
        if end is None:
            costs = (compute_highest_cost(bid.shortage_micro_per_kwh, bid.turbine) for bid in bids)
            end = derive_default_price([*retail, feed_in, *costs])
        terms = MicrogridTerms(retail, [feed_in] * periods, fee, end)
        given = (entry.get("id") for entry in listed if isinstance(entry, dict))
        are_integers = all(
            isinstance(x, Decimal) and _is_plain(x) and x.same_quantum(1) for x in given
        )
        return MicrogridWindow(tuple(ids), terms, tuple(bids), are_integers)

    def add_defaults(self, where: str, table: dict[str, Any], periods: int) -> dict[str, Any]:
        """Add zeros for the devices and series that a microgrid lacks, unless a key is misspelt."""
        defaults: dict[str, Any] = NO_DEVICES | dict.fromkeys(SERIES, [Decimal(0)] * periods)
        if "green_demand_kw" not in table:
            defaults[LOSS] = Decimal(0)
        unknown = sorted(table.keys() - {*defaults, LOSS, "id", "lower_steps"})
        missing = [key for key in defaults if key not in table]
        if unknown and missing:  # A `battery` would otherwise count as no storage.
            message = "is not a key of a microgrid; remove it, or rename it to one of: "
            self.note(f"{where}.{unknown[0]}", message + ", ".join(missing))
        return defaults | table

    def bid(
        self,
        where: str,
        table: dict[str, Any],
        periods: int,
        step: Decimal,
        permille: list[int],
    ) -> MicrogridBid:
        wh = step * WH_PER_KWH
        series = {}
        for name in SERIES:
            series[name] = self.whole_list(f"{where}.{name}", table, wh)
            if len(series[name]) != periods:
                message = (
                    f"has {len(series[name])} numbers for {periods} periods; give one per period"
                )
                self.note(f"{where}.{name}", message)
        turbine = self.table(f"{where}.turbine", table.get("turbine"))
        storage = self.table(f"{where}.storage", table.get("storage"))
        charge, discharge = permille
        output = UWH_PER_KWH * discharge / Decimal(1000)
        content = {
            name: self.whole(
                f"{where}.storage.{name}", storage, output, high=CONTENT_MAX_KWH * UWH_PER_KWH
            )
            for name in CONTENTS
        }
        low, high = content["e_min_kwh"], content["e_max_kwh"]
        if not (low <= content["e_start_kwh"] <= high and content["e_end_min_kwh"] <= high):
            message = (
                f"the initial or final content is outside e_min_kwh..e_max_kwh, {low}..{high} uWh"
            )
            self.note(
                f"{where}.storage", f"{message} at the output; correct one of these four values"
            )
        pairs = zip(series["green_demand_kw"], series["load_kw"], strict=False)
        bid = MicrogridBid(
            load_wh=series["load_kw"],
            green_demand_wh=[min(pair) for pair in pairs],
            renewable_wh=series["renewable_kw"],
            shortage_micro_per_kwh=self.whole(f"{where}.{LOSS}", table, MICRO_PER_CURRENCY),
            turbine=Turbine(
                quadratic_pico_per_wh2=self.whole(
                    f"{where}.turbine.a_usd_per_kw2h", turbine, PICO_PER_WH2 / step, high=2**20
                ),
                linear_micro_per_kwh=self.whole(
                    f"{where}.turbine.b_usd_per_kwh", turbine, MICRO_PER_CURRENCY
                ),
                energy_max_wh=self.whole(f"{where}.turbine.p_max_kw", turbine, wh),
            ),
            storage=leave_headroom(
                Storage(
                    energy_max_wh=self.whole(f"{where}.storage.p_max_kw", storage, wh),
                    charge_permille=charge,
                    discharge_permille=discharge,
                    content_min_uwh=low,
                    content_max_uwh=high,
                    content_start_uwh=content["e_start_kwh"],
                    content_end_uwh=content["e_end_min_kwh"],
                )
            ),
        )
        stated = series["green_demand_kw"]
        steps = self.lower_steps(where, table, stated, bid.shortage_micro_per_kwh, wh)
        if self.problems:
            return bid
        return with_steps(bid, fit_steps(steps, stated, bid.green_demand_wh))

    def lower_steps(
        self, where: str, table: dict[str, Any], demand: list[int], loss_before: int, wh: Decimal
    ) -> list[GreenStep]:
        """Read the lower steps of the green demand, which have falling shortage costs."""
        listed = table.get("lower_steps", [])
        if not isinstance(listed, list) or len(listed) >= STEPS_MAX:
            message = f"must be a list of up to {STEPS_MAX - 1} steps; merge the lowest steps"
            self.note(f"{where}.lower_steps", message)
            return []
        steps, left = [], demand
        for number, entry in enumerate(listed):
            at = f"{where}.lower_steps[{number}]"
            step = self.table(at, entry)
            energy = self.whole_list(f"{at}.green_demand_kw", step, wh)
            loss = self.whole(f"{at}.{LOSS}", step, MICRO_PER_CURRENCY)
            left = [rest - part for rest, part in zip(left, energy, strict=False)]
            if len(energy) != len(demand):
                message = (
                    f"has {len(energy)} numbers for {len(demand)} periods; give one per period"
                )
                self.note(f"{at}.green_demand_kw", message)
            elif not any(energy):
                self.note(f"{at}.green_demand_kw", "is 0 in every period; remove the step")
            elif min(left, default=0) < 0:
                message = f"exceeds the remaining green demand in period {_argmin(left)}"
                self.note(
                    f"{at}.green_demand_kw",
                    f"{message}; the steps together must not exceed it, so lower one",
                )
            if loss >= loss_before:
                allowed = (
                    "the previous step's shortage cost, "
                    f"{Decimal(loss_before) / MICRO_PER_CURRENCY}"
                )
                message = f"{step.get(LOSS)} is not below {allowed}"
                self.note(f"{at}.{LOSS}", f"{message}; list the steps by decreasing shortage cost")
            steps.append(GreenStep(energy, loss))
            loss_before = loss
        return steps

    def table(self, where: str, value: object) -> dict[str, Any]:
        if isinstance(value, dict):
            return value
        self.note(where, "must be a JSON object; write { ... }")
        return {}

    def whole_list(
        self, where: str, table: dict[str, Any], factor: Decimal | int, *, signed: bool = False
    ) -> list[int]:
        name = where.rpartition(".")[2]
        values = table.get(name)
        if not isinstance(values, list) or not 1 <= len(values) <= PERIODS_MAX:
            self.note(where, f"must be a list of 1..{PERIODS_MAX} numbers, one per period")
            return []
        low = -QUANTITY_MAX if signed else 0
        if all(isinstance(value, Decimal) and _is_plain(value) for value in values):
            top, bottom = factor.as_integer_ratio()
            wholes = [whole_from_decimal(value, top, bottom) for value in values]
            if low <= min(wholes) and max(wholes) <= QUANTITY_MAX:
                return wholes
        return [
            self.to_integer(f"{where}[{index}]", value, factor, low, QUANTITY_MAX)
            for index, value in enumerate(values)
        ]

    def whole(
        self,
        where: str,
        table: dict[str, Any],
        factor: Decimal | int,
        *,
        low: int = 0,
        high: int = QUANTITY_MAX,
        signed: bool = False,
    ) -> int:
        value = table.get(where.rpartition(".")[2])
        return self.to_integer(where, value, factor, -high if signed else low, high)

    def to_integer(
        self, where: str, value: object, factor: Decimal | int, low: int, high: int
    ) -> int:
        """Return value x factor as an integer, or a valid placeholder after a problem."""
        if not isinstance(value, Decimal) or not _is_plain(value):
            self.note(where, f"{_format_value(value)} is not a number; correct it")
            return max(low, 0)
        top, bottom = Decimal(factor).as_integer_ratio()
        whole = whole_from_decimal(value, top, bottom)
        if not low <= whole <= high:
            minimum, maximum = Decimal(low) / Decimal(factor), Decimal(high) / Decimal(factor)
            message = (
                f"{value} is out of range; allowed: {minimum:g}..{maximum:g}; correct the unit"
            )
            self.note(where, message)
            return max(low, 0)
        return whole

    def number(self, where: str, table: dict[str, Any]) -> Decimal:
        value = table.get(where)
        if isinstance(value, Decimal) and _is_plain(value):
            return value
        return Decimal(0)


def _argmin(numbers: list[int]) -> int:
    """Return the index of the smallest number."""
    return numbers.index(min(numbers))


def _is_plain(value: Decimal) -> bool:
    """Return whether a decimal is finite and its exponent small enough for exact arithmetic."""
    return value.is_finite() and abs(value.adjusted()) <= DIGITS_MAX


def _format_value(value: object) -> str:
    return "nothing" if value is None else repr(str(value)[:40])
