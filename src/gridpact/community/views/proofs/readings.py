"""The parties that vouch for a document's readings, as far as the proofs in its PDF show it."""

from typing import NamedTuple

from gridpact.community.billing.provenance import Days, count_days
from gridpact.community.invoicing.readings_claim import parse_note
from gridpact.core.text.amounts import counted
from gridpact.ledger.kernel.proofs import ProofError


class ProvedReadings(NamedTuple):
    """The proved provenance of a document's days."""

    days: Days

    def check_note(self, note: str, number: str, *, is_replacement: bool) -> None:
        """Raise ProofError if a document's note on its readings claims more than is proved."""
        if (claim := parse_note(note)) is None:
            raise ProofError("the invoice data cannot be read: wrong note on the readings")
        proved = count_days(self.days)
        if not (
            set(claim.witnesses) <= set(proved.witnesses)
            and claim.confirmed_days <= proved.confirmed_days
            and claim.unconfirmed_days >= proved.unconfirmed_days
            and claim.unconfirmed_days + claim.released_days
            >= proved.unconfirmed_days + proved.released_days
            # A replacement can add released days by corrections, which its proof does not cover.
            and (is_replacement or claim.accepted_days <= proved.accepted_days)
        ):
            raise ProofError(
                f"{number} claims more about its readings than its proof shows: it says "
                f"“{claim.describe()}”, and the proof supports “{proved.describe()}”"
            )

    def list_releasers(self) -> list[str]:
        """Return the validators that released any of the days."""
        return sorted({name for item in self.days.values() for name in item.releasers})

    def describe(self, *, is_ledger_known: bool = True) -> list[str]:
        """Return lines of English text. Anybody can found a ledger whose witness has any name."""
        proved = count_days(self.days)
        if not proved.accepted_days:
            return ["nobody but the office vouches for the readings"]
        if not is_ledger_known:
            days = counted(proved.accepted_days, "day")
            claim = f"that ledger claims that others than the office vouch for {days} of readings"
            return [f"{claim}; a check code cannot confirm this"]
        witnesses, releasers = ", ".join(proved.witnesses), ", ".join(self.list_releasers())
        parts = (
            (proved.confirmed_days, f"confirmed by the witness {witnesses}"),
            (proved.released_days, f"accepted by {releasers}, without the witness's confirmation"),
            (proved.unconfirmed_days, "for which nobody but the office vouches"),
        )
        lines = (f"  {counted(count, 'day')} {text}" for count, text in parts if count)
        return ["the ledger says who vouches for their readings:", *lines]

    def to_json(self) -> dict[str, object]:
        """Return the counts and names as `verify --json` prints them."""
        proved = count_days(self.days)
        return {
            "confirmed_days": proved.confirmed_days,
            "released_days": proved.released_days,
            "unconfirmed_days": proved.unconfirmed_days,
            "witnesses": list(proved.witnesses),
            "releasers": self.list_releasers(),
        }
