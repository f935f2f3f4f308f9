"""The choices and the skipped rows of a reader of prices or weather."""

from typing import NamedTuple

from gridpact.core.units import SECONDS_PER_DAY


class FileNotes(NamedTuple):
    """Notes on the files of one time series."""

    choices: tuple[str, ...] = ()
    faults: tuple[tuple[int, str], ...] = ()
    """The approximate time of each skipped row in Unix seconds, and its place and fault."""

    def explain_gap(self, time_s: int) -> str:
        """Return a clause with the faulty row that is nearest to a missing time, if one is near."""
        near = [(abs(row_s - time_s), text) for row_s, text in self.faults]
        return f"; see {min(near)[1]}" if near and min(near)[0] <= SECONDS_PER_DAY else ""

    def list_remarks(self, key: str) -> list[str]:
        """Return the remarks for a run that needs none of the skipped rows."""
        remarks = [f"{key} reads {choice}" for choice in self.choices]
        if self.faults:
            remarks.append(
                f"{key} skips faulty rows that the run does not need, {len(self.faults)} in all, "
                f"such as {self.faults[0][1]}"
            )
        return remarks


NO_NOTES = FileNotes()
