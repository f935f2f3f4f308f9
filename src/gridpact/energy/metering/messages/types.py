"""The common shape of grid operators' messages, and the parsing of their values."""

import re
from datetime import datetime
from decimal import Decimal
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.errors import shown
from gridpact.core.text.translation import Message
from gridpact.core.units import QUANTITY_MAX
from gridpact.energy.metering.profile import Role

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray

INTERVALS_S = {900, 1800, 3600}
_NUMBER = re.compile(r"[0-9]{1,12}(\.[0-9]{1,20})?")
_YEAR_2100_S = 4_102_444_800


class MessageError(Exception):
    """A fault of a message, to which the caller adds the file's name."""

    def __init__(self, text: Message) -> None:
        super().__init__(text)
        self.text = text


class LoadCurve(NamedTuple):
    """The N values that one message has for one metering point and product."""

    point: str
    role: Role
    created_s: float
    """Creation of the message in Unix seconds, which orders the versions of a value."""
    community: str
    """The grid operator's id of the energy community; empty if the message has none."""
    interval_s: int
    starts_s: IntArray
    wh: IntArray
    flags: NDArray[np.uint8]
    sent_s: float = 0
    """Time of the envelope, which orders messages with the same date; 0 if there is none."""

    @property
    def version(self) -> tuple[float, float]:
        """The key by which newer messages sort after older ones."""
        return self.created_s, self.sent_s


class Cancellation(NamedTuple):
    """The withdrawal of a metering point's values in the messages that were created earlier."""

    point: str
    role: Role | None
    """None for all of the point's series."""
    created_s: float
    start_s: float
    """Start of the cancelled time in Unix seconds; 0 if the message names no time."""
    end_s: float
    community: str = ""
    """The grid operator's id of the energy community; empty if the message has none."""
    sent_s: float = 0

    @property
    def version(self) -> tuple[float, float]:
        """The key by which newer messages sort after older ones."""
        return self.created_s, self.sent_s


def build_curve(
    point: str,
    role: Role,
    created_s: float,
    community: str,
    values: Sequence[tuple[float, float, int, int]],
) -> LoadCurve:
    """Return a curve from the start, end, energy in Wh and `Flag` of each interval."""
    if not point or not values:
        raise MessageError(Message("A series lacks its metering point or its values."))
    starts_s, ends_s, wh, flags = np.array(sorted(values), dtype=np.int64).T
    interval_s = int(ends_s[0] - starts_s[0])
    if (
        interval_s not in INTERVALS_S
        or (ends_s - starts_s != interval_s).any()
        or (np.diff(starts_s) < interval_s).any()
    ):
        raise MessageError(
            Message(
                "The intervals of {point} overlap, or are not all 15, 30 or 60 minutes long. Ask "
                "the grid operator for quarter-hour values.",
                point=shown(point),
            )
        )
    arrays = _share_starts(starts_s.tobytes()), wh.copy(), flags.astype(np.uint8)
    return LoadCurve(point, role, created_s, community, interval_s, *arrays)


@lru_cache(maxsize=1024)
def _share_starts(data: bytes) -> IntArray:
    """Return one read-only array for all curves with the same intervals, to save memory."""
    return np.frombuffer(data, np.int64)


def reject_value(field: str, text: str) -> MessageError:
    """Return the error for a value that is invalid, or whose meaning is unknown."""
    return MessageError(
        Message(
            "{field} has the invalid or unknown value {value}. Ask the grid operator about it.",
            field=field,
            value=shown(text),
        )
    )


def look_up[Meaning](field: str, code: str, meanings: Mapping[str, Meaning]) -> Meaning:
    """Return the meaning of a code, and reject an unknown one."""
    if code not in meanings:
        raise reject_value(field, code)
    return meanings[code]


@lru_cache(maxsize=2**14)
def parse_kwh(field: str, text: str) -> int:
    """Convert kWh to Wh, rounding half to even."""
    if not _NUMBER.fullmatch(text) or (wh := round(Decimal(text) * 1000)) > QUANTITY_MAX:
        raise reject_value(field, text)
    return wh


@lru_cache(maxsize=2**14)  # The messages of all metering points repeat the same times.
def parse_time(field: str, text: str) -> float:
    """Convert an ISO 8601 time with a UTC offset to Unix seconds."""
    try:
        time = datetime.fromisoformat(text)
    except ValueError:
        raise reject_value(field, text) from None
    if time.tzinfo is None or not 0 < (time_s := time.timestamp()) < _YEAR_2100_S:
        raise reject_value(field, text)
    return time_s
