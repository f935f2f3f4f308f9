"""Studies: the totals of a scenario, computed on arrays without transactions where possible."""

from gridpact.simulation.study.coverage import list_uncovered
from gridpact.simulation.study.results import ARRAYS, Study, summarize_run
from gridpact.simulation.study.run import run_study

__all__ = ["ARRAYS", "Study", "list_uncovered", "run_study", "summarize_run"]
