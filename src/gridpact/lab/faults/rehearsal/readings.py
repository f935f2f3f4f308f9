"""The grid operator's files of a rehearsal, the witness's confirmations, and releases."""

from collections.abc import Collection, Iterable, Sequence
from datetime import date
from pathlib import Path

from gridpact.community.office import MARKET
from gridpact.lab.faults.rehearsal.office import WITNESS, RehearsalOffice
from gridpact.ledger.oversight.pending import list_pending_days
from gridpact.ledger.oversight.types import DayProvenance, Provenance, provenance_key
from gridpact.operations.view import read_ledger


class FileDelivery:
    """Gives each file to the office and to the witness, and releases the days without one."""

    def __init__(self, office: RehearsalOffice) -> None:
        self._office, self._consortium = office, office.consortium
        self._delivered: set[date] = set()
        self.released: list[str] = []

    async def deliver(self, day: date, *, is_faulty: bool) -> None:
        """Let both organisations import a day's file."""
        office = self._office
        # A real correction comes days later. Here, a fault can keep the witness away for as long,
        # and a file that is replaced before its confirmation would need a release.
        await self._wait_until_confirmed(self._delivered & {day})
        path = office.village.write_file(office.files, day, is_faulty=is_faulty)
        await office.run("import", path)
        await self._consortium.run(WITNESS, "community", "import", WITNESS, path)
        self._delivered.add(day)

    async def prepare_close(self, last_day: date) -> None:
        """Wait until every file is confirmed, and release the days that have only estimates.

        Raises:
            RehearsalError: the witness does not confirm a file.
        """
        office, consortium = self._office, self._consortium
        await self._wait_until_confirmed(self._delivered)
        for day in list_unaccepted(office.ledger, (day for day in office.days if day <= last_day)):
            # It takes two validators once the node of the present office has been replaced.
            for name in sorted(consortium.nodes.keys() - {office.name, WITNESS}):
                await consortium.wait_until_caught_up()
                if list_unaccepted(office.ledger, [date.fromisoformat(day)]):
                    await consortium.run(name, "validator", "approval", "approve", name, day)
                    consortium.log(f"{name} has released the estimates of {day}")
            self.released.append(day)
        await consortium.wait_until_caught_up()

    async def _wait_until_confirmed(self, days: Collection[date]) -> None:
        async def are_confirmed() -> bool:
            return not (days and list_unaccepted(self._office.ledger, days))

        await self._consortium.wait_until("the witness has confirmed its files", are_confirmed)


def list_unaccepted(ledger: Path, days: Iterable[date]) -> list[str]:
    """Return those days that are neither confirmed nor released."""
    with read_ledger(ledger) as view:
        return [item.day for item in list_pending_days(view, MARKET, map(str, days))]


def count_confirmed_days(ledger: Path, days: Sequence[date]) -> int:
    """Return the number of days whose latest billing had only readings that a witness confirmed."""
    latest: dict[str, DayProvenance] = {}
    with read_ledger(ledger) as view:
        for period in sorted({f"{day:%Y-%m}" for day in days}):
            if stored := view.get(provenance_key(period), Provenance):
                latest |= {item.day: item for item in stored.days}
    own = (latest[day] for day in map(str, days) if day in latest)
    return sum(bool(item.witnesses) and not item.releasers for item in own)
