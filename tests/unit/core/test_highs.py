"""A model is solved even if other code has started the threads of HiGHS."""

import subprocess
import sys

PROGRAM = """
import highspy
from gridpact.core.highs import run_solver

for threads in (2, 1):
    solver = highspy.Highs()
    solver.setOptionValue("output_flag", False)
    solver.setOptionValue("threads", threads)
    solver.addVariable(3, 5, 1)
    run_solver(solver)
    print(*solver.getSolution().col_value)
"""


def test_a_pool_of_another_size_is_used():
    # The pool outlives a test, so this one has its own process.
    output = subprocess.check_output([sys.executable, "-c", PROGRAM], text=True)
    assert output.split() == ["3.0", "3.0"]
