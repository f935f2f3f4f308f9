"""The content of a file with messages: what is billed, what is recorded and what is set aside."""

from dataclasses import dataclass, field
from enum import Enum, StrEnum, auto
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.core.errors import shown
from gridpact.core.text.translation import Message
from gridpact.energy.metering.messages.types import Cancellation, LoadCurve, MessageError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator


class Treatment(Enum):
    """The use of a known kind of message. Each standard has a table of them."""

    BILL = auto()
    RECORD = auto()
    """Its totals or register readings are stored, as a check of the load profiles."""
    SET_ASIDE = auto()
    ANSWER = auto()
    """It answers an EDA request, and the inbox reads it apart from the readings."""


class Quantity(StrEnum):
    """The energy that a total states. A `Role` with the same value means the same energy."""

    IMPORT = "import"
    ALLOCATED = "allocated"
    RESIDUAL = "residual"
    EXPORT = "export"
    SHARED = "shared"
    SURPLUS = "surplus"


TotalKind = Literal["point", "community", "register", "withdrawal"]


class Total(NamedTuple):
    """The energy of a period, a register reading, or the withdrawal of a message with these."""

    kind: TotalKind
    subject: str
    """The metering point, or the grid operator's id of the community; a withdrawal may lack it."""
    version: tuple[float, float]
    """The message's date and the envelope's time, in Unix seconds."""
    start_s: float
    end_s: float
    """The same as `start_s` for a register reading."""
    quantity: Quantity = Quantity.IMPORT
    wh: int = 0
    rounding_wh: int = 0
    """The largest error that the sender's rounding can have caused."""
    meter: str = ""
    """The number of the device that has the register."""
    document: str = ""
    """The number of the message; for a withdrawal, that of the withdrawn message."""


class Cause(Enum):
    """The reason why a message or a series is not used."""

    NOT_NEEDED = auto()
    UNKNOWN = auto()
    TEST = auto()
    CANCELLATION = auto()
    FAULT = auto()
    """It should be billed but cannot be read, which rejects the whole file."""


class Remark(NamedTuple):
    """A sentence on a message or a series that is not used."""

    cause: Cause
    text: Message


Item = LoadCurve | Total | Cancellation | Remark

TEST = Remark(
    Cause.TEST, Message("It is a test message, whose values must not be billed. Delete it.")
)
_CANCELLATION = Remark(
    Cause.CANCELLATION,
    Message("It cancels an earlier message. Ask the grid operator for the values that replace it."),
)


@dataclass(slots=True)
class Content:
    """The items in all messages of a file."""

    curves: list[LoadCurve] = field(default_factory=list)
    totals: list[Total] = field(default_factory=list)
    cancellations: list[Cancellation] = field(default_factory=list)
    remarks: list[Remark] = field(default_factory=list)

    def add(self, item: Item) -> None:
        """Put an item into its list."""
        if isinstance(item, LoadCurve):
            self.curves.append(item)
        elif isinstance(item, Total):
            self.totals.append(item)
        elif isinstance(item, Cancellation):
            self.cancellations.append(item)
            self.add(_CANCELLATION)
        elif all(str(item.text) != str(remark.text) for remark in self.remarks):
            self.remarks.append(item)

    def list_texts(self, *causes: Cause) -> list[Message]:
        """Return the remarks that have one of some causes."""
        return [remark.text for remark in self.remarks if remark.cause in causes]


def set_aside(kind: str) -> Remark:
    """Return the remark on a known kind of message that billing does not need."""
    text = Message("{kind} has no readings to bill, so it is set aside.", kind=kind)
    return Remark(Cause.NOT_NEEDED, text)


def set_aside_unknown(name: str, code: str) -> Remark:
    """Return the remark on a message or a series whose kind is in none of the tables."""
    text = Message(
        "{field} has the unknown value {value}, so that part is set aside. Ask the grid operator "
        "whether it has readings to bill.",
        field=name,
        value=shown(code),
    )
    return Remark(Cause.UNKNOWN, text)


def contain_fault(items: Iterable[Item], cause: Cause) -> Iterator[Item]:
    """Yield items, and a remark in place of their error, so that the next message is still read."""
    try:
        yield from items
    except MessageError as error:
        yield Remark(cause, error.text)
