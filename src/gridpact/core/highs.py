"""Solving with HiGHS in a process in which other code may have used it first."""

from typing import Any


def run_solver(solver: Any) -> Any:
    """Run a `highspy.Highs` object, and return the status of the run.

    HiGHS has one pool of threads for the whole process, and rejects a run that asks for another
    number of threads. If other code, such as cvxpy, has started that pool, the run uses it.
    """
    status = solver.run()
    if status.name == "kError":
        solver.setOptionValue("threads", 0)
        status = solver.run()
    return status
