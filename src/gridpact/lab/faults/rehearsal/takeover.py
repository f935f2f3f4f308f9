"""The loss of the office's computer, and the steps of `office-loss.md` that follow it."""

import asyncio
import shutil

from gridpact.lab.faults.rehearsal.checks import search_folders
from gridpact.lab.faults.rehearsal.documents import list_stored
from gridpact.lab.faults.rehearsal.office import DEPUTY, RehearsalOffice
from gridpact.ledger.rules.seats import get_seats
from gridpact.operations.view import read_ledger

LOST_DOCUMENTS = "lost-documents"
"""Folder with the documents that the lost office had issued. Only the final checks read it."""
NEWCOMER = "coop"
NODE_ROLES = ("operator", "price-authority", "metering-operator")


async def name_deputy(office: RehearsalOffice) -> None:
    """Create the deputy's key, and let the validators agree on it and on the first fees."""
    output = await office.consortium.run(DEPUTY, "community", "deputy", DEPUTY)
    await office.consortium.pass_proposal(office.name, "--fees", "--deputy", output.split()[-1])
    office.consortium.log(f"{DEPUTY} is the deputy")


async def lose_office(office: RehearsalOffice, period: str) -> list[str]:
    """Destroy the office that has just closed a period, and continue in the deputy's folder.

    Returns:
        The personal data that the deputy's folder showed before the takeover, as violations.
    """
    consortium, lost = office.consortium, office.name
    consortium.kill(lost)
    (consortium.folder / LOST_DOCUMENTS).mkdir()
    (office.folder / "documents").rename(consortium.folder / LOST_DOCUMENTS / "documents")
    shutil.rmtree(office.folder)
    office.name = DEPUTY
    consortium.log(f"destroyed the folder of {lost}")
    leaks = await asyncio.to_thread(search_folders, [office.folder], office.village.list_secrets())

    await consortium.pass_proposal(DEPUTY, "--hand-over")
    await consortium.run(DEPUTY, "community", "takeover", DEPUTY)
    consortium.log(f"{DEPUTY} has taken the office over")
    # The new office must continue the numbers, also in a rehearsal that has no further month.
    number = list_stored(consortium.folder / LOST_DOCUMENTS)[0][2]["number"]
    await consortium.run(DEPUTY, "community", "cancel", DEPUTY, number)
    await consortium.run(DEPUTY, "community", "close", DEPUTY, period)
    consortium.log(f"office: cancelled and replaced {number}")
    await _replace_validator(office, lost)
    return leaks


async def _replace_validator(office: RehearsalOffice, lost: str) -> None:
    consortium = office.consortium
    change = ["--remove", lost, "--admit", await office.create_candidate(NEWCOMER)]
    for role in NODE_ROLES:
        change += ["--grant", f"{DEPUTY}={role}"]
    await consortium.pass_proposal(DEPUTY, *change)
    (like := consortium.folder / "files" / "seats").mkdir()
    seats = office.folder / "seats.json"

    async def is_listed() -> bool:
        return seats.exists() and f'"{NEWCOMER}"' in seats.read_text("utf-8")

    async def has_seat() -> bool:
        with read_ledger(office.ledger) as view:
            return NEWCOMER in get_seats(view.genesis, view).list_active()

    await consortium.wait_until(f"{NEWCOMER} is admitted", is_listed)
    shutil.copy(seats, like)
    await office.join(NEWCOMER, "--like", like)
    await consortium.wait_until(f"{NEWCOMER} has its seat", has_seat)
    consortium.log(f"{NEWCOMER} has replaced {lost}")
