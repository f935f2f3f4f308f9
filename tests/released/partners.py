"""Recorder of a sharing community that has moved onto validators, and then to another engine.

September 2024 was invoiced on one computer. The partners agreed on a higher price while they ran
weighted Raft, and now run score-based DPoS. Ada's participation factor falls in October.
"""

from datetime import date
from pathlib import Path

from tests.released.books import edit_settings
from tests.released.community import (
    MEMBERS,
    OWN_PLANT,
    admit_members,
    at_time,
    create_community,
    import_readings,
    read_october,
    run,
    run_office,
    write_expected,
    write_readings,
)
from tests.released.consortium import (
    OFFICE,
    SECOND,
    THIRD,
    choose_free_ports,
    read_states,
    read_trust,
    run_nodes,
    vote,
)

FOURTH = "sonnfeld-validators/validator-4"
PRICE_PROPOSAL = 1
MOVE_PROPOSAL = 2


def lower_factor(folder: Path) -> None:
    """Overwrite Ada's participation factor, and answer the question about its first day."""
    cells = ["Teilnahmefaktor", 60, 100, 100, 100]
    rows = (f"{row};{cell}\n" for row, cell in zip(MEMBERS.splitlines(), cells, strict=True))
    admit_members(folder, "".join(rows))
    run_office(folder, "answer", "first-day:members.factor", "2024-10-10")


def record(folder: Path) -> None:
    with at_time("2024-09-20 10:00"):
        create_community(folder)
        admit_members(folder)
    with at_time("2024-10-04 10:00"):
        import_readings(folder, date(2024, 9, 24), 10)
        run_office(folder, "close", "2024-09")
        lower_factor(folder)
        run_office(folder, "move", "--local-validators", 4, "--engine", "weighted-raft")
    with run_nodes(folder, "2024-10-04 12:05", OFFICE, SECOND, THIRD, FOURTH) as nodes:
        run_office(folder, "move")
        edit_settings(folder, "shared = 12", "shared = {2024-09-24 = 12, 2024-10-15 = 15}")
        run(folder, "validator", "proposal", "new", OFFICE, "--prices")
        vote(folder, nodes, "approve", PRICE_PROPOSAL)
        run_office(folder, "move", "--engine", "score-dpos")
        for home in (SECOND, THIRD):
            nodes.wait_until(lambda home=home: MOVE_PROPOSAL in read_states(folder, home))
            run(folder, "validator", "proposal", "approve", home, MOVE_PROPOSAL)
        nodes.wait_until(lambda: read_states(folder)[MOVE_PROPOSAL] == "approved")
        run_office(folder, "move")
    write_readings(folder / "october.csv", date(2024, 10, 4), 28)
    write_expected(folder, resume, {"trust": read_ledger_trust})


def read_ledger_trust(folder: Path) -> list[object]:
    """Verify an invoice of October against a partner's ledger."""
    return read_trust(folder, "2024-10", SECOND)


def resume(folder: Path) -> dict[str, list[object]]:
    """Restart three of the four validators, and close October."""
    choose_free_ports(folder)
    with run_nodes(folder, "2024-11-04 10:05", OFFICE, SECOND, FOURTH):
        run_office(folder, "import", "october.csv", *OWN_PLANT)
        run_office(folder, "close", "2024-10")
    return read_october(folder)
