"""A document's statement on who confirmed its readings, as a sentence and as a note in its XML."""

import re
from dataclasses import dataclass

from gridpact.core.text.translation import Message, join_messages

SUBJECT_CODE = "AAI"
"""The subject code (UNTDID 4451) of the XML's note that checkers compare with the proof."""
_NOTE = re.compile(
    r"readings confirmed=(\d{1,5}) released=(\d{1,5}) unconfirmed=(\d{1,5}) witnesses=([\w.,-]*)",
    re.ASCII,
)


@dataclass(frozen=True, slots=True)
class ReadingsClaim:
    """The billed days, counted by who has accepted their readings. By default, nobody has."""

    confirmed_days: int = 0
    released_days: int = 0
    """Days on which a third validator accepted readings that the witness had not confirmed."""
    unconfirmed_days: int = 0
    witnesses: tuple[str, ...] = ()
    """The validators that confirmed the `confirmed_days`."""
    has_devices: bool = False
    """Whether members' own meters supplied readings of the `unconfirmed_days`."""

    @property
    def accepted_days(self) -> int:
        """Number of days for which somebody besides the office vouches."""
        return self.confirmed_days + self.released_days

    def describe(self, *, of_organiser: bool = False) -> Message:
        """Return the sentence that the document prints."""
        if not self.accepted_days:
            if self.has_devices:
                return Message(
                    "Members' meters and the office supplied the readings, and no second party "
                    "confirmed them."
                )
            if of_organiser:
                return Message("The organiser alone entered the readings.")
            return Message("The office alone entered the readings.")
        names = ", ".join(self.witnesses)
        if not (self.released_days or self.unconfirmed_days):
            return Message("The witness {names} confirmed the readings.", names=names)
        confirmed = Message(
            "{count} day confirmed by the witness {names}",
            "{count} days confirmed by the witness {names}",
            count=self.confirmed_days,
            names=names,
        )
        released = Message(
            "{count} day released by a third validator instead",
            "{count} days released by a third validator instead",
            count=self.released_days,
        )
        if not self.confirmed_days:
            released = Message(
                "{count} day released by a third validator without the witness's confirmation",
                "{count} days released by a third validator without the witness's confirmation",
                count=self.released_days,
            )
        unconfirmed = Message(
            "{count} day entered by the office alone",
            "{count} days entered by the office alone",
            count=self.unconfirmed_days,
        )
        if self.has_devices:
            unconfirmed = Message(
                "{count} day supplied by members' meters and the office without confirmation",
                "{count} days supplied by members' meters and the office without confirmation",
                count=self.unconfirmed_days,
            )
        parts = (part for part in (confirmed, released, unconfirmed) if part.parameters["count"])
        return Message("Readings: {parts}.", parts=join_messages(", ", *parts))

    def format_note(self) -> str:
        """Return the claim in the form that checkers read; empty if it claims no second party."""
        if not self.accepted_days:
            return ""
        return (
            f"readings confirmed={self.confirmed_days} released={self.released_days} "
            f"unconfirmed={self.unconfirmed_days} witnesses={','.join(self.witnesses)}"
        )


def parse_note(text: str) -> ReadingsClaim | None:
    """Return the claim of a note from `format_note`, or None if the text has another form."""
    if (match := _NOTE.fullmatch(text)) is None:
        return None
    witnesses = tuple(filter(None, match[4].split(",")))
    return ReadingsClaim(int(match[1]), int(match[2]), int(match[3]), witnesses)
